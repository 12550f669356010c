/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Manages the files of a service in RF_SERVICES_RUN_DIR. local_request.h describes them. */
#ifndef RF_DAEMON_SUPERVISOR_RUN_FILES_H
#define RF_DAEMON_SUPERVISOR_RUN_FILES_H

#include "supervisor.h"

/*
 * Maps the state that an earlier supervisor has left, or a new state with this definition.
 * Exits if /run is unusable.
 */
struct saved_service *run_files_map(const struct rf_service *definition);
/* Unmaps the state, and deletes the files except for a hold. */
void run_files_remove(struct service *s);
bool run_file_exists(const struct service *s, const char *file);
/* Creates or deletes RF_SERVICE_READY_FILE. Returns false after a failure. */
bool run_files_set_ready(const struct service *s, bool is_ready);
/* Deletes RF_SERVICE_HOLD_FILE unless it is locked. */
void run_files_end_hold(const struct service *s);
/* Calls `visit` with the name and the volume of each service that has RF_SERVICE_UNITS_FILE. */
void run_files_visit_services(void (*visit)(void *ctx, const char *service, const char *volume),
			      void *ctx);
/* Sets the generated units of a service to those of its RF_SERVICE_UNITS_FILE. */
void run_files_restore_fronts(struct service *s);
/* Writes RF_SERVICE_UNITS_FILE. */
void run_files_list_units(const struct service *s);

#endif
