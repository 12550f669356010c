/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Describes the capabilities of each kind of fence.
 *
 * Each node publishes its kind of fence (RF_FENCED_*) on the quorum disks, and each fencer
 * process reports where it blocks writes (RF_FENCE_AT_*). Only the fence drivers and
 * fence_caps.c use these constants directly. All other code tests for a capability, so a new
 * kind of fence needs only a new table row in fence_caps.c.
 */
#ifndef RF_DAEMON_LIB_FORMAT_FENCE_CAPS_H
#define RF_DAEMON_LIB_FORMAT_FENCE_CAPS_H

#include <stdint.h>

/*
 * The capability bits are never stored on disk or sent to other nodes, so their values may
 * change between software versions.
 */
enum rf_fence_cap {
	/*
	 * The node uses the volume and has published which kind of fence it has. A kind of
	 * fence that this software version does not know gets this capability bit and no other.
	 */
	RF_CAP_DECLARED = 1u << 0,
	/*
	 * Nothing blocks stale writes. The administrator relies on programs to stop writing
	 * when the lease expires.
	 */
	RF_CAP_ADVISORY = 1u << 1,
	/* The fence rejects stale writes. */
	RF_CAP_ENFORCES = 1u << 2,
	/*
	 * A new leader can make the array or NBD server abort the writes of a node that uses
	 * this fence.
	 */
	RF_CAP_ABORTS = 1u << 3,
	/*
	 * When the fence confirms that it has revoked write access, no write is in flight any
	 * more.
	 */
	RF_CAP_DRAINS = 1u << 4,
	/*
	 * The node publishes how long its writes can stay in flight. The fence is safe only if
	 * other nodes wait that long before they take over (rule HELD).
	 */
	RF_CAP_DECLARES_INFLIGHT = 1u << 5,
	/* Writes pass through a mapped device that the fence creates on the host. */
	RF_CAP_MAPS_DEVICE = 1u << 6,
	/* The device rejects the writes of all hosts except the leader, and every host can read
	 * the leader's epoch from it. */
	RF_CAP_RESERVES_DEVICE = 1u << 7,
	/* Writes go to a server that checks the cluster key and the epoch. The host does not
	 * need access to the device. */
	RF_CAP_USES_SERVER = 1u << 8,
	/*
	 * The node has two write paths, one through its gate device and one through an NBD
	 * server. Both paths must be blocked to fence the node (rule BOTH_PATHS).
	 */
	RF_CAP_TWO_PATHS = 1u << 9,
};

/* Return true if the RF_FENCED_* value `kind` has at least one of the capabilities `caps`. */
bool rf_fence_has(uint32_t kind, uint32_t caps);
/* Returns false if only the next leader ends the writes of a leader whose lease has expired. */
bool rf_fence_ends_writes_at_expiry(uint32_t kind);
/*
 * Return true if a fencer process has at least one of the capabilities `caps`. `can` holds the
 * RF_FENCE_CAN_* and RF_FENCE_AT_* flags that the fencer reported.
 */
bool rf_fencer_has(uint32_t can, uint32_t caps);

/*
 * Convert the flags that a fencer process reported (`can`) into the kind of fence (RF_FENCED_*)
 * that the node publishes on the quorum disks.
 */
uint32_t rf_fence_kind_from_can(uint32_t can);
/*
 * Return the display name of a kind of fence (an RF_FENCED_* value), or "unknown" if this
 * version of ringfence does not know the value.
 */
const char *rf_fence_kind_name(uint32_t kind);

#endif
