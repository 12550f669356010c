/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Sends all metrics, both counters and current values, as rows on the control socket. */
#include <stdio.h>
#include <string.h>

#include "counters.h"
#include "daemon/control/server.h"
#include "daemon/control/status.h"
#include "daemon/faults/cluster_view.h"
#include "daemon/faults/disk_faults.h"
#include "daemon/storage/heartbeat_monitor.h"
#include "daemon/storage/scrub.h"
#include "daemon/lib/format/names.h"
#include "daemon/locks/locks.h"
#include "daemon/faults/faults.h"
#include "daemon/faults/service_reports.h"
#include "daemon/node/daemon.h"
#include "daemon/faults/leaderless.h"
#include "daemon/state/leader_state.h"
#include "daemon/watchdog/policy.h"
#include "rows.h"

struct metric_writer {
	rf_control_row_fn row;
	void *client;
	uint8_t area[RF_UUID_BYTES];
	const char *volume, *service;
	uint32_t node;
};

static void init_metric_row(const struct metric_writer *t, struct rf_ctl_metric *r,
			    enum rf_metric metric)
{
	memset(r, 0, sizeof(*r));
	r->h = (struct rf_ctl_head){RF_CTL_MAGIC, RF_CTL_VERSION, RF_CTL_ROW_METRIC};
	r->metric = metric;
	r->node = t->node;
	memcpy(r->area, t->area, sizeof(r->area));
	snprintf(r->volume, sizeof(r->volume), "%s", t->volume ? t->volume : "");
	if (t->service)
		strcpy((char *)r->bucket, t->service);
}

static void emit_metric_2_labels(struct metric_writer *t, enum rf_metric metric,
				 const char *label, const char *label2, int64_t value)
{
	struct rf_ctl_metric r;

	init_metric_row(t, &r, metric);
	snprintf(r.label, sizeof(r.label), "%s", label);
	snprintf(r.label2, sizeof(r.label2), "%s", label2);
	r.value = value;
	t->row(t->client, &r, sizeof(r));
}

static void emit_metric(struct metric_writer *t, enum rf_metric metric, const char *label,
			uint64_t value)
{
	emit_metric_2_labels(t, metric, label, "", (int64_t)value);
}

static void emit_histogram(struct metric_writer *t, enum rf_metric metric,
			   const struct rf_histogram *h)
{
	struct rf_ctl_metric r;

	init_metric_row(t, &r, metric);
	memcpy(r.bucket, h->bucket, sizeof(r.bucket));
	r.sum_ns = h->sum_ns;
	t->row(t->client, &r, sizeof(r));
}

static void emit_labelled_metrics(struct metric_writer *t, enum rf_metric metric,
				  const char *const *labels, const uint64_t *values, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++)
		emit_metric(t, metric, labels[i], values[i]);
}

const char *const rf_metrics_verbs[RF_METRICS_VERBS] = {"shut",  "grant",  "revoke",
							"evict", "verify", "status"};
const char *const rf_metrics_results[RF_METRICS_RESULTS] = {"ok",    "failed",      "uncertain",
							    "stale", "unsupported", "busy"};

static void emit_fence_metrics(struct metric_writer *t, const struct rf_metrics_volume *v)
{
	for (uint32_t w = 0; w < RF_METRICS_VERBS; w++)
		for (uint32_t i = 0; i < RF_METRICS_RESULTS; i++)
			if (v->fence[w][i] || i <= RF_FENCE_FAILED)
				emit_metric_2_labels(t, RF_METRIC_FENCE_OPERATIONS,
						     rf_metrics_verbs[w], rf_metrics_results[i],
						     (int64_t)v->fence[w][i]);
}

static void emit_gate_refusals(struct metric_writer *t, const struct rf_metrics_volume *v)
{
	static const char *const labels[RF_FENCE_REFUSED_COUNT] = {
		"stale", "superseded", "expired", "revoked", "closed"};
	uint64_t other = v->refused;

	emit_metric(t, RF_METRIC_GATE_REQUESTS, "admitted", v->admitted);
	emit_metric(t, RF_METRIC_GATE_REQUESTS, "refused", v->refused);
	emit_labelled_metrics(t, RF_METRIC_GATE_REFUSED, labels, v->refused_by,
			      RF_FENCE_REFUSED_COUNT);
	for (uint32_t i = 0; i < RF_FENCE_REFUSED_COUNT; i++)
		other -= v->refused_by[i] < other ? v->refused_by[i] : other;
	emit_metric(t, RF_METRIC_GATE_REFUSED, "other", other);
}

