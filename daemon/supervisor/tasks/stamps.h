/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Moves the time at which each timer has last elapsed together with the service. A timer with
 * Persistent=yes takes that time from a file of its host (systemd.timer(5)), and would repeat
 * after each takeover the jobs that another host has run. The time is kept in an extended
 * attribute of the first mount point, because some servers reject a file in their directory.
 */
#ifndef RF_DAEMON_SUPERVISOR_TASKS_STAMPS_H
#define RF_DAEMON_SUPERVISOR_TASKS_STAMPS_H

#include "task.h"

/* Sets the files of the timers that have a bit in `members`. Without a record, nothing is due.
 */
void stamps_load(const struct task_context *c, uint64_t members);
/* Records the times of this host's files on the volume. */
void stamps_save(const struct task_context *c);

#endif
