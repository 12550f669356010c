/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Manages the set of disks in an open quorum area, and reads and writes those disks. */
#include "area.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

#include "daemon/lib/sys/clock.h"

static_assert(offsetof(struct rf_area, store) == 0 && offsetof(struct rf_store, super) == 0,
	      "rf_area.super and rf_area.store.super are the same object");

int rf_area_read(const struct rf_area *area, uint32_t disk, void *buf, size_t bytes,
		 uint64_t offset)
{
	for (size_t done = 0; done < bytes;) {
		ssize_t n = pread(area->fd[disk], (char *)buf + done, bytes - done,
				  (off_t)(area->offset[disk] + offset + done));

		if (n < 0 && errno == EINTR)
			continue;
		if (n <= 0)
			return n ? -errno : -ENXIO;
		done += (size_t)n;
	}
	return 0;
}

int rf_area_write(const struct rf_area *area, uint32_t disk, const void *buf, size_t bytes,
		  uint64_t offset)
{
	for (size_t done = 0; done < bytes;) {
		const struct iovec io = {(char *)buf + done, bytes - done};
		ssize_t n;

		if (area->write_deadline_ns && rf_boot_ns() >= area->write_deadline_ns)
			return -ETIMEDOUT;
		n = pwritev2(area->fd[disk], &io, 1,
			     (off_t)(area->offset[disk] + offset + done), RWF_DSYNC);
		if (n < 0 && errno == EINTR)
			continue;
		if (n <= 0)
			return n ? -errno : -ENOSPC;
		done += (size_t)n;
	}
	return 0;
}

static bool on_store_read(struct rf_store *store, uint32_t disk, uint64_t at, void *buf,
			  size_t bytes)
{
	const struct rf_area *area = (struct rf_area *)store;

	return rf_area_has_disk(area, disk) && rf_area_read(area, disk, buf, bytes, at) == 0;
}

static bool on_store_write(struct rf_store *store, uint32_t disk, uint64_t at, const void *buf,
			   size_t bytes)
{
	const struct rf_area *area = (struct rf_area *)store;

	return rf_area_has_disk(area, disk) && rf_area_write(area, disk, buf, bytes, at) == 0;
}

static bool has_same_geometry(const struct rf_super *a, const struct rf_super *b)
{
	return a->id.nodes == b->id.nodes && a->id.stride_bytes == b->id.stride_bytes &&
	       a->volumes == b->volumes && a->history == b->history &&
	       a->state_strides == b->state_strides && a->lock_buckets == b->lock_buckets;
}

/*
 * Encode a superblock for comparison, with its per-disk fields (such as the disk index and the
 * device ID) reset. The result is equal for all disks of one quorum area.
 */
static void encode_common_fields(void *record, struct rf_super super)
{
	super.disk_index = 0;
	super.area_offset_bytes = 0;
	super.place = RF_PLACE_WHOLE;
	super.seq = 1;
	/*
	 * Ignore the flag that marks the quorum area as replaced. `ringfence change` sets the
	 * flag on one disk at a time, so the disks may briefly differ in it.
	 */
	super.incompat &= ~RF_INCOMPAT_MOVED;
	memset(super.device_id, 0, sizeof(super.device_id));
	rf_super_encode(record, &super, 0);
}

enum rf_area_match rf_area_compare(const struct rf_super *a, const struct rf_super *b)
{
	uint8_t record_a[RF_RECORD_BYTES], record_b[RF_RECORD_BYTES];

	if (!rf_uuid_equal(a->id.cluster, b->id.cluster) ||
	    !rf_uuid_equal(a->id.area, b->id.area) || !has_same_geometry(a, b))
		return RF_AREA_OTHER;
	encode_common_fields(record_a, *a);
	encode_common_fields(record_b, *b);
	return memcmp(record_a, record_b, RF_RECORD_BYTES) ? RF_AREA_DIFFERENT : RF_AREA_SAME;
}

static void init_from_first_disk(struct rf_area *area, const struct rf_super *super)
{
	area->store = (struct rf_store){*super, on_store_read, on_store_write};
	memcpy(area->location.area, super->id.area, RF_UUID_BYTES);
	area->location.copy_bytes = rf_geo_backup_super(super);
	for (uint32_t d = 0; d < RF_DISKS_MAX; d++) {
		area->fd[d] = -1;
		area->path[d] = RF_AREA_NO_PATH;
	}
}

enum rf_area_match rf_area_add_disk(struct rf_area *area, const struct rf_area_disk *disk,
				    const char *path)
{
	const uint32_t d = disk->super.disk_index;
	enum rf_area_match match;

	if (!area->present)
		init_from_first_disk(area, &disk->super);
	match = rf_area_compare(&area->super, &disk->super);
	if (match != RF_AREA_SAME)
		return match;
	if (rf_area_has_disk(area, d))
		return RF_AREA_DUPLICATE;
	area->fd[d] = disk->fd;
	area->offset[d] = area->location.offset_bytes[d] = disk->offset;
	area->path[d] = disk->path;
	area->seq[d] = disk->super.seq;
	area->place[d] = disk->super.place;
	area->is_read_only[d] = disk->is_read_only;
	area->is_buffered[d] = disk->is_buffered;
	snprintf(area->location.path[d], RF_NOTICE_PATH_BYTES, "%s", path);
	area->present |= 1u << d;
	return RF_AREA_SAME;
}

bool rf_area_add_device(struct rf_area *area, int fd, const char *path,
			const struct rf_super *super, uint64_t offset)
{
	const struct rf_area_disk disk = {.fd = fcntl(fd, F_DUPFD_CLOEXEC, 0),
					  .path = RF_AREA_NO_PATH,
					  .offset = offset,
					  .super = *super};

	if (disk.fd < 0)
		return false;
	if (rf_area_add_disk(area, &disk, path) == RF_AREA_SAME)
		return true;
	close(disk.fd);
	return false;
}

int rf_area_disk_of_path(const struct rf_area *area, uint32_t path)
{
	rf_for_each_disk (&area->store, area->present, d)
		if (area->path[d] == path)
			return (int)d;
	return -1;
}

void rf_area_close_disk(struct rf_area *area, uint32_t disk)
{
	close(area->fd[disk]);
	area->fd[disk] = -1;
	area->present &= ~(1u << disk);
}

void rf_area_close(struct rf_area *area)
{
	rf_for_each_disk (&area->store, area->present, d)
		rf_area_close_disk(area, d);
}

uint64_t rf_area_newest_seq(const struct rf_area *area)
{
	uint64_t newest = 0;

	rf_for_each_disk (&area->store, area->present, d)
		newest = area->seq[d] > newest ? area->seq[d] : newest;
	return newest;
}

bool rf_area_is_standalone(int fd, const struct rf_super *super, uint64_t offset)
{
	const struct rf_area_disk disk = {.fd = fd, .offset = offset, .super = *super};
	/*
	 * Do not call rf_area_close() on this temporary area, because that would close the
	 * caller's `fd`.
	 */
	struct rf_area area = {.present = 0};

	return rf_super_has_migrated(super) && !(super->incompat & RF_INCOMPAT_MOVED) &&
	       rf_area_add_disk(&area, &disk, "") == RF_AREA_SAME &&
	       rf_store_progress(&area.store) == RF_PROGRESS_COMPLETE;
}
