/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides when this node evicts another host from a pool, and records the result.
 *
 * An eviction is an ordinary leadership of the other host's lease that ends after the
 * exclusion. The campaign, the claim and the fence are the same as for any volume.
 */
#include <errno.h>

#include "state.h"

/* A fencer waits this long for the writes of a host if the array confirms no abort. */
#define FENCE_WAIT_NS (30 * 1000 * RF_MS_NS)
/* A fencer that waits for the array reports this within this time. */
#define FENCE_SILENCE_NS (15 * 1000 * RF_MS_NS)

static const struct volume *get_own_lease(const struct rf_core *c)
{
	rf_assert(rf_super_is_pool(&c->super));
	return &c->volume[rf_host_lease_of(c->me)];
}

uint64_t rf_own_lease_epoch(const struct rf_core *c)
{
	const struct volume *own = get_own_lease(c);

	rf_assert(own->is_own_lease);
	return own->role == RF_ROLE_ACTIVE && own->claim.epoch == own->leadership.epoch
		       ? own->leadership.epoch
		       : 0;
}

uint64_t rf_fenced_below(const struct volume *v)
{
	if (!RF_RULE(LOCK_FENCED, true))
		return v->claim.epoch;
	return rf_max_u64(v->declarations.opened_epoch, v->ballot.record.opened_epoch);
}

/* Return the time of rule EVICT_LIMIT, with the given limit for a fence at the storage. */
static uint64_t get_limit_ns(const struct rf_core *c, uint64_t storage_fence_ns)
{
	uint64_t fence_ns = 2 * c->expiry_ns;

	if (!rf_lease_is_unenforced(get_own_lease(c)) && fence_ns > storage_fence_ns)
		fence_ns = storage_fence_ns;
	return 2 * c->suspect_ns + fence_ns;
}

/* Allow twice the wait, because a node that has just started begins an eviction late. */
uint64_t rf_eviction_limit_ns(const struct rf_core *c)
{
	return get_limit_ns(c, 2 * FENCE_WAIT_NS);
}

/* Return the time since the start of the last successful renewal of this node's own lease. */
static uint64_t get_renewal_age_ns(const struct rf_core *c)
{
	const uint64_t deadline_ns = get_own_lease(c)->lease.deadline_ns;

	/* A deadline from before a change of the timings can be more than one lease away. */
	return rf_max_u64(c->now + c->lease_ns, deadline_ns) - deadline_ns;
}

static bool is_own_io_stalled(const struct rf_core *c)
{
	return get_renewal_age_ns(c) > c->hb_ns + c->suspect_ns / 2;
}

bool rf_own_lease_has_lapsed(const struct rf_core *c)
{
	return rf_super_is_pool(&c->super) && rf_own_lease_epoch(c) &&
	       (get_own_lease(c)->impaired.no_device_ns ||
		get_renewal_age_ns(c) >= c->lease_ns);
}

bool rf_eviction_lacks_evidence(const struct rf_core *c)
{
	return rf_super_is_pool(&c->super) &&
	       (is_own_io_stalled(c) || rf_own_lease_has_lapsed(c));
}

static uint64_t get_standstill_limit_ns(const struct rf_core *c)
{
	return rf_max_u64(c->lease_ns, RECOVERY_MIN_NS) + c->suspect_ns;
}

bool rf_eviction_is_overdue(const struct rf_core *c, const struct volume *v)
{
	return v->eviction.standstill_ns >= get_standstill_limit_ns(c);
}

bool rf_eviction_excuses_silence(const struct rf_core *c, const struct volume *v)
{
	return v->is_foreign_lease && rf_own_lease_epoch(c) &&
	       RF_RULE(EVICT_OWN_IO,
		       is_own_io_stalled(c) || c->now < v->eviction.excused_until_ns);
}

void rf_eviction_on_renewal(struct rf_core *c)
{
	const uint64_t age_ns = get_renewal_age_ns(c), limit_ns = get_standstill_limit_ns(c);

	rf_assert(rf_lease_is_renewed(get_own_lease(c)));
	rf_each_other (c, j) {
		struct eviction *e = &c->volume[rf_host_lease_of(j)].eviction;

		/* Hosts recover at different times, and more so after a longer stall. */
		if (is_own_io_stalled(c))
			e->excused_until_ns = c->now + rf_min_u64(4 * age_ns, limit_ns);
		if (!RF_RULE(EVICT_OWN_IO, rf_own_lease_has_lapsed(c)))
			e->standstill_ns += rf_min_u64(c->now - e->counted_ns, 2 * c->hb_ns);
		else if (e->standstill_ns < limit_ns)
			e->standstill_ns = 0;
		e->counted_ns = c->now;
	}
}

