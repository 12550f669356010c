/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements the fencer's thread pool. See worker.h. */
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "daemon/lib/sys/clock.h"
#include "worker.h"

/* A lane walks sysfs recursively, with several path buffers at each level. */
#define STACK_BYTES (256u << 10)
/* This many threads suffice for all lanes and their commands on two paths. */
#define IDLE_THREADS_MAX (3 * RF_WORKER_LANES)

/* A lane is a thread that starts jobs and waits for them. Lane 0 is the main thread. */
struct lane {
	pthread_cond_t job_completed;
	bool has_completion;
};

struct rf_worker {
	void (*work)(void *ctx);
	void (*cleanup)(void *ctx);
	void *ctx;
	bool is_busy, should_exit;
	struct lane *waiter;
	struct rf_worker *next; /* The next job in the queue. */
};

static struct {
	pthread_mutex_t lock; /* This lock protects the pool, the lanes and all workers. */
	pthread_cond_t job_queued;
	struct rf_worker *head, *tail;
	unsigned queued, threads, idle_threads;
	struct lane lane[RF_WORKER_LANES];
} pool = {.lock = PTHREAD_MUTEX_INITIALIZER, .job_queued = PTHREAD_COND_INITIALIZER};
static thread_local unsigned own_lane;

__attribute__((constructor)) static void init_lanes(void)
{
	pthread_condattr_t attr;

	pthread_condattr_init(&attr);
	pthread_condattr_setclock(&attr, CLOCK_MONOTONIC);
	for (unsigned i = 0; i < RF_WORKER_LANES; i++)
		pthread_cond_init(&pool.lane[i].job_completed, &attr);
	pthread_condattr_destroy(&attr);
}

/* Run the first job of the queue. The caller holds the lock, which is released meanwhile. */
static void run_queued_job(void)
{
	struct rf_worker *w = pool.head;
	struct lane *waiter;

	pool.head = w->next;
	pool.queued--;
	pool.idle_threads--;
	if (w->is_busy) {
		pthread_mutex_unlock(&pool.lock);
		w->work(w->ctx);
		pthread_mutex_lock(&pool.lock);
		w->is_busy = false;
	}
	if (w->should_exit) {
		pthread_mutex_unlock(&pool.lock);
		w->cleanup(w->ctx);
		free(w);
		pthread_mutex_lock(&pool.lock);
		pool.idle_threads++;
		return;
	}
	pool.idle_threads++;
	waiter = w->waiter;
	waiter->has_completion = true;
	/* Signal without the lock, so that the woken thread does not block on it at once. */
	pthread_mutex_unlock(&pool.lock);
	pthread_cond_signal(&waiter->job_completed);
	pthread_mutex_lock(&pool.lock);
}

static void *run_pool_thread(void *unused)
{
	(void)unused;
	pthread_mutex_lock(&pool.lock);
	while (pool.head || pool.idle_threads <= IDLE_THREADS_MAX) {
		if (pool.head)
			run_queued_job();
		else
			pthread_cond_wait(&pool.job_queued, &pool.lock);
	}
	pool.idle_threads--;
	pool.threads--;
	pthread_mutex_unlock(&pool.lock);
	return NULL;
}

/* Add an idle thread to the pool, and return true on success. The caller holds the lock. */
static bool add_pool_thread(void)
{
	sigset_t all, before;
	pthread_attr_t attr;
	pthread_t thread;
	int r;

	if (pthread_attr_init(&attr))
		return false;
	pthread_attr_setdetachstate(&attr, PTHREAD_CREATE_DETACHED);
	pthread_attr_setstacksize(&attr, STACK_BYTES);
	/* Block all signals in the worker, so that the main thread receives them. */
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	r = pthread_create(&thread, &attr, run_pool_thread, NULL);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	pthread_attr_destroy(&attr);
	pool.threads += !r;
	pool.idle_threads += !r;
	return !r;
}

