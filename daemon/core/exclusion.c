/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Fences the previous leaders after this node has won an election. The node enables its own
 * writes to the volume only when it is certain that no previous leader can write (rule
 * EXCLUSION). This file also writes the epoch sector, the on-disk record that announces the new
 * leader.
 */
#include <errno.h>
#include <string.h>

#include "state.h"

void rf_epoch_sector_update(struct rf_core *c, struct volume *v, uint32_t state)
{
	struct rf_epoch *r = &v->sector_record;
	alignas(8) uint8_t record[RF_RECORD_BYTES];

	/*
	 * Only the owner of an epoch may mark it as CLAIMED on disk. The owner may mark it as
	 * RELEASED once it has stopped writing to the volume.
	 */
	rf_assert(v->leadership.epoch != 0);
	rf_assert(state == RF_EPOCH_CLAIMED
			  ? rf_owns_epoch(v)
			  : v->role == RF_ROLE_CLOSING && !v->leadership.is_slot_open);
	*r = (struct rf_epoch){.seq = r->seq + 1,
			       .epoch = v->leadership.epoch,
			       .incarnation = c->incarnation,
			       .unix_ns = c->unix_ns,
			       .owner = c->me,
			       .state = state,
			       .drained =
				       state == RF_EPOCH_RELEASED && rf_evidence_is_drained(v)};
	rf_epoch_encode(record, &c->super.id, v->number, r);
	rf_push_update(c, v, OP_EPOCH, 0, record);
}

void rf_exclusion_init(struct volume *v, struct node_exclusion *nodes)
{
	v->exclusion.node = nodes;
}

void rf_exclusion_restore(struct volume *v, const struct rf_checkpoint_volume *saved)
{
	v->exclusion.excluded_by = saved->history.excluded_by;
	v->sector_record.seq = saved->sector_seq;
}

void rf_exclusion_begin(struct rf_core *c, struct volume *v)
{
	rf_assert(v->ballot.record.instance > v->leadership.epoch &&
		  v->ballot.record.instance <= v->claim.epoch);
	rf_assert((v->ballot.record.value_node == c->me &&
		   v->ballot.record.value_incarnation == c->incarnation) ||
		  !RF_RULE(DECIDED, true));
	rf_assert(rf_is_majority(c, v->ballot.phase2_disks));
	rf_leadership_begin(c, v);
	rf_op_reset_read_backoff(v);
	rf_declarations_forget(c, v);
	memset(v->exclusion.node, 0, sizeof(*v->exclusion.node) * (c->nodes + 1));
	v->exclusion = (struct exclusion){.node = v->exclusion.node,
					  .blocker = v->exclusion.blocker,
					  .phase2_ns = c->now,
					  .poll_ns = c->now};
	rf_epoch_sector_update(c, v, RF_EPOCH_CLAIMED);
	/* Announce the new epoch at once, so that other nodes do not start a campaign. */
	rf_heartbeat_send(c);
}

void rf_exclusion_abort(struct volume *v)
{
	v->exclusion.evicting = false;
}

void rf_exclusion_discard_disk(struct volume *v, uint32_t disk)
{
	v->exclusion.fresh_region &= (uint8_t)~DISK_BIT(disk);
	v->exclusion.fresh_slots &= (uint8_t)~DISK_BIT(disk);
}

/*
 * After winning the election, read the epoch, the ballots and all nodes' disk heartbeats again
 * to find the nodes that may still write.
 *
 * Read only disks that have stored this node's Paxos phase 2 ballot (rule PHASE2_DISKS). The
 * reason is that one and the same disk must take part in three operations: the old leader's
 * last lease renewal, the ballot write and this read. Each operation reaches only a majority of
 * the disks, and three arbitrary majorities might have no disk in common.
 */
static void submit_fresh_reads(struct rf_core *c, struct volume *v)
{
	uint8_t skipped_disks =
		RF_RULE(PHASE2_DISKS, true) ? (uint8_t)~v->ballot.phase2_disks : 0;

	if (c->now < v->io.read_retry_ns)
		return;
	rf_op_read(c, OP_FRESH_REGION, v->number, 0, v->exclusion.fresh_region | skipped_disks);
	rf_op_read(c, OP_SLOTS, v->number, 0, v->exclusion.fresh_slots | skipped_disks);
}

