/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Internal interface of the hook runner: runner.c, job.c and systemd_unit.c. */
#ifndef RF_DAEMON_HOOKS_RUNNER_H
#define RF_DAEMON_HOOKS_RUNNER_H

#include "protocol.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/process_tree.h"

/* Seats: events of leaderships, those that only tell, leaders' checks, the health command. */
#define FIRST_NOTIFY_JOB 64
#define FIRST_CHECK_JOB 80
#define HEALTH_JOB 96
#define JOBS_MAX 97
#define QUEUE_MAX 1024
#define QUEUE_RUNS_MAX 512 /* the rest is for cancels, which are never refused */
#define QUEUE_NOTIFY_MAX 256

#define HOOK_ANSWERED UINT32_MAX /* in place of the owner's number: he waits no more */

struct hook_job {
	pid_t reaper; /* 0 = free */
	struct rf_tree tree;
	int status_fd; /* the keeper says the status of the event here, -1 = closed */
	int lease_fd;  /* scripts hold the other end, -1 = lost */
	bool is_notification;
	uint32_t volume, hook;
	uint64_t epoch;
	int output_fd; /* its output, -1 = closed */
	int32_t status;
	bool exited;         /* the event did; something of it may be left */
	bool reaper_exited;  /* its keeper ended: then there should be nothing */
	bool is_finished;    /* all is; only the report is missing */
	int32_t kill_reason; /* why we ended it: 0, -ETIME, -ECANCELED */
	bool killed;
	uint64_t deadline_ns, kill_ns;
	uint64_t rate_window_end_ns;
	uint32_t lines, dropped;
	bool hint_logged; /* of what the service withholds */
	size_t len;
	char from[RF_NAME_BYTES + 24];
	char line[RF_HOOKS_LINE_BYTES];
};

struct rf_runner {
	const struct rf_hooks_setup *setup;
	int fd, signals;
	bool daemon_gone;
	struct hook_job job[JOBS_MAX];
	uint32_t count;
	uint16_t order[QUEUE_MAX]; /* entries in use, oldest first */
	bool used[QUEUE_MAX];
	bool ready[QUEUE_MAX]; /* it is its turn, and it has scripts: it only needs a seat */
	bool tried_systemd[QUEUE_MAX]; /* to do without them: systemd_unit.c */
	struct hook_request
		*entry; /* QUEUE_MAX; not static, or the daemon would lock them, too */
	struct hook_volume_state {
		void *state, *work;
		uint32_t state_bytes, work_bytes;
	} volume_state[RF_VOLUMES_MAX];
	uint64_t health_ns; /* when to run it next */
	bool health_reported;
	bool health_needs_reset; /* there is no check any more: its last verdict is to be lifted
				  */
};
extern struct rf_runner rf_runner;

static inline uint64_t rf_runner_now_ns(void)
{
	return rf_clock_ns(CLOCK_MONOTONIC);
}

static inline uint64_t rf_runner_deadline_ns(uint32_t ms)
{
	return rf_runner_now_ns() + ms * 1000000ull;
}

/* ---- job.c ---- */

/* False: no room now. What must not be lost is tried again. */
bool rf_runner_reply(const struct hook_reply *r);

/* call NULL: the health command. 0 or -errno. */
int rf_job_start(struct hook_job *j, const struct rf_hooks_call *call);
/* SIGTERM to all of it; SIGKILL comes at kill_ns. */
void rf_job_terminate(struct hook_job *j, int32_t why);

/* As rf_runner_reply(). */
bool rf_job_report(struct hook_job *j, int32_t status);
bool rf_runner_report_health(bool passed);
void rf_jobs_reap(void);      /* keepers that have ended */
void rf_jobs_supervise(void); /* output, limits, and who is through */

/* ---- systemd_unit.c ---- */

/*
 * `template` is a unit name such as "ringfence-leader@.target". If one of these functions
 * returns false, the caller runs the hook script instead, which also reports any error.
 */

/* Return true if systemd has queued the job. */
bool rf_systemd_unit_start(const char *template, const struct rf_hooks_call *call);
bool rf_systemd_unit_stop(const char *template, const struct rf_hooks_call *call);
/* Returns true if no unit is ordered after this one, so that its stop need not be awaited. The
 * result is cached for a second, so it can be requested while the gate drains. */
bool rf_systemd_unit_is_independent(const char *template, const struct rf_hooks_call *call);

#endif
