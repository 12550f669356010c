/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Detects and describes the faults of a volume, and computes this node's health flags. */
#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

#include "faults.h"
#include "daemon/lib/format/fence_caps.h"
#include "daemon/lib/status/findings.h"
#include "daemon/lib/sys/text.h"
#include "daemon/node/daemon.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/lib/format/timing.h"
#include "disk_faults.h"
#include "leaderless.h"
#include "path_monitor.h"
#include "pool_readiness.h"
#include "service_reports.h"
#include "takeover.h"

#define REPORT_DELAY_MIN_MS 2000u

uint32_t rf_faults_report_delay_ms(const struct area_state *p)
{
	return MAX(p->area.super.timing.suspect_ms, REPORT_DELAY_MIN_MS);
}

void rf_faults_get_wait_reason(struct rf_core_wait *w, const struct daemon *d, uint32_t volume)
{
	const struct volume_state *m = &d->volume_state[volume];

	rf_core_wait(rf_node_core(m->area_state->node), m->number, w);
	if (w->reason == RF_WAIT_ABSTAINS && (m->fence_unavailable || rf_unsafe_is_refused(m)))
		w->reason = RF_WAIT_FENCE;
}

static void format_group_wait(char *text, size_t bytes, const struct daemon *d,
			      const struct volume_state *m)
{
	const struct rf_config_volume *by =
		&d->config.volume[m->group.blocked_by - d->volume_state];

	if (m == m->group.first)
		snprintf(text, bytes,
			 "This node cannot take over volume %s, which is in the same group "
			 "(%s). One node must lead all volumes of a group.",
			 by->name, by->group);
	else
		snprintf(text, bytes,
			 "This node does not lead volume %s, which is in the same group (%s). "
			 "One node must lead all volumes of a group.",
			 by->name, by->group);
}

void rf_faults_format_wait_reason(char *text, size_t bytes, const struct daemon *d,
				  uint32_t volume, bool stable_text)
{
	const struct volume_state *m = &d->volume_state[volume];
	const struct rf_leaderless_context context = {
		.volume = m->number,
		.driver = m->driver[0] ? m->driver : d->config.volume[volume].fence,
		.fence_error = m->fence_unavailable ? m->fence_error : NULL,
		.priority = d->config.volume[volume].priority,
		.now_ns = rf_loop_clock_ns(),
		.unix_ns = rf_unix_ns(),
		.stable_text = stable_text,
		.is_pool = rf_is_pool(m->area_state),
	};
	struct rf_core_wait w;

	rf_core_wait(rf_node_core(m->area_state->node), m->number, &w);
	if ((w.reason == RF_WAIT_FENCE || w.reason == RF_WAIT_GATE_FAILS) &&
	    m->area_state->join_error[0]) {
		snprintf(text, bytes, "%s.", m->area_state->join_error);
		return;
	}
	if (w.reason == RF_WAIT_ABSTAINS && m->area_state->has_old_sessions) {
		snprintf(text, bytes,
			 "Programs still have sessions of an earlier lease. Stop them. `fuser "
			 "-v %.90s" RF_CTL_SESSIONS_SUFFIX "` lists them.",
			 d->socket);
		return;
	}
	if (w.reason == RF_WAIT_ABSTAINS && *m->leftover) {
		snprintf(text, bytes, "%.190s", m->leftover);
		return;
	}
	if (w.reason == RF_WAIT_ABSTAINS && m->device_missing[0]) {
		snprintf(text, bytes, "waiting for storage: %.170s", m->device_missing);
		return;
	}
	if (w.reason == RF_WAIT_ABSTAINS && rf_path_monitor_get(m, RF_LUN_DATA)->is_impaired) {
		snprintf(text, bytes,
			 "waiting for storage: all paths to the data devices have failed");
		return;
	}
	if (w.reason == RF_WAIT_ABSTAINS && !m->fence_unavailable && rf_unsafe_is_refused(m)) {
		snprintf(text, bytes, "the fence is unsafe: %.178s", rf_unsafe_text(m));
		return;
	}
	if (w.reason == RF_WAIT_ABSTAINS && m->group.blocked_by && !m->fence_unavailable &&
	    !m->abstains) {
		format_group_wait(text, bytes, d, m);
		return;
	}
	rf_leaderless_describe(text, bytes, rf_node_core(m->area_state->node), &context);
}

