/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finds the units that belong to a service, and the order in which they start. */
#ifndef RF_DAEMON_SUPERVISOR_TASKS_MEMBERS_H
#define RF_DAEMON_SUPERVISOR_TASKS_MEMBERS_H

#include "task.h"

/*
 * Lists the units of the file, and all others that rf_service_sync_units() has guarded. With
 * `keeps_former`, it adds those of RF_SERVICE_UNITS_FILE that have left the service and still
 * run. Returns 0, or -errno and a message.
 */
int members_find(const struct rf_service *s, bool keeps_former, struct members *list,
		 char error[RF_SERVICE_ERROR_BYTES]);

#endif
