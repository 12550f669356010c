/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Raises the daemon's I/O threads to real-time priority.
 *
 * io_uring uses worker threads for devices that lack DM_TARGET_NOWAIT, such as dm-multipath and
 * dm-crypt. These threads start with normal priority, because the daemon sets
 * SCHED_RESET_ON_FORK. On a busy host, they could then delay a lease renewal.
 */
#include <dirent.h>
#include <sched.h>
#include <stdlib.h>
#include <unistd.h>

#include "loop.h"

#define WORKER_SCAN_NS 1000000000u

static struct {
	struct rf_loop *loop;
	struct rf_timer timer;
	DIR *tasks;
	int priority;
} io_workers;

/*
 * Sets real-time priority on every thread except the main thread. These are workers of io_uring
 * or engine_threads.c. SCHED_RESET_ON_FORK is omitted, so that threads which they create
 * inherit the priority.
 */
static void on_worker_scan_timer(struct rf_timer *t, uint64_t now_ns)
{
	const struct sched_param p = {.sched_priority = io_workers.priority};
	struct dirent *e;

	rewinddir(io_workers.tasks);
	while ((e = readdir(io_workers.tasks))) {
		pid_t task = (pid_t)strtol(e->d_name, NULL, 10);

		if (task > 0 && task != getpid())
			sched_setscheduler(task, SCHED_RR, &p);
	}
	rf_loop_set_timer(io_workers.loop, t, now_ns + WORKER_SCAN_NS);
}

void rf_uring_set_worker_priority(struct rf_loop *loop, int priority)
{
	io_workers.loop = loop;
	io_workers.priority = priority;
	io_workers.timer =
		(struct rf_timer){.fire = on_worker_scan_timer, .slack_ns = WORKER_SCAN_NS};
	io_workers.tasks = opendir("/proc/self/task");
	if (io_workers.tasks)
		rf_loop_set_timer(loop, &io_workers.timer, rf_loop_clock_ns());
}
