/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Helpers through which all daemon modules send events to the protocol core and query it. See
 * daemon.h.
 */
#include "daemon.h"
#include "daemon/lib/sys/clock.h"

void rf_area_dispatch(struct area_state *p, struct rf_event *e)
{
	/*
	 * Read the clock just before the event is passed to the election protocol. A time that
	 * was read earlier could predate the I/O completion or datagram that the event reports
	 * (rule TIME_AFTER).
	 */
	e->now_ns = rf_loop_clock_ns();
	e->unix_ns = rf_unix_ns();
	p->daemon->after_step(p, rf_node_dispatch(p->node, e));
}

void rf_dispatch_to_all_areas(struct daemon *d, const struct rf_event *event)
{
	for (uint32_t i = 0; i < d->areas; i++) {
		struct rf_event e = *event;

		rf_area_dispatch(d->area_state[i], &e);
	}
}

static void dispatch_capabilities(struct volume_state *m)
{
	struct rf_event e = {.kind = RF_EV_CAPABILITIES};

	/* An eviction counts only if this host lists all devices of the evicted host. */
	if (m->own_lease) {
		struct rf_fence_identity id = m->own_lease->fence.id;

		id.server = m->fence.id.server;
		m->fence.id = id;
		m->fence.kind = m->own_lease->fence.kind;
		m->capabilities = m->own_lease->capabilities;
		m->fence_unavailable = m->own_lease->fence_unavailable;
		m->fence.device_digests = m->area_state->lun_digest;
	}

	e.can.volume = m->number;
	e.can.can = m->capabilities;
	e.can.fence = m->fence;
	e.can.fence.is_unsafe = rf_unsafe_is_refused(m);
	e.can.numbers = &m->numbers;
	e.can.held_s = m->max_inflight_s;
	e.can.has_cache = m->has_cache;
	e.can.is_failing = (m->fence_unavailable && m->fence_error[0]) ||
			   m->device_missing[0] || rf_unsafe_is_refused(m);
	e.can.abstains = m->abstains || m->is_declined || m->is_unclean ||
			 m->group.blocked_by || m->fence_unavailable || e.can.is_failing ||
			 (!m->own_lease && m->area_state->has_old_sessions);
	rf_area_dispatch(m->area_state, &e);
}

void rf_volume_update_eligibility(struct volume_state *m)
{
	for (struct volume_state *f = m; !m->own_lease && (f = rf_next_foreign_lease(f));)
		dispatch_capabilities(f);
	dispatch_capabilities(m);
}

void rf_volume_core_view(const struct volume_state *m, struct rf_core_volume *view)
{
	rf_core_volume(rf_node_core(m->area_state->node), m->number, view);
}

uint64_t rf_max_lease_expiry_ms(const struct daemon *d)
{
	uint64_t max_ms = 0;

	for (uint32_t i = 0; i < d->areas; i++) {
		const struct rf_timing *t = &d->area_state[i]->area.super.timing;
		uint64_t ms = (uint64_t)t->lease_ms + t->hold_ms + t->grace_ms;

		max_ms = ms > max_ms ? ms : max_ms;
	}
	return max_ms;
}

uint64_t rf_shutdown_timeout_ms(const struct daemon *d)
{
	return rf_max_lease_expiry_ms(d) + 2ull * d->config.hooks.timeout_ms +
	       d->config.hooks.kill_ms + 5000;
}