void rf_exclusion_on_region(struct rf_core *c, struct volume *v, const struct disk_op *op,
			    const uint8_t *region)
{
	enum rf_claim_verdict verdict;

	if (v->role != RF_ROLE_EXCLUDING || op->tag != v->leadership.epoch)
		return;
	verdict = rf_claim_evaluate(c, v, op, region, v->leadership.epoch);
	if (RF_RULE(FRESH_REGION, verdict == RF_CLAIM_SUPERSEDED)) {
		rf_leadership_on_superseded(c, v);
	} else if (verdict == RF_CLAIM_UNREADABLE) {
		rf_op_back_off_reads(c, v);
	} else if (op->submitted_ns >= v->exclusion.evicted_ns) {
		v->exclusion.fresh_region |= DISK_BIT(op->disk);
	}
}

bool rf_is_confirmed_off(const struct rf_core *c, uint32_t node, const uint8_t *mailbox,
			 uint64_t incarnation)
{
	struct rf_mailbox m;

	return rf_mailbox_decode(mailbox, &c->super.id, node, &m) == RF_RECORD_OK &&
	       m.order == RF_ORDER_STOP && m.confirmed_off && m.incarnation == incarnation;
}

static void record_node_slot(struct rf_core *c, struct volume *v, uint32_t node,
			     const struct rf_slot *s, const uint8_t *record)
{
	struct node_exclusion *x = &v->exclusion.node[node];

	if (s->seq < x->seq)
		return;
	x->is_open = (s->seq == x->seq && x->is_open) || rf_bit_get(s->gate_open, v->number);
	x->is_confirmed_off =
		x->is_open && ((s->seq == x->seq && x->is_confirmed_off) ||
			       rf_is_confirmed_off(c, node, record + c->super.id.stride_bytes,
						   s->incarnation));
	x->seq = s->seq;
	x->incarnation = s->incarnation;
	x->has_switched = !(s->change & RF_CHANGE_COPIED);
	x->fence_kind = rf_fence_kinds_get(&s->fenced, v->number);
	/*
	 * Each node publishes how long its kernel may delay a write, as one value for all
	 * volumes. That delay is irrelevant for this volume if its storage rejects a fenced
	 * node's writes.
	 */
	x->held_s = rf_fence_has(x->fence_kind, RF_CAP_ABORTS) ? 0 : s->held_s;
}

static void update_blocker(struct rf_core *c, struct volume *v, const uint8_t *slots)
{
	const uint8_t *record =
		slots + 2ull * (v->exclusion.blocker - 1) * c->super.id.stride_bytes;
	struct rf_slot s;

	rf_assert(v->exclusion.blocker != c->me && v->exclusion.blocker <= c->nodes);
	if (rf_slot_decode(record, &c->super.id, v->exclusion.blocker, &s) == RF_RECORD_OK)
		record_node_slot(c, v, v->exclusion.blocker, &s, record);
}

/*
 * Process one disk's copy of another node's slot record, to find out whether that node must be
 * fenced. If the disks differ, the readable copy with the highest sequence number is used.
 */
static void merge_slot_copy(struct rf_core *c, struct volume *v, uint32_t node, uint32_t disk,
			    const uint8_t *record)
{
	struct node_exclusion *x = &v->exclusion.node[node];
	struct rf_slot s;

	if (rf_slot_decode(record, &c->super.id, node, &s) != RF_RECORD_OK) {
		rf_emit_decision(c, v, RF_DECISION_UNREADABLE, node, v->leadership.epoch, disk,
				 RF_KIND_SLOT);
		return;
	}
	rf_assert(!(x->readable & DISK_BIT(disk)));
	x->readable |= DISK_BIT(disk);
	record_node_slot(c, v, node, &s, record);
}

void rf_exclusion_on_slots(struct rf_core *c, struct volume *v, const struct disk_op *op,
			   const uint8_t *slots)
{
	if (v->exclusion.blocker && slots)
		update_blocker(c, v, slots);
	if (v->role != RF_ROLE_EXCLUDING || op->tag != v->leadership.epoch)
		return;
	if (!slots) {
		rf_op_back_off_reads(c, v);
		return;
	}
	rf_rollback_check_slot(c, op, slots + 2ull * (c->me - 1) * c->super.id.stride_bytes);
	if (v->role != RF_ROLE_EXCLUDING || !rf_rollback_is_disk_usable(c, op->disk))
		return;
	rf_each_other (c, j) {
		const uint8_t *record = slots + 2ull * (j - 1) * c->super.id.stride_bytes;

		rf_peer_on_slot(c, j, op->disk, record);
		if (!(v->exclusion.fresh_slots & DISK_BIT(op->disk)))
			merge_slot_copy(c, v, j, op->disk, record);
	}
	v->exclusion.fresh_slots |= DISK_BIT(op->disk);
}

