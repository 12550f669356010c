/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What a daemon starts. A fencer speaks the messages of ringfence/fence.h for the gates of
 * tests/sim/core; the hook runner those of daemon/hooks/protocol.h, and its hooks take their
 * time; the helpers are the daemon's own code, called when something is asked of them.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "entry.h"
#include "daemon/hooks/protocol.h"

#include "days.h"

#define HELPER_NS (20 * RF_MS_NS) /* it may take so long */

/* ---- births and deaths ---- */

pid_t child_born(struct machine *m, enum child_kind kind, int socket, uint32_t volume)
{
	struct child *c = m->child;

	while (c < m->child + CHILDREN && c->kind)
		c++;
	if (c == m->child + CHILDREN) {
		violate(world, "children", "n%u has more than %u", m->host->id, CHILDREN);
		return -1;
	}
	*c = (struct child){.kind = kind,
			    .fd = fcntl(socket, F_DUPFD_CLOEXEC, 0),
			    .daemon_end = descriptor_of(socket)->peer,
			    .pid = 1000 * (pid_t)(m->host->index + 1) + (pid_t)++m->pids,
			    .serial = m->pids,
			    .orphan = m->helping != NULL,
			    .volume = volume};
	if (kind == CHILD_FENCER)
		later(m, rng_range(&world->rng, RF_MS_NS, 20 * RF_MS_NS), LATER_CHILD,
		      (uint32_t)(c - m->child), c->serial);
	return c->pid;
}

struct child *child_of(struct machine *m, pid_t pid)
{
	for (struct child *c = m->child; c < m->child + CHILDREN; c++)
		if (c->kind && c->pid == pid)
			return c;
	return NULL;
}

/* Its parent still has to take notice (waitpid), unless that was a helper. */
void child_ends(struct child *c)
{
	if (c->fd >= 0) {
		shutdown(c->fd, SHUT_RDWR); /* a pidfd here is another descriptor of it */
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
			child_ends(c);
		c->kind = CHILD_NONE;
	}
}

uint32_t children_count(const struct machine *m)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < CHILDREN; i++)
		n += m->child[i].kind != CHILD_NONE;
	return n;
}

/* To the daemon, which will find it when it looks. */
static void tell(struct machine *m, const struct child *c, const void *packet, size_t bytes)
{
	if (send(c->fd, packet, bytes, MSG_DONTWAIT | MSG_NOSIGNAL) == (ssize_t)bytes)
		m->looks = true;
}

/* ---- fencers ---- */

struct child *child_fencer(struct machine *m, uint32_t volume)
{
	for (struct child *c = m->child; c < m->child + CHILDREN; c++)
		if (c->kind == CHILD_FENCER && c->fd >= 0 && c->volume == volume)
			return c;
	return NULL;
}

static void hello(struct machine *m, const struct child *c)
{
	static const struct {
		const char *driver;
		uint32_t can;
	} as[] = {
		[FENCE_GATE] = {"gate", RF_FENCE_CAN_DEADLINE | RF_FENCE_CAN_DRAIN},
		[FENCE_TARGET] = {"target", RF_FENCE_CAN_EVICT | RF_FENCE_CAN_DRAIN},
		[FENCE_NONE] = {"none", 0},
	};
	uint8_t fence = world->mix.fence[c->volume];
	struct rf_fence_reply r = {
		.magic = RF_FENCE_MAGIC, .id = RF_FENCE_HELLO_ID, .can = as[fence].can};

	snprintf(r.driver, sizeof(r.driver), "%s", as[fence].driver);
	tell(m, c, &r, sizeof(r));
}

static void answer(struct machine *m, struct child *c, struct asked *a, uint32_t result)
{
	struct rf_fence_reply r = {.magic = RF_FENCE_MAGIC,
				   .verb = a->verb,
				   .id = a->id,
				   .epoch = a->epoch,
				   .result = result,
				   .admitted = ++c->admitted};

	a->id = 0;
	tell(m, c, &r, sizeof(r));
}

static void serve_fence(struct machine *m, struct child *c, const struct rf_fence_request *q)
{
	struct rf_effect e = {.fence = {.volume = c->volume,
					.epoch = q->epoch,
					.incarnation = q->incarnation,
					.deadline_ns = q->deadline_ns}};
	struct asked *a = c->asked;

	while (a < c->asked + 15 && a->id)
		a++; /* the last one is forgotten: nobody waited so long */
	*a = (struct asked){q->id, q->epoch, q->verb};
	if (q->verb == RF_FENCE_STATUS || q->verb == RF_FENCE_FLUSH)
		answer(m, c, a, RF_FENCE_OK);
	else if (fence_submit(world, m->host, q->verb, &e) < 0)
		answer(m, c, a, RF_FENCE_FAILED);
}

