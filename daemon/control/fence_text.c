/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Describes the protection that the fence of a volume gives, for the status key `weakest`. */
#include <stdio.h>

#include "daemon/lib/format/fence_verdict.h"
#include "ringfence/drivers.h"
#include "status.h"

/*
 * Return true if the fence driver with the name `driver` has at least one of the capability
 * flags in `caps`.
 */
static bool driver_has_cap(const char *driver, uint32_t caps)
{
	const struct rf_driver_facts *f = driver ? rf_driver_facts(driver) : NULL;

	return f && rf_fencer_has(f->can, caps);
}

/* Return true if the volume's fence makes the array or NBD server reject stale writes. */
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
		return "host gate (dm-flakey): The gate closes when the lease expires and then "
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
	return "unknown: The helper process ringfence-fencer has not yet reported whether it "
	       "can block stale writes.";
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
	const char *gate = can & RF_FENCE_DEADLINE_ONLY ? "host gate (dm-flakey)" : "host gate";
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
static bool describe_peer_fence_mismatch(struct rf_volume_facts *v, const struct rf_core *core,
					 const struct rf_super *super, uint32_t node)
{
	struct rf_core_peer self, peer;
	uint32_t local_fence;

	rf_core_peer(core, node, &self);
	local_fence = rf_fence_kinds_get(self.fenced, v->number);
	for (uint32_t n = 1; n <= super->id.nodes; n++) {
		rf_core_peer(core, n, &peer);
		if (n != node && peer.state == RF_SLOT_JOINED &&
		    rf_status_describe_mismatch(v->weakest, sizeof(v->weakest), n, peer.host,
						rf_fence_kinds_get(peer.fenced, v->number),
						local_fence))
			return true;
	}
	return false;
}

void rf_status_describe_weakest(struct rf_volume_facts *v, const struct rf_core *core,
				const struct rf_super *super, uint32_t node, bool peers_wait)
{
	if (rf_super_is_pool(super) && !describe_doubtful_array(v->core.can))
		snprintf(v->weakest, sizeof(v->weakest), "%s",
			 driver_has_cap(v->driver, RF_CAP_ENFORCES)
				 ? "storage: The array rejects the writes of an evicted host. "
				   "An "
				   "active host can write to the whole pool, so its programs "
				   "must respect the locks."
				 : "advisory only: No fence rejects the writes of an evicted "
				   "host.");
	else if (!describe_peer_fence_mismatch(v, core, super, node) &&
		 !rf_status_describe_inflight(v->weakest, sizeof(v->weakest), v->driver,
					      v->core.can, peers_wait, super->timing.grace_ms))
		snprintf(v->weakest, sizeof(v->weakest), "%s",
			 rf_status_describe_fence(v->driver, v->core.can));
}
