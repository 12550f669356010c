/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Loads and writes a volume's committed state. This is a small block of data that a leader
 * stores on the quorum disks for all later leaders, and always replaces as a whole. It
 * consists of a payload and an annex (daemon/lib/format/state_half.h).
 *
 * To commit, the leader writes the state and then reads the other nodes' Paxos ballots, on a
 * majority of the disks. The commit fails if a disk shows a newer epoch. A new leader does the
 * reverse: it writes its ballot and then reads the states. At least one of the two therefore
 * sees the other's write.
 *
 * A new leader rewrites the loaded state under its own epoch before using it. This keeps an
 * unacknowledged write of an older leader from appearing later.
 *
 * Each node has two on-disk buffers (halves) for the state. A write replaces the older half, so
 * a torn write cannot destroy acknowledged data. The older half can differ between disks, so
 * the node reads both halves before it first writes to a disk.
 */
#include <string.h>

#include "state.h"

static void reject_commit(struct rf_core *c, struct volume *v)
{
	rf_emit_own_decision(c, v, RF_DECISION_STATE_REFUSED, v->commit.version, 0);
}

static bool is_newer_stamp(struct state_stamp a, struct state_stamp b)
{
	return a.epoch > b.epoch || (a.epoch == b.epoch && a.version > b.version);
}

/*
 * Return which of this node's two state buffers (halves) on `disk` is older, 0 or 1.
 * Overwriting that buffer preserves the newest committed state.
 */
static uint32_t choose_spare_half(const struct commit *commit, uint32_t disk)
{
	const struct state_stamp *own = commit->own[RF_RULE(SPARE_HALF, true) ? disk : 0];

	return is_newer_stamp(own[0], own[1]);
}

static void write_state_to_disk(struct rf_core *c, struct volume *v, uint32_t disk)
{
	struct commit *commit = &v->commit;
	uint32_t half = choose_spare_half(commit, disk);
	struct disk_request io = {.purpose = OP_COMMIT,
				  .volume = v->number,
				  .index = half,
				  .tag = commit->id,
				  .data = v->commit.halves +
					  half * rf_geo_half_bytes(&c->super),
				  .data_len = commit->half_length};

	rf_assert(commit->writing && !(commit->submitted & DISK_BIT(disk)));
	rf_assert(io.data_len <= rf_geo_half_bytes(&c->super));
	/*
	 * Writing the volume's application state to this disk fails in two cases:
	 * - An earlier write is still in flight to the disk.
	 * - The disk already has a newer state from this node. The node loaded the newest state
	 *   from a majority of the disks, so those disks must have been rolled back.
	 */
	if (!is_newer_stamp((struct state_stamp){v->leadership.epoch, commit->version},
			    commit->own[disk][!half]) ||
	    !rf_op_start(c, disk, &io)) {
		commit->failed |= DISK_BIT(disk);
		return;
	}
	commit->submitted |= DISK_BIT(disk);
	commit->own[disk][half] = (struct state_stamp){0};
}

/*
 * Submit the write of the volume's state once to each quorum disk. The state record has two
 * halves that are written alternately. If this node does not know which half is older on a
 * disk, it reads both first.
 */
static void submit_state_writes(struct rf_core *c, struct volume *v)
{
	struct commit *commit = &v->commit;
	uint8_t known = RF_RULE(HALVES_KNOWN, true) ? commit->known : (uint8_t)~0;

	for (uint32_t d = 0; d < c->disks; d++)
		if (known & (uint8_t)~(commit->submitted | commit->failed) & DISK_BIT(d))
			write_state_to_disk(c, v, d);
	rf_op_read(c, OP_STATES, v->number, 0, known | commit->failed);
}

static void write_state(struct rf_core *c, struct volume *v)
{
	struct commit *commit = &v->commit;
	struct rf_state s = {.seq = ++commit->id,
			     .epoch = v->leadership.epoch,
			     .version = commit->version,
			     .length_bytes = commit->length};

	rf_assert(!commit->writing && v->role >= RF_ROLE_LOADING && v->role <= RF_ROLE_ACTIVE);
	commit->writing = true;
	commit->done = commit->failed = commit->submitted = 0;
	for (uint32_t h = 0; h < 2; h++) {
		uint8_t *at = v->commit.halves + h * rf_geo_half_bytes(&c->super);

		commit->half_length =
			rf_state_pack(at, rf_geo_half_bytes(&c->super), &s, commit->payload,
				      commit->annex.data, commit->annex.bytes);
		rf_state_encode(at, &c->super.id, v->number, c->me, h, &s);
	}
	submit_state_writes(c, v);
}

