/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the protocol steps that move a running cluster from one quorum area (the on-disk
 * election data) to a new one.
 *
 * First, each node freezes the old area. It overwrites its Paxos ballot records there with a
 * marker that is not a valid ballot, so that no election, lease renewal or commit can succeed.
 * The daemon then restarts and continues in the new area with its saved state, without joining
 * again (daemon/migrate/switch.h).
 */
#include "state.h"
#include <string.h>

void rf_migrate_freeze(struct rf_core *c, const uint8_t *new_area)
{
	if (c->migration.is_frozen)
		return;
	c->migration.is_frozen = true;
	memcpy(c->migration.new_area, new_area, RF_UUID_BYTES);
}

void rf_migrate_on_event(struct rf_core *c, const struct rf_event *e)
{
	rf_assert(e->kind == RF_EV_CHANGE);
	/* `ringfence change` is waiting for the answer. */
	if (c->join.stage == JOIN_DONE && e->change.answer != c->migration.answer)
		rf_slot_mark_dirty(c);
	c->migration.proposal = e->change.answer ? rf_uuid_short(e->change.new_area) : 0;
	c->migration.answer = e->change.answer;
	if (e->change.decided)
		rf_migrate_freeze(c, e->change.new_area);
}

bool rf_migrate_detect_freeze(struct rf_core *c, const struct volume *v, const uint8_t *region)
{
	const uint8_t *new_area = rf_region_find_freeze(region, &c->super.id, v->number);

	if (new_area)
		rf_migrate_freeze(c, new_area);
	return new_area != NULL;
}

/*
 * Keep elections blocked in the old quorum area by writing specially marked (frozen) ballot
 * records. The write is repeated at every heartbeat, in case a disk missed or lost it.
 */
static void write_frozen_ballots(struct rf_core *c)
{
	bool due = c->now >= c->migration.write_ns && !c->admin.is_leaving;

	if (due)
		c->migration.write_ns = c->now + c->hb_ns;
	rf_each_volume (c, v) {
		if (v->role == RF_ROLE_CANDIDATE || v->role == RF_ROLE_CLAIMING)
			rf_campaign_abandon(c, v, c->hb_ns);
		if (due && !v->ballot.is_lost)
			rf_ballot_update(c, v);
		rf_push(c, v, OP_BALLOT);
	}
}

/*
 * After a migration, the following functions determine when the leases from the old quorum area
 * have expired. They count from the initialization of this core, because no lease in the old
 * area could be renewed after that.
 */

uint64_t rf_migrate_wait_left_ns(const struct rf_core *c)
{
	uint64_t at = c->cfg.now_ns + c->cfg.old_leases.quiesce_ms * RF_MS_NS;

	rf_assert(c->cfg.old_leases.quiesce_ms >= c->cfg.old_leases.expiry_ms);
	return at > c->now && !c->migration.is_covered ? at - c->now : 0;
}

static bool are_old_leases_running(const struct rf_core *c)
{
	return c->now < c->cfg.now_ns + c->cfg.old_leases.expiry_ms * RF_MS_NS;
}

/*
 * After a migration to a new quorum area, a lease that was granted in the old area expires
 * according to the old area's lease time. The new area's lease time may be shorter, so it must
 * not be used.
 */
uint64_t rf_migrate_old_lease_end(const struct rf_core *c, uint32_t node)
{
	return RF_RULE(OLD_LEASES, rf_bit_get(c->cfg.old_leases.open, node - 1))
		       ? c->cfg.now_ns + c->cfg.old_leases.expiry_ms * RF_MS_NS
		       : 0;
}

/*
 * After a migration to a new quorum area, return a node that may still write under a lease from
 * the old area, or 0 if there is none.
 *
 * The migration copied each node's heartbeat record to the new area. Such a copy does not prove
 * that the node has no write access, because the node may have obtained access after the copy
 * was made.
 */
