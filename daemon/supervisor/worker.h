/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs tasks in child processes, so that the event loop never blocks. A process is forked with
 * the context of its tasks, and stays for further ones, so that a takeover need not fork.
 */
#ifndef RF_DAEMON_SUPERVISOR_WORKER_H
#define RF_DAEMON_SUPERVISOR_WORKER_H

#include "supervisor.h"

/* Forks the process unless it exists. Returns false, with errno set, if that fails. */
bool worker_spawn(struct worker *w, const char *name, const struct task_context *context);
/* Gives a task to an idle worker. Each task gets a reply, even if the process dies. */
void worker_submit(struct worker *w, const char *name, const struct task_context *context,
		   const struct task_request *request);
/* Returns the task whose reply has arrived in w->reply, or TASK_NONE. The worker is then idle.
 */
enum task_kind worker_collect(struct worker *w);
/* Ends the process at once, and discards its task. */
void worker_kill(struct worker *w);

static inline bool worker_is_idle(const struct worker *w)
{
	return w->task == TASK_NONE;
}

#endif
