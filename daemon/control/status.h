/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Converts the state of the protocol core into status rows for the control socket. */
#ifndef RF_DAEMON_CONTROL_STATUS_H
#define RF_DAEMON_CONTROL_STATUS_H

#include "daemon/core/core.h"
#include "daemon/lib/status/protection.h"
#include "daemon/lib/status/status_keys.h"
#include "server.h"

/*
 * Holds the details of a volume that `ringfence status` needs but that the election code
 * (daemon/core) does not know, such as the names of the volume and its fence driver.
 */
struct rf_status_volume_info {
	/*
	 * Names of the volume and its fence driver. The driver "expiry" means that there is no
	 * fence.
	 */
	const char *name, *driver;
	uint32_t node; /* ID of this node. */
	/*
	 * `area` is the position of the volume's quorum area in the status reply. `volume` is
	 * the volume's number within that area.
	 */
	uint32_t area, volume;
	/* Number of writes that the fence has rejected since it started. */
	uint64_t refused;
	/*
	 * The longest time in seconds for which this host's kernel may delay a write to the
	 * volume. Other nodes wait this long before they take over (rule HELD).
	 */
	uint16_t max_inflight_s;
};

/*
 * Fill in the row of a status reply that describes a quorum area, a volume or a node. In the
 * row's header, these functions set only the row type (`kind`). rf_client_send_row() sets the
 * other header fields.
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
 * Send a control client the protocol core's key-value status entries (CORE_KEY in
 * status_keys.def) for one area, volume or node. `index` selects the volume or node, as in
 * rf_core_visit_status(). The callback `row` sends each entry. Returns false if the client has
 * disconnected.
 */
bool rf_status_send_values(const struct rf_core *core, enum rf_status_object object,
			   uint32_t area, uint32_t index, rf_control_row_fn row, void *client);

/* The object that named status values describe, and the client that receives them. */
struct rf_value_sender {
	enum rf_status_object object;
	uint32_t area, index;
	rf_control_row_fn row;
	void *client;
	bool has_failed; /* The client has disconnected. */
};

/* Send one named value. `sender` is a struct rf_value_sender. */
void rf_status_send_value(void *sender, struct rf_status_value value);
/* Send the verdict of a volume as named values. Return false if the client has disconnected. */
bool rf_status_send_verdict(const struct rf_verdict *verdict,
			    const struct rf_ctl_volume *volume, rf_control_row_fn row,
			    void *client);
void rf_status_send_verdict_metrics(const struct rf_verdict *verdict, const char *volume,
				    rf_control_row_fn row, void *client);
/*
 * Store the name of a volume's fence. Until the fencer has reported the fence in effect,
 * `fences` is the configured list, and its first entry is used.
 */
void rf_status_set_driver(struct rf_ctl_volume *row, const char *fences);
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
 * Write a warning to `text` and return true if another node and this host use different fence
 * types (RF_FENCED_*), so that one of them cannot block the other's writes. Otherwise return
 * false. There is no warning if this host's fence is only advisory.
 */
bool rf_status_describe_mismatch(char *text, size_t bytes, uint32_t node, const char *host,
				 uint32_t peer_fence, uint32_t local_fence);
/*
 * Return how many seconds other nodes must wait before they take over from this host. The wait
 * covers writes that have passed this host's gate device but are still delayed in the kernel
 * (rule HELD).
 *
 * The result is 0 if the storage itself rejects late writes. It is RF_FENCE_HOLDS_EVER if the
 * delay has no limit, and this host then cannot become leader.
 */
uint16_t rf_status_max_inflight_s(uint32_t fenced, uint32_t can);
/*
 * Write a warning to `text` if the kernel may delay a write that has passed the gate device for
 * longer than the grace period. `peers_wait` is true if other nodes wait for that delay before
 * they take over (rule HELD). Returns false if there is no such delay.
 */
bool rf_status_describe_inflight(char *text, size_t bytes, const char *driver, uint32_t can,
				 bool peers_wait, uint32_t grace_ms);

/* Sends the keys `pool` and `locks` of a volume row. Returns false if the client is gone. */
bool rf_status_send_pool(bool is_pool, uint32_t locks, const struct rf_ctl_volume *volume,
			 rf_control_row_fn row, void *client);

#endif
