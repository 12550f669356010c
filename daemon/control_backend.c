/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the control socket may see and do: rows, roles, operators' orders. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "daemon/control/server.h"
#include "daemon/control/status.h"
#include "daemon/lib/format/fence_caps.h"
#include "daemon/storage/scrub.h"
#include "daemon/storage/heartbeat_monitor.h"
#include "daemon/lib/format/timing.h"
#include "daemon/io/sd_notify.h"
#include "daemon/lib/log/log.h"
#include "daemon/metrics/rows.h"
#include "daemon/faults/faults.h"
#include "daemon/node/daemon.h"
#include "daemon/node/pause.h"
#include "daemon/reload/reload.h"
#include "daemon/state/leader_state.h"
#include "daemon/watchdog/policy.h"
#include "ringfenced.h"
#include "daemon/node/handover.h"
#include "daemon/health/key_mismatch.h"
#include "daemon/health/health.h"
#include "daemon/migrate/migrate.h"

static int find(void *world, const char *name)
{
	const struct rf_config *c = &((struct daemon *)world)->config;
	uint32_t volume = rf_config_volume(c, name);

	return volume < c->volumes ? (int)volume : -ENOENT;
}

static const char *name_of(void *world, uint32_t volume)
{
	return ((struct daemon *)world)->config.volume[volume].name;
}

static void now_of(void *world, uint32_t volume, struct rf_control_now *now)
{
	struct daemon *d = world;
	struct managed *m = &d->managed[volume];
	struct rf_core_volume v;

	rf_volume_now(m, &v);
	*now = (struct rf_control_now){.role = v.role,
				       .node = d->config.node,
				       .cause = v.cause,
				       .epoch = v.epoch,
				       .incarnation = m->member->incarnation,
				       .deadline_ns = v.lease_ns};
}

/* ---- rows ---- */

static bool row_daemon(struct daemon *d, rf_control_row row, void *client)
{
	struct rf_ctl_daemon r = {
		.h = {RF_CTL_MAGIC, RF_CTL_VERSION, RF_CTL_ROW_DAEMON},
		.now_ns = rf_loop_clock_ns(),
		.started_ns = d->started_ns,
		.datagrams_received = d->received,
		.log_lost = rf_log_lost(),
		.pid = (uint32_t)getpid(),
		.memory_locked = d->memory_locked,
		.realtime = d->realtime,
		.threads = !strcmp(rf_loop_engine_name(d->loop), "threads"),
		.loop_delay_max_us = rf_loop_delay_us(d->loop),
		.paused_unix_ns = d->pause.since_unix_ns,
		.release = RF_VERSION,
	};
	struct rf_net_counts net;

	rf_net_counts(d->net, &net);
	rf_policy_show(d, &r);
	r.datagrams_sent = net.sent;
	for (uint32_t i = 0; i < RF_REJECT_COUNT; i++) {
		r.rejected_by_reason[i] = rf_status_count(d->rejected[i]);
		r.datagrams_rejected += d->rejected[i];
	}
	for (uint32_t i = 0; i < d->members; i++)
		r.disk_ops += rf_disks_count(d->member[i]->disks);
	return row(client, &r, sizeof(r));
}

/* The worst of all. */
static void put_trouble(struct rf_ctl_volume *r, const struct daemon *d, uint32_t volume)
{
	uint64_t troubles = rf_faults_detect(d, volume);
	struct rf_fault_report a;

	if (!troubles)
		return;
	rf_faults_describe(&a, d, volume, (enum rf_fault)__builtin_ctzll(troubles));
	snprintf(r->trouble_word, sizeof(r->trouble_word), "%s", a.cause);
	memcpy(r->trouble_device, a.device, sizeof(r->trouble_device));
	memcpy(r->trouble, a.text, sizeof(r->trouble));
}

static bool row_volume(struct daemon *d, uint32_t volume, rf_control_row row, void *client)
{
	struct managed *m = &d->managed[volume];
	struct rf_status_volume about = {
		.name = d->config.volume[volume].name,
		.driver = m->driver[0] ? m->driver : d->config.volume[volume].fence,
		.node = d->config.node,
		.area = m->member->index,
		.volume = m->number,
		.refused = m->refused,
		.held_s = m->held_s,
	};
	struct rf_ctl_volume r;

	rf_status_volume(&r, rf_node_core(m->member->node), &m->member->area.super, &about,
			 rf_loop_clock_ns());
	if (m->unfit_text[0])
		snprintf(r.weakest, sizeof(r.weakest), "%s: %s", r.driver, m->unfit_text);
	else if (m->fence_silent)
		snprintf(r.weakest, sizeof(r.weakest), "%s: no answer", r.driver);
	rf_faults_format_wait_reason(r.waiting, sizeof(r.waiting), d, volume, false);
	memcpy(r.group, d->config.volume[volume].group, sizeof(r.group));
	put_trouble(&r, d, volume);
	rf_leader_state_status(d, volume, &r);
	return row(client, &r, sizeof(r)) &&
	       rf_status_send_values(rf_node_core(m->member->node), RF_STATUS_VOLUMES,
				     about.area, about.volume, row, client);
}

