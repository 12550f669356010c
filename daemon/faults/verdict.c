/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides whether a volume is protected. See verdict.h.
 *
 * Each check_*() function returns true if it has found a problem and has stored its cause and
 * text in the verdict.
 */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "daemon/lib/format/fence_verdict.h"
#include "daemon/lib/status/fault_table.h"
#include "daemon/lib/status/service_table.h"
#include "service_reports.h"
#include "verdict.h"

#define for_each_node(in, n)                                                                  \
	for (const struct rf_verdict_node *n = (in)->node + 1; n <= (in)->node + (in)->nodes; \
	     n++)

static const char *const lun_names[RF_LUN_USES] = {"data device", "quorum disk"};

/* Store the cause and the text of a verdict, and return true. */
__attribute__((format(printf, 3, 4))) static bool set_verdict_reason(struct rf_verdict *v,
								     const char *cause,
								     const char *format, ...)
{
	va_list ap;

	snprintf(v->cause, sizeof(v->cause), "%s", cause);
	va_start(ap, format);
	vsnprintf(v->text, sizeof(v->text), format, ap);
	va_end(ap);
	return true;
}

static bool is_link_obstacle(enum rf_obstacle o)
{
	return o == RF_OBSTACLE_NO_LINK || o == RF_OBSTACLE_SERVICE_LINK;
}

static bool stops_leader(enum rf_obstacle o)
{
	return rf_obstacles[o].effect == RF_EFFECT_STOPS_LEADER;
}

static bool report_finding(struct rf_verdict *v, const char *cause,
			   const struct rf_verdict_node *n, const struct rf_verdict_finding *f)
{
	snprintf(v->cause, sizeof(v->cause), "%s", cause);
	rf_describe_finding(v->text, sizeof(v->text),
			    &(struct rf_service_subject){f->service, "", n->host},
			    f->finding->kind, f->finding->text);
	return true;
}

static bool report_obstacle(struct rf_verdict *v, const struct rf_verdict_node *n,
			    enum rf_obstacle obstacle)
{
	const struct rf_obstacle_type *o = &rf_obstacles[obstacle];
	const char *interface = is_link_obstacle(obstacle) ? n->condition.interface : "";

	if (n->worst.finding && obstacle &&
	    obstacle == rf_finding_get_obstacle(n->worst.finding->kind))
		return report_finding(v, o->cause, n, &n->worst);
	if (obstacle == RF_OBSTACLE_JOINING && n->condition.join_left_s)
		return set_verdict_reason(v, o->cause, "%s %s. This step takes up to %u s.",
					  n->host, o->text, n->condition.join_left_s);
	return set_verdict_reason(v, o->cause, "%s%s%s %s.%s%s", interface,
				  *interface ? " of " : "", n->host, o->text,
				  *o->remedy ? " " : "", o->remedy);
}

static bool has_node_fault(const struct rf_verdict_node *n, enum rf_fault fault)
{
	return !strcmp(n->condition.fault, rf_fault_types[fault].cause);
}

static bool report_node_fault(struct rf_verdict *v, const struct rf_verdict_node *n)
{
	const struct rf_condition *c = &n->condition;
	const struct rf_fault_type *type = rf_fault_find_type(c->fault);

	if (has_node_fault(n, RF_FAULT_HOST_CHECK))
		return report_obstacle(v, n,
				       c->obstacle == RF_OBSTACLE_SERVICE_LINK
					       ? c->obstacle
					       : RF_OBSTACLE_UNHEALTHY);
	if (has_node_fault(n, RF_FAULT_MAINTENANCE))
		return set_verdict_reason(v, c->fault,
					  "maintenance mode disables failover. Run `ringfence "
					  "maintenance off` to end it.");
	for (unsigned use = 0; has_node_fault(n, RF_FAULT_PATH_LOST) && use < RF_LUN_USES;
	     use++)
		if (c->paths[use].working < c->paths[use].total)
			return set_verdict_reason(v, c->fault,
						  "%s has %u of %u paths to the %s. Check the "
						  "storage connections of that host.",
						  n->host, c->paths[use].working,
						  c->paths[use].total, lun_names[use]);
	return set_verdict_reason(
		v, c->fault, "%s %s. `ringfence status` on that host shows the details.",
		n->host, type ? type->summary : "has a fault that this release does not know");
}

