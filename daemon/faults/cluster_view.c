/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Collects the input of the protection verdict. See cluster_view.h. */
#include <stdio.h>

#include "cluster_view.h"
#include "daemon/lib/format/timing.h"
#include "daemon/lib/format/utf8.h"
#include "daemon/node/daemon.h"
#include "faults.h"
#include "own_condition.h"
#include "reports.h"
#include "service_reports.h"

static bool is_heartbeat_current(const struct area_state *p, uint64_t at_ns)
{
	return at_ns && rf_loop_clock_ns() - at_ns <
				rf_timing_response_timeout_ms(&p->area.super.timing) * RF_MS_NS;
}

/* Return why a peer is not running, or RF_OBSTACLE_NONE if it sends heartbeats. */
static enum rf_obstacle find_absence(const struct area_state *p,
				     const struct rf_core_peer *peer)
{
	if (peer->state != RF_SLOT_JOINED)
		return RF_OBSTACLE_ABSENT;
	if (peer->health & RF_HEALTH_DIED ||
	    (!is_heartbeat_current(p, peer->net_ns) && !is_heartbeat_current(p, peer->disk_ns)))
		return RF_OBSTACLE_SILENT;
	return RF_OBSTACLE_NONE;
}

static bool has_other_key(const struct area_state *p, uint32_t node)
{
	struct rf_core_peer peer;

	rf_core_peer(rf_node_core(p->node), node, &peer);
	return node == p->key_mismatch_node && p->key_mismatch_until_ns > rf_loop_clock_ns() &&
	       !is_heartbeat_current(p, peer.net_ns);
}

const char *const rf_pool_host_state_names[RF_POOL_HOST_STATES] = {
	"unused", "active", "joining", "silent", "evicted", "left"};

bool rf_is_host_evicted(const struct rf_core_volume *lease, uint32_t node)
{
	return lease->owner && lease->owner != node && lease->fenced_below >= lease->epoch;
}

enum rf_pool_host_state rf_get_pool_host_state(const struct area_state *p, uint32_t node)
{
	struct rf_core_volume lease;
	struct rf_core_peer peer;
	struct rf_condition c;

	rf_volume_core_view(rf_host_lease(p, node), &lease);
	rf_core_peer(rf_node_core(p->node), node, &peer);
	if (lease.role == RF_ROLE_ACTIVE)
		return RF_POOL_HOST_ACTIVE;
	/* A host that was retired with an open lease keeps its locks until it is evicted. */
	if ((peer.state == RF_SLOT_FREE &&
	     !rf_bit_get(peer.gate_open, rf_host_lease_of(node))) ||
	    (!lease.epoch && peer.state != RF_SLOT_JOINED))
		return peer.incarnation ? RF_POOL_HOST_LEFT : RF_POOL_HOST_UNUSED;
	if (rf_is_host_evicted(&lease, node))
		return RF_POOL_HOST_EVICTED;
	if (node == p->daemon->config.node)
		return RF_POOL_HOST_JOINING;
	if (find_absence(p, &peer))
		return RF_POOL_HOST_SILENT;
	if (is_heartbeat_current(p, peer.net_ns) && rf_reports_get(&c, p, node, 0)
		    ? c.is_active
		    : (lease.has_leader || lease.fenced_below >= lease.epoch) &&
			      lease.owner == node)
		return RF_POOL_HOST_ACTIVE;
	return RF_POOL_HOST_JOINING;
}

/* Derive the condition of a running peer from its heartbeats, for lack of a report. */
static void infer_condition(struct rf_condition *c, const struct area_state *p,
			    const struct rf_core_peer *peer, uint32_t number)
{
	*c = (struct rf_condition){.fence = (uint8_t)rf_fence_kinds_get(peer->fenced, number)};
	c->obstacle = rf_obstacle_from_health(
		peer->health & ~(RF_HEALTH_WRITE_FAILING | RF_HEALTH_READ_FAILING));
	if (c->obstacle != RF_OBSTACLE_STOPPED && peer->disk_ns &&
	    !is_heartbeat_current(p, peer->disk_ns))
		c->obstacle = RF_OBSTACLE_NO_STORAGE;
	for (unsigned i = 0; i < RF_FAULT_COUNT && !c->fault[0]; i++)
		if (peer->health & rf_fault_types[i].health_flag)
			snprintf(c->fault, sizeof(c->fault), "%s", rf_fault_types[i].cause);
}

