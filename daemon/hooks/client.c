/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The daemon's side of the connection to the hook runner process. The generic client for helper
 * processes (helper_client.h) is not used, because the runner answers out of order, outlives
 * the daemon, and may be of an earlier ringfence version.
 */
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <poll.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/helper.h"
#include "daemon/lib/sys/nofile_limit.h"
#include "daemon/lib/sys/process.h"
#include "dispatch.h"
#include "protocol.h"
#include "ringfence/error.h"

#define SEND_BUFFER_BYTES (4 << 20)
/*
 * If the process that runs the hook scripts (the hook runner) dies within STABLE_NS of its last
 * restart, the next restart is delayed.
 */
#define STABLE_NS 10000000000ull
#define RESTART_DELAY_MS 500
/*
 * Maximum number of attempts to run one hook event. The event's own script may be what kills
 * the hook runner, so it is not repeated indefinitely.
 */
#define ATTEMPTS_MAX 3u
/*
 * Maximum number of requests per volume that can await a reply from the hook runner: two cancel
 * requests, and the hooks pre-campaign, reconcile, promote, pre-demote, lost and demote.
 */
#define UNANSWERED_PER_VOLUME 8u
/* A runner that has work is killed after this many calls of rf_hooks_check_runner() without a
 * reply. */
#define SILENT_CHECKS_MAX 6u

/*
 * A request that the hook runner has not answered yet: either a leadership event, such as
 * promote or demote, or the cancellation of such events.
 */
struct unanswered {
	struct hook_request request;
	uint32_t attempts;
	bool is_cancelled;
	/*
	 * True if the process that runs hooks died before it finished this hook, and the hook
	 * will not be run again because it was cancelled or has reached ATTEMPTS_MAX. The hook
	 * must then be reported as failed.
	 */
	bool is_dropped;
};

struct rf_hooks {
	struct rf_hooks_ops ops;
	rf_observer_fn *on_observed;
	int fd;
	/*
	 * ID of the process that runs hook scripts (the hook runner), or 0 if an earlier daemon
	 * started that process.
	 */
	pid_t pid;
	pid_t adopted_pid; /* The ID that such a runner has reported, or 0. */
	uint32_t silent_checks;
	bool died;
	/*
	 * Number of hooks that were submitted to the hook runner process and have not been
	 * reported as complete.
	 */
	uint32_t pending;
	struct rf_hooks_setup setup;
	struct unanswered *unanswered; /* The unanswered requests, oldest first. */
	uint32_t count, capacity;      /* The used and the allocated entries of `unanswered`. */
	bool may_restart;              /* A hook runner that dies is restarted. */
	/* Time at which the hook runner process was last restarted, or 0 if it never was. */
	uint64_t restarted_ns;
	/* ID of a hook runner process that has died but has not been reaped yet, or 0. */
	pid_t dead_pid;
};

static int resolve_hook_user(struct rf_hooks_setup *s, char *err, size_t bytes)
{
	const struct passwd *p;

	if (!*s->config.user)
		return 0;
	errno = 0;
	p = getpwnam(s->config.user);
	if (!p) {
		snprintf(err, bytes,
			 "[hooks] user = %s: No such user. Create the user or correct the "
			 "configuration.",
			 s->config.user);
		return -EINVAL;
	}
	s->change_user = p->pw_uid != geteuid();
	s->uid = p->pw_uid;
	s->gid = p->pw_gid;
	s->groups = RF_HOOKS_GROUPS_MAX;
	if (getgrouplist(p->pw_name, p->pw_gid, s->group, &s->groups) < 0)
		/*
		 * The account that runs the hook scripts has too many supplementary groups. The
		 * scripts get only the first RF_HOOKS_GROUPS_MAX of them.
		 */
		s->groups = RF_HOOKS_GROUPS_MAX;
	return 0;
}

[[noreturn]] static void become_runner(const struct rf_hooks_setup *setup, int delay_ms)
{
	poll(NULL, 0, delay_ms);
	rf_hooks_runner_main(setup, RF_HOOKS_SOCKET_FD);
}

