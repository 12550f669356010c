/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The hook runner, a process with normal priority that starts, supervises and terminates the
 * user's scripts. All requests from the daemon wait in one FIFO queue, including requests to
 * cancel a volume's hooks. A cancel request is therefore answered only after the volume's
 * earlier leadership hooks, such as promote, have exited.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include "daemon/service/stop/addresses.h"
#include "runner.h"

/*
 * Polling interval while a hook script or health check is being killed, or while a reply to the
 * daemon waits to be sent.
 */
#define CHECK_MS 20

static struct hook_request *queue_entry(uint32_t i)
{
	return &rf_runner.entry[rf_runner.order[i]];
}

static void queue_remove(uint32_t i)
{
	rf_runner.used[rf_runner.order[i]] = false;
	rf_runner.count--;
	memmove(&rf_runner.order[i], &rf_runner.order[i + 1],
		(rf_runner.count - i) * sizeof(rf_runner.order[0]));
}

static void queue_append(const struct hook_request *q)
{
	uint16_t slot = 0;

	while (rf_runner.used[slot])
		slot++;
	rf_runner.used[slot] = true;
	rf_runner.ready[slot] = rf_runner.tried_systemd[slot] = false;
	rf_runner.entry[slot] = *q;
	rf_runner.order[rf_runner.count++] = slot;
}

/*
 * Returns true if two hooks or health checks must run one after the other. That is the case if
 * they are for the same volume and of the same class. The classes are leadership hooks (such as
 * promote), notification hooks (such as leader-change) and health checks.
 */
static bool is_same_lane(const struct rf_hooks_call *a, const struct rf_hooks_call *b)
{
	return a->volume == b->volume && a->is_notification == b->is_notification &&
	       a->is_health_check == b->is_health_check;
}

static int first_job_index(const struct rf_hooks_call *c)
{
	return c->is_health_check ? FIRST_CHECK_JOB : c->is_notification ? FIRST_NOTIFY_JOB : 0;
}

static int end_job_index(const struct rf_hooks_call *c)
{
	return c->is_health_check   ? HEALTH_JOB
	       : c->is_notification ? FIRST_CHECK_JOB
				    : FIRST_NOTIFY_JOB;
}

static struct hook_job *find_running_job(const struct rf_hooks_call *c)
{
	for (int i = first_job_index(c); i < end_job_index(c); i++)
		if (rf_runner.job[i].reaper && rf_runner.job[i].volume == c->volume)
			return &rf_runner.job[i];
	return NULL;
}

static bool has_running_jobs(void)
{
	for (int i = 0; i < JOBS_MAX; i++)
		if (rf_runner.job[i].reaper)
			return true;
	return false;
}

static bool report_without_running(const struct rf_hooks_call *c, int32_t why)
{
	struct hook_job j = {.volume = c->volume, .hook = c->hook, .epoch = c->epoch};

	return rf_job_report(&j, why);
}

static void cancel_volume_hooks(const struct hook_request *q)
{
	struct hook_job *j = find_running_job(&q->call);
	struct hook_job *check = find_running_job(
		&(struct rf_hooks_call){.volume = q->call.volume, .is_health_check = true});

	/*
	 * Terminate the volume's health check too, because it could keep the filesystem busy.
	 */
	if (check)
		rf_job_terminate(check, -ECANCELED);
	if (j)
		rf_job_terminate(j, -ECANCELED);
	for (uint32_t i = 0; i < rf_runner.count;) {
		struct hook_request *e = queue_entry(i);

		if (!is_same_lane(&e->call, &q->call)) {
			i++;
		} else if (e->verb == HOOK_CANCEL) {
			/*
			 * An earlier request to cancel this volume's hooks is still queued.
			 * Remove it, because the daemon treats the reply to the new cancel
			 * request as the reply to both.
			 */
			queue_remove(i);
		} else {
			report_without_running(&e->call, -ECANCELED);
			queue_remove(i);
		}
	}
	queue_append(q);
}

/*
 * Returns true if a requested health check of a volume must be skipped. There are two cases:
 * - A check of the volume is already queued.
 * - The previous check is still being killed. The skipped check is then reported as failed.
 */
static bool is_check_redundant(const struct rf_hooks_call *c)
{
	const struct hook_job *j = find_running_job(c);

	if (j && j->kill_reason) {
		report_without_running(c, -ETIME);
		return true;
	}
	for (uint32_t i = 0; i < rf_runner.count; i++)
		if (is_same_lane(&queue_entry(i)->call, c))
			return true;
	return false;
}

