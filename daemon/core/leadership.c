/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The role of this node on a volume, and the stages of a leadership:
 *
 *   claimed -> excluded -> opened -> committed state loaded -> reconcile hook
 *           -> active, promote hook
 *   lost    -> revoke and drain -> cancel all work, demote hook -> flush the page cache
 *           -> slot CLOSED -> epoch RELEASED (if it was not superseded)
 */
#include "state.h"

#define HOOK_BIT(h) ((uint8_t)(1u << (h)))

/* ---- history ---- */

static void history_change(struct rf_core *c, struct volume *v)
{
	struct rf_history *h = &v->leadership.history;
	uint32_t index = (uint32_t)(v->leadership.epoch % c->super.history);
	_Alignas(8) uint8_t record[RF_RECORD_BYTES];

	rf_assert(v->leadership.epoch &&
		  (v->role == RF_ROLE_ACTIVE || v->role == RF_ROLE_FOLLOWER));
	h->seq++;
	h->epoch = v->leadership.epoch;
	h->incarnation = c->incarnation;
	h->owner = c->me;
	h->excluded_by = v->exclusion.excluded_by;
	__builtin_memcpy(h->host, c->cfg.host, sizeof(h->host));
	rf_history_encode(record, &c->super.id, v->number, index, h);
	rf_push_update(c, v, OP_HISTORY, index, record);
	rf_push(c, v, OP_HISTORY); /* now: a node that leaves says FREE in this very step */
}

/* ---- the steps of a leadership ---- */

void rf_leadership_init(struct volume *v)
{
	v->role = RF_ROLE_JOINING;
}

void rf_leadership_restore(struct volume *v, const struct rf_life_volume *saved)
{
	v->leadership.epoch = saved->epoch;
	v->leadership.history = saved->history;
}

void rf_leadership_resume(struct volume *v, const struct rf_life_volume *saved)
{
	rf_assert(v->role == RF_ROLE_FOLLOWER && v->leadership.epoch &&
		  v->leadership.epoch <= v->claim.epoch);
	v->role = saved->worked ? RF_ROLE_ACTIVE : RF_ROLE_OPENING;
	v->leadership.is_slot_open = true;
}

/* Roles are numbered in the order of a leadership: a step up, or one of the ways out. */
void rf_role_set(struct volume *v, enum rf_role role)
{
	enum rf_role was = v->role;

	rf_assert((role == was + 1 && role <= RF_ROLE_ACTIVE) || role == RF_ROLE_STOPPED ||
		  (role == RF_ROLE_FOLLOWER &&
		   (was == RF_ROLE_CANDIDATE || was == RF_ROLE_CLAIMING ||
		    was == RF_ROLE_CLOSING)) ||
		  (role == RF_ROLE_CLOSING && rf_owns_epoch(v)));
	rf_assert(role != RF_ROLE_FOLLOWER ||
		  !v->leadership.is_slot_open); /* CLOSED is said first */
	v->role = role;
}

/* ---- up ---- */

/* For the history: why this leadership, if it becomes one, began. */
void rf_leadership_on_campaign(struct rf_core *c, struct volume *v)
{
	bool released = v->claim.epoch == 0 || v->claim.state == RF_EPOCH_RELEASED ||
			v->campaign.mandate;

	v->leadership.history = (struct rf_history){
		.prev_epoch = v->claim.epoch,
		.prev_owner = v->claim.owner,
		.cause = v->claim.epoch == 0   ? RF_CAUSE_FIRST
			 : v->campaign.mandate ? RF_CAUSE_HANDOVER
			 : released            ? RF_CAUSE_RELEASED
					       : RF_CAUSE_SILENCE,
		.suspect_us = released || !v->detector.seen_ns
				      ? 0
				      : rf_ns_to_us(c->now - v->detector.seen_ns)};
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
	v->leadership.history.reconcile_us = rf_ns_to_us(c->now - v->leadership.stage_ns);
	v->leadership.history.start_unix_ns = c->unix_ns;
	history_change(c, v);
	rf_emit_own_decision(c, v, RF_SAY_ACTIVE, v->leadership.history.cause,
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
	} else if (v->role == RF_ROLE_RECONCILING && hook == RF_HOOK_RECONCILE) {
		if (status == 0) {
			become_active(c, v);
			return;
		}
		rf_emit_own_decision(c, v, RF_SAY_RECONCILE_FAILED, (uint64_t)(int64_t)status,
				     0);
		rf_leadership_lose(c, v, RF_CAUSE_RECONCILE, 0);
	}
}

