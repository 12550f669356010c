/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Manages this node's role on a volume.
 *
 * After winning an epoch, the node:
 * 1. fences the previous leaders,
 * 2. obtains a lease and write access,
 * 3. loads the committed state and runs the reconcile hook,
 * 4. becomes the active leader and runs the promote hook.
 *
 * A voluntary end begins with the orderly stop of stop.c. When the leadership ends, the node:
 * 1. revokes its write access and drains its writes,
 * 2. stops all remaining work and runs the demote hook,
 * 3. flushes the page cache,
 * 4. records in its slot on the quorum disks that it has stopped writing,
 * 5. marks the epoch as released, unless a newer epoch exists.
 */
#include "state.h"

#define HOOK_BIT(h) ((uint8_t)(1u << (h)))

static void write_history_entry(struct rf_core *c, struct volume *v)
{
	struct rf_history *h = &v->leadership.history;
	uint32_t index = (uint32_t)(v->leadership.epoch % c->super.history);
	alignas(8) uint8_t record[RF_RECORD_BYTES];

	rf_assert(v->leadership.epoch &&
		  (v->role == RF_ROLE_ACTIVE || v->role == RF_ROLE_FOLLOWER));
	h->seq++;
	h->epoch = v->leadership.epoch;
	h->incarnation = c->incarnation;
	h->owner = c->me;
	h->excluded_by = v->exclusion.excluded_by;
	__builtin_memcpy(h->host, c->admin.host, sizeof(h->host));
	rf_history_encode(record, &c->super.id, v->number, index, h);
	rf_push_update(c, v, OP_HISTORY, index, record);
	/*
	 * Submit the write of the leadership history record now. If the daemon is shutting
	 * down, it may stop using the quorum disks before the current call of rf_core_step()
	 * returns, so a deferred write would be lost.
	 */
	rf_push(c, v, OP_HISTORY);
}

void rf_leadership_init(struct volume *v)
{
	v->role = RF_ROLE_JOINING;
}

void rf_leadership_restore(struct volume *v, const struct rf_checkpoint_volume *saved)
{
	v->leadership.epoch = saved->epoch;
	v->leadership.history = saved->history;
}

void rf_leadership_resume(struct volume *v, const struct rf_checkpoint_volume *saved)
{
	rf_assert(v->role == RF_ROLE_FOLLOWER && v->leadership.epoch &&
		  v->leadership.epoch <= v->claim.epoch);
	v->role = saved->work_started ? RF_ROLE_ACTIVE : RF_ROLE_OPENING;
	v->leadership.is_slot_open = true;
}

/*
 * The roles are numbered in the order in which a node passes through them to become leader. A
 * node may advance to the next role, return to follower, start giving up its leadership, or
 * stop.
 */
void rf_role_set(struct volume *v, enum rf_role role)
{
	enum rf_role old_role = v->role;

	rf_assert((role == old_role + 1 && role <= RF_ROLE_ACTIVE) || role == RF_ROLE_STOPPED ||
		  (role == RF_ROLE_FOLLOWER &&
		   (old_role == RF_ROLE_CANDIDATE || old_role == RF_ROLE_CLAIMING ||
		    old_role == RF_ROLE_CLOSING)) ||
		  (role == RF_ROLE_CLOSING && rf_owns_epoch(v)));
	/*
	 * A node may become a follower only after it has stopped reporting write access to the
	 * volume in its disk heartbeat.
	 */
	rf_assert(role != RF_ROLE_FOLLOWER || !v->leadership.is_slot_open);
	v->role = role;
}

/*
 * Start a history entry that records why this campaign began. The entry is written only if the
 * node becomes the active leader.
 */
void rf_leadership_on_campaign(struct rf_core *c, struct volume *v)
{
	const struct peer *owner = &c->peer[v->claim.owner];
	bool has_given_up =
		rf_peer_has_lost_disks(owner) && rf_bit_get(owner->gate_open, v->number);
	bool released =
		!has_given_up && (v->claim.epoch == 0 || v->claim.state == RF_EPOCH_RELEASED ||
				  v->campaign.is_handover_target);
	/* The outage of a leader that has lost its disks began at its last disk heartbeat. */
	uint64_t seen_ns = has_given_up ? owner->progress_ns : v->detector.seen_ns;

	v->leadership.history = (struct rf_history){
		.prev_epoch = v->claim.epoch,
		.prev_owner = v->claim.owner,
		.cause = v->claim.epoch == 0              ? RF_CAUSE_FIRST
			 : !released                      ? RF_CAUSE_SILENCE
			 : v->campaign.is_handover_target ? RF_CAUSE_HANDOVER
							  : RF_CAUSE_RELEASED,
		.suspect_us = released || !seen_ns ? 0 : rf_ns_to_us(c->now - seen_ns)};
}

