/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Applies the placement of the services. See placement.h. */
#include <stdio.h>
#include <string.h>

#include "daemon/lib/format/timing.h"
#include "daemon/lib/log/log.h"
#include "daemon/node/daemon.h"
#include "daemon/node/handover.h"
#include "daemon/service/placement.h"
#include "daemon/state/service_records.h"
#include "placement.h"

#define INTERVAL_NS (1000 * RF_MS_NS)
/* A host must be ready for this long, so that one that reboots twice causes no outage. */
#define FAILBACK_NS (60000 * RF_MS_NS)
/* After its start, the daemon needs this time to learn about its services and its peers. */
#define STARTUP_NS (5000 * RF_MS_NS)

static struct failback {
	uint64_t epoch;
	/*
	 * Has a bit for each node that was away or whose cost has changed in this epoch. Any
	 * other node was passed over on purpose, by an administrator or because the service
	 * failed there.
	 */
	uint8_t may_return[RF_NODES_MAX / 8];
	uint32_t target; /* The better node, or 0. */
	uint64_t since_ns;
} failback[RF_CONFIG_VOLUMES_MAX];

static struct rf_timer placement_timer;

/* The volumes of a group move together, so the first one represents them all. */
static uint32_t get_group_index(const struct daemon *d, uint32_t volume)
{
	const struct volume_state *first = d->volume_state[volume].group.first;

	return first ? (uint32_t)(first - d->volume_state) : volume;
}

/* Return false if no service has a rule for its placement. */
static bool describe_placement(struct rf_placement *p, const struct daemon *d)
{
	static struct rf_placed_service
		service[RF_CONFIG_VOLUMES_MAX + RF_SUPERVISE_SPARE_SERVICES];
	static uint32_t leader[RF_CONFIG_VOLUMES_MAX];
	bool has_rule = false;

	*p = (struct rf_placement){.service = service, .leader = leader};
	for (uint32_t i = 0; i < d->config.volumes; i++) {
		struct rf_core_volume v;

		rf_volume_core_view(&d->volume_state[i], &v);
		leader[i] = v.owner;
		rf_each_local_service (&d->volume_state[i], s) {
			service[p->services++] = (struct rf_placed_service){
				s->report.name, s->report.prefer, s->report.apart,
				get_group_index(d, i)};
			has_rule |= *s->report.prefer || *s->report.apart;
		}
	}
	return has_rule;
}

static void name_placed_hosts(struct rf_placement *p, const struct area_state *area)
{
	static char name[RF_NODES_MAX + 1][RF_HOST_BYTES];
	const struct rf_config *config = &area->daemon->config;

	memset(p->host, 0, sizeof(p->host));
	for (uint32_t n = 1; n <= area->area.super.id.nodes; n++) {
		struct rf_core_peer peer;

		rf_core_peer(rf_node_core(area->node), n, &peer);
		p->host[n] =
			n <= config->hosts ? config->host[n - 1] : strcpy(name[n], peer.host);
	}
}

static bool is_away(enum rf_obstacle o)
{
	return rf_obstacles[o].effect == RF_EFFECT_STOPS_LEADER ||
	       rf_obstacles[o].health &
		       (RF_HEALTH_PAUSED | RF_HEALTH_NO_LINK | RF_HEALTH_SERVICE_LINK);
}

static void update_costs(struct volume_state *m, struct failback *f, const uint8_t *cost,
			 bool has_settled)
{
	struct area_state *area = m->area_state;
	struct rf_core_volume v;

	rf_volume_core_view(m, &v);
	if (f->epoch != v.epoch)
		*f = (struct failback){.epoch = v.epoch};
	for (uint32_t n = 1; n <= area->area.super.id.nodes; n++) {
		if (has_settled &&
		    is_away(rf_core_obstacle(rf_node_core(area->node), m->number, n)))
			rf_bit_set(f->may_return, n - 1, true);
		if (cost[n] == v.cost[n])
			continue;
		if (has_settled)
			memset(f->may_return, 0xff, sizeof(f->may_return));
		rf_area_dispatch(area,
				 &(struct rf_event){.kind = RF_EV_PLACEMENT,
						    .placement = {m->number, n, cost[n]}});
	}
}