/* Restart the count of rule EVICT_NO_RENEWAL if the owner of the lease has renewed it. */
static void observe_renewal(const struct rf_core *c, struct volume *v)
{
	const struct peer *p = &c->peer[v->claim.owner ?: rf_host_of_lease(v->number)];
	struct eviction *e = &v->eviction;

	rf_assert(v->is_foreign_lease);
	/* A host that has not switched to a changed area yet renews its lease in the old one.
	 */
	if (v->claim.owner == c->me || (p->copied && v->detector.seen_ns > e->renewed_ns) ||
	    (p->progress_ns > e->renewed_ns && !(p->health & RF_HEALTH_NO_RENEWAL))) {
		e->renewed_ns = e->counted_ns = c->now;
		e->standstill_ns = 0;
	}
}

void rf_eviction_set_needed(struct volume *v, bool is_needed)
{
	rf_assert(v->is_foreign_lease);
	v->eviction.is_needed = is_needed;
}

void rf_eviction_force(struct rf_core *c, uint32_t node)
{
	rf_each_volume (c, v)
		if (v->is_foreign_lease && rf_host_of_lease(v->number) == node) {
			v->eviction.forced_epoch = v->claim.epoch;
			v->eviction.forced_until_ns = c->now + rf_eviction_limit_ns(c);
			rf_holdoff_on_handover(c, v, c->me);
		}
}

static bool is_requested_by_admin(const struct rf_core *c, const struct volume *v)
{
	return c->now < v->eviction.forced_until_ns &&
	       rf_fenced_below(v) <= v->eviction.forced_epoch;
}

void rf_eviction_remove_key(struct rf_core *c, uint32_t node)
{
	rf_each_volume (c, v) {
		if (!v->is_foreign_lease || rf_host_of_lease(v->number) != node ||
		    v->role != RF_ROLE_FOLLOWER)
			continue;
		v->eviction.key_epoch = v->claim.epoch;
		v->eviction.key_until_ns = c->now + 2 * c->suspect_ns;
		rf_claim_request_read(c, v);
	}
}

/*
 * Return true if the host has a key although it has no write left (rule EVICT_LEFT). Any
 * later epoch ends this, so the removal never interrupts a host that is joining again.
 */
static bool has_removable_key(const struct rf_core *c, const struct volume *v)
{
	return RF_RULE(EVICT_LEFT, c->now < v->eviction.key_until_ns) &&
	       v->eviction.key_epoch == v->claim.epoch &&
	       v->evidence.drained.epoch == v->claim.epoch;
}

bool rf_eviction_removes_key(const struct rf_core *c, const struct volume *v)
{
	const uint64_t key_epoch = v->eviction.key_epoch;

	return v->role == RF_ROLE_EXCLUDING && key_epoch &&
	       key_epoch + 1 == v->leadership.epoch && v->evidence.drained.epoch == key_epoch &&
	       !is_requested_by_admin(c, v);
}

bool rf_eviction_is_forced(const struct rf_core *c, const struct volume *v)
{
	if (has_removable_key(c, v))
		return true;
	/* The request must not interrupt an eviction by another node. */
	return is_requested_by_admin(c, v) && (v->claim.owner == rf_host_of_lease(v->number) ||
					       v->claim.state == RF_EPOCH_RELEASED);
}

bool rf_eviction_is_wanted(const struct rf_core *c, const struct volume *v)
{
	rf_assert(v->is_foreign_lease);
	return !RF_RULE(EVICT_ON_DEMAND, !v->eviction.is_needed &&
						 !is_requested_by_admin(c, v) &&
						 !has_removable_key(c, v)) &&
	       rf_own_lease_epoch(c) && !rf_own_lease_has_lapsed(c);
}

