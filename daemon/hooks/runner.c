/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The hook runner: a process with normal priority that starts, watches and ends
 * what the user wrote. One queue, in order; per volume one event at a time. A
 * cancel is an entry of the same queue: when its turn comes, nothing that was
 * asked before it is alive.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include "daemon/lib/sys/clock.h"
#include "runner.h"

#define CHECK_MS 20 /* how often one that is being killed is looked at */

/* ---- the queue ---- */

static struct hook_request *at(uint32_t i)
{
	return &rf_runner.entry[rf_runner.order[i]];
}

static void drop(uint32_t i)
{
	rf_runner.used[rf_runner.order[i]] = false;
	rf_runner.count--;
	memmove(&rf_runner.order[i], &rf_runner.order[i + 1],
		(rf_runner.count - i) * sizeof(rf_runner.order[0]));
}

static void put(const struct hook_request *q)
{
	uint16_t slot = 0;

	while (rf_runner.used[slot])
		slot++;
	rf_runner.used[slot] = true;
	rf_runner.ready[slot] = rf_runner.tried[slot] = false;
	rf_runner.entry[slot] = *q;
	rf_runner.order[rf_runner.count++] = slot;
}

/* Events of a leadership are one after the other; so are, beside them, those that tell. */
static bool same_row(const struct rf_hooks_call *a, const struct rf_hooks_call *b)
{
	return a->volume == b->volume && a->tells == b->tells && a->checks == b->checks;
}

static int seats_begin(const struct rf_hooks_call *c)
{
	return c->checks ? CHECKS : c->tells ? TELLS : 0;
}

static int seats_end(const struct rf_hooks_call *c)
{
	return c->checks ? HEALTH : c->tells ? CHECKS : TELLS;
}

static struct job *running(const struct rf_hooks_call *c)
{
	for (int i = seats_begin(c); i < seats_end(c); i++)
		if (rf_runner.job[i].keeper && rf_runner.job[i].volume == c->volume)
			return &rf_runner.job[i];
	return NULL;
}

static bool any_runs(void)
{
	for (int i = 0; i < JOBS_MAX; i++)
		if (rf_runner.job[i].keeper)
			return true;
	return false;
}

static bool not_run(const struct rf_hooks_call *c, int32_t why)
{
	struct job j = {.volume = c->volume, .hook = c->hook, .epoch = c->epoch};

	return rf_job_report(&j, why);
}

static void cancel(const struct hook_request *q)
{
	struct job *j = running(&q->call);
	struct job *check =
		running(&(struct rf_hooks_call){.volume = q->call.volume, .checks = true});

	if (check) /* it may keep the filesystem busy */
		rf_job_end(check, -ECANCELED);
	if (j)
		rf_job_end(j, -ECANCELED);
	for (uint32_t i = 0; i < rf_runner.count;) {
		struct hook_request *e = at(i);

		if (!same_row(&e->call, &q->call)) {
			i++;
		} else if (e->verb == HOOK_CANCEL) { /* this one answers for it too */
			drop(i);
		} else {
			not_run(&e->call, -ECANCELED);
			drop(i);
		}
	}
	put(q);
}

/* Checks do not pile up. While one cannot be ended, each further one has failed. */
static bool check_is_spare(const struct rf_hooks_call *c)
{
	const struct job *j = running(c);

	if (j && j->ended) {
		not_run(c, -ETIME);
		return true;
	}
	for (uint32_t i = 0; i < rf_runner.count; i++)
		if (same_row(&at(i)->call, c))
			return true;
	return false;
}

static void take(const struct hook_request *q)
{
	if (q->call.checks && check_is_spare(&q->call))
		return;
	if (q->verb == HOOK_CANCEL)
		cancel(q);
	else if (rf_runner.count < (q->call.tells ? QUEUE_TELLS_MAX : QUEUE_RUNS_MAX))
		put(q);
	else
		not_run(&q->call, -EIO);
}

static bool earlier_waits(uint32_t i)
{
	for (uint32_t k = 0; k < i; k++)
		if (same_row(&at(k)->call, &at(i)->call))
			return true;
	return false;
}

/* True when entry i is through without a process. */
static bool answer(uint32_t i)
{
	struct hook_request *e = at(i);
	struct hook_reply quiet = {
		.kind = HOOK_QUIET, .volume = e->call.volume, .epoch = e->call.epoch};
	bool *ready = &rf_runner.ready[rf_runner.order[i]];

	if (*ready || running(&e->call) || earlier_waits(i))
		return false;
	if (e->verb == HOOK_CANCEL)
		return rf_runner_reply(&quiet);
	*ready = !rf_hooks_none(rf_runner.setup, &e->call);
	return !*ready && not_run(&e->call, 0);
}

