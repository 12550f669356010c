/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements fence/fencer/worker.h with fibers instead of threads. */
#include <stdio.h>
#include <stdlib.h>

#include "fence/fencer/worker.h"
#include "world.h"

#define WORKERS_MAX 64u

struct rf_worker {
	struct fiber fiber;
	struct fiber *owner;
	void (*work)(void *of);
	void (*end)(void *of);
	void *of;
	bool in_use, is_busy, is_destroyed;
};

static struct rf_worker workers[WORKERS_MAX];

static void wake_owner(struct fiber *owner)
{
	if (owner->waits_for_workers)
		fiber_wake(owner, owner->run_id, 0);
	owner->waits_for_workers = false;
}

static void on_wait_timeout(void *owner, uint64_t turn)
{
	if (((struct fiber *)owner)->turn == turn)
		wake_owner(owner);
}

void rf_workers_wait(unsigned ms)
{
	struct fiber *me = running;

	if (!me->has_idle_worker) {
		me->waits_for_workers = true;
		schedule_event(ms * MS, on_wait_timeout, me, ++me->turn);
		fiber_wait();
	}
	me->has_idle_worker = false;
}

static void free_worker(struct rf_worker *w)
{
	w->in_use = false;
	w->end(w->of);
}

static void run_worker(void *who)
{
	struct rf_worker *w = who;

	w->work(w->of);
	w->is_busy = false;
	w->owner->has_idle_worker = true;
	wake_owner(w->owner);
	if (w->is_destroyed)
		free_worker(w);
}

struct rf_worker *rf_worker_create(void (*work)(void *of), void (*end)(void *of), void *of)
{
	struct rf_worker *w = workers;

	while (w->in_use)
		if (++w == workers + WORKERS_MAX) {
			fprintf(stderr, "rf-sim-reservation: too many paths\n");
			abort();
		}
	w->owner = running;
	w->work = work;
	w->end = end;
	w->of = of;
	w->in_use = true;
	w->is_busy = w->is_destroyed = false;
	return w;
}

void rf_worker_start(struct rf_worker *w)
{
	w->is_busy = true;
	fiber_start(&w->fiber, running->host, run_worker, w);
}

bool rf_worker_is_idle(struct rf_worker *w)
{
	return !w->is_busy;
}

void rf_worker_destroy(struct rf_worker *w)
{
	w->is_destroyed = true;
	if (!w->is_busy)
		free_worker(w);
}

/* A simulated volume has one device. */
void rf_workers_for_each(unsigned first, unsigned end, bool (*visit)(void *ctx, unsigned i),
			 void *ctx)
{
	while (first < end && visit(ctx, first))
		first++;
}

void workers_kill(const struct host *h)
{
	for (struct rf_worker *w = workers; w < workers + WORKERS_MAX; w++)
		if (w->in_use && w->owner->host == h) {
			fiber_end(&w->fiber);
			w->in_use = false;
		}
}