/*
 * Forks the process that runs hook scripts (the hook runner), which begins to work after
 * delay_ms. Returns a socket connected to that process, or -errno.
 */
static int fork_runner(struct rf_hooks *h, const struct rf_hooks_setup *setup, int delay_ms)
{
	int pair[2];
	pid_t pid;

	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) < 0)
		return -errno;
	rf_packet_set_buffer(pair[0], SEND_BUFFER_BYTES);
	rf_packet_set_buffer(pair[1], SEND_BUFFER_BYTES);
	pid = rf_fork(
		&(struct rf_child){.fds = RF_STREAMS_AND(pair[1]), .closes_other_fds = true});
	if (pid == 0)
		become_runner(setup, delay_ms);
	close(pair[1]);
	if (pid < 0) {
		close(pair[0]);
		return -EAGAIN;
	}
	h->pid = pid;
	return pair[0];
}

int rf_hooks_prepare(struct rf_hooks_setup *setup, const struct rf_hooks_config *config,
		     char *err, size_t bytes)
{
	*setup = (struct rf_hooks_setup){.config = *config};
	return resolve_hook_user(setup, err, bytes);
}

int rf_hooks_start(struct rf_hooks **hooks, const struct rf_hooks_config *config,
		   const struct rf_hooks_ops *ops, char *err, size_t bytes)
{
	struct rf_hooks_setup setup;
	struct rf_hooks *h = NULL;
	int r = rf_hooks_prepare(&setup, config, err, bytes);

	*hooks = NULL;
	if (!r)
		r = rf_nofile_limit_raise(RF_HOOKS_FILES, err, bytes);
	if (r < 0)
		return r;
	h = calloc(1, sizeof(*h));
	r = h ? fork_runner(h, &setup, 0) : -ENOMEM;
	if (r < 0) {
		snprintf(err, bytes, "Failed to start the hook runner: %s", rf_error_text(-r));
		free(h);
		return r;
	}
	h->fd = r;
	h->ops = *ops;
	h->setup = setup;
	*hooks = h;
	return 0;
}

int rf_hooks_enable_restart(struct rf_hooks *h, uint32_t volumes)
{
	uint32_t capacity = volumes * UNANSWERED_PER_VOLUME;

	h->unanswered = calloc(capacity, sizeof(*h->unanswered));
	if (!h->unanswered)
		return -ENOMEM;
	h->capacity = capacity;
	h->may_restart = true;
	return 0;
}

/*
 * Stops the process that runs hook scripts, and waits until it has terminated its scripts and
 * exited. That process exits when its socket to the daemon closes. shutdown() is needed for
 * this, because io_uring may keep the socket open after close().
 */
static void stop_runner(struct rf_hooks *h)
{
	struct hook_reply r;

	shutdown(h->fd, h->pid ? SHUT_RDWR : SHUT_WR);
	while (!h->pid && recv(h->fd, &r, sizeof(r), 0) > 0)
		;
	close(h->fd);
	while (h->pid && waitpid(h->pid, NULL, 0) < 0 && errno == EINTR)
		;
}

void rf_hooks_stop(struct rf_hooks *h)
{
	if (!h)
		return;
	stop_runner(h);
	free(h->unanswered);
	free(h);
}

uint32_t rf_hooks_version(void)
{
	return HOOK_PACKETS_VERSION << 24 ^ sizeof(struct hook_request) << 12 ^
	       sizeof(struct hook_reply) << 6 ^ sizeof(struct hook_setup_packet);
}

static void ping_runner(const struct rf_hooks *h)
{
	rf_packet_try_send(h->fd, &(uint32_t){HOOK_PING}, sizeof(uint32_t));
}

