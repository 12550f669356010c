/* SPDX-License-Identifier: GPL-2.0-or-later */
/* fence/fencer/worker.h with fibers for threads. */
#include <stdio.h>
#include <stdlib.h>

#include "fence/fencer/worker.h"
#include "world.h"

#define WORKERS_MAX 64u

struct rf_worker {
	struct fiber fiber;
	struct fiber *boss;
	void (*work)(void *of);
	void (*end)(void *of);
	void *of;
	bool hired, works, idle;
};

static struct rf_worker workers[WORKERS_MAX];

/* ---- who waits for them ---- */

static void rouse(struct fiber *boss)
{
	if (boss->expects)
		fiber_wake(boss, boss->life, 0);
	boss->expects = false;
}

static void times_out(void *boss, uint64_t turn)
{
	if (((struct fiber *)boss)->turn == turn)
		rouse(boss);
}

void rf_workers_wait(unsigned ms)
{
	struct fiber *me = running;

	if (!me->rested) {
		me->expects = true;
		after(ms * MS, times_out, me, ++me->turn);
		fiber_wait();
	}
	me->rested = false;
}

/* ---- workers ---- */

static void live(void *who)
{
	struct rf_worker *w = who;

	for (;;) {
		w->work(w->of);
		w->works = false;
		w->idle = w->boss->rested = true;
		rouse(w->boss);
		fiber_wait();
	}
}

struct rf_worker *rf_worker_hire(void (*work)(void *of), void (*end)(void *of), void *of)
{
	struct rf_worker *w = workers;

	while (w->hired)
		if (++w == workers + WORKERS_MAX) {
			fprintf(stderr, "rf-reserve: too many paths\n");
			abort();
		}
	w->boss = running;
	w->work = work;
	w->end = end;
	w->of = of;
	w->hired = true;
	w->works = w->idle = false;
	return w;
}

void rf_worker_start(struct rf_worker *w)
{
	w->works = true;
	if (w->idle)
		fiber_wake(&w->fiber, w->fiber.life, 0);
	else
		fiber_start(&w->fiber, running->host, live, w);
	w->idle = false;
}

bool rf_worker_rests(const struct rf_worker *w)
{
	return !w->works;
}

/* What it has sent goes on, and nobody hears the answer. */
void rf_worker_dismiss(struct rf_worker *w)
{
	fiber_end(&w->fiber);
	w->hired = false;
	w->end(w->of);
}

void workers_begin(void)
{
	for (unsigned i = 0; i < WORKERS_MAX; i++)
		if (workers[i].hired)
			rf_worker_dismiss(&workers[i]);
}