/* Return true if the node takes part in elections, even if it cannot lead the volume. */
static bool is_participating(const struct rf_verdict_node *n)
{
	enum rf_obstacle o = n->condition.obstacle;

	return !stops_leader(o) || o == RF_OBSTACLE_NO_DEVICE || o == RF_OBSTACLE_FENCE;
}

/* An array that no host reaches is the cause, and the paths of a single host are not. */
static bool check_array_reachable(struct rf_verdict *v, const struct rf_verdict_input *in)
{
	const struct rf_verdict_node *self = &in->node[in->self];
	uint32_t hosts = 0, fences = 0;
	enum rf_obstacle own = self->condition.obstacle;

	/* The leader notices a stall sooner, because it sends more commands to the array. */
	if (!own && in->is_storage_late && in->leader != in->self)
		own = RF_OBSTACLE_NO_STORAGE;
	for_each_node (in, n) {
		const enum rf_obstacle o = n == self ? own : n->condition.obstacle;

		if (has_node_fault(n, RF_FAULT_AREA_OVERWRITTEN))
			return false;
		if (o == RF_OBSTACLE_NO_STORAGE || o == RF_OBSTACLE_NO_DEVICE)
			hosts++;
		else if (o == RF_OBSTACLE_FENCE)
			fences++;
		else if (n->is_known && o != RF_OBSTACLE_ABSENT && o != RF_OBSTACLE_SILENT)
			return false;
	}
	return hosts && hosts + fences > 1 &&
	       set_verdict_reason(v, rf_obstacles[own].cause,
				  "%s reaches %s. Check the array and the storage network.",
				  hosts + fences == 2 ? "neither host" : "no host",
				  in->is_pool ? "all LUNs of the pool" : "the array");
}

/* Check whether this node lacks the information to judge the other nodes. */
static bool check_own_view(struct rf_verdict *v, const struct rf_verdict_input *in)
{
	const struct rf_verdict_node *self = &in->node[in->self];

	if ((has_node_fault(self, RF_FAULT_AREA_OVERWRITTEN) && !is_participating(self)) ||
	    (has_node_fault(self, RF_FAULT_DISK_NOT_SHARED) && !in->leader))
		return report_node_fault(v, self);
	return (self->condition.obstacle == RF_OBSTACLE_JOINING ||
		(!in->leader && !is_participating(self))) &&
	       report_obstacle(v, self, self->condition.obstacle);
}

/*
 * If no node can take over, the obstacle of a running node is what the administrator can
 * remove.
 */
static bool report_no_leader(struct rf_verdict *v, const struct rf_verdict_input *in)
{
	const struct rf_verdict_node *blocked = NULL;
	bool has_candidate = false;

	for_each_node (in, n) {
		has_candidate |= n->is_known && !n->condition.obstacle;
		if (n->is_known && (!blocked || is_participating(n)))
			blocked = n;
	}
	if (has_candidate || !blocked)
		return set_verdict_reason(v, "no-leader", "the volume has no leader.");
	report_obstacle(v, blocked, blocked->condition.obstacle);
	strcpy(v->cause, "no-leader");
	return true;
}

/* Check for the moment between the release by a running leader and the next claim. */
static bool check_volume_released(struct rf_verdict *v, const struct rf_verdict_input *in)
{
	const struct rf_verdict_node *previous = &in->node[in->previous_leader];

	if (!in->previous_leader || stops_leader(previous->condition.obstacle))
		return false;
	for_each_node (in, n)
		if (n != previous && n->is_known &&
		    rf_obstacles[n->condition.obstacle].effect <= RF_EFFECT_LAST_RESORT)
			return set_verdict_reason(v, "no-leader",
						  "the next leader is being elected.");
	return false;
}

static bool has_any_service(const struct rf_verdict_input *in)
{
	for_each_node (in, n)
		if (n->condition.services.count)
			return true;
	return false;
}

static bool report_service_problem(struct rf_verdict *v, const struct rf_verdict_input *in)
{
	snprintf(v->cause, sizeof(v->cause), "%s", rf_problem_types[in->view->problem].cause);
	rf_describe_problem(v->text, sizeof(v->text),
			    &(struct rf_service_subject){in->service, in->volume,
							 in->node[in->leader].host},
			    in->view->problem, in->view->text);
	return true;
}

