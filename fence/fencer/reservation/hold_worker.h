/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Begins and ends holds in a worker, because a reload of a table waits for its requests. */
#ifndef RF_FENCE_FENCER_RESERVATION_HOLD_WORKER_H
#define RF_FENCE_FENCER_RESERVATION_HOLD_WORKER_H

#include "paths.h"

struct rf_pr_hold_worker;

/* Return a worker, or NULL if memory or a thread is unavailable. */
struct rf_pr_hold_worker *rf_pr_hold_worker_create(void);
/* Free the worker after its current operation. This does not block. */
void rf_pr_hold_worker_destroy(struct rf_pr_hold_worker *h);
/*
 * Hold the paths for `key`, or release them if `key` is 0. Return 0 or -errno. -EINPROGRESS
 * means that this or an earlier operation is still running.
 */
int rf_pr_hold_worker_run(struct rf_pr_hold_worker *h, const struct rf_pr_blockdev *path,
			  unsigned count, uint64_t key, bool (*is_urgent)(void));
/* Return true if a running operation may change the hold of `path` at any moment. */
bool rf_pr_hold_worker_is_busy(struct rf_pr_hold_worker *h, const struct rf_pr_blockdev *path);

#endif