static void enqueue_request(const struct hook_request *q)
{
	if (q->call.is_health_check && is_check_redundant(&q->call))
		return;
	if (q->verb == HOOK_CANCEL)
		cancel_volume_hooks(q);
	else if (rf_runner.count <
		 (q->call.is_notification ? QUEUE_NOTIFY_MAX : QUEUE_RUNS_MAX))
		queue_append(q);
	else
		report_without_running(&q->call, -EIO);
}

static bool has_earlier_entry(uint32_t i)
{
	for (uint32_t k = 0; k < i; k++)
		if (is_same_lane(&queue_entry(k)->call, &queue_entry(i)->call))
			return true;
	return false;
}

/*
 * Completes entry i of the request queue if there is nothing to run for it. This applies to a
 * cancel request and to an event without scripts. Returns true if the entry was completed.
 */
static bool try_complete_without_job(uint32_t i)
{
	struct hook_request *e = queue_entry(i);
	struct hook_reply quiet = {
		.kind = HOOK_QUIET, .volume = e->call.volume, .epoch = e->call.epoch};
	bool *ready = &rf_runner.ready[rf_runner.order[i]];

	if (*ready || find_running_job(&e->call) || has_earlier_entry(i))
		return false;
	if (e->verb == HOOK_CANCEL)
		return rf_runner_reply(&quiet);
	*ready = !rf_hooks_has_no_script(rf_runner.setup, &e->call);
	return !*ready && report_without_running(&e->call, 0);
}

static bool try_start_job(const struct rf_hooks_call *c)
{
	int index = first_job_index(c), end = end_job_index(c), r;

	while (index < end && rf_runner.job[index].reaper)
		index++;
	if (index == end)
		return false;
	r = rf_job_start(&rf_runner.job[index], c);
	if (r == -EMFILE && has_running_jobs())
		return false; /* This process has run out of file descriptors. Leave the hook in
				 the queue, and retry when a running hook has exited and freed
				 some. */
	return r == 0 || report_without_running(c, -EIO);
}

/*
 * If the only script of a hook event just starts or stops the volume's systemd unit, does that
 * directly over D-Bus, which is faster. Returns true if the event is then complete. This is
 * tried only once per event, because the queue may hold hundreds of events.
 */
static bool try_systemd_shortcut(uint32_t i)
{
	struct rf_hooks_call *c = &queue_entry(i)->call;
	bool *tried = &rf_runner.tried_systemd[rf_runner.order[i]];
	char template[NAME_MAX + 1];

	if (*tried || c->is_notification)
		return false;
	*tried = true;
	if (!rf_hooks_is_unit_only(rf_runner.setup, c, template))
		return false;
	if (!strcmp(c->event, "promote"))
		return rf_systemd_unit_start(template, c) && report_without_running(c, 0);
	if ((strcmp(c->event, "demote") != 0 && strcmp(c->event, "lost") != 0) ||
	    !rf_systemd_unit_is_independent(template, c) || !report_without_running(c, 0))
		return false;
	/*
	 * Report the demote or lost hook as complete first, and then stop the volume's systemd
	 * unit. No other unit is ordered after that unit, so the daemon can give up the
	 * leadership without waiting for the unit to stop.
	 */
	c->hook = HOOK_ANSWERED;
	return rf_systemd_unit_stop(template, c);
}

static void handle_demote_hint(const struct hook_demote_hint *q)
{
	struct rf_hooks_call c = {.volume = q->volume, .epoch = q->epoch, .event = "demote"};
	char template[NAME_MAX + 1];

	memcpy(c.volume_name, q->volume_name, sizeof(c.volume_name));
	if (rf_hooks_is_unit_only(rf_runner.setup, &c, template))
		rf_systemd_unit_is_independent(template, &c);
}

/*
 * Completes all queued requests that have no script to run, then starts the scripts of at most
 * one event. Returns true if it started any. The limit of one keeps a long series of forks from
 * delaying the requests without scripts.
 */
static bool advance_queue(void)
{
	for (uint32_t i = 0; i < rf_runner.count;) {
		if (try_complete_without_job(i))
			queue_remove(i);
		else
			i++;
	}
	for (uint32_t i = 0; i < rf_runner.count; i++)
		if (rf_runner.ready[rf_runner.order[i]] &&
		    (try_systemd_shortcut(i) || try_start_job(&queue_entry(i)->call))) {
			queue_remove(i);
			return true;
		}
	return false;
}

/*
 * Replaces a buffer with a copy of `data`. If memory is exhausted, the old contents are still
 * discarded, so that no hook runs with stale state.
 */
static void replace_buffer(void **old, uint32_t *bytes, const void *data, uint32_t n)
{
	void *copy = n ? malloc(n) : NULL;

	free(*old);
	if (copy)
		memcpy(copy, data, n);
	*old = copy;
	/*
	 * Store the length of the data even if malloc() failed. create_sealed_memfd() later
	 * fails on a NULL buffer with a nonzero length. Hook scripts then do not run at all,
	 * instead of running with an empty input file.
	 */
	*bytes = n;
}

