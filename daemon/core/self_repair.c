/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Records that a disk lost, while their writers live.
 *
 * One unreadable record makes a whole claim region say "cannot tell", to the leader who
 * renews and to everybody who would claim. Only its writer may write it again (rule
 * ONE_WRITER), and he can: he knows what he promised. So whoever cannot read a region whole
 * says so, in his slot and by a bit in his heartbeats; each node then looks at its own ballot
 * there, and writes it again from memory when the disk has lost it. That takes a few I/O times,
 * less than any lease.
 *
 * (A disk that cannot read a sector fails the whole read; io/disk.c reads the rest record by
 * record, and gives zeros for the lost one.)
 */
#include "state.h"

/* ---- saying that a region cannot be read whole ---- */

static bool is_region_damaged(const struct rf_core *c, const struct volume *v)
{
	return v->claim.unreadable && v->repair.damaged_ns &&
	       c->now - v->repair.damaged_ns < c->suspect_ns;
}

void rf_self_repair_fill_slot(struct rf_core *c, struct rf_slot *s)
{
	s->damaged = 0;
	for (uint32_t n = 0; n < c->volumes && !s->damaged; n++) {
		const struct volume *v = &c->volume[(n + c->heartbeat.count) % c->volumes];

		if (is_region_damaged(c, v))
			s->damaged = (uint16_t)(v->number + 1);
	}
	c->is_damaged = s->damaged != 0;
}

/* ---- writing again ---- */

/* Once: a sector that stays bad is written at each beat, and said by the disk's errors. */
static void log_record_repaired(struct rf_core *c, struct volume *v, uint32_t disk,
				uint32_t kind)
{
	uint8_t *logged =
		kind == RF_KIND_EPOCH ? &v->repair.sector_logged : &v->repair.ballot_logged;

	if (!(*logged & DISK_BIT(disk)))
		rf_emit_own_decision(c, v, RF_DECISION_RECORD_REPAIRED, disk, kind);
	*logged |= DISK_BIT(disk);
}

static void rewrite_own_ballot(struct rf_core *c, struct volume *v, uint32_t disk)
{
	rf_assert(c->join.stage == JOIN_DONE);
	if (v->ballot.is_lost || v->io.busy[OP_BALLOT] & DISK_BIT(disk))
		return; /* not known what it said; or a write of it is under way */
	/* If this incarnation has not voted, write the ballot that it found, or a blank one. */
	if (!v->io.ballot.version)
		rf_ballot_update(c, v);
	log_record_repaired(c, v, disk, RF_KIND_BALLOT);
	rf_push_rewrite(c, v, OP_BALLOT, disk);
}

/* An old one that comes late, over that of a later owner, is known by the ballots. */
static void rewrite_epoch_sector(struct rf_core *c, struct volume *v, uint32_t disk)
{
	const struct pushed_record *p = &v->io.sector;

	rf_assert(disk < c->disks);
	if (!v->leadership.epoch || v->leadership.epoch != v->claim.epoch || !p->version ||
	    p->submitted[disk] != p->durable[disk])
		return;
	log_record_repaired(c, v, disk, RF_KIND_EPOCH);
	rf_push_rewrite(c, v, OP_EPOCH, disk);
}

/*
 * Rule PROMISE_LOST: no majority shows what I promised. It was about the epoch after the one
 * that the sector names, or one soon after that. A ballot far beyond proves to everybody that
 * all before is over (rule BALLOT_BEYOND): nobody can decide there any more, and nothing is
 * left to be kept. (Without the sector nothing tells how far that is: the other ballots may be
 * old.) Where another promise was lost a moment ago, the time is waited for: an instance beyond
 * it would be above those that are chosen later, and lost in its turn it would go back.
 *
 * Whoever leads at that moment is superseded: one change of leader, where none was
 * possible as long as the record was unreadable.
 */
void rf_self_repair_lost_ballot(struct rf_core *c, struct volume *v)
{
	uint64_t seen = rf_max_u64(v->claim.instance, v->claim.epoch);
	uint64_t first = rf_epoch_after_loss(seen, c->unix_ns);

	rf_assert(v->ballot.is_lost && !v->io.ballot.version);
	if (!rf_is_majority(c, v->claim.sector_readable) || first > RF_COUNT_MAX ||
	    rf_epoch_must_wait_for_clock(seen, c->unix_ns))
		return;
	rf_ballot_replace_lost(c, v, first);
	rf_claim_learn_own_ballot(c, v);
	rf_emit_own_decision(c, v, RF_DECISION_PROMISE_LOST, first, 0);
}

/* ---- looking ---- */

void rf_self_repair_check_ballot(struct rf_core *c, struct volume *v)
{
	if (c->join.stage != JOIN_DONE || c->migration.is_frozen ||
	    (v->repair.checked_ns && c->now - v->repair.checked_ns < c->hb_ns / 4))
		return;
	v->repair.checked_ns = c->now;
	rf_op_read(c, OP_OWN_BALLOT, v->number, 0, 0);
}

/* Once a beat: who may not campaign for want of his promises reads on until he may. So does
 * who found a record lost where nobody renews: else he would soon say that all is well. */
void rf_self_repair_tick(struct rf_core *c)
{
	rf_each_volume (c, v)
		if (v->ballot.is_lost || (is_region_damaged(c, v) && rf_is_leaderless(c, v)))
			rf_claim_request_read(c, v);
}

void rf_self_repair_on_damage(struct rf_core *c, struct volume *v, uint32_t disk,
			      bool sector_lost)
{
	if (c->join.stage != JOIN_DONE || c->slot.foreign_disks & DISK_BIT(disk))
		return; /* formatted anew: nothing there is this area's */
	rf_assert(v->claim.unreadable & DISK_BIT(disk));
	if (!is_region_damaged(c, v)) { /* said at once: the lease is running */
		rf_slot_mark_dirty(c);
		rf_heartbeat_send_on_fault(c, c->io.slot.version);
	}
	v->repair.damaged_ns = c->now;
	rf_self_repair_check_ballot(c, v);
	if (sector_lost)
		rewrite_epoch_sector(c, v, disk);
}

/* The next loss is news, however soon it comes. */
void rf_self_repair_on_intact(struct volume *v)
{
	v->repair.ballot_logged = v->repair.sector_logged = 0;
	if (!v->claim.unreadable)
		v->repair.damaged_ns = 0;
}

void rf_self_repair_on_ballot_read(struct rf_core *c, struct volume *v,
				   const struct disk_op *op, const uint8_t *record)
{
	enum rf_record_verdict found;
	struct rf_ballot b;

	found = rf_ballot_decode(record, &c->super.id, v->number, c->me, &b);
	/* one of another area is not lost: somebody formatted this one */
	if (RF_RULE(SELF_REPAIR, c->join.stage == JOIN_DONE && found != RF_RECORD_OK &&
					 found != RF_RECORD_FOREIGN))
		rewrite_own_ballot(c, v, op->disk);
}
