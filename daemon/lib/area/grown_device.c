/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finds a quorum area at the former end of a device that has grown. */
#include <errno.h>
#include <inttypes.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/lib/format/bytes.h"
#include "daemon/lib/format/codec.h"
#include "daemon/lib/sys/clock.h"
#include "grown_device.h"

/*
 * This file parses the size of a filesystem itself. libblkid reports the size (FSLASTBLOCK)
 * only from version 2.39 on, and some hosts have older versions.
 */
#define DATA_HEAD_BYTES 4096u

/* These offsets are from struct ext4_super_block in the kernel's fs/ext4/ext4.h. */
#define EXT_AT 1024
#define EXT_BLOCKS 0x4
#define EXT_LOG_BLOCK 0x18
#define EXT_MAGIC_AT 0x38
#define EXT_MAGIC 0xef53
#define EXT_INCOMPAT 0x60
#define EXT_INCOMPAT_64BIT 0x80u
#define EXT_BLOCKS_HIGH 0x150

/*
 * These offsets are from struct xfs_dsb in the kernel's fs/xfs/libxfs/xfs_format.h. The fields
 * are big-endian.
 */
#define XFS_BLOCK_BYTES 4
#define XFS_BLOCKS 8

/*
 * These offsets are from lib/format_text/layout.h in LVM2. A label in one of the first sectors
 * gives the offset of the physical volume header within that sector. The header starts with a
 * 32-byte ID, followed by the size.
 */
#define LVM_SECTORS 4
#define LVM_HEADER 20
#define LVM_TYPE 24
#define LVM_ID_BYTES 32

static uint64_t blocks_to_bytes(uint64_t blocks, uint64_t block_bytes)
{
	return block_bytes && blocks <= INT64_MAX / block_bytes ? blocks * block_bytes : 0;
}

static uint64_t parse_ext_end(const uint8_t *s)
{
	uint64_t blocks = rf_little_endian(s + EXT_BLOCKS, 4);
	uint64_t log = rf_little_endian(s + EXT_LOG_BLOCK, 4);

	if (rf_little_endian(s + EXT_MAGIC_AT, 2) != EXT_MAGIC || log > 6)
		return 0;
	if (rf_little_endian(s + EXT_INCOMPAT, 4) & EXT_INCOMPAT_64BIT)
		blocks |= rf_little_endian(s + EXT_BLOCKS_HIGH, 4) << 32;
	return blocks_to_bytes(blocks, 1024ull << log);
}

static uint64_t parse_lvm_end(const uint8_t *label)
{
	uint64_t header = rf_little_endian(label + LVM_HEADER, 4);

	if (memcmp(label, "LABELONE", 8) || memcmp(label + LVM_TYPE, "LVM2 001", 8) ||
	    header > 512 - LVM_ID_BYTES - 8)
		return 0;
	return rf_little_endian(label + header + LVM_ID_BYTES, 8);
}

/*
 * Return the size in bytes that an ext or XFS superblock or an LVM label records, or 0 if none
 * is found. `head` holds the first bytes of the device.
 */
static uint64_t parse_data_end(const uint8_t *head)
{
	uint64_t end = parse_ext_end(head + EXT_AT);

	if (!end && !memcmp(head, "XFSB", 4))
		end = blocks_to_bytes(rf_big_endian(head + XFS_BLOCKS, 8),
				      rf_big_endian(head + XFS_BLOCK_BYTES, 4));
	for (unsigned sector = 0; sector < LVM_SECTORS && !end; sector++)
		end = parse_lvm_end(head + sector * 512);
	return end <= INT64_MAX ? end : 0;
}

#define GIB (1ull << 30)

/*
 * Devices are often slightly smaller than a round size, so the search for the former end of a
 * device also subtracts each of these amounts from every round size. An LVM volume that takes
 * all free space lacks one 4 MiB extent for metadata. A partition starts at 1 MiB and may leave
 * another 1 MiB for the backup partition table.
 */
static const uint64_t less_bytes[] = {0, 1ull << 20, 2ull << 20, 4ull << 20};

/*
 * Advances to the next guess at the size that a device had before it grew. Returns false if no
 * guess is left. Multiples of large powers of two are tried first, and each size is tried once.
 * For a 7 GiB device, the order is 4 GiB, then 2 and 6 GiB, then 1, 3 and 5 GiB, and so on.
 */
