/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Makes a leader give up its volume if the leader is impaired and a peer is not (rule
 * IMPAIRED). The same conditions and one rate limit apply to every kind of impairment. A wrong
 * decision causes or delays a failover, but never affects safety.
 */
#include "state.h"

static const struct {
	enum rf_cause cause;
	enum peer_fault peer_fault; /* How a peer shows that it has the same fault. */
} impairment_types[RF_IMPAIRMENTS] = {
	[RF_IMPAIRED_DISKS] = {RF_CAUSE_EXPIRED, PEER_FAULT_DISKS},
	[RF_IMPAIRED_DEVICE] = {RF_CAUSE_GATE, PEER_FAULT_FENCE},
	[RF_IMPAIRED_FENCE] = {RF_CAUSE_GATE, PEER_FAULT_FENCE},
	[RF_IMPAIRED_CARRIER] = {RF_CAUSE_ISOLATED, PEER_FAULT_LINK},
	[RF_IMPAIRED_PARTITION] = {RF_CAUSE_ISOLATED, PEER_FAULT_NONE},
	[RF_IMPAIRED_START] = {RF_CAUSE_START_FAILED, PEER_FAULT_NONE},
	[RF_IMPAIRED_SERVICE] = {RF_CAUSE_UNHEALTHY, PEER_FAULT_NONE},
	[RF_IMPAIRED_GATEWAY] = {RF_CAUSE_UNHEALTHY, PEER_FAULT_CHECK},
	[RF_IMPAIRED_HOST] = {RF_CAUSE_UNHEALTHY, PEER_FAULT_CHECK},
};

/* Add a handover in place of the oldest one. An epoch that is already listed is ignored. */
static void remember_handover(struct volume *v, const struct rf_past_handover *h)
{
	uint32_t oldest = 0;

	for (uint32_t i = 0; i < RF_PAST_HANDOVERS; i++) {
		if (v->policy.handover[i].epoch == h->epoch)
			return;
		if (v->policy.handover[i].epoch < v->policy.handover[oldest].epoch)
			oldest = i;
	}
	if (v->policy.handover[oldest].epoch < h->epoch)
		v->policy.handover[oldest] = *h;
}

void rf_policy_on_history(struct volume *v, const struct rf_event *e)
{
	rf_assert(e->history.volume == v->number);
	if (e->history.complete_epoch)
		v->policy.history_epoch = e->history.complete_epoch;
	else
		remember_handover(v, &e->history.handover);
}

uint32_t rf_core_count_handovers(const struct rf_core *c, uint32_t volume)
{
	uint32_t n = 0;

	rf_assert(volume < c->volumes);
	for (uint32_t i = 0; i < RF_PAST_HANDOVERS; i++)
		n += c->volume[volume].policy.handover[i].until_ns > c->now;
	return n;
}

static bool is_limit_reached(const struct rf_core *c, const struct volume *v)
{
	const uint32_t n = rf_core_count_handovers(c, v->number);

	return RF_RULE(RATE_LIMIT, c->admin.handover_limit && n >= c->admin.handover_limit);
}

/*
 * Return true if a failed start would undo a requested handover (rule FAILED_MOVE). The next
 * leadership follows an impairment, so this exception to the limit cannot repeat itself.
 */
static bool is_failed_move(const struct volume *v, enum rf_impairment_kind kind)
{
	rf_assert(rf_owns_epoch(v));
	for (uint32_t i = 0; i < RF_PAST_HANDOVERS; i++)
		if (v->policy.handover[i].epoch == v->leadership.history.prev_epoch)
			return false;
	return RF_RULE(FAILED_MOVE, kind == RF_IMPAIRED_START) &&
	       v->leadership.history.cause == RF_CAUSE_HANDOVER;
}

/* Return why `node` last gave up the volume within the past hour, or RF_CAUSE_NONE. */
static uint32_t get_recent_cause(const struct rf_core *c, const struct volume *v, uint32_t node)
{
	struct rf_past_handover last = {.cause = RF_CAUSE_NONE};

	rf_assert(node);
	for (uint32_t i = 0; i < RF_PAST_HANDOVERS; i++) {
		const struct rf_past_handover *h = &v->policy.handover[i];

		if (h->node == node && h->until_ns > c->now && h->epoch > last.epoch)
			last = *h;
	}
	return last.cause;
}

/*
 * Return true if the peer has written to the quorum disks after it had time to notice the same
 * fault (rule PEER_PROOF). The first update that this node sees may be older than the fault.
 */
