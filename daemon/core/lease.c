/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Obtains and renews the leader's lease, passes its deadline to the fence, and detects its
 * expiry.
 *
 * A renewal has two steps on each quorum disk. The leader writes its slot record, which states
 * that it has write access. It then reads the epoch sector and the ballots to check that no
 * newer leader exists. A renewal counts when it has succeeded on a majority of the disks. The
 * lease starts just before the write was submitted.
 */
#include "state.h"

bool rf_lease_is_active(const struct volume *v)
{
	bool renewing = v->role >= RF_ROLE_OPENING && v->role <= RF_ROLE_ACTIVE;

	rf_assert(!renewing || (v->leadership.is_slot_open && v->leadership.epoch));
	return renewing;
}

static uint32_t get_fence_kind(const struct volume *v)
{
	return v->local.fence.kind ? v->local.fence.kind : v->lease.restored_fence_kind;
}

/*
 * Return true if the volume's fence does not block writes after the lease has expired. Just
 * after a daemon restart, the fencer process has not reported its kind of fence yet, so the
 * saved kind is used.
 */
bool rf_lease_is_unenforced(const struct volume *v)
{
	return rf_fence_has(get_fence_kind(v), RF_CAP_ADVISORY);
}

bool rf_lease_ends_writes(const struct volume *v)
{
	return rf_fence_ends_writes_at_expiry(get_fence_kind(v));
}

bool rf_lease_is_kept(const struct volume *v)
{
	return RF_RULE(LEASE_KEPT,
		       v->is_own_lease && rf_fence_has(get_fence_kind(v), RF_CAP_ABORTS));
}

bool rf_lease_covers_stop(const struct volume *v)
{
	return v->role == RF_ROLE_CLOSING && v->lease.covers_stop && v->leadership.is_slot_open;
}

/*
 * Return how long a leader may keep trying to renew its lease after the lease has expired (rule
 * HOLD_ENFORCED).
 *
 * This extra time is safe only if a fence blocks the leader's writes, because another node may
 * already have taken over. Without such a fence, the result is 0.
 */
static uint64_t get_hold_ns(const struct rf_core *c, const struct volume *v)
{
	return RF_RULE(HOLD_ENFORCED, rf_lease_is_unenforced(v)) ? 0 : c->hold_ns;
}

bool rf_lease_is_renewed(const struct volume *v)
{
	return rf_lease_is_active(v) || rf_lease_covers_stop(v);
}

void rf_lease_reset(struct volume *v)
{
	v->lease = (struct lease){0};
}

void rf_lease_restore(const struct rf_core *c, struct volume *v, uint64_t deadline_ns)
{
	v->lease = (struct lease){
		.deadline_ns = RF_RULE(RESUME_RENEW, true) ? deadline_ns : c->now + c->lease_ns,
		.fence_deadline_ns = v->local.can & RF_FENCE_CAN_DEADLINE ? deadline_ns : 0,
		.opened = true,
		.restored_fence_kind = rf_fence_kinds_get(&c->slot.record.fenced, v->number),
		.restored_held_s = c->slot.record.held_s,
		.margin_min_ns = (int64_t)c->lease_ns};
}

void rf_lease_on_slot_encoded(struct volume *v, uint64_t seq)
{
	if (v->leadership.is_slot_open && !v->lease.open_seq)
		v->lease.open_seq = seq;
}

void rf_lease_on_closing(struct volume *v)
{
	bool is_graceful = v->closing.work_started && rf_cause_is_voluntary(v->closing.cause);

	rf_assert(v->role == RF_ROLE_CLOSING);
	v->lease.covers_stop = RF_RULE(STOP_RENEWS, is_graceful && rf_lease_is_unenforced(v));
}

/*
 * Request the first lease, using the same steps as a renewal. The quorum disks therefore show
 * this node as a writer before it gets write access (rule OPEN_BEFORE).
 */
