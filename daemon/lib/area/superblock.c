/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Where on a device the superblock of an area is, see superblock.h. */
#include <errno.h>
#include <linux/fs.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "grown_device.h"
#include "ringfence/error.h"
#include "superblock.h"

#define SEARCH_BYTES (64u << 20)
#define SEARCH_CHUNK (1u << 20)
#define FORMER_READS 4096u
#define BAD_READS_MAX 4u /* each may take as long as a time-out of the device */

uint64_t rf_device_bytes(int fd)
{
	uint64_t bytes = 0;
	struct stat st;

	if (fstat(fd, &st) == 0 && S_ISBLK(st.st_mode))
		return ioctl(fd, BLKGETSIZE64, &bytes) == 0 ? bytes : 0;
	return fstat(fd, &st) == 0 ? (uint64_t)st.st_size : 0;
}

enum rf_record_verdict rf_super_try(int fd, uint8_t *buffer, uint64_t at, struct rf_super *s,
				    int *error)
{
	ssize_t n = pread(fd, buffer, RF_STRIDE_MIN, (off_t)at);

	if (n < 0)
		*error = errno;
	return n < (ssize_t)RF_RECORD_BYTES ? RF_RECORD_BAD_MAGIC : rf_super_decode(buffer, s);
}

/* The copy at `at` tells where the area begins. */
static enum rf_record_verdict try_copy(int fd, uint8_t *buffer, uint64_t at, struct rf_super *s,
				       uint64_t *base, int *error)
{
	enum rf_record_verdict v = rf_super_try(fd, buffer, at, s, error);

	if (v == RF_RECORD_OK && rf_geo_copy(s) > at)
		v = RF_RECORD_MISPLACED;
	if (v == RF_RECORD_OK)
		*base = at - rf_geo_copy(s);
	return v;
}

/* Reads as much of a chunk as can be read; the rest is zeros. *bad counts what cannot. */
static size_t read_chunk(int fd, uint8_t *chunk, uint64_t at, int *error, unsigned *bad)
{
	ssize_t n = pread(fd, chunk, SEARCH_CHUNK, (off_t)at);

	if (n >= 0)
		return (size_t)n;
	memset(chunk, 0, SEARCH_CHUNK);
	for (size_t i = 0; i < SEARCH_CHUNK && *bad < BAD_READS_MAX; i += RF_STRIDE_MIN) {
		if (pread(fd, chunk + i, RF_STRIDE_MIN, (off_t)(at + i)) >= 0)
			continue;
		*error = errno;
		++*bad;
	}
	return SEARCH_CHUNK;
}

/* Only the lost superblock could tell where its copy is, behind an area in the head of a
 * device. Areas are seldom longer than this. */
static enum rf_record_verdict search_copy(int fd, struct rf_super *s, uint64_t *base,
					  int *error)
{
	uint8_t *chunk = aligned_alloc(RF_STRIDE_MIN, SEARCH_CHUNK);
	enum rf_record_verdict v = RF_RECORD_BAD_MAGIC;
	unsigned bad = 0;

	for (uint64_t at = 0; chunk && v && bad < BAD_READS_MAX && at < SEARCH_BYTES;
	     at += SEARCH_CHUNK) {
		size_t n = read_chunk(fd, chunk, at, error, &bad);

		for (size_t i = 0; v && i + RF_RECORD_BYTES <= n; i += RF_STRIDE_MIN)
			if (rf_super_decode(chunk + i, s) == RF_RECORD_OK &&
			    (!s->area_offset_bytes || s->changes) &&
			    s->area_offset_bytes + rf_geo_copy(s) == at + i)
				v = RF_RECORD_OK;
		if (!n)
			break;
	}
	*base = v ? 0 : s->area_offset_bytes;
	free(chunk);
	return v;
}

/* ---- a device that has grown ---- */

static uint64_t area_end(const void *record, uint64_t at)
{
	struct rf_super s;
	uint64_t copy;

	if (rf_super_decode(record, &s) != RF_RECORD_OK || s.place != RF_PLACE_END)
		return 0;
	copy = s.area_offset_bytes + rf_geo_copy(&s);
	return at == copy || at == s.area_offset_bytes ? copy + s.id.stride_bytes : 0;
}

bool rf_super_former(int fd, unsigned reads, struct rf_super *s, uint64_t *base, int *error)
{
	uint8_t record[RF_RECORD_BYTES];
	uint64_t at;

	if (!rf_former_area(fd, rf_device_bytes(fd), reads, area_end, record, &at, error) ||
	    rf_super_decode(record, s) != RF_RECORD_OK)
		return false;
	*base = s->area_offset_bytes;
	return true;
}