static bool has_proved_health(const struct peer *p, const struct rf_impairment *i)
{
	rf_assert(i->since_ns);
	return !i->confirm_ns || (p->previous_progress_ns > i->since_ns &&
				  p->progress_ns >= i->since_ns + i->confirm_ns);
}

/* Return true if the peer has only just recovered from the same fault (rule COMMON_FAULT). */
static bool has_shared_fault(const struct rf_core *c, const struct peer *p,
			     enum rf_impairment_kind kind, const struct rf_impairment *i)
{
	uint64_t fault_ns = p->fault_ns[impairment_types[kind].peer_fault];

	rf_assert(fault_ns <= c->now);
	/* The kernel can report the loss of the disks long after the outage began. */
	if (!fault_ns || (kind != RF_IMPAIRED_DISKS && !i->counted_ns &&
			  fault_ns + i->confirm_ns < i->since_ns))
		return false;
	return c->now - fault_ns < i->recovery_ns ||
	       (i->counted_ns && fault_ns >= i->counted_ns);
}

/* Return why the volume cannot be handed to `node` in particular, or NULL if it can. */
static const char *find_target_obstacle(const struct rf_core *c, const struct volume *v,
					enum rf_impairment_kind kind, uint32_t node)
{
	const struct peer *p = &c->peer[node];
	const struct rf_fence fence = {.kind = rf_fence_kinds_get(&p->fenced, v->number)};
	const struct rf_fence_evidence abort = {.aborted_by = &fence};

	if (!rf_fence_has(fence.kind, RF_CAP_DECLARED))
		return rf_obstacles[RF_OBSTACLE_UNDECLARED].text;
	/* The paths may return while the peer would still be waiting for the lease. */
	if (kind == RF_IMPAIRED_DISKS &&
	    rf_fence_evaluate(&v->local.fence, &abort) != RF_EXCLUSION_PROVEN)
		return "must wait for the lease to expire";
	/* A failed start counts until the peer reports that it is ready, as the status does. */
	if (kind >= RF_IMPAIRED_FIRST_CHECK &&
	    get_recent_cause(c, v, node) == RF_CAUSE_START_FAILED &&
	    (!v->readiness.reported[node] || rf_core_obstacle(c, v->number, node)))
		return rf_obstacles[RF_OBSTACLE_START_FAILED].text;
	return NULL;
}

/* Return why `node` is no better than this node, as words that follow "node N", or NULL. */
static const char *find_rejection(const struct rf_core *c, const struct volume *v,
				  enum rf_impairment_kind kind, uint32_t node)
{
	const struct rf_impairment i = rf_impairment_get(c, v, kind);
	const struct peer *p = &c->peer[node];
	const struct rf_obstacle_type *obstacle =
		&rf_obstacles[rf_core_obstacle(c, v->number, node)];
	const char *why = NULL;

	rf_assert(node != c->me);
	if (obstacle->effect > RF_EFFECT_LAST_RESORT)
		return obstacle->text;
	/* An isolated leader names no target, so an election checks the other conditions. */
	if (impairment_types[kind].cause != RF_CAUSE_ISOLATED)
		why = find_target_obstacle(c, v, kind, node);
	if (why)
		return why;
	if (!i.since_ns || (kind == RF_IMPAIRED_PARTITION && !rf_is_on_larger_side(c, node)) ||
	    RF_RULE(PEER_PROOF, !has_proved_health(p, &i)) ||
	    RF_RULE(COMMON_FAULT, has_shared_fault(c, p, kind, &i)))
		return "may have the same fault";
	return NULL;
}

const char *rf_core_policy_rejection(const struct rf_core *c, uint32_t volume, uint32_t node)
{
	rf_assert(volume < c->volumes);
	return find_rejection(c, &c->volume[volume], c->volume[volume].policy.kind, node);
}

/* Return the best unimpaired peer, or 0. A peer that gave up the volume recently is last. */
static uint32_t choose_unimpaired_peer(const struct rf_core *c, const struct volume *v,
				       enum rf_impairment_kind kind)
{
	uint32_t fresh = 0, failed = 0;

	rf_each_other (c, j) {
		uint32_t *best;

		if (find_rejection(c, v, kind, j))
			continue;
		best = get_recent_cause(c, v, j) ? &failed : &fresh;
		if (!*best || rf_core_is_better_target(c, v->number, j, *best))
			*best = j;
	}
	return fresh ? fresh : failed;
}