void rf_leadership_begin(struct rf_core *c, struct volume *v)
{
	rf_assert(!v->leadership.is_slot_open);
	rf_role_set(v, RF_ROLE_EXCLUDING);
	v->leadership.epoch = v->ballot.record.instance;
	v->leadership.stage_ns = c->now;
	v->closing = (struct closing){0};
	rf_lease_reset(v);
}

void rf_leadership_on_excluded(struct rf_core *c, struct volume *v)
{
	struct rf_history *h = &v->leadership.history;

	rf_assert(v->role == RF_ROLE_EXCLUDING);
	h->claim_us = rf_ns_to_us(v->exclusion.phase2_ns - v->ballot.step.began_ns);
	h->prevote_us = rf_ns_to_us(v->ballot.step.began_ns - v->campaign.began_ns);
	h->exclude_us = rf_ns_to_us(c->now - v->exclusion.phase2_ns);
	rf_role_set(v, RF_ROLE_OPENING);
	v->leadership.is_slot_open = true;
	v->leadership.stage_ns = c->now;
	rf_lease_open(c, v);
}

void rf_leadership_on_opened(struct rf_core *c, struct volume *v)
{
	rf_assert(v->lease.opened);
	v->leadership.history.open_us = rf_ns_to_us(c->now - v->leadership.stage_ns);
	rf_role_set(v, RF_ROLE_LOADING);
	v->leadership.stage_ns = c->now;
	v->leadership.is_loaded = false;
	rf_commit_load(v);
}

static void begin_work(struct rf_core *c, struct volume *v)
{
	if (v->role != RF_ROLE_LOADING || !v->leadership.is_loaded || !rf_cache_is_flushed(v))
		return;
	rf_role_set(v, RF_ROLE_RECONCILING);
	rf_emit_hook(c, v, RF_HOOK_RECONCILE);
}

void rf_leadership_on_loaded(struct rf_core *c, struct volume *v)
{
	rf_assert(v->role == RF_ROLE_LOADING);
	v->leadership.is_loaded = true;
	begin_work(c, v);
}

static void become_active(struct rf_core *c, struct volume *v)
{
	rf_role_set(v, RF_ROLE_ACTIVE);
	rf_holdoff_on_active(v);
	if (v->is_own_lease)
		rf_lock_table_begin(c, v->leadership.epoch);
	v->leadership.history.reconcile_us = rf_ns_to_us(c->now - v->leadership.stage_ns);
	v->leadership.history.start_unix_ns = c->unix_ns;
	write_history_entry(c, v);
	rf_emit_own_decision(c, v, RF_DECISION_ACTIVE, v->leadership.history.cause,
			     c->now - v->campaign.began_ns);
	rf_emit_hook(c, v, RF_HOOK_PROMOTE);
}

void rf_leadership_on_hook(struct rf_core *c, struct volume *v, uint32_t hook, uint64_t epoch,
			   int32_t status)
{
	if (epoch != v->leadership.epoch || hook < 1 || hook > RF_HOOK_LAST)
		return;
	if (v->role == RF_ROLE_CLOSING) {
		v->closing.hooks &= (uint8_t)~HOOK_BIT(hook);
	} else if (v->role == RF_ROLE_RECONCILING && hook == RF_HOOK_RECONCILE &&
		   !v->stop.cause) {
		if (status == 0) {
			become_active(c, v);
			return;
		}
		rf_emit_own_decision(c, v, RF_DECISION_RECONCILE_FAILED,
				     (uint64_t)(int64_t)status, 0);
		rf_stop_begin(c, v, RF_CAUSE_RECONCILE, 0);
	}
}

bool rf_cause_is_voluntary(enum rf_cause cause)
{
	return cause == RF_CAUSE_RESIGNED || cause == RF_CAUSE_HANDOVER ||
	       cause == RF_CAUSE_SHUTDOWN || rf_cause_is_health(cause);
}

static void revoke_epoch(struct rf_core *c, struct volume *v)
{
	/* The epoch of an eviction has admitted no write. */
	if (v->is_foreign_lease) {
		v->closing.drained = v->closing.has_no_write_left = true;
		return;
	}
	v->closing.revoking = true;
	rf_emit_fence(c, RF_DO_REVOKE, v, 0);
}