/* A move would interrupt a start, a repair, or the work for which a service was stopped. */
static bool do_all_services_run(const struct volume_state *m)
{
	for (m = m->group.first ?: m; m; m = m->group.next)
		rf_each_local_service (m, s)
			if (s->view.state != RF_RUN_RUNNING)
				return false;
	return true;
}

static bool wants_failback(const struct volume_state *m)
{
	struct rf_core_self self;
	bool is_wanted = false;

	rf_core_self(rf_node_core(m->area_state->node), &self);
	rf_each_local_service (m, s)
		is_wanted |= !!(s->report.flags & RF_REPORT_FAILBACK);
	return is_wanted && do_all_services_run(m) && m->role == RF_ROLE_ACTIVE &&
	       !m->is_stopping && !(self.health & RF_HEALTH_MAINTENANCE);
}

static uint32_t find_failback_target(struct daemon *d, uint32_t volume, const uint8_t *cost)
{
	const struct volume_state *m = &d->volume_state[volume];
	char text[RF_CTL_TEXT_BYTES];
	uint32_t node;

	if (!wants_failback(m) || rf_handover_pick_target(d, volume, &node, text) ||
	    rf_handover_get_obstacles(d, volume, node))
		return 0;
	return cost[node] < cost[d->config.node] &&
			       rf_bit_get(failback[volume].may_return, node - 1)
		       ? node
		       : 0;
}

static void fail_back(struct daemon *d, uint32_t volume, const char *host)
{
	const struct volume_state *m = &d->volume_state[volume];
	struct rf_service_event request = {
		.node = d->config.node, .action = RF_ACTION_MOVE, .text = "failback"};

	rf_log(RF_LOG_INFO, "Volume %s fails back to %s, which suits its services better.",
	       rf_config_of(m)->name, host);
	rf_service_records_add_request(d, volume, &request, false);
	rf_area_dispatch(m->area_state,
			 &(struct rf_event){.kind = RF_EV_ADMIN,
					    .admin = {.verb = RF_ADMIN_HANDOVER,
						      .volume = m->number,
						      .node = failback[volume].target}});
	/* Two services that keep apart would otherwise both leave this host. */
	for (uint32_t i = 0; i < d->config.volumes; i++)
		failback[i].target = 0;
}

static void on_placement_timer(struct rf_timer *t, uint64_t now_ns)
{
	struct daemon *d = t->owner;
	struct rf_placement p;
	const bool has_rule = describe_placement(&p, d);

	for (uint32_t i = 0; i < d->config.volumes; i++) {
		struct volume_state *m = &d->volume_state[i];
		uint8_t cost[RF_NODES_MAX + 1] = {0};
		uint32_t target;

		if (rf_is_pool(m->area_state) || (!has_rule && !failback[i].epoch))
			continue;
		name_placed_hosts(&p, m->area_state);
		rf_placement_get_costs(&p, get_group_index(d, i), cost);
		update_costs(m, &failback[i], cost, now_ns > d->started_ns + STARTUP_NS);
		target = find_failback_target(d, i, cost);
		if (target != failback[i].target || !target) {
			failback[i].target = target;
			failback[i].since_ns = now_ns;
		} else if (now_ns - failback[i].since_ns >= FAILBACK_NS) {
			fail_back(d, i, p.host[target]);
		}
	}
	rf_loop_set_timer(d->loop, t, now_ns + INTERVAL_NS);
}

void rf_placement_update_soon(struct daemon *d)
{
	if (placement_timer.fire)
		rf_loop_set_timer(d->loop, &placement_timer, rf_loop_clock_ns());
}

void rf_placement_attach(struct daemon *d)
{
	placement_timer = (struct rf_timer){.fire = on_placement_timer, .owner = d};
	rf_loop_set_timer(d->loop, &placement_timer, rf_loop_clock_ns());
}
