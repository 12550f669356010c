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

/* The kernel prints at most 32 paths with the arguments of their groups within this size. */
#define RF_PR_TABLE_BYTES 4096u

/* Read the parameters of the multipath target. */
int rf_pr_multipath_read_table(dev_t map, char table[RF_PR_TABLE_BYTES]);
/*
 * Replace these parameters. Queued I/O stays queued, and failed paths are failed again. This
 * blocks until the requests in flight have completed.
 */
int rf_pr_multipath_load_table(dev_t map, const char *table);

typedef bool (*rf_pr_path_filter)(dev_t number, const void *ctx);

/* Copy a table with only the paths that `keeps` accepts. Return their number, or -EPROTO. */
int rf_pr_filter_table(const char *table, rf_pr_path_filter keeps, const void *ctx,
		       char result[RF_PR_TABLE_BYTES]);
bool rf_pr_table_has_path(const char *table, dev_t number);

/* Make multipathd forget paths that have left the table, if it runs and responds. */
int rf_pr_multipathd_forget(dev_t map, const struct rf_pr_blockdev *const path[],
			    unsigned count);
/* Offer a path to multipathd, if it runs. Success does not mean that it has added the path. */
int rf_pr_multipathd_add(const struct rf_pr_blockdev *path);

#endif
