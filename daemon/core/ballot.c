/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Claims an epoch with Disk Paxos. Each epoch is one Paxos instance, and each node writes only
 * its own ballot record.
 *
 * In each Paxos phase, the node writes its ballot and then reads the claim region (the epoch
 * sector and the ballots of all nodes) on every quorum disk. A disk counts as a success only if
 * the write and the read succeeded and every record was readable. The phase needs a success on
 * a majority of the disks.
 */
#include "state.h"

/*
 * These constants divide the sequence numbers of Paxos ballot records into ranges, one for each
 * generation. A node's generation number increases each time the node joins the cluster.
 *
 * If the stored generation number is unreadable, the node uses the Unix time in seconds
 * instead. That value stays below the limit of 2^32 until the year 2106.
 */
#define SEQUENCE_BASE (1ull << 60)
#define SEQUENCE_SPAN (1ull << 28)
#define GENERATIONS (1ull << 32)

static void encode_own_ballot(struct rf_core *c, struct volume *v)
{
	alignas(8) uint8_t record[RF_RECORD_BYTES];

	rf_assert(!v->ballot.is_lost);
	rf_ballot_encode(record, &c->super.id, v->number, c->me, &v->ballot.record);
	if (c->migration.is_frozen)
		rf_ballot_freeze(record, c->migration.new_area);
	rf_push_update(c, v, OP_BALLOT, 0, record);
}

void rf_ballot_update(struct rf_core *c, struct volume *v)
{
	v->ballot.record.seq++;
	encode_own_ballot(c, v);
}

void rf_ballot_declare_numbers(struct volume *v, const struct rf_device_numbers *numbers)
{
	rf_assert(numbers->epoch);
	v->ballot.record.numbers = *numbers;
}

void rf_ballot_declare_open(struct volume *v, struct rf_fence_identity fence)
{
	rf_assert((v->is_foreign_lease ? v->role == RF_ROLE_EXCLUDING : v->lease.opened) &&
		  v->ballot.record.opened_epoch <= v->leadership.epoch);
	v->ballot.record.opened_epoch = v->leadership.epoch;
	v->ballot.record.fence = fence;
}

bool rf_ballot_recover(struct rf_core *c, struct volume *v, const uint8_t *record)
{
	struct rf_ballot b;
	const uint8_t *new_area =
		rf_ballot_decode_frozen(record, &c->super.id, v->number, c->me, &b);

	rf_assert(c->join.stage != JOIN_DONE);
	if (new_area)
		rf_migrate_freeze(c, new_area);
	else if (rf_ballot_decode(record, &c->super.id, v->number, c->me, &b) != RF_RECORD_OK)
		return false;
	if (RF_RULE(BALLOT_REREAD, b.seq >= v->ballot.record.seq))
		v->ballot.record = b;
#ifdef RF_MUTANT
	if (!RF_RULE(BALLOT_REREAD, true))
		v->ballot.record.seq = b.seq;
#endif
	return true;
}

/*
 * Choose the first sequence number for the Paxos ballot records of a newly started daemon.
 *
 * The number must exceed that of every old copy, even an unreadable one, because the copy with
 * the highest number counts (rule NEWEST). It is therefore derived from the node's join counter
 * (generation). That counter is unique, and is durable on a majority of the disks before the
 * node votes. SEQUENCE_BASE is above the numbers that earlier software versions used.
 */
void rf_ballot_begin_incarnation(struct rf_core *c, struct volume *v, bool is_lost)
{
	uint64_t generation =
		RF_RULE(SEQUENCE_RANGE, true) ? c->join.generation % GENERATIONS : 0;

	v->ballot.is_lost = is_lost;
	v->ballot.record.seq = rf_max_u64(v->ballot.record.seq + SEQUENCE_JUMP,
					  SEQUENCE_BASE + SEQUENCE_SPAN * generation);
}

void rf_ballot_replace_lost(struct rf_core *c, struct volume *v, uint64_t instance)
{
	rf_assert(v->ballot.is_lost && instance <= RF_COUNT_MAX);
	v->ballot.is_lost = false;
	v->ballot.record = (struct rf_ballot){
		.seq = rf_max_u64(v->ballot.record.seq, rf_seq_after_loss(c)),
		.instance = instance,
		.mbal = 1ull << RF_BALLOT_NODE_BITS | c->me};
	encode_own_ballot(c, v);
}

