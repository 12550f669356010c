/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Computes the hold-off, a period in which this node does not campaign for a volume so that
 * another node can take over first (rules RANK and HANDOVER).
 */
#include "state.h"

/*
 * Maximum number of times that the delay between failed attempts to become leader is doubled.
 * The limit is lower for fence failures than for hook failures, so that the node retries soon
 * after the fence has recovered.
 */
#define GATE_DOUBLINGS 3u
#define HOOK_DOUBLINGS 5u

/*
 * Return how long this node lets other nodes campaign first after its leadership has ended. The
 * time doubles with every failed attempt to become leader, because each attempt consumes an
 * epoch number. Random jitter keeps nodes with the same fault from retrying simultaneously.
 */
static uint64_t compute_holdoff_ns(struct rf_core *c, const struct volume *v,
				   enum rf_cause cause)
{
	static const uint8_t suspect_timeouts[RF_CAUSE_LAST + 1] = {
		[RF_CAUSE_RESIGNED] = 4,   [RF_CAUSE_HANDOVER] = 4, [RF_CAUSE_ISOLATED] = 2,
		[RF_CAUSE_RECONCILE] = 10, [RF_CAUSE_GATE] = 2,     [RF_CAUSE_EXPIRED] = 2};

	uint32_t max_doublings = cause == RF_CAUSE_RECONCILE ? HOOK_DOUBLINGS : GATE_DOUBLINGS;
	uint32_t doublings =
		v->holdoff.failures < max_doublings ? v->holdoff.failures : max_doublings;
	/* No other node can use a host lease, so its host only limits the rate of retries. */
	uint64_t unit_ns = RF_RULE(HOST_LEASE, v->is_own_lease) ? c->hb_ns : c->suspect_ns;
	uint64_t wait;

	rf_assert(cause <= RF_CAUSE_LAST && v->holdoff.failures <= HOOK_DOUBLINGS);
	if (RF_RULE(HOST_LEASE, v->is_own_lease && cause == RF_CAUSE_RESIGNED))
		return 0;
	wait = suspect_timeouts[cause] * unit_ns +
	       (cause == RF_CAUSE_ISOLATED ? c->isolation_ns : 0);
	wait <<= doublings;
	return wait + (doublings ? wait / 64 * rf_random(c, 8) : 0);
}

static void count_failed_promotion(struct rf_core *c, struct volume *v, enum rf_cause cause)
{
	if ((cause != RF_CAUSE_GATE && cause != RF_CAUSE_RECONCILE) ||
	    v->holdoff.failures == HOOK_DOUBLINGS)
		return;
	rf_assert(v->role == RF_ROLE_CLOSING && v->holdoff.until_ns > c->now);
	if (++v->holdoff.failures == 2)
		rf_emit_own_decision(c, v, RF_DECISION_HOLDOFF, cause,
				     v->holdoff.until_ns - c->now);
}

void rf_holdoff_on_closing(struct rf_core *c, struct volume *v)
{
	rf_assert(v->role == RF_ROLE_CLOSING);
	v->holdoff.until_ns =
		c->now + compute_holdoff_ns(c, v, v->leadership.history.end_cause);
	count_failed_promotion(c, v, v->closing.cause);
}

/*
 * A node that gives up a volume waits for some time before it tries to become leader again, so
 * that other nodes get the first chance. They can take over only from now on, but draining
 * writes and running hooks may have used up the waiting time. Extend it so that at least half
 * remains.
 */
void rf_holdoff_on_closed(const struct rf_core *c, struct volume *v)
{
	struct holdoff *h = &v->holdoff;

	if (h->until_ns > v->closing.since_ns)
		h->until_ns = rf_max_u64(h->until_ns,
					 c->now + (h->until_ns - v->closing.since_ns) / 2);
}

void rf_holdoff_on_active(struct volume *v)
{
	v->holdoff.failures = 0;
}

void rf_holdoff_on_recovery(struct volume *v)
{
	if (v->holdoff.failures)
		v->holdoff.until_ns = v->holdoff.failures = 0;
}

void rf_holdoff_on_handover(const struct rf_core *c, struct volume *v, uint32_t to)
{
	rf_assert(to);
	if (to == c->me)
		v->holdoff.until_ns = 0;
	else
		v->holdoff.until_ns =
			rf_max_u64(v->holdoff.until_ns, c->now + c->suspect_ns / 2);
}

/*
 * Return true if this node gave up the volume voluntarily and another node has taken it. The
 * hold-off has then served its purpose, and would only delay the next failover (rule RANK).
 */
static bool has_next_leader(const struct rf_core *c, const struct volume *v)
{
	return (v->closing.cause == RF_CAUSE_RESIGNED ||
		v->closing.cause == RF_CAUSE_HANDOVER) &&
	       v->claim.owner != c->me && v->claim.epoch > v->leadership.epoch &&
	       v->claim.state == RF_EPOCH_CLAIMED;
}

void rf_holdoff_advance(const struct rf_core *c, struct volume *v)
{
	if (c->now < v->holdoff.until_ns && has_next_leader(c, v))
		v->holdoff.until_ns = 0;
}