static void emit_hook_metrics(struct metric_writer *t, const struct rf_metrics_volume *v)
{
	static const char *const results[RF_HOOK_RESULTS] = {"ok", "failed", "killed"};

	for (uint32_t i = 0; i < RF_METRICS_HOOKS_MAX && v->hook[i].event[0]; i++)
		for (uint32_t e = 0; e < RF_HOOK_RESULTS; e++)
			emit_metric_2_labels(t, RF_METRIC_HOOK_RUNS, v->hook[i].event,
					     results[e], (int64_t)v->hook[i].result[e]);
}

static void emit_lease_metrics(struct metric_writer *t, const struct rf_metrics_volume *v,
			       const struct rf_core_volume *now, uint64_t now_ns)
{
	static const char *const renewals[RF_RENEWALS] = {"ok", "late", "expired"};

	if (now->lease_ns) {
		emit_metric(t, RF_METRIC_LEASE_REMAINING, "", now->lease_ns - now_ns);
		emit_metric(t, RF_METRIC_LEASE_MARGIN_MIN, "", (uint64_t)now->margin_min_ns);
	}
	emit_labelled_metrics(t, RF_METRIC_LEASE_RENEWALS, renewals, v->renewals, RF_RENEWALS);
	emit_histogram(t, RF_METRIC_RENEWAL_DURATION, &v->renewal);
}

/*
 * Send the metrics for unfinished work. Only the leader sends them, because followers do not
 * have the current list.
 */
static void emit_work_metrics(struct metric_writer *t, struct daemon *d, uint32_t volume,
			      const struct rf_core_volume *now)
{
	const struct rf_blob *b = rf_leader_state_get_loaded(d, volume, now);

	if (!b)
		return;
	emit_metric(t, RF_METRIC_WORK_UNFINISHED, "", b->work_count);
	emit_metric(t, RF_METRIC_WORK_REPEATED, "", b->repeated);
}

/*
 * Send the metric for the reason why a volume has no leader, and the metric volume_info.
 * volume_info identifies the quorum area and the reporting node, because volumes of different
 * clusters can have the same name.
 */
static void emit_volume_info(struct metric_writer *t, const struct daemon *d, uint32_t volume)
{
	const struct rf_super *s = &d->volume_state[volume].area_state->area.super;
	struct rf_core_wait wait;

	rf_faults_get_wait_reason(&wait, d, volume);
	if (!rf_super_is_pool(s))
		emit_metric(t, RF_METRIC_WAITING, rf_leaderless_reason_name(wait.reason),
			    wait.reason != RF_WAIT_NOTHING);
	memcpy(t->area, rf_super_origin(s), sizeof(t->area));
	t->node = d->config.node;
	emit_metric(t, RF_METRIC_VOLUME_INFO, s->cluster_name, 1);
	t->node = 0;
}

static void emit_fault_metrics(struct metric_writer *t, const struct daemon *d, uint32_t volume)
{
	uint64_t faults = rf_faults_detect(d, volume);
	struct rf_fault_report a;

	emit_metric(t, RF_METRIC_FENCE_FAILING, "", faults >> RF_FAULT_FENCE & 1);
	for (uint32_t i = 0; i < RF_FAULT_COUNT; i++) {
		a = (struct rf_fault_report){.cause = rf_fault_types[i].cause};
		if (faults >> i & 1)
			rf_faults_describe(&a, d, volume, i);
		emit_metric_2_labels(t, RF_METRIC_TROUBLE, a.cause,
				     rf_get_path_tail(a.device, RF_METRIC_LABEL_BYTES - 1),
				     faults >> i & 1);
	}
}

static void emit_service_metrics(struct metric_writer *t, const struct volume_state *m,
				 const struct rf_local_service *s)
{
	const struct rf_service_view *v = rf_service_get_view(m, s);
	struct rf_verdict verdict;

	rf_get_service_verdict(&verdict, m, s);
	t->service = s->report.name;
	emit_metric(t, RF_METRIC_SERVICE_UP, "", verdict.state == RF_STATE_UP);
	emit_metric(t, RF_METRIC_SERVICE_DOWN, "",
		    verdict.state == RF_STATE_DOWN ||
			    (verdict.state == RF_STATE_MOVING && !verdict.planned));
	emit_metric_2_labels(t, RF_METRIC_SERVICE_INFO,
			     rf_run_state_types[v ? v->state : 0].name,
			     rf_problem_types[v ? v->problem : 0].name, 1);
	emit_metric(t, RF_METRIC_SERVICE_FAILURES, "", s->failures);
	t->service = NULL;
}

