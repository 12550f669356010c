/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Simulates the daemon's child processes. A fencer implements the protocol of ringfence/fence.h
 * for the gates of tests/sim/core. The hook runner implements daemon/hooks/protocol.h, and its
 * hooks take virtual time. Helper processes run the daemon's real code whenever they receive a
 * request.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "daemon/guard/guard.h"
#include "entry.h"
#include "daemon/hooks/protocol.h"
#include "tests/sim/core/pool.h"

#include "daemon_sim.h"

/* A helper process takes at most this long to serve a request. */
#define HELPER_NS (20 * RF_MS_NS)

pid_t child_create(struct machine *m, enum child_kind kind, int socket, uint32_t volume)
{
	struct child *c = m->child;

	while (c < m->child + CHILDREN && c->kind)
		c++;
	if (c == m->child + CHILDREN) {
		report_violation(test_env, "children", "n%u has more than %u", m->host->id,
				 CHILDREN);
		return -1;
	}
	*c = (struct child){.kind = kind,
			    .fd = fcntl(socket, F_DUPFD_CLOEXEC, 0),
			    .daemon_end = descriptor_of(socket)->peer,
			    .pid = 1000 * (pid_t)(m->host->index + 1) + (pid_t)++m->pids,
			    .serial = m->pids,
			    .orphan = m->running_helper != NULL,
			    .volume = volume};
	if (kind == CHILD_FENCER)
		schedule_timer(m, rng_range(&test_env->rng, RF_MS_NS, 20 * RF_MS_NS),
			       LATER_CHILD, (uint32_t)(c - m->child), c->serial);
	return c->pid;
}

struct child *child_of(struct machine *m, pid_t pid)
{
	for (struct child *c = m->child; c < m->child + CHILDREN; c++)
		if (c->kind && c->pid == pid)
			return c;
	return NULL;
}

/* Terminates a child. Its entry remains until waitpid(), unless a helper process started it. */
void child_exit(struct child *c)
{
	if (c->fd >= 0) {
		/* A simulated pidfd is a duplicate of this socket, so close() is not enough. */
		shutdown(c->fd, SHUT_RDWR);
		close(c->fd);
	}
	c->fd = -1;
	free(c->copy);
	c->copy = NULL;
	if (c->orphan)
		c->kind = CHILD_NONE;
}

void children_end(struct machine *m)
{
	for (struct child *c = m->child; c < m->child + CHILDREN; c++) {
		if (c->kind)
			child_exit(c);
		c->kind = CHILD_NONE;
	}
}

/* Each volume may have one guard, which comes and goes with its leaderships. */
uint32_t children_count(const struct machine *m)
{
	uint32_t n = 0, guards = 0;

	for (uint32_t i = 0; i < CHILDREN; i++) {
		n += m->child[i].kind != CHILD_NONE;
		guards += m->child[i].kind != CHILD_NONE && m->child[i].is_epoch_guard;
	}
	return guards <= test_env->super.volumes ? n - guards : n;
}

/* Sends a packet that the daemon receives at its next poll. */
static void send_to_daemon(struct machine *m, const struct child *c, const void *packet,
			   size_t bytes)
{
	if (send(c->fd, packet, bytes, MSG_DONTWAIT | MSG_NOSIGNAL) == (ssize_t)bytes)
		m->needs_poll = true;
}

struct child *child_fencer(struct machine *m, uint32_t volume)
{
	for (struct child *c = m->child; c < m->child + CHILDREN; c++)
		if (c->kind == CHILD_FENCER && c->fd >= 0 && c->volume == volume)
			return c;
	return NULL;
}