static void view_peer_condition(struct rf_verdict_node *n, const struct area_state *p,
				const struct rf_core_peer *peer, uint32_t node, uint32_t number)
{
	struct rf_condition *c = &n->condition;
	bool has_report = rf_reports_get(c, p, node, number);
	enum rf_obstacle absence = find_absence(p, peer);

	n->is_known |= has_report;
	if (has_report && (c->obstacle == RF_OBSTACLE_JOINING || !p->joined))
		return;
	if (absence) {
		*c = (struct rf_condition){.obstacle = absence};
		return;
	}
	n->is_cut_off = !is_heartbeat_current(p, peer->net_ns) ||
			!rf_bit_get(peer->hears, p->daemon->config.node - 1);
	n->lacks_report = !has_report || !is_heartbeat_current(p, peer->net_ns);
	if (n->lacks_report)
		infer_condition(c, p, peer, number);
	strcpy(c->interface, rf_reports_get_interface(p, node));
	if (!c->obstacle && has_other_key(p, node))
		c->obstacle = RF_OBSTACLE_OTHER_KEY;
	if (!c->obstacle && rf_is_pool(p) &&
	    rf_get_pool_host_state(p, node) != RF_POOL_HOST_ACTIVE)
		c->obstacle = RF_OBSTACLE_NO_LEASE;
	if (peer->health & RF_HEALTH_RESTARTING)
		c->obstacle = RF_OBSTACLE_RESTARTING;
}

/* Add the obstacle that the core would apply in an election or a handover. */
static void add_core_obstacle(struct rf_condition *c, const struct area_state *p, uint32_t node,
			      uint32_t number)
{
	const enum rf_obstacle o = rf_core_obstacle(rf_node_core(p->node), number, node);

	/* The verdict describes faults and fences in more detail, and has its own timeouts. */
	if (!c->obstacle && rf_obstacles[o].effect != RF_EFFECT_STOPS_LEADER &&
	    o != RF_OBSTACLE_FAULT && o != RF_OBSTACLE_SERVICE_FAILED &&
	    o != RF_OBSTACLE_UNDECLARED)
		c->obstacle = o;
}

static void view_node(struct rf_verdict_node *n, const struct area_state *p, uint32_t node,
		      uint32_t number)
{
	const struct rf_config *config = &p->daemon->config;
	struct rf_core_peer peer;
	const char *host;

	rf_core_peer(rf_node_core(p->node), node, &peer);
	host = !peer.host[0] && node <= config->hosts ? config->host[node - 1] : peer.host;
	*n = (struct rf_verdict_node){.is_known = host[0] || peer.incarnation ||
						  node == config->node,
				      .is_voter = rf_bit_get(p->area.super.voters, node - 1),
				      .priority = peer.priority};
	if (host[0])
		rf_utf8_abbreviate(n->host, sizeof(n->host), host);
	else
		snprintf(n->host, sizeof(n->host), "node %u", node);
	if (node == config->node)
		rf_get_own_condition(&n->condition, p, number, rf_faults_detect_area(p));
	else
		view_peer_condition(n, p, &peer, node, number);
	if (!rf_is_pool(p) && p->joined)
		add_core_obstacle(&n->condition, p, node, number);
}

static void get_verdict_input(struct rf_verdict_input *in, const struct volume_state *m)
{
	const struct area_state *p = m->area_state;
	struct rf_core_volume v;

	rf_volume_core_view(m, &v);
	*in = (struct rf_verdict_input){.nodes = p->area.super.id.nodes,
					.self = p->daemon->config.node,
					.number = m->number,
					.volume = rf_config_of(m)->name,
					.is_pool = rf_is_pool(p),
					.luns = {[RF_LUN_DATA] = rf_config_of(m)->devices,
						 [RF_LUN_QUORUM] = p->area.super.disk_count},
					.is_storage_late = p->is_heartbeat_late,
					.needs_majority =
						p->area.super.quorum == RF_QUORUM_MAJORITY};
	in->leader = in->is_pool ? in->self : v.has_leader ? v.owner : 0;
	in->previous_leader = in->leader || v.suspected || m->leaderless_reason ? 0 : v.owner;
	for (uint32_t node = 1; node <= in->nodes; node++) {
		struct rf_condition *c = &in->node[node].condition;

		view_node(&in->node[node], p, node, in->is_pool ? 0 : m->number);
		in->node[node].cost = v.cost[node];
		/* The supervisor's report of a completed stop can arrive after the release. */
		if (c->is_move_planned && c->obstacle == RF_OBSTACLE_STILL_STOPPING)
			c->obstacle = RF_OBSTACLE_NONE;
	}
}

