/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The way into the core and a look at it, for all rooms; see daemon.h. */
#include "daemon.h"
#include "daemon/lib/sys/clock.h"

void rf_member_event(struct member *p, struct rf_event *e)
{
	e->now_ns = rf_loop_clock_ns(); /* rule TIME_AFTER */
	e->unix_ns = rf_unix_ns();
	p->daemon->stepped(p, rf_node_event(p->node, e));
}

void rf_members_event(struct daemon *d, const struct rf_event *event)
{
	for (uint32_t i = 0; i < d->members; i++) {
		struct rf_event e = *event;

		rf_member_event(d->member[i], &e);
	}
}

void rf_volume_can(struct managed *m)
{
	struct rf_event e = {.kind = RF_EV_CAN};

	e.can.volume = m->number;
	e.can.can = m->can;
	e.can.fence = m->fence;
	e.can.fence.is_unsafe = rf_unsafe_is_local(m);
	e.can.held_s = m->held_s;
	e.can.has_cache = m->has_cache;
	e.can.fails = (m->unfit && m->unfit_text[0]) || m->device_missing[0] ||
		      rf_unsafe_is_refused(m);
	e.can.abstains = m->abstains || m->group.kept_by || m->unfit || e.can.fails;
	rf_member_event(m->member, &e);
}

void rf_volume_now(const struct managed *m, struct rf_core_volume *now)
{
	rf_core_volume(rf_node_core(m->member->node), m->number, now);
}

uint64_t rf_members_expiry_ms(const struct daemon *d)
{
	uint64_t most = 0;

	for (uint32_t i = 0; i < d->members; i++) {
		const struct rf_timing *t = &d->member[i]->area.super.timing;
		uint64_t ms = (uint64_t)t->lease_ms + t->hold_ms + t->grace_ms;

		most = ms > most ? ms : most;
	}
	return most;
}

uint64_t rf_members_leave_ms(const struct daemon *d)
{
	return rf_members_expiry_ms(d) + 2ull * d->config.hooks.timeout_ms +
	       d->config.hooks.kill_ms + 5000;
}
