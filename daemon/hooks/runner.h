/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the internal interface of the hook runner, shared by runner.c, job.c and
 * systemd_unit.c.
 */
#ifndef RF_DAEMON_HOOKS_RUNNER_H
#define RF_DAEMON_HOOKS_RUNNER_H

#include "protocol.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/job_record.h"

/*
 * The table of running jobs has four ranges, in this order: leadership hooks, notification
 * hooks, health checks of volumes (leader-command), and the health check of the host.
 */
#define FIRST_NOTIFY_JOB 64
#define FIRST_CHECK_JOB 80
#define HEALTH_JOB 96
#define JOBS_MAX 97
/* A notification is refused if the queue has this many entries. */
#define QUEUE_NOTIFY_MAX 256
/*
 * Any other hook is refused at this length. All volumes can end at once, and each then queues a
 * cancel request, a health check, and the hooks pre-demote, lost, demote and pre-campaign.
 */
#define QUEUE_RUNS_MAX (QUEUE_NOTIFY_MAX + 6 * RF_VOLUMES_MAX)
/* The remaining entries are reserved for cancel requests, which must always be accepted. */
#define QUEUE_MAX (QUEUE_RUNS_MAX + 2 * RF_VOLUMES_MAX)

/*
 * Marks a queued hook that has already been reported to the daemon as complete, so that it is
 * not reported twice. The mark is stored in the `hook` field of struct rf_hooks_call.
 */
#define HOOK_ANSWERED UINT32_MAX

struct hook_job {
	pid_t reaper; /* Process ID of the job's subreaper, or 0 if this table entry is free. */
	struct rf_tree tree;
	struct rf_volume_job record;
	/*
	 * Pipe that delivers the waitpid() status of the process that runs the hook's scripts,
	 * or -1 if the pipe is closed.
	 */
	int status_fd;
	/*
	 * Write end of the pipe that notifies the scripts when the lease ends, or -1 after that
	 * notification.
	 */
	int lease_fd;
	bool is_notification;
	uint32_t volume, hook;
	uint64_t epoch;
	int output_fd; /* Pipe with the scripts' output, or -1 if closed. */
	int32_t status;
	/*
	 * True if the main process of this hook or health check has exited. Its descendants may
	 * still run.
	 */
	bool exited;
	/*
	 * True if the process that supervises and reaps this hook's scripts has exited.
	 * Normally, none of the hook's processes then remains.
	 */
	bool reaper_exited;
	/*
	 * All processes of the job have exited, and only the report to the daemon is pending.
	 */
	bool is_finished;
	/*
	 * The reason why this hook or health check was terminated: -ETIME for a timeout,
	 * -ECANCELED for a cancellation, or 0 if it was not terminated.
	 */
	int32_t kill_reason;
	bool killed;
	uint64_t deadline_ns, kill_ns;
	uint64_t rate_window_end_ns;
	uint32_t lines, dropped;
	/*
	 * True if this run of a hook has already caused the log message that its script may
	 * lack Linux capabilities.
	 */
	bool hint_logged;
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
	uint16_t order[QUEUE_MAX]; /* Indexes of the queue entries in use, oldest first. */
	bool used[QUEUE_MAX];
	/*
	 * True for each queued event that is ready to run its scripts and waits only for a free
	 * entry in the job table.
	 */
	bool ready[QUEUE_MAX];
	/*
	 * True for each queued hook for which this process has already tried to start or stop
	 * the volume's systemd unit directly over D-Bus, instead of running the script
	 * (systemd_unit.c).
	 */
	bool tried_systemd[QUEUE_MAX];
	/*
	 * The request queue, with QUEUE_MAX entries. It is on the heap, because a static array
	 * would also exist in the daemon, which locks all its memory.
	 */
	struct hook_request *entry;
	struct hook_volume_state {
		void *state, *work;
		uint32_t state_bytes, work_bytes;
		bool is_unreadable;
	} volume_state[RF_VOLUMES_MAX];
	uint64_t health_ns; /* Time of the next run of the health command. */
	bool health_reported;
	/*
	 * True if a configuration reload has removed the health command. The hook runner then
	 * reports a successful check once, so that the daemon clears any earlier failure.
	 */
	bool health_needs_reset;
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

/*
 * Sends a reply to the daemon. Returns false if the socket is full. The caller must then send
 * the reply again later, unless its loss is harmless.
 */
bool rf_runner_reply(const struct hook_reply *r);

/*
 * Starts a job for an event, or for the health command if `call` is NULL. Returns 0 or -errno.
 */
int rf_job_start(struct hook_job *j, const struct rf_hooks_call *call);
/* Sends SIGTERM to all processes of a job. SIGKILL follows at j->kill_ns. */
void rf_job_terminate(struct hook_job *j, int32_t why);

/*
 * The next two functions report a result to the daemon. They return false if the socket is
 * full.
 */
bool rf_job_report(struct hook_job *j, int32_t status);
bool rf_runner_report_health(bool passed);
/* Reaps the children that have exited. */
void rf_jobs_reap(void);
/*
 * Forwards the output of all jobs, enforces their timeouts and reports those that have
 * finished.
 */
void rf_jobs_supervise(void);

/*
 * The following functions control a volume's systemd unit over D-Bus. `template` is a unit name
 * such as "ringfence-leader@.target". If a function returns false, the caller runs the hook
 * script instead, which also reports any error.
 */

/* Start or stop the volume's unit, and return true if systemd has queued the job. */
bool rf_systemd_unit_start(const char *template, const struct rf_hooks_call *call);
bool rf_systemd_unit_stop(const char *template, const struct rf_hooks_call *call);
/*
 * Returns true if no other systemd unit is ordered after the volume's unit. The daemon can then
 * release the volume without waiting for the unit to stop. The result is cached for one second,
 * so that the caller can query systemd in advance.
 */
bool rf_systemd_unit_is_independent(const char *template, const struct rf_hooks_call *call);

/*
 * Forks a child that is not a job. It dies with the runner, and keeps only the socket to the
 * daemon open. Returns as fork(2) does.
 */
pid_t rf_runner_fork(const char *name);

/*
 * Starts the observers if they are needed and not running. Returns the
 * CLOCK_MONOTONIC time of the next call.
 */
uint64_t rf_observers_supervise(void);
/* Restarts the rehearsal, so that it uses the current hook settings. */
void rf_observers_reconfigure(void);

#endif
