/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Determines this node's condition for a volume. See own_condition.h. */
#include <stdio.h>
#include <sys/param.h>

#include "daemon/node/daemon.h"
#include "faults.h"
#include "own_condition.h"
#include "service_reports.h"

/* Return the obstacle that the findings of the services cause for a standby. */
static enum rf_obstacle find_service_obstacle(const struct volume_state *m)
{
	const struct rf_local_service *s =
		rf_service_find_worst(m, m->area_state->daemon->config.node);

	return s && m->role != RF_ROLE_ACTIVE ? rf_finding_get_obstacle(s->finding.kind)
					      : RF_OBSTACLE_NONE;
}

static enum rf_obstacle find_area_obstacle(const struct area_state *p,
					   const struct rf_core_self *self)
{
	if (p->daemon->leaving)
		return RF_OBSTACLE_LEAVING;
	if (self->halted || self->health & RF_HEALTH_STOPPED)
		return RF_OBSTACLE_STOPPED;
	if (p->heartbeat_stall_logged ||
	    (self->disks_good <= self->disks / 2 && !(self->health & RF_HEALTH_WENT_BACK)))
		return RF_OBSTACLE_NO_STORAGE;
	return self->joined ? RF_OBSTACLE_NONE : RF_OBSTACLE_JOINING;
}

/* Return the first obstacle that applies. Those that also stop a leader are checked first. */
static enum rf_obstacle find_volume_obstacle(const struct volume_state *m,
					     const struct rf_core_self *self)
{
	uint32_t missing_max = rf_config_of(m)->missing_devices;
	struct rf_core_volume v;

	if (m->device_missing[0] || m->missing_count > missing_max ||
	    rf_path_monitor_get(m, RF_LUN_DATA)->unreachable_devices > missing_max)
		return RF_OBSTACLE_NO_DEVICE;
	/* An unbounded in-flight time prevents the next campaign, but the leader still serves.
	 */
	if ((m->fence_unavailable || m->fence_error[0]) &&
	    (m->role != RF_ROLE_ACTIVE || m->max_inflight_s != RF_FENCE_HOLDS_EVER))
		return RF_OBSTACLE_FENCE;
	if (rf_is_pool(m->area_state) && m->role != RF_ROLE_ACTIVE)
		return RF_OBSTACLE_NO_LEASE;
	if (self->paused)
		return m->area_state->daemon->pause.drained_unix_ns ? RF_OBSTACLE_DRAINED
								    : RF_OBSTACLE_PAUSED;
	if (self->health & RF_HEALTH_BARRED)
		return rf_obstacle_from_health(self->health &
					       (RF_HEALTH_BARRED | RF_HEALTH_SERVICE_LINK));
	if (!rf_config_of(m)->priority)
		return RF_OBSTACLE_PRIORITY;
	if (m->takeover.rehearsal && m->role != RF_ROLE_ACTIVE)
		return m->takeover.rehearsal;
	if (rf_obstacles[find_service_obstacle(m)].effect > RF_EFFECT_LAST_RESORT)
		return find_service_obstacle(m);
	if (rf_unsafe_is_refused(m) && m->role != RF_ROLE_ACTIVE)
		return RF_OBSTACLE_UNSAFE_FENCE;
	if (m->is_unclean && m->role != RF_ROLE_ACTIVE)
		return RF_OBSTACLE_STILL_STOPPING;
	rf_volume_core_view(m, &v);
	return v.backs_off ? RF_OBSTACLE_BACKOFF : RF_OBSTACLE_NONE;
}

/* Return an obstacle that the core or an earlier takeover shows, although no fault does. */
static enum rf_obstacle find_remaining_obstacle(const struct volume_state *m)
{
	const struct rf_core *core = rf_node_core(m->area_state->node);
	const struct rf_hooks_config *health = &m->area_state->daemon->config.hooks;

	if (rf_is_pool(m->area_state))
		return RF_OBSTACLE_NONE;
	if (m->role == RF_ROLE_ACTIVE && m->takeover.is_volume_full)
		return RF_OBSTACLE_VOLUME_FULL;
	if (m->role == RF_ROLE_ACTIVE)
		return rf_volume_has_checks(m) && health->health_handovers &&
				       rf_core_count_handovers(core, m->number) >=
					       health->health_handovers
			       ? RF_OBSTACLE_HANDOVER_LIMIT
			       : RF_OBSTACLE_NONE;
	if (m->services.count && m->takeover.valid_until_ns &&
	    m->takeover.valid_until_ns < rf_loop_clock_ns())
		return RF_OBSTACLE_UNREHEARSED;
	return rf_core_own_obstacle(core, m->number) ?: m->takeover.failure ?: find_service_obstacle(m);
}

