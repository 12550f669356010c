/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Searches one device for a quorum area. locate.h lists the steps. */
#include "locate.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "grown_device.h"

/*
 * A scan for superblocks reads this many bytes at each end of the device. Few quorum areas are
 * larger.
 */
#define SCAN_BYTES (64ull << 20)
#define SCAN_CHUNK_BYTES (1u << 20)
/* A scan stops after this many failed reads, because each can take a full device timeout. */
#define BAD_READS_MAX 4u

struct area_search {
	const struct rf_blockdev *dev;
	struct rf_location *result;
	/*
	 * The first superblock that was valid but at an unlikely position for a quorum area.
	 * Diagnostic commands (RF_LOCATE_INSPECT) use it if the search finds no other
	 * superblock.
	 */
	struct rf_location last_resort;
	int error; /* The negative errno of the first failed read, or 0. */
};

/*
 * Read a possible superblock at byte `at`. Return false if the read failed or the offset is
 * beyond the end of the device.
 */
static bool read_candidate(struct area_search *s, void *record, uint64_t at)
{
	ssize_t n = rf_blockdev_read(s->dev, record, RF_RECORD_BYTES, at);

	if (n < 0 && !s->error)
		s->error = (int)n;
	return n == RF_RECORD_BYTES;
}

static bool has_unknown_features(const struct rf_disk_superblock *sb)
{
	struct rf_area_id id = {.nodes = 0};

	memcpy(id.cluster, sb->h.cluster, RF_UUID_BYTES);
	memcpy(id.area, sb->h.area, RF_UUID_BYTES);
	return rf_record_check(sb, &id, RF_KIND_SUPERBLOCK, 0, 0) == RF_RECORD_OK &&
	       rf_get64(sb->incompat) & ~RF_INCOMPAT_KNOWN;
}

/*
 * Decode the data that was read at byte `at` as a superblock. The status in the result is one
 * of: no superblock, valid primary, valid backup, corrupt or unsupported.
 */
static struct rf_location classify_candidate(const void *record, uint64_t at)
{
	const struct rf_disk_superblock *sb = record;
	const bool is_backup = rf_get32(sb->h.part) != 0;
	struct rf_location loc = {.status = RF_LOCATE_NONE, .verdict_offset = at};

	/*
	 * Ignore data that is not a ringfence superblock. The exception is byte 0, where a
	 * superblock is the only valid ringfence record, so another record type there is
	 * reported as corruption.
	 */
	if (rf_get32(sb->h.magic) != RF_DISK_MAGIC ||
	    (at && rf_get16(sb->h.kind) != RF_KIND_SUPERBLOCK))
		return loc;
	loc.verdict = rf_super_decode(record, &loc.super);
	if (loc.verdict == RF_RECORD_OK && is_backup && rf_geo_backup_super(&loc.super) > at)
		loc.verdict = RF_RECORD_MISPLACED;
	if (loc.verdict != RF_RECORD_OK) {
		loc.status =
			has_unknown_features(sb) ? RF_LOCATE_UNSUPPORTED : RF_LOCATE_CORRUPT;
		return loc;
	}
	loc.status = is_backup ? RF_LOCATE_BACKUP : RF_LOCATE_PRIMARY;
	loc.offset = is_backup ? at - rf_geo_backup_super(&loc.super) : at;
	return loc;
}

static struct rf_location load_candidate(struct area_search *s, uint64_t at)
{
	uint8_t record[RF_RECORD_BYTES];

	return read_candidate(s, record, at) ? classify_candidate(record, at)
					     : (struct rf_location){.status = RF_LOCATE_NONE};
}

/*
 * Record a possible superblock as the search result, and return true if the search should stop.
 * The search stops at a valid superblock, and also at a superblock with unknown feature bits.
 * Continuing could find an older copy of that superblock without these bits, and this release
 * would then use a quorum area that it does not support.
 */
static bool accept_candidate(struct area_search *s, const struct rf_location *loc)
{
	bool is_final = rf_location_is_valid(loc) || loc->status == RF_LOCATE_UNSUPPORTED;

	if (is_final || s->result->status == RF_LOCATE_NONE)
		*s->result = *loc;
	return is_final;
}