void rf_commit_on_written(struct rf_core *c, struct volume *v, const struct disk_op *op,
			  const uint8_t *region)
{
	struct commit *commit = &v->commit;
	enum rf_claim_verdict verdict;

	if (op->tag != commit->id || !(commit->submitted & DISK_BIT(op->disk)))
		return;
	if (op->wrote)
		commit->own[op->disk][op->index] =
			(struct state_stamp){v->leadership.epoch, commit->version};
	if (!commit->writing)
		return;
	rf_assert(v->role >= RF_ROLE_LOADING && v->role <= RF_ROLE_ACTIVE);
	verdict = rf_claim_evaluate(c, v, op, region, v->leadership.epoch);
	if (!commit->writing)
		return; /* Stop here, because the read showed that the disks were rolled back
			   and this node has given up the leadership. */
	if (RF_RULE(COMMIT_CHECK, verdict == RF_CLAIM_SUPERSEDED))
		rf_leadership_on_superseded(c, v);
	else if (verdict == RF_CLAIM_UNREADABLE)
		commit->failed |= DISK_BIT(op->disk);
	else
		commit->done |= DISK_BIT(op->disk);
}

void rf_commit_put(struct rf_core *c, struct volume *v, const struct rf_event *e)
{
	struct commit *commit = &v->commit;
	const uint32_t len = e->admin.len;

	/*
	 * A new leader may commit the volume's application state before it is fully active. Its
	 * recovery script (the reconcile hook) completes work items that the previous leader
	 * left unfinished, and must be able to record them as done.
	 */
	if (v->role < RF_ROLE_RECONCILING || v->role > RF_ROLE_ACTIVE || commit->writing ||
	    len > rf_geo_payload_bytes(&c->super) || (len && !e->admin.data) ||
	    e->admin.annex_len > rf_annex_capacity(&c->super)) {
		reject_commit(c, v);
		return;
	}
	memcpy(v->commit.payload, e->admin.data, len);
	commit->length = len;
	if (e->admin.annex_len) {
		memcpy(commit->annex.data, e->admin.annex, e->admin.annex_len);
		commit->annex.bytes = e->admin.annex_len;
	}
	commit->version++;
	commit->is_put = true;
	write_state(c, v);
}

void rf_commit_init(struct volume *v, uint8_t *payload, uint8_t *annex, uint8_t *halves)
{
	v->commit.annex.data = annex;
	v->commit.payload = payload;
	v->commit.halves = halves;
}

void rf_commit_restore(struct volume *v, const struct rf_checkpoint_volume *saved)
{
	v->commit.id = saved->state_seq;
	v->commit.version = saved->state_attempted;
	v->commit.committed = saved->state_committed;
}

void rf_commit_load(struct volume *v)
{
	struct commit *commit = &v->commit;

	rf_assert(v->role == RF_ROLE_LOADING);
	*commit = (struct commit){.id = commit->id,
				  .loading = true,
				  .payload = commit->payload,
				  .annex.data = commit->annex.data,
				  .halves = commit->halves};
	rf_op_reset_read_backoff(v);
}

/*
 * Decode one half of a state record. Returns false if the half is torn, in which case its write
 * was never acknowledged.
 */
static bool decode_state_half(const struct rf_core *c, const struct volume *v, uint32_t node,
			      uint32_t half, const uint8_t *bytes, struct rf_state *s)
{
	return rf_state_decode(bytes, &c->super.id, v->number, node, half, s) == RF_RECORD_OK &&
	       rf_state_payload_is_valid(bytes, rf_geo_half_bytes(&c->super), s);
}

/*
 * Take the payload and the annex of a half, each if it is the newest so far. A restarted daemon
 * takes only the payload that the previous daemon last committed, because a newer version may
 * exist only on a minority of the disks.
 */
static void adopt_half_if_newer(struct rf_core *c, struct volume *v, uint32_t node,
				uint32_t half, const uint8_t *bytes)
{
	struct commit *commit = &v->commit;
	struct rf_state s;

	if (!decode_state_half(c, v, node, half, bytes, &s))
		return;
	rf_newest_annex_scan(&commit->annex, node, bytes, &s);
	if (!commit->loading &&
	    (node != c->me || s.epoch != v->leadership.epoch || s.version != commit->committed))
		return;
	if (node == c->me)
		commit->id = rf_max_u64(commit->id, s.seq);
	if (!is_newer_stamp((struct state_stamp){s.epoch, s.version}, commit->best))
		return;
	rf_assert(s.length_bytes <= rf_geo_payload_bytes(&c->super));
	commit->best = (struct state_stamp){s.epoch, s.version};
	commit->length = s.length_bytes;
	memcpy(v->commit.payload, bytes + RF_RECORD_BYTES, s.length_bytes);
}

/*
 * Each node has two buffers (halves) on each disk for the volume's application state, and
 * writes them alternately. Remember which state version each of this node's buffers on `disk`
 * holds, so that the next commit overwrites the older one.
 */
static void record_own_halves(struct rf_core *c, struct volume *v, uint32_t disk,
			      const uint8_t *halves)
{
	struct commit *commit = &v->commit;
	struct rf_state s;

	if (commit->known & DISK_BIT(disk))
		return;
	commit->known |= DISK_BIT(disk);
	for (uint32_t h = 0; h < 2; h++)
		if (decode_state_half(c, v, c->me, h, halves + h * rf_geo_half_bytes(&c->super),
				      &s))
			commit->own[disk][h] = (struct state_stamp){s.epoch, s.version};
}

