/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Compares the status reports of the nodes. See readiness.h. */
#include "daemon/lib/format/timing.h"
#include "daemon/lib/status/fault_table.h"
#include "readiness.h"
#include "service_reports.h"

static bool has_fault(const struct rf_condition *c, enum rf_fault fault)
{
	return !strcmp(c->fault, rf_fault_types[fault].cause);
}

enum rf_obstacle rf_readiness_find_obstacle(const struct rf_condition *c,
					    const struct rf_service_set *expected)
{
	if (c->obstacle && rf_obstacles[c->obstacle].effect > RF_EFFECT_LAST_RESORT)
		return c->obstacle;
	if (c->services.count < expected->count)
		return RF_OBSTACLE_NO_SERVICE;
	if (c->services.names && expected->names && c->services.names != expected->names)
		return RF_OBSTACLE_OTHER_SERVICE;
	if (has_fault(c, RF_FAULT_SERVICE_CHECK))
		return RF_OBSTACLE_SERVICE_FAILED;
	/* Maintenance mode prevents an election, but not a handover. */
	if (c->is_fault_severe && !has_fault(c, RF_FAULT_MAINTENANCE))
		return c->obstacle ?: RF_OBSTACLE_FAULT;
	return c->obstacle;
}

/* Return the services of the last leader or, if it had none, the highest number of services. */
static struct rf_service_set find_expected_services(struct volume_state *m,
						    const struct rf_core_volume *v,
						    const struct rf_condition *const *report)
{
	struct rf_service_set most = {0};

	if (v->has_leader && report[v->owner] && report[v->owner]->is_active)
		m->expected.of_leader = report[v->owner]->services;
	for (uint32_t n = 1; n <= m->area_state->area.super.id.nodes; n++)
		if (report[n] && report[n]->services.count > most.count)
			most.count = report[n]->services.count;
	return m->expected.of_leader.count ? m->expected.of_leader : most;
}

bool rf_readiness_explains_failover(enum rf_obstacle o, bool was_silent)
{
	if (rf_obstacles[o].effect == RF_EFFECT_STOPS_LEADER)
		return true;
	/* A leader gives a volume up for these. The others only prevent a takeover. */
	return !was_silent &&
	       (o == RF_OBSTACLE_UNHEALTHY || o == RF_OBSTACLE_NO_LINK ||
		o == RF_OBSTACLE_SERVICE_LINK || o == RF_OBSTACLE_SERVICE_FAILED ||
		o == RF_OBSTACLE_UNDRAINED || o == RF_OBSTACLE_ROLLBACK);
}

/* A leader that resigns without a network can be suspected before its release is on the disks.
 */
static bool has_disk_heartbeat(const struct area_state *p, uint32_t node)
{
	struct rf_core_peer peer;

	rf_core_peer(rf_node_core(p->node), node, &peer);
	return rf_loop_clock_ns() - peer.disk_ns < p->area.super.timing.suspect_ms * RF_MS_NS;
}

/* Note the last obstacle of the other leader, which explains a failover to this node. */
static void follow_leader(struct volume_state *m, const struct rf_core_volume *v)
{
	const uint32_t self = m->area_state->daemon->config.node;
	struct rf_failover_cause *f = &m->last_failover;
	enum rf_obstacle o;

	if (v->owner && v->owner != self && (v->has_leader || f->node != v->owner))
		*f = (struct rf_failover_cause){.node = (uint8_t)v->owner};
	/* An election that this node wins again, or a later fault, changes nothing. */
	if (v->owner == self && f->epoch && f->epoch != v->epoch)
		f->node = 0;
	if (!f->node || f->epoch)
		return;
	o = rf_core_obstacle(rf_node_core(m->area_state->node), m->number, f->node);
	if (!f->obstacle && rf_readiness_explains_failover(o, false))
		f->obstacle = (uint8_t)o;
	if (v->owner != self)
		return;
	f->epoch = v->epoch;
	if (v->cause == RF_CAUSE_SILENCE &&
	    !rf_readiness_explains_failover(f->obstacle,
					    !has_disk_heartbeat(m->area_state, f->node)))
		f->obstacle = RF_OBSTACLE_SILENT;
}

void rf_readiness_update(struct volume_state *m, const struct rf_condition *const *report)
{
	struct area_state *p = m->area_state;
	struct rf_service_set expected;
	struct rf_core_volume v;

	rf_volume_core_view(m, &v);
	expected = find_expected_services(m, &v, report);
	m->expected.has_equipped_peer &= expected.count != 0;
	for (uint32_t n = 1; n <= p->area.super.id.nodes; n++) {
		const uint8_t code =
			report[n] ? (uint8_t)(rf_readiness_find_obstacle(report[n], &expected) +
					      1)
				  : 0;

		if (code != v.reported[n])
			rf_area_dispatch(p,
					 &(struct rf_event){.kind = RF_EV_OBSTACLE,
							    .obstacle = {m->number, n, code}});
	}
	follow_leader(m, &v);
	if (!v.has_leader || !report[v.owner] || !report[v.owner]->is_active ||
	    report[v.owner]->is_service_down)
		return;
	/* A requested move ends when the next leader runs the services. */
	if (v.epoch > m->planned_move.epoch)
		m->planned_move.epoch = 0;
	if (v.owner != p->daemon->config.node &&
	    report[v.owner]->services.count >= m->services.count)
		rf_service_forget_stale_views(m);
}
