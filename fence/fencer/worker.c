/* SPDX-License-Identifier: GPL-2.0-or-later */
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <time.h>

#include "worker.h"

#define STACK_BYTES (128u << 10)

struct rf_worker {
	void (*work)(void *of);
	void (*end)(void *of);
	void *of;
	bool works, dismissed;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t told = PTHREAD_COND_INITIALIZER; /* the workers */
static pthread_cond_t rested;                          /* who waits for them */
static pthread_once_t once = PTHREAD_ONCE_INIT;
static unsigned rests, rests_seen;

static void begin(void)
{
	pthread_condattr_t attr;

	pthread_condattr_init(&attr);
	pthread_condattr_setclock(&attr, CLOCK_MONOTONIC);
	pthread_cond_init(&rested, &attr);
	pthread_condattr_destroy(&attr);
}

static void *live(void *who)
{
	struct rf_worker *w = who;

	pthread_mutex_lock(&lock);
	for (;;) {
		while (!w->works && !w->dismissed)
			pthread_cond_wait(&told, &lock);
		if (!w->works)
			break;
		pthread_mutex_unlock(&lock);
		w->work(w->of);
		pthread_mutex_lock(&lock);
		w->works = false;
		rests++;
		pthread_cond_signal(&rested);
	}
	pthread_mutex_unlock(&lock);
	w->end(w->of);
	free(w);
	return NULL;
}

static bool start_thread(struct rf_worker *w)
{
	sigset_t all, before;
	pthread_attr_t attr;
	pthread_t thread;
	int r;

	pthread_once(&once, begin);
	if (pthread_attr_init(&attr))
		return false;
	pthread_attr_setdetachstate(&attr, PTHREAD_CREATE_DETACHED);
	pthread_attr_setstacksize(&attr, STACK_BYTES);
	sigfillset(&all); /* signals are for who waits */
	pthread_sigmask(SIG_SETMASK, &all, &before);
	r = pthread_create(&thread, &attr, live, w);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	pthread_attr_destroy(&attr);
	return !r;
}

struct rf_worker *rf_worker_hire(void (*work)(void *of), void (*end)(void *of), void *of)
{
	struct rf_worker *w = calloc(1, sizeof(*w));

	if (!w)
		return NULL;
	*w = (struct rf_worker){.work = work, .end = end, .of = of};
	if (start_thread(w))
		return w;
	free(w);
	return NULL;
}

void rf_worker_start(struct rf_worker *w)
{
	pthread_mutex_lock(&lock);
	w->works = true;
	pthread_cond_broadcast(&told);
	pthread_mutex_unlock(&lock);
}

bool rf_worker_rests(const struct rf_worker *w)
{
	bool works;

	pthread_mutex_lock(&lock);
	works = w->works;
	pthread_mutex_unlock(&lock);
	return !works;
}

void rf_worker_dismiss(struct rf_worker *w)
{
	pthread_mutex_lock(&lock);
	w->dismissed = true;
	pthread_cond_broadcast(&told);
	pthread_mutex_unlock(&lock);
}

void rf_workers_wait(unsigned ms)
{
	struct timespec end;

	clock_gettime(CLOCK_MONOTONIC, &end);
	end.tv_sec += ms / 1000;
	end.tv_nsec += (long)(ms % 1000) * 1000000;
	if (end.tv_nsec >= 1000000000) {
		end.tv_sec++;
		end.tv_nsec -= 1000000000;
	}
	pthread_mutex_lock(&lock);
	while (rests == rests_seen && !pthread_cond_timedwait(&rested, &lock, &end))
		;
	rests_seen = rests;
	pthread_mutex_unlock(&lock);
}
