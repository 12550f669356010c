/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Avoids I/O errors on a path that may lack the key of this host. The kernel does not retry a
 * reservation conflict on another path (scsi_decide_disposition()), so a single write would
 * reach the service as an error. There are three cases:
 *
 * - A path of the multipath device lacks the key, because it was down during the takeover.
 * - The session of an iSCSI path has failed, and the array may have dropped its registration.
 * - A path is new. The udev helper await-key delays its uevent for multipathd.
 *
 * Safety never depends on the guard, because any reload activates a failed path. See hold.h.
 */
#ifndef RF_FENCE_FENCER_RESERVATION_PATH_GUARD_H
#define RF_FENCE_FENCER_RESERVATION_PATH_GUARD_H

#include "reservation.h"

struct rf_pr_guard;

struct rf_pr_guard_state {
	uint32_t outages; /* Counts how often the guard has seen the session fail. */
	bool is_failed;   /* The guard keeps the path failed until rf_pr_guard_admit(). */
	bool is_down;     /* The session has failed, and has not returned yet. */
};

struct rf_pr_watch {
	const char *wwid;
	unsigned count;
	const struct rf_pr_blockdev *path[RF_PR_PATHS_MAX];
	/* The host may write, but the path has no known key. */
	bool lacks_key[RF_PR_PATHS_MAX];
	bool needs_fail[RF_PR_PATHS_MAX]; /* The path must not receive I/O. */
	bool guards_sessions;             /* The guard fails the path of a failed session. */
	bool loses_sessions; /* The array is known to drop the key of a failed session. */
};

/* Return a guard with its own thread, or NULL if memory or a thread is unavailable. */
struct rf_pr_guard *rf_pr_guard_create(void);
/* Set the paths. Those with `needs_fail` have left service when this function returns. */
void rf_pr_guard_watch(struct rf_pr_guard *g, const struct rf_pr_watch *w);
struct rf_pr_guard_state rf_pr_guard_get_state(struct rf_pr_guard *g,
					       const struct rf_pr_blockdev *path);
/* Reinstate a path, unless its count of outages is no longer `outages`. */
void rf_pr_guard_admit(struct rf_pr_guard *g, const struct rf_pr_blockdev *path,
		       uint32_t outages);
/*
 * Undo the guard's settings and free it. A path that has not been admitted stays failed for the
 * next fencer process.
 */
void rf_pr_guard_destroy(struct rf_pr_guard *g);

#endif
