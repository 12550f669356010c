/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the requests of the control socket: status rows, role queries and admin commands.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "daemon/control/server.h"
#include "daemon/control/status.h"
#include "daemon/lib/format/fence_caps.h"
#include "daemon/storage/scrub.h"
#include "daemon/storage/heartbeat_monitor.h"
#include "daemon/lib/format/timing.h"
#include "daemon/lib/log/log.h"
#include "daemon/locks/locks.h"
#include "daemon/metrics/rows.h"
#include "daemon/faults/cluster_view.h"
#include "daemon/faults/faults.h"
#include "daemon/node/daemon.h"
#include "daemon/node/data_path.h"
#include "daemon/node/pause.h"
#include "daemon/reload/reload.h"
#include "daemon/state/leader_state.h"
#include "daemon/watchdog/policy.h"
#include "daemon/stop/sequence.h"
#include "daemon/stop/move.h"
#include "ringfenced.h"
#include "daemon/node/handover.h"
#include "daemon/health/key_mismatch.h"
#include "daemon/migrate/migrate.h"

static int backend_find_volume(void *ctx, const char *name)
{
	const struct rf_config *c = &((struct daemon *)ctx)->config;
	uint32_t volume = rf_config_find_volume(c, name);

	return volume < c->volumes ? (int)volume : -ENOENT;
}

static const char *backend_volume_name(void *ctx, uint32_t volume)
{
	return ((struct daemon *)ctx)->config.volume[volume].name;
}

static bool backend_is_pool(void *ctx, uint32_t volume)
{
	return ((struct daemon *)ctx)->config.volume[volume].is_pool;
}

static void backend_get_role(void *ctx, uint32_t volume, struct rf_control_role_info *now)
{
	struct daemon *d = ctx;
	struct volume_state *m = &d->volume_state[volume];
	struct rf_core_volume v;

	rf_volume_core_view(m, &v);
	*now = (struct rf_control_role_info){.role = v.role,
					     .node = d->config.node,
					     .cause = v.cause,
					     .epoch = v.epoch,
					     .prev_epoch = v.prev_epoch,
					     .prev_node = v.prev_owner,
					     .incarnation = m->area_state->incarnation,
					     .deadline_ns = v.lease_ns,
					     .is_stopping = v.stop_cause != 0};
}

static uint32_t backend_get_stop_result(void *ctx, uint32_t volume, uint64_t epoch,
					char text[RF_CTL_TEXT_BYTES])
{
	return rf_stop_get_result(ctx, volume, epoch, text);
}

static uint32_t backend_move(void *ctx, uint32_t volume, const struct rf_ctl_request *request,
			     char text[RF_CTL_TEXT_BYTES])
{
	return rf_move_serve(ctx, volume, request, rf_effects_send_message, text);
}

static bool send_daemon_row(struct daemon *d, rf_control_row_fn row, void *client)
{
	struct rf_ctl_daemon r = {
		.h = {RF_CTL_MAGIC, RF_CTL_VERSION, RF_CTL_ROW_DAEMON},
		.now_ns = rf_loop_clock_ns(),
		.started_ns = d->started_ns,
		.datagrams_received = d->received,
		.log_lost = rf_log_lost_lines(),
		.pid = (uint32_t)getpid(),
		.memory_locked = d->memory_locked,
		.realtime = d->realtime,
		.threads = !strcmp(rf_loop_engine_name(d->loop), "threads"),
		.loop_delay_max_us = rf_loop_max_delay_us(d->loop),
		.paused_unix_ns = d->pause.since_unix_ns,
		.release = RF_VERSION,
	};
	struct rf_net_counts net;

	rf_net_get_counts(d->net, &net);
	rf_watchdog_fill_status(d, &r);
	r.datagrams_sent = net.sent;
	for (uint32_t i = 0; i < RF_REJECT_COUNT; i++) {
		r.rejected_by_reason[i] = (uint32_t)MIN(d->rejected[i], UINT32_MAX);
		r.datagrams_rejected += d->rejected[i];
	}
	for (uint32_t i = 0; i < d->areas; i++)
		r.disk_ops += rf_disks_submitted_count(d->area_state[i]->disks);
	return row(client, &r, sizeof(r));
}

/* Copies the most severe active fault of a volume into its status row. */
static void fill_worst_fault(struct rf_ctl_volume *r, const struct daemon *d, uint32_t volume)
{
	uint64_t faults = rf_faults_detect(d, volume);
	struct rf_fault_report a;

	if (!faults)
		return;
	rf_faults_describe(&a, d, volume, (enum rf_fault)__builtin_ctzll(faults));
	snprintf(r->trouble_cause, sizeof(r->trouble_cause), "%s", a.cause);
	memcpy(r->trouble_device, a.device, sizeof(r->trouble_device));
	rf_faults_format_row_text(r->trouble, &a);
}