static struct rf_verdict_finding view_finding(const struct volume_state *m,
					      const struct rf_local_service *s, uint32_t node)
{
	return s ? (struct rf_verdict_finding){s->report.name,
					       rf_service_get_finding(m, s, node)}
		 : (struct rf_verdict_finding){0};
}

static void judge_service(struct rf_verdict *verdict, struct rf_verdict_input *in,
			  const struct volume_state *m, const struct rf_local_service *s)
{
	struct rf_verdict_node *leader = &in->node[in->leader];
	const struct rf_condition reported = leader->condition;

	in->service = s->report.name;
	in->view =
		reported.is_active && !leader->lacks_report ? rf_service_get_view(m, s) : NULL;
	in->is_stop_wanted = s->view.state == RF_RUN_STOPPED;
	for (uint32_t node = 1; node <= in->nodes; node++) {
		in->node[node].worst = view_finding(m, rf_service_find_worst(m, node), node);
		in->node[node].own = view_finding(m, s, node);
	}
	/* This fault concerns any service of the volume, but the view concerns this one. */
	if (in->view && !strcmp(reported.fault, rf_fault_types[RF_FAULT_SERVICE_CHECK].cause)) {
		*leader->condition.fault = 0;
		leader->condition.is_fault_severe = false;
	}
	rf_verdict_decide(verdict, in);
	leader->condition = reported;
}

void rf_get_service_verdict(struct rf_verdict *verdict, const struct volume_state *m,
			    const struct rf_local_service *s)
{
	struct rf_verdict_input in;

	get_verdict_input(&in, m);
	judge_service(verdict, &in, m, s);
}

static unsigned get_verdict_severity(const struct rf_verdict *v)
{
	static const unsigned of_state[] = {[RF_STATE_STOPPED] = 1,
					    [RF_STATE_UP] = 2,
					    [RF_STATE_MOVING] = 3,
					    [RF_STATE_UNKNOWN] = 4,
					    [RF_STATE_DOWN] = 5};

	return 8 * v->level + of_state[v->state];
}

void rf_get_volume_verdict(struct rf_verdict *verdict, const struct volume_state *m)
{
	struct rf_verdict_input in;
	struct rf_verdict v;

	get_verdict_input(&in, m);
	if (!m->first_service)
		rf_verdict_decide(verdict, &in);
	rf_each_local_service (m, s) {
		judge_service(&v, &in, m, s);
		if (s == m->first_service ||
		    get_verdict_severity(&v) > get_verdict_severity(verdict))
			*verdict = v;
	}
}

bool rf_volume_has_successor(const struct volume_state *m)
{
	struct rf_verdict_input in;
	struct rf_core_self self;

	rf_core_self(rf_node_core(m->area_state->node), &self);
	get_verdict_input(&in, m);
	return !(self.health & RF_HEALTH_MAINTENANCE) && rf_verdict_has_successor(&in);
}

void rf_get_node_problem(char name[RF_WIRE_FAULT_BYTES], const struct area_state *p,
			 uint32_t node)
{
	struct rf_verdict_node n;

	name[0] = 0;
	/* A node does not read the slots of its peers before it has joined. */
	if (!p->joined && node != p->daemon->config.node)
		return;
	for (uint32_t number = 0; number < rf_reports_count(p) && !name[0]; number++) {
		enum rf_obstacle o;

		view_node(&n, p, node, number);
		o = n.condition.obstacle;
		snprintf(name, RF_WIRE_FAULT_BYTES, "%s",
			 o && o != RF_OBSTACLE_PRIORITY && o != RF_OBSTACLE_NO_VOLUME
				 ? rf_obstacles[o].cause
			 : n.is_cut_off ? "no-network"
					: n.condition.fault);
	}
}
