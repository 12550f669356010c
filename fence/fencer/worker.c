/* SPDX-License-Identifier: GPL-2.0-or-later */
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <time.h>

#include "worker.h"

#define STACK_BYTES (128u << 10)

struct rf_worker {
	void (*work)(void *ctx);
	void (*cleanup)(void *ctx);
	void *ctx;
	bool is_busy, should_exit;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
/* Idle worker threads sleep on this condition variable until they get a job. */
static pthread_cond_t work_requested = PTHREAD_COND_INITIALIZER;
/* This condition variable is signalled when any worker completes a job. */
static pthread_cond_t work_completed;
static pthread_once_t once = PTHREAD_ONCE_INIT;
static unsigned completions, completions_seen;

static void init_completion_cond(void)
{
	pthread_condattr_t attr;

	pthread_condattr_init(&attr);
	pthread_condattr_setclock(&attr, CLOCK_MONOTONIC);
	pthread_cond_init(&work_completed, &attr);
	pthread_condattr_destroy(&attr);
}

static void *run_worker_thread(void *arg)
{
	struct rf_worker *w = arg;

	pthread_mutex_lock(&lock);
	for (;;) {
		while (!w->is_busy && !w->should_exit)
			pthread_cond_wait(&work_requested, &lock);
		if (!w->is_busy)
			break;
		pthread_mutex_unlock(&lock);
		w->work(w->ctx);
		pthread_mutex_lock(&lock);
		w->is_busy = false;
		completions++;
		pthread_cond_signal(&work_completed);
	}
	pthread_mutex_unlock(&lock);
	w->cleanup(w->ctx);
	free(w);
	return NULL;
}

static bool start_worker_thread(struct rf_worker *w)
{
	sigset_t all, before;
	pthread_attr_t attr;
	pthread_t thread;
	int r;

	pthread_once(&once, init_completion_cond);
	if (pthread_attr_init(&attr))
		return false;
	pthread_attr_setdetachstate(&attr, PTHREAD_CREATE_DETACHED);
	pthread_attr_setstacksize(&attr, STACK_BYTES);
	/* Block all signals in the worker, so that the main thread receives them. */
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	r = pthread_create(&thread, &attr, run_worker_thread, w);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	pthread_attr_destroy(&attr);
	return !r;
}

struct rf_worker *rf_worker_create(void (*work)(void *ctx), void (*end)(void *ctx), void *ctx)
{
	struct rf_worker *w = calloc(1, sizeof(*w));

	if (!w)
		return NULL;
	*w = (struct rf_worker){.work = work, .cleanup = end, .ctx = ctx};
	if (start_worker_thread(w))
		return w;
	free(w);
	return NULL;
}

void rf_worker_start(struct rf_worker *w)
{
	pthread_mutex_lock(&lock);
	w->is_busy = true;
	pthread_cond_broadcast(&work_requested);
	pthread_mutex_unlock(&lock);
}

bool rf_worker_is_idle(const struct rf_worker *w)
{
	bool is_busy;

	pthread_mutex_lock(&lock);
	is_busy = w->is_busy;
	pthread_mutex_unlock(&lock);
	return !is_busy;
}

void rf_worker_destroy(struct rf_worker *w)
{
	pthread_mutex_lock(&lock);
	w->should_exit = true;
	pthread_cond_broadcast(&work_requested);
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
	while (completions == completions_seen &&
	       !pthread_cond_timedwait(&work_completed, &lock, &end))
		;
	completions_seen = completions;
	pthread_mutex_unlock(&lock);
}
