/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Rule MAINTENANCE: for a time that an operator has written into the mailboxes, a volume stays
 * with the node that owns its last epoch. Like all of campaign.c it is politeness: leases run
 * out and gates shut as ever, so nodes that disagree about it are safe.
 */
#include "state.h"

static bool lasts(const struct rf_core *c)
{
	return c->now < c->maintenance_until_ns;
}

static void update_health(struct rf_core *c)
{
	c->health &= ~RF_HEALTH_MAINTENANCE;
	c->health |= lasts(c) ? RF_HEALTH_MAINTENANCE : 0;
}

/* The wall clock is asked once: setting it later neither ends nor prolongs anything. */
void rf_maintenance_read(struct rf_core *c, const struct rf_maintenance *m)
{
	rf_assert(!m->reason[RF_REASON_BYTES - 1]);
	if (m->seq <= c->maintenance.seq)
		return;
	c->maintenance = *m;
	c->maintenance_until_ns = c->now + rf_maintenance_left_ns(m, c->unix_ns);
	update_health(c);
}

/*
 * Returns the node that is to take over the epoch that this node has released, or 0. That is
 * the target of a handover. If this node was the target and never became active, it is the node
 * that handed the volume over (rule HAND_BACK).
 */
static uint32_t find_handover_target(const struct rf_core *c, const struct volume *v)
{
	if (v->role != RF_ROLE_FOLLOWER || !v->my_epoch || v->epoch != v->my_epoch ||
	    v->epoch_state != RF_EPOCH_RELEASED)
		return 0;
	if (v->closing.to)
		return v->closing.to;
	if (!RF_RULE(HAND_BACK, !v->history.start_unix_ns))
		return 0;
	/* A handover cancels the hold-off of its target. After repeated failures, wait for half
	 * of this node's hold-off, so that two failing nodes do not alternate at full speed. */
	if (v->fruitless > 1 && c->now < v->closing.since_ns / 2 + v->holdoff_ns / 2)
		return 0;
	return v->handover_from;
}

/* Rule HANDOVER_REPEAT. The target may have missed the release, or may have restarted since. */
static void repeat_handover(struct rf_core *c, const struct volume *v)
{
	uint32_t to = find_handover_target(c, v);
	const struct rf_msg m = {.kind = RF_WIRE_RELEASED,
				 .released = {v->my_epoch, (uint16_t)v->number, (uint16_t)to}};

	rf_assert(to != c->me && to <= c->nodes);
	if (RF_RULE(HANDOVER_REPEAT, to))
		rf_emit_send(c, to, &m);
}

void rf_maintenance_beat(struct rf_core *c)
{
	update_health(c);
	if (!lasts(c))
		return;
	rf_each_volume (c, v)
		repeat_handover(c, v);
}

/* Rule HANDOVER_PENDING. Without a maintenance an ordinary election follows instead. */
bool rf_maintenance_has_handover(const struct rf_core *c, const struct volume *v)
{
	return RF_RULE(HANDOVER_PENDING, lasts(c) && v->handover_epoch == v->epoch &&
						 v->epoch_state == RF_EPOCH_RELEASED);
}

bool rf_maintenance_bars(const struct rf_core *c, const struct volume *v, uint32_t node)
{
	rf_assert(node >= 1 && node <= c->nodes);
	return RF_RULE(MAINTENANCE, lasts(c) && v->owner && v->owner != node);
}