static void handle_state_packet(const struct hook_state_packet *k, size_t n)
{
	struct hook_volume_state *to = &rf_runner.volume_state[k->volume % RF_VOLUMES_MAX];
	const uint8_t *bytes = (const void *)(k + 1);

	if (n < sizeof(*k) || k->state_bytes > RF_HOOKS_STATE_MAX ||
	    n != sizeof(*k) + (size_t)k->state_bytes + k->work_bytes)
		return;
	replace_buffer(&to->state, &to->state_bytes, bytes, k->state_bytes);
	replace_buffer(&to->work, &to->work_bytes, bytes + k->state_bytes, k->work_bytes);
	to->is_unreadable = k->is_unreadable;
}

static void handle_setup_packet(const struct rf_hooks_setup *setup)
{
	/*
	 * The new configuration does not affect hook scripts that are already running, because
	 * their processes were forked with a copy of the old one.
	 */
	static struct rf_hooks_setup now;
	const char *old_command = rf_runner.setup->config.health_command;
	bool removed = *old_command && !*setup->config.health_command;

	now = *setup;
	rf_runner.setup = &now;
	rf_observers_reconfigure();
	rf_runner.health_ns = rf_runner_now_ns();
	/* If the health command was removed, ignore the result of a check that still runs. */
	rf_runner.health_reported |= removed;
	rf_runner.health_needs_reset |= removed;
}

static const struct hook_demote_hint *drop_addresses(const struct hook_demote_hint *q)
{
	if (q->has_units)
		rf_addresses_drop(q->volume_name);
	return q;
}

static void read_daemon_requests(void)
{
	static union {
		struct hook_request q;
		struct hook_setup_packet change;
		struct hook_state_packet volume_state;
		struct hook_demote_hint ending;
		uint8_t bytes[sizeof(struct hook_state_packet) + RF_HOOKS_STATE_MAX];
	} in;
	struct hook_demote_hint hint = {0};
	ssize_t n;

	while ((n = recv(rf_runner.fd, &in, sizeof(in), MSG_DONTWAIT)) > 0)
		if (in.volume_state.verb == HOOK_SET_STATE)
			handle_state_packet(&in.volume_state, (size_t)n);
		else if (in.change.verb == HOOK_SETUP && n == sizeof(in.change))
			handle_setup_packet(&in.change.setup);
		else if (in.ending.verb == HOOK_PREPARE_DEMOTE && n == sizeof(in.ending))
			hint = *drop_addresses(&in.ending);
		else if (in.q.verb == HOOK_PING)
			rf_runner_reply(
				&(struct hook_reply){.kind = HOOK_PONG, .status = getpid()});
		else if (n == sizeof(in.q))
			enqueue_request(&in.q);
	if (n == 0 || (errno != EAGAIN && errno != EINTR))
		rf_runner.daemon_gone = true;
	/*
	 * The daemon has announced that a demote hook will run soon. Prepare for it only if the
	 * queue is empty, so that no other hook is delayed.
	 */
	else if (hint.verb && !rf_runner.count)
		handle_demote_hint(&hint);
}

static void run_health_check_if_due(void)
{
	const struct rf_hooks_config *c = &rf_runner.setup->config;
	struct hook_job *j = &rf_runner.job[HEALTH_JOB];
	int r;

	if (rf_runner.health_needs_reset)
		rf_runner.health_needs_reset = !rf_runner_report_health(true);
	if (!*c->health_command || j->reaper || rf_runner_now_ns() < rf_runner.health_ns)
		return;
	rf_runner.health_ns = rf_runner_deadline_ns(c->health_interval_ms);
	rf_runner.health_reported = false;
	r = rf_job_start(j, NULL);
	if (r == -EMFILE && has_running_jobs())
		/*
		 * A health check that cannot start for lack of file descriptors has not failed,
		 * so retry it shortly.
		 */
		rf_runner.health_ns = rf_runner_deadline_ns(CHECK_MS);
	else if (r < 0)
		rf_runner_report_health(false);
}