/*
 * Return true if an active fault in `faults` already explains why the volume has no leader. In
 * that case, the daemon reports only that fault and omits the fault "no leader".
 */
static bool is_wait_explained(enum rf_wait_reason why, uint64_t faults)
{
	static const uint64_t explained_by[RF_WAIT_COUNT] = {
		[RF_WAIT_STOPPED] = RF_FAULT_BIT(RF_FAULT_STOPPED),
		[RF_WAIT_UNHEALTHY] = RF_FAULT_BIT(RF_FAULT_HOST_CHECK),
		[RF_WAIT_ROLLBACK] = RF_FAULT_BIT(RF_FAULT_ROLLBACK),
		[RF_WAIT_DAMAGED] = RF_FAULT_BIT(RF_FAULT_CORRUPT_RECORD),
		[RF_WAIT_DISK] = RF_FAULT_BIT(RF_FAULT_QUORUM_DISK) |
				 RF_FAULT_BIT(RF_FAULT_AREA_OVERWRITTEN) |
				 RF_FAULT_BIT(RF_FAULT_DISK_NOT_SHARED),
		[RF_WAIT_DRAIN] = RF_FAULT_BIT(RF_FAULT_UNDRAINED),
		[RF_WAIT_EXCLUSION] = RF_FAULT_BIT(RF_FAULT_TAKEOVER),
		[RF_WAIT_FENCE] = RF_FAULT_BIT(RF_FAULT_FENCE) |
				  RF_FAULT_BIT(RF_FAULT_TAKEOVER) |
				  RF_FAULT_BIT(RF_FAULT_UNSAFE_FENCE),
		[RF_WAIT_GATE_FAILS] =
			RF_FAULT_BIT(RF_FAULT_FENCE) | RF_FAULT_BIT(RF_FAULT_TAKEOVER),
	};

	return faults & explained_by[why];
}

/*
 * Store the device path or network address in a fault report. A path that is too long is
 * truncated at the front, because its end identifies the device best.
 */
static void set_report_device(struct rf_fault_report *r, const char *path)
{
	size_t length = strlen(path), capacity = sizeof(r->device) - 1;

	snprintf(r->device, sizeof(r->device), "%.*s", (int)capacity,
		 length > capacity ? path + length - capacity : path);
}

/* Return the length of a non-empty message without its final period, if it has one. */
static int length_without_period(const char *text)
{
	size_t length = strlen(text);

	return (int)(length - (text[length - 1] == '.'));
}

static bool is_leaderless(const struct volume_state *m)
{
	return m->leaderless_reason != RF_WAIT_NOTHING;
}

static void describe_leaderless(struct rf_fault_report *r, const struct volume_state *m)
{
	const struct daemon *d = m->area_state->daemon;
	size_t n = (size_t)snprintf(r->text, sizeof(r->text),
				    rf_is_pool(m->area_state) ? "not active in the pool: "
							      : RF_LEADERLESS_PREFIX);

	r->cause = rf_leaderless_reason_name(m->leaderless_reason);
	rf_faults_format_wait_reason(r->text + n, sizeof(r->text) - n, d,
				     (uint32_t)(m - d->volume_state), false);
	if (!r->text[n])
		snprintf(r->text + n, sizeof(r->text) - n,
			 rf_is_pool(m->area_state) ? "This host is trying to rejoin."
						   : "This node is retrying the activation of "
						     "the volume as its leader.");
}

static bool is_fence_failing(const struct volume_state *m)
{
	return m->fence_error[0] || m->fence_status_overdue;
}

static void describe_fence_failure(struct rf_fault_report *r, const struct volume_state *m)
{
	const struct rf_config_volume *v = rf_config_of(m);
	const char *uri = rf_config_setting(v, "uri");

	set_report_device(r, *uri ? uri : v->device);
	if (m->fence_error[0])
		snprintf(r->text, sizeof(r->text), "%.*s. %c%s",
			 length_without_period(m->fence_error), m->fence_error,
			 toupper((unsigned char)m->fence_advice[0]), m->fence_advice + 1);
	else
		snprintf(r->text, sizeof(r->text),
			 "Cannot reach %s, or the fencer process is not responding. Writes may "
			 "hang. %s Otherwise restart ringfenced.",
			 r->device,
			 rf_fencer_has(m->capabilities, RF_CAP_USES_SERVER)
				 ? "Check ringfence-target.service on the storage host."
				 : "Check the device and its paths.");
}