void rf_eviction_query(struct rf_core *c, struct volume *v, uint32_t bucket, bool rewrite)
{
	const uint32_t host = rf_host_of_lease(v->number);
	const struct rf_msg m = {.kind = RF_WIRE_LOCK_QUERY,
				 .lock_query = {(uint16_t)bucket, (uint8_t)host, rewrite}};

	rf_assert(v->is_foreign_lease && bucket < c->super.lock_buckets);
	if (v->eviction.queried_ns == c->now && !rewrite)
		return;
	v->eviction.queried_ns = c->now;
	rf_emit_send(c, host, &m);
	rf_claim_request_read(c, v);
}

bool rf_eviction_host_leads(const struct rf_core *c, const struct volume *v)
{
	rf_assert(v->is_foreign_lease);
	return v->claim.owner == rf_host_of_lease(v->number) &&
	       v->detector.hint_epoch <= v->claim.epoch && !rf_is_leaderless(c, v);
}

bool rf_eviction_is_host_alive(const struct rf_core *c, const struct volume *v,
			       uint64_t since_ns)
{
	const struct peer *p = &c->peer[rf_host_of_lease(v->number)];

	rf_assert(v->is_foreign_lease && since_ns <= c->now);
	if (!rf_eviction_host_leads(c, v))
		return false;
	/* The first slot update that this node reads can be the last write of a dead host. */
	return !RF_RULE(LOCK_PROBE,
			v->detector.seen_ns <= since_ns ||
				rf_max_u64(p->heard_ns, p->previous_progress_ns) <= since_ns);
}

bool rf_eviction_awaits_fence(const struct volume *v)
{
	rf_assert(v->role == RF_ROLE_EXCLUDING);
	return !v->exclusion.evicted && !rf_lease_is_unenforced(v);
}

void rf_eviction_on_excluded(struct rf_core *c, struct volume *v)
{
	rf_assert(v->is_foreign_lease && v->role == RF_ROLE_EXCLUDING);
	if (RF_RULE(EVICT_PROOF, rf_eviction_awaits_fence(v)))
		return;
	v->eviction.claimed_ns = v->exclusion.phase2_ns;
	rf_ballot_declare_open(v, v->ballot.record.fence);
	rf_ballot_update(c, v);
	rf_push(c, v, OP_BALLOT);
	rf_emit_decision(c, v,
			 rf_eviction_removes_key(c, v) ? RF_DECISION_KEY_REMOVED
						       : RF_DECISION_HOST_EVICTED,
			 rf_host_of_lease(v->number), v->leadership.epoch,
			 v->exclusion.excluded_by, c->now - v->campaign.began_ns);
	rf_leadership_lose(c, v, RF_CAUSE_RESIGNED, 0);
	/* The host can fail again at any time, so the next eviction must not be delayed. */
	rf_holdoff_on_active(v);
	rf_holdoff_on_handover(c, v, c->me);
}

void rf_eviction_note_wait(const struct rf_core *c, struct volume *v)
{
	v->eviction.waiting_ns = c->now;
}

void rf_eviction_on_failure(const struct rf_core *c, struct volume *v, int32_t error)
{
	/* A request also times out while the fencer waits, so a timeout shows nothing. */
	if (rf_fence_is_waiting(error)) {
		rf_eviction_note_wait(c, v);
		v->eviction.failed_epoch = 0;
	} else if (error != ETIMEDOUT && !rf_lease_is_unenforced(v)) {
		v->eviction.failed_epoch = v->leadership.epoch;
	}
}

/* Return true if the latest epoch of a host lease belongs to a node other than its host. */
static bool is_claimed_by_evictor(const struct volume *v)
{
	return v->claim.owner && v->claim.owner != rf_host_of_lease(v->number);
}

void rf_eviction_ask_to_yield(struct rf_core *c, struct volume *v)
{
	const struct rf_msg m = {.kind = RF_WIRE_LOCK_QUERY,
				 .lock_query.node = (uint8_t)rf_host_of_lease(v->number)};

	if (!is_claimed_by_evictor(v) || v->claim.owner == c->me ||
	    c->now - v->eviction.asked_ns < c->hb_ns / 2)
		return;
	v->eviction.asked_ns = c->now;
	rf_emit_send(c, v->claim.owner, &m);
}

