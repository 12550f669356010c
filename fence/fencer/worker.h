/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs blocking device requests in worker threads. Linux cannot cancel a request before it
 * completes or times out, so each device gets its own thread and a hung device does not delay
 * the others.
 */
#ifndef RF_FENCE_FENCER_WORKER_H
#define RF_FENCE_FENCER_WORKER_H

#include <stdbool.h>

struct rf_worker;

/*
 * Create a worker thread. It calls work(ctx) after each rf_worker_start(), and end(ctx) after
 * rf_worker_destroy(). Returns NULL if memory or a thread is unavailable.
 */
struct rf_worker *rf_worker_create(void (*work)(void *ctx), void (*end)(void *ctx), void *ctx);
/* Run the worker's job once. The worker must be idle. */
void rf_worker_start(struct rf_worker *w);
bool rf_worker_is_idle(const struct rf_worker *w);
/* Make the worker exit after its current job. This does not block. */
void rf_worker_destroy(struct rf_worker *w);
/* Wait up to `ms` until any worker has completed a job since the last call. */
void rf_workers_wait(unsigned ms);

#endif