static bool is_quorum_disk_failing(const struct area_state *p)
{
	struct rf_core_self self;

	rf_core_self(rf_node_core(p->node), &self);
	if (self.disks_overwritten)
		return self.disks_bad & ~self.disks_overwritten;
	return self.disks_bad || p->heartbeat_stall_logged ||
	       self.health & (RF_HEALTH_WRITE_FAILING | RF_HEALTH_READ_FAILING);
}

/*
 * Describe a quorum disk fault. The report names the first failed disk, or disk 0 if no disk is
 * marked as failed.
 */
static void describe_quorum_disk(struct rf_fault_report *r, const struct volume_state *m)
{
	const struct area_state *p = m->area_state;
	struct rf_core_self self;
	uint32_t disk = 0;

	rf_core_self(rf_node_core(p->node), &self);
	self.disks_bad &= ~self.disks_overwritten;
	if (self.disks_bad)
		disk = (uint32_t)__builtin_ctz(self.disks_bad);
	else
		r->cause = rf_fault_variant_causes[p->heartbeat_stall_logged
							   ? RF_FAULT_CAUSE_HEARTBEAT
							   : RF_FAULT_CAUSE_DISK_ERRORS];
	if (p->area.path[disk] != UINT32_MAX)
		set_report_device(r, p->area.disks.disk[p->area.path[disk]]);
	if (rf_describe_write_error(r, p, disk))
		return;
	snprintf(r->text, sizeof(r->text), "Quorum disk %s %s. %s. %s", r->device,
		 self.disks_rolled_back >> disk & 1      ? "was rolled back"
		 : self.health & RF_HEALTH_WRITE_FAILING ? "fails writes"
		 : self.health & RF_HEALTH_READ_FAILING  ? "fails reads"
							 : "is not responding",
		 self.disks_good > self.disks / 2 && self.disks_bad
			 ? "A majority of the quorum disks still works"
		 : rf_is_pool(p)
			 ? "This host cannot acquire locks in the meantime"
			 : "If this continues, this node loses its volumes when their leases "
			   "expire",
		 self.disks_rolled_back >> disk & 1
			 ? rf_obstacles[RF_OBSTACLE_ROLLBACK].remedy
			 : "Check the device and its paths, then run `ringfence verify`.");
}

static const struct volume_state *find_unsafe_fence(const struct volume_state *m)
{
	while (m && !rf_unsafe_text(m))
		m = rf_next_foreign_lease(m);
	return m;
}

static bool is_fence_unsafe(const struct volume_state *m)
{
	return find_unsafe_fence(m);
}

static void describe_unsafe_fence(struct rf_fault_report *r, const struct volume_state *m)
{
	const char *text;

	if (is_fence_unsafe(m))
		m = find_unsafe_fence(m);
	text = rf_unsafe_text(m);
	set_report_device(r, rf_config_of(m)->device);
	/*
	 * The message about a fence that differs from the leader's fence already states its
	 * consequence, so do not append the general warning about unsafe fences to it.
	 */
	if (text == m->unsafe[RF_UNSAFE_MISMATCH] || rf_is_pool(m->area_state)) {
		snprintf(r->text, sizeof(r->text), "%s", text);
		return;
	}
	snprintf(r->text, sizeof(r->text), "%.*s. %s", length_without_period(text), text,
		 rf_unsafe_is_refused(m)
			 ? "Until this is fixed, this node does not campaign for leadership."
			 : "Until this is fixed, a stale write can reach the "
			   "volume after a failover.");
}

static bool has_leftover(const struct volume_state *m)
{
	return *m->leftover || m->area_state->lock_leftover;
}

static void describe_leftover(struct rf_fault_report *r, const struct volume_state *m)
{
	snprintf(r->text, sizeof(r->text), "%s", *m->leftover ? m->leftover : m->area_state->lock_leftover ?: "");
}

static bool has_unaccepted_key_loss(const struct volume_state *m)
{
	return m->capabilities & RF_FENCE_LOSES_KEYS && !rf_config_of(m)->accepts_key_loss;
}

static bool has_unaccepted_untested_array(const struct volume_state *m)
{
	return m->capabilities & RF_FENCE_UNTESTED && !rf_config_of(m)->accepts_untested_array;
}