static void send_fencer_hello(struct machine *m, const struct child *c)
{
	static const struct {
		const char *driver;
		uint32_t can;
	} as[] = {
		[FENCE_GATE] = {"gate", RF_FENCE_CAN_DEADLINE | RF_FENCE_CAN_DRAIN},
		[FENCE_TARGET] = {"target", RF_FENCE_CAN_EVICT | RF_FENCE_CAN_DRAIN},
		[FENCE_NONE] = {"none", 0},
	};
	uint8_t fence = test_env->mix.fence[c->volume];
	struct rf_fence_reply r = {
		.magic = RF_FENCE_MAGIC, .id = RF_FENCE_HELLO_ID, .can = as[fence].can};

	snprintf(r.driver, sizeof(r.driver), "%s",
		 test_env->pool ? "reservation" : as[fence].driver);
	if (test_env->pool)
		r.can = RF_FENCE_CAN_EVICT | RF_FENCE_CAN_CONFIRM | RF_FENCE_AT_RESERVATION;
	send_to_daemon(m, c, &r, sizeof(r));
}

static void send_fence_reply(struct machine *m, struct child *c,
			     struct pending_fence_request *a, uint32_t result)
{
	struct rf_fence_reply r = {.magic = RF_FENCE_MAGIC,
				   .verb = a->verb,
				   .id = a->id,
				   .epoch = a->epoch,
				   .result = result,
				   .admitted = ++c->admitted};

	for (uint32_t i = 0; test_env->pool && a->verb == RF_FENCE_STATUS && i < MACHINES; i++)
		r.present[0] |= (uint8_t)(!pool_is_fenced(test_env, &test_env->host[i]) << i);
	a->id = 0;
	send_to_daemon(m, c, &r, sizeof(r));
}

static void serve_fence(struct machine *m, struct child *c, const struct rf_fence_request *q)
{
	struct rf_effect e = {.fence = {.volume = test_env->pool ? q->volume : c->volume,
					.epoch = q->epoch,
					.incarnation = q->incarnation,
					.deadline_ns = q->deadline_ns}};
	struct pending_fence_request *a = c->pending;

	if (q->verb == RF_FENCE_CONFIRM) {
		fence_submit(test_env, m->host, q->verb, &e);
		return;
	}
	while (a < c->pending + 15 && a->id)
		a++; /* If the table is full, the last entry is overwritten. */
	*a = (struct pending_fence_request){q->id, q->epoch, q->verb, e.fence.volume};
	if (q->verb == RF_FENCE_STATUS || q->verb == RF_FENCE_FLUSH)
		send_fence_reply(m, c, a, RF_FENCE_OK);
	else if (fence_submit(test_env, m->host, q->verb, &e) < 0)
		send_fence_reply(m, c, a, RF_FENCE_FAILED);
}

/* Forwards the gate's reply to the daemon as the answer to the matching request. */
static void on_fence_reply(struct machine *m, const struct rf_event *e)
{
	struct child *c = child_fencer(m, test_env->pool ? rf_host_lease_of(m->host->id)
							 : e->fence.volume);
	struct pending_fence_request close_event = {.id = RF_FENCE_SHUT_ID,
						    .epoch = e->fence.epoch};

	if (c && !e->fence.verb)
		send_fence_reply(m, c, &close_event, e->fence.result);
	for (struct pending_fence_request *a = c ? c->pending : NULL; a && a < c->pending + 16;
	     a++)
		if (a->id && a->verb == e->fence.verb && a->epoch == e->fence.epoch &&
		    a->volume == e->fence.volume) {
			send_fence_reply(m, c, a, e->fence.result);
			return;
		}
}

struct child *child_runner(struct machine *m)
{
	for (struct child *c = m->child; c < m->child + CHILDREN; c++)
		if (c->kind == CHILD_RUNNER && c->fd >= 0)
			return c;
	return NULL;
}

static void serve_hook(struct machine *m, const struct hook_request *q)
{
	struct rf_effect e = {.kind = RF_DO_HOOK};
	uint32_t number;

	if (q->verb != HOOK_RUN && q->verb != HOOK_CANCEL)
		return;
	number = m->daemon->volume_state[q->call.volume].number;
	if (q->verb == HOOK_RUN) {
		e.hook.volume = number;
		e.hook.hook = q->call.hook;
		e.hook.epoch = q->call.epoch;
		hook_start(test_env, m->host, &e);
	} else {
		e.kind = RF_DO_CANCEL;
		e.cancel.volume = number;
		e.cancel.epoch = q->call.epoch;
		cancel_start(test_env, m->host, &e);
	}
}

