/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Revokes the write access to volumes that the previous daemon on this node did not give up
 * (rule EARLIER_GATES). Such write access is called an open gate.
 *
 * While the node joins, it sends a revoke request to the fence of each such volume. If the
 * fence does not answer, there are two cases:
 * - The fence enforces a deadline. The node may assume that the access has expired.
 * - The fence has no deadline. The node reports in its disk heartbeat that it may still write,
 *   and repeats the request until it succeeds (rule EARLIER_OPEN).
 */
#include <string.h>

#include "state.h"

void rf_earlier_gates_on_slot(struct rf_core *c, const struct rf_slot *s,
			      const uint8_t *mailbox)
{
	rf_assert(c->join.stage == JOIN_READ);
	c->is_old_host_down = rf_is_confirmed_off(c, c->me, mailbox, s->incarnation) ||
			      (memcmp(s->boot_id, c->cfg.boot_id, sizeof(s->boot_id)) &&
			       !memcmp(s->host, c->cfg.host, sizeof(s->host)));
	rf_each_volume (c, v)
		v->earlier.kind = rf_bit_get(s->gate_open, v->number)
					  ? rf_fence_kinds_get(&s->fenced, v->number)
					  : RF_FENCED_UNKNOWN;
}

void rf_earlier_gates_begin(struct rf_core *c)
{
	rf_assert(c->join.stage == JOIN_REVOKE);
	rf_each_volume (c, v)
		v->earlier.is_revoked = v->is_foreign_lease;
}

void rf_earlier_gate_on_revoked(struct volume *v, uint32_t result)
{
	v->earlier.is_revoking = false;
	if (result == RF_FENCE_OK || result == RF_FENCE_STALE)
		v->earlier.is_revoked = true;
}

static void revoke_earlier_gate(struct rf_core *c, struct volume *v)
{
	if (!v->is_candidate || v->earlier.is_revoked || v->earlier.is_revoking)
		return;
	rf_assert(!v->leadership.epoch);
	v->earlier.is_revoking = true;
	rf_emit_fence(c, RF_DO_REVOKE, v, 0);
}

bool rf_earlier_gates_revoke(struct rf_core *c, bool is_due)
{
	bool are_revoked = true;

	rf_each_volume (c, v) {
		are_revoked &= !v->is_candidate || v->earlier.is_revoked;
		if (is_due)
			revoke_earlier_gate(c, v);
	}
	return are_revoked;
}

/*
 * Return true if the fence may still allow writes to the volume that the previous daemon on
 * this node had enabled. That daemon's lease has certainly expired during the join, but not
 * every fence blocks writes when the lease expires.
 */
static bool may_earlier_gate_be_open(const struct rf_core *c, const struct volume *v)
{
	const struct rf_fence old = {.kind = v->earlier.kind, .id = v->ballot.record.fence};
	const struct rf_fence_evidence evidence = {
		.revoked_by = v->earlier.is_revoked ? &v->local.fence : NULL,
		.is_expired = true,
		.is_superseded = v->declarations.opened_epoch > v->ballot.record.instance,
		.is_host_down = c->is_old_host_down};

	return rf_fence_evaluate(&old, &evidence) == RF_EXCLUSION_UNENFORCED;
}

void rf_earlier_gates_evaluate(struct rf_core *c)
{
	rf_assert(c->join.stage == JOIN_WRITE && !c->io.slot.version);
	rf_each_volume (c, v) {
		v->earlier.is_open = RF_RULE(EARLIER_OPEN, may_earlier_gate_be_open(c, v));
		if (v->earlier.is_open)
			rf_emit_own_decision(c, v, RF_DECISION_EARLIER_OPEN, v->earlier.kind,
					     0);
	}
}

bool rf_earlier_gates_are_open(const struct rf_core *c)
{
	rf_each_volume (c, v)
		if (v->earlier.is_open)
			return true;
	return false;
}

void rf_earlier_gate_advance(struct rf_core *c, struct volume *v)
{
	if (!v->earlier.is_open)
		return;
	rf_assert(!v->leadership.is_slot_open && !rf_owns_epoch(v));
	if (may_earlier_gate_be_open(c, v)) {
		rf_leadership_set_undrained(c, true);
		if (c->now < c->heartbeat.next_ns)
			return;
		revoke_earlier_gate(c, v);
		/*
		 * Reread the other nodes' Paxos ballots. They show whether a later leader has
		 * already cut off the write access that this node's previous daemon left open.
		 */
		rf_claim_request_read(c, v);
		return;
	}
	rf_assert(c->join.stage == JOIN_DONE);
	v->earlier.is_open = false;
	rf_leadership_set_undrained(c, false);
	rf_emit_own_decision(c, v, RF_DECISION_DRAINED, c->now - c->join.began_ns, 0);
	rf_slot_mark_dirty(c);
}
