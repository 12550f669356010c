/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Opens, reads and writes block devices and image files, and measures their read latency. */
#include <blkid.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include "daemon/lib/sys/clock.h"
#include "disk.h"
#include "daemon/lib/area/device_id.h"
#include "daemon/lib/area/multipath.h"
#include "ringfence/error.h"
#include "tools/cli/output.h"
#include "tools/common/tool.h"

/*
 * The sector size assumed for image files. 4 KiB also works if the image is later copied to a
 * device with 512-byte sectors.
 */
#define FILE_SECTOR 4096u

void *disk_alloc_buffer(size_t bytes)
{
	void *p;

	/*
	 * Records are transferred in whole sectors, so the buffer must hold at least one sector
	 * of the largest supported size.
	 */
	bytes = roundup(bytes, RF_STRIDE_MAX);
	if (posix_memalign(&p, RF_STRIDE_MAX, bytes))
		exit(fail(RF_EXIT_AGAIN,
			  "Failed to allocate an I/O buffer of %zu bytes: Cannot allocate "
			  "memory.",
			  bytes));
	return memset(p, 0, bytes);
}

static int fail_disk_open(const char *path)
{
	if (errno == EACCES || errno == EPERM)
		return fail(RF_EXIT_PERMISSION,
			    "%s: Failed to open the device: %m. Run the command as root or as "
			    "a member of the device's group.",
			    path);
	return fail(RF_EXIT_IO, "%s: Failed to open the device: %m", path);
}

static int fail_not_a_disk(const char *path)
{
	return fail(RF_EXIT_IO, "%s: The path is neither a block device nor an image file.",
		    path);
}

static int read_disk_geometry(struct disk *d)
{
	struct rf_blockdev dev;
	int rc = rf_blockdev_init(&dev, d->fd);

	if (!rc && !dev.is_file && ioctl(d->fd, BLKPBSZGET, &d->physical_bytes))
		rc = -errno;
	if (rc)
		return fail(RF_EXIT_IO, "%s: Failed to read the device size: %s", d->path,
			    rf_error_text(-rc));
	d->size_bytes = dev.size_bytes;
	if (dev.is_file) {
		d->logical_bytes = d->physical_bytes = FILE_SECTOR;
		return 0;
	}
	d->is_block_device = true;
	d->logical_bytes = dev.sector_bytes;
	if (d->logical_bytes > RF_STRIDE_MAX)
		return fail(RF_EXIT_IO,
			    "%s: The sector size of %u bytes is not supported. Use a device "
			    "with sectors of %u to %u bytes.",
			    d->path, d->logical_bytes, RF_RECORD_BYTES, RF_STRIDE_MAX);
	rf_device_id(d->device_id, d->fd);
	return 0;
}

int disk_open(struct disk *d, const char *path, int flags)
{
	bool is_buffered;
	int rc = rf_blockdev_open(path, flags, &is_buffered);

	*d = (struct disk){.path = path, .fd = -1};
	if (rc == -ENOTBLK)
		return fail_not_a_disk(path);
	if (rc < 0) {
		errno = -rc;
		return fail_disk_open(path);
	}
	d->fd = rc;
	d->is_direct_io = !is_buffered;
	rc = read_disk_geometry(d);
	if (rc)
		disk_close(d);
	return rc;
}

int disk_reopen_writable(struct disk *d, bool exclusive)
{
	struct disk w;
	int rc =
		disk_open(&w, d->path, O_RDWR | (d->is_block_device && exclusive ? O_EXCL : 0));

	if (rc)
		return rc;
	disk_close(d);
	d->fd = w.fd;
	d->is_direct_io = w.is_direct_io;
	return 0;
}

void disk_close(struct disk *d)
{
	if (d->fd >= 0)
		close(d->fd);
	d->fd = -1;
}

static uint32_t io_unit_bytes(const struct disk *d)
{
	return d->is_direct_io ? d->logical_bytes : RF_RECORD_BYTES;
}

/*
 * The read length is rounded up to whole sectors. A short read is accepted once it covers the
 * requested bytes, because an image may end in a partial sector.
 */
int disk_read(const struct disk *d, void *buf, size_t bytes, uint64_t offset_bytes)
{
	const struct rf_blockdev dev = disk_blockdev(d);
	ssize_t n;

	if (offset_bytes > d->size_bytes || bytes > d->size_bytes - offset_bytes)
		return DISK_BEYOND_END;
	n = rf_blockdev_read(&dev, buf, roundup(bytes, io_unit_bytes(d)), offset_bytes);
	if (n < 0)
		return (int)n;
	return (size_t)n < bytes ? DISK_BEYOND_END : 0;
}

