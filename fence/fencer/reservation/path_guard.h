/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps data off an iSCSI path from the moment its session fails until the driver has confirmed
 * its registration (sessions.c). The kernel does not retry a reservation conflict on another
 * path, so a single write on an unregistered session would reach the service as an error.
 */
#ifndef RF_FENCE_FENCER_RESERVATION_PATH_GUARD_H
#define RF_FENCE_FENCER_RESERVATION_PATH_GUARD_H

#include "reservation.h"

struct rf_pr_guard;

struct rf_pr_hold {
	uint32_t outages; /* Counts how often the guard has seen the session fail. */
	bool is_held;
	/* The held path may still carry a write, so it must not be registered yet. */
	bool is_busy;
};

/* Return a guard with its own thread, or NULL if memory or a thread is unavailable. */
struct rf_pr_guard *rf_pr_guard_create(void);
/*
 * Set the paths of the device. New holds begin only while `is_active` is true. With
 * `fails_fast`, the guard also shortens the recovery timeout of their sessions.
 */
void rf_pr_guard_watch(struct rf_pr_guard *g, const struct rf_pr_blockdev *paths,
		       unsigned count, bool is_active, bool fails_fast);
struct rf_pr_hold rf_pr_guard_get_hold(struct rf_pr_guard *g,
				       const struct rf_pr_blockdev *path);
/* End the hold of a path, unless its count of outages is no longer `outages`. */
void rf_pr_guard_admit(struct rf_pr_guard *g, const struct rf_pr_blockdev *path,
		       uint32_t outages);
/*
 * Undo the guard's settings and free it. A path that has not been admitted stays held for the
 * next fencer process.
 */
void rf_pr_guard_destroy(struct rf_pr_guard *g);

#endif