static bool check_leader_serves(struct rf_verdict *v, const struct rf_verdict_input *in)
{
	const struct rf_verdict_node *leader = &in->node[in->leader];
	const struct rf_condition *c = &leader->condition;

	for_each_node (in, n)
		if ((!in->leader || !c->is_active) && !in->is_pool &&
		    has_node_fault(n, RF_FAULT_TAKEOVER))
			return report_node_fault(v, n);
	if (!in->leader)
		return report_no_leader(v, in);
	if (stops_leader(c->obstacle) || c->obstacle == RF_OBSTACLE_SERVICE_LINK)
		return report_obstacle(v, leader, c->obstacle);
	if (in->view)
		return rf_service_has_failed(in->view) && report_service_problem(v, in);
	if (has_node_fault(leader, RF_FAULT_SERVICE_CHECK))
		return report_node_fault(v, leader);
	if (c->is_active &&
	    (c->services.count ? c->services.count < in->node[in->self].condition.services.count
			       : has_any_service(in)))
		return report_obstacle(v, leader, RF_OBSTACLE_NO_SERVICE);
	return c->is_active && c->is_service_down && !c->is_starting && !c->is_stopping &&
	       set_verdict_reason(v, "service-down",
				  "a service on %s does not run. `ringfence status` on that "
				  "host names it.",
				  leader->host);
}

static bool check_leader_settled(struct rf_verdict *v, const struct rf_verdict_input *in)
{
	const struct rf_verdict_node *leader = &in->node[in->leader];
	const struct rf_condition *c = &leader->condition;

	if (!c->is_active && !leader->lacks_report)
		return set_verdict_reason(
			v, "leader-change", "%s is still %s the volume.", leader->host,
			c->is_stopping ? "releasing" : "taking over or releasing");
	if (in->view && !c->is_stopping)
		return !rf_service_is_settled(in->view) && !in->view->is_planned &&
		       set_verdict_reason(v, "service-down", "%s is %s on %s.%s%s", in->service,
					  rf_run_state_types[in->view->state].name,
					  leader->host, *in->view->text ? " " : "",
					  in->view->text);
	return c->is_service_down &&
	       set_verdict_reason(v, "service-down", "the services are %s on %s.",
				  c->is_stopping ? "stopping" : "starting", leader->host);
}

static bool check_leader_fault(struct rf_verdict *v, const struct rf_verdict_input *in)
{
	const struct rf_verdict_node *leader = &in->node[in->leader];

	return leader->condition.is_fault_severe && report_node_fault(v, leader);
}

/* Check whether anything keeps the node `n` from replacing the leader safely. */
static bool check_takeover(struct rf_verdict *v, const struct rf_verdict_node *n,
			   const struct rf_verdict_node *leader)
{
	const struct rf_condition *c = &n->condition;

	if (c->obstacle)
		return report_obstacle(v, n, c->obstacle);
	if (c->is_fault_severe)
		return report_node_fault(v, n);
	if (rf_fence_has(c->fence, RF_CAP_ADVISORY))
		return set_verdict_reason(v, "unenforced",
					  "no fence rejects stale writes when %s takes over. "
					  "Run `ringfence doctor`.",
					  n->host);
	return !rf_fenced_stops(c->fence, leader->condition.fence) &&
	       set_verdict_reason(v, "unenforced",
				  "the fence of %s cannot block the writes of %s. Configure "
				  "the same fence on all hosts.",
				  n->host, leader->host);
}

/* Return the ready node that ranks first in an election (rf_peers_rank()), or NULL. */
static const struct rf_verdict_node *find_next_leader(const struct rf_verdict_input *in)
{
	const struct rf_verdict_node *best[RF_NODES_MAX];
	uint32_t equals = 0;

	for_each_node (in, n) {
		if (n == &in->node[in->leader] || !n->is_known || n->condition.obstacle ||
		    n->condition.is_fault_severe)
			continue;
		if (equals && (n->cost != best[0]->cost ? n->cost < best[0]->cost
							: n->priority > best[0]->priority))
			equals = 0;
		if (!equals || (n->cost == best[0]->cost && n->priority == best[0]->priority))
			best[equals++] = n;
	}
	return equals ? best[in->number % equals] : NULL;
}