static int poll_timeout_ms(uint64_t at_ns)
{
	uint64_t now = rf_runner_now_ns();

	if (*rf_runner.setup->config.health_command && !rf_runner.job[HEALTH_JOB].reaper)
		at_ns = MIN(at_ns, rf_runner.health_ns);
	for (int i = 0; i < JOBS_MAX; i++) {
		const struct hook_job *j = &rf_runner.job[i];

		if (!j->reaper)
			continue;
		at_ns = MIN(at_ns, j->kill_reason ? j->kill_ns : j->deadline_ns);
		if (j->reaper_exited || j->killed)
			at_ns = MIN(at_ns, now + CHECK_MS * 1000000ull);
	}
	/*
	 * Wake up again soon if a queued request has no running job. The reply to that request
	 * may have found the socket to the daemon full, and must then be sent again.
	 */
	for (uint32_t i = 0; i < rf_runner.count; i++)
		if (!find_running_job(&queue_entry(i)->call))
			at_ns = MIN(at_ns, now + CHECK_MS * 1000000ull);
	if (at_ns == UINT64_MAX)
		return -1;
	return at_ns <= now ? 0 : (int)((at_ns - now) / 1000000u) + 1;
}

/*
 * Fills in the poll array with open descriptors only and returns their number. poll(2) fails
 * with EINVAL if the array is longer than RLIMIT_NOFILE.
 */
static nfds_t collect_poll_fds(struct pollfd p[2 * JOBS_MAX + 2])
{
	nfds_t n = 0;

	p[n++] = (struct pollfd){.fd = rf_runner.signals, .events = POLLIN};
	if (!rf_runner.daemon_gone)
		p[n++] = (struct pollfd){.fd = rf_runner.fd, .events = POLLIN};
	for (int i = 0; i < JOBS_MAX; i++) {
		const struct hook_job *j = &rf_runner.job[i];

		if (j->reaper && j->output_fd >= 0)
			p[n++] = (struct pollfd){.fd = j->output_fd, .events = POLLIN};
		if (j->reaper && !j->exited && j->status_fd >= 0)
			p[n++] = (struct pollfd){.fd = j->status_fd, .events = POLLIN};
	}
	return n;
}

static void wait_for_runner_events(uint64_t until_ns)
{
	struct pollfd p[2 * JOBS_MAX + 2];

	if (poll(p, collect_poll_fds(p), poll_timeout_ms(until_ns)) < 0 && errno != EINTR)
		/* Avoid a busy loop if poll() fails for lack of memory or a lowered file limit.
		 */
		poll(NULL, 0, CHECK_MS);
	if (!rf_runner.daemon_gone)
		read_daemon_requests();
	rf_jobs_reap();
}

/* Terminates all jobs and exits. No hook may keep running after the daemon has exited. */
[[noreturn]] static void terminate_all_and_exit(void)
{
	bool alive = true;

	rf_runner.count = 0;
	for (int i = 0; i < JOBS_MAX; i++)
		if (rf_runner.job[i].reaper)
			rf_job_terminate(&rf_runner.job[i], -ECANCELED);
	while (alive) {
		alive = false;
		rf_jobs_supervise();
		for (int i = 0; i < JOBS_MAX; i++)
			alive = alive || rf_runner.job[i].reaper;
		if (alive)
			wait_for_runner_events(UINT64_MAX);
	}
	_exit(0);
}

static void init_runner_process(void)
{
	struct sched_param none = {0};
	int fd = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);

	sched_setscheduler(0, SCHED_OTHER, &none);
	if (fd >= 0) {
		(void)!write(fd, "0", 1);
		close(fd);
	}
	prctl(PR_SET_NAME, "ringfence-hooks");
	/* Adopt orphaned script processes, so that the runner can wait for them. */
	prctl(PR_SET_CHILD_SUBREAPER, 1);
}

void rf_hooks_runner_main(const struct rf_hooks_setup *setup, int fd)
{
	sigset_t chld;

	rf_runner.setup = setup;
	rf_runner.fd = fd;
	init_runner_process();
	/*
	 * Ignore termination signals. This process, which runs the hook scripts, exits only
	 * when its socket to the daemon is closed.
	 */
	signal(SIGTERM, SIG_IGN);
	signal(SIGINT, SIG_IGN);
	signal(SIGPIPE, SIG_IGN);
	sigemptyset(&chld);
	sigaddset(&chld, SIGCHLD);
	sigprocmask(SIG_SETMASK, &chld, NULL);
	rf_runner.signals = signalfd(-1, &chld, SFD_CLOEXEC | SFD_NONBLOCK);
	rf_runner.entry = calloc(QUEUE_MAX, sizeof(*rf_runner.entry));
	if (rf_runner.signals < 0 || !rf_runner.entry)
		_exit(1);
	while (!rf_runner.daemon_gone) {
		rf_jobs_supervise();
		while (!rf_runner.daemon_gone && advance_queue())
			read_daemon_requests();
		run_health_check_if_due();
		/* Do not wait if one of the calls above found that the daemon has exited. */
		if (!rf_runner.daemon_gone)
			wait_for_runner_events(rf_observers_supervise());
	}
	terminate_all_and_exit();
}