static bool next_round_size(struct rf_former_end *e)
{
	if (!e->unit_bytes) {
		for (e->unit_bytes = RF_FORMER_END_ALIGN; e->unit_bytes <= e->size_bytes / 2;)
			e->unit_bytes *= 2;
		e->round_bytes = e->unit_bytes;
	} else {
		e->round_bytes += 2 * e->unit_bytes;
	}
	while (e->round_bytes >= e->size_bytes) {
		if (e->unit_bytes == RF_FORMER_END_ALIGN)
			return false;
		e->unit_bytes /= 2;
		e->round_bytes = e->unit_bytes;
	}
	return true;
}

bool rf_former_end_next(struct rf_former_end *e)
{
	const unsigned variants =
		e->unit_bytes >= GIB ? sizeof(less_bytes) / sizeof(less_bytes[0]) : 1;

	if (e->size_bytes > INT64_MAX || e->size_bytes <= RF_FORMER_END_ALIGN)
		return false;
	if (e->round_bytes && e->less + 1 < variants) {
		e->less++;
	} else {
		e->less = 0;
		if (!next_round_size(e))
			return false;
	}
	e->at_bytes = e->round_bytes - less_bytes[e->less];
	return true;
}

/* The time limit for the whole search, which matters on a slow device. */
#define SEARCH_TIMEOUT_MS 10000
/*
 * The search stops after this many failed reads, because each can take a full device timeout.
 */
#define BAD_READS_MAX 4u
#define CHUNK_BYTES (1u << 20)
#define SAVED_OFFSETS_MAX 16u
#define READS_AFTER_MATCH 256u

/*
 * The number of bytes to search for the quorum area after the end of a filesystem. A filesystem
 * can end up to 16 MiB early, because mke2fs and mkfs.xfs omit a last block group or allocation
 * group that would be too small.
 */
#define AFTER_DATA_BYTES (32u << 20)

const char *rf_grown_offsets_file = "/var/lib/ringfence/places";

struct grown_search {
	const struct rf_blockdev *dev;
	uint8_t *buffer; /* A read buffer of CHUNK_BYTES bytes. */
	/*
	 * The device offset of the superblock that the search has selected so far. If there are
	 * several quorum areas, the one nearest to the end of the device is selected.
	 */
	uint64_t found_at;
	/* The end offset of the area at found_at, or 0 if no area was found. */
	uint64_t area_end;
	int64_t deadline_ms;
	unsigned bad_reads;
	int error; /* The negative errno of the last failed read, or 0. */
};

/* Return the number of bytes read into the buffer, or 0 after an error. */
static size_t fill_search_buffer(struct grown_search *s, size_t bytes, uint64_t at)
{
	ssize_t n = rf_blockdev_read(s->dev, s->buffer, bytes, at);

	if (n >= 0)
		return (size_t)n;
	s->error = (int)n;
	s->bad_reads++;
	return 0;
}

static bool is_search_exhausted(const struct grown_search *s)
{
	return s->bad_reads >= BAD_READS_MAX || rf_boot_ms() > s->deadline_ms;
}

/*
 * Select `record` as the search result if it meets these conditions:
 * - It is a valid superblock of a quorum area that was formatted at the end of a device.
 * - It was read from the offset that its own fields specify.
 * - Its area is nearer to the end of the device than any area found so far.
 */
static void consider_record(struct grown_search *s, const uint8_t *record, uint64_t at)
{
	struct rf_super super;
	uint64_t backup, end;

	if (rf_super_decode(record, &super) != RF_RECORD_OK || super.place != RF_PLACE_END)
		return;
	backup = super.area_offset_bytes + rf_geo_backup_super(&super);
	end = backup + super.id.stride_bytes;
	if ((at != backup && at != super.area_offset_bytes) || end <= s->area_end ||
	    end > s->dev->size_bytes)
		return;
	s->area_end = end;
	s->found_at = at;
}