/*
 * Return the newer epoch that has replaced this node's epoch, or 0 if there is none. An epoch
 * counts as soon as a Paxos ballot proposes an owner for it. If the result is nonzero, this
 * node must not mark its epoch as released, because that write could overwrite the newer
 * owner's epoch sector (rule RELEASE).
 */
static uint64_t get_superseding_epoch(const struct volume *v, enum rf_cause cause)
{
	rf_assert(v->role == RF_ROLE_CLOSING && v->leadership.epoch);
	if (RF_RULE(RELEASE, v->claim.epoch > v->leadership.epoch))
		return v->claim.epoch;
	return RF_RULE(RELEASE, cause == RF_CAUSE_SUPERSEDED) ? v->leadership.epoch + 1 : 0;
}

/*
 * End the leadership if any disk read has shown a later epoch. Whenever rf_core_step() advances
 * a volume, this check runs first.
 */
void rf_leadership_check(struct rf_core *c, struct volume *v)
{
	if (RF_RULE(RENEW_CHECK, rf_owns_epoch(v) && v->claim.epoch > v->leadership.epoch))
		rf_leadership_on_superseded(c, v);
}

void rf_leadership_on_superseded(struct rf_core *c, struct volume *v)
{
	rf_assert(rf_owns_epoch(v) && v->claim.epoch >= v->leadership.epoch);
	rf_emit_decision(c, v, RF_DECISION_SUPERSEDED, v->claim.owner, v->leadership.epoch,
			 v->claim.epoch, 0);
	rf_leadership_lose(c, v, RF_CAUSE_SUPERSEDED, 0);
}

void rf_leadership_lose(struct rf_core *c, struct volume *v, enum rf_cause cause, uint32_t to)
{
	bool work_started = v->role >= RF_ROLE_RECONCILING;

	/*
	 * If this node is still writing Paxos ballots to win the volume, abort that election. A
	 * node that is only asking its peers for permission to start an election stops by
	 * itself.
	 */
	if (v->role == RF_ROLE_CLAIMING)
		rf_campaign_abandon(c, v, c->hb_ns);
	if (!rf_owns_epoch(v))
		return;
	rf_emit_own_decision(c, v, RF_DECISION_LOSING, cause, 0);
	rf_commit_abort(c, v);
	rf_role_set(v, RF_ROLE_CLOSING);
	rf_exclusion_abort(v);
	v->closing =
		(struct closing){.cause = cause,
				 .handover_to = to,
				 .since_ns = c->now,
				 .is_release_blocked = to && rf_impairment_blocks_release(c, v),
				 .work_started = work_started,
				 .work_stopped = !work_started,
				 .superseded_by = get_superseding_epoch(v, cause)};
	v->leadership.history.end_reason =
		v->policy.given_up_epoch == v->leadership.epoch ? cause : RF_CAUSE_NONE;
	v->leadership.history.end_cause = rf_cause_is_health(cause) ? RF_CAUSE_HANDOVER : cause;
	rf_stop_on_closing(v);
	rf_lease_on_closing(v);
	rf_impairment_on_closing(v);
	rf_holdoff_on_closing(c, v);
	/* Close the write gate before stopping the remaining work (rule GATE_FIRST). */
	revoke_epoch(c, v);
	if (to)
		rf_campaign_nominate(c, v);
	/*
	 * Write the disk heartbeat immediately to publish that the leadership is ending. Skip
	 * this if a leader with write access resigns voluntarily. Its heartbeat record does not
	 * change yet, and the extra write would delay the data writes that it must wait for.
	 */
	if (!v->leadership.is_slot_open || !rf_cause_is_voluntary(cause))
		rf_slot_mark_dirty(c);
}

/*
 * Handle the fence's reply to a request to revoke this node's write access. The results OK and
 * STALE both prove that all writes of this epoch have drained (rule DRAIN). STALE means that
 * the fence has already switched to a newer epoch.
 */
void rf_leadership_on_revoked(struct rf_core *c, struct volume *v, const struct rf_event *e)
{
	const uint64_t epoch = e->fence.epoch;
	const uint32_t result = e->fence.result;
	struct closing *closing = &v->closing;

	if (v->role != RF_ROLE_CLOSING || epoch != v->leadership.epoch || closing->drained)
		return;
	closing->revoking = false;
	closing->drained = result == RF_FENCE_OK || result == RF_FENCE_STALE;
	closing->has_no_write_left =
		result == RF_FENCE_OK && !e->fence.is_partial && rf_evidence_revoke_drains(v);
	if (closing->drained)
		rf_emit_decision(c, v, RF_DECISION_DRAINED, c->me, epoch,
				 c->now - closing->since_ns, 0);
	else
		closing->retry_ns = c->now + c->hb_ns;
	rf_leadership_report_drain(c, v, closing->drained);
}

