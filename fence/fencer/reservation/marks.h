/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A mark shows later fencer processes that a REGISTER or a PREEMPT AND ABORT is pending on a
 * path. It outlives a killed fencer, because a thread in SG_IO or in a reservation ioctl cannot
 * exit (blk_execute_rq()) and keeps the descriptors of its process open.
 */
#ifndef RF_FENCE_FENCER_RESERVATION_MARKS_H
#define RF_FENCE_FENCER_RESERVATION_MARKS_H

#include "paths.h"

/*
 * Mark a command. Return a descriptor whose close removes the mark, or -errno. Set
 * `is_hold_stable` unless a hold of the path is beginning or ending.
 */
[[nodiscard]] int rf_pr_mark_command(const struct rf_pr_blockdev *path, bool is_hold_stable);
/* Return true if another process has marked a command on the path, or if that is unknown. */
[[nodiscard]] bool rf_pr_has_orphaned_mark(const struct rf_pr_blockdev *path);
/* Return true if any process has marked a command on the path's hold, or if that is unknown. */
[[nodiscard]] bool rf_pr_is_hold_marked(const struct rf_pr_blockdev *path);

#endif
