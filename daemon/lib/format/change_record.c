/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Seals and notices, see change_record.h. */
#include "change_record.h"
#include "codec_bytes.h"
#include "utf8.h"
#include "fields.h"

#include <string.h>

uint64_t rf_uuid_short(const uint8_t *uuid)
{
	__le64 first;

	memcpy(&first, uuid, sizeof(first));
	return rf_get64(first) | 1;
}

/* ---- seals ---- */

void rf_ballot_seal(void *record, const uint8_t *successor)
{
	struct rf_disk_ballot *b = record;

	b->h.version = put16(RF_SEAL_VERSION);
	memcpy(b->successor, successor, RF_UUID_BYTES);
	rf_record_seal(b);
}

const uint8_t *rf_ballot_sealed(const void *record, const struct rf_area_id *id,
				uint32_t volume, uint32_t node, struct rf_ballot *out)
{
	const struct rf_disk_ballot *seal = record;
	struct rf_disk_ballot plain;

	if (rf_get16(seal->h.version) != RF_SEAL_VERSION ||
	    rf_get32(seal->crc) != rf_crc32c(seal, RF_CRC_OFFSET) ||
	    all_zero(seal->successor, RF_UUID_BYTES))
		return NULL;
	plain = *seal;
	plain.h.version = put16(RF_FORMAT_VERSION);
	rf_record_seal(&plain);
	return rf_ballot_decode(&plain, id, volume, node, out) == RF_RECORD_OK ? seal->successor
									       : NULL;
}

const uint8_t *rf_region_sealed(const void *region, const struct rf_area_id *id,
				uint32_t volume)
{
	const uint8_t *successor = NULL;
	struct rf_ballot b;

	for (uint32_t n = 1; n <= id->nodes && !successor; n++)
		successor = rf_ballot_sealed(
			(const char *)region + (size_t)n * id->stride_bytes, id, volume, n, &b);
	return successor;
}

/* ---- notices ---- */

static void put_site(struct rf_disk_site *to, void *paths, const struct rf_notice_site *site)
{
	memcpy(to->area, site->area, RF_UUID_BYTES);
	to->copy_bytes = put64(site->copy_bytes);
	memcpy(paths, site->path, sizeof(site->path));
	for (uint32_t d = 0; d < RF_DISKS_MAX; d++)
		to->offset_bytes[d] = put64(site->offset_bytes[d]);
}

void rf_notice_encode(void *anchor, const struct rf_notice *in)
{
	struct rf_disk_anchor *a = anchor;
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
	put_site(&n->from, a->path[0], &in->from);
	put_site(&n->to, a->path[1], &in->to);
	rf_record_seal(n);
}

static bool get_site(struct rf_notice_site *site, const struct rf_disk_site *from,
		     const void *paths)
{
	bool good = true;

	memcpy(site->area, from->area, RF_UUID_BYTES);
	memcpy(site->path, paths, sizeof(site->path));
	for (uint32_t d = 0; d < RF_DISKS_MAX; d++) {
		site->path[d][RF_NOTICE_PATH_BYTES - 1] = 0;
		rf_shown(site->path[d]);
		site->offset_bytes[d] = rf_get64(from->offset_bytes[d]);
		good &= site->offset_bytes[d] <= RF_COUNT_MAX &&
			site->offset_bytes[d] % RF_STRIDE_MIN == 0;
	}
	site->copy_bytes = rf_get64(from->copy_bytes);
	return good && site->copy_bytes < RF_COUNT_MAX;
}

bool rf_notice_decode(const void *anchor, struct rf_notice *out)
{
	const struct rf_disk_anchor *a = anchor;
	const struct rf_disk_notice *n = &a->notice;
	struct rf_notice is = {.seq = rf_get64(n->h.seq),
			       .command = rf_get64(n->command),
			       .stage = rf_get32(n->stage),
			       .settle_ms = rf_get32(n->settle_ms)};

	memcpy(is.id.cluster, n->h.cluster, RF_UUID_BYTES);
	memcpy(is.id.area, n->h.area, RF_UUID_BYTES);
	if (rf_record_check(n, &is.id, RF_KIND_NOTICE, 0, 0) != RF_RECORD_OK ||
	    is.stage < RF_STAGE_BEGUN || is.stage > RF_STAGE_DONE ||
	    !get_site(&is.from, &n->from, a->path[0]) || !get_site(&is.to, &n->to, a->path[1]))
		return false;
	memcpy(is.host, n->host, sizeof(is.host) - 1);
	rf_shown(is.host);
	*out = is;
	return true;
}
