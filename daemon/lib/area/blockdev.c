/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Blocking direct I/O on a block device or an image file that may hold a quorum area. */
#include "blockdev.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "ringfence/format.h"

#define DIRECT_ALIGN 4096u

static struct abbreviation {
	struct abbreviation *next;
	/*
	 * A serial number that is part of the short alias of a long path. It keeps two aliases
	 * distinct if their paths end in the same characters.
	 */
	unsigned number;
	char *name, *path;
} *abbreviations;

int rf_blockdev_abbreviate(char *name, size_t name_bytes, const char *path)
{
	const unsigned number = abbreviations ? abbreviations->number + 1 : 1;
	struct abbreviation *a = malloc(sizeof(*a));

	if (!a)
		return -ENOMEM;
	snprintf(name, name_bytes, "[%u]...%s", number, path + strlen(path) - name_bytes / 4);
	*a = (struct abbreviation){abbreviations, number, strdup(name), strdup(path)};
	if (a->name && a->path) {
		abbreviations = a;
		return 0;
	}
	free(a->name);
	free(a->path);
	free(a);
	return -ENOMEM;
}

const char *rf_blockdev_full_path(const char *name)
{
	for (const struct abbreviation *a = abbreviations; a; a = a->next)
		if (!strcmp(a->name, name))
			return a->path;
	return name;
}

int rf_blockdev_open(const char *name, int flags, bool *is_buffered)
{
	const char *path = rf_blockdev_full_path(name);
	struct stat st;
	bool exists = stat(path, &st) == 0;
	int fd;

	/* Opening a FIFO can block, and opening a character device can have side effects. */
	if (exists && !S_ISBLK(st.st_mode) && !S_ISREG(st.st_mode))
		return -ENOTBLK;
	fd = open(path, flags | O_DIRECT | O_CLOEXEC);
	if (is_buffered) {
		/*
		 * Always use O_DIRECT for a block device. Other hosts write to the device, so
		 * this host's page cache could be stale.
		 */
		*is_buffered = fd < 0 && errno == EINVAL && exists && S_ISREG(st.st_mode);
		if (*is_buffered)
			fd = open(path, flags | O_CLOEXEC);
	}
	return fd < 0 ? -errno : fd;
}

int rf_blockdev_init(struct rf_blockdev *dev, int fd)
{
	int sector_bytes = RF_RECORD_BYTES;
	struct stat st;

	*dev = (struct rf_blockdev){.fd = fd, .sector_bytes = RF_RECORD_BYTES};
	if (fstat(fd, &st) != 0)
		return -errno;
	dev->is_file = !S_ISBLK(st.st_mode);
	if (dev->is_file)
		dev->size_bytes = (uint64_t)st.st_size;
	else if (ioctl(fd, BLKGETSIZE64, &dev->size_bytes) != 0 ||
		 ioctl(fd, BLKSSZGET, &sector_bytes) != 0)
		return -errno;
	if (sector_bytes > (int)RF_RECORD_BYTES)
		dev->sector_bytes = (uint32_t)sector_bytes;
	return 0;
}

void *rf_blockdev_alloc(size_t bytes)
{
	size_t aligned_bytes = roundup(bytes ? bytes : 1, DIRECT_ALIGN);
	void *buf = aligned_alloc(DIRECT_ALIGN, aligned_bytes);

	return buf ? memset(buf, 0, aligned_bytes) : NULL;
}

static ssize_t read_aligned(const struct rf_blockdev *dev, uint8_t *buf, size_t bytes,
			    uint64_t offset)
{
	size_t done = 0;

	while (done < bytes && offset + done < dev->size_bytes) {
		ssize_t n = pread(dev->fd, buf + done, bytes - done, (off_t)(offset + done));

		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return -errno;
		if (n == 0)
			break;
		done += (size_t)n;
	}
	return (ssize_t)done;
}

ssize_t rf_blockdev_read(const struct rf_blockdev *dev, void *buf, size_t bytes,
			 uint64_t offset)
{
	/*
	 * The sector size of the device that stores an image file is unknown, so files use
	 * 4096-byte alignment.
	 */
	const size_t unit = dev->is_file ? DIRECT_ALIGN : dev->sector_bytes;
	const size_t skip = offset % unit, aligned_bytes = roundup(skip + bytes, unit);
	uint8_t *bounce;
	ssize_t n;

	if (!skip && aligned_bytes == bytes && (uintptr_t)buf % unit == 0)
		return read_aligned(dev, buf, bytes, offset);
	bounce = aligned_alloc(unit, aligned_bytes);
	if (!bounce)
		return -ENOMEM;
	n = read_aligned(dev, bounce, aligned_bytes, offset - skip);
	if (n > 0) {
		size_t available = (size_t)n > skip ? (size_t)n - skip : 0;

		n = (ssize_t)(available < bytes ? available : bytes);
		memcpy(buf, bounce + skip, (size_t)n);
	}
	free(bounce);
	return n;
}
