/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides whether a node can take over a volume, and ranks the targets of a handover. The
 * inputs about other nodes are hints (rule HINT), so a wrong result never affects safety.
 */
#include "state.h"

/* These flags can result from one disk or one volume, so a status report overrides them. */
#define IMPRECISE_FLAGS (RF_HEALTH_WRITE_FAILING | RF_HEALTH_READ_FAILING | RF_HEALTH_FENCE)

void rf_readiness_on_event(const struct rf_core *c, struct volume *v, const struct rf_event *e)
{
	rf_assert(e->kind == RF_EV_OBSTACLE || e->kind == RF_EV_PLACEMENT);
	if (!v)
		return;
	if (e->kind == RF_EV_OBSTACLE && e->obstacle.node <= c->nodes &&
	    e->obstacle.reported <= RF_OBSTACLE_COUNT)
		v->readiness.reported[e->obstacle.node] = e->obstacle.reported;
	if (RF_RULE(PREFERRED_FIRST, e->kind == RF_EV_PLACEMENT) &&
	    e->placement.node <= c->nodes)
		v->readiness.cost[e->placement.node] = e->placement.cost;
}

/* Return the reported obstacle, unless heartbeats show that obstacle sooner and exactly. */
static enum rf_obstacle get_reported_obstacle(const struct volume *v, uint32_t node)
{
	const enum rf_obstacle o =
		v->readiness.reported[node] ? v->readiness.reported[node] - 1 : 0;

	if (rf_obstacles[o].health & ~IMPRECISE_FLAGS || o == RF_OBSTACLE_JOINING ||
	    !rf_obstacles[o].effect)
		return RF_OBSTACLE_NONE;
	return o;
}

enum rf_obstacle rf_readiness_get(const struct rf_core *c, const struct volume *v,
				  uint32_t node)
{
	struct rf_core_peer peer;
	enum rf_obstacle o;

	rf_assert(node && node <= c->nodes);
	rf_core_peer(c, node, &peer);
	if (v->readiness.reported[node] && !rf_peer_has_lost_disks(&c->peer[node]))
		peer.health &= ~IMPRECISE_FLAGS;
	o = rf_obstacle_from_health(peer.health);
	if (!o && !peer.priority)
		return RF_OBSTACLE_PRIORITY;
	if (o == RF_OBSTACLE_PAUSED && v->readiness.reported[node] == RF_OBSTACLE_DRAINED + 1)
		return RF_OBSTACLE_DRAINED;
	return o ?: get_reported_obstacle(v, node);
}

enum rf_obstacle rf_readiness_find_own_obstacle(const struct rf_core *c, const struct volume *v)
{
	if (!v->is_candidate)
		return RF_OBSTACLE_NO_VOLUME;
	if (c->admin.is_stopped)
		return RF_OBSTACLE_STOPPED;
	if (c->admin.is_leaving)
		return RF_OBSTACLE_LEAVING;
	if (rf_overwrite_is_fatal(c) || rf_sharing_blocks_grants(c))
		return RF_OBSTACLE_FAULT;
	if (c->rollback.is_fatal || !rf_claim_knows_epoch(v, v->claim.floor))
		return RF_OBSTACLE_ROLLBACK;
	if (v->ballot.is_lost)
		return RF_OBSTACLE_DAMAGED;
	if (v->claim.epoch >= RF_COUNT_MAX)
		return RF_OBSTACLE_LAST_EPOCH;
	if (v->impaired.no_device_ns)
		return RF_OBSTACLE_NO_DEVICE;
	if (v->earlier.is_open)
		return RF_OBSTACLE_UNDRAINED;
	if (v->exclusion.blocker)
		return RF_OBSTACLE_CANNOT_FENCE;
	if (c->admin.is_paused)
		return RF_OBSTACLE_PAUSED;
	return c->admin.is_unhealthy ? RF_OBSTACLE_UNHEALTHY : RF_OBSTACLE_NONE;
}

