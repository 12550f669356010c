/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs the real fence/fencer/chain/chain.c on one simulated host. The chain's methods are the
 * host's reservation driver and a mock gate that sometimes replies late. This file simulates
 * the processes that the chain starts and the sockets between them.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "fence/fencer/cache/flusher.h"
#include "fence/fencer/chain/chain.h"
#include "fence/fencer/chain/method.h"
#include "fence/fencer/driver.h"
#include "world.h"

#define QUEUE_MAX 64u
#define METHOD_FD 900
enum method_index { RESERVATION, GATE, METHOD_COUNT };

static struct {
	struct host *host; /* This pointer is NULL if no host has a chain in this run. */
	struct fiber fiber;
	bool polls, ends;
	/* Numbers the poll calls, so that the timeout of an earlier call is ignored. */
	uint64_t poll;
	struct rf_fence_request requests[QUEUE_MAX];
	unsigned request_count;
	/* This is the oldest epoch that the gate still admits, or 0 if it is closed. */
	uint64_t gate_epoch;
	struct {
		struct rf_fence_reply replies[QUEUE_MAX];
		unsigned reply_count;
		bool is_alive;
		uint64_t run_id;
	} method[METHOD_COUNT];
} c;

static void wake_chain(void)
{
	if (c.polls)
		fiber_wake(&c.fiber, c.fiber.run_id, 0);
	c.polls = false;
}

bool has_chain(const struct host *h)
{
	return c.host == h;
}

bool chain_submit(const struct rf_fence_request *q)
{
	if (c.request_count == QUEUE_MAX)
		return false;
	c.requests[c.request_count++] = *q;
	wake_chain();
	return true;
}

static void queue_method_reply(unsigned method, const struct rf_fence_reply *r)
{
	if (!c.method[method].is_alive || c.method[method].reply_count == QUEUE_MAX)
		return;
	c.method[method].replies[c.method[method].reply_count] = *r;
	c.method[method].replies[c.method[method].reply_count++].magic = RF_FENCE_MAGIC;
	wake_chain();
}

void chain_handle_reply(const struct rf_fence_reply *r)
{
	queue_method_reply(RESERVATION, r);
}

void chain_method_exited(void)
{
	c.method[RESERVATION].is_alive = false;
	wake_chain();
}

#define GATES (RF_FENCE_CAN_DEADLINE | RF_FENCE_CAN_DRAIN | RF_FENCE_AT_GATE)

static struct rf_fence_reply gate[QUEUE_MAX];
static unsigned gates;

static void on_gate_reply(void *who, uint64_t which)
{
	(void)who;
	queue_method_reply(GATE, &gate[which]);
}

static void handle_gate_request(const struct rf_fence_request *q)
{
	bool fails = mix.gate_us > MS &&
		     rng_below(&sim_rng, q->verb == RF_FENCE_REVOKE ? 2 : 10) == 0;
	unsigned i = gates++ % QUEUE_MAX;

	if (!fails && q->verb == RF_FENCE_GRANT && !c.gate_epoch)
		c.gate_epoch = q->epoch;
	if (!fails && q->verb == RF_FENCE_REVOKE && q->epoch >= c.gate_epoch)
		c.gate_epoch = 0;
	gate[i] = (struct rf_fence_reply){.verb = q->verb,
					  .id = q->id,
					  .epoch = q->epoch,
					  .can = GATES,
					  .result = fails ? RF_FENCE_FAILED : RF_FENCE_OK};
	schedule_event(rng_scale(&sim_rng, 20, mix.gate_us), on_gate_reply, NULL, i);
}

static void handle_reservation_request(const struct rf_fence_request *q)
{
	if (q->verb != RF_FENCE_REVOKE && c.gate_epoch && c.gate_epoch < q->epoch)
		report_violation(
			"host %u registers for epoch %lu while its gate admits epoch %lu",
			c.host->number + 1, (unsigned long)q->epoch,
			(unsigned long)c.gate_epoch);
	fencer_submit(c.host, q);
}

/* The following functions replace fence/fencer/chain/process.c. */