static void mark_excluded(struct rf_core *c, struct volume *v, uint32_t node, uint32_t method)
{
	struct node_exclusion *x = &v->exclusion.node[node];

	rf_assert(node != c->me && v->role == RF_ROLE_EXCLUDING && !x->method);
	x->method = method;
	v->exclusion.excluded_by |= method;
	if (method != RF_WAY_CLOSED)
		rf_emit_decision(c, v, RF_DECISION_NODE_EXCLUDED, node, v->leadership.epoch,
				 method, 0);
}

#ifdef RF_MUTANT
/*
 * Deliberately use outdated copies of the other nodes' slot records, from before the election.
 * This unsafe code exists only in test builds, to show that the tests detect a violation of
 * rule FRESH_READ.
 */
static void use_stale_slot_reads(struct rf_core *c, struct volume *v)
{
	for (uint32_t j = 1; j <= c->nodes && !RF_RULE(FRESH_READ, true); j++) {
		struct node_exclusion *x = &v->exclusion.node[j];

		x->is_open = rf_bit_get(c->peer[j].gate_open, v->number);
		x->seq = c->peer[j].disk_seq;
		x->incarnation = c->peer[j].incarnation;
		x->readable = (uint8_t)(DISK_BIT(c->disks) - 1);
	}
}
#endif

/*
 * Return the extra time to wait for a host whose kernel may delay a write for `held_s` seconds.
 * The result is 0 if the regular grace period after a lease already covers that delay.
 */
uint64_t rf_extra_inflight_ns(const struct rf_core *c, uint16_t held_s)
{
	uint64_t ns = RF_RULE(HELD, true) ? held_s * 1000 * RF_MS_NS : 0;

	return ns > c->grace_ns ? ns - c->grace_ns : 0;
}

/*
 * Return the time by which the lease of `node` and the grace period have certainly passed,
 * allowing for clock drift.
 */
static uint64_t get_lease_expiry_ns(struct rf_core *c, struct volume *v, uint32_t node)
{
	const struct node_exclusion *x = &v->exclusion.node[node];
	const struct peer *p = &c->peer[node];
	bool readable = rf_is_majority(c, x->readable);
	/*
	 * By default, count the old leader's lease from the time at which this node won the
	 * election (Paxos phase 2). The old leader cannot have renewed its lease after that.
	 * This start time is safe even if the old leader's slot record is unreadable.
	 */
	uint64_t read_ns = v->exclusion.phase2_ns;
	uint64_t wait =
		c->expiry_ns + rf_extra_inflight_ns(c, readable ? x->held_s : p->held_s);

	/*
	 * Each lease renewal changes the old leader's heartbeat record on disk. If that record
	 * is unchanged since an earlier read, the last renewal came before that read. The lease
	 * time can then be counted from that read, which shortens the wait.
	 */
	if (readable && p->disk_seq == x->seq && p->incarnation == x->incarnation &&
	    p->disk_seq_ns < read_ns)
		read_ns = p->disk_seq_ns;
#ifdef RF_MUTANT
	else if (readable && !RF_RULE(SEQUENCE_RESTART, true))
		read_ns = p->first_ns;
	if (!RF_RULE(GRACE, true))
		wait -= c->grace_ns;
	if (!RF_RULE(EPSILON, true))
		wait = c->lease_ns + c->grace_ns;
#endif
	/*
	 * The old leader cannot renew its lease after this node has won the election. The
	 * countdown to the lease expiry therefore starts no later than the election win.
	 */
	rf_assert(read_ns <= v->exclusion.phase2_ns || !RF_RULE(SEQUENCE_RESTART, true));
	return rf_max_u64(read_ns + wait, rf_migrate_old_lease_end(c, node));
}

static bool is_waiting_for_node(const struct volume *v, const struct node_exclusion *x)
{
	return v->role == RF_ROLE_EXCLUDING && x->until_ns && !x->method;
}