/* Find the standby. If there is none, prefer the reason of a node that is meant to be one. */
static bool check_standby_exists(struct rf_verdict *v, const struct rf_verdict_input *in)
{
	const struct rf_verdict_node *leader = &in->node[in->leader],
				     *closest = find_next_leader(in);

	v->standby = closest ? (uint32_t)(closest - in->node) : 0;
	for_each_node (in, n)
		if (!v->standby && n != leader && n->is_known &&
		    (!closest || closest->condition.obstacle == RF_OBSTACLE_PRIORITY ||
		     closest->condition.obstacle == RF_OBSTACLE_NO_VOLUME))
			closest = n;
	if (closest)
		return check_takeover(v, closest, leader);
	return set_verdict_reason(v, "no-standby", "no other host has joined the cluster.");
}

/* Check that the nodes that remain after the loss of the leader have a quorum (rule QUORUM). */
static bool check_survivor_quorum(struct rf_verdict *v, const struct rf_verdict_input *in)
{
	uint32_t voters = 0, votes = 0, needed;

	for_each_node (in, n) {
		voters += n->is_voter;
		votes += n->is_voter && n != &in->node[in->leader] && is_participating(n);
	}
	needed = in->needs_majority ? voters / 2 + 1 : 1;
	return votes < needed &&
	       set_verdict_reason(
		       v, "no-quorum",
		       "without %s, an election would get %u of %u required votes. %s",
		       in->node[in->leader].host, votes, needed,
		       voters > needed ? "Run `ringfence nodes` to find the missing voters."
		       : voters > 1    ? "Run `ringfence change --quorum survivors`."
				       : "Add voters with `ringfence change --voters`.");
}

/* Check for a failed node other than the standby. A node that has left cleanly is no fault. */
static bool check_other_nodes(struct rf_verdict *v, const struct rf_verdict_input *in)
{
	for_each_node (in, n) {
		enum rf_obstacle o = n->condition.obstacle;

		if ((stops_leader(o) && o != RF_OBSTACLE_ABSENT && o != RF_OBSTACLE_LEAVING &&
		     o != RF_OBSTACLE_JOINING) ||
		    o == RF_OBSTACLE_NO_SERVICE || o == RF_OBSTACLE_OTHER_SERVICE ||
		    o == RF_OBSTACLE_OTHER_KEY || o == RF_OBSTACLE_HANDOVER_LIMIT ||
		    o == RF_OBSTACLE_VOLUME_FULL)
			return report_obstacle(v, n, o);
	}
	return false;
}

/* Report the first node whose finding for the judged service is in the set of bits `kinds`. */
static bool check_findings(struct rf_verdict *v, const struct rf_verdict_input *in,
			   uint32_t kinds)
{
	for_each_node (in, n)
		if (n->own.finding && kinds >> n->own.finding->kind & 1)
			return report_finding(v, rf_fault_types[RF_FAULT_SERVICE_AT_RISK].cause,
					      n, &n->own);
	return false;
}

static bool check_service_reachable(struct rf_verdict *v, const struct rf_verdict_input *in)
{
	return check_findings(v, in, 1u << RF_FINDING_PROBE);
}

/* The standby has none of these findings, or it would have an obstacle. */
static bool check_service_configuration(struct rf_verdict *v, const struct rf_verdict_input *in)
{
	return check_findings(v, in,
			      1u << RF_FINDING_BAD_FILE | 1u << RF_FINDING_CONFIG_TEST |
				      1u << RF_FINDING_SILENT);
}

/* Every host of a pool writes, so one unsafe host endangers the data of all others. */
static bool check_pool_fences(struct rf_verdict *v, const struct rf_verdict_input *in)
{
	if (!in->is_pool)
		return false;
	for_each_node (in, n)
		if (n->condition.is_active && n->condition.is_fault_severe)
			return report_node_fault(v, n);
	return rf_fence_has(in->node[in->self].condition.fence, RF_CAP_ADVISORY) &&
	       set_verdict_reason(v, "unenforced",
				  "no fence rejects the writes of an evicted host. Set fence = "
				  "reservation if the locks protect a disk.");
}

