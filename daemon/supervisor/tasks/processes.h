/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Examines the processes of a service where the state of its units is not enough. Both
 * functions compare with their previous call.
 */
#ifndef RF_DAEMON_SUPERVISOR_TASKS_PROCESSES_H
#define RF_DAEMON_SUPERVISOR_TASKS_PROCESSES_H

#include "task.h"

/*
 * `exited` has a bit for each member that stays active without a main process, as the unit of
 * an init script does. Returns the bits of those whose daemon has exited.
 */
uint64_t processes_find_dead(const struct members *list, uint64_t exited);
/* Returns true if a service that is starting uses the CPU or the volume, or reports a status.
 */
bool processes_make_progress(const struct task_context *c, bool is_starting);

#endif
