/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The capabilities of each kind of fence.
 *
 * A slot stores the kind of a node's fence (RF_FENCED_*), and a fencer reports where it
 * enforces (RF_FENCE_AT_*). Only the drivers and fence_caps.c name these values. All other code
 * asks for the capability that it depends on, so a new kind needs one new row in the table.
 */
#ifndef RF_DAEMON_LIB_FORMAT_FENCE_CAPS_H
#define RF_DAEMON_LIB_FORMAT_FENCE_CAPS_H

#include <stdbool.h>
#include <stdint.h>

/*
 * The capability bits are never stored on disk or sent to other nodes, so their values may
 * change between software versions.
 */
enum rf_fence_cap {
	/*
	 * The node serves the volume and publishes which fence it uses. A kind of fence that
	 * this software version does not know has only this capability.
	 */
	RF_CAP_DECLARED = 1u << 0,
	/* The administrator has chosen to rely on the lease alone. */
	RF_CAP_ADVISORY = 1u << 1,
	/* The fence rejects stale writes. */
	RF_CAP_ENFORCES = 1u << 2,
	/* A later leader can abort the node's writes at the storage. */
	RF_CAP_ABORTS = 1u << 3,
	/* The fence admits no write after the lease has expired. */
	RF_CAP_DEADLINE = 1u << 4,
	/*
	 * When the fence confirms that it has revoked write access, no write is in flight any
	 * more.
	 */
	RF_CAP_DRAINS = 1u << 5,
	/*
	 * The fence is safe only if other nodes wait for the maximum in-flight time of writes
	 * that this node publishes (rule HELD).
	 */
	RF_CAP_DECLARES_INFLIGHT = 1u << 6,
	/* Writes pass through a mapped device that the fence creates on the host. */
	RF_CAP_MAPS_DEVICE = 1u << 7,
	/* The device rejects the writes of all hosts except the leader, and every host can read
	 * the leader's epoch from it. */
	RF_CAP_RESERVES_DEVICE = 1u << 8,
	/* Writes go to a server that checks the cluster key and the epoch. The host does not
	 * need access to the device. */
	RF_CAP_USES_SERVER = 1u << 9,
	/*
	 * The fence consists of a gate and an NBD server, and each write passes through only
	 * one of them (rule BOTH_PATHS).
	 */
	RF_CAP_TWO_PATHS = 1u << 10,
};

/* Return true if the RF_FENCED_* value `kind` has at least one of the capabilities `caps`. */
bool rf_fence_has(uint32_t kind, uint32_t caps);
/*
 * Return true if a fencer with the RF_FENCE_CAN_* and RF_FENCE_AT_* bits `can` has at least one
 * of the capabilities `caps`.
 */
bool rf_fencer_has(uint32_t can, uint32_t caps);

/* Return the RF_FENCED_* value that a node declares for the `can` bits of its fencer. */
uint32_t rf_fence_kind_from_can(uint32_t can);
/* Return the name of a kind for output, or "unknown" if this release does not define it. */
const char *rf_fence_kind_name(uint32_t kind);

#endif
