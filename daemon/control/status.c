/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Converts the state of the protocol core into status rows for the control socket. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "daemon/core/status_values.h"
#include "daemon/lib/format/fence_verdict.h"
#include "daemon/lib/format/timing.h"
#include "ringfence/drivers.h"
#include "status.h"

static void copy_status_text(char *to, size_t bytes, const char *from)
{
	snprintf(to, bytes, "%s", from ? from : "");
}

static int64_t ms_between(uint64_t later_ns, uint64_t earlier_ns)
{
	return (int64_t)(later_ns - earlier_ns) / (int64_t)RF_MS_NS;
}

static int64_t age_ms(uint64_t now_ns, uint64_t at_ns)
{
	return at_ns ? ms_between(now_ns, at_ns) : -1;
}

static void fill_timings(struct rf_ctl_area *row, const struct rf_timing *t)
{
	row->heartbeat_ms = t->heartbeat_ms;
	row->suspect_ms = t->suspect_ms;
	row->lease_ms = t->lease_ms;
	row->grace_ms = t->grace_ms;
	row->hold_ms = t->hold_ms;
	row->isolation_ms = t->isolation_ms;
	row->slot_timeout_ms = t->slot_timeout_ms;
	row->inflight_ms = t->inflight_ms;
	row->epsilon_ppm = t->epsilon_ppm;
}

/*
 * Write into an area's status row why this node has not joined the cluster yet, and the
 * remaining wait if it is known (tests/CASES, case 28).
 */
static void describe_join_wait(struct rf_ctl_area *row, const struct rf_core_self *self,
			       uint64_t now_ns)
{
	if (self->joined)
		return;
	if (self->halted)
		copy_status_text(row->waiting, sizeof(row->waiting),
				 "stopped: This node no longer takes part in the cluster. "
				 "Check the log, then restart ringfenced.");
	else if (self->join_until_ns > now_ns && self->join_reason != RF_JOIN_FOR_DISKS)
		snprintf(row->waiting, sizeof(row->waiting),
			 "joining: Waiting for another %" PRId64 " s. %s",
			 ms_between(self->join_until_ns, now_ns) / 1000 + 1,
			 rf_join_reason_text(self->join_reason));
	else
		copy_status_text(row->waiting, sizeof(row->waiting),
				 "joining: Waiting for the quorum disks to respond.");
}

void rf_status_fill_area(struct rf_ctl_area *row, const struct rf_core *core,
			 const struct rf_super *super, uint32_t node, uint64_t now_ns)
{
	struct rf_core_self self;

	rf_core_self(core, &self);
	memset(row, 0, sizeof(*row));
	row->h.kind = RF_CTL_ROW_AREA;
	copy_status_text(row->cluster, sizeof(row->cluster), super->cluster_name);
	memcpy(row->cluster_uuid, super->id.cluster, RF_UUID_BYTES);
	memcpy(row->area_uuid, rf_super_origin(super), RF_UUID_BYTES);
	row->incarnation = self.incarnation;
	row->generation = self.generation;
	row->node = node;
	row->nodes = super->id.nodes;
	row->volumes = super->volumes;
	row->disks = (uint8_t)self.disks;
	row->disks_good = (uint8_t)self.disks_good;
	row->joined = self.joined;
	row->quorum_rule = super->quorum;
	fill_timings(row, &super->timing);
	row->health = self.health;
	row->write_us = self.write_us;
	row->read_us = self.read_us;
	row->worst_us = self.worst_us;
	describe_join_wait(row, &self, now_ns);
}

/*
 * Return true if the fence driver with the name `driver` has at least one of the capability
 * flags in `caps`.
 */
static bool driver_has_cap(const char *driver, uint32_t caps)
{
	const struct rf_driver_facts *f = driver ? rf_driver_facts(driver) : NULL;

	return f && rf_fencer_has(f->can, caps);
}