static void emit_protection_metrics(struct metric_writer *t, const struct volume_state *m)
{
	static const char *const uses[RF_LUN_USES] = {"data", "quorum"};
	struct rf_verdict verdict;

	rf_get_volume_verdict(&verdict, m);
	rf_status_send_verdict_metrics(&verdict, t->volume, t->row, t->client);
	rf_each_local_service (m, s)
		emit_service_metrics(t, m, s);
	for (unsigned use = 0; use < RF_LUN_USES; use++) {
		const struct rf_path_count *paths = &rf_path_monitor_get(m, use)->sum;

		emit_metric_2_labels(t, RF_METRIC_PATHS, uses[use], "good", paths->working);
		emit_metric_2_labels(t, RF_METRIC_PATHS, uses[use], "all", paths->total);
	}
}

static void emit_volume_metrics(struct metric_writer *t, struct daemon *d, uint32_t volume,
				uint64_t now_ns)
{
	static const char *const elections[RF_ELECTIONS] = {"won", "lost", "no_quorum"};
	const struct volume_state *m = &d->volume_state[volume];
	const struct rf_metrics_volume *v = &d->metrics->volume[volume];
	struct rf_core_volume now;

	rf_volume_core_view(m, &now);
	t->volume = d->config.volume[volume].name;
	emit_metric(t, RF_METRIC_HAS_LEADER, "", now.has_leader);
	emit_metric(t, RF_METRIC_IS_LEADER, "", now.role == RF_ROLE_ACTIVE);
	if (now.epoch || now.role != RF_ROLE_JOINING)
		emit_metric(t, RF_METRIC_EPOCH, "", now.epoch);
	emit_metric(t, RF_METRIC_LEADER_CHANGES, "", v->leader_changes);
	emit_labelled_metrics(t, RF_METRIC_ELECTIONS, elections, v->elections, RF_ELECTIONS);
	emit_histogram(t, RF_METRIC_ELECTION_DURATION, &v->election);
	emit_lease_metrics(t, v, &now, now_ns);
	emit_metric(t, RF_METRIC_GATE_OPEN, "",
		    rf_metrics_is_gate_open(v, m->capabilities, now_ns));
	emit_gate_refusals(t, v);
	emit_fence_metrics(t, v);
	emit_fault_metrics(t, d, volume);
	emit_protection_metrics(t, m);
	emit_histogram(t, RF_METRIC_FAILOVER_DURATION, &v->failover);
	emit_hook_metrics(t, v);
	for (uint32_t i = 0; i < 2; i++)
		emit_metric(t, RF_METRIC_HEALTH_HANDOVERS,
			    rf_cause_name(RF_CAUSE_UNHEALTHY + i), v->health_handovers[i]);
	emit_work_metrics(t, d, volume, &now);
	emit_volume_info(t, d, volume);
}