static void classify_nodes(struct rf_core *c, struct volume *v)
{
	rf_each_other (c, j) {
		struct node_exclusion *x = &v->exclusion.node[j];
		bool readable = rf_is_majority(c, x->readable);
		/*
		 * If the heartbeat record of node `j` is older than a copy that was read
		 * earlier, the disk was rolled back. Such a record does not prove that node `j`
		 * has given up its write access.
		 */
		bool is_stale = RF_RULE(SLOT_ROLLBACK, x->seq < c->peer[j].disk_seq);

		if (x->method || x->until_ns)
			continue;
		if (readable ? !x->is_open && !is_stale : !RF_RULE(UNREADABLE_OPEN, true)) {
			mark_excluded(c, v, j, RF_WAY_CLOSED);
			continue;
		}
		x->until_ns = get_lease_expiry_ns(c, v, j);
		rf_emit_decision(c, v, RF_DECISION_EXCLUDE, j, v->leadership.epoch,
				 x->incarnation,
				 x->until_ns > c->now ? x->until_ns - c->now : 0);
	}
}

/*
 * Treat `node` as fenced if its new disk heartbeat shows that it has stopped writing to the
 * volume. That node cannot resume writing, because it must first read the quorum disks, where
 * it would find this node's newer ballot.
 *
 * One disk is enough, but its record must be newer than all copies that this node read after
 * winning the election. An older record may come from a disk that missed a write.
 */
void rf_exclusion_on_peer_slot(struct rf_core *c, uint32_t node, const struct rf_slot *s)
{
	rf_each_volume (c, v) {
		struct node_exclusion *x = &v->exclusion.node[node];

		if (is_waiting_for_node(v, x) && s->seq > x->seq &&
		    rf_is_majority(c, x->readable) && !rf_bit_get(s->gate_open, v->number))
			mark_excluded(c, v, node, RF_WAY_ACKNOWLEDGED);
	}
}

/*
 * Treat `node` as fenced if it confirms in an authenticated datagram that it has stopped
 * writing. The datagram must name this node's epoch, which rules out a replay (rule
 * ACKNOWLEDGED).
 */
void rf_exclusion_on_closed(struct rf_core *c, struct volume *v, uint32_t node, uint64_t epoch)
{
	struct node_exclusion *x = &v->exclusion.node[node];

	if (is_waiting_for_node(v, x) &&
	    !RF_RULE(ACKNOWLEDGED, epoch != v->leadership.epoch ||
					   x->incarnation != c->peer[node].incarnation))
		mark_excluded(c, v, node, RF_WAY_ACKNOWLEDGED);
}

/*
 * Repeat an EVICT request for which the fence is waiting. The interval grows with the wait, so
 * that it adds little to a short one.
 */
static void poll_waiting_fence(struct rf_core *c, struct volume *v)
{
	struct exclusion *x = &v->exclusion;
	const uint64_t waited_ns = c->now - x->phase2_ns;

	x->evict_retry_ns = c->now + rf_min_u64(waited_ns / 32 + 2 * RF_MS_NS, c->hb_ns);
	if (c->now < x->recheck_ns)
		return;
	x->recheck_ns = c->now + c->hb_ns;
	rf_claim_request_read(c, v);
}

/*
 * Handle the result of an eviction at the array or NBD server. Only the result OK counts as
 * fencing (rule PROVEN).
 */
void rf_exclusion_on_evicted(struct rf_core *c, struct volume *v, uint32_t result,
			     int32_t error)
{
	struct exclusion *x = &v->exclusion;

	x->evicting = false;
	if (v->role != RF_ROLE_EXCLUDING)
		return;
	if (!RF_RULE(PROVEN, result != RF_FENCE_OK)) {
		x->evicted = true;
		/* A leader reads the claim region again when it obtains its first lease. */
		if (RF_RULE(EVICT_LAST_READ, v->is_foreign_lease)) {
			x->evicted_ns = c->now;
			x->fresh_region = 0;
		}
		return;
	}
	if (rf_fence_is_waiting(error)) {
		x->errors = 0;
		poll_waiting_fence(c, v);
		return;
	}
	x->has_failed = true;
	x->errors += error != ETIMEDOUT;
	v->exclusion.evict_retry_ns = c->now + c->hb_ns;
	if (!rf_eviction_removes_key(c, v))
		rf_emit_own_decision(c, v, RF_DECISION_EVICT_FAILED, result, 0);
	/*
	 * The storage did not fence the old leader. Handle two possible causes:
	 * - Another node has a newer epoch. Read the quorum disks to find out.
	 * - A delayed write has overwritten this node's epoch sector. Write the sector again.
	 */
	rf_claim_request_read(c, v);
	rf_epoch_sector_update(c, v, RF_EPOCH_CLAIMED);
}