enum rf_obstacle rf_core_own_obstacle(const struct rf_core *c, uint32_t volume)
{
	rf_assert(volume < c->volumes);
	return rf_readiness_find_own_obstacle(c, &c->volume[volume]);
}

static bool is_running(const struct rf_core *c, const struct rf_core_peer *peer)
{
	const uint64_t last_ns = rf_max_u64(peer->net_ns, peer->disk_ns);

	return last_ns && c->now < last_ns + c->suspect_ns;
}

enum rf_obstacle rf_core_obstacle(const struct rf_core *c, uint32_t volume, uint32_t node)
{
	const struct volume *v = &c->volume[volume];
	struct rf_core_peer peer;
	enum rf_obstacle o;

	rf_assert(volume < c->volumes);
	rf_core_peer(c, node, &peer);
	if (peer.state != RF_SLOT_JOINED)
		return RF_OBSTACLE_ABSENT;
	if (!is_running(c, &peer))
		return RF_OBSTACLE_SILENT;
	o = rf_readiness_get(c, v, node);
	/* Such a node lacks the volume or is still starting its fencer. */
	if (!o && !v->readiness.reported[node] &&
	    !rf_fence_has(rf_fence_kinds_get(peer.fenced, volume), RF_CAP_DECLARED))
		return RF_OBSTACLE_UNDECLARED;
	return o;
}

/* The incarnation that has lost or given up the volume is not expected to campaign. */
static bool is_preferred_candidate(const struct rf_core *c, const struct volume *v,
				   uint32_t node)
{
	struct rf_core_peer peer;

	rf_assert(node && node <= c->nodes && node != c->me);
	rf_core_peer(c, node, &peer);
	return v->readiness.cost[node] < v->readiness.cost[c->me] &&
	       peer.incarnation != v->claim.owner_incarnation && rf_peer_is_heard(c, node) &&
	       !rf_core_obstacle(c, v->number, node);
}

bool rf_readiness_defers(const struct rf_core *c, const struct volume *v)
{
	const enum rf_obstacle_effect own =
		rf_obstacles[get_reported_obstacle(v, c->me)].effect;

	/*
	 * The limit applies if the better node does not campaign, for example because of a
	 * hook.
	 */
	if ((!own && !v->readiness.cost[c->me]) || v->campaign.is_handover_target ||
	    c->now >= v->campaign.start_ns + 2 * c->suspect_ns)
		return false;
	rf_each_other (c, j)
		if (is_preferred_candidate(c, v, j) ||
		    (j != v->claim.owner &&
		     rf_obstacles[rf_core_obstacle(c, v->number, j)].effect < own))
			return true;
	return false;
}

static uint32_t count_volumes_led_by(const struct rf_core *c, uint32_t node)
{
	uint32_t n = 0;

	rf_each_volume (c, v)
		n += v->detector.leader == node;
	return n;
}

/*
 * The criteria, the most important first, are a milder obstacle, a lower cost of placement, a
 * higher priority, no health flag, and fewer volumes.
 */
bool rf_core_is_better_target(const struct rf_core *c, uint32_t volume, uint32_t node,
			      uint32_t other)
{
	const enum rf_obstacle_effect
		effect = rf_obstacles[rf_core_obstacle(c, volume, node)].effect,
		other_effect = rf_obstacles[rf_core_obstacle(c, volume, other)].effect;
	const uint8_t *cost = c->volume[volume].readiness.cost;
	struct rf_core_peer a, b;

	rf_core_peer(c, node, &a);
	rf_core_peer(c, other, &b);
	if (effect != other_effect)
		return effect < other_effect;
	if (cost[node] != cost[other])
		return cost[node] < cost[other];
	if (a.priority != b.priority)
		return a.priority > b.priority;
	if (!a.health != !b.health)
		return !a.health;
	return count_volumes_led_by(c, node) < count_volumes_led_by(c, other);
}