uint32_t rf_migrate_old_lease_holder(const struct rf_core *c, const struct volume *v)
{
	rf_assert(v->role == RF_ROLE_EXCLUDING);
	for (uint32_t j = 1; j <= RF_NODES_MAX && are_old_leases_running(c); j++)
		if (j != c->me && rf_migrate_old_lease_end(c, j) &&
		    (j > c->nodes || !v->exclusion.node[j].has_switched))
			return j;
	return 0;
}

/*
 * During a migration to a new quorum area, do not treat a leader as failed merely because it
 * has not started to use the new area. No node could take over anyway until that leader's lease
 * in the old area expires.
 */
static void wait_for_migrating_owners(struct rf_core *c)
{
	rf_each_other (c, j)
		if (c->peer[j].copied && rf_bit_get(c->cfg.old_leases.open, j - 1))
			rf_detector_on_peer_migrating(c, j);
}

/*
 * Return true if `node` had left the old area, or continues in this area with the same
 * incarnation. Its slot in this area then shows every gate that it has open. Otherwise read
 * that slot after each datagram of the node, and at each heartbeat.
 */
static bool confirm_node_switch(struct rf_core *c, uint32_t node)
{
	uint64_t incarnation;
	const struct peer *p;

	rf_assert(node >= 1 && node <= RF_NODES_MAX);
	incarnation = c->cfg.old_leases.incarnation[node];
	if (!incarnation || node > c->nodes)
		return !incarnation;
	if (node == c->me)
		return incarnation == c->incarnation;
	p = &c->peer[node];
	if (p->incarnation == incarnation && p->has_switched)
		return true;
	if (p->heard_ns > p->read_submitted_ns || c->now - p->read_submitted_ns >= c->hb_ns / 2)
		rf_peer_read_slot(c, node);
	return false;
}

/* Return true if a wait for a lease of this area is too short for a lease of the old area. */
static bool has_shorter_lease(const struct rf_core *c)
{
	const struct rf_timing *before = &c->cfg.old_leases.timing, *now = &c->super.timing;

	rf_assert(before->lease_ms);
	return now->lease_ms < before->lease_ms || now->grace_ms < before->grace_ms ||
	       now->epsilon_ppm < before->epsilon_ppm;
}

/*
 * End the wait for the old area when the ordinary rules of this area cover every old lease
 * (rules ALL_SWITCHED and SHORTER_LEASE).
 */
static void cover_if_all_switched(struct rf_core *c)
{
	struct migration *m = &c->migration;

	rf_assert(!m->is_covered && !m->is_frozen);
	while (m->switched_nodes < RF_NODES_MAX &&
	       confirm_node_switch(c, m->switched_nodes + 1))
		m->switched_nodes++;
	if (m->switched_nodes < RF_NODES_MAX ||
	    (has_shorter_lease(c) && are_old_leases_running(c)))
		return;
	m->is_covered = true;
	rf_slot_mark_dirty(c);
}

void rf_migrate_advance(struct rf_core *c)
{
	rf_assert(c->join.stage == JOIN_DONE);
	if (c->migration.is_frozen) {
		write_frozen_ballots(c);
		return;
	}
	if (are_old_leases_running(c))
		wait_for_migrating_owners(c);
	if (c->cfg.old_leases.timing.lease_ms && rf_migrate_wait_left_ns(c))
		cover_if_all_switched(c);
}

void rf_migrate_fill_slot(const struct rf_core *c, struct rf_slot *s)
{
	const uint64_t settle_ms =
		rf_max_u64(c->cfg.old_leases.quiesce_ms, c->cfg.old_writes_ms);

	s->asked = c->migration.proposal;
	s->answer = c->migration.answer;
	s->change = RF_CHANGE_ABLE | RF_CHANGE_REPORTS;
	if (!c->super.changes)
		return;
	s->change |= RF_CHANGE_RUNNING;
	if (!rf_migrate_wait_left_ns(c))
		s->change |= RF_CHANGE_COVERED;
	if (c->now >= c->cfg.now_ns + settle_ms * RF_MS_NS)
		s->change |= RF_CHANGE_SETTLED;
}
