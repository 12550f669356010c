/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Blocking direct I/O on a block device or an image file that may hold a quorum area. */
#ifndef RF_DAEMON_LIB_AREA_BLOCKDEV_H
#define RF_DAEMON_LIB_AREA_BLOCKDEV_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

struct rf_blockdev {
	int fd;
	bool is_file;          /* The descriptor refers to an image file, not a block device. */
	uint64_t size_bytes;   /* The device size, or 0 if the device has no medium. */
	uint32_t sector_bytes; /* The logical sector size, which is 512 for a file. */
};

/*
 * Open the path `name` with `flags`, O_DIRECT and O_CLOEXEC. If `is_buffered` is not NULL, a
 * file on a file system without direct I/O is opened without O_DIRECT, and *is_buffered reports
 * that. Return the descriptor or -errno. The error is -ENOTBLK if it is neither a block device
 * nor a regular file.
 */
int rf_blockdev_open(const char *name, int flags, bool *is_buffered);

/*
 * Write a short alias to `name` for a `path` that does not fit in `name_bytes` (at least 32).
 * The alias ends in the last characters of the path, and rf_blockdev_open() accepts the alias
 * for the lifetime of the process. Call this before starting threads. Return 0 or -ENOMEM.
 */
int rf_blockdev_abbreviate(char *name, size_t name_bytes, const char *path);

/* Return the path that `name` abbreviates, or `name` if it is no abbreviation. */
const char *rf_blockdev_full_path(const char *name);

/* Read the size and the sector size of the open device `fd`. Return 0 or -errno. */
int rf_blockdev_init(struct rf_blockdev *dev, int fd);

/* Allocate zeroed memory that is aligned for direct I/O. Return NULL if memory is exhausted. */
void *rf_blockdev_alloc(size_t bytes);

/*
 * Read up to `bytes` at `offset`. The buffer, the length and the offset need no alignment.
 * Return -errno or the number of bytes read, which is short only at the end of the device.
 */
ssize_t rf_blockdev_read(const struct rf_blockdev *dev, void *buf, size_t bytes,
			 uint64_t offset);

#endif