/* The gate has answered: to whom had asked for this. */
static void fence_answered(struct machine *m, const struct rf_event *e)
{
	struct child *c = child_fencer(m, e->fence.volume);
	struct asked shut = {RF_FENCE_SHUT_ID, e->fence.epoch, 0};

	if (c && !e->fence.verb)
		answer(m, c, &shut, e->fence.result);
	for (struct asked *a = c ? c->asked : NULL; a && a < c->asked + 16; a++)
		if (a->id && a->verb == e->fence.verb && a->epoch == e->fence.epoch) {
			answer(m, c, a, e->fence.result);
			return;
		}
}

/* ---- the hook runner ---- */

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
	number = m->daemon->managed[q->call.volume].number;
	if (q->verb == HOOK_RUN) {
		e.hook.volume = number;
		e.hook.hook = q->call.hook;
		e.hook.epoch = q->call.epoch;
		hook_start(world, m->host, &e);
	} else {
		e.kind = RF_DO_CANCEL;
		e.cancel.volume = number;
		e.cancel.epoch = q->call.epoch;
		cancel_start(world, m->host, &e);
	}
}

static void hook_ended(struct machine *m, const struct rf_event *e)
{
	const struct member *p = m->daemon->member[0];
	struct child *c = child_runner(m);
	struct hook_reply r = {.kind = HOOK_QUIET};

	if (!c)
		return;
	if (e->kind == RF_EV_QUIET) {
		r.volume = p->config_of[e->quiet.volume];
		r.epoch = e->quiet.epoch;
	} else {
		r.kind = HOOK_DONE;
		r.volume = p->config_of[e->hook.volume];
		r.hook = e->hook.hook;
		r.epoch = e->hook.epoch;
		r.status = e->hook.status;
	}
	tell(m, c, &r, sizeof(r));
}

void child_health(struct machine *m, bool good)
{
	const struct hook_reply r = {.kind = HOOK_HEALTH, .status = good};
	struct child *c = child_runner(m);

	if (c)
		tell(m, c, &r, sizeof(r));
	process_run(m);
}

/* ---- helpers ---- */

int days_helper(struct rf_helper *h, const char *name, void (*work)(void *arg, int socket),
		void *daemon)
{
	struct machine *m = running;
	struct child *c;
	int pair[2];

	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) != 0)
		abort();
	descriptor_take(m, pair[0], KIND_OTHER);
	descriptor_take(m, pair[1], KIND_OTHER);
	descriptor_of(pair[1])->peer = descriptor_of(pair[0])->inode;
	h->fd = pair[0];
	h->pid = child_born(m, CHILD_HELPER, pair[1], 0);
	descriptor_drop(pair[1]);
	c = child_of(m, h->pid);
	if (!c)
		return -EAGAIN;
	c->work = work;
	c->copy = malloc(sizeof(struct daemon)); /* a fork's memory stays as it is */
	if (!c->copy)
		abort();
	memcpy(c->copy, daemon, sizeof(struct daemon));
	snprintf(c->name, sizeof(c->name), "%s", name);
	return 0;
}

static void help(struct machine *m, struct child *c)
{
	running = m;
	m->helping = c;
	c->work(c->copy, c->fd);
	memory_free(m, true);
	m->helping = NULL;
	running = NULL;
	m->looks = true;
}

/* ---- what they hear ---- */

void child_works(struct machine *m, uint32_t number, uint32_t serial)
{
	struct child *c = &m->child[number];

	if (c->fd < 0 || c->serial != serial)
		return;
	if (c->kind == CHILD_HELPER)
		help(m, c);
	else if (c->kind == CHILD_FENCER)
		hello(m, c);
	process_run(m);
}

static void hear(struct machine *m, struct child *c)
{
	union {
		struct rf_fence_request fence;
		struct hook_request hook;
		char room[2 * RF_HOOKS_KEEP_MAX];
	} q;
	ssize_t n;

	if (c->kind == CHILD_HELPER) { /* reads for itself, when it comes to it */
		later(m, rng_range(&world->rng, RF_MS_NS, HELPER_NS), LATER_CHILD,
		      (uint32_t)(c - m->child), c->serial);
		return;
	}
	while ((n = recv(c->fd, &q, sizeof(q), MSG_DONTWAIT)) > 0) {
		if (c->kind == CHILD_FENCER && n == (ssize_t)sizeof(q.fence))
			serve_fence(m, c, &q.fence);
		else if (c->kind == CHILD_RUNNER)
			serve_hook(m, &q.hook);
	}
	if (n == 0)
		child_ends(c);
}

void child_heard(struct machine *m, ino_t daemon_end)
{
	for (struct child *c = m->child; c < m->child + CHILDREN; c++)
		if (c->kind && c->fd >= 0 && c->daemon_end == daemon_end && m->helping != c) {
			hear(m, c);
			return;
		}
}

void child_event(struct machine *m, const struct rf_event *e)
{
	if (e->kind == RF_EV_FENCE)
		fence_answered(m, e);
	else
		hook_ended(m, e);
}