static void describe_data_device(struct rf_fault_report *r, const struct volume_state *m)
{
	set_report_device(r, rf_config_of(m)->device);
}

static bool is_service_check_failing(const struct volume_state *m)
{
	return m->is_service_failing;
}

/* Append the reason why the volume was not handed over although its health check fails. */
static void describe_failed_check(struct rf_fault_report *r, const struct volume_state *m)
{
	if (m->no_handover_reason)
		rf_append(r->text, sizeof(r->text),
			  " The volume is not handed over because %s.", m->no_handover_reason);
}

static void describe_service_check(struct rf_fault_report *r, const struct volume_state *m)
{
	if (m->service_fault[0])
		snprintf(r->text, sizeof(r->text), "%s", m->service_fault);
	describe_failed_check(r, m);
}

static void describe_host_check(struct rf_fault_report *r, const struct volume_state *m)
{
	if (m->area_state->daemon->gateway_fault[0])
		snprintf(r->text, sizeof(r->text), "%s", m->area_state->daemon->gateway_fault);
	describe_failed_check(r, m);
}

/*
 * Return the next node ID above `node` whose node has joined the cluster but no longer sends
 * heartbeats, or 0 if there is none.
 */
static uint32_t find_silent_node(const struct area_state *p, uint32_t node)
{
	struct rf_core_peer peer;

	while (++node <= p->area.super.id.nodes) {
		rf_core_peer(rf_node_core(p->node), node, &peer);
		if (node != p->daemon->config.node && peer.lost)
			return node;
	}
	return 0;
}

static bool has_silent_node(const struct area_state *p)
{
	return find_silent_node(p, 0);
}

static void describe_silent_node(struct rf_fault_report *r, const struct volume_state *m)
{
	const struct area_state *p = m->area_state;
	uint32_t node = find_silent_node(p, 0);
	struct rf_core_peer peer;

	rf_core_peer(rf_node_core(p->node), node, &peer);
	set_report_device(r, peer.host);
	snprintf(r->text, sizeof(r->text),
		 "Node %u (%s) is not responding on the network or through the quorum disks.%s "
		 "Check that host, then run `systemctl status ringfenced` there.",
		 node, peer.host,
		 find_silent_node(p, node) ? " Other nodes are not responding either." : "");
}

/*
 * Test the slot again, so that the message never advises fencing a host that has returned. If
 * it has left again, its peers are still removing a new key.
 */
static bool has_leftover_key(const struct area_state *p)
{
	struct rf_core_peer peer = {0};

	if (p->leftover_key_node)
		rf_core_peer(rf_node_core(p->node), p->leftover_key_node, &peer);
	return peer.state == RF_SLOT_FREE && peer.incarnation == p->leftover_key_incarnation;
}

static void describe_leftover_key(struct rf_fault_report *r, const struct volume_state *m)
{
	const uint32_t node = m->area_state->leftover_key_node;

	snprintf(
		r->text, sizeof(r->text),
		"Node %u has left the pool but still has a key at the array, so it could write "
		"without a lock. Start ringfenced there, or remove the key with `ringfence "
		"fence %u --wait`. If that host is active, it uses a copy of the quorum disk.",
		node, node);
}

static bool has_single_path(const struct area_state *p)
{
	return p->single_path.text[0];
}

static void describe_single_path(struct rf_fault_report *r, const struct volume_state *m)
{
	set_report_device(r, m->area_state->single_path.device);
	snprintf(r->text, sizeof(r->text), "%s", m->area_state->single_path.text);
}

static bool has_missing_device(const struct volume_state *m)
{
	return m->missing_count;
}

static void describe_missing_device(struct rf_fault_report *r, const struct volume_state *m)
{
	const struct daemon *d = m->area_state->daemon;
	const struct rf_config_volume *v = &d->config.volume[m - d->volume_state];
	uint32_t first = 0;

	while (rf_bit_get(m->present_devices, first))
		first++;
	set_report_device(r, rf_config_device(&d->config, v, first));
	snprintf(r->text, sizeof(r->text),
		 "%s is missing or not fenced yet (%u of %u devices, limit %u). Repair or "
		 "replace it, and use it only after this fault has cleared.",
		 r->device, m->missing_count, v->devices, v->missing_devices);
}

