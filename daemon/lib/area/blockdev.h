/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Blocking direct I/O on a block device or an image file that may hold a quorum area. */
#ifndef RF_DAEMON_LIB_AREA_BLOCKDEV_H
#define RF_DAEMON_LIB_AREA_BLOCKDEV_H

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
 * Open the path `name` with `flags`, O_DIRECT and O_CLOEXEC. Return the descriptor or -errno.
 * -ENOTBLK means that the path is neither a block device nor a regular file.
 *
 * Pass `is_buffered` to allow buffered I/O for a file whose file system lacks direct I/O.
 * *is_buffered is then true if the file was opened without O_DIRECT.
 */
int rf_blockdev_open(const char *name, int flags, bool *is_buffered);

/*
 * Create a short alias for a path that is too long for a buffer, and store the alias in `name`.
 * `name_bytes` is the buffer size and must be at least 32. The alias has the form
 * "[N]...END-OF-PATH". rf_blockdev_open() accepts it in place of the path until the process
 * exits. Call this before starting threads. Return 0 or -ENOMEM.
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