void rf_leadership_set_undrained(struct rf_core *c, bool is_undrained)
{
	c->is_undrained = is_undrained;
}

/*
 * Update the `undrained` health flag after a revoke or a cache flush, and log the first
 * failure.
 */
void rf_leadership_report_drain(struct rf_core *c, struct volume *v, bool is_drained)
{
	struct closing *closing = &v->closing;

	if (is_drained) {
		if (closing->drained)
			c->is_undrained = false;
		return;
	}
	c->is_undrained = true;
	if (!closing->undrained_logged)
		rf_emit_decision(c, v, RF_DECISION_UNDRAINED, c->me, v->leadership.epoch,
				 c->now - closing->since_ns, 0);
	closing->undrained_logged = true;
}

/*
 * Stop the services of a leadership that is ending. Normally this waits until their writes have
 * drained, but at most for the grace period in case the device hangs. If the volume has no
 * fence that blocks further writes, the services are stopped immediately. The same applies to a
 * host lease, whose revoke may have to wait for them.
 */
static void cancel_work(struct rf_core *c, struct volume *v)
{
	struct closing *closing = &v->closing;

	if (closing->cancelled || !closing->work_started)
		return;
	if (!closing->drained && !rf_lease_is_unenforced(v) && !v->is_own_lease &&
	    c->now - closing->since_ns < c->grace_ns)
		return;
	closing->cancelled = true;
	*rf_emit(c, RF_DO_CANCEL) = (struct rf_effect){
		.kind = RF_DO_CANCEL, .cancel = {v->number, v->leadership.epoch}};
	if (!rf_cause_is_voluntary(closing->cause)) {
		closing->hooks |= HOOK_BIT(RF_HOOK_LOST);
		rf_emit_hook(c, v, RF_HOOK_LOST);
	}
	closing->hooks |= HOOK_BIT(RF_HOOK_DEMOTE);
	rf_emit_hook(c, v, RF_HOOK_DEMOTE);
}

void rf_leadership_on_quiet(struct volume *v, uint64_t epoch)
{
	if (v->role == RF_ROLE_CLOSING && epoch == v->leadership.epoch)
		v->closing.work_stopped = true;
}

void rf_leadership_on_slot_encoded(struct volume *v, uint64_t seq)
{
	if (!v->leadership.is_slot_open && v->role == RF_ROLE_CLOSING && !v->closing.close_seq)
		v->closing.close_seq = seq;
}

static void send_close_message(struct rf_core *c, struct volume *v)
{
	struct closing *closing = &v->closing;
	/*
	 * Confirm to the new leader that this node has stopped writing. The datagram names the
	 * new leader's epoch, so an old confirmation cannot be replayed (rule ACKNOWLEDGED).
	 */
	struct rf_msg m = {.kind = RF_WIRE_CLOSED,
			   .closed = {closing->superseded_by, (uint16_t)v->number}};

	if (!closing->superseded_by) {
		rf_emit_own_decision(c, v, RF_DECISION_RELEASED, closing->handover_to, 0);
		m = (struct rf_msg){.kind = RF_WIRE_RELEASED,
				    .released = {v->leadership.epoch, (uint16_t)v->number,
						 (uint16_t)closing->handover_to}};
	}
	rf_emit_send(c, 0, &m);
}

/*
 * Release the volume to any node, including this one, if the target of the handover has left
 * the cluster (rule TARGET_LEFT).
 */
static void drop_absent_target(struct rf_core *c, struct volume *v)
{
	uint32_t to = v->closing.handover_to;

	if (v->closing.superseded_by ||
	    !RF_RULE(TARGET_LEFT, to && c->peer[to].state == RF_SLOT_FREE))
		return;
	v->closing.handover_to = 0;
	rf_campaign_withdraw_nomination(v);
	rf_holdoff_on_handover(c, v, c->me);
}

static void finish_closing(struct rf_core *c, struct volume *v)
{
	struct closing *closing = &v->closing;

	rf_emit_own_decision(c, v, RF_DECISION_CLOSED, closing->cause,
			     c->now - closing->since_ns);
	rf_claim_on_closed(v);
	rf_holdoff_on_closed(c, v);
	drop_absent_target(c, v);
	rf_role_set(v, RF_ROLE_FOLLOWER);
	rf_campaign_on_closed(v);
	v->leadership.history.end_unix_ns = c->unix_ns;
	if (v->leadership.history.start_unix_ns)
		write_history_entry(c, v);
	send_close_message(c, v);
}