static bool has_stalled_lun(const struct volume_state *m)
{
	return rf_path_monitor_get(m, RF_LUN_DATA)->stalled_lun;
}

static void describe_stalled_lun(struct rf_fault_report *r, const struct volume_state *m)
{
	set_report_device(r, rf_path_monitor_get(m, RF_LUN_DATA)->stalled_lun);
	snprintf(r->text, sizeof(r->text),
		 "I/O to %s does not complete. Locks that need a flush of that LUN wait until "
		 "it does. Check the LUN and its paths.",
		 r->device);
}

static bool has_lost_path(const struct volume_state *m)
{
	return rf_path_monitor_get(m, RF_LUN_DATA)->degraded_device ||
	       rf_path_monitor_get(m, RF_LUN_QUORUM)->degraded_device;
}

static void describe_lost_path(struct rf_fault_report *r, const struct volume_state *m)
{
	const struct rf_path_state *s = rf_path_monitor_get(m, RF_LUN_DATA);

	if (!s->degraded_device)
		s = rf_path_monitor_get(m, RF_LUN_QUORUM);
	set_report_device(r, s->degraded_device);
	snprintf(r->text, sizeof(r->text),
		 "%s has %u of %u paths. Run `multipath -ll` or `nvme list-subsys`, and repair "
		 "the connection. If you removed a path on purpose, restart ringfenced.",
		 r->device, s->degraded.working, s->degraded.total);
}

/*
 * Return the message that another module maintains for a fault, which is empty unless the fault
 * is active. Return NULL if the fault is not reported in this way.
 */
static const char *get_stored_message(const struct area_state *p, enum rf_fault fault)
{
	switch (fault) {
	case RF_FAULT_LOCAL_NETWORK:
		return p->local_network_fault;
	case RF_FAULT_MULTICAST_LOSS:
		return p->multicast_fault;
	case RF_FAULT_NO_NETWORK:
		return p->network_fault;
	case RF_FAULT_MEMORY_LIMIT:
		return p->daemon->memory_fault;
	case RF_FAULT_LOCKS_FULL:
		return p->is_lock_table_full ? rf_fault_types[fault].message : "";
	case RF_FAULT_RUN_FULL:
		return p->daemon->run_fault;
	case RF_FAULT_CONFIG_INVALID:
		return p->daemon->config_fault;
	case RF_FAULT_HOST_RENAMED:
		return p->daemon->name_fault;
	default:
		return NULL;
	}
}

static bool is_rehearsal_failing(const struct volume_state *m)
{
	return m->takeover.rehearsal || rf_service_find_fault(m, true);
}

static void describe_rehearsal(struct rf_fault_report *r, const struct volume_state *m)
{
	if (m->takeover.rehearsal)
		strcpy(r->text, m->takeover.error.text);
	else
		rf_service_describe_fault(r->text, sizeof(r->text), m, true);
}

static bool is_service_at_risk(const struct volume_state *m)
{
	return rf_service_find_fault(m, false);
}

static void describe_service_risk(struct rf_fault_report *r, const struct volume_state *m)
{
	rf_service_describe_fault(r->text, sizeof(r->text), m, false);
}

static bool has_broken_hook(const struct volume_state *m)
{
	return *m->takeover.warning.text;
}

static void describe_broken_hook(struct rf_fault_report *r, const struct volume_state *m)
{
	strcpy(r->text, m->takeover.warning.text);
}

static bool has_key_mismatch(const struct area_state *p)
{
	return p->key_mismatch_until_ns > rf_boot_ns();
}

static bool are_timings_too_short(const struct area_state *p)
{
	return p->timings_too_short;
}

static bool has_helper_died(const struct area_state *p)
{
	return p->daemon->helper_died || p->daemon->is_helper_restarting;
}

static void describe_maintenance(struct rf_fault_report *r, const struct volume_state *m)
{
	struct rf_core_self self;
	char until[32];
	struct tm tm;
	time_t end;

	rf_core_self(rf_node_core(m->area_state->node), &self);
	end = (time_t)((self.maintenance->unix_ns / RF_MS_NS + self.maintenance->ms) / 1000);
	if (localtime_r(&end, &tm) && strftime(until, sizeof(until), "%F %T", &tm))
		snprintf(r->text, sizeof(r->text),
			 "Maintenance mode disables failover until %s, or until you run "
			 "`ringfence maintenance off`. Reason: %s",
			 until, self.maintenance->reason);
	else
		snprintf(r->text, sizeof(r->text),
			 "Maintenance mode disables failover until the maintenance period "
			 "ends, or until you run `ringfence maintenance off`. Reason: %s",
			 self.maintenance->reason);
	for (char *quote = r->text; (quote = strchr(quote, '"'));)
		*quote = '\''; /* A double quote would terminate msg="..." in the log. */
}

