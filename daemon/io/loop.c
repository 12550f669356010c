/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements the engine-independent part of the event loop: timers and completion callbacks. */
#include <errno.h>
#include <stdlib.h>

#include "daemon/lib/sys/clock.h"
#include "loop_engine.h"

#define RECEIVE_RETRY_NS 100000000u

uint64_t rf_loop_clock_ns(void)
{
	return rf_boot_ns();
}

void rf_loop_close(struct rf_loop *l)
{
	l->engine->close(l);
	free(l->queue);
	free(l);
}

const char *rf_loop_engine_name(const struct rf_loop *l)
{
	return l->engine->name;
}

int rf_loop_hold_files(struct rf_loop *l, const int *fd, unsigned count)
{
	return l->engine->hold_files ? l->engine->hold_files(l, fd, count) : 0;
}

int rf_loop_register_memory(struct rf_loop *l, const struct iovec *memory, unsigned count)
{
	return l->engine->register_memory ? l->engine->register_memory(l, memory, count) : 0;
}

void rf_loop_submit_chain(struct rf_loop *l, int fd, unsigned memory,
			  const struct rf_disk_part *write, const struct rf_disk_part *read)
{
	l->engine->submit_chain(l, fd, memory, write, read);
}

void rf_loop_poll(struct rf_loop *l, struct rf_op *op, int fd)
{
	l->engine->poll(l, op, fd);
}

void rf_loop_write(struct rf_loop *l, struct rf_op *op, int fd, const void *data, size_t len)
{
	l->engine->write(l, op, fd, data, len);
}

int rf_loop_receive(struct rf_loop *l, int fd,
		    void (*on_datagram)(void *owner, const uint8_t *data, size_t len),
		    void *owner)
{
	struct rf_receiver *r;

	if (l->receivers == RF_RECEIVERS_MAX)
		return -ENOSPC;
	r = &l->receiver[l->receivers++];
	*r = (struct rf_receiver){
		.loop = l, .fd = fd, .on_datagram = on_datagram, .owner = owner};
	l->engine->receive(r);
	return 0;
}

void rf_loop_deliver_datagram(struct rf_receiver *r, const struct sockaddr *from,
			      const void *data, size_t len)
{
	r->loop->sender = from;
	r->on_datagram(r->owner, data, len);
	r->loop->sender = NULL;
}

static void on_receive_retry(struct rf_timer *t, uint64_t now_ns)
{
	struct rf_receiver *r = t->owner;

	(void)now_ns;
	r->loop->engine->receive(r);
}

void rf_loop_retry_receive(struct rf_receiver *r)
{
	r->retry_timer = (struct rf_timer){.fire = on_receive_retry, .owner = r};
	rf_loop_set_timer(r->loop, &r->retry_timer, rf_loop_clock_ns() + RECEIVE_RETRY_NS);
}

const struct sockaddr *rf_loop_sender(const struct rf_loop *l)
{
	return l->sender;
}

static void unlink_timer(struct rf_loop *l, struct rf_timer *t)
{
	struct rf_timer **at = &l->timers;

	while (*at && *at != t)
		at = &(*at)->next;
	if (*at)
		*at = t->next;
	t->at_ns = 0;
}

void rf_loop_set_timer(struct rf_loop *l, struct rf_timer *t, uint64_t at_ns)
{
	struct rf_timer **at = &l->timers;
	uint64_t now;

	if (t->at_ns)
		unlink_timer(l, t);
	if (!at_ns)
		return;
	/*
	 * Move an expiry time in the past to now, so that the statistics do not count the timer
	 * as late. Also delay the timer until the next round of the event loop. Otherwise a
	 * timer that keeps rearming itself could starve I/O completions.
	 */
	now = rf_loop_clock_ns();
	if (at_ns < now)
		at_ns = now;
	if (at_ns <= l->round_ns)
		at_ns = l->round_ns + 1;
	while (*at && (*at)->at_ns <= at_ns)
		at = &(*at)->next;
	t->at_ns = at_ns;
	t->next = *at;
	*at = t;
}