/* A pool omits the metrics about leaders, because alerts compare them between hosts. */
static void emit_pool_metrics(struct metric_writer *t, const struct daemon *d, uint32_t pool,
			      uint64_t now_ns)
{
	const struct volume_state *m = &d->volume_state[pool];
	const struct rf_metrics_volume *v = &d->metrics->volume[pool];
	const struct area_state *p = m->area_state;
	uint64_t hosts[RF_POOL_HOST_STATES] = {0};
	struct rf_lock_counters locks;
	struct rf_core_volume now;

	rf_volume_core_view(m, &now);
	rf_locks_get_counters(p->locks, &locks);
	for (uint32_t node = 1; p->joined && node <= p->area.super.id.nodes; node++)
		hosts[rf_get_pool_host_state(p, node)]++;
	t->volume = d->config.volume[pool].name;
	emit_metric(t, RF_METRIC_POOL_ACTIVE, "", now.role == RF_ROLE_ACTIVE);
	emit_labelled_metrics(t, RF_METRIC_POOL_HOSTS, rf_pool_host_state_names, hosts,
			      RF_POOL_HOST_STATES);
	emit_metric(t, RF_METRIC_POOL_EVICTIONS, "", v->evictions);
	emit_metric(t, RF_METRIC_POOL_LOCKS, "shared", locks.shared);
	emit_metric(t, RF_METRIC_POOL_LOCKS, "exclusive", locks.exclusive);
	emit_metric(t, RF_METRIC_POOL_ORPHANS, "", locks.orphans);
	emit_metric(t, RF_METRIC_POOL_REQUESTS, "acquired", locks.acquired);
	emit_metric(t, RF_METRIC_POOL_REQUESTS, "conflict", locks.conflicts);
	emit_metric(t, RF_METRIC_POOL_REQUESTS, "failed", locks.failures);
	emit_metric(t, RF_METRIC_POOL_LOCKS_LOST, "", locks.lost);
	emit_lease_metrics(t, v, &now, now_ns);
	emit_fence_metrics(t, v);
	emit_fault_metrics(t, d, pool);
	emit_protection_metrics(t, m);
	emit_hook_metrics(t, v);
	emit_volume_info(t, d, pool);
}

static void emit_disk_errors(struct metric_writer *t, const struct rf_metrics_area *a,
			     uint32_t disks)
{
	static const char *const faults[RF_DISK_FAULTS] = {"timeout", "io", "gone", "busy",
							   "refused"};
	char disk[16];

	for (uint32_t i = 0; i < disks; i++) {
		snprintf(disk, sizeof(disk), "%u", i);
		for (uint32_t f = 0; f < RF_DISK_FAULTS; f++)
			emit_metric_2_labels(t, RF_METRIC_DISK_ERRORS, faults[f], disk,
					     (int64_t)a->disk[i][f]);
	}
}

static void emit_disk_info(struct metric_writer *t, const struct area_state *p)
{
	char disk[16];

	for (uint32_t i = 0; i < p->area.super.disk_count; i++) {
		t->volume = rf_get_path_tail(rf_scrub_device_path(p, i), RF_NAME_BYTES - 1);
		snprintf(disk, sizeof(disk), "%u", i);
		emit_metric(t, RF_METRIC_DISK_INFO, disk, 1);
	}
	t->volume = NULL;
}

static void emit_health_metrics(struct metric_writer *t, const struct area_state *p)
{
	uint32_t health = rf_faults_get_health(p);

	for (uint32_t i = 0; i < 32; i++) {
		const char *name = rf_health_flag_name(1u << i);

		if (name)
			emit_metric(t, RF_METRIC_HEALTH, name, health >> i & 1);
	}
}

static void emit_damaged_records(struct metric_writer *t, const struct area_state *p)
{
	char disk[16];

	for (uint32_t i = 0; i < p->area.super.disk_count; i++) {
		snprintf(disk, sizeof(disk), "%u", i);
		emit_metric(t, RF_METRIC_DAMAGED, disk, rf_scrub_damaged_count(p, i));
	}
}

static void emit_peer_metrics(struct metric_writer *t, const struct area_state *p,
			      const struct rf_metrics_area *a, uint32_t node, uint64_t now_ns)
{
	struct rf_core_peer peer;

	rf_core_peer(rf_node_core(p->node), node, &peer);
	/* Spare node IDs and hosts that have left a pool must not raise alerts. */
	if (rf_is_pool(p) && peer.state != RF_SLOT_JOINED)
		return;
	t->node = node;
	emit_histogram(t, RF_METRIC_PEER_RTT, &a->rtt[node]);
	emit_histogram(t, RF_METRIC_PEER_GAP, &a->peer[node].gap);
	if (peer.net_ns)
		emit_metric(t, RF_METRIC_PEER_LAST_SEEN, "network", now_ns - peer.net_ns);
	if (peer.disk_ns)
		emit_metric(t, RF_METRIC_PEER_LAST_SEEN, "disk", now_ns - peer.disk_ns);
	t->node = 0;
}

/*
 * Return true if the node sent a heartbeat, over the network or the quorum disks, within the
 * suspect timeout.
 */
static bool is_node_alive(const struct area_state *p, uint32_t node, uint64_t now_ns)
{
	uint64_t limit = p->area.super.timing.suspect_ms * 1000000ull;
	struct rf_core_peer peer;

	if (node == p->daemon->config.node)
		return !rf_heartbeat_is_stalled(p);
	rf_core_peer(rf_node_core(p->node), node, &peer);
	if (peer.health & RF_HEALTH_DIED)
		return false;
	return (peer.net_ns && now_ns - peer.net_ns < limit) ||
	       (peer.disk_ns && now_ns - peer.disk_ns < limit);
}