/*
 * Notify the peers at each heartbeat that this node has given up a volume that it cannot
 * release on disk (rule GIVEN_UP). Only the first datagram names the handover target, because
 * the other nodes hold off after each such datagram.
 */
static void send_given_up_notice(struct rf_core *c, struct volume *v)
{
	struct closing *closing = &v->closing;
	const struct rf_msg m = {
		.kind = RF_WIRE_RELEASED,
		.released = {v->leadership.epoch, (uint16_t)v->number,
			     (uint16_t)(closing->notice_ns ? 0 : closing->handover_to)}};
	bool has_lost_disks = closing->cause == RF_CAUSE_EXPIRED &&
			      rf_health_flags(c) & RF_HEALTH_WRITE_FAILING;

	rf_assert(v->role == RF_ROLE_CLOSING);
	if (!RF_RULE(GIVEN_UP, closing->is_release_blocked || has_lost_disks) ||
	    rf_lease_covers_stop(v) || (closing->notice_ns && c->now < c->heartbeat.next_ns) ||
	    rf_max_u64(v->claim.epoch, v->detector.hint_epoch) > v->leadership.epoch)
		return;
	closing->notice_ns = c->now;
	rf_emit_send(c, 0, &m);
}

void rf_leadership_on_region_read(struct volume *v, const struct disk_op *op)
{
	if (v->closing.check_ns && op->submitted_ns >= v->closing.check_ns)
		v->closing.checked_disks |= DISK_BIT(op->disk);
}

/*
 * Read the claim region again if another node may have taken over unnoticed (rule
 * RELEASE_CHECK). Return true when the epoch may be marked as released.
 */
static bool check_before_release(struct rf_core *c, struct volume *v)
{
	struct closing *closing = &v->closing;
	bool has_expired = v->lease.deadline_ns && c->now >= v->lease.deadline_ns;

	rf_assert(!v->leadership.is_slot_open);
	if (!RF_RULE(RELEASE_CHECK, has_expired || closing->notice_ns) ||
	    rf_is_majority(c, closing->checked_disks))
		return true;
	if (!closing->check_ns || c->now >= c->heartbeat.next_ns)
		rf_op_read(c, OP_REGION, v->number, 0, closing->checked_disks);
	if (!closing->check_ns)
		closing->check_ns = c->now;
	return false;
}

static void close_slot(struct rf_core *c, struct volume *v)
{
	struct closing *closing = &v->closing;

	/*
	 * Report in the disk heartbeat that this node has given up write access only after all
	 * its writes to the volume have completed, and its hooks and client programs have
	 * stopped (rule DRAIN).
	 */
	if (RF_RULE(DRAIN, !closing->drained) || !closing->work_stopped || closing->hooks ||
	    !rf_cache_is_flushed(v))
		return;
	closing->superseded_by = get_superseding_epoch(v, closing->cause);
	if (v->leadership.is_slot_open) {
		v->leadership.is_slot_open = false;
		rf_slot_mark_dirty(c);
	}
	if (!closing->superseded_by && v->sector_record.state != RF_EPOCH_RELEASED) {
		if (!check_before_release(c, v))
			return;
		if (RF_RULE(LEAVE_UNLOCKS, v->is_own_lease) &&
		    !rf_lock_table_clear(c, v->leadership.epoch))
			return;
		rf_epoch_sector_update(c, v, RF_EPOCH_RELEASED);
		rf_push(c, v, OP_EPOCH);
	}
	if (!closing->close_seq || rf_slot_durable_seq(c) < closing->close_seq)
		return;
	if (!closing->superseded_by && !rf_push_is_durable(c, &v->io.sector))
		return;
	finish_closing(c, v);
}

void rf_leadership_advance(struct rf_core *c, struct volume *v)
{
	struct closing *closing = &v->closing;

	rf_push(c, v, OP_HISTORY);
	begin_work(c, v);
	if (v->role != RF_ROLE_CLOSING)
		return;
	if (!closing->drained && !closing->revoking && c->now >= closing->retry_ns)
		revoke_epoch(c, v);
	cancel_work(c, v);
	send_given_up_notice(c, v);
	close_slot(c, v);
}

bool rf_leadership_awaits_slot_write(const struct volume *v)
{
	const struct closing *closing = &v->closing;

	return v->role == RF_ROLE_CLOSING && closing->drained && closing->work_stopped &&
	       !closing->hooks && rf_cache_is_flushed(v);
}