static void record_timer_delay(struct rf_loop *l, uint64_t late_ns)
{
	uint64_t us = late_ns / 1000;

	rf_histogram_add(&l->delays, late_ns);
	if (us > l->max_delay_us)
		l->max_delay_us = us > UINT32_MAX ? UINT32_MAX : (uint32_t)us;
}

static void fire_timers(struct rf_loop *l)
{
	struct rf_timer *t;

	l->round_ns = rf_loop_clock_ns();
	while ((t = l->timers) && t->at_ns <= l->round_ns) {
		uint64_t now = rf_loop_clock_ns();

		if (!t->slack_ns)
			record_timer_delay(l, now - t->at_ns);
		unlink_timer(l, t);
		t->fire(t, now);
	}
}

uint32_t rf_loop_max_delay_us(struct rf_loop *l)
{
	return l->max_delay_us;
}

const struct rf_histogram *rf_loop_delay_histogram(const struct rf_loop *l)
{
	return &l->delays;
}

bool rf_loop_queue_completion(struct rf_loop *l, struct rf_op *op, int res, uint32_t flags)
{
	if (l->queued == l->queue_max)
		return false;
	l->queue[l->queued++] = (struct rf_completion){op, res, flags};
	return true;
}

void rf_loop_set_after_round(struct rf_loop *l, void (*call)(void *owner), void *owner)
{
	l->after_round = call;
	l->after_round_owner = owner;
}

static uint64_t next_wakeup_ns(const struct rf_loop *l)
{
	uint64_t at = UINT64_MAX;

	for (const struct rf_timer *t = l->timers; t && t->at_ns < at; t = t->next)
		if (t->at_ns + t->slack_ns < at)
			at = t->at_ns + t->slack_ns;
	return at;
}

/*
 * Waits for a completion until at_ns, or indefinitely if at_ns is UINT64_MAX. Returns 0 or
 * -errno.
 */
static int wait_for_events(struct rf_loop *l, uint64_t at_ns)
{
	struct timespec ts, *limit = NULL;

	if (at_ns != UINT64_MAX) {
		uint64_t now = rf_loop_clock_ns();
		uint64_t left = at_ns > now ? at_ns - now : 0;

		ts.tv_sec = (time_t)(left / 1000000000u);
		ts.tv_nsec = (long)(left % 1000000000u);
		limit = &ts;
	}
	return l->engine->wait(l, limit);
}

/*
 * Invokes the callbacks of all queued completions. The queue can grow during the loop, because
 * a callback that finds io_uring's submission queue full collects further completions.
 */
static void dispatch_completions(struct rf_loop *l)
{
	for (unsigned i = 0; i < l->queued; i++) {
		struct rf_completion e = l->queue[i];

		e.op->flags = e.flags;
		e.op->done(e.op, e.res, e.flags & RF_COMPLETION_MORE);
	}
	l->queued = 0;
}

int rf_loop_run(struct rf_loop *l)
{
	l->running = true;
	while (l->running) {
		int rc = wait_for_events(l, next_wakeup_ns(l));

		if (rc < 0)
			return rc;
		dispatch_completions(l);
		fire_timers(l);
		if (l->after_round)
			l->after_round(l->after_round_owner);
	}
	return 0;
}

void rf_loop_stop(struct rf_loop *l)
{
	l->running = false;
}

bool rf_loop_wait_for_op(struct rf_loop *l, struct rf_op *op, uint64_t deadline_ns)
{
	while (rf_loop_clock_ns() < deadline_ns && wait_for_events(l, deadline_ns) >= 0) {
		unsigned queued = l->queued;

		l->queued = 0;
		for (unsigned i = 0; i < queued; i++)
			if (l->queue[i].op == op) {
				op->done(op, l->queue[i].res, false);
				return true;
			}
	}
	return false;
}