/* Queue a job. If no thread can be created, the job waits for a thread to become idle. */
static void queue_job_and_unlock(struct rf_worker *w)
{
	w->next = NULL;
	*(pool.head ? &pool.tail->next : &pool.head) = w;
	pool.tail = w;
	if (++pool.queued > pool.idle_threads)
		add_pool_thread();
	pthread_mutex_unlock(&pool.lock);
	pthread_cond_signal(&pool.job_queued);
}

struct rf_worker *rf_worker_create(void (*work)(void *ctx), void (*end)(void *ctx), void *ctx)
{
	struct rf_worker *w;

	pthread_mutex_lock(&pool.lock);
	w = pool.threads || add_pool_thread() ? malloc(sizeof(*w)) : NULL;
	pthread_mutex_unlock(&pool.lock);
	if (w)
		*w = (struct rf_worker){.work = work, .cleanup = end, .ctx = ctx};
	return w;
}

void rf_worker_start(struct rf_worker *w)
{
	pthread_mutex_lock(&pool.lock);
	w->is_busy = true;
	w->waiter = &pool.lane[own_lane];
	queue_job_and_unlock(w);
}

bool rf_worker_is_idle(struct rf_worker *w)
{
	bool is_busy;

	pthread_mutex_lock(&pool.lock);
	is_busy = w->is_busy;
	w->waiter = &pool.lane[own_lane];
	pthread_mutex_unlock(&pool.lock);
	return !is_busy;
}

/* The cleanup also runs in the pool, because closing a device can block. */
void rf_worker_destroy(struct rf_worker *w)
{
	pthread_mutex_lock(&pool.lock);
	w->should_exit = true;
	if (w->is_busy)
		pthread_mutex_unlock(&pool.lock);
	else
		queue_job_and_unlock(w);
}

void rf_workers_wait(unsigned ms)
{
	struct lane *lane = &pool.lane[own_lane];
	const struct timespec end = rf_make_deadline(ms);

	pthread_mutex_lock(&pool.lock);
	while (!lane->has_completion &&
	       !pthread_cond_timedwait(&lane->job_completed, &pool.lock, &end))
		;
	lane->has_completion = false;
	pthread_mutex_unlock(&pool.lock);
}

struct parallel_loop {
	bool (*visit)(void *ctx, unsigned i);
	void *ctx;
	unsigned end;
	atomic_uint next, last_lane;
};

static void visit_remaining_items(struct parallel_loop *loop)
{
	for (unsigned i = loop->next++; i < loop->end; i = loop->next++)
		if (!loop->visit(loop->ctx, i))
			loop->next = loop->end;
}

static void run_lane(void *arg)
{
	struct parallel_loop *loop = arg;

	own_lane = ++loop->last_lane;
	visit_remaining_items(loop);
}

/*
 * Return how many lanes, up to `wanted`, can run beside the main thread. Each lane needs a
 * second thread for its jobs. Otherwise the lanes could occupy all threads that a task limit
 * allows.
 */
static unsigned reserve_lanes(unsigned wanted)
{
	unsigned spare;

	pthread_mutex_lock(&pool.lock);
	while (pool.idle_threads < pool.queued + 2 * wanted && add_pool_thread())
		;
	spare = pool.idle_threads > pool.queued ? pool.idle_threads - pool.queued : 0;
	pthread_mutex_unlock(&pool.lock);
	return spare / 2 < wanted ? spare / 2 : wanted;
}

void rf_workers_for_each(unsigned first, unsigned end, bool (*visit)(void *ctx, unsigned i),
			 void *ctx)
{
	struct parallel_loop loop = {.visit = visit, .ctx = ctx, .end = end, .next = first};
	struct rf_worker lane[RF_WORKER_LANES - 1];
	unsigned width = end - first < RF_WORKER_LANES ? end - first : RF_WORKER_LANES;
	unsigned lanes = width > 1 ? reserve_lanes(width - 1) : 0;

	for (unsigned i = 0; i < lanes; i++) {
		lane[i] = (struct rf_worker){.work = run_lane, .ctx = &loop};
		rf_worker_start(&lane[i]);
	}
	visit_remaining_items(&loop);
	for (unsigned i = 0; i < lanes; i++)
		while (!rf_worker_is_idle(&lane[i]))
			rf_workers_wait(1000);
}