static bool is_group_blocked(const struct volume_state *m, const struct rf_core_self *self)
{
	for (const struct volume_state *other = m->group.first; other;
	     other = other->group.next)
		if (other != m &&
		    (find_volume_obstacle(other, self) || rf_unsafe_is_refused(other)))
			return true;
	return false;
}

/* Return true if a fault keeps this node from serving or taking over the volume. */
static bool is_fault_severe(enum rf_fault fault, const struct rf_core_volume *v)
{
	/* A minority of the quorum disks may fail. The loss of the majority is an obstacle. */
	if (fault == RF_FAULT_QUORUM_DISK || fault == RF_FAULT_AREA_OVERWRITTEN)
		return false;
	return rf_fault_types[fault].level == RF_FAULT_LEVEL_ERROR ||
	       fault == RF_FAULT_SERVICE_CHECK || fault == RF_FAULT_MAINTENANCE ||
	       (fault == RF_FAULT_CORRUPT_RECORD && v->unreadable);
}

/* Store the first severe fault of the set or, if there is none, its first fault. */
static void summarize_faults(struct rf_condition *c, uint64_t faults,
			     const struct rf_core_volume *v)
{
	/* Each node determines from its own view whether a leader or a peer is missing. */
	faults &= ~(RF_FAULT_BIT(RF_FAULT_LEADERLESS) | RF_FAULT_BIT(RF_FAULT_NODE_SILENT));
	for (; faults && !c->is_fault_severe; faults &= faults - 1) {
		enum rf_fault fault = (enum rf_fault)__builtin_ctzll(faults);

		c->is_fault_severe = is_fault_severe(fault, v);
		if (c->is_fault_severe || !c->fault[0])
			snprintf(c->fault, sizeof(c->fault), "%s", rf_fault_types[fault].cause);
	}
}

/* Return the fence in effect, which is lease expiry until a fencer has reported. */
static uint8_t get_effective_fence(const struct volume_state *m)
{
	const struct rf_driver_facts *driver = rf_driver_facts(m->driver);

	return driver && rf_fencer_has(driver->can, RF_CAP_ENFORCES)
		       ? (uint8_t)m->fence.kind
		       : (uint8_t)rf_fence_kind_from_can(0);
}

void rf_get_own_condition(struct rf_condition *c, const struct area_state *p, uint32_t number,
			  uint64_t area_faults)
{
	uint64_t now_ns = rf_loop_clock_ns();
	const struct rf_failover_cause *failover;
	const struct volume_state *m;
	struct rf_core_volume v;
	struct rf_core_self self;

	rf_core_self(rf_node_core(p->node), &self);
	*c = (struct rf_condition){.obstacle = find_area_obstacle(p, &self)};
	snprintf(c->interface, sizeof(c->interface), "%.*s", (int)sizeof(c->interface) - 1,
		 *p->daemon->service_interface ? p->daemon->service_interface
					       : p->daemon->config.net.interface[0]);
	if (self.join_until_ns > now_ns)
		c->join_left_s = (uint16_t)MIN((self.join_until_ns - now_ns) / 1000000000u + 1,
					       UINT16_MAX);
	if (rf_is_pool(p))
		number = rf_host_lease_of(p->daemon->config.node);
	if (p->config_index[number] == UINT32_MAX) {
		c->obstacle = c->obstacle ?: RF_OBSTACLE_NO_VOLUME;
		return;
	}
	m = &p->daemon->volume_state[p->config_index[number]];
	c->obstacle = c->obstacle ?: find_volume_obstacle(m, &self);
	if (!c->obstacle && is_group_blocked(m, &self))
		c->obstacle = RF_OBSTACLE_GROUP;
	rf_volume_core_view(m, &v);
	summarize_faults(c, rf_faults_detect_volume(m, area_faults), &v);
	if (!c->obstacle && !c->is_fault_severe)
		c->obstacle = find_remaining_obstacle(m);
	c->is_active = v.role == RF_ROLE_ACTIVE;
	c->is_service_down = m->is_service_down;
	c->fence = get_effective_fence(m);
	c->services = m->services;
	c->is_starting = m->is_service_down && m->is_service_starting;
	c->is_stopping = (v.role == RF_ROLE_CLOSING && v.handed_to) ||
			 (m->is_service_down && m->is_moving);
	c->is_move_planned = m->planned_move.epoch && v.epoch <= m->planned_move.epoch + 1 &&
			     (m->is_stopping || now_ns < m->planned_move.until_ns);
	failover = v.role == RF_ROLE_ACTIVE ? &m->last_failover : &m->given_up;
	if (failover->epoch == v.epoch && failover->obstacle) {
		c->failed_node = failover->node;
		c->failed_obstacle = failover->obstacle;
	}
	for (unsigned use = 0; use < RF_LUN_USES; use++)
		c->paths[use] = rf_path_monitor_get(m, use)->sum;
}
