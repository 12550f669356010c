/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Controls the paths of a dm-multipath device. Functions that return int return 0 or -errno. */
#ifndef RF_FENCE_FENCER_RESERVATION_MULTIPATH_H
#define RF_FENCE_FENCER_RESERVATION_MULTIPATH_H

#include "reservation.h"

/* Fail a path, and keep multipathd from reinstating it. This can block for seconds. */
int rf_pr_multipath_fail(const struct rf_pr_blockdev *path);
/* Undo rf_pr_multipath_fail(). This can block for seconds. */
int rf_pr_multipath_reinstate(const struct rf_pr_blockdev *path);
/* Return true only if the kernel confirms that it sends no I/O to the path. */
bool rf_pr_multipath_is_failed(const struct rf_pr_blockdev *path);
/* Return 1 if the device queues I/O while it has no path, 0 if it fails I/O, or -errno. */
int rf_pr_multipath_is_queueing(dev_t map);
int rf_pr_multipath_set_queueing(dev_t map, bool is_queueing);
/* Make a multipath device adopt the queue limits of its paths. Return 0 or -errno. */
int rf_pr_multipath_reload(dev_t map);

#endif
