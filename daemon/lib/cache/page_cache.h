/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Writes back and drops the page cache of a block device, so that no cached data outlives an
 * epoch.
 */
#ifndef RF_DAEMON_LIB_CACHE_PAGE_CACHE_H
#define RF_DAEMON_LIB_CACHE_PAGE_CACHE_H

/* All functions that take a path block for as long as the device does, and return 0 or -errno.
 */

/* Write back the dirty pages of the block device at `path`, and keep them in the cache. */
int rf_page_cache_write_back(const char *path);
/*
 * Unlike fsync(2), this call sends no command if no page is dirty. It also returns an earlier
 * write error that no process has received yet (errseq_sample() in lib/errseq.c).
 */
int rf_page_cache_write_fd(int fd);
/*
 * Return a write error that has occurred since `fd` was opened, even if another process has
 * received it (file_check_and_advance_wb_err() in mm/filemap.c). This call waits for no write.
 */
int rf_page_cache_take_error(int fd);

/*
 * Write back the dirty pages of the block device at `path` and drop its cached pages. Linux
 * does this by itself only at the last close (block/bdev.c, blkdev_put_whole). A page stays in
 * the cache if it is mapped, or if a process is reading it at that moment.
 */
int rf_page_cache_drop(const char *path);

/* This structure has the layout of struct cachestat, which older headers lack. */
struct rf_page_counts {
	unsigned long long cached, dirty, in_writeback, evicted[2];
};

/* Count the cached pages of the device. The result is -ENOSYS before Linux 6.5. */
int rf_page_cache_count(const char *path, struct rf_page_counts *pages);

/*
 * Also drop the pages that rf_page_cache_drop() leaves. A mapping stays valid and reads the
 * device again at its next access. The device is opened for writing, so udev probes it
 * afterwards, but nothing is written to it except its dirty pages.
 */
int rf_page_cache_invalidate(const char *path);

/* Read the first block of `device`, bypassing the page cache. The call blocks for as long as
 * the kernel queues requests. Return true if the read was submitted, even if it failed. */
bool rf_read_through_queues(const char *device);
/* Make the same read, and return true if it has succeeded. */
bool rf_device_answers(const char *device);

#endif