static bool try_offset(struct area_search *s, uint64_t at)
{
	const struct rf_location loc = load_candidate(s, at);

	return accept_candidate(s, &loc);
}

/*
 * Return the byte offset at which `ringfence format` would place a quorum area on this device
 * today. `known` is a superblock that gives the area's size and position (start or end).
 */
static uint64_t expected_offset(const struct area_search *s, const struct rf_super *known)
{
	uint64_t strides = s->dev->size_bytes / known->id.stride_bytes;

	return known->place == RF_PLACE_END && strides > known->area_strides
		       ? (strides - known->area_strides) * known->id.stride_bytes
		       : 0;
}

static bool try_last_stride(struct area_search *s)
{
	const uint64_t size = s->dev->size_bytes;

	for (uint64_t stride = RF_STRIDE_MIN; stride <= RF_STRIDE_MAX; stride *= 2)
		if (size >= 2 * stride && try_offset(s, size / stride * stride - stride))
			return true;
	return false;
}

static bool try_fixed_places(struct area_search *s, const struct rf_locate_hints *hints)
{
	const struct rf_super *known = hints->known;
	const uint64_t last = hints->last_offset;

	if (last && (try_offset(s, last) ||
		     (known && try_offset(s, last + rf_geo_backup_super(known)))))
		return true;
	if (try_offset(s, 0))
		return true;
	if (known && known->place != RF_PLACE_END && try_offset(s, rf_geo_backup_super(known)))
		return true;
	if (try_last_stride(s))
		return true;
	return known && known->place == RF_PLACE_END &&
	       try_offset(s, expected_offset(s, known));
}

static bool try_former_ends(struct area_search *s, enum rf_locate_effort effort)
{
	const unsigned max_reads = effort == RF_LOCATE_NO_GUESS  ? 0
				   : effort == RF_LOCATE_QUICK   ? 256
				   : effort == RF_LOCATE_INSPECT ? 16384
								 : 4096;
	uint64_t at;
	int rc = rf_grown_find_superblock(s->dev, max_reads, &at);

	if (rc < 0 && !s->error)
		s->error = rc;
	return rc > 0 && try_offset(s, at);
}

/*
 * Return true if a superblock that a scan found is likely to belong to the device's real quorum
 * area. A scan also reads user data, which can contain images of areas and abandoned areas. The
 * superblock is therefore accepted only if its area starts or ends at a position that ringfence
 * itself would have chosen.
 */
static bool is_plausible_in_scan(const struct area_search *s, const struct rf_location *loc)
{
	const struct rf_super *super = &loc->super;

	if (loc->offset != super->area_offset_bytes)
		return false;
	if (loc->status == RF_LOCATE_BACKUP && (!loc->offset || super->changes))
		return true;
	return super->place == RF_PLACE_END && loc->offset == expected_offset(s, super);
}

/*
 * Return true if a superblock that failed validation was read from the offset that its own
 * fields specify. This distinguishes a corrupt real superblock from a copy in user data, such
 * as a disk image, which is at a different offset.
 */
static bool is_at_own_offset(const struct rf_disk_superblock *sb, uint64_t at)
{
	const uint64_t backup = (rf_get64(sb->area_strides) - 1) * rf_get32(sb->stride_bytes);

	return at == rf_get64(sb->area_offset_bytes) + (rf_get32(sb->h.part) ? backup : 0);
}

static bool scan_record(struct area_search *s, const uint8_t *record, uint64_t at)
{
	const struct rf_location loc = classify_candidate(record, at);

	if (loc.status == RF_LOCATE_UNSUPPORTED &&
	    !is_at_own_offset((const void *)record, at)) {
		if (s->result->status == RF_LOCATE_NONE)
			*s->result = loc;
		return false;
	}
	if (!rf_location_is_valid(&loc) || is_plausible_in_scan(s, &loc))
		return accept_candidate(s, &loc);
	if (s->last_resort.status == RF_LOCATE_NONE)
		s->last_resort = loc;
	return false;
}