void rf_lease_open(struct rf_core *c, struct volume *v)
{
	rf_assert(v->role == RF_ROLE_OPENING);
	rf_assert(v->leadership.epoch <= v->claim.epoch);
	rf_assert(rf_push_is_durable(c, &v->io.sector) || !RF_RULE(ANNOUNCE, true));
	v->lease = (struct lease){.margin_min_ns = (int64_t)c->lease_ns};
	/*
	 * Send another heartbeat to make the peers read the new epoch. Their last read may have
	 * been too early to see it.
	 */
	rf_heartbeat_send_after_write(c);
	rf_slot_mark_dirty(c);
}

static void send_grant(struct rf_core *c, struct volume *v)
{
	struct lease *l = &v->lease;

	if (l->granting || (l->sent_deadline_ns >= l->deadline_ns && !l->needs_regrant) ||
	    l->deadline_ns <= c->now || (!l->opened && !rf_cache_is_flushed(v)))
		return;
	/*
	 * If the fence does not enforce lease deadlines, write access lasts until the next
	 * leader fences this node. Such a fence needs a new grant only if the fencer process
	 * has failed and lost its state.
	 */
	if (l->opened && !(v->local.can & RF_FENCE_CAN_DEADLINE) &&
	    (!l->needs_regrant || !v->local.can))
		return;
	if (RF_RULE(ADD_DECLARED,
		    l->opened && v->is_own_lease && !rf_declaration_is_confirmed(c, v)))
		return;
	rf_assert(rf_lease_is_active(v) && l->deadline_ns <= c->now + c->lease_ns);
	l->granting = true;
	l->needs_regrant = false;
	l->sent_deadline_ns = l->deadline_ns;
	rf_emit_fence(c, RF_DO_GRANT, v, l->deadline_ns);
}

void rf_lease_add_devices(struct rf_core *c, const struct volume *v)
{
	struct rf_effect *e;

	if (v->role != RF_ROLE_ACTIVE || v->claim.epoch != v->leadership.epoch ||
	    RF_RULE(ADD_DEVICES, v->lease.deadline_ns <= c->now))
		return;
	/*
	 * Only EVICT registers a host. A former leader of a volume may have had the devices,
	 * but the opening of a host lease has ended all earlier writes under that lease.
	 */
	e = rf_emit_fence(c, RF_DO_EVICT, v, 0);
	e->fence.evidence = v->leadership.epoch << RF_FENCE_OPENED_SHIFT |
			    (v->is_own_lease ? RF_FENCE_DRAINED : 0);
	e->fence.is_for_added_devices = true;
	rf_emit_own_decision(c, v, RF_DECISION_ADD_DEVICES, 0, 0);
}

uint64_t rf_lease_confirmed_ns(const struct rf_core *c, const struct volume *v)
{
	return rf_majority_value(v->lease.renewed_ns, c->disks);
}

static void send_confirmation(struct rf_core *c, const struct volume *v)
{
	rf_assert(rf_lease_confirmed_ns(c, v) <= c->now);
	if (v->local.can & RF_FENCE_CAN_CONFIRM)
		rf_emit_fence(c, RF_DO_CONFIRM, v, 0)->fence.read_ns =
			RF_RULE(CONFIRM_READ, true) ? rf_lease_confirmed_ns(c, v) : c->now;
}

static void extend_lease(struct rf_core *c, struct volume *v, uint64_t begun_ns)
{
	struct lease *l = &v->lease;
	uint64_t deadline = rf_lease_confirmed_ns(c, v);
	int64_t margin = (int64_t)(l->deadline_ns - c->now);

	if (!deadline)
		return;
	deadline += c->lease_ns;
	/*
	 * The lease started when the renewal was submitted, so its deadline is at most one
	 * lease time from now.
	 */
	rf_assert(deadline <= c->now + c->lease_ns);
	if (deadline <= l->deadline_ns)
		return;
	if (l->opened && margin < l->margin_min_ns)
		l->margin_min_ns = margin;
	if (l->opened && margin < 0)
		rf_emit_own_decision(c, v, RF_DECISION_RENEW_LATE, (uint64_t)-margin, 0);
	else if (l->opened && c->now - begun_ns > c->lease_ns / 3 * 2)
		rf_emit_own_decision(c, v, RF_DECISION_MARGIN,
				     c->lease_ns - (c->now - begun_ns), c->lease_ns);
	if (v->is_own_lease && l->opened)
		rf_eviction_on_renewal(c);
	l->deadline_ns = deadline;
	l->hold_logged = false;
	rf_cache_set_deadline(c, v);
	if (!rf_lease_is_active(v))
		return;
	send_confirmation(c, v);
	send_grant(c, v);
}