/*
 * Return true if the volume's active fence makes the array or NBD server reject stale writes.
 * The capability flags in `can` are not enough to decide this, because they combine all fences
 * of the volume, including inactive ones. The active driver must have the capability too.
 */
bool rf_status_fences_at_storage(const char *driver, uint32_t can)
{
	return driver_has_cap(driver, RF_CAP_ABORTS) && can & RF_FENCE_CAN_EVICT;
}

/* Return a description that replaces the usual one if the array is in doubt, or else NULL. */
static const char *describe_doubtful_array(uint32_t can)
{
	if (can & RF_FENCE_LOSES_KEYS)
		return "storage: A reservation is in use, but stale writes can pass after a "
		       "restart of the array, which removes all keys.";
	if (can & RF_FENCE_DEFECT)
		return "storage: The array can let stale writes pass. The fault unsafe-fence "
		       "gives the cause.";
	if (!(can & RF_FENCE_UNTESTED))
		return NULL;
	if (can & RF_FENCE_CAN_DRAIN)
		return "storage and host gate: A reservation and a gate on this host are in "
		       "use. "
		       "No test has shown that the array rejects all stale writes. Run "
		       "`ringfence "
		       "doctor --test-array` on a spare LUN.";
	return "storage: A reservation is in use, but no test has shown that the array rejects "
	       "all stale writes. Run `ringfence doctor --test-array` on a spare LUN.";
}

const char *rf_status_describe_fence(const char *driver, uint32_t can)
{
	if (!driver_has_cap(driver, RF_CAP_ENFORCES))
		return "advisory only: No fence rejects stale writes to this volume.";
	if (rf_status_fences_at_storage(driver, can)) {
		if (driver_has_cap(driver, RF_CAP_USES_SERVER))
			return "target: The NBD server rejects stale writes.";
		if (describe_doubtful_array(can))
			return describe_doubtful_array(can);
		if (can & RF_FENCE_CAN_DRAIN)
			return "storage and host gate: The array rejects stale writes from "
			       "other hosts, and a device-mapper device (the gate) blocks "
			       "stale writes on this host.";
		return "storage: The array rejects stale writes from other hosts. Nothing "
		       "blocks writes from this host after its leadership ends, so the demote "
		       "hook must stop the programs that write.";
	}
	if (can & RF_FENCE_DEADLINE_ONLY)
		return "stock host gate (dm-flakey): The gate closes when the lease expires "
		       "and then "
		       "blocks this host's writes. It does not read the quorum disks, so a "
		       "paused or suspended machine can still write stale data.";
	if ((can & RF_FENCE_CAN_DEADLINE) && (can & RF_FENCE_CAN_DRAIN))
		return "host gate: A device-mapper device on this host (the gate) rejects "
		       "stale writes, but a paused or migrated virtual machine can still write "
		       "stale data.";
	if (can & RF_FENCE_CAN_DEADLINE)
		return "host gate without drain: The gate device blocks new writes when the "
		       "lease expires, but does not wait for writes in flight. They may still "
		       "complete during the grace period before a takeover.";
	return "the fencer has not said what it can do: The helper process ringfence-fencer "
	       "has not yet reported whether it can block "
	       "stale writes.";
}

uint16_t rf_status_max_inflight_s(uint32_t fenced, uint32_t can)
{
	if (!rf_fence_has(fenced, RF_CAP_DECLARES_INFLIGHT) || can & RF_FENCE_HOLDS_ACCEPTED)
		return 0;
	return (uint16_t)RF_FENCE_HOLDS_S(can);
}