int rf_method_start(struct chain_method *w)
{
	unsigned method = strcmp(w->argv[1], "gate") ? RESERVATION : GATE;

	w->pid = 1;
	w->fd = METHOD_FD + (int)method;
	w->started_ms = rf_fencer_now_ms();
	c.method[method].is_alive = true;
	c.method[method].reply_count = 0;
	if (method == RESERVATION)
		fencer_starts(c.host);
	else
		queue_method_reply(GATE, &(struct rf_fence_reply){.can = GATES});
	return 0;
}

void rf_methods_stop(struct chain_method *methods, unsigned count)
{
	(void)methods, (void)count;
}

int __wrap_fcntl(int fd, int command, ...);
int __wrap_fcntl(int fd, int command, ...)
{
	(void)fd, (void)command;
	return 0;
}

static bool is_fd_readable(int fd)
{
	return fd == RF_FENCE_FD ? c.request_count
				 : c.method[fd - METHOD_FD].reply_count ||
					   !c.method[fd - METHOD_FD].is_alive;
}

static void on_poll_timeout(void *who, uint64_t poll)
{
	(void)who;
	if (c.poll == poll)
		wake_chain();
}

int __wrap_poll(struct pollfd *p, nfds_t n, int ms);
int __wrap_poll(struct pollfd *p, nfds_t n, int ms)
{
	int ready = 0;

	for (bool waited = false;; waited = true) {
		for (nfds_t i = 0; i < n; i++) {
			p[i].revents = p[i].fd >= 0 && is_fd_readable(p[i].fd) ? POLLIN : 0;
			ready += p[i].revents != 0;
		}
		if (ready || waited || !ms)
			return ready;
		c.polls = true;
		c.poll++;
		if (ms > 0)
			schedule_event((uint64_t)ms * MS, on_poll_timeout, NULL, c.poll);
		fiber_wait();
	}
}

/* A build with _FORTIFY_SOURCE calls poll() through this function. */
int __wrap___poll_chk(struct pollfd *p, nfds_t n, int ms, size_t bytes);
int __wrap___poll_chk(struct pollfd *p, nfds_t n, int ms, size_t bytes)
{
	(void)bytes;
	return __wrap_poll(p, n, ms);
}

ssize_t __wrap_recv(int fd, void *to, size_t bytes, int flags);
ssize_t __wrap_recv(int fd, void *to, size_t bytes, int flags)
{
	unsigned *count =
		fd == RF_FENCE_FD ? &c.request_count : &c.method[fd - METHOD_FD].reply_count;
	void *first = fd == RF_FENCE_FD ? (void *)c.requests
					: (void *)c.method[fd - METHOD_FD].replies;

	(void)flags;
	if (!*count) {
		errno = EAGAIN;
		return fd != RF_FENCE_FD && !c.method[fd - METHOD_FD].is_alive ? 0 : -1;
	}
	memcpy(to, first, bytes);
	memmove(first, (char *)first + bytes, --*count * bytes);
	return (ssize_t)bytes;
}

ssize_t __wrap_send(int fd, const void *from, size_t bytes, int flags);
ssize_t __wrap_send(int fd, const void *from, size_t bytes, int flags)
{
	(void)flags;
	if (fd == RF_FENCE_FD)
		daemon_handle_reply(c.host, from);
	else if (!c.method[fd - METHOD_FD].is_alive)
		return -1;
	else if (fd == METHOD_FD + RESERVATION)
		handle_reservation_request(from);
	else
		handle_gate_request(from);
	return (ssize_t)bytes;
}

static void run_chain(void *who)
{
	char evict[32], grant[32];
	char *params[] = {evict, grant, "driver=reservation", "driver=gate", NULL};

	(void)who;
	snprintf(evict, sizeof(evict), "evict-ms=%u", mix.chain_timeout_ms);
	snprintf(grant, sizeof(grant), "grant-ms=%u", mix.chain_timeout_ms);
	if (!mix.gate)
		params[3] = NULL;
	rf_chain_run(params);
}

void chain_begin(struct host *h)
{
	/* The fiber is preserved so that its stack can be reused. */
	struct fiber fiber = c.fiber;

	memset(&c, 0, sizeof(c));
	c.fiber = fiber;
	c.host = h;
	if (h)
		fiber_start(&c.fiber, h, run_chain, NULL);
}

/* The model has no page cache, so every request is for the drivers. */
bool rf_flusher_handle_request(const struct rf_fence_request *request)
{
	(void)request;
	return false;
}
