/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Virtual time, and programs that stand still in it. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "world.h"

#define STACK_BYTES (256u << 10)
#define HAPPENINGS_MAX 4096u

struct rng chance;
uint64_t now;
struct fiber *running;

static struct {
	uint64_t at, order;
	happening *what;
	void *who;
	uint64_t arg;
} heap[HAPPENINGS_MAX], first;
static unsigned count;
static uint64_t order;
static ucontext_t start; /* from where fibers are entered for the first time */
static void *outside[5];

/* ---- what comes next ---- */

static bool before(unsigned a, unsigned b)
{
	return heap[a].at < heap[b].at ||
	       (heap[a].at == heap[b].at && heap[a].order < heap[b].order);
}

static void swap(unsigned a, unsigned b)
{
	first = heap[a];
	heap[a] = heap[b];
	heap[b] = first;
}

void after(uint64_t us, happening *what, void *who, uint64_t arg)
{
	unsigned i = count++;

	if (count > HAPPENINGS_MAX) {
		fprintf(stderr, "rf-reserve: too much happens at once\n");
		abort();
	}
	heap[i].at = now + us;
	heap[i].order = ++order;
	heap[i].what = what;
	heap[i].who = who;
	heap[i].arg = arg;
	for (; i && before(i, (i - 1) / 2); i = (i - 1) / 2)
		swap(i, (i - 1) / 2);
}

static void drop_first(void)
{
	unsigned i = 0, child;

	heap[0] = heap[--count];
	while ((child = 2 * i + 1) < count) {
		child += child + 1 < count && before(child + 1, child);
		if (!before(child, i))
			break;
		swap(i, child);
		i = child;
	}
}

bool time_goes_on(uint64_t end)
{
	happening *what;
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
	rng_seed(&chance, seed);
	now = 1000 * SECOND;
	count = 0;
	order = 0;
	running = NULL;
}

/* ---- fibers ---- */

/* swapcontext() asks the kernel for the signal mask each time, which was most of the run. */
__attribute__((noinline, noreturn)) static void jump(void **to)
{
	__builtin_longjmp(to, 1);
}

__attribute__((noinline)) static void leave(void **from, void **to)
{
	if (!__builtin_setjmp(from))
		jump(to);
}

__attribute__((noinline)) static void enter_first(struct fiber *f)
{
	if (!__builtin_setjmp(outside))
		swapcontext(&start, &f->context);
}

static void enter(void)
{
	running->run(running->arg);
	running->alive = false;
	running = NULL;
	jump(outside);
}

static void resume(void *who, uint64_t life)
{
	struct fiber *f = who;

	if (!f->alive || f->life != life)
		return;
	if (f->host->frozen_until > now) {
		after(f->host->frozen_until - now, resume, f, life);
		return;
	}
	running = f;
	if (f->entered) {
		leave(outside, f->here);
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
	f->expects = f->rested = false;
	f->life++;
	makecontext(&f->context, enter, 0);
	after(0, resume, f, f->life);
}

void fiber_end(struct fiber *f)
{
	f->alive = false;
	f->life++;
}

void fiber_wait(void)
{
	struct fiber *f = running;

	running = NULL;
	leave(f->here, outside);
}

void fiber_wake(struct fiber *f, uint64_t life, uint64_t us)
{
	after(us, resume, f, life);
}

void fiber_sleep(uint64_t us)
{
	fiber_wake(running, running->life, us);
	fiber_wait();
}
