/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Starts the reads that renew this node's leases, and omits the ballots of vacant node IDs from
 * them (rule VACANT_SKIP).
 *
 * A node writes ballots only while its slot is in use. One read of all slots therefore shows
 * which ballots of all volumes are unchanged. The remaining records can only confirm the result
 * of the last read of the whole claim region. In any other case, that read is repeated.
 */
#include "state.h"

/* Reading this many vacant ballots costs less than another request. */
#define GAP_RECORDS_MAX 8u
/*
 * Records are read separately if their strides exceed this size for all leases together. The
 * reads of one volume are sequential, so their number is limited.
 */
#define STRIDES_MAX_BYTES (512u * 1024)
#define SEPARATE_RECORDS_MAX 4u

void rf_vacancy_plan(struct rf_core *c)
{
	const struct rf_super *s = &c->super;
	uint64_t leases = 0, records = 2, bytes, saved_bytes;

	rf_each_volume (c, v)
		leases += rf_lease_is_renewed(v);
	rf_each_other (c, j)
		records += c->peer[j].state != RF_SLOT_FREE;
	bytes = records * s->id.stride_bytes;
	c->vacancy.reads_sectors = s->sector_bytes < s->id.stride_bytes &&
				   records <= SEPARATE_RECORDS_MAX &&
				   leases * bytes > STRIDES_MAX_BYTES;
	if (c->vacancy.reads_sectors)
		bytes = records * s->sector_bytes;
	rf_assert(bytes <= rf_geo_region_bytes(s));
	saved_bytes = leases * (rf_geo_region_bytes(s) - bytes);
	c->vacancy.is_worthwhile = RF_RULE(VACANT_SKIP, saved_bytes > rf_geo_slots_bytes(s));
}

/* A late renewal reads the whole region at once, because that needs the fewest steps. */
bool rf_vacancy_defers_renewal(const struct rf_core *c, const struct volume *v)
{
	const uint64_t confirmed_ns = rf_lease_confirmed_ns(c, v);

	return c->vacancy.is_worthwhile && confirmed_ns &&
	       c->now - confirmed_ns < c->hb_ns + c->hb_ns / 2;
}

static void read_region(struct rf_core *c, const struct volume *v, uint32_t disk,
			struct durable_slot after)
{
	rf_op_start(c, disk,
		    &(struct disk_request){.purpose = OP_RENEW,
					   .volume = v->number,
					   .tag = after.seq,
					   .lease_start_ns = after.start_ns});
}

/* Return true if the vacant ballots on this disk are known not to supersede the epoch. */
static bool knows_vacant_ballots(const struct rf_core *c, const struct volume *v, uint32_t disk)
{
	const uint64_t read_ns = v->lease.owned_ns[disk];

	return read_ns && !(v->claim.unreadable & DISK_BIT(disk)) &&
	       !RF_RULE(VACANT_UNCHANGED, read_ns < c->vacancy.changed_ns);
}

/* Read the next records of the claim region from `first` on. Returns false if none is left. */
static bool read_records(struct rf_core *c, const struct volume *v, uint32_t disk,
			 struct durable_slot after, uint32_t first)
{
	const struct vacancy *y = &c->vacancy;
	uint32_t last;

	rf_assert(!y->is_vacant[0] && !y->is_vacant[c->me]);
	while (first <= c->nodes && y->is_vacant[first])
		first++;
	if (first > c->nodes)
		return false;
	last = first;
	for (uint32_t j = first + 1; j <= c->nodes && j - last <= GAP_RECORDS_MAX + 1; j++)
		if (!y->is_vacant[j] && !y->reads_sectors)
			last = j;
	rf_op_start(c, disk,
		    &(struct disk_request){.purpose = OP_RENEW_RECORDS,
					   .volume = v->number,
					   .index = first,
					   .records = last - first + 1,
					   .tag = after.seq,
					   .lease_start_ns = after.start_ns});
	return true;
}

/* Return true if a record of the claim region needs no action from the leader. */
static bool confirms_epoch(const struct rf_core *c, const struct volume *v, uint32_t disk,
			   uint32_t index, const uint8_t *record)
{
	struct rf_epoch sector;
	struct rf_ballot b;

	rf_assert(index <= c->nodes && v->leadership.epoch);
	if (!index)
		return rf_epoch_decode(record, &c->super.id, v->number, &sector) ==
			       RF_RECORD_OK &&
		       sector.epoch == v->leadership.epoch && sector.owner == c->me &&
		       sector.incarnation == c->incarnation && sector.state == RF_EPOCH_CLAIMED;
	return rf_ballot_decode(record, &c->super.id, v->number, index, &b) == RF_RECORD_OK &&
	       !rf_superseded_by_ballot(v->leadership.epoch, b.instance, b.bal) &&
	       (index != c->me || b.seq >= v->rollback.newest[disk].own_seq);
}