/*
 * This table holds the functions that detect and describe each fault.
 *
 * A fault has either a check function for the quorum area or one for the volume. It has neither
 * if the protocol core detects the fault and reports it through a health flag, or if
 * get_stored_message() covers it.
 *
 * The optional function `describe` can replace the default cause and message from
 * fault_table.def.
 */
static const struct fault_detector {
	/* A fault of the quorum area affects all volumes in that area. */
	bool (*is_active_in_area)(const struct area_state *p);
	bool (*is_active_on_volume)(const struct volume_state *m);
	void (*describe)(struct rf_fault_report *r, const struct volume_state *m);
} detectors[RF_FAULT_COUNT] = {
	[RF_FAULT_LEADERLESS] = {NULL, is_leaderless, describe_leaderless},
	[RF_FAULT_AREA_OVERWRITTEN] = {rf_has_overwritten_disk, NULL,
				       rf_describe_overwritten_disk},
	[RF_FAULT_DISK_NOT_SHARED] = {rf_has_unshared_peer, NULL, rf_describe_unshared_peer},
	[RF_FAULT_FENCE] = {NULL, is_fence_failing, describe_fence_failure},
	[RF_FAULT_TAKEOVER] = {NULL, rf_is_takeover_failing, rf_describe_failing_takeover},
	[RF_FAULT_QUORUM_DISK] = {is_quorum_disk_failing, NULL, describe_quorum_disk},
	[RF_FAULT_UNSAFE_FENCE] = {NULL, is_fence_unsafe, describe_unsafe_fence},
	[RF_FAULT_LEFTOVER] = {NULL, has_leftover, describe_leftover},
	[RF_FAULT_UNDRAINED] = {NULL, NULL, describe_data_device},
	[RF_FAULT_SERVICE_CHECK] = {NULL, is_service_check_failing, describe_service_check},
	[RF_FAULT_HOST_CHECK] = {NULL, NULL, describe_host_check},
	[RF_FAULT_NODE_SILENT] = {has_silent_node, NULL, describe_silent_node},
	[RF_FAULT_LEFTOVER_KEY] = {has_leftover_key, NULL, describe_leftover_key},
	[RF_FAULT_SINGLE_PATH] = {has_single_path, NULL, describe_single_path},
	[RF_FAULT_DEVICE_MISSING] = {NULL, has_missing_device, describe_missing_device},
	[RF_FAULT_LUN_STALLED] = {NULL, has_stalled_lun, describe_stalled_lun},
	[RF_FAULT_PATH_LOST] = {NULL, has_lost_path, describe_lost_path},
	[RF_FAULT_LOCKS_BLOCKED] = {NULL, rf_are_locks_blocked, rf_describe_blocked_locks},
	[RF_FAULT_KEY_MISMATCH] = {has_key_mismatch, NULL, NULL},
	[RF_FAULT_TIMINGS_TOO_SHORT] = {are_timings_too_short, NULL, NULL},
	[RF_FAULT_HELPER_DIED] = {has_helper_died, NULL, NULL},
	[RF_FAULT_MAINTENANCE] = {NULL, NULL, describe_maintenance},
	[RF_FAULT_ARRAY_LOSES_KEYS] = {NULL, has_unaccepted_key_loss, describe_data_device},
	[RF_FAULT_ARRAY_UNTESTED] = {NULL, has_unaccepted_untested_array, describe_data_device},
	[RF_FAULT_REHEARSAL] = {NULL, is_rehearsal_failing, describe_rehearsal},
	[RF_FAULT_SERVICE_AT_RISK] = {NULL, is_service_at_risk, describe_service_risk},
	[RF_FAULT_BROKEN_HOOK] = {NULL, has_broken_hook, describe_broken_hook},
};

