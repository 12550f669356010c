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

/* The wall clock is asked once: setting it later neither ends nor prolongs anything. */
void rf_maintenance_read(struct rf_core *c, const struct rf_maintenance *m)
{
	rf_assert(!m->reason[RF_REASON_BYTES - 1]);
	if (m->seq <= c->maintenance.seq)
		return;
	c->maintenance = *m;
	c->maintenance_until_ns = c->now + rf_maintenance_left_ns(m, c->unix_ns);
	rf_maintenance_beat(c);
}

void rf_maintenance_beat(struct rf_core *c)
{
	c->health &= ~RF_HEALTH_MAINTENANCE;
	c->health |= lasts(c) ? RF_HEALTH_MAINTENANCE : 0;
}

bool rf_maintenance_bars(const struct rf_core *c, const struct volume *v, uint32_t node)
{
	rf_assert(node >= 1 && node <= c->nodes);
	return RF_RULE(MAINTENANCE, lasts(c) && v->owner && v->owner != node);
}