/* A paused host keeps its locks, but it neither evicts another host nor rejoins. */
static bool check_paused_hosts(struct rf_verdict *v, const struct rf_verdict_input *in)
{
	for_each_node (in, n)
		if (in->is_pool &&
		    rf_obstacles[n->condition.obstacle].health == RF_HEALTH_PAUSED)
			return report_obstacle(v, n, n->condition.obstacle);
	return false;
}

static bool check_heartbeat_network(struct rf_verdict *v, const struct rf_verdict_input *in)
{
	const struct rf_verdict_node *self = &in->node[in->self];

	for_each_node (in, n)
		if (n->is_cut_off)
			return set_verdict_reason(v, "no-network",
						  "network heartbeats do not pass between %s "
						  "and %s. Check the network and the "
						  "firewall.",
						  (n < self ? n : self)->host,
						  (n < self ? self : n)->host);
	return false;
}

/* Return the position of a node's fault in the fault table. Unknown faults come last. */
static size_t get_fault_rank(const struct rf_verdict_node *n)
{
	const struct rf_fault_type *type = rf_fault_find_type(n->condition.fault);

	return type ? (size_t)(type - rf_fault_types) : RF_FAULT_COUNT;
}

/* Return true if the node's only faults do not affect the takeover by the named standby. */
static bool has_remark(const struct rf_verdict_node *n)
{
	return has_node_fault(n, RF_FAULT_SERVICE_AT_RISK) ||
	       has_node_fault(n, RF_FAULT_REHEARSAL) || has_node_fault(n, RF_FAULT_BROKEN_HOOK);
}

static bool check_node_faults(struct rf_verdict *v, const struct rf_verdict_input *in)
{
	const struct rf_verdict_node *worst = NULL;

	for_each_node (in, n)
		if (n->condition.fault[0] && !has_remark(n) &&
		    (!worst || get_fault_rank(n) < get_fault_rank(worst)))
			worst = n;
	if (!worst)
		return false;
	/* Lost multicast is only a symptom if unicast does not pass either. */
	return ((has_node_fault(worst, RF_FAULT_MULTICAST_LOSS) ||
		 has_node_fault(worst, RF_FAULT_NO_NETWORK)) &&
		check_heartbeat_network(v, in)) ||
	       report_node_fault(v, worst);
}

static bool check_missing_reports(struct rf_verdict *v, const struct rf_verdict_input *in)
{
	for_each_node (in, n)
		if (n->lacks_report)
			return set_verdict_reason(v, "no-report",
						  "%s has not reported its paths and faults. "
						  "If this persists, upgrade ringfence "
						  "on all hosts.",
						  n->host);
	return false;
}

/*
 * Check for a host that has lacked a second path since it started. That host cannot know of the
 * path, but another host has more paths, or a multipath map has only one. Nodes that never
 * lead, such as a tiebreaker, may have fewer paths by design.
 */
static bool check_lun_redundancy(struct rf_verdict *v, const struct rf_verdict_input *in,
				 enum rf_lun_use use)
{
	const struct rf_verdict_node *best = &in->node[in->leader];

	for_each_node (in, n)
		if (n->condition.paths[use].working > best->condition.paths[use].working)
			best = n;
	for_each_node (in, n) {
		const struct rf_path_count *paths = &n->condition.paths[use];
		unsigned most = best->condition.paths[use].working;

		if (!paths->total || (n->condition.obstacle && n != &in->node[in->leader]))
			continue;
		if (paths->working < most && paths->working < 2 * in->luns[use])
			return set_verdict_reason(v, "path-missing",
						  "%s has %u of %u paths to the %s, compared "
						  "with %s. Check the storage connections.",
						  n->host, paths->working, most, lun_names[use],
						  best->host);
		if (paths->has_one_path_map)
			return set_verdict_reason(
				v, "path-missing",
				"the multipath map of the %s on %s has only one path. Check "
				"the storage connections of that host.",
				lun_names[use], n->host);
	}
	return false;
}

static bool check_path_redundancy(struct rf_verdict *v, const struct rf_verdict_input *in)
{
	return check_lun_redundancy(v, in, RF_LUN_DATA) ||
	       check_lun_redundancy(v, in, RF_LUN_QUORUM);
}

