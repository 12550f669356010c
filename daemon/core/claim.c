/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads and evaluates the claim region of a volume, which shows the highest decided epoch and
 * its owner.
 */
#include "state.h"

void rf_claim_init(const struct rf_core *c, struct volume *v)
{
	v->claim.floor = c->cfg.seen_epochs[v->number];
	/*
	 * A rollback of the quorum disks normally takes two reads to confirm, because the first
	 * may race with the write of a new epoch. No such race exists at startup, so count one
	 * read as already done.
	 */
	v->claim.stale_reads = 1;
	v->claim.read_since_ns = c->now;
}

static void set_epoch(struct rf_core *c, struct volume *v, uint64_t epoch, uint32_t owner,
		      uint64_t incarnation)
{
	rf_assert(epoch > v->claim.epoch || !RF_RULE(LATER_STOP, true));
	v->claim.epoch = epoch;
	v->claim.owner = owner;
	v->claim.owner_incarnation = incarnation;
	v->claim.state = RF_EPOCH_CLAIMED;
	rf_detector_on_new_epoch(c, v);
}

void rf_claim_learn_decided(struct rf_core *c, struct volume *v, uint64_t epoch, uint32_t owner,
			    uint64_t incarnation)
{
	set_epoch(c, v, epoch, owner, incarnation);
	v->claim.proven_epoch = epoch;
}

/*
 * If this node's own Paxos ballot is for epoch N, then epoch N - 1 was decided, so record that
 * epoch as known.
 *
 * Skip this during a migration to a new quorum area, because the migration might not copy that
 * epoch. This node would then find a lower epoch in the new area than it knows, and wrongly
 * report a disk rollback (rule FLOOR).
 */
void rf_claim_learn_own_ballot(struct rf_core *c, struct volume *v)
{
	if (c->migration.is_frozen || v->ballot.record.instance <= v->claim.epoch + 1)
		return;
	v->claim.instance = v->ballot.record.instance;
	/* The ballot may not be on the disks yet (rule FLOOR_PROVEN). */
	set_epoch(c, v, v->claim.instance - 1, 0, 0);
}

void rf_claim_on_released(struct volume *v)
{
	v->claim.state = RF_EPOCH_RELEASED;
}

void rf_claim_on_closed(struct volume *v)
{
	rf_assert(v->role == RF_ROLE_CLOSING);
	if (!v->closing.superseded_by)
		rf_claim_on_released(v);
	v->claim.last_cause = v->closing.cause;
}

/*
 * Update the known epoch and its owner from an epoch sector. The core learns epochs only from
 * the disks, never from datagrams.
 */
static void learn_epoch_sector(struct rf_core *c, struct volume *v,
			       const struct rf_claim_facts *f)
{
	if (f->sector_epoch < v->claim.epoch)
		return;
	if (f->sector_epoch > v->claim.epoch) {
		rf_claim_learn_decided(c, v, f->sector_epoch, f->sector_owner,
				       f->sector_incarnation);
		v->claim.last_cause = RF_CAUSE_NONE;
		rf_detector_on_epoch_sector(v);
	}
	/*
	 * Use the owner named in the on-disk epoch record if the owner of the epoch is still
	 * unknown.
	 */
	if (v->claim.owner == 0) {
		v->claim.owner = f->sector_owner;
		v->claim.owner_incarnation = f->sector_incarnation;
	}
	if (v->claim.epoch == 0 || v->claim.state != RF_EPOCH_RELEASED)
		v->claim.state = f->sector_state;
}

enum rf_claim_verdict rf_claim_evaluate(struct rf_core *c, struct volume *v,
					const struct disk_op *op, const uint8_t *region,
					uint64_t epoch)
{
	uint32_t disk = op->disk;
	struct rf_claim_facts f;
	enum rf_claim_verdict verdict;
	uint8_t was_unreadable = v->claim.unreadable;
	bool damaged;

	if (!region)
		return RF_CLAIM_UNREADABLE;
	verdict = rf_claim_check(region, &c->super.id, v->number, epoch, c->me, c->incarnation,
				 &f);
	v->claim.unreadable &= (uint8_t)~DISK_BIT(disk);
	v->claim.unreadable |= f.unreadable ? DISK_BIT(disk) : 0;
	v->claim.sector_readable &= (uint8_t)~DISK_BIT(disk);
	v->claim.sector_readable |= f.sector_state ? DISK_BIT(disk) : 0;
	damaged = f.unreadable && !rf_migrate_detect_freeze(c, v, region);
	/* Log an unreadable record once per disk, not at every lease renewal. */
	if (damaged && v->claim.unreadable & ~was_unreadable)
		rf_emit_decision(c, v, RF_DECISION_UNREADABLE, 0, epoch, disk,
				 f.sector_state ? RF_KIND_BALLOT : RF_KIND_EPOCH);
	learn_epoch_sector(c, v, &f);
	rf_declarations_learn(c, v, region);
	rf_evidence_learn(c, v, region);
	v->claim.instance = rf_max_u64(v->claim.instance, f.highest_instance);
	/*
	 * A Paxos ballot for epoch N proves that epoch N - 1 has an owner, but does not show
	 * which node that is.
	 */
	if (f.highest_decided > v->claim.epoch)
		rf_claim_learn_decided(c, v, f.highest_decided, 0, 0);
	v->claim.proven_epoch = rf_max_u64(v->claim.proven_epoch,
					   rf_max_u64(f.sector_epoch, f.highest_decided));
	rf_assert(v->claim.proven_epoch <= v->claim.epoch);
	rf_assert(v->leadership.epoch <= v->claim.epoch);
	rf_campaign_check_handover(c, v);
	if (v->ballot.is_lost && c->join.stage == JOIN_DONE)
		rf_self_repair_lost_ballot(c, v);
	if (damaged)
		rf_self_repair_on_damage(c, v, disk, !f.sector_state);
	else
		rf_self_repair_on_intact(v);
	return rf_rollback_check_region(c, v, op, region) ? verdict : RF_CLAIM_UNREADABLE;
}

