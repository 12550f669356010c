/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Gives the daemon's I/O threads its real-time priority.
 *
 * io_uring submits from worker threads to devices without DM_TARGET_NOWAIT, such as
 * dm-multipath and dm-crypt. New threads have normal priority because of SCHED_RESET_ON_FORK,
 * so a busy host would delay a lease renewal.
 */
#include <dirent.h>
#include <sched.h>
#include <stdlib.h>
#include <unistd.h>

#include "loop.h"

#define LOOK_NS 1000000000u

static struct {
	struct rf_loop *loop;
	struct rf_timer timer;
	DIR *tasks;
	int priority;
} s;

/* All tasks but the first are io_uring's, or those of engine_threads.c. What they start in turn
 * is to have the priority, too. */
static void look(struct rf_timer *t, uint64_t now_ns)
{
	const struct sched_param p = {.sched_priority = s.priority};
	struct dirent *e;

	rewinddir(s.tasks);
	while ((e = readdir(s.tasks))) {
		pid_t task = (pid_t)strtol(e->d_name, NULL, 10);

		if (task > 0 && task != getpid())
			sched_setscheduler(task, SCHED_RR, &p);
	}
	rf_loop_timer(s.loop, t, now_ns + LOOK_NS);
}

void rf_submitters_attach(struct rf_loop *loop, int priority)
{
	s.loop = loop;
	s.priority = priority;
	s.timer = (struct rf_timer){.fire = look, .slack_ns = LOOK_NS};
	s.tasks = opendir("/proc/self/task");
	if (s.tasks)
		rf_loop_timer(loop, &s.timer, rf_loop_clock_ns());
}
