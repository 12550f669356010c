/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Where on a device its quorum area is, see superblock.h. */
#include <errno.h>
#include <linux/fs.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/lib/area/grown_device.h"
#include "superblock.h"

#define FORMER_READS 4096u

static int read_at(int fd, void *buf, size_t bytes, uint64_t at)
{
	ssize_t n;

	do
		n = pread(fd, buf, bytes, (off_t)at);
	while (n < 0 && errno == EINTR);
	return n == (ssize_t)bytes ? 0 : -EIO;
}

static bool power_of_two(uint32_t v, uint32_t min, uint32_t max)
{
	return v >= min && v <= max && !(v & (v - 1));
}

static bool superblock_good(const struct rf_disk_superblock *sb, uint32_t part)
{
	struct rf_area_id id;

	memcpy(id.cluster, sb->h.cluster, RF_UUID_BYTES);
	memcpy(id.area, sb->h.area, RF_UUID_BYTES);
	return rf_record_check(sb, &id, RF_KIND_SUPERBLOCK, 0, 0) == RF_RECORD_OK &&
	       rf_get32(sb->h.part) == part;
}

/* Strides of the whole area by the map of format.h. */
static uint64_t expected_strides(const struct rf_area *a)
{
	uint64_t n = a->id.nodes, v = a->volumes;

	return 1 + 2 * n + v + v * (n + 1) + v * a->history + 2 * v * n * a->state_strides + 1;
}

static bool geometry_good(const struct rf_area *a)
{
	return a->id.nodes >= 1 && a->id.nodes <= RF_NODES_MAX && a->volumes >= 1 &&
	       a->volumes <= RF_VOLUMES_MAX &&
	       power_of_two(a->id.stride_bytes, RF_STRIDE_MIN, RF_STRIDE_MAX) &&
	       power_of_two(a->sector_bytes, RF_RECORD_BYTES, a->id.stride_bytes) &&
	       a->history >= RF_HISTORY_MIN && a->history <= RF_HISTORY_MAX &&
	       a->state_strides >= 1 && a->state_strides <= RF_STATE_STRIDES_MAX &&
	       (a->disk_count == 1 || a->disk_count == 3 || a->disk_count == 5) &&
	       a->strides == expected_strides(a);
}

void rf_superblock_geometry(const struct rf_disk_superblock *sb, struct rf_area *a)
{
	memset(a, 0, sizeof(*a));
	memcpy(a->id.cluster, sb->h.cluster, RF_UUID_BYTES);
	memcpy(a->id.area, sb->h.area, RF_UUID_BYTES);
	memcpy(a->origin,
	       rf_get64(sb->incompat) & RF_INCOMPAT_CHANGED ? sb->origin : sb->h.area,
	       RF_UUID_BYTES);
	a->is_strict = rf_get64(sb->compat) & RF_COMPAT_STRICT;
	a->id.nodes = rf_get16(sb->nodes);
	a->id.stride_bytes = rf_get32(sb->stride_bytes);
	a->sector_bytes = rf_get32(sb->sector_bytes);
	a->volumes = rf_get16(sb->volumes);
	a->history = rf_get16(sb->history);
	a->state_strides = rf_get16(sb->state_strides);
	a->disk_count = sb->disk_count;
	a->changes = rf_get32(sb->changes);
	a->strides = rf_get64(sb->area_strides);
}

static uint64_t device_bytes(int fd)
{
	struct stat st;
	uint64_t bytes = 0;

	if (fstat(fd, &st))
		return 0;
	if (S_ISREG(st.st_mode))
		return (uint64_t)st.st_size;
	if (!S_ISBLK(st.st_mode) || ioctl(fd, BLKGETSIZE64, &bytes))
		return 0;
	return bytes;
}

/* Bytes from the start of the device to the end of the area that sb describes, or 0. */
static uint64_t area_end(const struct rf_disk_superblock *sb, uint32_t part, struct rf_area *a)
{
	uint64_t offset = rf_get64(sb->area_offset_bytes);

	if (!superblock_good(sb, part))
		return 0;
	rf_superblock_geometry(sb, a);
	if (!geometry_good(a) || offset > INT64_MAX - rf_area_bytes(a))
		return 0;
	return offset + rf_area_bytes(a);
}

/* Is the superblock in buf, found at `at`, the one of an area that lies there? */
static bool superblock_fits(const struct rf_disk_superblock *sb, uint32_t part, uint64_t at,
			    uint64_t bytes)
{
	struct rf_area a;
	uint64_t end = area_end(sb, part, &a);

	if (!end || end > bytes)
		return false;
	return at == (part ? end - a.id.stride_bytes : end - rf_area_bytes(&a));
}

/* Where the area ends whose superblock, or its copy, was found at `at`. */
static uint64_t former_end(const void *record, uint64_t at)
{
	const struct rf_disk_superblock *sb = record;
	uint32_t part = rf_get32(sb->h.part);
	struct rf_area a;

	return superblock_fits(sb, part, at, INT64_MAX) ? area_end(sb, part, &a) : 0;
}

int rf_superblock_find(int fd, uint64_t *size, struct rf_disk_superblock *buf, uint64_t *needs)
{
	uint64_t bytes = *size = device_bytes(fd), at;
	struct rf_area a;
	uint32_t stride;
	int error;

	*needs = 0;
	if (bytes < RF_STRIDE_MIN)
		return -ENODATA;
	if (!read_at(fd, buf, RF_STRIDE_MIN, 0)) {
		if (superblock_fits(buf, 0, 0, bytes))
			return 0;
		*needs = area_end(buf, 0, &a);
	}
	for (stride = RF_STRIDE_MIN; stride <= RF_STRIDE_MAX && stride <= bytes; stride *= 2) {
		at = bytes / stride * stride - stride;
		if (!read_at(fd, buf, RF_STRIDE_MIN, at) && superblock_fits(buf, 1, at, bytes))
			return 0;
	}
	if (!*needs && rf_former_area(fd, bytes, FORMER_READS, former_end, buf, &at, &error))
		return 0;
	return -ENODATA;
}
