/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The real fence/fencer/chain/chain.c on one host of a schedule, with its ways: the reservation
 * driver of that host, and a gate that does what it is told, sometimes late. Here are the
 * sockets between them, and the processes that the chain starts.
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

#define BOX 64u
#define WAY_FD 900
enum way_of { RESERVATION, GATE, WAYS };

static struct {
	struct host *host; /* NULL: no chain in this schedule */
	struct fiber fiber;
	bool polls, ends;
	uint64_t poll; /* which one: a time-out of an earlier one is over */
	struct rf_fence_request asked[BOX];
	unsigned asks;
	uint64_t gate_epoch; /* the oldest epoch that the gate still admits; 0 = none */
	struct {
		struct rf_fence_reply said[BOX];
		unsigned says;
		bool lives;
		uint64_t life;
	} way[WAYS];
} c;

static void rouse(void)
{
	if (c.polls)
		fiber_wake(&c.fiber, c.fiber.life, 0);
	c.polls = false;
}

/* ---- the daemon's side, and the driver's ---- */

bool chained(const struct host *h)
{
	return c.host == h;
}

bool chain_asked(const struct rf_fence_request *q)
{
	if (c.asks == BOX)
		return false;
	c.asked[c.asks++] = *q;
	rouse();
	return true;
}

static void way_says(unsigned way, const struct rf_fence_reply *r)
{
	if (!c.way[way].lives || c.way[way].says == BOX)
		return;
	c.way[way].said[c.way[way].says] = *r;
	c.way[way].said[c.way[way].says++].magic = RF_FENCE_MAGIC;
	rouse();
}

void chain_answered(const struct rf_fence_reply *r)
{
	way_says(RESERVATION, r);
}

void chain_way_died(void)
{
	c.way[RESERVATION].lives = false;
	rouse();
}

/* ---- the gate ---- */

#define GATES (RF_FENCE_CAN_DEADLINE | RF_FENCE_CAN_DRAIN | RF_FENCE_AT_GATE)

static struct rf_fence_reply gate[BOX];
static unsigned gates;

static void gate_answers(void *who, uint64_t which)
{
	(void)who;
	way_says(GATE, &gate[which]);
}

static void gate_asked(const struct rf_fence_request *q)
{
	bool fails = mix.gate_us > MS &&
		     rng_below(&chance, q->verb == RF_FENCE_REVOKE ? 2 : 10) == 0;
	unsigned i = gates++ % BOX;

	if (!fails && q->verb == RF_FENCE_GRANT && !c.gate_epoch)
		c.gate_epoch = q->epoch;
	if (!fails && q->verb == RF_FENCE_REVOKE && q->epoch >= c.gate_epoch)
		c.gate_epoch = 0;
	gate[i] = (struct rf_fence_reply){.verb = q->verb,
					  .id = q->id,
					  .epoch = q->epoch,
					  .can = GATES,
					  .result = fails ? RF_FENCE_FAILED : RF_FENCE_OK};
	after(rng_scale(&chance, 20, mix.gate_us), gate_answers, NULL, i);
}

static void reservation_asked(const struct rf_fence_request *q)
{
	if (q->verb != RF_FENCE_REVOKE && c.gate_epoch && c.gate_epoch < q->epoch)
		violate("host %u registers for epoch %lu while its gate admits epoch %lu",
			c.host->number + 1, (unsigned long)q->epoch,
			(unsigned long)c.gate_epoch);
	fencer_asked(c.host, q);
}

/* ---- processes: fence/fencer/chain/process.c ---- */

int rf_method_start(struct method *w)
{
	unsigned way = strcmp(w->argv[1], "gate") ? RESERVATION : GATE;

	w->pid = 1;
	w->fd = WAY_FD + (int)way;
	w->started_ms = rf_fencer_now_ms();
	c.way[way].lives = true;
	c.way[way].says = 0;
	if (way == RESERVATION)
		fencer_starts(c.host);
	else
		way_says(GATE, &(struct rf_fence_reply){.can = GATES});
	return 0;
}

void rf_methods_stop(struct method *ways, unsigned count)
{
	(void)ways, (void)count;
}

/* ---- sockets ---- */

int __wrap_fcntl(int fd, int command, ...);
int __wrap_fcntl(int fd, int command, ...)
{
	(void)fd, (void)command;
	return 0;
}

static bool readable(int fd)
{
	return fd == RF_FENCE_FD ? c.asks
				 : c.way[fd - WAY_FD].says || !c.way[fd - WAY_FD].lives;
}

static void times_out(void *who, uint64_t poll)
{
	(void)who;
	if (c.poll == poll)
		rouse();
}

int __wrap_poll(struct pollfd *p, nfds_t n, int ms);
int __wrap_poll(struct pollfd *p, nfds_t n, int ms)
{
	int ready = 0;

	for (bool waited = false;; waited = true) {
		for (nfds_t i = 0; i < n; i++) {
			p[i].revents = p[i].fd >= 0 && readable(p[i].fd) ? POLLIN : 0;
			ready += p[i].revents != 0;
		}
		if (ready || waited || !ms)
			return ready;
		c.polls = true;
		c.poll++;
		if (ms > 0)
			after((uint64_t)ms * MS, times_out, NULL, c.poll);
		fiber_wait();
	}
}

/* How a hardened build calls it. */
int __wrap___poll_chk(struct pollfd *p, nfds_t n, int ms, size_t bytes);
int __wrap___poll_chk(struct pollfd *p, nfds_t n, int ms, size_t bytes)
{
	(void)bytes;
	return __wrap_poll(p, n, ms);
}

ssize_t __wrap_recv(int fd, void *to, size_t bytes, int flags);
ssize_t __wrap_recv(int fd, void *to, size_t bytes, int flags)
{
	unsigned *count = fd == RF_FENCE_FD ? &c.asks : &c.way[fd - WAY_FD].says;
	void *first = fd == RF_FENCE_FD ? (void *)c.asked : (void *)c.way[fd - WAY_FD].said;

	(void)flags;
	if (!*count) {
		errno = EAGAIN;
		return fd != RF_FENCE_FD && !c.way[fd - WAY_FD].lives ? 0 : -1;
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
		daemon_hears(c.host, from);
	else if (!c.way[fd - WAY_FD].lives)
		return -1;
	else if (fd == WAY_FD + RESERVATION)
		reservation_asked(from);
	else
		gate_asked(from);
	return (ssize_t)bytes;
}

static void be_chain(void *who)
{
	char evict[32], grant[32];
	char *params[] = {evict, grant, "driver=reservation", "driver=gate", NULL};

	(void)who;
	snprintf(evict, sizeof(evict), "evict-ms=%u", mix.patience_ms);
	snprintf(grant, sizeof(grant), "grant-ms=%u", mix.patience_ms);
	if (!mix.gate)
		params[3] = NULL;
	rf_chain_run(params);
}

void chain_begin(struct host *h)
{
	struct fiber fiber = c.fiber; /* its stack is kept */

	memset(&c, 0, sizeof(c));
	c.fiber = fiber;
	c.host = h;
	if (h)
		fiber_start(&c.fiber, h, be_chain, NULL);
}

/* The model has no page cache, so every request is for the drivers. */
bool rf_flusher_take(const struct rf_fence_request *request)
{
	(void)request;
	return false;
}
