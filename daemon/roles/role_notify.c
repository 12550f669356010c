/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * After each event of the core, reports changes of role, leader and join state to control
 * clients, hooks, metrics and the service manager.
 */
#include "roles.h"
#include "daemon/control/server.h"
#include "daemon/lib/format/timing.h"
#include "daemon/hooks/dispatch.h"
#include "daemon/io/sd_notify.h"
#include "daemon/metrics/counters.h"
#include "daemon/node/daemon.h"
#include "daemon/restart/restart.h"
#include "daemon/health/health.h"
#include "daemon/health/failover.h"

static void tell(struct daemon *d, uint32_t volume, const struct rf_core_volume *v,
		 uint32_t leader)
{
	struct managed *m = &d->managed[volume];
	struct rf_control_change c = {
		.volume = volume,
		.node = leader,
		.prev_node = m->leader,
		.cause = v->cause,
		.role = v->role,
		.prev_role = m->role,
		.epoch = v->epoch,
		.prev_epoch = m->epoch,
		.incarnation = m->member->incarnation,
		.deadline_ns = v->lease_ns,
	};

	rf_control_role(d->control, &c);
	rf_successor_look(d, volume);
	if (leader != m->leader) {
		rf_metrics_leader(&d->metrics->volume[volume], leader, v->epoch);
		rf_hook_event_leader(d, volume, v, leader);
	}
	m->role = v->role;
	m->epoch = v->epoch;
	m->leader = leader;
	rf_unhealthy_role(d, volume);
	rf_service_tell(d);
}

static void look_at(struct member *p, uint32_t number, uint64_t now_ns)
{
	struct daemon *d = p->daemon;
	uint32_t volume = p->config_of[number], leader;
	struct rf_core_volume v;

	if (volume == UINT32_MAX)
		return;
	rf_volume_now(&d->managed[volume], &v);
	leader = v.has_leader ? v.owner : 0;
	rf_seen_note(&p->seen, number, v.epoch);
	rf_metrics_lease(&d->metrics->volume[volume], v.lease_ns,
			 p->area.super.timing.lease_ms * RF_MS_NS, now_ns);
	if (v.role != d->managed[volume].role || leader != d->managed[volume].leader)
		tell(d, volume, &v, leader);
}

void rf_changes_tell(struct member *p, uint32_t volume)
{
	struct daemon *d = p->daemon;
	uint64_t now_ns = rf_loop_clock_ns();
	struct rf_core_self self;

	rf_restart_stepped(p);
	if (p->resuming)
		return;
	for (uint32_t i = 0; i < p->area.super.volumes; i++)
		if (volume == RF_NO_VOLUME || volume == i)
			look_at(p, i, now_ns);
	rf_core_self(rf_node_core(p->node), &self);
	rf_hook_event_look(p);
	rf_groups_look(p);
	if (!self.joined || p->joined)
		return;
	p->joined = true;
	for (uint32_t i = 0; i < d->members; i++)
		if (!d->member[i]->joined)
			return;
	rf_notify_ready();
	rf_service_tell(d);
}
