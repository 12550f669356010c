/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Judges, starts and stops the units that a service lists. */
#ifndef RF_DAEMON_SUPERVISOR_UNITS_H
#define RF_DAEMON_SUPERVISOR_UNITS_H

#include "supervisor.h"

void units_set_members(struct service *s, const struct members *list);
/* Passes the failures of the units to the machine, and sums up their states. */
void units_examine(struct service *s, struct unit_summary *summary);
void units_act(struct service *s, const struct machine_actions *a);
/* Returns a bit for each timer that is not active. */
uint64_t units_find_idle_timers(const struct service *s);
void units_start_timers(struct service *s);
/* Returns a bit for each unit that must run, and is active without a main process. */
uint64_t units_find_exited(const struct service *s);
/* Returns true if dpkg or rpm changes packages, or with `includes_apt` is about to. */
bool units_is_package_manager_busy(bool includes_apt);

#endif