static bool start(const struct rf_hooks_call *c)
{
	int free = seats_begin(c), end = seats_end(c), r;

	while (free < end && rf_runner.job[free].keeper)
		free++;
	if (free == end)
		return false;
	r = rf_job_start(&rf_runner.job[free], c);
	if (r == -EMFILE && any_runs())
		return false; /* as when no seat is free */
	return r == 0 || not_run(c, -EIO);
}

/* Once for each entry: hundreds may wait for a seat. */
static bool done_by_systemd(uint32_t i)
{
	struct rf_hooks_call *c = &at(i)->call;
	bool *tried = &rf_runner.tried[rf_runner.order[i]];
	char template[NAME_MAX + 1];

	if (*tried || c->tells)
		return false;
	*tried = true;
	if (!rf_hooks_only_unit(rf_runner.setup, c, template))
		return false;
	if (!strcmp(c->event, "promote"))
		return rf_leader_unit_start(template, c) && not_run(c, 0);
	if ((strcmp(c->event, "demote") != 0 && strcmp(c->event, "lost") != 0) ||
	    !rf_leader_unit_alone(template, c) || !not_run(c, 0))
		return false;
	c->hook = HOOK_ANSWERED; /* the release goes on beside the stop */
	return rf_leader_unit_stop(template, c);
}

static void take_ending(const struct hook_ending *q)
{
	struct rf_hooks_call c = {.volume = q->volume, .epoch = q->epoch, .event = "demote"};
	char template[NAME_MAX + 1];

	memcpy(c.volume_name, q->volume_name, sizeof(c.volume_name));
	if (rf_hooks_only_unit(rf_runner.setup, &c, template))
		rf_leader_unit_alone(template, &c);
}

/* One process at most, and then true: what needs none is not to wait behind a hundred forks. */
static bool advance(void)
{
	for (uint32_t i = 0; i < rf_runner.count;) {
		if (answer(i))
			drop(i);
		else
			i++;
	}
	for (uint32_t i = 0; i < rf_runner.count; i++)
		if (rf_runner.ready[rf_runner.order[i]] &&
		    (done_by_systemd(i) || start(&at(i)->call))) {
			drop(i);
			return true;
		}
	return false;
}

/* A copy; without memory the old one is not kept either: the event does not begin. */
static void replace(void **old, uint32_t *bytes, const void *with, uint32_t n)
{
	void *copy = n ? malloc(n) : NULL;

	free(*old);
	if (copy)
		memcpy(copy, with, n);
	*old = copy;
	*bytes = n; /* without memory: makes sealed() fail */
}

static void take_keep(const struct hook_keep *k, size_t n)
{
	struct kept *to = &rf_runner.keep[k->volume % RF_VOLUMES_MAX];
	const uint8_t *bytes = (const void *)(k + 1);

	if (n < sizeof(*k) || k->state_bytes > RF_HOOKS_KEEP_MAX ||
	    n != sizeof(*k) + (size_t)k->state_bytes + k->work_bytes)
		return;
	replace(&to->state, &to->state_bytes, bytes, k->state_bytes);
	replace(&to->work, &to->work_bytes, bytes + k->state_bytes, k->work_bytes);
}

static void take_setup(const struct rf_hooks_setup *setup)
{
	static struct rf_hooks_setup now; /* an event that runs has a copy of the old one */
	const char *was = rf_runner.setup->config.health_command;
	bool gone = *was && !*setup->config.health_command;

	now = *setup;
	rf_runner.setup = &now;
	rf_runner.health_ns = rf_runner_now_ns();
	rf_runner.health_said |= gone; /* one that still runs has nothing to say any more */
	rf_runner.health_lift |= gone;
}

static void hear(void)
{
	static union {
		struct hook_request q;
		struct hook_change change;
		struct hook_keep keep;
		struct hook_ending ending;
		uint8_t room[sizeof(struct hook_keep) + RF_HOOKS_KEEP_MAX];
	} in;
	struct hook_ending ending = {0};
	ssize_t n;

	while ((n = recv(rf_runner.fd, &in, sizeof(in), MSG_DONTWAIT)) > 0)
		if (in.keep.verb == HOOK_KEEP)
			take_keep(&in.keep, (size_t)n);
		else if (in.change.verb == HOOK_SETUP && n == sizeof(in.change))
			take_setup(&in.change.setup);
		else if (in.ending.verb == HOOK_ENDING && n == sizeof(in.ending))
			ending = in.ending;
		else if (n == sizeof(in.q))
			take(&in.q);
	if (n == 0 || (errno != EAGAIN && errno != EINTR))
		rf_runner.daemon_gone = true;
	else if (ending.verb && !rf_runner.count) /* not before work that waits */
		take_ending(&ending);
}