static void describe_protection(struct rf_verdict *v, const struct rf_verdict_input *in)
{
	const struct rf_verdict_node *standby = &in->node[v->standby];
	const struct rf_verdict_node *leader = &in->node[in->leader];
	const unsigned paths = standby->condition.paths[RF_LUN_DATA].working;
	const unsigned leader_paths = leader->condition.paths[RF_LUN_DATA].working;

	if (in->is_pool)
		set_verdict_reason(v, "", "a failed host can be fenced at the array.");
	else if (paths > 1 && paths == leader_paths)
		set_verdict_reason(v, "", "%s can take over. %u of %u paths on both.",
				   standby->host, paths, paths);
	else if (paths > 1 && leader_paths > 1)
		set_verdict_reason(v, "", "%s can take over. It has %u paths, and %s has %u.",
				   standby->host, paths, leader->host, leader_paths);
	else
		set_verdict_reason(v, "", "%s can take over.", standby->host);
	for_each_node (in, n) {
		const size_t length = strlen(v->text), space = sizeof(v->text) - length;

		if (has_remark(n) &&
		    (size_t)snprintf(v->text + length, space,
				     " Run `ringfence status` on %s, which %s.", n->host,
				     rf_fault_find_type(n->condition.fault)->summary) >= space)
			v->text[length] = 0;
	}
}

/* Return the node that is known to run the services that this node has, or NULL. */
static const struct rf_verdict_node *find_serving_node(const struct rf_verdict_input *in)
{
	const struct rf_service_set *own = &in->node[in->self].condition.services;

	if (in->view && !stops_leader(in->node[in->leader].condition.obstacle))
		return &in->node[in->leader];
	for_each_node (in, n) {
		const struct rf_condition *c = &n->condition;
		const bool is_leader = n == &in->node[in->leader];

		if (is_leader && n->lacks_report && !has_any_service(in))
			return n;
		if (c->is_active && !c->is_service_down && !stops_leader(c->obstacle) &&
		    (is_leader || !in->leader) && c->services.count >= own->count &&
		    (c->services.count > own->count || !c->services.names ||
		     c->services.names == own->names))
			return n;
	}
	return NULL;
}

/* Return true if every node has reported that it does not lead. */
static bool is_led_nowhere(const struct rf_verdict_input *in)
{
	uint32_t hosts = 0;

	for_each_node (in, n) {
		const enum rf_obstacle o = n->condition.obstacle;

		if (n->is_known &&
		    (n->lacks_report || n->condition.is_active || o == RF_OBSTACLE_SILENT ||
		     o == RF_OBSTACLE_ABSENT || o == RF_OBSTACLE_JOINING))
			return false;
		hosts += n->is_known;
	}
	return hosts > 1;
}

/* The previous leader knows the cause best. The new leader knows it if that host has died. */
static void describe_failover(struct rf_verdict *v, const struct rf_verdict_input *in)
{
	static const char *const causes[RF_OBSTACLE_COUNT] = {
		[RF_OBSTACLE_ABSENT] = "shut down",
		[RF_OBSTACLE_LEAVING] = "shut down",
		[RF_OBSTACLE_SILENT] = "stopped responding",
		[RF_OBSTACLE_STOPPED] = "was ordered to stop",
		[RF_OBSTACLE_NO_STORAGE] = "lost the quorum disks",
		[RF_OBSTACLE_NO_DEVICE] = "lost a data device",
		[RF_OBSTACLE_FENCE] = "could not use its fence or data device",
		[RF_OBSTACLE_UNHEALTHY] = "failed a health check",
		[RF_OBSTACLE_NO_LINK] = "lost the network",
		[RF_OBSTACLE_SERVICE_LINK] = "lost its network link",
		[RF_OBSTACLE_SERVICE_FAILED] = "could not run a service"};
	const struct rf_condition *c = &in->node[in->leader].condition;

	for_each_node (in, n)
		if (n->condition.failed_node == n - in->node)
			c = &n->condition;
	if (c->failed_node)
		snprintf(v->failover, sizeof(v->failover), "%s %s",
			 in->node[c->failed_node].host,
			 causes[c->failed_obstacle] ?: "had a fault");
}