void rf_ballot_restore(struct volume *v, const struct rf_checkpoint_ballot *saved)
{
	v->ballot.record = (struct rf_ballot){.seq = saved->seq,
					      .instance = saved->instance,
					      .mbal = saved->mbal,
					      .bal = saved->bal,
					      .value_incarnation = saved->value_incarnation,
					      .value_node = saved->value_node};
}

static void enter_phase(struct rf_core *c, struct volume *v, enum ballot_phase phase)
{
	struct ballot_step *s = &v->ballot.step;

	rf_assert(v->role == RF_ROLE_CLAIMING && !v->ballot.is_lost);
	rf_assert(v->ballot.record.mbal == s->number &&
		  v->ballot.record.bal <= v->ballot.record.mbal);
	rf_ballot_update(c, v);
	s->phase = phase;
	s->id = v->io.ballot.version;
	s->done = s->failed = 0;
	rf_emit_decision(c, v, RF_DECISION_BALLOT, c->me, v->ballot.record.instance, s->number,
			 phase);
}

/* Return a ballot number that is unique to this node and higher than `seen`. */
static uint64_t next_ballot_number(const struct rf_core *c, uint64_t seen)
{
	uint64_t round = (seen >> RF_BALLOT_NODE_BITS) + 1;

	return round << RF_BALLOT_NODE_BITS | (RF_RULE(BALLOT_UNIQUE, true) ? c->me : 0);
}

static void start_phase_one(struct rf_core *c, struct volume *v, uint64_t seen)
{
	uint64_t epoch = v->campaign.epoch;
	struct ballot_step *s = &v->ballot.step;

	rf_assert(epoch > v->claim.epoch);
	if (v->ballot.record.instance == epoch && v->ballot.record.mbal > seen)
		seen = v->ballot.record.mbal;
	if (v->ballot.record.instance != epoch || !RF_RULE(KEEP_VALUE, true)) {
		/*
		 * Start with an empty Paxos ballot record, because the owner that the old
		 * record proposes applies only to the old epoch.
		 */
		rf_assert(v->ballot.record.instance <= epoch);
		v->ballot.record =
			(struct rf_ballot){.seq = v->ballot.record.seq,
					   .instance = epoch,
					   .fence = v->ballot.record.fence,
					   .opened_epoch = v->ballot.record.opened_epoch};
	}
	/* A lease that begins in this area has no locks in an earlier area. */
	if (RF_RULE(MIGRATE_NEW_HOST, c->super.changes && v->is_own_lease && epoch == 1))
		v->ballot.record.opened_epoch = 1;
	s->number = next_ballot_number(c, seen);
	rf_assert(s->number > v->ballot.record.mbal || !RF_RULE(BALLOT_UNIQUE, true));
	v->ballot.record.mbal = s->number;
	s->best = v->ballot.record;
	s->highest_mbal = 0;
	enter_phase(c, v, PHASE_ONE);
}

static void start_phase_two(struct rf_core *c, struct volume *v)
{
	struct ballot_step *s = &v->ballot.step;

	rf_assert(s->phase == PHASE_ONE && rf_is_majority(c, s->done));
	/*
	 * Store the identity of this node's NBD server and data devices in its ballot record.
	 * The next leader needs them to check that it can fence this node (rule SAME_POINT).
	 */
	v->ballot.record.fence = v->local.fence.id;
	rf_numbers_declare(c, v, v->ballot.record.instance);
	/*
	 * Paxos requires the value of the highest ballot read in phase 1. This node proposes
	 * itself only if no ballot has a value.
	 */
	if (RF_RULE(ADOPT, s->best.bal > 0)) {
		v->ballot.record.value_node = s->best.value_node;
		v->ballot.record.value_incarnation = s->best.value_incarnation;
	} else {
		v->ballot.record.value_node = c->me;
		v->ballot.record.value_incarnation = c->incarnation;
	}
	v->ballot.record.bal = s->number;
	v->ballot.phase2_disks = 0;
	enter_phase(c, v, PHASE_TWO);
}