/* ---- health ---- */

static void advance_health(void)
{
	const struct rf_hooks_config *c = &rf_runner.setup->config;
	struct job *j = &rf_runner.job[HEALTH];
	int r;

	if (rf_runner.health_lift)
		rf_runner.health_lift = !rf_runner_report_health(true);
	if (!*c->health_command || j->keeper || rf_runner_now_ns() < rf_runner.health_ns)
		return;
	rf_runner.health_ns = rf_runner_after_ms(c->health_interval_ms);
	rf_runner.health_said = false;
	r = rf_job_start(j, NULL);
	if (r == -EMFILE && any_runs())
		rf_runner.health_ns = rf_runner_after_ms(CHECK_MS); /* no verdict yet */
	else if (r < 0)
		rf_runner_report_health(false);
}

/* ---- the loop ---- */

static uint64_t sooner(uint64_t a, uint64_t b)
{
	return a < b ? a : b;
}

static int wait_ms(void)
{
	uint64_t at_ns = UINT64_MAX, now = rf_runner_now_ns();

	if (*rf_runner.setup->config.health_command && !rf_runner.job[HEALTH].keeper)
		at_ns = rf_runner.health_ns;
	for (int i = 0; i < JOBS_MAX; i++) {
		const struct job *j = &rf_runner.job[i];

		if (!j->keeper)
			continue;
		at_ns = sooner(at_ns, j->ended ? j->kill_ns : j->limit_ns);
		if (j->kept || j->killed)
			at_ns = sooner(at_ns, now + CHECK_MS * 1000000ull);
	}
	for (uint32_t i = 0; i < rf_runner.count; i++) /* an answer that found no room */
		if (!running(&at(i)->call))
			at_ns = sooner(at_ns, now + CHECK_MS * 1000000ull);
	if (at_ns == UINT64_MAX)
		return -1;
	return at_ns <= now ? 0 : (int)((at_ns - now) / 1000000u) + 1;
}

/* Only what is open: poll(2) takes no more entries than files may be open (EINVAL). */
static nfds_t gather(struct pollfd p[2 * JOBS_MAX + 2])
{
	nfds_t n = 0;

	p[n++] = (struct pollfd){.fd = rf_runner.signals, .events = POLLIN};
	if (!rf_runner.daemon_gone)
		p[n++] = (struct pollfd){.fd = rf_runner.fd, .events = POLLIN};
	for (int i = 0; i < JOBS_MAX; i++) {
		const struct job *j = &rf_runner.job[i];

		if (j->keeper && j->out >= 0)
			p[n++] = (struct pollfd){.fd = j->out, .events = POLLIN};
		if (j->keeper && !j->exited && j->told >= 0)
			p[n++] = (struct pollfd){.fd = j->told, .events = POLLIN};
	}
	return n;
}

static void wait_for_something(void)
{
	struct pollfd p[2 * JOBS_MAX + 2];

	if (poll(p, gather(p), wait_ms()) < 0 && errno != EINTR)
		poll(NULL, 0, CHECK_MS); /* no memory, or a limit lowered meanwhile */
	if (!rf_runner.daemon_gone)
		hear();
	rf_jobs_reap();
}

/* The daemon is gone: nothing it asked for may live on. */
__attribute__((noreturn)) static void end_all(void)
{
	bool alive = true;

	rf_runner.count = 0;
	for (int i = 0; i < JOBS_MAX; i++)
		if (rf_runner.job[i].keeper)
			rf_job_end(&rf_runner.job[i], -ECANCELED);
	while (alive) {
		alive = false;
		rf_jobs_tend();
		for (int i = 0; i < JOBS_MAX; i++)
			alive = alive || rf_runner.job[i].keeper;
		if (alive)
			wait_for_something();
	}
	_exit(0);
}

static void become_ordinary(void)
{
	struct sched_param none = {0};
	int fd = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);

	sched_setscheduler(0, SCHED_OTHER, &none);
	if (fd >= 0) {
		(void)!write(fd, "0", 1);
		close(fd);
	}
	prctl(PR_SET_NAME, "ringfence-hooks");
	prctl(PR_SET_CHILD_SUBREAPER, 1); /* orphans of a script stay ours to wait for */
}

void rf_hooks_runner(const struct rf_hooks_setup *setup, int fd)
{
	sigset_t chld;

	rf_runner.setup = setup;
	rf_runner.fd = fd;
	become_ordinary();
	signal(SIGTERM, SIG_IGN); /* the end of the daemon ends us, and only that */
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
		rf_jobs_tend();
		while (!rf_runner.daemon_gone && advance())
			hear();
		advance_health();
		if (!rf_runner.daemon_gone) /* an answer may have found nobody */
			wait_for_something();
	}
	end_all();
}