void rf_vacancy_on_records(struct rf_core *c, struct volume *v, const struct disk_op *op,
			   const uint8_t *records)
{
	const struct durable_slot after = {op->tag, op->lease_start_ns};
	bool is_confirmed = records && knows_vacant_ballots(c, v, op->disk);
	uint32_t index = op->index;

	rf_assert(op->tag <= c->vacancy.current.seq);
	if (!rf_lease_accepts_renewal(v, op))
		return;
	for (uint32_t at = 0; is_confirmed && at < op->read_len; at += c->super.id.stride_bytes)
		is_confirmed = confirms_epoch(c, v, op->disk, index++, records + at);
	if (!is_confirmed)
		read_region(c, v, op->disk, after);
	else if (!read_records(c, v, op->disk, after, index))
		rf_lease_count_renewal(c, v, op);
}

static void start_deferred_renewals(struct rf_core *c, uint32_t disk)
{
	struct vacancy *y = &c->vacancy;

	rf_assert(y->current.seq && c->io.slot.durable[disk] >= y->current.seq);
	y->renewed |= DISK_BIT(disk);
	rf_each_volume (c, v) {
		if (!rf_lease_is_renewed(v) || v->vacancy.deferred_seq[disk] < y->current.seq)
			continue;
		if (knows_vacant_ballots(c, v, disk))
			read_records(c, v, disk, y->current, 0);
		else
			read_region(c, v, disk, y->current);
	}
}

static void advance_slot_reads(struct rf_core *c)
{
	struct vacancy *y = &c->vacancy;
	const bool is_answered = rf_is_majority(c, y->answered & ~c->rollback.disks);
	struct disk_request io = {.purpose = OP_VACANCY, .volume = RF_NO_VOLUME};

	rf_assert(y->current.seq <= y->newest.seq && !(y->answered & ~y->submitted));
	for (uint32_t d = 0; is_answered && d < c->disks; d++)
		if (!(y->renewed & DISK_BIT(d)) && c->io.slot.durable[d] >= y->current.seq)
			start_deferred_renewals(c, d);
	/* Frequent slot writes must not restart a read before it can complete. */
	if (y->newest.seq > y->current.seq &&
	    (is_answered || y->newest.start_ns - y->current.start_ns >= c->hb_ns / 2)) {
		y->current = y->newest;
		y->submitted = y->answered = y->renewed = 0;
	}
	io.tag = y->current.seq;
	for (uint32_t d = 0; d < c->disks; d++)
		if (!(y->submitted & DISK_BIT(d)) && rf_op_start(c, d, &io))
			y->submitted |= DISK_BIT(d);
}

static void record_free_slots(struct rf_core *c, uint32_t disk, const uint8_t *slots)
{
	rf_each_other (c, j) {
		const uint8_t *record = slots + 2ull * (j - 1) * c->super.id.stride_bytes;
		uint64_t *known = &c->vacancy.free_seq[disk][j], found;
		struct rf_slot s;

		if (rf_slot_decode(record, &c->super.id, j, &s) == RF_RECORD_OK)
			found = s.state == RF_SLOT_FREE ? s.seq + 1 : 0;
		else
			found = RF_RULE(VACANT_READABLE, true) ? 0 : *known;
		if (found != *known)
			c->vacancy.changed_ns = c->now;
		*known = found;
	}
}

static void find_vacant_nodes(struct rf_core *c)
{
	struct vacancy *y = &c->vacancy;

	rf_assert(rf_is_majority(c, y->answered));
	rf_each_other (c, j) {
		y->is_vacant[j] = true;
		for (uint32_t d = 0; d < c->disks; d++)
			if (y->answered & DISK_BIT(d) && !y->free_seq[d][j])
				y->is_vacant[j] = false;
	}
}

void rf_vacancy_on_slots(struct rf_core *c, struct volume *, const struct disk_op *op,
			 const uint8_t *slots)
{
	struct vacancy *y = &c->vacancy;

	if (slots)
		record_free_slots(c, op->disk, slots);
	if (slots && op->tag == y->current.seq) {
		y->answered |= DISK_BIT(op->disk);
		if (rf_is_majority(c, y->answered))
			find_vacant_nodes(c);
	}
	advance_slot_reads(c);
}

void rf_vacancy_renew_leases(struct rf_core *c, const struct disk_op *op)
{
	const struct durable_slot written = {op->tag, op->lease_start_ns};
	bool has_deferred = false;

	rf_assert(op->wrote && op->purpose == OP_SLOT);
	rf_each_volume (c, v) {
		if (v->number == op->volume || !rf_lease_is_renewed(v))
			continue;
		if (rf_vacancy_defers_renewal(c, v)) {
			v->vacancy.deferred_seq[op->disk] = op->tag;
		} else {
			read_region(c, v, op->disk, written);
		}
		/* A faster disk may have deferred this renewal, and waits for a majority. */
		for (uint32_t d = 0; d < c->disks; d++)
			has_deferred |= v->vacancy.deferred_seq[d] == op->tag;
	}
	if (has_deferred && op->tag > c->vacancy.newest.seq &&
	    !RF_RULE(VACANT_AFTER, rf_slot_durable_seq(c) < op->tag))
		c->vacancy.newest = written;
	if (has_deferred && c->vacancy.newest.seq)
		advance_slot_reads(c);
}
