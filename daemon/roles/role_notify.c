/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * After each event of the core, reports changes of role, leader and join state to control
 * clients, hooks, metrics and the service manager.
 */
#include "daemon/health/supervision.h"
#include "roles.h"
#include "daemon/locks/locks.h"
#include "daemon/control/server.h"
#include "daemon/lib/format/timing.h"
#include "daemon/hooks/dispatch.h"
#include "daemon/io/sd_notify.h"
#include "daemon/metrics/counters.h"
#include "daemon/node/daemon.h"
#include "daemon/restart/restart.h"
#include "daemon/stop/daemon_side.h"
#include "daemon/health/health.h"
#include "daemon/health/failover.h"

static void notify_role_change(struct daemon *d, uint32_t volume,
			       const struct rf_core_volume *v, uint32_t leader)
{
	struct volume_state *m = &d->volume_state[volume];
	struct rf_control_role_change c = {
		.volume = volume,
		.node = leader,
		.prev_node = m->leader,
		.cause = v->cause,
		.role = v->role,
		.prev_role = m->role,
		.epoch = v->epoch,
		.prev_epoch = m->epoch,
		.own_epoch = v->own_epoch,
	};

	rf_control_on_role_change(d->control, &c);
	rf_next_leader_start_watch(d, volume);
	if (leader != m->leader) {
		rf_metrics_on_leader(&d->metrics->volume[volume], leader, v->epoch);
		rf_hook_dispatch_leader_change(d, volume, v, leader);
	}
	m->role = v->role;
	m->epoch = v->epoch;
	m->leader = leader;
	rf_failover_on_role_change(d, volume);
	rf_supervision_on_role_change(d, volume);
	rf_sd_status_update(d);
}

static void check_volume_role(struct area_state *p, uint32_t number, uint64_t now_ns)
{
	struct daemon *d = p->daemon;
	uint32_t volume = p->config_index[number], leader;
	struct rf_core_volume v;

	if (volume == UINT32_MAX)
		return;
	rf_volume_core_view(&d->volume_state[volume], &v);
	leader = v.has_leader ? v.owner : 0;
	rf_stop_follow_core(d, volume, &v);
	rf_seen_epochs_update(&p->seen_epochs, number, v.proven_epoch);
	rf_metrics_on_lease(&d->metrics->volume[volume], v.lease_ns,
			    p->area.super.timing.lease_ms * RF_MS_NS, now_ns);
	if (v.role != d->volume_state[volume].role || leader != d->volume_state[volume].leader)
		notify_role_change(d, volume, &v, leader);
}

void rf_role_notify(struct area_state *p, uint32_t volume)
{
	struct daemon *d = p->daemon;
	uint64_t now_ns = rf_loop_clock_ns();
	struct rf_core_self self;

	rf_restart_after_step(p);
	if (p->resuming)
		return;
	rf_locks_after_step(p);
	for (uint32_t i = 0; i < p->area.super.volumes; i++)
		if (volume == RF_NO_VOLUME || volume == i)
			check_volume_role(p, i, now_ns);
	rf_core_self(rf_node_core(p->node), &self);
	rf_hook_poll_pre_campaign(p);
	rf_groups_update(p);
	if (!self.joined || p->joined)
		return;
	p->joined = true;
	for (uint32_t i = 0; i < d->areas; i++)
		if (!d->area_state[i]->joined)
			return;
	rf_sd_notify_ready();
	rf_sd_status_update(d);
}