/* ---- neither is there ---- */

/* Both superblocks are gone. Is anything else of the area that was here left? 1, 0, or -errno:
 * what cannot be read may be. */
static int holds_records(int fd, uint8_t *buffer, const struct rf_super *known, uint64_t was)
{
	uint64_t stride = known->id.stride_bytes, base = was;
	struct rf_volume_desc desc;
	struct rf_mailbox box;
	ssize_t n;

	if (known->place == RF_PLACE_END && !was)
		base = (rf_device_bytes(fd) / stride - known->area_strides) * stride;
	n = pread(fd, buffer, RF_STRIDE_MIN, (off_t)(base + rf_geo_volume(known, 0)));
	if (n < 0)
		return -errno;
	if (n > 0 && rf_volume_decode(buffer, &known->id, 0, &desc) == RF_RECORD_OK)
		return 1;
	n = pread(fd, buffer, RF_STRIDE_MIN, (off_t)(base + rf_geo_mailbox(known, 1)));
	if (n < 0)
		return -errno;
	return n > 0 && rf_mailbox_decode(buffer, &known->id, 1, &box) == RF_RECORD_OK;
}

static int unreadable(const char *path, int error, struct rf_area_message *m)
{
	return rf_area_refuse(m, -error, "%s: cannot be read: %s", path, rf_error_text(error));
}

static int no_super(int fd, uint8_t *buffer, const char *path, const struct rf_super *known,
		    uint64_t was, enum rf_record_verdict first, struct rf_area_message *m)
{
	int left = first != RF_RECORD_BAD_MAGIC ? 1 : 0;

	if (known && !left)
		left = holds_records(fd, buffer, known, was);
	if (left < 0)
		return unreadable(path, -left, m);
	if (left)
		return rf_area_refuse(
			m, -EBADMSG, "%s: its superblock is damaged; see `ringfence verify %s`",
			path, path);
	if (!known)
		return rf_area_refuse(
			m, -ENOMEDIUM,
			"%s: no ringfence area here (wrong device, or not formatted); see "
			"`ringfence verify %s`",
			path, path);
	return rf_area_refuse(
		m, -ENOMEDIUM,
		"%s: blank: no ringfence area here. A new device in the place of a quorum "
		"disk is filled by `ringfence repair --replace %s` and the other disks",
		path, path);
}

/* Where the area of another disk ends, or the device. */
static enum rf_record_verdict find_copy(int fd, uint8_t *buffer, const struct rf_super *known,
					struct rf_super *s, uint64_t *base, int *error)
{
	enum rf_record_verdict v = RF_RECORD_BAD_MAGIC;
	uint64_t size = rf_device_bytes(fd);

	if (known && known->place != RF_PLACE_END)
		v = try_copy(fd, buffer, rf_geo_copy(known), s, base, error);
	for (uint32_t stride = RF_STRIDE_MIN; v && stride <= RF_STRIDE_MAX; stride *= 2) {
		if (size < 2 * stride)
			break;
		v = try_copy(fd, buffer, size / stride * stride - stride, s, base, error);
		if (v == RF_RECORD_OK && s->id.stride_bytes != stride)
			v = RF_RECORD_MISPLACED;
	}
	return v;
}

int rf_super_find(int fd, const char *path, const struct rf_super *known, uint64_t was,
		  struct rf_super *s, uint64_t *base, struct rf_area_message *m)
{
	uint8_t *buffer = aligned_alloc(RF_STRIDE_MIN, RF_STRIDE_MIN);
	enum rf_record_verdict first, v;
	int error = 0, rc = 0;

	if (!buffer)
		return rf_area_refuse(m, -ENOMEM, "%s: out of memory", path);
	v = first = rf_super_try(fd, buffer, was, s, &error);
	*base = was;
	if (v && was) {
		*base = 0;
		v = rf_super_try(fd, buffer, 0, s, &error);
	}
	if (v)
		v = find_copy(fd, buffer, known, s, base, &error);
	if (v && !known)
		v = search_copy(fd, s, base, &error);
	if (v && (!known || known->place == RF_PLACE_END) &&
	    rf_super_former(fd, FORMER_READS, s, base, &error))
		v = RF_RECORD_OK;
	if (v != RF_RECORD_OK && error) /* unreadable is not empty */
		rc = unreadable(path, error, m);
	else if (v != RF_RECORD_OK)
		rc = no_super(fd, buffer, path, known, was, first, m);
	free(buffer);
	return rc;
}