int disk_write(const struct disk *d, const void *buf, size_t bytes, uint64_t offset_bytes)
{
	size_t done = 0;

	/* Reject an unaligned write, because rounding it up would overwrite adjacent data. */
	if (offset_bytes % io_unit_bytes(d) || bytes % io_unit_bytes(d))
		return -EINVAL;
	if (offset_bytes > d->size_bytes || bytes > d->size_bytes - offset_bytes)
		return -ENOSPC;
	while (done < bytes) {
		struct iovec v = {(char *)buf + done, bytes - done};
		ssize_t n = pwritev2(d->fd, &v, 1, (off_t)(offset_bytes + done), RWF_DSYNC);

		if (n < 0 && errno == EINTR)
			continue;
		if (n <= 0)
			return n ? -errno : -EIO;
		out_note_change(true);
		done += (size_t)n;
	}
	return 0;
}

int disk_read_record(const struct disk *d, const struct record *r, void *buf)
{
	return disk_read(d, buf, record_max_bytes(r), d->base_bytes + r->offset_bytes);
}

int disk_write_record(const struct disk *d, const struct record *r, const void *buf)
{
	size_t bytes = d->super.sector_bytes;

	if (bytes < record_max_bytes(r))
		bytes = record_max_bytes(r);
	if (bytes < io_unit_bytes(d))
		bytes = io_unit_bytes(d);
	/*
	 * Reject the write if a sector is larger than the disk space reserved for one record.
	 * Records are written in whole sectors, so the write would overwrite the next record.
	 */
	if (bytes > d->super.id.stride_bytes)
		return -EINVAL;
	return disk_write(d, buf, bytes, d->base_bytes + r->offset_bytes);
}

const char *disk_strerror(int error)
{
	return error == DISK_BEYOND_END ? "The requested data is beyond the end of the device, "
					  "which may be truncated"
					: rf_error_text(-error);
}

int disk_fail_io(const struct disk *d, int error, const char *what, ...)
{
	const char *advice = "";
	char text[400];
	va_list ap;

	va_start(ap, what);
	vsnprintf(text, sizeof(text), what, ap);
	va_end(ap);
	if (error == -EIO)
		advice = ". Check the kernel log for details.";
	else if (error == -EPERM || error == -EROFS)
		advice = ". The device is read-only.";
	return fail(error == -EPERM || error == -EACCES ? RF_EXIT_PERMISSION : RF_EXIT_IO,
		    "%s: %s: %s%s", d->path, text, disk_strerror(error), advice);
}

int disk_measure_latency(const struct disk *d, uint64_t offset_bytes, unsigned count,
			 uint32_t *worst_us)
{
	void *buf = disk_alloc_buffer(RF_STRIDE_MIN);
	int rc = 0;

	*worst_us = 0;
	while (count-- && !rc) {
		uint64_t begin = rf_boot_ns() / 1000, took;

		rc = disk_read(d, buf, RF_RECORD_BYTES, offset_bytes);
		took = rf_boot_ns() / 1000 - begin;
		if (took > *worst_us)
			*worst_us = took > UINT32_MAX ? UINT32_MAX : (uint32_t)took;
	}
	free(buf);
	return rc;
}

static dev_t find_whole_disk(const struct disk *lun)
{
	dev_t whole, device = rf_block_device_number(lun->path);

	return blkid_devno_to_wholedisk(device, NULL, 0, &whole) ? device : whole;
}

bool disk_is_same_lun(const struct disk *a, const struct disk *b)
{
	char x[RF_DEVICE_ID_BYTES], y[RF_DEVICE_ID_BYTES];

	rf_device_whole_disk_id(x, a->device_id, a->device_id);
	rf_device_whole_disk_id(y, b->device_id, b->device_id);
	return find_whole_disk(a) == find_whole_disk(b) || (*x && !strcasecmp(x, y));
}

bool disk_has_id(const struct disk *d, const char *id)
{
	return d->device_id[0] && id[0] && rf_device_has_id(d->fd, d->device_id, id);
}

bool disk_is_same(const struct disk *a, const struct disk *b)
{
	struct stat x, y;

	if (disk_has_id(a, b->device_id) || fstat(a->fd, &x) || fstat(b->fd, &y))
		return true;
	return a->is_block_device && b->is_block_device
		       ? x.st_rdev == y.st_rdev
		       : x.st_dev == y.st_dev && x.st_ino == y.st_ino;
}