/*
 * Rewrite the epoch sector after a delayed write of a previous owner has reverted it (rule
 * REWRITE). Do nothing while this node's own write of the sector is still pending on that disk.
 */
static void restore_epoch_sector(struct rf_core *c, struct volume *v, uint32_t disk,
				 const uint8_t *region)
{
	struct rf_epoch found = {0};

	if (!RF_RULE(REWRITE, true) || v->io.sector.durable[disk] != v->io.sector.version)
		return;
	rf_epoch_decode(region, &c->super.id, v->number, &found);
	rf_emit_own_decision(c, v, RF_DECISION_REWRITE_EPOCH, found.epoch, 0);
	rf_epoch_sector_update(c, v, RF_EPOCH_CLAIMED);
}

bool rf_lease_accepts_renewal(const struct volume *v, const struct disk_op *op)
{
	return rf_lease_is_renewed(v) && v->lease.open_seq && op->tag >= v->lease.open_seq;
}

void rf_lease_count_renewal(struct rf_core *c, struct volume *v, const struct disk_op *op)
{
	uint64_t *renewed_ns = &v->lease.renewed_ns[op->disk];

	rf_assert(rf_lease_accepts_renewal(v, op));
	*renewed_ns = rf_max_u64(*renewed_ns,
				 RF_RULE(TIME_BEFORE, true) ? op->lease_start_ns : c->now);
	extend_lease(c, v, op->lease_start_ns);
}

void rf_lease_on_renewal(struct rf_core *c, struct volume *v, const struct disk_op *op,
			 const uint8_t *region)
{
	enum rf_claim_verdict verdict;

	if (!rf_lease_accepts_renewal(v, op))
		return;
	verdict = rf_claim_evaluate(c, v, op, region, v->leadership.epoch);
	if (!rf_lease_is_renewed(v))
		return;
	v->lease.owned_ns[op->disk] = verdict == RF_CLAIM_OWNED ? op->submitted_ns : 0;
	if (RF_RULE(RENEW_CHECK, verdict == RF_CLAIM_SUPERSEDED)) {
		if (rf_lease_is_active(v))
			rf_leadership_on_superseded(c, v);
		v->lease.covers_stop = false;
		return;
	}
	/*
	 * Do not count this disk towards the lease renewal if the volume's election records on
	 * it are unreadable, or if they show that the leadership was released.
	 */
	if (verdict == RF_CLAIM_UNREADABLE || verdict == RF_CLAIM_RELEASED)
		return;
	if (verdict == RF_CLAIM_OTHER && rf_lease_is_active(v))
		restore_epoch_sector(c, v, op->disk, region);
	rf_lease_count_renewal(c, v, op);
}

/*
 * Request write access again, because the fencer process has sent a new report and may have
 * restarted without its state. If the fence does not enforce deadlines itself, allow two lease
 * times for the reply.
 */
void rf_lease_on_fence_report(struct rf_core *c, struct volume *v)
{
	struct lease *l = &v->lease;

	if (!rf_lease_is_active(v))
		return;
	l->needs_regrant = true;
	if (v->local.can && !(v->local.can & RF_FENCE_CAN_DEADLINE) && !l->fence_deadline_ns)
		l->fence_deadline_ns = c->now + 2 * c->lease_ns;
	send_grant(c, v);
}

