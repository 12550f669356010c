/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps the write errors of an epoch or a lock until its writeback reports them.
 *
 * Linux reports a write error to each descriptor that was open at the time, but to a later one
 * only if no process has received the error yet (errseq_sample() in lib/errseq.c). The errors
 * of a filesystem disappear when it is unmounted. The rule is therefore that older errors are
 * discarded when an epoch opens, and that nothing discards an error afterwards.
 *
 * The calls for an epoch, which must all come from one thread, are:
 *
 *	rf_watch_begin()        before its first write, and when its devices change
 *	rf_watch_filesystems()  when an orderly stop begins
 *	rf_writeback_run()      when its programs have stopped
 *	rf_watch_end()
 */
#ifndef RF_DAEMON_LIB_CACHE_WATCH_H
#define RF_DAEMON_LIB_CACHE_WATCH_H

#include "stack.h"
#include "sync_worker.h"

/* The caller zeroes this structure, and may then set the two options. */
struct rf_write_watch {
	/* Also keep the partitions open, which prevents changes of the partition table. */
	bool includes_partitions;
	/* Discard no error, because the epoch or another lock has already written. */
	bool keeps_older_errors;

	struct rf_watched_device {
		int fd;
		dev_t filesystem, number;
		ino_t inode;
		bool is_expired;
		char path[256];
	} *device;
	size_t devices;
	struct rf_sync_workers keepers; /* Each of these processes holds one filesystem. */
	/* The first failure so far, or "". Each later writeback with this watch returns it. */
	char error[RF_WRITEBACK_TEXT_BYTES];
};

#define rf_each_watched_device(watch, d)                    \
	for (struct rf_watched_device *d = (watch)->device; \
	     d < (watch)->device + (watch)->devices; d++)

/*
 * Watches exactly the devices of an argz(3) vector, and skips those that are missing. The older
 * errors on the stack of each new device are discarded. Only the given devices stay open, and
 * only for reading, so do not pass a map that must be removed before rf_watch_end(). A device
 * that has left the list is closed and its errors are kept, so write it back first.
 *
 * Continues after a failure, and returns the first -errno or 0. Opening or closing a hung
 * device can block.
 */
[[nodiscard]] int rf_watch_begin(struct rf_write_watch *watch, const char *devices,
				 size_t devices_bytes);

/*
 * Preserves the errors of the filesystems on the watched devices, their partitions and their
 * gates, even if a hook or the end of a mount namespace unmounts them. A child process holds
 * each filesystem without keeping a mount busy. It syncs and releases the filesystem as soon as
 * the last mount is gone, or at the next writeback, so the caller need not poll. The call
 * usually takes milliseconds, and waits at most a second for a filesystem.
 *
 * A filesystem on another map or on a loop device is not held, because a hook may remove that
 * device right after the unmount. Returns the number of such filesystems, including those that
 * could not be held, or -errno. If the result is not 0 and a hook may unmount, collect the
 * errors so far with a preliminary writeback before the hook runs.
 */
[[nodiscard]] int rf_watch_filesystems(struct rf_write_watch *watch);

/* Adds the errors that the devices have reported so far to `error`. Waits for no write. */
void rf_watch_collect(struct rf_write_watch *watch);
/*
 * Closes everything, and resets all but the options. The last close of a device writes its
 * dirty pages, so it can block. Filesystems that are still held are released asynchronously.
 */
void rf_watch_end(struct rf_write_watch *watch);

/* Discards the write errors of all devices on the stack of `path`. Waits for no write. */
void rf_stack_discard_errors(const struct rf_stack_scan *scan, const char *path);

/* ---- The steps of rf_watch_begin(), for a caller that reports each device itself ---- */

/* Marks all devices as expired. */
void rf_watch_expire(struct rf_write_watch *watch);
/* Returns a new descriptor of `path` or -errno. A watched device outlasts its name. */
[[nodiscard]] int rf_watch_open_device(const struct rf_write_watch *watch, const char *path);
/* Watches a duplicate of `fd`, or renews the entry of its device. Returns 0 or -errno. */
[[nodiscard]] int rf_watch_add(struct rf_write_watch *watch, int fd, const char *path);
/* Closes a device. The last entry takes its place. */
void rf_watch_remove(struct rf_write_watch *watch, struct rf_watched_device *device);

#endif
