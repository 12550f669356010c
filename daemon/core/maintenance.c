/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements maintenance mode (rule MAINTENANCE). For a period that an administrator has
 * written to the quorum disks, each volume stays with the owner of its last epoch.
 *
 * The mode affects only elections. Leases expire and gates close as usual, so data stays safe
 * even if nodes disagree about the mode.
 */
#include "state.h"

static bool is_in_maintenance(const struct rf_core *c)
{
	return c->now < c->maintenance.until_ns;
}

/*
 * Apply a new maintenance request. Its end time is converted to the boot clock once, so that
 * later changes of the wall clock do not shorten or extend it.
 */
void rf_maintenance_on_read(struct rf_core *c, const struct rf_maintenance *m)
{
	rf_assert(!m->reason[RF_REASON_BYTES - 1]);
	if (m->seq <= c->maintenance.request.seq)
		return;
	c->maintenance.request = *m;
	c->maintenance.until_ns = c->now + rf_maintenance_left_ns(m, c->unix_ns);
	c->maintenance.is_active = is_in_maintenance(c);
}

/*
 * Return the node that should lead the volume next, after this node has given up the
 * leadership. Returns 0 if there is no such node.
 * - If this node stepped down for a handover, the result is the node chosen for that handover.
 * - If another node handed the volume to this node and the activation failed here, the result
 *   is that other node (rule HAND_BACK).
 */
static uint32_t find_handover_target(const struct rf_core *c, const struct volume *v)
{
	if (v->role != RF_ROLE_FOLLOWER || !v->leadership.epoch ||
	    v->claim.epoch != v->leadership.epoch || v->claim.state != RF_EPOCH_RELEASED)
		return 0;
	if (v->closing.handover_to)
		return v->closing.handover_to;
	if (!RF_RULE(HAND_BACK, !v->leadership.history.start_unix_ns))
		return 0;
	/*
	 * After repeated failures to activate the volume, wait for half of the retry delay
	 * before handing it back. The receiver campaigns immediately, so two failing nodes
	 * would otherwise pass the volume back and forth in a tight loop.
	 */
	if (v->holdoff.failures > 1 &&
	    c->now < v->closing.since_ns / 2 + v->holdoff.until_ns / 2)
		return 0;
	return v->handover.from;
}

/*
 * Send the release datagram to the handover target again, because the target may have missed it
 * or restarted (rule HANDOVER_REPEAT).
 */
static void repeat_handover(struct rf_core *c, const struct volume *v)
{
	uint32_t to = find_handover_target(c, v);
	const struct rf_msg m = {
		.kind = RF_WIRE_RELEASED,
		.released = {v->leadership.epoch, (uint16_t)v->number, (uint16_t)to}};

	rf_assert(to != c->me && to <= c->nodes);
	if (RF_RULE(HANDOVER_REPEAT, to))
		rf_emit_send(c, to, &m);
}

void rf_maintenance_tick(struct rf_core *c)
{
	c->maintenance.is_active = is_in_maintenance(c);
	if (!is_in_maintenance(c))
		return;
	rf_each_volume (c, v)
		repeat_handover(c, v);
}

/*
 * In maintenance mode, a handover remains valid until its target takes over (rule
 * HANDOVER_PENDING). Outside maintenance mode, an ordinary election chooses the leader if the
 * target does not respond.
 */
bool rf_maintenance_has_handover(const struct rf_core *c, const struct volume *v)
{
	return RF_RULE(HANDOVER_PENDING, is_in_maintenance(c) &&
						 v->handover.epoch == v->claim.epoch &&
						 v->claim.state == RF_EPOCH_RELEASED);
}

bool rf_maintenance_excludes(const struct rf_core *c, const struct volume *v, uint32_t node)
{
	rf_assert(node >= 1 && node <= c->nodes);
	/* A host may always rejoin its pool, and an administrator may still evict it. */
	if (rf_super_is_pool(&c->super) &&
	    (node == rf_host_of_lease(v->number) || rf_eviction_is_forced(c, v)))
		return false;
	/* A host that has missed a change would otherwise block every lock of the pool. */
	if (RF_RULE(MIGRATE_ABSENT, rf_locks_await_switch(c, v)))
		return false;
	return RF_RULE(MAINTENANCE,
		       is_in_maintenance(c) && v->claim.owner && v->claim.owner != node);
}