void rf_lease_on_granted(struct rf_core *c, struct volume *v, uint64_t epoch, uint32_t result)
{
	struct lease *l = &v->lease;

	if (!rf_lease_is_active(v) || epoch != v->leadership.epoch || !l->granting)
		return;
	l->granting = false;
	if (result == RF_FENCE_OK)
		l->fence_deadline_ns =
			v->local.can & RF_FENCE_CAN_DEADLINE ? l->sent_deadline_ns : 0;
	if (result == RF_FENCE_OK && !l->opened) {
		l->opened = true;
		rf_emit_own_decision(c, v, RF_DECISION_OPENED, l->deadline_ns - c->now, 0);
		rf_leadership_on_opened(c, v);
	} else if (result == RF_FENCE_OK) {
		send_grant(c, v);
	} else if (result == RF_FENCE_STALE) {
		rf_emit_decision(c, v, RF_DECISION_SUPERSEDED, 0, v->leadership.epoch, 0, 0);
		rf_leadership_lose(c, v, RF_CAUSE_SUPERSEDED, 0);
	} else {
		rf_emit_own_decision(c, v, RF_DECISION_GATE_FAILED, RF_FENCE_GRANT, result);
		if (!l->opened)
			rf_leadership_lose(c, v, RF_CAUSE_GATE, 0);
		/*
		 * Retry the failed grant at the next lease renewal. This is safe, because an
		 * open gate closes by itself at its old deadline.
		 */
		l->needs_regrant = true;
	}
}

void rf_lease_on_fence_closed(struct rf_core *c, struct volume *v, uint64_t epoch,
			      uint32_t result)
{
	bool is_stale = result == RF_FENCE_STALE;

	if (epoch != v->leadership.epoch || !rf_lease_is_active(v))
		return;
	/*
	 * If renewals have stopped, the disks have failed and the gate works correctly. A
	 * dm-flakey gate can close several seconds before the deadline, so half a lease without
	 * a renewal is enough.
	 */
	if (!is_stale && v->lease.opened && c->now + c->lease_ns / 2 >= v->lease.deadline_ns) {
		rf_leadership_lose(c, v, RF_CAUSE_EXPIRED, 0);
		return;
	}
	rf_emit_own_decision(c, v, RF_DECISION_GATE_FAILED, 0, result);
	rf_leadership_lose(c, v, is_stale ? RF_CAUSE_SUPERSEDED : RF_CAUSE_GATE, 0);
}

void rf_lease_advance(struct rf_core *c, struct volume *v)
{
	struct lease *l = &v->lease;

	if (rf_lease_covers_stop(v) &&
	    (c->now >= l->deadline_ns || v->claim.epoch > v->leadership.epoch ||
	     RF_RULE(STOP_BOUND, c->now - v->closing.since_ns >= RF_STOP_MAX_MS * RF_MS_NS)))
		v->lease.covers_stop = false;
	if (!rf_lease_is_active(v))
		return;
	if (!l->opened) {
		if (c->now - v->leadership.stage_ns >= 2 * c->lease_ns)
			rf_leadership_lose(c, v, RF_CAUSE_EXPIRED, 0);
		else
			send_grant(c, v); /* Send the first grant of write access if it was
					     postponed for a page cache flush. */
		return;
	}
	if (rf_lease_is_kept(v))
		return;
	if (c->now < l->deadline_ns) {
		/*
		 * Give up the leadership if the fence has not accepted a lease renewal in time,
		 * even though the lease on the quorum disks is valid. After its last accepted
		 * deadline, the fence waits only hold_ns for a renewal. It then blocks this
		 * leader's writes permanently.
		 */
		if (l->fence_deadline_ns && c->now >= l->fence_deadline_ns + c->hold_ns)
			rf_leadership_lose(c, v, RF_CAUSE_GATE, 0);
		return;
	}
	if (!l->hold_logged && get_hold_ns(c, v)) {
		l->hold_logged = true;
		rf_emit_own_decision(c, v, RF_DECISION_LEASE_HELD, c->now - l->deadline_ns, 0);
	}
	/* The storage admits the writeback until the next leader fences this node. */
	if (rf_stop_needs_no_disks(v) && !rf_lease_ends_writes(v))
		return;
	if (RF_RULE(EXPIRE, c->now - l->deadline_ns >= get_hold_ns(c, v)))
		rf_leadership_lose(c, v, RF_CAUSE_EXPIRED, 0);
}