/* Only voters count towards a majority (rule QUORUM). */
static void emit_quorum_metrics(struct metric_writer *t, const struct area_state *p,
				uint64_t now_ns)
{
	const struct rf_super *s = &p->area.super;
	uint32_t voters = 0, good = 0;
	struct rf_core_self self;

	for (uint32_t i = 1; i <= s->id.nodes; i++) {
		if (!rf_bit_get(s->voters, i - 1))
			continue;
		voters++;
		good += is_node_alive(p, i, now_ns);
	}
	rf_core_self(rf_node_core(p->node), &self);
	emit_metric_2_labels(t, RF_METRIC_QUORUM, "disks", "all", self.disks);
	emit_metric_2_labels(t, RF_METRIC_QUORUM, "disks", "good", self.disks_good);
	emit_metric_2_labels(t, RF_METRIC_QUORUM, "disks", "needed", self.disks / 2 + 1);
	emit_metric_2_labels(t, RF_METRIC_QUORUM, "nodes", "all", voters);
	emit_metric_2_labels(t, RF_METRIC_QUORUM, "nodes", "good", good);
	if (s->quorum == RF_QUORUM_MAJORITY)
		emit_metric_2_labels(t, RF_METRIC_QUORUM, "nodes", "needed", voters / 2 + 1);
}

static void emit_area_metrics(struct metric_writer *t, const struct area_state *p,
			      const struct rf_metrics_area *a, uint64_t now_ns)
{
	emit_quorum_metrics(t, p, now_ns);
	if (p->joined)
		emit_metric(t, RF_METRIC_HEARTBEAT_AGE, "", rf_heartbeat_age_ns(p));
	emit_disk_errors(t, a, p->area.super.disk_count);
	emit_histogram(t, RF_METRIC_DISK_OPERATION, &a->operation);
	emit_damaged_records(t, p);
	emit_disk_info(t, p);
	emit_health_metrics(t, p);
}

static void emit_daemon_metrics(struct metric_writer *t, struct daemon *d)
{
	static const char *const rejects[RF_REJECT_COUNT] = {"short", "magic",  "area", "key",
							     "seal",  "replay", "life", "form"};
	struct rf_net_counts net;

	rf_net_get_counts(d->net, &net);
	emit_metric(t, RF_METRIC_SEND_FAILURES, "", net.failed + net.dropped);
	emit_labelled_metrics(t, RF_METRIC_MESSAGES_REJECTED, rejects, d->rejected,
			      RF_REJECT_COUNT);
	emit_metric(t, RF_METRIC_WATCHDOG_ARMED, "", d->watchdog->device.fd >= 0);
	emit_histogram(t, RF_METRIC_LOOP_DELAY, rf_loop_delay_histogram(d->loop));
	emit_metric(t, RF_METRIC_DISK_ACCESS, rf_loop_engine_name(d->loop), 1);
}

/* The steps are the daemon, each area followed by each of its node IDs, and each volume. */
bool rf_metrics_send_step(void *daemon, uint32_t step, rf_control_row_fn row, void *client)
{
	struct daemon *d = daemon;
	struct metric_writer t = {.row = row, .client = client};
	const uint64_t now = rf_loop_clock_ns();

	if (!step--) {
		emit_daemon_metrics(&t, d);
		return true;
	}
	for (uint32_t i = 0; i < d->areas; i++) {
		const struct area_state *p = d->area_state[i];

		if (step > p->area.super.id.nodes) {
			step -= p->area.super.id.nodes + 1;
			continue;
		}
		memcpy(t.area, rf_super_origin(&p->area.super), sizeof(t.area));
		if (!step)
			emit_area_metrics(&t, p, &d->metrics->area[i], now);
		else if (step != d->config.node)
			emit_peer_metrics(&t, p, &d->metrics->area[i], step, now);
		return true;
	}
	if (step >= d->config.volumes)
		return false;
	if (d->config.volume[step].is_pool)
		emit_pool_metrics(&t, d, step, now);
	else
		emit_volume_metrics(&t, d, step, now);
	return true;
}