static void handle_epoch_decided(struct rf_core *c, struct volume *v)
{
	uint32_t node = v->ballot.record.value_node;
	uint64_t incarnation = v->ballot.record.value_incarnation;

	rf_assert(v->ballot.step.phase == PHASE_TWO &&
		  v->ballot.record.bal == v->ballot.step.number);
	/* The ballot decoder has already rejected invalid node IDs and incarnations. */
	rf_assert(node >= 1 && node <= c->nodes && incarnation);
	v->ballot.step.phase = PHASE_NONE;
	rf_emit_decision(c, v, RF_DECISION_DECIDED, node, v->ballot.record.instance,
			 incarnation, v->ballot.step.number);
	rf_claim_learn_decided(c, v, v->ballot.record.instance, node, incarnation);
	if (!RF_RULE(DECIDED, node != c->me || incarnation != c->incarnation)) {
		rf_exclusion_begin(c, v);
		return;
	}
	/*
	 * Another node has won this epoch, because Paxos required this node to adopt an earlier
	 * proposal. The winner may be dead. If it sends no heartbeats, this node will campaign
	 * for the next epoch.
	 */
	rf_detector_on_adopted_owner(c, v);
	rf_campaign_abandon(c, v, 0);
}

enum ballot_result { BALLOT_ACCEPTED, BALLOT_OUTBID, BALLOT_REGION_UNREADABLE };

/*
 * Check the epoch record and all nodes' Paxos ballots, as read from one quorum disk. Returns
 * BALLOT_REGION_UNREADABLE if a record is unreadable, BALLOT_OUTBID if another node has a
 * higher ballot number, and otherwise BALLOT_ACCEPTED. Ballots for later epochs are handled by
 * is_instance_decided().
 */
static enum ballot_result examine_ballots(struct rf_core *c, struct volume *v,
					  const uint8_t *region)
{
	struct ballot_step *s = &v->ballot.step;
	enum ballot_result found = BALLOT_ACCEPTED;
	struct rf_epoch sector;
	struct rf_ballot b;

	if (rf_epoch_decode(region, &c->super.id, v->number, &sector) != RF_RECORD_OK)
		return BALLOT_REGION_UNREADABLE;
	for (uint32_t j = 1; j <= c->nodes; j++) {
		const uint8_t *at = region + (uint64_t)j * c->super.id.stride_bytes;

		if (rf_ballot_decode(at, &c->super.id, v->number, j, &b) != RF_RECORD_OK) {
			if (RF_RULE(UNREADABLE_STOP, true))
				return BALLOT_REGION_UNREADABLE;
			continue;
		}
		if (j == c->me || b.instance != v->ballot.record.instance)
			continue;
		s->highest_mbal = rf_max_u64(s->highest_mbal, b.mbal);
		if (b.bal > s->best.bal)
			s->best = b;
		if (b.mbal > s->number)
			found = BALLOT_OUTBID;
	}
	return found;
}

static void handle_phase_done(struct rf_core *c, struct volume *v)
{
	if (v->ballot.step.phase == PHASE_TWO) {
		handle_epoch_decided(c, v);
	} else if (v->numbers.conflict.node) {
		/* Phase 1 has read the ballots of a majority (rule DEVICE_NUMBERS). */
		rf_campaign_abandon(c, v, c->hb_ns);
	} else if (rf_campaign_is_early(c, v)) {
		/*
		 * This node is the target of a handover and must wait for the old leader to
		 * stop. Restart the election timers, so that this wait does not count as
		 * election time.
		 */
		v->ballot.step.began_ns = c->now;
		rf_campaign_on_waiting(c, v);
		if (!RF_RULE(AWAIT_RELEASE, !rf_is_leaderless(c, v)))
			start_phase_two(c, v);
	} else if (!rf_is_leaderless(c, v) || c->admin.is_paused) {
		rf_emit_decision(c, v, RF_DECISION_CAMPAIGN_OVER, c->me,
				 v->ballot.record.instance, 0, 0);
		rf_campaign_abandon(c, v, c->hb_ns);
	} else {
		start_phase_two(c, v);
	}
}

static void lose_ballot(struct rf_core *c, struct volume *v)
{
	rf_campaign_abandon(c, v, c->hb_ns / 8 + c->hb_ns / 64 * rf_random(c, 64));
}

