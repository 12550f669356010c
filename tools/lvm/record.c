/* SPDX-License-Identifier: GPL-2.0-or-later */
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <ringfence/error.h>
#include <stdlib.h>
#include <unistd.h>

#include "daemon/lib/area/blockdev.h"
#include "daemon/lib/format/codec.h"
#include "devices.h"

#define RECORD_VERSION 1u
#define RESOURCE_BYTES 4096u /* This size suits direct I/O with every sector size. */
/* A new lockspace record also erases the host leases that sanlock may have left behind it. */
#define LOCKSPACE_BYTES (1u << 20)

static_assert(sizeof(struct lvm_record) == 144, "The on-disk layout must not change.");

static uint32_t compute_checksum(const struct lvm_record *record)
{
	return htole32(rf_crc32c(record, offsetof(struct lvm_record, crc)));
}

static int report_io_error(const struct sl_location *at, const char *verb, int error)
{
	if (!error || error == -EMSGSIZE)
		return error;
	return report_error(-EIO,
			    "%s: Failed to %s the record at offset %" PRIu64
			    ": %s. Run `ringfence status` to check the pool.",
			    at->path, verb, at->offset, rf_error_text(-error));
}

int lvm_record_read(const struct sl_location *at, enum lvm_record_kind kind,
		    struct lvm_record *record)
{
	int rc = lvm_read_direct(at->path, at->offset, record, sizeof(*record));

	if (rc)
		return report_io_error(at, "read", rc);
	if (le32toh(record->magic) != kind)
		return SL_BAD_MAGIC;
	if (record->crc != compute_checksum(record))
		return report_error(SL_BAD_CHECKSUM,
				    "%s: The record at offset %" PRIu64
				    " is corrupt. Recreate the lvmlock LV as described in "
				    "ringfence-pools(7).",
				    at->path, at->offset);
	if (le32toh(record->version) != RECORD_VERSION)
		return report_error(SL_BAD_VERSION,
				    "%s: Record version %u is not supported. Upgrade "
				    "ringfence-lvm on this host.",
				    at->path, le32toh(record->version));
	return 0;
}

static int write_direct(const struct sl_location *at, const void *block, size_t bytes)
{
	int rc = 0, fd = open(at->path, O_WRONLY | O_DIRECT | O_DSYNC | O_CLOEXEC);
	off_t size;
	ssize_t written;

	if (fd < 0)
		return -errno;
	/* A full thin LUN also returns ENOSPC, so that error does not identify the LV's end. */
	size = lseek(fd, 0, SEEK_END);
	if (size >= 0 && at->offset + bytes > (uint64_t)size)
		rc = -EMSGSIZE;
	else if ((written = pwrite(fd, block, bytes, (off_t)at->offset)) != (ssize_t)bytes)
		rc = written < 0 ? -errno : -EIO;
	close(fd);
	return rc;
}

int lvm_record_write(const struct sl_location *at, enum lvm_record_kind kind,
		     const struct lvm_record *record)
{
	size_t bytes = kind == LVM_RECORD_LOCKSPACE ? LOCKSPACE_BYTES : RESOURCE_BYTES;
	struct lvm_record *block = rf_blockdev_alloc(bytes);
	int rc;

	if (!block)
		return report_io_error(at, "write", -ENOMEM);
	*block = *record;
	block->magic = htole32(kind);
	block->version = htole32(RECORD_VERSION);
	block->crc = compute_checksum(block);
	rc = write_direct(at, block, bytes);
	free(block);
	return report_io_error(at, "write", rc);
}

int lvm_record_test_write(const struct sl_location *at)
{
	struct sl_location unused = *at;
	void *zeros = rf_blockdev_alloc(RESOURCE_BYTES);
	int rc;

	unused.offset += RESOURCE_BYTES;
	rc = zeros ? write_direct(&unused, zeros, RESOURCE_BYTES) : -ENOMEM;
	free(zeros);
	return rc;
}