bool rf_status_describe_inflight(char *text, size_t bytes, const char *driver, uint32_t can,
				 bool peers_wait, uint32_t grace_ms)
{
	uint32_t s = RF_FENCE_HOLDS_S(can);
	const char *gate =
		can & RF_FENCE_DEADLINE_ONLY ? "stock host gate (dm-flakey)" : "host gate";
	char time[32] = "indefinitely";

	if (!driver_has_cap(driver, RF_CAP_ENFORCES) ||
	    rf_status_fences_at_storage(driver, can))
		return false;
	/*
	 * Warn that a write may be delayed indefinitely if the fencer process reports the gate
	 * (the device-mapper device that blocks stale writes) as unsafe. That report means that
	 * the kernel can delay a write for longer than the stated maximum in-flight time, so
	 * the real limit is unknown.
	 */
	if (can & RF_FENCE_UNSAFE && rf_fencer_has(can, RF_CAP_MAPS_DEVICE) &&
	    s != RF_FENCE_HOLDS_EVER) {
		snprintf(text, bytes,
			 "%s: The kernel may delay a write below the gate indefinitely. The "
			 "gate blocks only new writes, so a delayed write can complete "
			 "after a failover. Run `ringfence doctor`.",
			 gate);
		return true;
	}
	if (!s)
		return false;
	if (s != RF_FENCE_HOLDS_EVER)
		snprintf(time, sizeof(time), "for %u s", s);
	if (!peers_wait)
		snprintf(text, bytes,
			 "%s: The kernel may delay a write below the gate %s. Other nodes wait "
			 "only for the grace period of %u ms. The gate blocks only new "
			 "writes. Run `ringfence doctor`.",
			 gate, time, grace_ms);
	else if (s == RF_FENCE_HOLDS_EVER)
		snprintf(text, bytes,
			 "%s: The kernel may delay a write below the gate indefinitely. This "
			 "node therefore does not campaign for leadership. The gate "
			 "blocks only new writes. Run `ringfence doctor`.",
			 gate);
	else
		snprintf(text, bytes,
			 "%s: The kernel may delay a write below the gate %s. Other nodes wait "
			 "that long before they take over. The gate blocks only new "
			 "writes. Run `ringfence doctor`.",
			 gate, time);
	return true;
}

bool rf_status_describe_mismatch(char *text, size_t bytes, uint32_t node, const char *host,
				 uint32_t peer_fence, uint32_t local_fence)
{
	bool peer_stops_local = rf_fenced_stops(peer_fence, local_fence),
	     local_stops_peer = rf_fenced_stops(local_fence, peer_fence);

	if (peer_fence == local_fence || rf_fence_has(local_fence, RF_CAP_ADVISORY) ||
	    (peer_stops_local && local_stops_peer))
		return false;
	snprintf(text, bytes,
		 "Node %u (%.40s) uses fence %s, this host uses %s. If %s hangs, its writes "
		 "cannot be fenced. Use the same fence on both.",
		 node, host, rf_fence_kind_name(peer_fence), rf_fence_kind_name(local_fence),
		 !local_stops_peer ? "that node" : "this host");
	return true;
}

/*
 * Describe the first joined node whose fence is incompatible with the fence of this host. One
 * such node is enough to leave the volume unprotected. Returns false if there is no such node.
 */
static bool describe_peer_fence_mismatch(struct rf_ctl_volume *row, const struct rf_core *core,
					 const struct rf_super *super,
					 const struct rf_status_volume_info *info)
{
	struct rf_core_peer self, peer;
	uint32_t local_fence;

	rf_core_peer(core, info->node, &self);
	local_fence = rf_fence_kinds_get(self.fenced, info->volume);
	for (uint32_t n = 1; n <= super->id.nodes; n++) {
		rf_core_peer(core, n, &peer);
		if (n != info->node && peer.state == RF_SLOT_JOINED &&
		    rf_status_describe_mismatch(
			    row->weakest, sizeof(row->weakest), n, peer.host,
			    rf_fence_kinds_get(peer.fenced, info->volume), local_fence))
			return true;
	}
	return false;
}

static const char *node_host_name(const struct rf_core *core, const struct rf_super *super,
				  uint32_t node)
{
	struct rf_core_peer peer;

	if (!node || node > super->id.nodes)
		return "";
	rf_core_peer(core, node, &peer);
	return peer.host;
}