static void search_after_data(struct grown_search *s)
{
	const uint64_t size = s->dev->size_bytes;
	uint64_t from, to, at;

	if (fill_search_buffer(s, DATA_HEAD_BYTES, 0) != DATA_HEAD_BYTES)
		return;
	from = parse_data_end(s->buffer) / RF_STRIDE_MIN * RF_STRIDE_MIN;
	if (!from || from >= size)
		return;
	to = size - from > AFTER_DATA_BYTES ? from + AFTER_DATA_BYTES : size;
	for (at = from; at < to && !s->area_end && !is_search_exhausted(s); at += CHUNK_BYTES) {
		size_t n = fill_search_buffer(s, to - at < CHUNK_BYTES ? to - at : CHUNK_BYTES,
					      at);

		for (size_t i = 0; i + RF_RECORD_BYTES <= n && !s->area_end; i += RF_STRIDE_MIN)
			consider_record(s, s->buffer + i, at + i);
	}
}

static unsigned load_saved_offsets(uint64_t offsets[SAVED_OFFSETS_MAX])
{
	FILE *f = fopen(rf_grown_offsets_file, "re");
	unsigned n = 0;

	while (f && n < SAVED_OFFSETS_MAX && fscanf(f, "%" SCNu64, &offsets[n]) == 1)
		n++;
	if (f)
		fclose(f);
	return n;
}

/*
 * The file of saved area offsets lists the newest offset first. If the file is full, the oldest
 * offset is dropped.
 */
void rf_grown_save_offset(uint64_t offset)
{
	uint64_t offsets[SAVED_OFFSETS_MAX];
	unsigned n = load_saved_offsets(offsets);
	FILE *f;

	for (unsigned i = 0; i < n; i++)
		if (offsets[i] == offset)
			return;
	f = fopen(rf_grown_offsets_file, "we");
	/*
	 * A failure to save the disk offset of the quorum area is not fatal. If the device
	 * grows, the area can still be searched for at the end of the filesystem and at likely
	 * former device sizes.
	 */
	if (!f)
		return;
	fprintf(f, "%" PRIu64 "\n", offset);
	for (unsigned i = 0; i < n && i < SAVED_OFFSETS_MAX - 1; i++)
		fprintf(f, "%" PRIu64 "\n", offsets[i]);
	fclose(f);
}

static void search_saved_offsets(struct grown_search *s)
{
	uint64_t offsets[SAVED_OFFSETS_MAX];
	unsigned n = load_saved_offsets(offsets);

	for (unsigned i = 0; i < n && !is_search_exhausted(s); i++)
		if (offsets[i] < s->dev->size_bytes && !(offsets[i] % RF_STRIDE_MIN) &&
		    fill_search_buffer(s, RF_STRIDE_MIN, offsets[i]) >= RF_RECORD_BYTES)
			consider_record(s, s->buffer, offsets[i]);
}

static void search_round_sizes(struct grown_search *s, unsigned reads)
{
	struct rf_former_end e = {.size_bytes = s->dev->size_bytes};

	for (; reads && !is_search_exhausted(s) && rf_former_end_next(&e); reads--) {
		const uint64_t from = e.at_bytes - RF_STRIDE_MAX;

		if (e.at_bytes <= s->area_end ||
		    fill_search_buffer(s, RF_STRIDE_MAX, from) != RF_STRIDE_MAX)
			continue;
		for (uint32_t i = 0; i < RF_STRIDE_MAX; i += RF_STRIDE_MIN)
			consider_record(s, s->buffer + i, from + i);
	}
}

int rf_grown_find_superblock(const struct rf_blockdev *dev, unsigned max_reads, uint64_t *at)
{
	struct grown_search s = {.dev = dev,
				 .buffer = aligned_alloc(RF_STRIDE_MIN, CHUNK_BYTES),
				 .deadline_ms = rf_boot_ms() + SEARCH_TIMEOUT_MS};

	if (!s.buffer)
		return -ENOMEM;
	search_after_data(&s);
	search_saved_offsets(&s);
	/*
	 * If a quorum area was already found, limit the number of further reads. Their only
	 * purpose is to detect another area that is nearer to the end of the device.
	 */
	if (s.area_end && max_reads > READS_AFTER_MATCH)
		max_reads = READS_AFTER_MATCH;
	search_round_sizes(&s, max_reads);
	free(s.buffer);
	*at = s.found_at;
	return s.area_end ? 1 : s.error;
}