/* ---- down ---- */

bool rf_cause_is_voluntary(enum rf_cause cause)
{
	return cause == RF_CAUSE_RESIGNED || cause == RF_CAUSE_HANDOVER ||
	       cause == RF_CAUSE_SHUTDOWN || rf_cause_of_health(cause);
}

static void revoke(struct rf_core *c, struct volume *v)
{
	v->closing.revoking = true;
	rf_emit_fence(c, RF_DO_REVOKE, v, 0);
}

/*
 * The claim that ended this epoch, 0 = none: then it may be released. A ballot of e+1
 * supersedes before it is known to be decided, so it is named by its instance; a
 * superseded owner never writes the epoch sector again (it would turn it back).
 */
static uint64_t ended_by(const struct volume *v, enum rf_cause cause)
{
	rf_assert(v->role == RF_ROLE_CLOSING && v->leadership.epoch);
	if (RF_RULE(RELEASE, v->claim.epoch > v->leadership.epoch))
		return v->claim.epoch;
	return RF_RULE(RELEASE, cause == RF_CAUSE_SUPERSEDED) ? v->leadership.epoch + 1 : 0;
}

/* Superseded, by whatever read: known before anything else is done under this epoch. */
void rf_leadership_check(struct rf_core *c, struct volume *v)
{
	if (RF_RULE(RENEW_CHECK, rf_owns_epoch(v) && v->claim.epoch > v->leadership.epoch))
		rf_leadership_on_superseded(c, v);
}

void rf_leadership_on_superseded(struct rf_core *c, struct volume *v)
{
	rf_assert(rf_owns_epoch(v) && v->claim.epoch >= v->leadership.epoch);
	rf_emit_decision(c, v, RF_SAY_SUPERSEDED, v->claim.owner, v->leadership.epoch,
			 v->claim.epoch, 0);
	rf_leadership_lose(c, v, RF_CAUSE_SUPERSEDED, 0);
}

void rf_leadership_lose(struct rf_core *c, struct volume *v, enum rf_cause cause, uint32_t to)
{
	bool worked = v->role >= RF_ROLE_RECONCILING;

	if (v->role == RF_ROLE_CLAIMING) /* a candidate has given up by itself */
		rf_campaign_abandon(c, v, c->hb_ns);
	if (!rf_owns_epoch(v))
		return;
	rf_emit_own_decision(c, v, RF_SAY_LOSING, cause, 0);
	rf_commit_abort(c, v);
	rf_role_set(v, RF_ROLE_CLOSING);
	rf_exclusion_abort(v);
	v->closing = (struct closing){.cause = cause,
				      .to = to,
				      .since_ns = c->now,
				      .worked = worked,
				      .quiet = !worked,
				      .by_epoch = ended_by(v, cause)};
	v->leadership.history.end_reason = rf_cause_of_health(cause) ? cause : RF_CAUSE_NONE;
	v->leadership.history.end_cause = rf_cause_of_health(cause) ? RF_CAUSE_HANDOVER : cause;
	rf_lease_on_closing(v);
	rf_holdoff_on_closing(c, v);
	revoke(c, v); /* rule GATE_FIRST */
	if (to)
		rf_campaign_nominate(c, v);
	/* else the slot has no news yet, and its write would be in the way of the drain */
	if (!v->leadership.is_slot_open || !rf_cause_is_voluntary(cause))
		rf_slot_mark_dirty(c);
}

/* The answer to a revoke is a proof that nothing of this epoch is in flight; so is
 * STALE: the enforcement point admits only a newer epoch. */
void rf_leadership_on_revoked(struct rf_core *c, struct volume *v, uint64_t epoch,
			      uint32_t result)
{
	struct closing *k = &v->closing;

	if (v->role != RF_ROLE_CLOSING || epoch != v->leadership.epoch || k->drained)
		return;
	k->revoking = false;
	k->drained = result == RF_FENCE_OK || result == RF_FENCE_STALE;
	if (k->drained)
		rf_emit_decision(c, v, RF_SAY_DRAINED, c->me, epoch, c->now - k->since_ns, 0);
	else
		k->retry_ns = c->now + c->hb_ns;
	rf_leadership_report_drain(c, v, k->drained);
}

void rf_leadership_set_undrained(struct rf_core *c, bool is_undrained)
{
	c->is_undrained = is_undrained;
}

