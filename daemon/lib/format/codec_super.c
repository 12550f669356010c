/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Encodes, decodes and validates the superblock of a quorum area. */
#include "codec_bytes.h"
#include "fields.h"
#include "timing.h"

static bool is_power_of_two_in_range(uint32_t v, uint32_t min, uint32_t max)
{
	return v >= min && v <= max && !(v & (v - 1));
}

static bool is_pool_geometry_valid(const struct rf_super *s)
{
	if (!(s->incompat & RF_INCOMPAT_POOL))
		return !s->lock_buckets && !(s->incompat & RF_INCOMPAT_POOL_CHANGED);
	return s->volumes == s->id.nodes && s->lock_buckets >= 1 &&
	       s->lock_buckets <= RF_LOCK_BUCKETS_MAX;
}

static bool is_geometry_valid(const struct rf_super *s)
{
	const struct rf_area_id *id = &s->id;

	if (!is_power_of_two_in_range(id->stride_bytes, RF_STRIDE_MIN, RF_STRIDE_MAX) ||
	    !is_power_of_two_in_range(s->sector_bytes, RF_RECORD_BYTES, id->stride_bytes))
		return false;
	if (id->nodes < 1 || id->nodes > RF_NODES_MAX || s->volumes < 1 ||
	    s->volumes > RF_VOLUMES_MAX || !is_pool_geometry_valid(s))
		return false;
	return s->history >= RF_HISTORY_MIN && s->history <= RF_HISTORY_MAX &&
	       s->state_strides >= 1 && s->state_strides <= RF_STATE_STRIDES_MAX &&
	       s->state_strides * id->stride_bytes >= RF_RECORD_BYTES + RF_STATE_PAYLOAD_MIN;
}

/*
 * Returns true if the size and offset of the area are consistent. Check is_geometry_valid()
 * first, so that the multiplication cannot overflow.
 */
static bool is_extent_valid(const struct rf_super *s)
{
	uint64_t area_bytes = s->area_strides * s->id.stride_bytes;

	return s->area_strides == rf_geo_strides(s) &&
	       s->area_offset_bytes % s->id.stride_bytes == 0 &&
	       s->area_offset_bytes <= INT64_MAX - area_bytes;
}

static bool is_disk_count_valid(const struct rf_super *s)
{
	return (s->disk_count == 1 || s->disk_count == 3 || s->disk_count == 5) &&
	       s->disk_index < s->disk_count;
}

static bool is_placement_valid(const struct rf_super *s)
{
	return s->place == RF_PLACE_START || s->place == RF_PLACE_END ||
	       s->place == RF_PLACE_WHOLE;
}

/*
 * Returns true if the quorum rule is known, at least one node votes, and every voter is a node
 * of the area.
 */
static bool is_quorum_rule_valid(const struct rf_super *s)
{
	return (s->quorum == RF_QUORUM_MAJORITY || s->quorum == RF_QUORUM_SURVIVORS) &&
	       !is_all_zero(s->voters, sizeof(s->voters)) &&
	       is_bitmap_valid(s->voters, s->id.nodes, RF_NODES_MAX);
}

static bool is_superblock_valid(const struct rf_super *s)
{
	return is_geometry_valid(s) && is_extent_valid(s) && is_disk_count_valid(s) &&
	       is_placement_valid(s) && is_quorum_rule_valid(s) &&
	       rf_timing_check(&s->timing, 0) == RF_TIMING_OK;
}

void rf_super_encode(void *record, const struct rf_super *in, uint32_t part)
{
	rf_assert(is_geometry_valid(in) && is_extent_valid(in));
	rf_assert(is_disk_count_valid(in) && is_placement_valid(in) &&
		  is_quorum_rule_valid(in));
	rf_assert(rf_timing_check(&in->timing, 0) == RF_TIMING_OK);
	rf_record_begin(record, &in->id,
			(struct rf_record_id){.kind = RF_KIND_SUPERBLOCK, .part = part},
			in->seq);
	rf_fields_encode(rf_fields(RF_KIND_SUPERBLOCK), record, in);
	rf_record_set_crc(record);
}

/*
 * This function accepts both the primary and the backup superblock. To distinguish them, the
 * caller can read the copy number (`part`) in the record header.
 */
enum rf_record_verdict rf_super_decode(const void *record, struct rf_super *out)
{
	const struct rf_disk_header *h = record;
	struct rf_super s = {.seq = rf_get64(h->seq)};
	bool is_valid = rf_fields_decode(rf_fields(RF_KIND_SUPERBLOCK), record, &s);
	enum rf_record_verdict verdict;

	memcpy(s.id.cluster, h->cluster, RF_UUID_BYTES);
	memcpy(s.id.area, h->area, RF_UUID_BYTES);
	verdict = rf_record_check(record, &s.id, RF_KIND_SUPERBLOCK, 0, 0);
	if (verdict != RF_RECORD_OK)
		return verdict;
	if (rf_get32(h->part) > 1)
		return RF_RECORD_MISPLACED;
	if (!is_valid || rf_get32(h->zero) || s.incompat & ~RF_INCOMPAT_KNOWN ||
	    !is_superblock_valid(&s))
		return RF_RECORD_BAD_VERSION;
	rf_assert(rf_geo_payload_bytes(&s) >= RF_STATE_PAYLOAD_MIN);
	*out = s;
	return RF_RECORD_OK;
}
