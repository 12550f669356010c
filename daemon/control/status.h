/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Converts the state of the protocol core into status rows for the control socket. */
#ifndef RF_DAEMON_CONTROL_STATUS_H
#define RF_DAEMON_CONTROL_STATUS_H

#include "daemon/core/core.h"
#include "daemon/lib/status/status_keys.h"
#include "server.h"

/* Information about a volume that the daemon has and the protocol core does not. */
struct rf_status_volume_info {
	/*
	 * Names of the volume and its fence driver. The driver "expiry" means that there is no
	 * fence.
	 */
	const char *name, *driver;
	uint32_t node; /* ID of this node. */
	/*
	 * Index of the volume's quorum area in the status reply, and the volume's number in
	 * that area.
	 */
	uint32_t area, volume;
	/* Number of writes that the fence has rejected since it started. */
	uint64_t refused;
	/*
	 * Maximum in-flight time of a write in seconds, which other nodes wait for (rule HELD).
	 */
	uint16_t max_inflight_s;
};

/*
 * Fill one status row of an area, a volume or a node. These functions set only `kind` in the
 * row header. rf_client_send_row() completes the header.
 */
void rf_status_fill_area(struct rf_ctl_area *row, const struct rf_core *core,
			 const struct rf_super *super, uint32_t node, uint64_t now_ns);
void rf_status_fill_volume(struct rf_ctl_volume *row, const struct rf_core *core,
			   const struct rf_super *super,
			   const struct rf_status_volume_info *info, uint64_t now_ns);
void rf_status_fill_node(struct rf_ctl_node *row, const struct rf_core *core,
			 const struct rf_super *super, uint32_t area, uint32_t node,
			 uint64_t now_ns);
/*
 * Send the status values that the daemon reports by name (CORE_KEY in status_keys.def) for one
 * area, volume or node. The callback `row` is called once per value. `index` is as for
 * rf_core_visit_status(). Returns false if the client has disconnected.
 */
bool rf_status_send_values(const struct rf_core *core, enum rf_status_object object,
			   uint32_t area, uint32_t index, rf_control_row_fn row, void *client);
/*
 * Convert a counter for a 32-bit field. The result saturates at UINT32_MAX instead of wrapping.
 */
uint32_t rf_status_clamp_count(uint64_t count);
/*
 * Return true if the fence driver in effect rejects writes at the storage. `can` holds the
 * combined capabilities of all fences of the volume.
 */
bool rf_status_fences_at_storage(const char *driver, uint32_t can);
/*
 * Return a message that describes the protection that a fence gives, and its main limitation.
 */
const char *rf_status_describe_fence(const char *driver, uint32_t can);
/*
 * Describe a mismatch between the fence of another node and the fence of this host (both
 * RF_FENCED_*). Returns false, without writing `text`, if each node can fence the other or this
 * host has only an advisory fence.
 */
bool rf_status_describe_mismatch(char *text, size_t bytes, uint32_t node, const char *host,
				 uint32_t peer_fence, uint32_t local_fence);
/*
 * Return how many seconds other nodes must wait for writes that have passed this host's gate
 * device but that the kernel may still delay (rule HELD).
 * - The result is 0 if the storage itself rejects late writes.
 * - RF_FENCE_HOLDS_EVER means that the delay has no limit. This host then cannot become leader.
 * - In a quorum area formatted by an earlier version (see `compat`), an unlimited delay gives 0
 *   and only a warning, unless the configuration requests otherwise. An upgrade would otherwise
 *   stop a running service.
 */
uint16_t rf_status_max_inflight_s(uint32_t fenced, uint32_t can, uint64_t compat);
/*
 * Write a warning to `text` if the kernel may delay a write that has passed the gate device for
 * longer than the grace time. `peers_wait` is true if other nodes wait for that delay before
 * they take over (rule HELD). Returns false if there is no such delay.
 */
bool rf_status_describe_inflight(char *text, size_t bytes, const char *driver, uint32_t can,
				 bool peers_wait, uint32_t grace_ms);

#endif