/*
 * Scan one chunk of the device for a superblock, and return true if the search should stop. If
 * reading the whole chunk fails, read each possible superblock position separately.
 */
static bool scan_chunk(struct area_search *s, uint8_t *chunk, uint64_t at, unsigned *bad_reads)
{
	const ssize_t n = rf_blockdev_read(s->dev, chunk, SCAN_CHUNK_BYTES, at);
	const uint64_t left = s->dev->size_bytes - at;
	const size_t bytes = n >= 0                    ? (size_t)n
			     : left < SCAN_CHUNK_BYTES ? left
						       : SCAN_CHUNK_BYTES;

	for (size_t i = 0; i + RF_RECORD_BYTES <= bytes && *bad_reads < BAD_READS_MAX;
	     i += RF_STRIDE_MIN) {
		if (n < 0 && !read_candidate(s, chunk + i, at + i))
			++*bad_reads;
		else if (scan_record(s, chunk + i, at + i))
			return true;
	}
	return false;
}

static bool scan_range(struct area_search *s, uint64_t from, uint64_t to)
{
	uint8_t *chunk = aligned_alloc(RF_STRIDE_MAX, SCAN_CHUNK_BYTES);
	unsigned bad_reads = 0;
	bool found = false;

	if (!chunk) {
		s->error = -ENOMEM;
		return false;
	}
	for (uint64_t at = from;
	     at < to && at < s->dev->size_bytes && !found && bad_reads < BAD_READS_MAX;
	     at += SCAN_CHUNK_BYTES)
		found = scan_chunk(s, chunk, at, &bad_reads);
	free(chunk);
	return found;
}

static bool scan_device_end(struct area_search *s)
{
	const uint64_t size = s->dev->size_bytes;
	const uint64_t from = size > 2 * SCAN_BYTES ? size - SCAN_BYTES : SCAN_BYTES;

	return scan_range(s, from / RF_STRIDE_MAX * RF_STRIDE_MAX, size);
}

/*
 * Return true if either of the first two record positions (strides) on the device holds a
 * ringfence record or cannot be read.
 */
static bool may_start_with_area(struct area_search *s)
{
	uint8_t record[RF_RECORD_BYTES] = {0};
	const struct rf_disk_header *h = (const void *)record;

	for (uint32_t at = 0; at <= RF_STRIDE_MAX; at = at ? 2 * at : RF_STRIDE_MIN)
		if (read_candidate(s, record, at) ? rf_get32(h->magic) == RF_DISK_MAGIC
						  : s->error != 0)
			return true;
	return false;
}

static bool search_other_places(struct area_search *s, const struct rf_locate_hints *hints)
{
	const bool may_scan = !hints->known && (hints->effort == RF_LOCATE_NORMAL ||
						hints->effort == RF_LOCATE_INSPECT);
	const bool scan_first = may_scan && may_start_with_area(s);

	if (scan_first && scan_range(s, 0, SCAN_BYTES))
		return true;
	if ((!hints->known || hints->known->place == RF_PLACE_END) &&
	    try_former_ends(s, hints->effort))
		return true;
	if (may_scan && ((!scan_first && scan_range(s, 0, SCAN_BYTES)) || scan_device_end(s)))
		return true;
	return hints->effort == RF_LOCATE_INSPECT && accept_candidate(s, &s->last_resort);
}

static void prefer_primary(struct area_search *s)
{
	const struct rf_location loc = load_candidate(s, s->result->offset);

	if (loc.status == RF_LOCATE_UNSUPPORTED ||
	    (loc.status == RF_LOCATE_PRIMARY &&
	     rf_uuid_equal(loc.super.id.area, s->result->super.id.area)))
		*s->result = loc;
}

/*
 * Return true if the device holds a valid volume descriptor or mailbox record of the quorum
 * area that `known` describes. This distinguishes a quorum disk that lost both superblocks from
 * a blank replacement disk.
 */