void rf_status_set_driver(struct rf_ctl_volume *row, const char *fences)
{
	const char *list = fences ? fences : "";

	snprintf(row->driver, sizeof(row->driver), "%.*s", (int)strcspn(list, ", \t"), list);
}

void rf_status_fill_volume(struct rf_ctl_volume *row, const struct rf_core *core,
			   const struct rf_super *super,
			   const struct rf_status_volume_info *info, uint64_t now_ns)
{
	struct rf_core_volume v;
	bool holds_lease;

	rf_core_volume(core, info->volume, &v);
	holds_lease = v.lease_ns != 0;
	memset(row, 0, sizeof(*row));
	row->h.kind = RF_CTL_ROW_VOLUME;
	copy_status_text(row->name, sizeof(row->name), info->name);
	row->epoch = v.epoch;
	row->owner_incarnation = v.owner_incarnation;
	row->since_unix_ns = v.since_unix_ns;
	row->lease_left_ms = holds_lease ? ms_between(v.lease_ns, now_ns) : 0;
	row->margin_min_ms = holds_lease ? v.margin_min_ns / (int64_t)RF_MS_NS : 0;
	if (!holds_lease && v.silent_since_ns)
		row->silent_ms = (uint64_t)ms_between(now_ns, v.silent_since_ns);
	if (v.role == RF_ROLE_ACTIVE)
		row->grace_ms = super->timing.grace_ms;
	row->area = info->area;
	row->volume = info->volume;
	row->owner = v.owner;
	row->cause = v.cause;
	row->excluded_by = v.excluded_by;
	row->can = v.can;
	row->role = (uint8_t)v.role;
	row->suspected = v.suspected;
	row->unreadable = v.unreadable;
	row->has_leader = v.has_leader;
	row->refused_hi = (uint32_t)(info->refused >> 32);
	row->refused_lo = (uint32_t)info->refused;
	copy_status_text(row->owner_host, sizeof(row->owner_host),
			 node_host_name(core, super, v.owner));
	rf_status_set_driver(row, info->driver);
	if (rf_super_is_pool(super) && !describe_doubtful_array(v.can))
		copy_status_text(row->weakest, sizeof(row->weakest),
				 driver_has_cap(row->driver, RF_CAP_ENFORCES)
					 ? "storage: The array rejects the writes of an "
					   "evicted host. An active host can write to the "
					   "whole pool, so its programs must respect the locks."
					 : "advisory only: No fence rejects the writes of an "
					   "evicted host.");
	else if (!describe_peer_fence_mismatch(row, core, super, info) &&
		 !rf_status_describe_inflight(row->weakest, sizeof(row->weakest), row->driver,
					      v.can, info->max_inflight_s != 0,
					      super->timing.grace_ms))
		copy_status_text(row->weakest, sizeof(row->weakest),
				 rf_status_describe_fence(row->driver, v.can));
}

void rf_status_fill_node(struct rf_ctl_node *row, const struct rf_core *core,
			 const struct rf_super *super, uint32_t area, uint32_t node,
			 uint64_t now_ns)
{
	struct rf_core_peer p;

	rf_core_peer(core, node, &p);
	memset(row, 0, sizeof(*row));
	row->h.kind = RF_CTL_ROW_NODE;
	copy_status_text(row->host, sizeof(row->host), p.host);
	row->incarnation = p.incarnation;
	row->seq = p.seq;
	row->area = area;
	row->node = node;
	row->state = p.state;
	row->health = p.health;
	row->net_age_ms = age_ms(now_ns, p.net_ns);
	row->disk_age_ms = age_ms(now_ns, p.disk_ns);
	row->rtt_us = p.rtt_us;
	row->priority = p.priority;
	row->gates_open = rf_bitmap_count(p.gate_open, super->volumes);
	row->hears = rf_bitmap_count(p.hears, super->id.nodes);
}