static bool passes_phase_check(const struct ballot_step *s, enum ballot_result found)
{
#ifdef RF_MUTANT
	if (found == BALLOT_OUTBID && !(s->phase == PHASE_TWO ? RF_RULE(PHASE2_CHECK, true)
							      : RF_RULE(PHASE1_CHECK, true)))
		return true;
#endif
	rf_assert(s->phase != PHASE_NONE);
	return found == BALLOT_ACCEPTED;
}

void rf_ballot_on_written(struct rf_core *c, struct volume *v, const struct disk_op *op,
			  const uint8_t *region)
{
	struct ballot_step *s = &v->ballot.step;
	bool is_phase_two = v->ballot.record.bal &&
			    v->ballot.record.bal == v->ballot.record.mbal &&
			    op->tag == v->io.ballot.version;
	enum ballot_result found;

	/*
	 * Remember the disks that have stored this node's Paxos phase 2 write. If this node
	 * wins, it checks the previous leaders using only these disks (rule PHASE2_DISKS).
	 */
	if (op->wrote && is_phase_two)
		v->ballot.phase2_disks |= DISK_BIT(op->disk);
	if (region)
		rf_claim_evaluate(c, v, op, region, v->leadership.epoch);
	if (!rf_rollback_is_disk_usable(c, op->disk))
		return;
	if (v->role != RF_ROLE_CLAIMING || op->tag != s->id)
		return;
	found = region                       ? examine_ballots(c, v, region)
		: RF_RULE(WHOLE_CHAIN, true) ? BALLOT_REGION_UNREADABLE
					     : BALLOT_ACCEPTED;
	if (found == BALLOT_REGION_UNREADABLE) {
		s->failed |= DISK_BIT(op->disk);
	} else if (passes_phase_check(s, found)) {
		s->done |= DISK_BIT(op->disk);
	} else {
		rf_emit_decision(c, v, RF_DECISION_BALLOT_LOST, c->me,
				 v->ballot.record.instance, s->number, s->highest_mbal);
		lose_ballot(c, v);
	}
}

void rf_ballot_begin(struct rf_core *c, struct volume *v)
{
	rf_assert(v->role == RF_ROLE_CANDIDATE);
	rf_assert(!v->ballot.is_lost);
	rf_role_set(v, RF_ROLE_CLAIMING);
	v->ballot.step.began_ns = c->now;
	start_phase_one(c, v, v->ballot.step.highest_mbal);
}

void rf_ballot_abort(struct volume *v)
{
	v->ballot.step.phase = PHASE_NONE;
}

void rf_ballot_discard_disk(struct volume *v, uint32_t disk)
{
	v->ballot.phase2_disks &= (uint8_t)~DISK_BIT(disk);
	v->ballot.step.done &= (uint8_t)~DISK_BIT(disk);
	v->ballot.step.failed |= DISK_BIT(disk);
}

/*
 * Return true if another node or daemon run already owns the epoch that this node is claiming,
 * or a later epoch.
 */
static bool is_instance_decided(const struct volume *v)
{
	return v->claim.epoch >= v->ballot.record.instance &&
	       v->leadership.epoch != v->ballot.record.instance;
}

static void run_ballot(struct rf_core *c, struct volume *v)
{
	struct ballot_step *s = &v->ballot.step;
	enum rf_quorum_result verdict;

	if (v->role != RF_ROLE_CLAIMING)
		return;
	verdict = rf_disk_quorum_result(c, s->done, s->failed);
	if (RF_RULE(LATER_STOP, is_instance_decided(v))) {
		rf_emit_decision(c, v, RF_DECISION_LEARNED, v->claim.owner, v->claim.epoch,
				 v->claim.owner, v->claim.owner_incarnation);
		lose_ballot(c, v);
	} else if (verdict == RF_QUORUM_REACHED)
		handle_phase_done(c, v);
	else if (verdict == RF_QUORUM_FAILED || c->now - s->began_ns > 2 * c->lease_ns)
		rf_campaign_abandon(c, v, c->hb_ns);
}

void rf_ballot_advance(struct rf_core *c, struct volume *v)
{
	run_ballot(c, v);
	/*
	 * Write this node's Paxos ballot record after run_ballot(), which may have started the
	 * next phase and changed the record. A slow disk that has not received the previous
	 * version yet then gets only the new version, which saves one write.
	 */
	if (!RF_RULE(LATER_STOP, is_instance_decided(v)))
		rf_push(c, v, OP_BALLOT);
}
