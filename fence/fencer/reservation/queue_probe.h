/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests whether the queues of a block device are moving, with a read in a worker thread. */
#ifndef RF_FENCE_RESERVATION_QUEUE_PROBE_H
#define RF_FENCE_RESERVATION_QUEUE_PROBE_H

#include <stdbool.h>

struct rf_pr_queue_probe;

/* Return NULL if there is no memory or no thread. */
struct rf_pr_queue_probe *rf_pr_queue_probe_create(const char *device);
/* Return true if a new read completes within `limit_ms` and before `is_urgent` returns true. */
bool rf_pr_queue_probe_run(struct rf_pr_queue_probe *probe, unsigned limit_ms,
			   bool (*is_urgent)(void));
/* Free the probe as soon as its last read has completed. Does not block. */
void rf_pr_queue_probe_destroy(struct rf_pr_queue_probe *probe);

#endif
