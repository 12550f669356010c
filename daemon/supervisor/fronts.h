/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps the generated units of FILES in ringfence-services(7) in the state of the parts that
 * they stand for, so that other units can depend on them. That happens after the fact, and
 * delays no takeover.
 */
#ifndef RF_DAEMON_SUPERVISOR_FRONTS_H
#define RF_DAEMON_SUPERVISOR_FRONTS_H

#include "supervisor.h"

/*
 * Contains UNIT.up or UNIT.down while the supervisor itself starts or stops that unit. The
 * command of the unit then requests nothing, because it may run after the next change.
 */
#define SYNC_DIRECTORY RF_SERVICES_RUN_DIR "/.sync"

/* Selects the units for the definition of a service. */
void fronts_init(struct service *s);
/* Adds the units that follow others, because their dependencies disappear with the unit files.
 */
void fronts_prepare_removal(struct service *s);
/* Turns what the administrator has done to the targets into events of the machine. */
void fronts_examine(struct service *s);
void fronts_follow_service(struct service *s);
void fronts_follow_volume(struct volume *v);
/* Returns true if none of the units of a service is active. */
bool fronts_are_stopped(const struct service *s);

#endif
