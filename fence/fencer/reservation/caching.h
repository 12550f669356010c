/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Makes a host send flushes although it has discovered the LUN beside a reservation. An array
 * may reject MODE SENSE from an unregistered host, and the kernel then assumes that there is no
 * write cache (sd_read_cache_type() in drivers/scsi/sd.c).
 */
#ifndef RF_FENCE_FENCER_RESERVATION_CACHING_H
#define RF_FENCE_FENCER_RESERVATION_CACHING_H

#include "reservation.h"

/*
 * Read the caching mode page through `fd`, a registered path. If the LUN has a write cache,
 * make the disk and its multipath device send flushes. Return RF_PR_OK if they do or need not.
 * The call blocks like a command.
 */
enum rf_pr_status rf_pr_adopt_write_cache(int fd, const struct rf_pr_blockdev *path);

#endif