void rf_claim_on_read(struct rf_core *c, struct volume *v, const struct disk_op *op,
		      const uint8_t *region)
{
	bool rechecks = RF_RULE(EVICT_RECHECK,
				rf_super_is_pool(&c->super) && v->role == RF_ROLE_EXCLUDING);
	enum rf_claim_verdict verdict =
		rf_claim_evaluate(c, v, op, region, rechecks ? v->leadership.epoch : 0);

	if (rechecks && verdict == RF_CLAIM_SUPERSEDED && rf_owns_epoch(v))
		rf_leadership_on_superseded(c, v);
	rf_leadership_on_region_read(v, op);
	if (!rf_rollback_is_disk_usable(c, op->disk))
		return;
	if (c->join.stage == JOIN_BALLOTS || c->join.stage == JOIN_RESUME)
		rf_join_on_region(c, v, op->disk, region);
	v->claim.read_done |= DISK_BIT(op->disk);
	rf_campaign_on_region_read(v, op->disk);
	rf_locks_on_region(c, v, op, region);
}

/*
 * Return true if all election records of the volume (the epoch sector and every node's ballot)
 * are readable on a majority of the disks. No node can win an election otherwise (rule
 * UNREADABLE_STOP).
 */
bool rf_claim_is_readable(const struct rf_core *c, const struct volume *v)
{
	return rf_is_majority(c, (uint8_t)((DISK_BIT(c->disks) - 1) & ~v->claim.unreadable));
}

/*
 * Return true if the quorum disks prove that the volume has reached `epoch`. The proof is
 * either a decided epoch or a Paxos ballot that proposes an owner. The ballot is needed if the
 * owner failed before it wrote the epoch sector.
 *
 * A ballot without a proposed owner is no proof. It could come from an old disk copy or from a
 * new attempt to claim that epoch.
 */
bool rf_claim_knows_epoch(const struct volume *v, uint64_t epoch)
{
	rf_assert(epoch <= RF_COUNT_MAX && v->rollback.voted <= v->claim.instance);
	return !RF_RULE(FLOOR, epoch > rf_max_u64(v->claim.epoch, v->rollback.voted));
}

/*
 * Check that the quorum disks have not fallen behind the highest epoch that this host has seen
 * (rule FLOOR). Epochs never decrease, so a lower epoch on a majority of the disks means that
 * they were rolled back or replaced. An election on such disks could assign an epoch twice, or
 * use up epochs without producing a leader.
 */
static void check_epoch_floor(struct rf_core *c, struct volume *v)
{
	if (rf_claim_knows_epoch(v, v->claim.floor)) {
		v->claim.stale_reads = 0;
		return;
	}
	/*
	 * Do not report a rollback yet, because the unreadable record may contain the expected
	 * epoch. Read the region again.
	 */
	if (v->claim.unreadable) {
		rf_claim_request_read(c, v);
		return;
	}
	/*
	 * Report a rollback when two reads have shown an epoch that is too low. One read is not
	 * enough, because it may have raced with the write of the newer epoch.
	 */
	if (v->claim.stale_reads == 1) {
		rf_emit_decision(c, v, RF_DECISION_DISK_BEHIND, 0, v->claim.epoch,
				 v->claim.floor, 0);
		rf_rollback_stop_leading(c);
	}
	if (v->claim.stale_reads < 2) {
		v->claim.stale_reads++;
		rf_claim_request_read(c, v);
	}
}

void rf_claim_request_read(struct rf_core *c, struct volume *v)
{
	if (v->claim.read_since_ns)
		return;
	v->claim.read_since_ns = c->now;
	v->claim.read_done = 0;
}

void rf_claim_on_joined(struct rf_core *c, struct volume *v)
{
	v->claim.read_since_ns = 0;
	rf_claim_request_read(c, v);
}

void rf_claim_raise_floor(struct rf_core *c, struct volume *v, uint64_t epoch)
{
	if (epoch <= v->claim.floor || epoch > RF_COUNT_MAX)
		return;
	v->claim.floor = epoch;
	rf_claim_request_read(c, v);
}

void rf_claim_discard_disk(struct volume *v, uint32_t disk)
{
	v->claim.read_done &= (uint8_t)~DISK_BIT(disk);
}

void rf_claim_advance(struct rf_core *c, struct volume *v)
{
	if (!v->claim.read_since_ns)
		return;
	if (rf_is_majority(c, v->claim.read_done)) {
		v->claim.read_since_ns = 0;
		check_epoch_floor(c, v);
		return;
	}
	/*
	 * Read the volume's election records immediately after rf_claim_request_read() was
	 * called. Repeat the read once per heartbeat until a majority of the disks has
	 * answered.
	 */
	if (v->claim.read_since_ns != c->now && c->now < c->heartbeat.next_ns)
		return;
	rf_op_read(c, OP_REGION, v->number, 0, v->claim.read_done);
}