/* Decide on one impairment. With the result RF_POLICY_GIVE_UP, `to` receives the best peer. */
static enum rf_policy_verdict evaluate_impairment(const struct rf_core *c,
						  const struct volume *v,
						  enum rf_impairment_kind kind, uint32_t *to)
{
	const struct rf_impairment i = rf_impairment_get(c, v, kind);
	bool is_check = kind >= RF_IMPAIRED_FIRST_CHECK;

	if (!RF_RULE(IMPAIRED, i.since_ns))
		return RF_POLICY_UNIMPAIRED;
	if (c->now < i.since_ns + i.confirm_ns)
		return RF_POLICY_CONFIRMING;
	if (c->maintenance.is_active)
		return RF_POLICY_MAINTENANCE;
	*to = choose_unimpaired_peer(c, v, kind);
	/* A peer's proof normally arrives with its next heartbeat. */
	if (!*to)
		return i.confirm_ns && c->now < i.since_ns + i.confirm_ns + 2 * c->hb_ns
			       ? RF_POLICY_CONFIRMING
			       : RF_POLICY_NO_PEER;
	/*
	 * A health check can be wrong, or can fail wherever the service runs. The other faults
	 * are certain outages that the peer would end, so the limit only delays their handover.
	 */
	if (is_limit_reached(c, v) && !is_failed_move(v, kind) &&
	    (is_check || c->now < i.since_ns + i.confirm_ns + c->lease_ns))
		return RF_POLICY_LIMIT;
	if (!rf_claim_is_readable(c, v))
		return RF_POLICY_UNREADABLE;
	if (is_check && v->policy.history_epoch != v->leadership.epoch)
		return RF_POLICY_NEEDS_HISTORY;
	return RF_POLICY_GIVE_UP;
}

static bool is_storage_fault(enum rf_impairment_kind kind)
{
	return kind <= RF_IMPAIRED_FENCE;
}

static void give_up_volume(struct rf_core *c, struct volume *v, uint32_t to)
{
	enum rf_cause cause = impairment_types[v->policy.kind].cause;

	rf_assert(to && to != c->me && rf_owns_epoch(v));
	v->policy.given_up_epoch = v->leadership.epoch;
	remember_handover(v, &(struct rf_past_handover){v->leadership.epoch,
							c->now + RF_HOUR_NS, c->me, cause});
	if (cause == RF_CAUSE_ISOLATED) {
		to = 0;
		rf_emit_own_decision(c, v, RF_DECISION_ISOLATED, c->impaired.heard,
				     c->impaired.alive);
	}
	rf_emit_own_decision(c, v, RF_DECISION_IMPAIRED, v->policy.kind, to);
	/* A working data device permits the orderly stop (rules STOP_LAPSE and STOP_SKIP). */
	if (is_storage_fault(v->policy.kind) && !rf_stop_has_working_devices(c, v))
		rf_leadership_lose(c, v, cause, to);
	else
		rf_stop_begin(c, v, cause, to);
	rf_assert(v->role == RF_ROLE_CLOSING || v->stop.cause);
}

void rf_policy_resume_stop(struct volume *v, enum rf_cause cause)
{
	rf_assert(v->role == RF_ROLE_ACTIVE);
	if (cause == RF_CAUSE_ISOLATED || rf_cause_is_health(cause))
		v->policy.given_up_epoch = v->leadership.epoch;
}

void rf_policy_advance(struct rf_core *c, struct volume *v)
{
	enum rf_policy_verdict before = v->policy.verdict;

	v->policy.verdict = RF_POLICY_UNIMPAIRED;
	if (!rf_owns_epoch(v) || c->admin.is_leaving ||
	    RF_RULE(HOST_LEASE, rf_super_is_pool(&c->super)))
		return;
	for (enum rf_impairment_kind kind = 0; kind < RF_IMPAIRMENTS; kind++) {
		uint32_t to = 0;
		enum rf_policy_verdict verdict = RF_POLICY_UNIMPAIRED;

		/* Only a loss of storage interrupts an orderly stop. */
		if (!v->stop.cause || (is_storage_fault(kind) && !(kind == RF_IMPAIRED_DISKS &&
								   rf_stop_needs_no_disks(v))))
			verdict = evaluate_impairment(c, v, kind, &to);
		if (verdict <= v->policy.verdict)
			continue;
		v->policy.verdict = verdict;
		v->policy.kind = kind;
		if (verdict == RF_POLICY_GIVE_UP) {
			give_up_volume(c, v, to);
			return;
		}
	}
	if (v->policy.verdict != before)
		rf_emit_own_decision(c, v, RF_DECISION_POLICY, v->policy.kind,
				     v->policy.verdict);
}