#define CORE_VALUE(object, key, ...)                          \
	_Static_assert(sizeof(key) <= RF_CTL_VALUE_KEY_BYTES, \
		       "The name of this status key exceeds RF_CTL_VALUE_KEY_BYTES: " key);
#include "daemon/lib/status/status_keys.def"

void rf_status_send_value(void *ctx, struct rf_status_value value)
{
	struct rf_value_sender *to = ctx;
	struct rf_ctl_value packet = {.h.kind = RF_CTL_ROW_VALUE,
				      .row_kind = rf_status_row_kind(to->object),
				      .area = to->area,
				      .index = to->index,
				      .is_known = value.is_known,
				      .number = value.number};

	copy_status_text(packet.key, sizeof(packet.key), value.key);
	copy_status_text(packet.text, sizeof(packet.text), value.text);
	if (!to->has_failed)
		to->has_failed = !to->row(to->client, &packet, sizeof(packet));
}

bool rf_status_send_values(const struct rf_core *core, enum rf_status_object object,
			   uint32_t area, uint32_t index, rf_control_row_fn row, void *client)
{
	struct rf_value_sender to = {object, area, index, row, client, false};

	rf_core_visit_status(core, object, index, rf_status_send_value, &to);
	return !to.has_failed;
}

bool rf_status_send_verdict(const struct rf_verdict *v, const struct rf_ctl_volume *volume,
			    rf_control_row_fn row, void *client)
{
	struct rf_value_sender to = {
		RF_STATUS_VOLUMES, volume->area, volume->volume, row, client, false};
	const struct rf_status_value values[] = {
		RF_STATUS_VALUE("protected", BOOL, v->level == RF_PROTECTION_FULL, true),
		RF_STATUS_VALUE("protection", TEXT, rf_protection_name(v->level), true),
		RF_STATUS_VALUE("protection_cause", TEXT, v->cause, v->cause[0]),
		RF_STATUS_VALUE("protection_text", TEXT, v->text, true),
		RF_STATUS_VALUE("standby", INT, v->standby, v->standby),
		RF_STATUS_VALUE("service_state", TEXT, rf_service_status_name(v->state), true),
		RF_STATUS_VALUE("runs_on", TEXT, v->runs_on, v->runs_on[0]),
		RF_STATUS_VALUE("last_failover", TEXT, v->failover, v->failover[0]),
	};

	for (size_t i = 0; i < sizeof(values) / sizeof(*values); i++)
		rf_status_send_value(&to, values[i]);
	return !to.has_failed;
}

bool rf_status_send_pool(bool is_pool, uint32_t locks, const struct rf_ctl_volume *volume,
			 rf_control_row_fn row, void *client)
{
	struct rf_value_sender to = {
		RF_STATUS_VOLUMES, volume->area, volume->volume, row, client, false};

	if (is_pool) {
		rf_status_send_value(&to, RF_STATUS_VALUE("pool", BOOL, true, true));
		rf_status_send_value(&to, RF_STATUS_VALUE("locks", INT, locks, true));
	}
	return !to.has_failed;
}

void rf_status_send_verdict_metrics(const struct rf_verdict *v, const char *volume,
				    rf_control_row_fn row, void *client)
{
	struct rf_ctl_metric r = {.h = {RF_CTL_MAGIC, RF_CTL_VERSION, RF_CTL_ROW_METRIC},
				  .metric = RF_METRIC_PROTECTED,
				  .value = v->level == RF_PROTECTION_FULL};

	copy_status_text(r.volume, sizeof(r.volume), volume);
	row(client, &r, sizeof(r));
	r.metric = RF_METRIC_PROTECTION;
	r.value = 1;
	copy_status_text(r.label, sizeof(r.label), rf_protection_name(v->level));
	copy_status_text(r.label2, sizeof(r.label2), v->cause[0] ? v->cause : "none");
	row(client, &r, sizeof(r));
}