bool rf_commit_is_restored(const struct volume *v)
{
	rf_assert(v->leadership.epoch && !v->commit.loading);
	return v->commit.best.epoch == v->leadership.epoch;
}

void rf_commit_on_read(struct rf_core *c, struct volume *v, const struct disk_op *op,
		       const uint8_t *states)
{
	struct commit *commit = &v->commit;
	uint64_t half = rf_geo_half_bytes(&c->super);

	/*
	 * Ignore a read that started in an earlier epoch of this node, because another leader
	 * may have committed since then.
	 */
	rf_assert(!commit->loading || v->role == RF_ROLE_LOADING);
	if (RF_RULE(STATES_EPOCH, op->tag != v->leadership.epoch))
		return;
	if (!states) {
		rf_op_back_off_reads(c, v);
		commit->failed |= DISK_BIT(op->disk);
		return;
	}
	record_own_halves(c, v, op->disk, states + 2ull * (c->me - 1) * half);
	if (!commit->loading && c->join.stage != JOIN_RESUME)
		return;
	for (uint32_t j = 1; j <= c->nodes; j++)
		for (uint32_t h = 0; h < 2; h++)
			adopt_half_if_newer(c, v, j, h, states + (2ull * (j - 1) + h) * half);
	if (commit->loading)
		commit->done |= DISK_BIT(op->disk);
}

static void read_states(struct rf_core *c, struct volume *v)
{
	/*
	 * Load the committed state only from disks that have stored this node's Paxos ballot.
	 * On those disks, an old leader cannot commit after this read, because it would find
	 * the ballot and fail.
	 */
	uint8_t skipped_disks =
		RF_RULE(STATES_DISKS, true) ? (uint8_t)~v->ballot.phase2_disks : 0;

	if (c->now >= v->io.read_retry_ns)
		rf_op_read(c, OP_STATES, v->number, 0, v->commit.done | skipped_disks);
}

static void finish_loading(struct rf_core *c, struct volume *v)
{
	struct commit *commit = &v->commit;

	commit->loading = false;
	/*
	 * If the application state that was loaded from the quorum disks was written in this
	 * node's epoch or a later one, another leader has taken over.
	 */
	if (commit->best.epoch >= v->leadership.epoch) {
		rf_leadership_on_superseded(c, v);
		return;
	}
	rf_newest_annex_check_loss(&commit->annex, c->nodes, commit->best.epoch,
				   v->leadership.epoch - 1);
	commit->version = commit->best.version;
	commit->is_put = false;
	commit->id += SEQUENCE_JUMP;
#ifdef RF_MUTANT
	if (!RF_RULE(RECOMMIT, true)) {
		rf_emit_own_decision(c, v, RF_DECISION_LOADED, commit->version, commit->length);
		rf_leadership_on_loaded(c, v);
		return;
	}
#endif
	/*
	 * Write the loaded state back under the new epoch, even if it is empty. The new copy
	 * outranks any delayed write of an older leader, which the next leader could otherwise
	 * load.
	 */
	write_state(c, v);
}

void rf_commit_abort(struct rf_core *c, struct volume *v)
{
	if (v->commit.writing && v->commit.is_put)
		reject_commit(c, v);
	v->commit.loading = v->commit.writing = false;
}

void rf_commit_discard_disk(struct volume *v, uint32_t disk)
{
	v->commit.done &= (uint8_t)~DISK_BIT(disk);
	v->commit.failed |= DISK_BIT(disk);
}

static void finish_commit(struct rf_core *c, struct volume *v)
{
	struct commit *commit = &v->commit;
	enum rf_quorum_result verdict = rf_disk_quorum_result(c, commit->done, commit->failed);

	if (verdict == RF_QUORUM_PENDING)
		return; /* Keep waiting for the remaining disks. The wait is bounded, because
			   every write completes or times out. */
	commit->writing = false;
	if (verdict == RF_QUORUM_REACHED) {
		commit->committed = commit->version;
		rf_emit_own_decision(
			c, v, commit->is_put ? RF_DECISION_STATE_COMMITTED : RF_DECISION_LOADED,
			commit->version, commit->length);
		if (!commit->is_put)
			rf_leadership_on_loaded(c, v);
	} else if (commit->is_put) {
		/*
		 * The failed commit may still have reached a disk, where a later leader can
		 * find it. Its version number is therefore never reused.
		 */
		reject_commit(c, v);
	} else {
		rf_leadership_lose(c, v, RF_CAUSE_EXPIRED, 0);
	}
}

void rf_commit_advance(struct rf_core *c, struct volume *v)
{
	struct commit *commit = &v->commit;

	if (commit->loading && rf_is_majority(c, commit->done)) {
		finish_loading(c, v);
	} else if (commit->loading) {
		read_states(c, v);
	} else if (commit->writing) {
		submit_state_writes(c, v);
		finish_commit(c, v);
	}
}
