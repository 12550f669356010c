/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Every figure as a row of the control socket: what was counted, and what is so now. */
#include <stdio.h>
#include <string.h>

#include "counters.h"
#include "daemon/control/server.h"
#include "daemon/storage/heartbeat_monitor.h"
#include "daemon/storage/scrub.h"
#include "daemon/lib/format/names.h"
#include "daemon/faults/faults.h"
#include "daemon/node/daemon.h"
#include "daemon/faults/leaderless.h"
#include "daemon/state/leader_state.h"
#include "daemon/watchdog/policy.h"
#include "rows.h"

struct table {
	rf_control_row row;
	void *client;
	uint8_t area[RF_UUID_BYTES];
	const char *volume;
	uint32_t node;
};

static void begin(const struct table *t, struct rf_ctl_metric *r, enum rf_metric metric)
{
	memset(r, 0, sizeof(*r));
	r->h = (struct rf_ctl_head){RF_CTL_MAGIC, RF_CTL_VERSION, RF_CTL_ROW_METRIC};
	r->metric = metric;
	r->node = t->node;
	memcpy(r->area, t->area, sizeof(r->area));
	snprintf(r->volume, sizeof(r->volume), "%s", t->volume ? t->volume : "");
}

static void put2(struct table *t, enum rf_metric metric, const char *label, const char *label2,
		 int64_t value)
{
	struct rf_ctl_metric r;

	begin(t, &r, metric);
	snprintf(r.label, sizeof(r.label), "%s", label);
	snprintf(r.label2, sizeof(r.label2), "%s", label2);
	r.value = value;
	t->row(t->client, &r, sizeof(r));
}

static void put(struct table *t, enum rf_metric metric, const char *label, uint64_t value)
{
	put2(t, metric, label, "", (int64_t)value);
}

static void put_histogram(struct table *t, enum rf_metric metric, const struct rf_histogram *h)
{
	struct rf_ctl_metric r;

	begin(t, &r, metric);
	memcpy(r.bucket, h->bucket, sizeof(r.bucket));
	r.sum_ns = h->sum_ns;
	t->row(t->client, &r, sizeof(r));
}

static void put_words(struct table *t, enum rf_metric metric, const char *const *words,
		      const uint64_t *values, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++)
		put(t, metric, words[i], values[i]);
}

/* ---- a volume ---- */

const char *const rf_metrics_verbs[RF_METRICS_VERBS] = {"shut",  "grant",  "revoke",
							"evict", "verify", "status"};
const char *const rf_metrics_results[RF_METRICS_RESULTS] = {"ok",    "failed",      "uncertain",
							    "stale", "unsupported", "busy"};

static void put_fence(struct table *t, const struct rf_metrics_volume *v)
{
	for (uint32_t w = 0; w < RF_METRICS_VERBS; w++)
		for (uint32_t i = 0; i < RF_METRICS_RESULTS; i++)
			if (v->fence[w][i] || i <= RF_FENCE_FAILED)
				put2(t, RF_METRIC_FENCE_OPERATIONS, rf_metrics_verbs[w],
				     rf_metrics_results[i], (int64_t)v->fence[w][i]);
}

static void put_refused(struct table *t, const struct rf_metrics_volume *v)
{
	static const char *const words[RF_FENCE_REFUSED_COUNT] = {
		"stale", "superseded", "expired", "revoked", "closed"};
	uint64_t other = v->refused;

	put(t, RF_METRIC_GATE_REQUESTS, "admitted", v->admitted);
	put(t, RF_METRIC_GATE_REQUESTS, "refused", v->refused);
	put_words(t, RF_METRIC_GATE_REFUSED, words, v->refused_by, RF_FENCE_REFUSED_COUNT);
	for (uint32_t i = 0; i < RF_FENCE_REFUSED_COUNT; i++)
		other -= v->refused_by[i] < other ? v->refused_by[i] : other;
	put(t, RF_METRIC_GATE_REFUSED, "other", other);
}

static void put_hooks(struct table *t, const struct rf_metrics_volume *v)
{
	static const char *const ends[RF_HOOK_ENDS] = {"ok", "failed", "killed"};

	for (uint32_t i = 0; i < RF_METRICS_HOOKS_MAX && v->hook[i].event[0]; i++)
		for (uint32_t e = 0; e < RF_HOOK_ENDS; e++)
			put2(t, RF_METRIC_HOOK_RUNS, v->hook[i].event, ends[e],
			     (int64_t)v->hook[i].end[e]);
}

static void put_lease(struct table *t, const struct rf_metrics_volume *v,
		      const struct rf_core_volume *now, uint64_t now_ns)
{
	static const char *const renewals[RF_RENEWALS] = {"ok", "late", "expired"};

	if (now->lease_ns) {
		put(t, RF_METRIC_LEASE_REMAINING, "", now->lease_ns - now_ns);
		put(t, RF_METRIC_LEASE_MARGIN_MIN, "", (uint64_t)now->margin_min_ns);
	}
	put_words(t, RF_METRIC_LEASE_RENEWALS, renewals, v->renewals, RF_RENEWALS);
	put_histogram(t, RF_METRIC_RENEWAL_DURATION, &v->renewal);
}