static void begin_writeback(struct machine *m, uint32_t number)
{
	if (test_env->pool ? lock_clients_hold_locks(m) : number == 0 && worker_is_running(m))
		report_violation(test_env, "stop",
				 "n%u writes vol=%u back while a program runs", m->host->id,
				 number);
	stop_allow_writeback(test_env, m->host, number);
}

static struct child *find_epoch_guard(struct machine *m, uint32_t number)
{
	for (struct child *c = m->child; c < m->child + CHILDREN; c++)
		if (c->kind == CHILD_HELPER && c->fd >= 0 && c->is_epoch_guard &&
		    c->volume == number)
			return c;
	return NULL;
}

static void send_guard_packet(struct machine *m, struct child *c, enum rf_guard_packet kind)
{
	c->guard_work = kind == RF_GUARD_RESULT ? 0 : c->guard_work;
	send_to_daemon(m, c, &(struct rf_guard_reply){.kind = kind},
		       sizeof(struct rf_guard_reply));
}

/* The simulated programs leave their guard no write to wait for, and leave nothing behind. */
static void serve_guard(struct machine *m, struct child *c,
			const struct rf_guard_epoch_request *q)
{
	if (!c->is_epoch_guard) {
		send_guard_packet(m, c, RF_GUARD_RESULT);
		return;
	}
	if (q->flags & (RF_GUARD_PROBE | RF_GUARD_KILL | RF_GUARD_EXIT))
		return;
	c->guard_work = q->flags & (RF_GUARD_STOP_UNITS | RF_GUARD_WRITE_BACK);
	if (q->flags & RF_GUARD_END_EPOCH)
		m->host->gate[c->volume].work.is_stopping = false;
	if (q->flags & RF_GUARD_STOP_UNITS)
		stop_start(test_env, m->host, c->volume, q->epoch);
	else if (q->flags & RF_GUARD_WRITE_BACK)
		begin_writeback(m, c->volume);
	else
		send_guard_packet(m, c, RF_GUARD_RESULT);
}

static void on_stop_report(struct machine *m, const struct rf_event *e)
{
	const struct work *k = &m->host->gate[e->stop.volume].work;
	struct child *c = find_epoch_guard(m, e->stop.volume);

	if (!c || !c->guard_work)
		return;
	send_guard_packet(m, c,
			  e->stop.is_done ||
					  (k->awaits_daemon && test_env->now >= k->programs_end)
				  ? RF_GUARD_RESULT
				  : RF_GUARD_PROGRESS);
}

static void on_hook_finished(struct machine *m, const struct rf_event *e)
{
	const struct area_state *p = m->daemon->area_state[0];
	struct child *c = child_runner(m);
	struct hook_reply r = {.kind = HOOK_QUIET};

	if (!c)
		return;
	if (e->kind == RF_EV_WORK_STOPPED) {
		r.volume = p->config_index[e->quiet.volume];
		r.epoch = e->quiet.epoch;
	} else {
		r.kind = HOOK_DONE;
		r.volume = p->config_index[e->hook.volume];
		r.hook = e->hook.hook;
		r.epoch = e->hook.epoch;
		r.status = e->hook.status;
	}
	send_to_daemon(m, c, &r, sizeof(r));
}

void child_health(struct machine *m, bool good)
{
	const struct hook_reply r = {.kind = HOOK_HEALTH, .status = good};
	struct child *c = child_runner(m);

	if (c)
		send_to_daemon(m, c, &r, sizeof(r));
	process_run(m);
}