void rf_hooks_adopt(struct rf_hooks *h, int fd, uint32_t pending)
{
	/*
	 * Kill this daemon's own hook runner, because the previous daemon's runner replaces it.
	 * The killed runner has not run any hook yet, so at most a health check is interrupted.
	 */
	kill(h->pid, SIGKILL);
	stop_runner(h);
	h->fd = fd;
	h->pid = 0;
	h->pending = pending;
	ping_runner(h);
	rf_hooks_configure(h, &h->setup);
}

void rf_hooks_redirect(struct rf_hooks *h, const struct rf_hooks_ops *ops)
{
	h->ops = *ops;
	h->on_observed = NULL;
	h->may_restart = false;
	h->count = 0;
}

void rf_hooks_subscribe_observers(struct rf_hooks *h, rf_observer_fn *on_report)
{
	h->on_observed = on_report;
}

uint32_t rf_hooks_pending_count(const struct rf_hooks *h)
{
	return h->pending;
}

bool rf_hooks_is_alive(const struct rf_hooks *h)
{
	return !h->died;
}

static void remember_request(struct rf_hooks *h, const struct hook_request *q)
{
	for (uint32_t i = 0; i < h->count && q->verb == HOOK_CANCEL; i++)
		h->unanswered[i].is_cancelled |=
			h->unanswered[i].request.verb == HOOK_RUN &&
			h->unanswered[i].request.call.volume == q->call.volume;
	if (!q->call.is_notification && h->may_restart && h->count < h->capacity)
		h->unanswered[h->count++] = (struct unanswered){.request = *q, .attempts = 1};
}

/*
 * Returns true if `r` is the hook runner's reply to the request `q`. A reply to a cancel
 * request also answers all earlier cancel requests for the same volume.
 */
static bool is_answered_by(const struct hook_request *q, const struct hook_reply *r)
{
	if (q->call.volume != r->volume)
		return false;
	if (q->verb == HOOK_CANCEL)
		return r->kind == HOOK_QUIET && q->call.epoch <= r->epoch;
	return r->kind == HOOK_DONE && q->call.hook == r->hook && q->call.epoch == r->epoch;
}

static void forget_answered(struct rf_hooks *h, const struct hook_reply *r)
{
	for (uint32_t i = h->count; i-- > 0;)
		if (is_answered_by(&h->unanswered[i].request, r))
			memmove(&h->unanswered[i], &h->unanswered[i + 1],
				(--h->count - i) * sizeof(*h->unanswered));
}

int rf_hooks_fd(const struct rf_hooks *h)
{
	return h->fd;
}

/*
 * Returns `rc`, the result (0 or -errno) of sending a request to the process that runs hook
 * scripts. If that process has just died and will be restarted, returns 0 instead, because the
 * request is then sent again to the new process.
 */
static int check_sent(const struct rf_hooks *h, int rc)
{
	return h->may_restart && (rc == -EPIPE || rc == -ECONNRESET) ? 0 : rc;
}

static int send_to_runner(struct rf_hooks *h, const void *packet, size_t bytes)
{
	if (h->died)
		return check_sent(h, -EPIPE);
	return check_sent(h, rf_packet_try_send(h->fd, packet, bytes));
}

static int send_request(struct rf_hooks *h, const struct hook_request *q)
{
	int rc = send_to_runner(h, q, sizeof(*q));

	if (!rc)
		remember_request(h, q);
	return rc;
}

int rf_hooks_configure(struct rf_hooks *h, const struct rf_hooks_setup *setup)
{
	struct hook_setup_packet q = {.verb = HOOK_SETUP, .setup = *setup};
	int rc = send_to_runner(h, &q, sizeof(q));

	if (!rc)
		h->setup = q.setup;
	return rc;
}

int rf_hooks_run(struct rf_hooks *h, const struct rf_hooks_call *call)
{
	struct hook_request q = {.verb = HOOK_RUN, .call = *call};
	/* Without a runner, only the hooks that clean up wait for its restart. */
	bool may_wait = call->hook == RF_HOOK_DEMOTE || call->hook == RF_HOOK_LOST ||
			call->hook == RF_HOOK_EVENT_PRE_DEMOTE;
	int rc = h->died && !may_wait ? -EPIPE : send_request(h, &q);

	/*
	 * Count the unfinished hook events, so that a restarted daemon can wait for them.
	 * Health checks are not counted, because a restarted daemon runs new checks.
	 */
	h->pending += !rc && !call->is_health_check;
	return rc;
}

