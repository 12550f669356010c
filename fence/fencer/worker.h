/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs blocking device requests in a pool of threads. Linux cannot cancel a request before it
 * completes or times out, so each running job has its own thread, and a hung device does not
 * delay the others. An idle worker has no thread.
 */
#ifndef RF_FENCE_FENCER_WORKER_H
#define RF_FENCE_FENCER_WORKER_H

/* rf_workers_for_each() makes at most this many calls at a time. */
#define RF_WORKER_LANES 16u

struct rf_worker;

/*
 * Create a worker. It calls work(ctx) after each rf_worker_start(), and end(ctx) after
 * rf_worker_destroy(). Returns NULL if memory or the first thread is unavailable.
 */
struct rf_worker *rf_worker_create(void (*work)(void *ctx), void (*end)(void *ctx), void *ctx);
/* Run the worker's job once. The worker must be idle. */
void rf_worker_start(struct rf_worker *w);
bool rf_worker_is_idle(struct rf_worker *w);
/* Make the worker exit after its current job. This does not block. */
void rf_worker_destroy(struct rf_worker *w);
/*
 * Wait up to `ms` until a job has completed since the last call. Only the jobs that the calling
 * thread has started or tested with rf_worker_is_idle() count.
 */
void rf_workers_wait(unsigned ms);
/*
 * Call visit(ctx, i) concurrently for each i from `first` to `end` - 1, and wait for all calls.
 * No further call starts after one has returned false. Only the main thread may use this
 * function, and that thread makes some of the calls.
 */
void rf_workers_for_each(unsigned first, unsigned end, bool (*visit)(void *ctx, unsigned i),
			 void *ctx);

#endif