int days_helper(struct rf_helper *h, const char *name, void (*work)(void *arg, int socket),
		void *daemon)
{
	struct machine *m = running;
	struct child *c;
	int pair[2];

	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) != 0)
		abort();
	descriptor_register(m, pair[0], KIND_OTHER);
	descriptor_register(m, pair[1], KIND_OTHER);
	descriptor_of(pair[1])->peer = descriptor_of(pair[0])->inode;
	h->fd = pair[0];
	h->pid = child_create(m, CHILD_HELPER, pair[1], 0);
	descriptor_close(pair[1]);
	c = child_of(m, h->pid);
	if (!c)
		return -EAGAIN;
	snprintf(c->name, sizeof(c->name), "%s", name);
	if (!strcmp(name, RF_GUARD_NAME)) {
		const struct rf_guard_reply greeting = {.kind = RF_GUARD_GREETING,
							.pid = (uint32_t)c->pid};
		const struct rf_guard_identity *id = daemon;

		c->orphan = true;
		c->is_epoch_guard = id->is_epoch;
		for (uint32_t i = 0; i < m->daemon->config.volumes; i++)
			if (!strcmp(m->daemon->config.volume[i].name, id->name))
				c->volume = m->daemon->volume_state[i].number;
		send_to_daemon(m, c, &greeting, sizeof(greeting));
		return 0;
	}
	c->work = work;
	if (!daemon)
		return 0;
	/* The helper gets a copy of the daemon's state, as it would after fork(). */
	c->copy = malloc(sizeof(struct daemon));
	if (!c->copy)
		abort();
	memcpy(c->copy, daemon, sizeof(struct daemon));
	return 0;
}

static void run_helper(struct machine *m, struct child *c)
{
	running = m;
	m->running_helper = c;
	c->work(c->copy, c->fd);
	memory_free(m, true);
	m->running_helper = NULL;
	running = NULL;
	m->needs_poll = true;
}

void child_run(struct machine *m, uint32_t number, uint32_t serial)
{
	struct child *c = &m->child[number];

	if (c->fd < 0 || c->serial != serial)
		return;
	if (c->kind == CHILD_HELPER)
		run_helper(m, c);
	else if (c->kind == CHILD_FENCER)
		send_fencer_hello(m, c);
	process_run(m);
}

static void read_child_requests(struct machine *m, struct child *c)
{
	union {
		struct rf_fence_request fence;
		struct hook_request hook;
		struct rf_guard_epoch_request guard;
		char room[2 * RF_HOOKS_STATE_MAX];
	} q;
	ssize_t n;

	/* A helper process reads its own requests after a random delay. */
	if (c->work) {
		schedule_timer(m, rng_range(&test_env->rng, RF_MS_NS, HELPER_NS), LATER_CHILD,
			       (uint32_t)(c - m->child), c->serial);
		return;
	}
	while ((n = recv(c->fd, &q, sizeof(q), MSG_DONTWAIT)) > 0) {
		if (c->kind == CHILD_HELPER)
			serve_guard(m, c, &q.guard);
		else if (c->kind == CHILD_FENCER && n == (ssize_t)sizeof(q.fence))
			serve_fence(m, c, &q.fence);
		else if (c->kind == CHILD_RUNNER && q.hook.verb == HOOK_PING)
			send_to_daemon(m, c, &(struct hook_reply){.kind = HOOK_PONG},
				       sizeof(struct hook_reply));
		else if (c->kind == CHILD_RUNNER)
			serve_hook(m, &q.hook);
	}
	if (n == 0 || (c->kind == CHILD_HELPER && errno == ECONNRESET))
		child_exit(c);
}

void child_on_input(struct machine *m, ino_t daemon_end)
{
	for (struct child *c = m->child; c < m->child + CHILDREN; c++)
		if (c->kind && c->fd >= 0 && c->daemon_end == daemon_end &&
		    m->running_helper != c) {
			read_child_requests(m, c);
			return;
		}
}

void child_event(struct machine *m, const struct rf_event *e)
{
	if (e->kind == RF_EV_FENCE)
		on_fence_reply(m, e);
	else if (e->kind == RF_EV_STOP)
		on_stop_report(m, e);
	else
		on_hook_finished(m, e);
}
