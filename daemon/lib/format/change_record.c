/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Encodes and decodes the on-disk records that `ringfence change` writes when it migrates a
 * cluster to a new quorum area. See change_record.h.
 */
#include "change_record.h"
#include "codec_bytes.h"
#include "utf8.h"

#include <string.h>

uint64_t rf_uuid_short(const uint8_t *uuid)
{
	__le64 first;

	memcpy(&first, uuid, sizeof(first));
	return rf_get64(first) | 1;
}

void rf_ballot_freeze(void *record, const uint8_t *new_area)
{
	struct rf_disk_ballot *b = record;

	b->h.version = put16(RF_SEAL_VERSION);
	memcpy(b->successor, new_area, RF_UUID_BYTES);
	rf_record_set_crc(b);
}

const uint8_t *rf_ballot_decode_frozen(const void *record, const struct rf_area_id *id,
				       uint32_t volume, uint32_t node, struct rf_ballot *out)
{
	const struct rf_disk_ballot *frozen = record;
	struct rf_disk_ballot plain;

	if (rf_get16(frozen->h.version) != RF_SEAL_VERSION ||
	    rf_get32(frozen->crc) != rf_crc32c(frozen, RF_CRC_OFFSET) ||
	    is_all_zero(frozen->successor, RF_UUID_BYTES))
		return NULL;
	plain = *frozen;
	plain.h.version = put16(RF_FORMAT_VERSION);
	rf_record_set_crc(&plain);
	return rf_ballot_decode(&plain, id, volume, node, out) == RF_RECORD_OK
		       ? frozen->successor
		       : NULL;
}

const uint8_t *rf_region_find_freeze(const void *region, const struct rf_area_id *id,
				     uint32_t volume)
{
	const uint8_t *new_area = NULL;
	struct rf_ballot b;

	for (uint32_t n = 1; n <= id->nodes && !new_area; n++)
		new_area = rf_ballot_decode_frozen(
			(const char *)region + (size_t)n * id->stride_bytes, id, volume, n, &b);
	return new_area;
}

static void encode_location(struct rf_disk_site *to, void *paths,
			    const struct rf_change_location *location)
{
	memcpy(to->area, location->area, RF_UUID_BYTES);
	to->copy_bytes = put64(location->copy_bytes);
	memcpy(paths, location->path, sizeof(location->path));
	for (uint32_t d = 0; d < RF_DISKS_MAX; d++)
		to->offset_bytes[d] = put64(location->offset_bytes[d]);
}

void rf_change_record_encode(void *device_header, const struct rf_change_record *in)
{
	struct rf_disk_anchor *a = device_header;
	struct rf_disk_notice *n = &a->notice;

	*n = (struct rf_disk_notice){.h = {.magic = put32(RF_DISK_MAGIC),
					   .version = put16(RF_FORMAT_VERSION),
					   .kind = put16(RF_KIND_NOTICE),
					   .seq = put64(in->seq)},
				     .stage = put32(in->stage),
				     .settle_ms = put32(in->settle_ms),
				     .command = put64(in->command)};
	memcpy(n->h.cluster, in->id.cluster, RF_UUID_BYTES);
	memcpy(n->h.area, in->id.area, RF_UUID_BYTES);
	memcpy(n->host, in->host, sizeof(n->host));
	encode_location(&n->from, a->path[0], &in->from);
	encode_location(&n->to, a->path[1], &in->to);
	rf_record_set_crc(n);
}

static bool decode_location(struct rf_change_location *location,
			    const struct rf_disk_site *from, const void *paths)
{
	bool is_valid = true;

	memcpy(location->area, from->area, RF_UUID_BYTES);
	memcpy(location->path, paths, sizeof(location->path));
	for (uint32_t d = 0; d < RF_DISKS_MAX; d++) {
		location->path[d][RF_NOTICE_PATH_BYTES - 1] = 0;
		rf_utf8_make_printable(location->path[d]);
		location->offset_bytes[d] = rf_get64(from->offset_bytes[d]);
		is_valid &= location->offset_bytes[d] <= RF_COUNT_MAX &&
			    location->offset_bytes[d] % RF_STRIDE_MIN == 0;
	}
	location->copy_bytes = rf_get64(from->copy_bytes);
	return is_valid && location->copy_bytes < RF_COUNT_MAX;
}

bool rf_change_record_decode(const void *device_header, struct rf_change_record *out)
{
	const struct rf_disk_anchor *a = device_header;
	const struct rf_disk_notice *n = &a->notice;
	struct rf_change_record decoded = {.seq = rf_get64(n->h.seq),
					   .command = rf_get64(n->command),
					   .stage = rf_get32(n->stage),
					   .settle_ms = rf_get32(n->settle_ms)};

	memcpy(decoded.id.cluster, n->h.cluster, RF_UUID_BYTES);
	memcpy(decoded.id.area, n->h.area, RF_UUID_BYTES);
	if (rf_record_check(n, &decoded.id, RF_KIND_NOTICE, 0, 0) != RF_RECORD_OK ||
	    decoded.stage < RF_STAGE_BEGUN || decoded.stage > RF_STAGE_DONE ||
	    !decode_location(&decoded.from, &n->from, a->path[0]) ||
	    !decode_location(&decoded.to, &n->to, a->path[1]))
		return false;
	memcpy(decoded.host, n->host, sizeof(decoded.host) - 1);
	rf_utf8_make_printable(decoded.host);
	*out = decoded;
	return true;
}