/* Only the leader knows; others would have to guess. */
static void put_work(struct table *t, struct daemon *d, uint32_t volume,
		     const struct rf_core_volume *now)
{
	struct rf_ctl_volume r = {.role = (uint8_t)now->role, .epoch = now->epoch};

	rf_leader_state_status(d, volume, &r);
	if (r.work_unfinished == RF_CTL_UNKNOWN)
		return;
	put(t, RF_METRIC_WORK_UNFINISHED, "", r.work_unfinished);
	put(t, RF_METRIC_WORK_REPEATED, "", r.work_repeated);
}

/* Volumes of two clusters may have one name: this tells them apart, and who says it. */
static void put_about(struct table *t, const struct daemon *d, uint32_t volume)
{
	const struct rf_super *s = &d->managed[volume].member->area.super;
	struct rf_core_wait wait;

	rf_faults_get_wait_reason(&wait, d, volume);
	put(t, RF_METRIC_WAITING, rf_waiting_word(wait.why), wait.why != RF_WAIT_NOTHING);
	memcpy(t->area, rf_super_origin(s), sizeof(t->area));
	t->node = d->config.node;
	put(t, RF_METRIC_VOLUME_INFO, s->cluster_name, 1);
	t->node = 0;
}

/* A longer path is known by its end. */
static const char *end_of(const char *path, size_t bytes)
{
	size_t n = strlen(path);

	return n < bytes ? path : path + n - bytes + 1;
}

static void put_troubles(struct table *t, const struct daemon *d, uint32_t volume)
{
	uint64_t troubles = rf_faults_detect(d, volume);
	struct rf_fault_report a;

	put(t, RF_METRIC_FENCE_FAILING, "", troubles >> RF_FAULT_FENCE & 1);
	for (uint32_t i = 0; i < RF_FAULT_COUNT; i++) {
		a = (struct rf_fault_report){.cause = rf_fault_types[i].cause};
		if (troubles >> i & 1)
			rf_faults_describe(&a, d, volume, i);
		put2(t, RF_METRIC_TROUBLE, a.cause, end_of(a.device, RF_METRIC_LABEL_BYTES),
		     troubles >> i & 1);
	}
}

static void put_volume(struct table *t, struct daemon *d, uint32_t volume, uint64_t now_ns)
{
	static const char *const elections[RF_ELECTIONS] = {"won", "lost", "no_quorum"};
	const struct managed *m = &d->managed[volume];
	const struct rf_metrics_volume *v = &d->metrics->volume[volume];
	struct rf_core_volume now;

	rf_volume_now(m, &now);
	t->volume = d->config.volume[volume].name;
	put(t, RF_METRIC_HAS_LEADER, "", now.has_leader);
	put(t, RF_METRIC_IS_LEADER, "", now.role == RF_ROLE_ACTIVE);
	put(t, RF_METRIC_EPOCH, "", now.epoch);
	put(t, RF_METRIC_LEADER_CHANGES, "", v->leaders);
	put_words(t, RF_METRIC_ELECTIONS, elections, v->elections, RF_ELECTIONS);
	put_histogram(t, RF_METRIC_ELECTION_DURATION, &v->election);
	put_lease(t, v, &now, now_ns);
	put(t, RF_METRIC_GATE_OPEN, "", rf_metrics_gate_open(v, m->can, now_ns));
	put_refused(t, v);
	put_fence(t, v);
	put_troubles(t, d, volume);
	put_histogram(t, RF_METRIC_FAILOVER_DURATION, &v->failover);
	put_hooks(t, v);
	for (uint32_t i = 0; i < 2; i++)
		put(t, RF_METRIC_HEALTH_HANDOVERS, rf_cause_word(RF_CAUSE_UNHEALTHY + i),
		    v->health_handovers[i]);
	put_work(t, d, volume, &now);
	put_about(t, d, volume);
}

/* ---- an area ---- */

static void put_disks(struct table *t, const struct rf_metrics_area *a, uint32_t disks)
{
	static const char *const faults[RF_DISK_FAULTS] = {"timeout", "io", "gone", "busy",
							   "refused"};
	char disk[16];

	for (uint32_t i = 0; i < disks; i++) {
		snprintf(disk, sizeof(disk), "%u", i);
		for (uint32_t f = 0; f < RF_DISK_FAULTS; f++)
			put2(t, RF_METRIC_DISK_ERRORS, faults[f], disk, (int64_t)a->disk[i][f]);
	}
}

static void put_devices(struct table *t, const struct member *p)
{
	char disk[16];

	for (uint32_t i = 0; i < p->area.super.disk_count; i++) {
		t->volume = end_of(rf_scrub_device(p, i), RF_NAME_BYTES);
		snprintf(disk, sizeof(disk), "%u", i);
		put(t, RF_METRIC_DISK_INFO, disk, 1);
	}
	t->volume = NULL;
}

static void put_health(struct table *t, const struct member *p)
{
	uint32_t health = rf_faults_get_health(p);

	for (uint32_t i = 0; i < 32; i++) {
		const char *name = rf_health_flag_name(1u << i);

		if (name)
			put(t, RF_METRIC_HEALTH, name, health >> i & 1);
	}
}