/* Return true if the host of a lease has no program left that could write (rule EVICT_QUIET).
 */
static bool is_host_quiet(const struct volume *v)
{
	const struct node_exclusion *x = &v->exclusion.node[rf_host_of_lease(v->number)];

	return RF_RULE(EVICT_QUIET, x->is_confirmed_off ||
					    x->method & (RF_WAY_CLOSED | RF_WAY_ACKNOWLEDGED));
}

static void request_eviction(struct rf_core *c, struct volume *v)
{
	if (!(v->local.can & RF_FENCE_CAN_EVICT) || v->exclusion.evicting ||
	    v->exclusion.evicted || c->now < v->exclusion.evict_retry_ns)
		return;
	/* The fence is not silent while its request waits for a flush. */
	if (!rf_cache_is_flushed(v))
		rf_eviction_note_wait(c, v);
	/*
	 * Do not ask the storage to fence the old leader until this node's new epoch is durable
	 * on the quorum disks. The NBD server reads the epoch there to verify the request.
	 */
	if (!rf_push_is_durable(c, &v->io.sector) || !rf_cache_is_flushed(v))
		return;
	v->exclusion.evicting = true;
	rf_evidence_send_evict(c, v, v->is_foreign_lease && is_host_quiet(v));
}

/*
 * Return the fence that `node` uses. The kind of fence comes from the node's disk heartbeat.
 * The identity of the NBD server or devices that the fence acts on comes from the node's Paxos
 * ballot record.
 */
static struct rf_fence get_node_fence(const struct volume *v, uint32_t node)
{
	return (struct rf_fence){.kind = v->exclusion.node[node].fence_kind,
				 .id = v->declarations.node[node].fence};
}

static enum rf_exclusion evaluate_exclusion(const struct rf_core *c, const struct volume *v,
					    uint32_t node, bool is_expired)
{
	const struct node_exclusion *x = &v->exclusion.node[node];
	const struct rf_fence fence = get_node_fence(v, node);
	const bool lacks_luns =
		v->is_foreign_lease && node == rf_host_of_lease(v->number) &&
		RF_RULE(EVICT_KNOWN_LUNS,
			!fence.id.device_count || !v->local.fence.id.device_count);
	const struct rf_fence_evidence evidence = {
		.aborted_by = v->exclusion.evicted && !lacks_luns ? &v->local.fence : NULL,
		/* No grant follows an eviction, so no later step would fence the host. */
		.next = RF_RULE(EVICT_PROOF, v->is_foreign_lease) ? NULL : &v->local.fence,
		.is_expired = is_expired,
		.is_superseded = rf_max_u64(v->declarations.opened_epoch,
					    v->ballot.record.opened_epoch) >
				 v->declarations.node[node].ballot_epoch,
		.is_host_down = x->is_confirmed_off};

	rf_assert(node != c->me);
	return rf_fence_evaluate(&fence, &evidence);
}

/*
 * Give up the epoch because this node cannot fence `node`. Another node that uses the same
 * fence as `node` can then take over.
 */
static void abandon_exclusion(struct rf_core *c, struct volume *v, uint32_t node)
{
	rf_assert(v->role == RF_ROLE_EXCLUDING && !v->leadership.is_slot_open);
	v->exclusion.blocker = node;
	rf_emit_decision(c, v, RF_DECISION_CANNOT_FENCE, node, v->leadership.epoch,
			 v->exclusion.node[node].fence_kind, v->local.fence.kind);
	rf_leadership_lose(c, v, RF_CAUSE_GATE, 0);
}

void rf_exclusion_check_blocker(struct rf_core *c, struct volume *v)
{
	if (!v->exclusion.blocker)
		return;
	rf_assert(!rf_owns_epoch(v));
	/*
	 * This node stopped campaigning because it could not fence a previous leader. Resume if
	 * that leader seems to have stopped writing. A wrong guess is safe, because the check
	 * is repeated after the next election.
	 */
	if (!v->exclusion.node[v->exclusion.blocker].is_open ||
	    evaluate_exclusion(c, v, v->exclusion.blocker, true) != RF_EXCLUSION_UNENFORCED) {
		v->exclusion.blocker = 0;
		rf_holdoff_on_recovery(v);
	} else if (c->now >= c->heartbeat.next_ns) {
		rf_op_read(c, OP_SLOTS, v->number, 0, 0);
		rf_claim_request_read(c, v);
	}
}

