/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The host's page cache of a block device must not outlive an epoch. */
#ifndef RF_PAGE_CACHE_H
#define RF_PAGE_CACHE_H

/*
 * Write back the dirty pages of the block device at `path` and drop its cached pages. Linux
 * does this by itself only at the last close (block/bdev.c, blkdev_put_whole). The call blocks
 * for as long as the writeback takes. Returns 0 or -errno.
 */
int rf_page_cache_drop(const char *path);

#endif
