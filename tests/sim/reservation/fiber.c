/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements virtual time, and the fibers that let simulated programs block in virtual time. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "world.h"

#define STACK_BYTES (256u << 10)
#define EVENTS_MAX 4096u

struct rng sim_rng;
uint64_t now;
struct fiber *running;

static struct {
	uint64_t at, order;
	event_fn *what;
	void *who;
	uint64_t arg;
} heap[EVENTS_MAX], first;
static unsigned count;
static uint64_t order;
static ucontext_t start; /* Fibers are first entered from this context. */
static void *outside[5];

static bool is_earlier(unsigned a, unsigned b)
{
	return heap[a].at < heap[b].at ||
	       (heap[a].at == heap[b].at && heap[a].order < heap[b].order);
}

static void swap_events(unsigned a, unsigned b)
{
	first = heap[a];
	heap[a] = heap[b];
	heap[b] = first;
}

void schedule_event(uint64_t us, event_fn *what, void *who, uint64_t arg)
{
	unsigned i = count++;

	if (count > EVENTS_MAX) {
		fprintf(stderr, "rf-sim-reservation: too much happens at once\n");
		abort();
	}
	heap[i].at = now + us;
	heap[i].order = ++order;
	heap[i].what = what;
	heap[i].who = who;
	heap[i].arg = arg;
	for (; i && is_earlier(i, (i - 1) / 2); i = (i - 1) / 2)
		swap_events(i, (i - 1) / 2);
}

static void drop_first(void)
{
	unsigned i = 0, child;

	heap[0] = heap[--count];
	while ((child = 2 * i + 1) < count) {
		child += child + 1 < count && is_earlier(child + 1, child);
		if (!is_earlier(child, i))
			break;
		swap_events(i, child);
		i = child;
	}
}

bool run_next_event(uint64_t end)
{
	event_fn *what;
	uint64_t arg;
	void *who;

	if (!count || heap[0].at > end)
		return false;
	now = heap[0].at;
	what = heap[0].what;
	who = heap[0].who;
	arg = heap[0].arg;
	drop_first();
	what(who, arg);
	return true;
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

__attribute__((noinline)) static void enter_first(struct fiber *f)
{
	if (!__builtin_setjmp(outside))
		swapcontext(&start, &f->context);
}

static void run_fiber(void)
{
	running->run(running->arg);
	running->alive = false;
	running = NULL;
	jump_to_context(outside);
}

static void resume_fiber(void *who, uint64_t run_id)
{
	struct fiber *f = who;

	if (!f->alive || f->run_id != run_id)
		return;
	if (f->host->frozen_until > now) {
		schedule_event(f->host->frozen_until - now, resume_fiber, f, run_id);
		return;
	}
	running = f;
	if (f->entered) {
		switch_context(outside, f->resume_point);
	} else {
		f->entered = true;
		enter_first(f);
	}
}

void fiber_start(struct fiber *f, struct host *host, void (*run)(void *), void *arg)
{
	if (!f->stack)
		f->stack = malloc(STACK_BYTES);
	if (!f->stack || getcontext(&f->context))
		abort();
	f->context.uc_stack.ss_sp = f->stack;
	f->context.uc_stack.ss_size = STACK_BYTES;
	f->context.uc_link = NULL;
	f->host = host;
	f->run = run;
	f->arg = arg;
	f->alive = true;
	f->entered = false;
	f->waits_for_workers = f->has_idle_worker = false;
	f->run_id++;
	makecontext(&f->context, run_fiber, 0);
	schedule_event(0, resume_fiber, f, f->run_id);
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