int rf_hooks_set_state(struct rf_hooks *h, uint32_t volume, const void *state,
		       uint32_t state_bytes, const void *work, uint32_t work_bytes)
{
	struct hook_state_packet k = {HOOK_SET_STATE, volume, state_bytes, work_bytes, !state};
	struct iovec part[3] = {
		{&k, sizeof(k)}, {(void *)state, state_bytes}, {(void *)work, work_bytes}};
	struct msghdr m = {.msg_iov = part, .msg_iovlen = 3};

	if (h->died)
		return check_sent(h, -EPIPE);
	if (state_bytes > RF_HOOKS_STATE_MAX || work_bytes > RF_HOOKS_STATE_MAX - state_bytes)
		return -EMSGSIZE;
	return check_sent(h, sendmsg(h->fd, &m, MSG_NOSIGNAL | MSG_DONTWAIT) < 0 ? -errno : 0);
}

void rf_hooks_prepare_demote(struct rf_hooks *h, uint32_t volume, const char *name,
			     uint64_t epoch, bool has_units)
{
	struct hook_demote_hint q = {.verb = HOOK_PREPARE_DEMOTE,
				     .volume = volume,
				     .epoch = epoch,
				     .has_units = has_units};

	snprintf(q.volume_name, sizeof(q.volume_name), "%s", name);
	send_to_runner(h, &q, sizeof(q));
}

int rf_hooks_cancel(struct rf_hooks *h, uint32_t volume, uint64_t epoch)
{
	struct hook_request q = {.verb = HOOK_CANCEL};

	q.call.volume = volume;
	q.call.epoch = epoch;
	return send_request(h, &q);
}

static void handle_runner_reply(struct rf_hooks *h, const struct hook_reply *r)
{
	const struct rf_hooks_ops *o = &h->ops;

	forget_answered(h, r);
	switch (r->kind) {
	case HOOK_PONG: /* The runner's children send other replies on their own. */
		h->silent_checks = 0;
		h->adopted_pid = r->status;
		break;
	case HOOK_DONE:
		h->pending -= h->pending && r->hook != RF_HOOK_EVENT_HEALTH;
		o->on_done(o->ctx, r->volume, r->hook, r->epoch, r->status);
		break;
	case HOOK_QUIET:
		o->on_quiet(o->ctx, r->volume, r->epoch);
		break;
	case HOOK_LINE:
		o->on_line(o->ctx, r->status != 0, r->from, r->text);
		break;
	case HOOK_OBSERVED:
		if (h->on_observed)
			h->on_observed(o->ctx, &(struct rf_observer_report){r->hook, r->epoch,
									    r->from, r->text});
		break;
	case HOOK_HEALTH:
		if (o->on_health)
			o->on_health(o->ctx, r->status != 0);
		break;
	}
}

static void repeat_unanswered(struct rf_hooks *h)
{
	h->pending = 0;
	for (struct unanswered *u = h->unanswered; u < h->unanswered + h->count; u++) {
		bool is_event = u->request.verb == HOOK_RUN;

		h->pending += is_event;
		u->is_dropped = is_event && (u->is_cancelled || u->attempts++ >= ATTEMPTS_MAX);
		if (!u->is_dropped && send_to_runner(h, &u->request, sizeof(u->request)) != 0)
			u->is_dropped = is_event;
	}
}

/*
 * After the process that runs hook scripts has been restarted, the daemon resubmits most
 * unfinished hooks. This function reports the remaining ones as failed. The failure callback
 * can change the list of hooks, so the loop starts again at the first entry after each report.
 */