static bool send_volume_row(struct daemon *d, uint32_t volume, rf_control_row_fn row,
			    void *client)
{
	struct volume_state *m = &d->volume_state[volume];
	struct rf_status_volume_info context = {
		.name = d->config.volume[volume].name,
		.driver = m->driver[0] ? m->driver : d->config.volume[volume].fence,
		.node = d->config.node,
		.area = m->area_state->index,
		.volume = m->number,
		.refused = m->refused,
		.max_inflight_s = m->max_inflight_s,
	};
	struct rf_ctl_volume r;
	struct rf_verdict verdict;
	struct rf_lock_counters locks = {0};

	rf_status_fill_volume(&r, rf_node_core(m->area_state->node), &m->area_state->area.super,
			      &context, rf_loop_clock_ns());
	if (m->fence_error[0])
		snprintf(r.weakest, sizeof(r.weakest), "%s: %s", r.driver, m->fence_error);
	else if (m->fence_status_overdue)
		snprintf(r.weakest, sizeof(r.weakest), "%s: no answer", r.driver);
	rf_faults_format_wait_reason(r.waiting, sizeof(r.waiting), d, volume, false);
	memcpy(r.group, d->config.volume[volume].group, sizeof(r.group));
	fill_worst_fault(&r, d, volume);
	rf_leader_state_fill_status(d, volume, &r);
	rf_get_volume_verdict(&verdict, m);
	if (rf_is_pool(m->area_state))
		rf_locks_get_counters(m->area_state->locks, &locks);
	return row(client, &r, sizeof(r)) &&
	       rf_status_send_verdict(&verdict, &r, row, client) &&
	       rf_status_send_pool(rf_is_pool(m->area_state), locks.shared + locks.exclusive,
				   &r, row, client) &&
	       rf_status_send_values(rf_node_core(m->area_state->node), RF_STATUS_VOLUMES,
				     context.area, context.volume, row, client);
}

/*
 * Sends the client one status row for each volume and each node that has joined the cluster.
 * The row shows which kind of fence that node uses for the volume.
 */
static void send_fence_rows(const struct daemon *d, rf_control_row_fn row, void *client)
{
	for (uint32_t i = 0; i < d->config.volumes; i++) {
		const struct volume_state *m = &d->volume_state[i];

		for (uint32_t n = 1; n <= m->area_state->area.super.id.nodes; n++) {
			struct rf_ctl_fence r = {
				.h = {RF_CTL_MAGIC, RF_CTL_VERSION, RF_CTL_ROW_FENCE},
				.area = m->area_state->index,
				.volume = m->number,
				.node = n};
			struct rf_core_peer p;

			rf_core_peer(rf_node_core(m->area_state->node), n, &p);
			r.fenced = rf_fence_kinds_get(p.fenced, m->number);
			if (p.state == RF_SLOT_JOINED && !row(client, &r, sizeof(r)))
				return;
		}
	}
}

/*
 * Return the configured fence that determines how programs access the volume's data, or NULL if
 * there is none. If the volume has several fences, prefer the NBD server, then a device-mapper
 * gate, then an advisory fence, then any other enforcing fence. This order assumes that the
 * weakest configured protection may be the one in use.
 */
static const struct rf_driver_facts *find_data_path_fence(const struct rf_config_volume *v)
{
	static const uint32_t precedence[] = {RF_CAP_USES_SERVER, RF_CAP_MAPS_DEVICE,
					      RF_CAP_ADVISORY, RF_CAP_ENFORCES};
	const struct rf_driver_facts *fence = NULL;

	for (size_t i = 0; !fence && i < sizeof(precedence) / sizeof(*precedence); i++)
		fence = rf_config_find_fence(v, precedence[i]);
	return fence;
}

static void send_device_rows(void *ctx, uint32_t volume, rf_control_row_fn row, void *client)
{
	const struct rf_config *c = &((struct daemon *)ctx)->config;
	const struct rf_config_volume *v = &c->volume[volume];
	const struct volume_state *m = &((struct daemon *)ctx)->volume_state[volume];
	const struct rf_driver_facts *fence = find_data_path_fence(v);
	uint32_t at = fence ? fence->can & RF_FENCE_AT_ANY : 0, count = v->devices;

	if (!count && rf_fencer_has(at, RF_CAP_USES_SERVER))
		count = 1; /* This host has no local device for the volume, so report the URI of
			      the NBD server. */
	for (uint32_t i = 0; i < count; i++) {
		struct rf_ctl_device r = {
			.h = {RF_CTL_MAGIC, RF_CTL_VERSION, RF_CTL_ROW_DEVICE}, .at = at};

		if (v->missing_devices && !rf_bit_get(m->present_devices, i))
			r.at |= RF_CTL_DEVICE_MISSING;
		rf_format_data_path(r.path, sizeof(r.path), c, v, i);
		if (!row(client, &r, sizeof(r)))
			return;
	}
}

