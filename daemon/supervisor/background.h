/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Schedules the tasks of a service that change no part: the search for its units, the
 * observation, the check, the rehearsal and the probe.
 */
#ifndef RF_DAEMON_SUPERVISOR_BACKGROUND_H
#define RF_DAEMON_SUPERVISOR_BACKGROUND_H

#include "supervisor.h"

/* Passes the results of these tasks to the machine. */
void background_collect(struct service *s);
/* Starts the tasks that are due. */
void background_submit(struct service *s);
/* Gives a task to the worker of a service, which must be idle. */
void service_submit(struct service *s, enum worker_role role, struct task_request request);
/* Forks a worker in advance. */
void service_spawn(struct service *s, enum worker_role role);

#endif
