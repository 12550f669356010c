/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Collects the facts of the status from all parts of the daemon. See status_report.h. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "daemon/control/status.h"
#include "daemon/faults/cluster_view.h"
#include "daemon/faults/faults.h"
#include "daemon/faults/service_reports.h"
#include "daemon/health/key_mismatch.h"
#include "daemon/lib/format/timing.h"
#include "daemon/lib/log/log.h"
#include "daemon/locks/locks.h"
#include "daemon/migrate/migrate.h"
#include "daemon/node/daemon.h"
#include "daemon/storage/heartbeat_monitor.h"
#include "daemon/storage/scrub.h"
#include "daemon/watchdog/policy.h"
#include "status_report.h"

static int64_t get_uptime_ms(const struct daemon *d)
{
	return (int64_t)((rf_loop_clock_ns() - d->started_ns) / RF_MS_NS);
}

static void send_daemon(struct rf_value_writer *w, const struct daemon *d)
{
	struct rf_daemon_facts f = {.has_started = true,
				    .pid = (uint32_t)getpid(),
				    .uptime_ms = get_uptime_ms(d),
				    .paused_unix_ns = d->pause.since_unix_ns,
				    .drained_unix_ns = d->pause.drained_unix_ns,
				    .is_memory_locked = d->memory_locked,
				    .is_realtime = d->realtime,
				    .disk_access = rf_loop_engine_name(d->loop),
				    .loop_delay_max_us = rf_loop_max_delay_us(d->loop),
				    .datagrams_received = d->received,
				    .log_lines_lost = rf_log_lost_lines()};
	struct rf_net_counts net;

	rf_net_get_counts(d->net, &net);
	f.datagrams_sent = net.sent;
	rf_watchdog_fill_status(d, &f.watchdog);
	for (uint32_t i = 0; i < RF_REJECT_COUNT; i++)
		f.rejected[i] = d->rejected[i];
	for (uint32_t i = 0; i < d->areas; i++)
		f.disk_operations += rf_disks_submitted_count(d->area_state[i]->disks);
	rf_status_send_daemon(w, &f);
	rf_key_send_own_keys(w, d);
}

static void get_area_facts(struct rf_area_facts *f, const struct area_state *p)
{
	*f = (struct rf_area_facts){.super = p->area.super, .node = p->daemon->config.node};
	rf_core_self(rf_node_core(p->node), &f->self);
}

static void send_area(struct rf_value_writer *w, struct area_state *p)
{
	struct rf_area_facts f;

	get_area_facts(&f, p);
	rf_status_describe_join_wait(f.waiting, &f.self, rf_loop_clock_ns());
	if (f.self.joined)
		rf_migrate_describe_status(p, f.waiting, sizeof(f.waiting));
	f.health = rf_faults_get_health(p);
	f.heartbeat_age_ms = (int64_t)(rf_heartbeat_age_ns(p) / RF_MS_NS);
	rf_status_send_area(w, &f);
	rf_scrub_send_damage(w, p);
	rf_key_mismatch_send_nodes(w, p);
}

static void get_lease_facts(struct rf_volume_facts *f, const struct daemon *d, uint32_t volume)
{
	const struct rf_config_volume *c = &d->config.volume[volume];
	const struct volume_state *m = &d->volume_state[volume];
	const struct area_state *p = m->area_state;
	struct rf_core_peer owner = {.host = ""};

	*f = (struct rf_volume_facts){.has_started = true,
				      .now_ns = rf_loop_clock_ns(),
				      .name = c->name,
				      .group = c->group,
				      .area = p->index,
				      .number = m->number,
				      .grace_ms = p->area.super.timing.grace_ms};
	rf_volume_core_view(m, &f->core);
	if (f->core.owner && f->core.owner <= p->area.super.id.nodes)
		rf_core_peer(rf_node_core(p->node), f->core.owner, &owner);
	f->owner_host = owner.host;
	rf_status_set_driver(f, m->driver[0] ? m->driver : c->fence);
}