static bool is_fence_silent(const struct rf_core *c, const struct volume *v)
{
	return c->now - rf_max_u64(v->eviction.waiting_ns, v->leadership.stage_ns) >=
	       FENCE_SILENCE_NS;
}

static bool must_yield(const struct rf_core *c, const struct volume *v)
{
	if (v->role != RF_ROLE_EXCLUDING)
		return false;
	if (v->is_own_lease)
		return RF_RULE(HOST_YIELD,
			       rf_eviction_awaits_fence(v) && v->exclusion.has_failed);
	return RF_RULE(EVICT_YIELD,
		       v->eviction.failed_epoch == v->leadership.epoch ||
			       (rf_eviction_awaits_fence(v) && is_fence_silent(c, v)));
}

void rf_eviction_on_query(struct rf_core *c, struct volume *v)
{
	if (must_yield(c, v))
		rf_leadership_lose(c, v, RF_CAUSE_GATE, 0);
	rf_heartbeat_send_answer(c, v);
}

/* Report the eviction to a host that may be unable to read it (rule EVICT_NOTICE). */
static void notify_evicted_host(struct rf_core *c, struct volume *v)
{
	const uint32_t host = rf_host_of_lease(v->number);
	const struct rf_msg m = {.kind = RF_WIRE_VOTE,
				 .vote = {.epoch = v->claim.epoch,
					  .known = v->claim.epoch,
					  .volume = (uint16_t)v->number,
					  .candidate = (uint16_t)host}};

	if (!is_claimed_by_evictor(v) || !rf_bit_get(c->peer[host].gate_open, v->number) ||
	    c->now - v->eviction.notified_ns < c->hb_ns)
		return;
	v->eviction.notified_ns = c->now;
	rf_emit_send(c, host, &m);
}

void rf_eviction_on_notice(struct rf_core *c, struct volume *v, uint32_t from, uint64_t epoch)
{
	/* A host that still renews its lease relies only on the quorum disks (rule HINT). */
	if (!RF_RULE(EVICT_NOTICE, v->is_own_lease && v->role == RF_ROLE_ACTIVE) ||
	    epoch <= v->leadership.epoch || c->now < v->lease.deadline_ns)
		return;
	rf_emit_decision(c, v, RF_DECISION_SUPERSEDED, from, v->leadership.epoch, epoch, 0);
	rf_leadership_lose(c, v, RF_CAUSE_SUPERSEDED, 0);
}

static void report_lapse(struct rf_core *c, struct volume *own)
{
	uint64_t *report_ns = &own->eviction.report_ns;

	if (!rf_own_lease_has_lapsed(c) || !*report_ns || c->now == c->last_input.wakeup_ns) {
		*report_ns = c->now + c->suspect_ns;
	} else if (c->now >= *report_ns) {
		*report_ns = UINT64_MAX;
		rf_emit_own_decision(c, own, RF_DECISION_STORAGE_LOST, 0, 0);
	}
}

bool rf_eviction_is_stuck(const struct rf_core *c, const struct volume *v)
{
	return is_fence_silent(c, v) ||
	       c->now - v->leadership.stage_ns >= 2 * c->suspect_ns + 3 * FENCE_WAIT_NS;
}

/* Give up an epoch whose exclusion cannot complete, so that another node can claim. */
static void limit_exclusion(struct rf_core *c, struct volume *v)
{
	uint64_t limit_ns;

	rf_assert(!v->leadership.is_slot_open);
	/* A new epoch would restart the fence's wait for an abort with an unknown result. */
	limit_ns = get_limit_ns(c, FENCE_WAIT_NS) +
		   (rf_lease_is_unenforced(v) ? 0 : 2 * FENCE_WAIT_NS);
	if (RF_RULE(EVICT_LIMIT, (v->is_foreign_lease && !rf_own_lease_epoch(c)) ||
					 c->now - v->leadership.stage_ns >= limit_ns))
		rf_leadership_lose(c, v, RF_CAUSE_GATE, 0);
}

void rf_eviction_advance(struct rf_core *c, struct volume *v)
{
	if (!rf_super_is_pool(&c->super))
		return;
	if (v->is_own_lease) {
		report_lapse(c, v);
	} else {
		observe_renewal(c, v);
		notify_evicted_host(c, v);
	}
	if (v->role == RF_ROLE_EXCLUDING)
		limit_exclusion(c, v);
}
