/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds out when a write to a LUN may last have failed in transit. The kernel repeats such a
 * write on another path and reports it as complete, but the array may still execute the first
 * attempt (rule PR_FAILED).
 */
#ifndef RF_FENCE_FENCER_RESERVATION_FAILURES_H
#define RF_FENCE_FENCER_RESERVATION_FAILURES_H

#include "paths.h"

struct rf_pr_dev;

/* Later fencer processes read this structure from a file. */
struct rf_pr_failures {
	uint64_t last_ms; /* The time at which the last failure was noticed, or 0. */
	/* These are the paths of the last listing. The first unused entry has the ID 0. */
	struct rf_pr_path_sample {
		uint64_t id;
		uint32_t errors;
		uint32_t connections; /* The number of working connections to the array. */
	} path[RF_PR_PATHS_MAX];
};

/* Begin to track the failures of a device, from the record of the previous fencer process. */
void rf_pr_dev_track_failures(struct rf_pr_dev *d);
/* Compare a new listing of the paths with the last one. */
void rf_pr_dev_note_failures(struct rf_pr_dev *d, const struct rf_pr_blockdev *path,
			     unsigned count);

/* Read the record of a device. Return 0, -ENOENT if it has none, or another -errno. */
[[nodiscard]] int rf_pr_load_failures(const char *device, struct rf_pr_failures *f);
/* Write that record. After an error, the next process finds changed counters or a short file.
 */
void rf_pr_store_failures(const char *device, const struct rf_pr_failures *f);

#endif