/* What the writes of each node pass. */
static void fences(const struct daemon *d, rf_control_row row, void *client)
{
	for (uint32_t i = 0; i < d->config.volumes; i++) {
		const struct managed *m = &d->managed[i];

		for (uint32_t n = 1; n <= m->member->area.super.id.nodes; n++) {
			struct rf_ctl_fence r = {
				.h = {RF_CTL_MAGIC, RF_CTL_VERSION, RF_CTL_ROW_FENCE},
				.area = m->member->index,
				.volume = m->number,
				.node = n};
			struct rf_core_peer p;

			rf_core_peer(rf_node_core(m->member->node), n, &p);
			r.fenced = rf_fenced_get(p.fenced, m->number);
			if (p.state == RF_SLOT_JOINED && !row(client, &r, sizeof(r)))
				return;
		}
	}
}

/* Return the fence that determines the path to the data. A LUN is only as safe as the weakest
 * fence that may be in force. */
static const struct rf_driver_facts *find_data_path_fence(const struct rf_config_volume *v)
{
	static const uint32_t precedence[] = {RF_CAP_USES_SERVER, RF_CAP_MAPS_DEVICE,
					      RF_CAP_ADVISORY, RF_CAP_ENFORCES};
	const struct rf_driver_facts *fence = NULL;

	for (size_t i = 0; !fence && i < sizeof(precedence) / sizeof(*precedence); i++)
		fence = rf_config_find_fence(v, precedence[i]);
	return fence;
}

static void list_devices(void *world, uint32_t volume, rf_control_row row, void *client)
{
	const struct rf_config *c = &((struct daemon *)world)->config;
	const struct rf_config_volume *v = &c->volume[volume];
	const struct rf_driver_facts *fence = find_data_path_fence(v);
	uint32_t at = fence ? fence->can & RF_FENCE_AT_ANY : 0, count = v->devices;
	char gate[RF_CONFIG_GATE_BYTES];

	if (!count && rf_fencer_has(at, RF_CAP_USES_SERVER))
		count = 1; /* only the server has the device */
	for (uint32_t i = 0; i < count; i++) {
		struct rf_ctl_device r = {
			.h = {RF_CTL_MAGIC, RF_CTL_VERSION, RF_CTL_ROW_DEVICE}, .at = at};

		if (rf_fencer_has(at, RF_CAP_USES_SERVER))
			snprintf(r.path, sizeof(r.path), "%s", rf_config_setting(v, "uri"));
		else if (rf_fencer_has(at, RF_CAP_MAPS_DEVICE))
			snprintf(r.path, sizeof(r.path), "/dev/mapper/%s",
				 rf_config_gate(v, i, gate, sizeof(gate)));
		else
			snprintf(r.path, sizeof(r.path), "%s", rf_config_device(c, v, i));
		if (!row(client, &r, sizeof(r)))
			return;
	}
}

static void status(void *world, int volume, rf_control_row row, void *client)
{
	struct daemon *d = world;
	uint64_t now = rf_loop_clock_ns();

	if (volume == RF_CONTROL_FENCES) {
		fences(d, row, client);
		return;
	}
	if (volume >= 0) {
		row_volume(d, (uint32_t)volume, row, client);
		return;
	}
	if (!row_daemon(d, row, client))
		return;
	for (uint32_t i = 0; i < d->members; i++) {
		struct member *p = d->member[i];
		struct rf_ctl_area r;

		rf_status_area(&r, rf_node_core(p->node), &p->area.super, d->config.node, now);
		if (r.joined)
			rf_change_status(p, r.waiting, sizeof(r.waiting));
		r.health = rf_faults_get_health(p);
		if (!row(client, &r, sizeof(r)) ||
		    !rf_status_send_values(rf_node_core(p->node), RF_STATUS_AREAS, i, 0, row,
					   client))
			return;
	}
	for (uint32_t i = 0; i < d->config.volumes; i++)
		if (!row_volume(d, i, row, client))
			return;
	for (uint32_t i = 0; i < d->members; i++) {
		struct member *p = d->member[i];

		for (uint32_t n = 1; n <= p->area.super.id.nodes; n++) {
			struct rf_ctl_node r;

			rf_status_node(&r, rf_node_core(p->node), &p->area.super, i, n, now);
			if (n == d->config.node)
				r.disk_age_ms = (int64_t)(rf_heartbeat_age_ns(p) / RF_MS_NS);
			if (!row(client, &r, sizeof(r)) ||
			    !rf_status_send_values(rf_node_core(p->node), RF_STATUS_NODES, i, n,
						   row, client))
				return;
		}
	}
}

/* ---- orders ---- */

static int admin(void *world, uint32_t verb, uint32_t volume, uint32_t node)
{
	struct daemon *d = world;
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
	e.admin.volume = d->managed[volume].number;
	e.admin.node = node;
	rf_member_event(d->managed[volume].member, &e);
	return 0;
}

const struct rf_control_ops rf_requests_control_ops = {.find = find,
						       .name = name_of,
						       .now = now_of,
						       .handover_target = rf_handover_target,
						       .handover_best = rf_handover_best,
						       .status = status,
						       .admin = admin,
						       .quiet = rf_events_control_quiet,
						       .read = rf_leader_state_read,
						       .change = rf_leader_state_change,
						       .reload = rf_reload_ask,
						       .metrics = rf_metrics_rows,
						       .damage = rf_damage_rows,
						       .keys = rf_refused_rows,
						       .devices = list_devices};
