/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reading what an area leaves to its successor, see migrate_read.h. */
#include "migrate_read.h"
#include "daemon/lib/format/timing.h"

#include <stdlib.h>
#include <string.h>

static uint64_t larger(uint64_t a, uint64_t b)
{
	return a > b ? a : b;
}

/* ---- single records ---- */

static uint32_t get(struct rf_store *s, uint32_t disks, struct rf_place at, union rf_twin *twin)
{
	const struct record r = record_of(&s->super, at.kind, at.volume, at.index, at.part);
	uint8_t *buf = rf_store_buffer(s->super.id.stride_bytes), newest[RF_RECORD_BYTES];
	uint32_t good = 0;

	memset(twin, 0, sizeof(*twin));
	rf_each_disk (s, disks, d) {
		if (!buf || !s->read(s, d, r.offset_bytes, buf, s->super.id.stride_bytes) ||
		    record_verdict(buf, &s->super, &r) != RF_RECORD_OK)
			continue;
		if (!good || record_newer(&r, buf, newest))
			memcpy(newest, buf, sizeof(newest));
		good |= 1u << d;
	}
	if (good)
		record_decode(newest, &s->super, &r, twin, sizeof(*twin));
	free(buf);
	return good;
}

uint32_t rf_store_get(struct rf_store *s, struct rf_place at, union rf_twin *twin)
{
	return get(s, RF_ALL_DISKS, at, twin);
}

static uint32_t put(struct rf_store *s, uint32_t disks, struct rf_place at, const void *twin,
		    const struct rf_newest *state)
{
	const struct record r = record_of(&s->super, at.kind, at.volume, at.index, at.part);
	uint8_t *buf = rf_store_buffer(r.room_bytes);
	uint32_t good = 0;

	if (!buf)
		return 0;
	rf_record_encode(buf, &s->super.id, at, twin);
	if (state && state->bytes)
		memcpy(buf + RF_RECORD_BYTES, state->payload, state->bytes);
	rf_each_disk (s, disks, d)
		good |= (uint32_t)s->write(s, d, r.offset_bytes, buf, r.room_bytes) << d;
	free(buf);
	return good;
}

uint32_t rf_store_put(struct rf_store *s, uint32_t disks, struct rf_place at, const void *twin)
{
	return put(s, disks, at, twin, NULL);
}

uint32_t rf_store_put_state(struct rf_store *s, uint32_t disks, struct rf_place at,
			    const struct rf_newest *state)
{
	const struct rf_state record = {.seq = 2,
					.epoch = state->epoch,
					.version = state->version,
					.length_bytes = state->bytes,
					.payload_crc = rf_crc32c(state->payload, state->bytes)};

	return state->bytes > rf_geo_payload_bytes(&s->super)
		       ? 0
		       : put(s, disks, at, &record, state);
}

/* ---- claim regions ---- */

static bool read_region(struct rf_store *s, uint32_t disk, uint32_t volume, uint8_t *region)
{
	return region && s->read(s, disk, rf_geo_region(&s->super, volume), region,
				 rf_geo_region_bytes(&s->super));
}

static bool seals_for(const struct rf_area_id *id, const uint8_t *region, uint32_t volume,
		      uint32_t node, const uint8_t *successor, struct rf_ballot *b)
{
	const uint8_t *named =
		rf_ballot_sealed(region + (size_t)node * id->stride_bytes, id, volume, node, b);

	return named && rf_uuid_same(named, successor);
}

/* One node's: its next incarnation might not find a seal on a minority, and write over it. */
uint32_t rf_legacy_sealed(struct rf_store *from, const uint8_t *successor)
{
	const struct rf_super *s = &from->super;
	uint8_t *region = rf_store_buffer(rf_geo_region_bytes(s));
	uint32_t lacks[RF_NODES_MAX + 1] = {0}, sealed = 0, all = (1u << s->disk_count) - 1;
	struct rf_ballot b;

	for (uint32_t v = 0; v < s->volumes; v++)
		for (uint32_t d = 0; d < s->disk_count; d++) {
			bool read = read_region(from, d, v, region);

			for (uint32_t n = 1; n <= s->id.nodes; n++)
				if (RF_RULE(SEALED, !read || !seals_for(&s->id, region, v, n,
									successor, &b)))
					lacks[n] |= 1u << d;
		}
	for (uint32_t n = 1; n <= s->id.nodes; n++)
		if (rf_store_most(from, all & ~lacks[n]))
			sealed |= all & ~lacks[n];
	free(region);
	return sealed;
}

/* False: a ballot is unreadable, or names another successor. The sector only repeats them. */
static bool highest_epoch(const struct rf_area_id *id, const uint8_t *region, uint32_t volume,
			  const uint8_t *successor, uint64_t *epoch)
{
	struct rf_epoch sector;
	struct rf_ballot b;

	if (rf_epoch_decode(region, id, volume, &sector) == RF_RECORD_OK)
		*epoch = larger(*epoch, sector.epoch);
	for (uint32_t n = 1; n <= id->nodes; n++) {
		if (!seals_for(id, region, volume, n, successor, &b) &&
		    rf_ballot_decode(region + (size_t)n * id->stride_bytes, id, volume, n,
				     &b) != RF_RECORD_OK)
			return false;
		if (RF_RULE(CARRY_VOTES, b.instance))
			*epoch = larger(*epoch, b.instance - !b.bal);
	}
	return *epoch < RF_COUNT_MAX;
}

bool rf_legacy_volume(struct rf_store *from, uint32_t disks, const uint8_t *successor,
		      uint32_t volume, struct rf_legacy *out)
{
	const struct rf_super *s = &from->super;
	size_t states_bytes = 2 * rf_geo_half_bytes(s) * s->id.nodes; /* more than a region */
	uint8_t *buf = rf_store_buffer(states_bytes);
	uint32_t good = 0;

	*out = (struct rf_legacy){.state.payload = calloc(1, rf_geo_payload_bytes(s))};
	rf_each_disk (from, disks, d) {
		if (!out->state.payload || !read_region(from, d, volume, buf) ||
		    !highest_epoch(&s->id, buf, volume, successor, &out->epoch) ||
		    !from->read(from, d, rf_geo_state(s, volume, 1, 0), buf, states_bytes))
			continue;
		rf_newest_disk(&out->state, s, volume, buf);
		good |= 1u << d;
	}
	free(buf);
	return rf_store_most(from, good);
}

/* ---- slots ---- */

void rf_legacy_leases(struct rf_store *from, uint32_t disks, struct rf_old_leases *out)
{
	const struct rf_timing *t = &from->super.timing;
	uint64_t flight_ms = t->grace_ms;
	union rf_twin r;

	memset(out, 0, sizeof(*out));
	for (uint32_t n = 1; n <= from->super.id.nodes; n++) {
		uint32_t good = get(from, disks, (struct rf_place){RF_KIND_SLOT, 0, n, 0}, &r);

		if (r.slot.state ==
		    RF_SLOT_JOINED) /* rule HELD; also of who leads a moment later */
			flight_ms = larger(flight_ms, r.slot.held_s * 1000ull);
		if (rf_store_most(from, good) &&
		    !rf_map_count(r.slot.gate_open, from->super.volumes))
			continue;
		rf_bit_set(out->open, n - 1, true);
	}
	out->expiry_ms =
		(uint32_t)(rf_timing_expiry_ns(t) / RF_MS_NS + 1 + flight_ms - t->grace_ms);
	out->settle_ms =
		(uint32_t)larger(out->expiry_ms, larger(t->inflight_ms, t->slot_timeout_ms));
}
