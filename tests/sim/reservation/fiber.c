/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements virtual time, and the fibers that let simulated programs block in virtual time. */
#include <stdio.h>
#include <stdlib.h>
#include <ucontext.h>

#include "world.h"

#define STACK_BYTES (256u << 10)
#define EVENTS_MAX 8192u

struct rng sim_rng;
uint64_t now;
struct fiber *running;

static struct event {
	uint64_t at, order;
	event_fn *what;
	void *who;
	uint64_t arg;
} heap[EVENTS_MAX];
static unsigned count;
static uint64_t order;
static void *outside[5];

static bool is_earlier(const struct event *a, const struct event *b)
{
	return a->at < b->at || (a->at == b->at && a->order < b->order);
}

void schedule_event(uint64_t us, event_fn *what, void *who, uint64_t arg)
{
	const struct event e = {now + us, ++order, what, who, arg};
	unsigned i = count;

	if (count == EVENTS_MAX) {
		report_violation("more than %u events are pending", EVENTS_MAX);
		return;
	}
	for (count++; i && e.at < heap[(i - 1) / 2].at; i = (i - 1) / 2)
		heap[i] = heap[(i - 1) / 2];
	heap[i] = e;
}

static void drop_first(void)
{
	const struct event *last = &heap[--count];
	unsigned i = 0, child;

	while ((child = 2 * i + 1) < count) {
		child += child + 1 < count && is_earlier(&heap[child + 1], &heap[child]);
		if (!is_earlier(&heap[child], last))
			break;
		heap[i] = heap[child];
		i = child;
	}
	heap[i] = *last;
}

void run_for(uint64_t us)
{
	const uint64_t end = now + us;

	while (!violated && count && heap[0].at <= end) {
		const struct event e = heap[0];

		now = e.at;
		drop_first();
		e.what(e.who, e.arg);
	}
	now = end;
}

void time_begin(uint64_t seed)
{
	rng_seed(&sim_rng, seed);
	now = 1000 * SECOND;
	count = 0;
	order = 0;
	running = NULL;
}

/* Avoids swapcontext(), whose system call for the signal mask would dominate the run time. */
__attribute__((noinline, noreturn)) static void jump_to_context(void **to)
{
	__builtin_longjmp(to, 1);
}

__attribute__((noinline)) static void switch_context(void **from, void **to)
{
	if (!__builtin_setjmp(from))
		jump_to_context(to);
}

/* This frame stays at the bottom of a stack, so that a restart needs no new context. */
static void run_fiber(void)
{
	(void)__builtin_setjmp(running->start_point);
	running->run(running->arg);
	running->alive = false;
	running = NULL;
	jump_to_context(outside);
}

__attribute__((noinline)) static void enter_new_stack(struct fiber *f)
{
	static ucontext_t context;

	f->stack = aligned_alloc(16, STACK_BYTES);
	if (!f->stack || getcontext(&context))
		abort();
	context.uc_stack = (stack_t){.ss_sp = f->stack, .ss_size = STACK_BYTES};
	makecontext(&context, run_fiber, 0);
	if (!__builtin_setjmp(outside))
		setcontext(&context);
}

static void resume_fiber(void *who, uint64_t run_id)
{
	struct fiber *f = who;
	const struct host *h = f->host;
	const uint64_t until =
		h->frozen_until > h->paused_until ? h->frozen_until : h->paused_until;
	const bool has_entered = f->entered;

	if (!f->alive || f->run_id != run_id)
		return;
	if (until > now) {
		schedule_event(until - now, resume_fiber, f, run_id);
		return;
	}
	running = f;
	f->entered = true;
	if (f->stack)
		switch_context(outside, has_entered ? f->resume_point : f->start_point);
	else
		enter_new_stack(f);
}

void fiber_start(struct fiber *f, struct host *host, void (*run)(void *), void *arg)
{
	f->host = host;
	f->run = run;
	f->arg = arg;
	f->alive = true;
	f->entered = f->waits_for_workers = f->has_idle_worker = false;
	fiber_wake(f, ++f->run_id, 0);
}

void fiber_end(struct fiber *f)
{
	f->alive = false;
	f->run_id++;
}

void fiber_wait(void)
{
	struct fiber *f = running;

	running = NULL;
	switch_context(f->resume_point, outside);
}

void fiber_wake(struct fiber *f, uint64_t run_id, uint64_t us)
{
	schedule_event(us, resume_fiber, f, run_id);
}

void fiber_sleep(uint64_t us)
{
	fiber_wake(running, running->run_id, us);
	fiber_wait();
}