static void report_dropped(struct rf_hooks *h)
{
	for (uint32_t i = 0; i < h->count;) {
		const struct unanswered *u = &h->unanswered[i++];

		if (!u->is_dropped)
			continue;
		handle_runner_reply(
			h, &(struct hook_reply){.kind = HOOK_DONE,
						.volume = u->request.call.volume,
						.hook = u->request.call.hook,
						.epoch = u->request.call.epoch,
						.status = u->is_cancelled ? -ECANCELED : -EIO});
		i = 0;
	}
}

/*
 * Starts a new hook runner (the process that runs hook scripts), and returns false on failure.
 *
 * The socket to the new runner reuses the old descriptor number. The helper process that
 * preserves the daemon's descriptors across a restart (restart/holder.c) refers to the socket
 * by that number.
 *
 * All scripts of the old runner have exited by now. Each script has a supervising process that
 * holds the old socket open, and the daemon calls this function only after that socket has
 * closed.
 */
static bool restart_runner(struct rf_hooks *h)
{
	uint64_t now_ns = rf_boot_ns();
	bool is_too_soon = h->restarted_ns && now_ns - h->restarted_ns < STABLE_NS;
	int fd;

	h->dead_pid = h->pid;
	fd = fork_runner(h, &h->setup, is_too_soon ? RESTART_DELAY_MS : 0);
	if (fd < 0) {
		/*
		 * h->pid still refers to the old hook runner, so rf_hooks_stop() will reap it.
		 */
		h->dead_pid = 0;
		return false;
	}
	dup3(fd, h->fd, O_CLOEXEC);
	close(fd);
	h->died = false;
	h->silent_checks = 0;
	h->restarted_ns = now_ns;
	h->ops.on_runner_restart(h->ops.ctx);
	repeat_unanswered(h);
	report_dropped(h);
	return true;
}

static void reap_dead_runner(struct rf_hooks *h)
{
	if (h->dead_pid && waitpid(h->dead_pid, NULL, WNOHANG) != 0)
		h->dead_pid = 0;
}

/*
 * Replaces the socket of a dead runner with an eventfd for rf_hooks_check_runner(). The
 * socket would otherwise wake the event loop continuously.
 */
static void replace_dead_socket(struct rf_hooks *h)
{
	int fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);

	if (fd < 0)
		return;
	dup3(fd, h->fd, O_CLOEXEC);
	close(fd);
}

void rf_hooks_check_runner(struct rf_hooks *h)
{
	const pid_t pid = h->pid ?: h->adopted_pid;

	/* The event loop polls the eventfd, so only rf_hooks_dispatch() may replace it. */
	if (h->died)
		(void)!write(h->fd, &(uint64_t){1}, sizeof(uint64_t));
	/* The runner enforces the timeouts, so its events would otherwise never end. */
	if (h->died || !(h->pending || h->count)) {
		h->silent_checks = 0;
	} else if (++h->silent_checks == SILENT_CHECKS_MAX && pid > 0) {
		h->ops.on_line(h->ops.ctx, true, "hook-runner",
			       "The hook runner does not respond, and is killed.");
		kill(pid, SIGKILL);
	} else {
		ping_runner(h);
	}
}

void rf_hooks_dispatch(struct rf_hooks *h)
{
	struct hook_reply r;
	ssize_t n;

	if (h->died) {
		(void)!read(h->fd, &(uint64_t){0}, sizeof(uint64_t));
		if (h->may_restart)
			restart_runner(h);
		return;
	}
	reap_dead_runner(h);
	/*
	 * If the hook runner has died, recv() fails once with ECONNRESET before it returns the
	 * queued replies, so keep reading.
	 */
	while ((n = recv(h->fd, &r, sizeof(r), MSG_DONTWAIT)) > 0 ||
	       (n < 0 && errno == ECONNRESET))
		if (n == sizeof(r))
			handle_runner_reply(h, &r);
	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	if (h->may_restart && restart_runner(h))
		return;
	h->died = true;
	replace_dead_socket(h);
	h->ops.on_runner_exit(h->ops.ctx);
}