/* Distinguish a requested state from a failure. */
static void explain_wanted_state(struct rf_verdict *v, const struct rf_verdict_input *in)
{
	for_each_node (in, n)
		if (v->state == RF_STATE_MOVING && n->condition.is_move_planned)
			v->planned = "moving";
	if (v->state == RF_STATE_UP && in->view && in->view->is_planned) {
		v->state = RF_STATE_MOVING;
		v->planned = rf_run_state_types[in->view->state].name;
	} else if (in->view ? in->view->state == RF_RUN_STOPPED : in->is_stop_wanted) {
		v->state = RF_STATE_STOPPED;
	}
	if (v->state != RF_STATE_UP)
		*v->runs_on = 0;
}

/* A node that could not run the services only delays its campaign (rule READY_FIRST). */
static bool would_campaign(enum rf_obstacle o)
{
	return rf_obstacles[o].effect <= RF_EFFECT_LAST_RESORT || o == RF_OBSTACLE_NO_SERVICE ||
	       o == RF_OBSTACLE_OTHER_IDS || o == RF_OBSTACLE_CANNOT_START;
}

bool rf_verdict_has_successor(const struct rf_verdict_input *in)
{
	struct rf_verdict unused;

	for_each_node (in, n)
		if (n != &in->node[in->leader] && n->is_known &&
		    would_campaign(n->condition.obstacle))
			return !check_survivor_quorum(&unused, in);
	return false;
}

void rf_verdict_decide(struct rf_verdict *v, const struct rf_verdict_input *in)
{
	static const struct {
		bool (*finds_problem)(struct rf_verdict *v, const struct rf_verdict_input *in);
		enum rf_protection level;
		enum rf_service_status state; /* RF_STATE_UP also requires a serving node. */
	} checks[] = {
		{check_array_reachable, RF_PROTECTION_DOWN, RF_STATE_DOWN},
		{check_own_view, RF_PROTECTION_DOWN, RF_STATE_UP},
		{check_volume_released, RF_PROTECTION_DOWN, RF_STATE_MOVING},
		{check_leader_serves, RF_PROTECTION_DOWN, RF_STATE_DOWN},
		{check_leader_settled, RF_PROTECTION_DOWN, RF_STATE_MOVING},
		{check_leader_fault, RF_PROTECTION_NONE, RF_STATE_UP},
		{check_pool_fences, RF_PROTECTION_NONE, RF_STATE_UP},
		{check_standby_exists, RF_PROTECTION_NONE, RF_STATE_UP},
		{check_survivor_quorum, RF_PROTECTION_NONE, RF_STATE_UP},
		{check_service_reachable, RF_PROTECTION_NONE, RF_STATE_UP},
		{check_service_configuration, RF_PROTECTION_DEGRADED, RF_STATE_UP},
		{check_other_nodes, RF_PROTECTION_DEGRADED, RF_STATE_UP},
		{check_paused_hosts, RF_PROTECTION_DEGRADED, RF_STATE_UP},
		{check_node_faults, RF_PROTECTION_DEGRADED, RF_STATE_UP},
		{check_heartbeat_network, RF_PROTECTION_DEGRADED, RF_STATE_UP},
		{check_missing_reports, RF_PROTECTION_DEGRADED, RF_STATE_UP},
		{check_path_redundancy, RF_PROTECTION_DEGRADED, RF_STATE_UP},
	};
	const struct rf_verdict_node *serving = find_serving_node(in);

	*v = (struct rf_verdict){.level = RF_PROTECTION_FULL};
	for (size_t i = 0; !v->level && i < sizeof(checks) / sizeof(*checks); i++)
		if (checks[i].finds_problem(v, in)) {
			v->level = checks[i].level;
			v->state = checks[i].state;
		}
	if (v->state == RF_STATE_UP && !serving)
		v->state = is_led_nowhere(in) ? RF_STATE_DOWN : RF_STATE_UNKNOWN;
	else if (v->state == RF_STATE_UP)
		strcpy(v->runs_on, serving->host);
	explain_wanted_state(v, in);
	describe_failover(v, in);
	if (v->level >= RF_PROTECTION_NONE)
		v->standby = 0;
	if (v->level == RF_PROTECTION_FULL)
		describe_protection(v, in);
}