static void describe_volume_fence(struct rf_volume_facts *f, const struct volume_state *m)
{
	const struct area_state *p = m->area_state;

	if (m->fence_error[0])
		snprintf(f->weakest, sizeof(f->weakest), "%s: %s", f->driver, m->fence_error);
	else if (m->fence_status_overdue)
		snprintf(f->weakest, sizeof(f->weakest), "%s: not responding", f->driver);
	else
		rf_status_describe_weakest(f, rf_node_core(p->node), &p->area.super,
					   p->daemon->config.node, m->max_inflight_s != 0);
}

static void describe_worst_fault(struct rf_volume_facts *f, const struct daemon *d,
				 uint32_t volume)
{
	uint64_t faults = rf_faults_detect(d, volume);
	struct rf_fault_report a;

	if (!faults)
		return;
	rf_faults_describe(&a, d, volume, (enum rf_fault)__builtin_ctzll(faults));
	snprintf(f->trouble_cause, sizeof(f->trouble_cause), "%s", a.cause);
	memcpy(f->trouble_device, a.device, sizeof(f->trouble_device));
	snprintf(f->trouble, sizeof(f->trouble), "%.*s", (int)sizeof(f->trouble) - 1, a.text);
}

/* A command that polls the status needs the cause even if the failure has already ended. */
static void describe_last_failure(struct rf_service_facts *f, const struct volume_state *m,
				  const struct rf_service_view *v)
{
	struct rf_core_peer peer;

	if (!v->problem)
		return;
	f->failure_epoch = v->epoch;
	f->failure_node = v->node;
	rf_core_peer(rf_node_core(m->area_state->node), v->node, &peer);
	if (*v->text)
		strcpy(f->failure, v->text);
	else
		rf_describe_problem(
			f->failure, sizeof(f->failure),
			&(struct rf_service_subject){f->report->name, f->volume, peer.host},
			v->problem, "");
}

static void send_service(struct rf_value_writer *w, const struct volume_state *m,
			 const struct rf_local_service *s)
{
	static const struct rf_service_view unknown;
	const struct rf_service_view *v = rf_service_get_view(m, s)
						  ?: s->view.state == RF_RUN_STOPPED ? &s->view
										     : &unknown;
	struct rf_core_peer leader = {.host = ""};
	struct rf_service_facts f = {.volume = rf_config_of(m)->name,
				     .report = &s->report,
				     .local_state = m->role == RF_ROLE_ACTIVE ? v->state
						    : s->finding.kind == RF_FINDING_SILENT
							    ? RF_RUN_UNKNOWN
							    : s->report.state,
				     .finding = s->finding.kind,
				     .state = v->state,
				     .problem = v->problem,
				     .wanted = v->wanted,
				     .serial = v->serial,
				     .since_unix_ns = v->since_unix_ns,
				     .user = v->user,
				     .text = v->text};

	if (v->node && v->node == m->leader)
		rf_core_peer(rf_node_core(m->area_state->node), v->node, &leader);
	f.host = leader.host;
	describe_last_failure(&f, m, &s->last_failure);
	rf_get_service_verdict(&f.verdict, m, s);
	rf_status_send_service(w, &f);
}

static void send_volume(struct rf_value_writer *w, struct daemon *d, uint32_t volume)
{
	struct volume_state *m = &d->volume_state[volume];
	struct rf_lock_counters locks = {0};
	struct rf_volume_facts f;

	get_lease_facts(&f, d, volume);
	describe_volume_fence(&f, m);
	describe_worst_fault(&f, d, volume);
	rf_faults_format_wait_reason(f.waiting, sizeof(f.waiting), d, volume, false);
	rf_get_volume_verdict(&f.verdict, m);
	f.writes_refused = m->refused;
	f.is_pool = rf_is_pool(m->area_state);
	if (f.is_pool)
		rf_locks_get_counters(m->area_state->locks, &locks);
	f.locks = locks.shared + locks.exclusive;
	rf_status_send_volume(w, &f);
	rf_each_local_service (m, s)
		send_service(w, m, s);
}