/* Publish whether the last revoke or flush has left writes of the epoch behind. */
void rf_leadership_report_drain(struct rf_core *c, struct volume *v, bool is_drained)
{
	struct closing *k = &v->closing;

	if (is_drained) {
		if (k->drained)
			c->is_undrained = false;
		return;
	}
	c->is_undrained = true;
	if (!k->undrained_said)
		rf_emit_decision(c, v, RF_SAY_UNDRAINED, c->me, v->leadership.epoch,
				 c->now - k->since_ns, 0);
	k->undrained_said = true;
}

/* The work is cancelled after the drain, but a stuck device must not keep it alive. Without an
 * enforcing fence there is nothing to drain, and only the cancellation stops its writes. */
static void cancel(struct rf_core *c, struct volume *v)
{
	struct closing *k = &v->closing;

	if (k->cancelled || !k->worked)
		return;
	if (!k->drained && !rf_lease_is_unenforced(v) && c->now - k->since_ns < c->grace_ns)
		return;
	k->cancelled = true;
	*rf_emit(c, RF_DO_CANCEL) = (struct rf_effect){
		.kind = RF_DO_CANCEL, .cancel = {v->number, v->leadership.epoch}};
	if (!rf_cause_is_voluntary(k->cause)) {
		k->hooks |= HOOK_BIT(RF_HOOK_LOST);
		rf_emit_hook(c, v, RF_HOOK_LOST);
	}
	k->hooks |= HOOK_BIT(RF_HOOK_DEMOTE);
	rf_emit_hook(c, v, RF_HOOK_DEMOTE);
}

void rf_leadership_on_quiet(struct volume *v, uint64_t epoch)
{
	if (v->role == RF_ROLE_CLOSING && epoch == v->leadership.epoch)
		v->closing.quiet = true;
}

void rf_leadership_on_slot_encoded(struct volume *v, uint64_t seq)
{
	if (!v->leadership.is_slot_open && v->role == RF_ROLE_CLOSING && !v->closing.close_seq)
		v->closing.close_seq = seq;
}

static void tell(struct rf_core *c, struct volume *v)
{
	struct closing *k = &v->closing;
	/* rule ACKNOWLEDGED: it names the claim it saw */
	struct rf_msg m = {.kind = RF_WIRE_CLOSED,
			   .closed = {k->by_epoch, (uint16_t)v->number}};

	if (!k->by_epoch) {
		rf_emit_own_decision(c, v, RF_SAY_RELEASED, k->to, 0);
		m = (struct rf_msg){.kind = RF_WIRE_RELEASED,
				    .released = {v->leadership.epoch, (uint16_t)v->number,
						 (uint16_t)k->to}};
	}
	rf_emit_send(c, 0, &m);
}

static void finish(struct rf_core *c, struct volume *v)
{
	struct closing *k = &v->closing;

	rf_emit_own_decision(c, v, RF_SAY_CLOSED, k->cause, c->now - k->since_ns);
	rf_claim_on_closed(v);
	rf_holdoff_on_closed(c, v);
	rf_role_set(v, RF_ROLE_FOLLOWER);
	rf_campaign_on_closed(v);
	v->leadership.history.end_unix_ns = c->unix_ns;
	if (v->leadership.history.start_unix_ns)
		history_change(c, v);
	tell(c, v);
}

static void close_slot(struct rf_core *c, struct volume *v)
{
	struct closing *k = &v->closing;

	/* CLOSED only when drained and all work under it is gone */
	if (RF_RULE(DRAIN, !k->drained) || !k->quiet || k->hooks || !rf_cache_is_flushed(v))
		return;
	k->by_epoch = ended_by(v, k->cause);
	if (v->leadership.is_slot_open) {
		v->leadership.is_slot_open = false;
		rf_slot_mark_dirty(c);
	}
	if (!k->by_epoch && v->sector_record.state != RF_EPOCH_RELEASED) {
		rf_epoch_sector_update(c, v, RF_EPOCH_RELEASED);
		rf_push(c, v, OP_EPOCH);
	}
	if (!k->close_seq || rf_slot_durable_seq(c) < k->close_seq)
		return;
	if (!k->by_epoch && !rf_push_is_durable(c, &v->io.sector))
		return;
	finish(c, v);
}

void rf_leadership_advance(struct rf_core *c, struct volume *v)
{
	struct closing *k = &v->closing;

	rf_push(c, v, OP_HISTORY);
	begin_work(c, v);
	if (v->role != RF_ROLE_CLOSING)
		return;
	if (!k->drained && !k->revoking && c->now >= k->retry_ns)
		revoke(c, v);
	cancel(c, v);
	close_slot(c, v);
}
