/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Writes and aborts that this host's kernel still has under way for a device. */
#ifndef RF_FENCE_FENCER_RESERVATION_HOST_ACTIVITY_H
#define RF_FENCE_FENCER_RESERVATION_HOST_ACTIVITY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct rf_pr_activity {
	char busy_reason[64];       /* why a write may be under way; empty if none is */
	char no_iostats_device[32]; /* a device whose I/O statistics are disabled; empty if none
				     */
};

/* Read the request counters of a device and of all devices stacked above and below it. A
 * counter that cannot be read counts as busy. */
void rf_pr_read_activity(const char *sysfs, uint32_t major, uint32_t minor,
			 struct rf_pr_activity *activity);

/* Read the first block of `device`, bypassing the page cache. The call blocks for as long as
 * the kernel queues requests. Return true if the read was submitted, even if it failed. */
bool rf_pr_read_through(const char *device);

/* Set or clear the kernel's read-only flag of `device`. Returns 0 or -errno. */
int rf_pr_set_read_only(const char *device, bool is_read_only);

/* Set or remove the mark that an abort is pending on the path device `fd`. The mark lasts until
 * the last thread of this process has exited, so it outlives a killed fencer. */
void rf_pr_mark_abort(int fd, bool is_pending);
/* Return true if the mark was set through another open file description. */
bool rf_pr_is_abort_marked(int fd);

/* ---- queue_probe.c: test whether the queues move, with a read in a worker thread ---- */

struct rf_pr_queue_probe;

/* Return NULL if there is no memory or no thread. */
struct rf_pr_queue_probe *rf_pr_queue_probe_create(const char *device);
/* Return true if a new read completes within `limit_ms` and before `is_urgent` returns true. */
bool rf_pr_queue_probe_run(struct rf_pr_queue_probe *probe, unsigned limit_ms,
			   bool (*is_urgent)(void));
/* Free the probe as soon as its last read has completed. Does not block. */
void rf_pr_queue_probe_destroy(struct rf_pr_queue_probe *probe);

#endif
