/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads the epochs, committed states and leases that a new quorum area inherits from the old
 * area. See migrate_read.h.
 */
#include "migrate_read.h"
#include "daemon/lib/format/lock_record.h"
#include "daemon/lib/format/timing.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

void rf_migrate_encode_state(void *raw, const struct rf_area_id *id, const struct record *r,
			     const struct rf_newest_state *state)
{
	struct rf_state record = {.seq = 2,
				  .epoch = state->epoch,
				  .version = state->version,
				  .length_bytes = state->bytes};

	rf_state_pack(raw, r->capacity_bytes, &record, state->payload, state->annex.data,
		      state->annex.bytes);
	rf_state_encode(raw, id, r->volume, r->index, r->part, &record);
}

static uint32_t write_store_record(struct rf_store *s, uint32_t disks, struct rf_record_id at,
				   const void *decoded, const struct rf_newest_state *state)
{
	const struct record r = record_locate(&s->super, at.kind, at.volume, at.index, at.part);
	uint8_t *buf = rf_store_alloc_buffer(r.capacity_bytes);
	uint32_t good = 0;

	if (!buf)
		return 0;
	if (state)
		rf_migrate_encode_state(buf, &s->super.id, &r, state);
	else
		rf_record_encode(buf, &s->super.id, at, decoded);
	rf_for_each_disk (s, disks, d)
		good |= (uint32_t)s->write(s, d, r.offset_bytes, buf, r.capacity_bytes) << d;
	free(buf);
	return good;
}

uint32_t rf_store_put(struct rf_store *s, uint32_t disks, struct rf_record_id at,
		      const void *decoded)
{
	return write_store_record(s, disks, at, decoded, NULL);
}

uint32_t rf_store_put_state(struct rf_store *s, uint32_t disks, struct rf_record_id at,
			    const struct rf_newest_state *state)
{
	return state->bytes > rf_geo_payload_bytes(&s->super)
		       ? 0
		       : write_store_record(s, disks, at, NULL, state);
}

static bool read_old_claim_region(struct rf_store *s, uint32_t disk, uint32_t volume,
				  uint8_t *region)
{
	return region && s->read(s, disk, rf_geo_region(&s->super, volume), region,
				 rf_geo_region_bytes(&s->super));
}

static bool is_frozen_for(const struct rf_area_id *id, const uint8_t *region, uint32_t volume,
			  uint32_t node, const uint8_t *new_area_id, struct rf_ballot *b)
{
	const uint8_t *named = rf_ballot_decode_frozen(region + (size_t)node * id->stride_bytes,
						       id, volume, node, b);

	return named && rf_uuid_equal(named, new_area_id);
}

/*
 * A node freezes the old quorum area, which blocks further elections there, by marking its own
 * Paxos ballot records. The freeze counts only if the marks of a single node are on a majority
 * of the disks. With fewer disks, that node could miss its marks after a restart and overwrite
 * them.
 */
uint32_t rf_migrate_frozen_disks(struct rf_store *from, const uint8_t *new_area_id)
{
	const struct rf_super *s = &from->super;
	uint8_t *region = rf_store_alloc_buffer(rf_geo_region_bytes(s));
	uint32_t not_frozen[RF_NODES_MAX + 1] = {0}, frozen = 0;
	const uint32_t all = (1u << s->disk_count) - 1;
	/* Only the nodes in this range can still have a majority, so no other ballot is read.
	 */
	uint32_t first = 1, last = s->id.nodes;
	struct rf_ballot b;

	for (uint32_t v = 0; v < s->volumes && first <= last; v++) {
		const size_t stride = s->id.stride_bytes;

		for (uint32_t d = 0; d < s->disk_count; d++) {
			const bool read =
				region && from->read(from, d, rf_geo_ballot(s, v, first),
						     region + first * stride,
						     (last - first + 1) * stride);

			for (uint32_t n = first; n <= last; n++)
				if (RF_RULE(AREA_FROZEN,
					    !read || !is_frozen_for(&s->id, region, v, n,
								    new_area_id, &b)))
					not_frozen[n] |= 1u << d;
		}
		while (first <= last && !rf_store_is_majority(from, all & ~not_frozen[first]))
			first++;
		while (first <= last && !rf_store_is_majority(from, all & ~not_frozen[last]))
			last--;
	}
	for (uint32_t n = first; n <= last; n++)
		if (rf_store_is_majority(from, all & ~not_frozen[n]))
			frozen |= all & ~not_frozen[n];
	free(region);
	return frozen;
}

/* The highest epochs in the claim regions of one volume. */
struct highest_epochs {
	uint64_t claimed, opened, released;
};

/*
 * Raises *highest to the highest epoch in one disk's election records of a volume (the epoch
 * sector and the Paxos ballot records). Returns false if a ballot record is unreadable, or was
 * frozen by a `ringfence change` to a different new area. An unreadable epoch sector is not an
 * error, because the ballot records contain the same information.
 */
