/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A thread for each device: Linux gives a request back when it is done or timed out, and
 * nothing recalls it. While it keeps one device's, the others go on.
 */
#ifndef RF_FENCE_FENCER_WORKER_H
#define RF_FENCE_FENCER_WORKER_H

#include <stdbool.h>

struct rf_worker;

/* work(of) each time it is started, end(of) when it has been dismissed. NULL: no memory, or
 * no thread to be had. */
struct rf_worker *rf_worker_create(void (*work)(void *ctx), void (*end)(void *ctx), void *ctx);
/* Only who rests can be started. */
void rf_worker_start(struct rf_worker *w);
bool rf_worker_is_idle(const struct rf_worker *w);
/* Ends after what it does now. */
void rf_worker_destroy(struct rf_worker *w);
/* Until one has come to rest since the last call, at most so long. */
void rf_workers_wait(unsigned ms);

#endif