static bool has_other_records(struct area_search *s, const struct rf_super *known,
			      uint64_t offset)
{
	uint8_t record[RF_RECORD_BYTES];
	struct rf_volume_desc desc;
	struct rf_mailbox box;

	return (read_candidate(s, record, offset + rf_geo_volume(known, 0)) &&
		rf_volume_decode(record, &known->id, 0, &desc) == RF_RECORD_OK) ||
	       (read_candidate(s, record, offset + rf_geo_mailbox(known, 1)) &&
		rf_mailbox_decode(record, &known->id, 1, &box) == RF_RECORD_OK);
}

int rf_locate_area(const struct rf_blockdev *dev, const struct rf_locate_hints *hints,
		   struct rf_location *loc)
{
	struct area_search s = {.dev = dev, .result = loc};

	*loc = (struct rf_location){.status = RF_LOCATE_NONE};
	if (try_fixed_places(&s, hints) || search_other_places(&s, hints)) {
		if (loc->status == RF_LOCATE_BACKUP)
			prefer_primary(&s);
		return 0;
	}
	if (loc->status == RF_LOCATE_NONE && hints->known && !s.error) {
		uint64_t offset = hints->last_offset ? hints->last_offset
						     : expected_offset(&s, hints->known);

		if (has_other_records(&s, hints->known, offset))
			*loc = (struct rf_location){.status = RF_LOCATE_CORRUPT,
						    .verdict = RF_RECORD_BAD_MAGIC,
						    .verdict_offset = offset};
	}
	return s.error;
}

static bool try_named_offset(struct area_search *s, const struct rf_change_location *where,
			     uint64_t offset)
{
	for (unsigned part = 0; part < 2; part++) {
		const struct rf_location loc =
			load_candidate(s, offset + part * where->copy_bytes);

		if (loc.status == RF_LOCATE_UNSUPPORTED)
			return false;
		if (rf_location_is_valid(&loc) &&
		    rf_uuid_equal(loc.super.id.area, where->area) && loc.offset == offset &&
		    loc.super.area_offset_bytes == offset)
			return accept_candidate(s, &loc);
	}
	return false;
}

int rf_locate_named_area(const struct rf_blockdev *dev, const struct rf_change_location *where,
			 struct rf_location *loc)
{
	struct area_search s = {.dev = dev, .result = loc};

	*loc = (struct rf_location){.status = RF_LOCATE_NONE};
	for (uint32_t d = 0; d < RF_DISKS_MAX; d++)
		if (where->offset_bytes[d] &&
		    try_named_offset(&s, where, where->offset_bytes[d]))
			return 0;
	/* `ringfence repair --replace` puts the area at the start of the new disk. */
	return try_named_offset(&s, where, 0) ? 0 : s.error;
}

bool rf_locate_confirm_area(int fd, const struct rf_change_location *where,
			    struct rf_super *super, uint64_t *offset)
{
	struct rf_blockdev dev;
	struct rf_location loc;

	if (rf_blockdev_init(&dev, fd) != 0 || rf_locate_named_area(&dev, where, &loc) != 0 ||
	    !rf_location_is_valid(&loc))
		return false;
	*super = loc.super;
	*offset = loc.offset;
	return true;
}

unsigned rf_locate_find_misfits(const struct rf_blockdev *dev, const struct rf_super *super,
				uint64_t offset)
{
	const uint64_t area_bytes = super->area_strides * super->id.stride_bytes;
	/*
	 * An NBD export of a quorum area contains only the area, so the area starts at byte 0.
	 * After `ringfence change`, the superblock may record a nonzero offset, which refers to
	 * the underlying device.
	 */
	const bool is_export = super->changes && !offset && dev->size_bytes == area_bytes;

	return (offset != super->area_offset_bytes && !is_export ? RF_MISFIT_OFFSET : 0) |
	       (dev->sector_bytes > super->sector_bytes ? RF_MISFIT_SECTOR : 0) |
	       (dev->size_bytes < offset + area_bytes ? RF_MISFIT_SIZE : 0);
}