static bool are_all_excluded(struct rf_core *c, struct volume *v)
{
	bool all = true;

	rf_each_other (c, j) {
		struct node_exclusion *x = &v->exclusion.node[j];
		enum rf_exclusion result;
		struct rf_fence fence;

		x->is_confirmed_off |=
			c->peer[j].is_retired && c->peer[j].incarnation == x->incarnation;
		if (x->method)
			continue;
		result = evaluate_exclusion(c, v, j, !RF_RULE(EXCLUSION, c->now < x->until_ns));
		/* Another host may have the LUNs that this node's fence has not covered. */
		if (result == RF_EXCLUSION_UNENFORCED && v->is_foreign_lease &&
		    v->exclusion.evicted)
			rf_eviction_on_failure(c, v, EXDEV);
		if (result == RF_EXCLUSION_PENDING ||
		    (result == RF_EXCLUSION_UNENFORCED && v->is_foreign_lease)) {
			all = false;
			continue;
		}
		if (RF_RULE(UNENFORCED, result == RF_EXCLUSION_UNENFORCED)) {
			abandon_exclusion(c, v, j);
			return false;
		}
		fence = get_node_fence(v, j);
		mark_excluded(c, v, j,
			      v->exclusion.evicted && rf_fence_aborts(&v->local.fence, &fence)
				      ? RF_WAY_ABORTED
				      : RF_WAY_EXPIRED);
	}
	return all;
}

/*
 * Reread the disk heartbeats of the nodes that are not fenced yet. If a node reports that it
 * has given up its write access, this node need not wait for that node's lease to expire.
 */
static void poll_open_nodes(struct rf_core *c, struct volume *v)
{
	if (c->now < v->exclusion.poll_ns)
		return;
	v->exclusion.poll_ns = c->now + c->hb_ns / 2;
	rf_each_other (c, j)
		if (is_waiting_for_node(v, &v->exclusion.node[j]))
			rf_peer_read_slot(c, j);
}

/* Return true if this node may not open its epoch yet, because only EVICT registers it. */
static bool awaits_registration(const struct volume *v)
{
	return rf_eviction_awaits_fence(v) &&
	       (v->is_own_lease || rf_fence_has(v->local.fence.kind, RF_CAP_RESERVES_DEVICE));
}

/* Give up a volume that this node cannot reserve, so that another node can try. */
static void limit_registration(struct rf_core *c, struct volume *v)
{
	rf_assert(!v->leadership.is_slot_open && !rf_super_is_pool(&c->super));
	if (!RF_RULE(REGISTER_LIMIT, v->exclusion.errors > 1 || rf_eviction_is_stuck(c, v)))
		return;
	rf_emit_own_decision(c, v, RF_DECISION_GATE_FAILED, RF_FENCE_EVICT, RF_FENCE_FAILED);
	rf_leadership_lose(c, v, RF_CAUSE_GATE, 0);
}

void rf_exclusion_advance(struct rf_core *c, struct volume *v)
{
	rf_push(c, v, OP_EPOCH);
	if (v->role != RF_ROLE_EXCLUDING)
		return;
	request_eviction(c, v);
	if (RF_RULE(FRESH_READ, true) &&
	    !rf_is_majority(c, v->exclusion.fresh_slots & v->exclusion.fresh_region)) {
		submit_fresh_reads(c, v);
		return;
	}
#ifdef RF_MUTANT
	use_stale_slot_reads(c, v);
#endif
	classify_nodes(c, v);
	if (!are_all_excluded(c, v) || rf_migrate_old_lease_holder(c, v)) {
		poll_open_nodes(c, v);
		return;
	}
	if (RF_RULE(ANNOUNCE, !rf_push_is_durable(c, &v->io.sector)))
		return;
	if (v->is_foreign_lease) {
		rf_eviction_on_excluded(c, v);
		return;
	}
	if (RF_RULE(HOST_REGISTER, awaits_registration(v))) {
		if (!v->is_own_lease)
			limit_registration(c, v);
		return;
	}
	rf_emit_own_decision(c, v, RF_DECISION_EXCLUDED, v->exclusion.excluded_by,
			     c->now - v->leadership.stage_ns);
	rf_leadership_on_excluded(c, v);
}