/* Sends the kind of fence that each joined node uses for a volume. */
static void send_fences(struct rf_value_writer *w, const struct volume_state *m)
{
	for (uint32_t node = 1; node <= m->area_state->area.super.id.nodes; node++) {
		struct rf_core_peer peer;

		rf_core_peer(rf_node_core(m->area_state->node), node, &peer);
		if (peer.state == RF_SLOT_JOINED)
			rf_status_send_fence(
				w, &(struct rf_fence_facts){
					   node, rf_fence_kinds_get(peer.fenced, m->number)});
	}
}

static void get_node_facts(struct rf_node_facts *f, const struct area_state *p, uint32_t node)
{
	const uint64_t now_ns = rf_loop_clock_ns();

	*f = (struct rf_node_facts){.super = &p->area.super, .area = p->index, .node = node};
	rf_core_peer(rf_node_core(p->node), node, &f->peer);
	f->net_age_ms = rf_status_age_ms(now_ns, f->peer.net_ns);
	f->disk_age_ms = node == p->daemon->config.node
				 ? (int64_t)(rf_heartbeat_age_ns(p) / RF_MS_NS)
				 : rf_status_age_ms(now_ns, f->peer.disk_ns);
}

static void send_nodes(struct rf_value_writer *w, const struct area_state *p)
{
	for (uint32_t node = 1; node <= p->area.super.id.nodes; node++) {
		struct rf_node_facts f;

		get_node_facts(&f, p, node);
		f.uptime_ms = get_uptime_ms(p->daemon);
		rf_get_node_problem(f.problem, p, node);
		if (rf_is_pool(p) && p->joined)
			f.pool_state =
				rf_pool_host_state_names[rf_get_pool_host_state(p, node)];
		rf_status_send_node(w, &f);
	}
}

/* The steps are the daemon, each area, the nodes of each area, and each volume. */
bool rf_report_send_status(void *daemon, uint32_t step, rf_control_row_fn row, void *client)
{
	struct daemon *d = daemon;
	const uint32_t first_nodes = 1 + d->areas, first_volume = first_nodes + d->areas;
	struct rf_value_writer w;

	if (step >= first_volume + d->config.volumes)
		return false;
	rf_values_init(&w, row, client);
	if (step >= first_volume) {
		send_volume(&w, d, step - first_volume);
		send_fences(&w, &d->volume_state[step - first_volume]);
	} else if (step >= first_nodes) {
		send_nodes(&w, d->area_state[step - first_nodes]);
	} else if (step) {
		send_area(&w, d->area_state[step - 1]);
	} else {
		send_daemon(&w, d);
	}
	rf_values_flush(&w);
	return true;
}

void rf_report_send_volume(void *daemon, uint32_t volume, rf_control_row_fn row, void *client)
{
	struct rf_value_writer w;

	rf_values_init(&w, row, client);
	send_volume(&w, daemon, volume);
	rf_values_flush(&w);
}

void rf_report_send_lease(void *daemon, uint32_t volume, rf_control_row_fn row, void *client)
{
	struct rf_volume_facts f;

	get_lease_facts(&f, daemon, volume);
	rf_status_send_lease_row(&f, row, client);
}

static void send_member_row(const struct area_state *p, rf_control_row_fn row, void *client)
{
	struct rf_area_facts f;

	get_area_facts(&f, p);
	rf_status_send_member_row(&f, row, client);
}

static void send_peer_rows(const struct area_state *p, rf_control_row_fn row, void *client)
{
	for (uint32_t node = 1; node <= p->area.super.id.nodes; node++) {
		struct rf_node_facts f;

		get_node_facts(&f, p, node);
		rf_status_send_peer_row(&f, row, client);
	}
}

/* The steps are each area, each volume, and the nodes of each area. */
bool rf_report_send_cluster(void *daemon, uint32_t step, rf_control_row_fn row, void *client)
{
	const struct daemon *d = daemon;
	const uint32_t first_nodes = d->areas + d->config.volumes;

	if (step >= first_nodes + d->areas)
		return false;
	if (step >= first_nodes)
		send_peer_rows(d->area_state[step - first_nodes], row, client);
	else if (step >= d->areas)
		rf_report_send_lease(daemon, step - d->areas, row, client);
	else
		send_member_row(d->area_state[step], row, client);
	return true;
}