static bool find_highest_epoch(const struct rf_area_id *id, const uint8_t *region,
			       uint32_t volume, const uint8_t *new_area_id,
			       struct highest_epochs *highest)
{
	struct rf_epoch sector;
	struct rf_ballot b;

	if (rf_epoch_decode(region, id, volume, &sector) == RF_RECORD_OK) {
		highest->claimed = MAX(highest->claimed, sector.epoch);
		if (sector.state == RF_EPOCH_RELEASED)
			highest->released = MAX(highest->released, sector.epoch);
	}
	for (uint32_t n = 1; n <= id->nodes; n++) {
		if (!is_frozen_for(id, region, volume, n, new_area_id, &b) &&
		    rf_ballot_decode(region + (size_t)n * id->stride_bytes, id, volume, n,
				     &b) != RF_RECORD_OK)
			return false;
		if (RF_RULE(MIGRATE_VOTES, b.instance))
			highest->claimed = MAX(highest->claimed, b.instance - !b.bal);
		highest->opened = MAX(highest->opened, b.opened_epoch);
		/* In a pool, only an eviction or rule MIGRATE_IDLE opens another host's lease.
		 */
		if (n != rf_host_of_lease(volume))
			highest->released = MAX(highest->released, b.opened_epoch);
	}
	return highest->claimed < RF_COUNT_MAX;
}

bool rf_migrate_read_volume(struct rf_store *from, uint32_t disks, const uint8_t *new_area_id,
			    uint32_t volume, struct rf_migrated_state *out)
{
	const struct rf_super *s = &from->super;
	/*
	 * One buffer serves two reads from the quorum disk. It is sized for the larger one, the
	 * application state that all nodes have stored for the volume. The smaller read fetches
	 * the volume's election records (epoch and ballots).
	 */
	size_t states_bytes = 2 * rf_geo_half_bytes(s) * s->id.nodes;
	uint8_t *buf = aligned_alloc(RF_STRIDE_MIN, states_bytes);
	struct highest_epochs highest = {0};
	uint32_t good = 0;

	*out = (struct rf_migrated_state){0};
	rf_newest_state_alloc(&out->state, s);
	rf_for_each_disk (from, disks, d)
		if (out->state.payload && read_old_claim_region(from, d, volume, buf) &&
		    find_highest_epoch(&s->id, buf, volume, new_area_id, &highest))
			good |= 1u << d;
	/* Only a leader writes state, and most host leases of a pool have never had one. */
	rf_for_each_disk (from, (highest.claimed ? good : 0), d) {
		if (from->read(from, d, rf_geo_state(s, volume, 1, 0), buf, states_bytes))
			rf_newest_state_scan_disk(&out->state, s, volume, buf);
		else
			good &= ~(1u << d);
	}
	free(buf);
	/* The new area has no unreadable half, so its state must carry the loss. */
	if (good && rf_newest_annex_check_loss(&out->state.annex, s->id.nodes, out->state.epoch,
					       highest.claimed))
		out->state.epoch = MAX(out->state.epoch, 1);
	out->epoch = highest.claimed;
	if (rf_super_is_pool(s) && highest.opened == out->epoch &&
	    !RF_RULE(MIGRATE_IDLE, highest.released != out->epoch))
		out->idle_epoch = out->epoch;
	return rf_store_is_majority(from, good);
}

void rf_migrate_read_leases(struct rf_store *from, uint32_t disks, struct rf_old_leases *out)
{
	const struct rf_timing *t = &from->super.timing;
	uint64_t flight_ms = t->grace_ms;
	union rf_decoded_record r;

	*out = (struct rf_old_leases){.timing = *t};
	for (uint32_t n = 1; n <= from->super.id.nodes; n++) {
		uint32_t good = rf_store_get_from(
			from, disks, (struct rf_record_id){RF_KIND_SLOT, 0, n, 0}, &r);

		/*
		 * Each node publishes how long its kernel may delay a write. Use the maximum
		 * over all nodes that have joined the cluster (rule HELD). Followers are
		 * included, because a follower could become leader just after its slot is read.
		 */
		if (r.slot.state == RF_SLOT_JOINED)
			flight_ms = MAX(flight_ms, r.slot.held_s * 1000ull);
		if (!rf_store_is_majority(from, good))
			out->incarnation[n] = UINT64_MAX;
		else if (r.slot.state != RF_SLOT_FREE)
			out->incarnation[n] = r.slot.incarnation ?: UINT64_MAX;
		if (rf_store_is_majority(from, good) &&
		    !rf_bitmap_count(r.slot.gate_open, from->super.volumes))
			continue;
		rf_bit_set(out->open, n - 1, true);
	}
	out->expiry_ms =
		(uint32_t)(rf_timing_expiry_ns(t) / RF_MS_NS + 1 + flight_ms - t->grace_ms);
	out->quiesce_ms =
		(uint32_t)MAX(out->expiry_ms, MAX(t->inflight_ms, t->slot_timeout_ms));
}
