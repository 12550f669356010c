/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Opens a quorum area from a list of paths, for every program that uses the area. */
#ifndef RF_DAEMON_LIB_AREA_OPEN_H
#define RF_DAEMON_LIB_AREA_OPEN_H

#include "area.h"

/* Fail unless the paths name every disk, and fail if one of them holds a wrong disk. Without
 * this flag, a majority of paths is enough, and a wrong disk counts as missing. */
#define RF_AREA_EXACT 0x1u
/* Accept a disk that can only be read, and a file without direct I/O. */
#define RF_AREA_ANY_ACCESS 0x2u
/* Do not open for writing. udev probes a device again whenever a writer closes it. */
#define RF_AREA_READ_ONLY 0x4u
/*
 * Do not open the paths in a change record if the given paths form a majority. Use this flag
 * when a disk hangs.
 */
#define RF_AREA_PREFER_GIVEN 0x8u
/* Use the path in the change record for each missing disk, whatever the given paths are. */
#define RF_AREA_PREFER_RECORD 0x10u

/* Options for opening an area. Every member may be zero. */
struct rf_area_options {
	unsigned flags;
	/*
	 * If a `ringfence change` is in progress and the rf_uuid_short() of its new area equals
	 * this value, open the new area, even if it does not contain all records yet.
	 */
	uint64_t new_area;
	/* If set, this function opens devices instead of rf_blockdev_open(). */
	int (*open_device)(const char *path, int flags, bool *is_buffered);
	/* Checks a disk in addition to the common checks. Returns 0, or -errno and a message.
	 */
	int (*check_disk)(const void *ctx, const char *path, const struct rf_area_disk *disk,
			  char *err, size_t err_bytes);
	const void *ctx;
	/*
	 * If set, this callback is called with an error message for each disk that cannot be
	 * opened. It is not called for an area with only one disk.
	 */
	void (*on_missing_disk)(const char *reason);
};

/* Append a path to a list. Return 0, or -EINVAL and a message. */
int rf_area_append_path(struct rf_config_area *paths, const char *path, char *err,
			size_t err_bytes);

/* Append a path of any length, abbreviated by rf_blockdev_abbreviate() if necessary. Return 0,
 * or -errno and a message. */
int rf_area_append_long_path(struct rf_config_area *paths, const char *path, char *err,
			     size_t err_bytes);

/*
 * Open the area that `paths` hold, or to which their change records lead. Return 0 if a
 * majority of its disks is open. `err` then explains the missing disks, and is empty if there
 * are none. Otherwise close all disks, and return a message and the error of open() or read(),
 * or:
 *
 *   -ENOMEDIUM    the device holds no area
 *   -EBADMSG      the superblocks are corrupt or unsupported, or the change record is lost
 *   -EMEDIUMTYPE  the disk belongs to another area, is a copy, or is listed twice
 *   -ESTALE       the disk was replaced, or the area has left it
 *   -ENOSPC       the device is shorter than the area
 *   -EROFS        the area has features that this release may only read
 *   -EINVAL       the device type, the sector size or the number of paths is wrong
 */
int rf_area_open(struct rf_area *area, const struct rf_config_area *paths,
		 const struct rf_area_options *options, char *err, size_t err_bytes);

/*
 * Open area->disks.disk[path] again, and check that it is a disk of `area`, which is not
 * modified. See rf_area_disk_is_replaced() for `newest_seq`. Return as rf_area_open(). After
 * success, the caller owns disk->fd. After failure, disk->fd is -1.
 */
int rf_area_probe_disk(const struct rf_area *area, uint32_t path, uint64_t newest_seq,
		       const struct rf_area_options *options, struct rf_area_disk *disk,
		       char *err, size_t err_bytes);

/*
 * Resolve area->disks to the current quorum disks by following the change records that
 * `ringfence change` left on them. Update area->disks, area->location and the area's migration
 * flags. No disk stays open. Return 0, also if there is no change record, or -ENOENT and a
 * message if this host finds none of the disks.
 */
int rf_area_resolve_paths(struct rf_area *area, const struct rf_area_options *options,
			  char *err, size_t err_bytes);

/*
 * Return true if an error from opening a quorum area is temporary, so that a retry can succeed
 * without a change to the disks or the configuration.
 */
bool rf_area_error_is_transient(int rc);

#endif