static bool send_node_row(const struct area_state *p, uint32_t node, uint64_t now_ns,
			  rf_control_row_fn row, void *client)
{
	struct rf_value_sender to = {RF_STATUS_NODES, p->index, node, row, client, false};
	char problem[RF_WIRE_FAULT_BYTES];
	struct rf_ctl_node r;

	rf_status_fill_node(&r, rf_node_core(p->node), &p->area.super, p->index, node, now_ns);
	if (node == p->daemon->config.node)
		r.disk_age_ms = (int64_t)(rf_heartbeat_age_ns(p) / RF_MS_NS);
	if (!row(client, &r, sizeof(r)))
		return false;
	rf_get_node_problem(problem, p, node);
	rf_status_send_value(&to, RF_STATUS_VALUE("problem", TEXT, problem, problem[0]));
	if (rf_is_pool(p))
		rf_status_send_value(
			&to, RF_STATUS_VALUE(
				     "pool_state", TEXT,
				     rf_pool_host_state_names[rf_get_pool_host_state(p, node)],
				     p->joined));
	return !to.has_failed && rf_status_send_values(rf_node_core(p->node), RF_STATUS_NODES,
						       p->index, node, row, client);
}

static void backend_send_status(void *ctx, int volume, rf_control_row_fn row, void *client)
{
	struct daemon *d = ctx;
	uint64_t now = rf_loop_clock_ns();

	if (volume == RF_CONTROL_FENCES) {
		send_fence_rows(d, row, client);
		return;
	}
	if (volume >= 0) {
		send_volume_row(d, (uint32_t)volume, row, client);
		return;
	}
	if (!send_daemon_row(d, row, client))
		return;
	for (uint32_t i = 0; i < d->areas; i++) {
		struct area_state *p = d->area_state[i];
		struct rf_ctl_area r;

		rf_status_fill_area(&r, rf_node_core(p->node), &p->area.super, d->config.node,
				    now);
		if (r.joined)
			rf_migrate_describe_status(p, r.waiting, sizeof(r.waiting));
		r.health = rf_faults_get_health(p);
		if (!row(client, &r, sizeof(r)) ||
		    !rf_status_send_values(rf_node_core(p->node), RF_STATUS_AREAS, i, 0, row,
					   client))
			return;
	}
	for (uint32_t i = 0; i < d->config.volumes; i++)
		if (!send_volume_row(d, i, row, client))
			return;
	for (uint32_t i = 0; i < d->areas; i++)
		for (uint32_t n = 1; n <= d->area_state[i]->area.super.id.nodes; n++)
			if (!send_node_row(d->area_state[i], n, now, row, client))
				return;
}

static int backend_handle_admin(void *ctx, uint32_t verb, uint32_t volume, uint32_t node)
{
	struct daemon *d = ctx;
	struct rf_event e = {.kind = RF_EV_ADMIN};

	switch (verb) {
	case RF_CTL_RESIGN:
		e.admin.verb = RF_ADMIN_RESIGN;
		break;
	case RF_CTL_HANDOVER:
		e.admin.verb = RF_ADMIN_HANDOVER;
		break;
	case RF_CTL_PAUSE:
	case RF_CTL_RESUME:
		return rf_pause_set(d, verb == RF_CTL_PAUSE);
	default:
		return -EINVAL;
	}
	e.admin.volume = d->volume_state[volume].number;
	e.admin.node = node;
	rf_area_dispatch(d->volume_state[volume].area_state, &e);
	return 0;
}

const struct rf_control_ops rf_control_backend_ops = {
	.find_volume = backend_find_volume,
	.volume_name = backend_volume_name,
	.is_pool = backend_is_pool,
	.get_role = backend_get_role,
	.check_handover_target = rf_handover_check_target,
	.pick_handover_target = rf_handover_pick_target,
	.get_obstacles = rf_handover_get_obstacles,
	.get_stop_result = backend_get_stop_result,
	.move = backend_move,
	.leave = rf_stop_leave,
	.status = backend_send_status,
	.admin = backend_handle_admin,
	.on_quiet = rf_events_on_control_quiet,
	.read_state = rf_leader_state_read,
	.change_state = rf_leader_state_change,
	.open_session = rf_locks_open_session,
	.find_session = rf_locks_find_session,
	.serve_pool_request = rf_locks_serve_request,
	.may_close_session = rf_locks_may_close_session,
	.drop_pool_client = rf_locks_drop_client,
	.reload = rf_reload_request,
	.metrics = rf_metrics_send_rows,
	.damage = rf_scrub_send_damage_rows,
	.keys = rf_key_mismatch_send_rows,
	.devices = send_device_rows};