static void put_damaged(struct table *t, const struct member *p)
{
	char disk[16];

	for (uint32_t i = 0; i < p->area.super.disk_count; i++) {
		snprintf(disk, sizeof(disk), "%u", i);
		put(t, RF_METRIC_DAMAGED, disk, rf_scrub_count(p, i));
	}
}

static void put_peer(struct table *t, const struct member *p, const struct rf_metrics_area *a,
		     uint32_t node, uint64_t now_ns)
{
	struct rf_core_peer peer;

	rf_core_peer(rf_node_core(p->node), node, &peer);
	t->node = node;
	put_histogram(t, RF_METRIC_PEER_RTT, &a->rtt[node]);
	put_histogram(t, RF_METRIC_PEER_GAP, &a->heard[node].gap);
	if (peer.net_ns)
		put(t, RF_METRIC_PEER_LAST_SEEN, "network", now_ns - peer.net_ns);
	if (peer.disk_ns)
		put(t, RF_METRIC_PEER_LAST_SEEN, "disk", now_ns - peer.disk_ns);
	t->node = 0;
}

/* Heard or seen moving within the suspect time. */
static bool alive(const struct member *p, uint32_t node, uint64_t now_ns)
{
	uint64_t limit = p->area.super.timing.suspect_ms * 1000000ull;
	struct rf_core_peer peer;

	if (node == p->daemon->config.node)
		return !rf_heartbeat_stopped(p);
	rf_core_peer(rf_node_core(p->node), node, &peer);
	if (peer.health & RF_HEALTH_DIED)
		return false;
	return (peer.net_ns && now_ns - peer.net_ns < limit) ||
	       (peer.disk_ns && now_ns - peer.disk_ns < limit);
}

/* Only voters count towards a majority (rule QUORUM). */
static void put_quorum(struct table *t, const struct member *p, uint64_t now_ns)
{
	const struct rf_super *s = &p->area.super;
	uint32_t voters = 0, good = 0;
	struct rf_core_self self;

	for (uint32_t i = 1; i <= s->id.nodes; i++) {
		if (!rf_bit_get(s->voters, i - 1))
			continue;
		voters++;
		good += alive(p, i, now_ns);
	}
	rf_core_self(rf_node_core(p->node), &self);
	put2(t, RF_METRIC_QUORUM, "disks", "all", self.disks);
	put2(t, RF_METRIC_QUORUM, "disks", "good", self.disks_good);
	put2(t, RF_METRIC_QUORUM, "disks", "needed", self.disks / 2 + 1);
	put2(t, RF_METRIC_QUORUM, "nodes", "all", voters);
	put2(t, RF_METRIC_QUORUM, "nodes", "good", good);
	if (s->quorum == RF_QUORUM_MAJORITY)
		put2(t, RF_METRIC_QUORUM, "nodes", "needed", voters / 2 + 1);
}

static void put_area(struct table *t, const struct member *p, const struct rf_metrics_area *a,
		     uint64_t now_ns)
{
	memcpy(t->area, rf_super_origin(&p->area.super), sizeof(t->area));
	put_quorum(t, p, now_ns);
	if (p->joined)
		put(t, RF_METRIC_HEARTBEAT_AGE, "", rf_heartbeat_age_ns(p));
	put_disks(t, a, p->area.super.disk_count);
	put_histogram(t, RF_METRIC_DISK_OPERATION, &a->operation);
	put_damaged(t, p);
	put_devices(t, p);
	put_health(t, p);
	for (uint32_t n = 1; n <= p->area.super.id.nodes; n++)
		if (n != p->daemon->config.node)
			put_peer(t, p, a, n, now_ns);
}

/* ---- all ---- */

static void put_daemon(struct table *t, struct daemon *d)
{
	static const char *const rejects[RF_REJECT_COUNT] = {"short", "magic",  "area", "key",
							     "seal",  "replay", "life", "form"};
	struct rf_net_counts net;

	rf_net_counts(d->net, &net);
	put(t, RF_METRIC_SEND_FAILURES, "", net.failed + net.dropped);
	put_words(t, RF_METRIC_MESSAGES_REJECTED, rejects, d->rejected, RF_REJECT_COUNT);
	put(t, RF_METRIC_WATCHDOG_ARMED, "", d->policy->dog.fd >= 0);
	put_histogram(t, RF_METRIC_LOOP_DELAY, rf_loop_delays(d->loop));
	put(t, RF_METRIC_DISK_ACCESS, rf_loop_engine_name(d->loop), 1);
}

void rf_metrics_rows(void *world, rf_control_row row, void *client)
{
	struct daemon *d = world;
	struct table t = {.row = row, .client = client};
	uint64_t now = rf_loop_clock_ns();

	put_daemon(&t, d);
	for (uint32_t i = 0; i < d->members; i++)
		put_area(&t, d->member[i], &d->metrics->area[i], now);
	for (uint32_t i = 0; i < d->config.volumes; i++)
		put_volume(&t, d, i, now);
}
