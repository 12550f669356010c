/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Opens a quorum area from a list of paths, for every program that uses the area. */
#ifndef RF_DAEMON_LIB_AREA_OPEN_H
#define RF_DAEMON_LIB_AREA_OPEN_H

#include "area.h"

/*
 * Require a path for every quorum disk, and fail if a path leads to a device that does not
 * belong to the area. Without this flag, paths for a majority of the disks are enough, and such
 * a device counts as a missing disk.
 */
#define RF_AREA_EXACT 0x1u
/* Also accept read-only disks, and image files that do not support O_DIRECT. */
#define RF_AREA_ANY_ACCESS 0x2u
/* Do not open for writing. udev probes a device again whenever a writer closes it. */
#define RF_AREA_READ_ONLY 0x4u
/*
 * If the caller's paths lead to a majority of the quorum disks, do not also open the paths that
 * `ringfence change` stored on disk. This avoids blocking on a disk that hangs.
 */
#define RF_AREA_PREFER_GIVEN 0x8u
/*
 * Selects the device name that is kept for retrying a quorum disk that cannot be opened. With
 * this flag, it is always the name that `ringfence change` stored on disk, even if the caller
 * gave a different name.
 */
#define RF_AREA_PREFER_RECORD 0x10u

/* Options for opening an area. Every member may be zero. */
struct rf_area_options {
	unsigned flags;
	/*
	 * To open the new quorum area of an unfinished `ringfence change`, set this field to
	 * rf_uuid_short() of that area's UUID. The area is then opened even if it does not
	 * contain all records yet.
	 */
	uint64_t new_area;
	/* Bitmap of the given paths that count as missing, because a read would block. */
	uint32_t silent_paths;
	/* If set, this function opens devices instead of rf_blockdev_open(). */
	int (*open_device)(const char *path, int flags, bool *is_buffered);
	/*
	 * Optional callback that lets the caller apply its own checks to each quorum disk that
	 * is opened. Returns 0 to accept the disk, or -errno with a message in `err` to reject
	 * it.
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
 * Open the quorum area on the disks in `paths`. If `ringfence change` has moved the area,
 * follow the change records on these disks and open the new area.
 *
 * Return 0 if a majority of the disks is open. `err` then explains the missing disks, and is
 * empty if there are none. On failure, close all disks, write a message to `err`, and return
 * the -errno of open() or read() or one of these:
 *   -ENOMEDIUM    the device holds no area
 *   -EBADMSG      the superblocks are corrupt or unsupported, or the change record is lost
 *   -EMEDIUMTYPE  the disk belongs to another area, is a copy, or is listed twice
 *   -ESTALE       the disk was replaced, or the area has moved to other disks
 *   -ENOSPC       the device is shorter than the area
 *   -EROFS        the area has features that this release may only read
 *   -EINVAL       the device type, the sector size or the number of paths is wrong
 */
int rf_area_open(struct rf_area *area, const struct rf_config_area *paths,
		 const struct rf_area_options *options, char *err, size_t err_bytes);

/*
 * Open one quorum disk again and check that it still belongs to `area`. `path` is an index into
 * area->disks, and `area` is not modified. `newest_seq` is the highest superblock sequence
 * number on the other disks, which reveals a replaced disk. Return 0 or an error of
 * rf_area_open(). After success, the caller owns disk->fd. After failure, disk->fd is -1.
 */
int rf_area_probe_disk(const struct rf_area *area, uint32_t path, uint64_t newest_seq,
		       const struct rf_area_options *options, struct rf_area_disk *disk,
		       char *err, size_t err_bytes);

/*
 * Replace the paths in area->disks with those of the current quorum disks, if `ringfence
 * change` has moved the area. The new paths come from the change records on the listed disks.
 * area->location and the migration flags are updated too, and no disk stays open.
 *
 * Return 0 on success or if the area has not moved. Return -ENOENT and a message if this host
 * finds none of the current disks.
 */
int rf_area_resolve_paths(struct rf_area *area, const struct rf_area_options *options,
			  char *err, size_t err_bytes);

/*
 * Return true if an error from opening a quorum area is temporary, so that a retry can succeed
 * without a change to the disks or the configuration.
 */
bool rf_area_error_is_transient(int rc);
/* Describe a quorum disk that has lost its area. A disk is replaceable if others can restore
 * it. */
void rf_area_describe_blank(char *text, size_t bytes, const char *path, bool is_replaceable);

#endif