uint64_t rf_faults_detect_area(const struct area_state *p)
{
	struct rf_core_self self;
	uint64_t faults = 0;

	rf_core_self(rf_node_core(p->node), &self);
	for (unsigned i = 0; i < RF_FAULT_COUNT; i++) {
		const struct fault_detector *detector = &detectors[i];
		const char *message = get_stored_message(p, i);

		if (detector->is_active_on_volume)
			continue;
		if (message                       ? message[0] != 0
		    : detector->is_active_in_area ? detector->is_active_in_area(p)
						  : self.health & rf_fault_types[i].health_flag)
			faults |= RF_FAULT_BIT(i);
	}
	return faults;
}

static uint64_t run_volume_detectors(const struct volume_state *m)
{
	uint64_t faults = 0;

	for (unsigned i = 0; i < RF_FAULT_COUNT; i++)
		if (detectors[i].is_active_on_volume && detectors[i].is_active_on_volume(m))
			faults |= RF_FAULT_BIT(i);
	return faults;
}

uint64_t rf_faults_detect_volume(const struct volume_state *m, uint64_t area_faults)
{
	uint64_t faults;

	if (!m->area_state->joined || m->area_state->halted)
		return 0;
	faults = area_faults | run_volume_detectors(m);
	if (is_wait_explained(m->leaderless_reason, faults))
		faults &= ~RF_FAULT_BIT(RF_FAULT_LEADERLESS);
	return faults;
}

uint64_t rf_faults_detect(const struct daemon *d, uint32_t volume)
{
	const struct volume_state *m = &d->volume_state[volume];

	return rf_faults_detect_volume(m, rf_faults_detect_area(m->area_state));
}

void rf_faults_describe(struct rf_fault_report *r, const struct daemon *d, uint32_t volume,
			enum rf_fault fault)
{
	const struct rf_fault_type *type = &rf_fault_types[fault];
	const char *message =
		get_stored_message(d->volume_state[volume].area_state, fault) ?: type->message;

	*r = (struct rf_fault_report){.cause = type->cause};
	if (message)
		snprintf(r->text, sizeof(r->text), "%s", message);
	if (detectors[fault].describe)
		detectors[fault].describe(r, &d->volume_state[volume]);
}

/*
 * Return true if this node is delaying its next attempt to lead a volume because the reconcile
 * hook or the fence failed.
 */
static bool has_failed_promotion(const struct area_state *p)
{
	struct rf_core_wait w;

	for (uint32_t v = 0; v < p->area.super.volumes; v++) {
		rf_core_wait(rf_node_core(p->node), v, &w);
		if (p->config_index[v] != UINT32_MAX &&
		    (w.reason == RF_WAIT_HOOK_FAILS || w.reason == RF_WAIT_GATE_FAILS))
			return true;
	}
	return false;
}

uint32_t rf_faults_get_health_flag(enum rf_fault fault)
{
	switch (fault) {
	case RF_FAULT_FENCE:
		return RF_CTL_HEALTH_FENCE;
	/* Released versions set no flag for these faults, and the flags are an interface. */
	case RF_FAULT_LEADERLESS:
	case RF_FAULT_QUORUM_DISK:
	case RF_FAULT_SERVICE_CHECK:
	case RF_FAULT_NODE_SILENT:
		return 0;
	default:
		return rf_fault_types[fault].health_flag ?: RF_CTL_HEALTH_FAULT;
	}
}

uint32_t rf_faults_get_health(const struct area_state *p)
{
	const struct daemon *d = p->daemon;
	uint64_t faults = rf_faults_detect_area(p);
	struct rf_core_self self;
	uint32_t health;

	for (const struct volume_state *m = d->volume_state;
	     m < d->volume_state + d->config.volumes; m++)
		if (m->area_state == p)
			faults |= run_volume_detectors(m);
	rf_core_self(rf_node_core(p->node), &self);
	/*
	 * Recompute the health flags for a failed fence and an unsafe fence from the active
	 * faults. The protocol core's copy of these flags can be one heartbeat interval old.
	 */
	health = self.health & ~(RF_HEALTH_FENCE | RF_HEALTH_UNSAFE);
	for (unsigned i = 0; i < RF_FAULT_COUNT; i++)
		if (faults & RF_FAULT_BIT(i))
			health |= rf_faults_get_health_flag(i);
	if (p->heartbeat_stall_logged)
		health |= RF_CTL_HEALTH_STILL;
	if (has_failed_promotion(p))
		health |= RF_CTL_HEALTH_FRUITLESS;
	return health;
}
