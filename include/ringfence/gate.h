/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Specifies the device-mapper target "ringfence", which implements the gate. This header is the
 * interface between the kernel module (fence/dm) and its fence driver (fence/fencer/gate).
 *
 * A gate maps a device like dm-linear, but admits a write only while this node owns an epoch
 * (a numbered term of leadership) and the lease deadline has not passed. The gate reads the
 * volume's election records on the quorum disks (the claim region) itself, so it does not
 * depend on the daemon behaving correctly.
 *
 * An incarnation is the ID of one run of a node's daemon. To hold a write means to queue it
 * until the lease is renewed. While the gate does this, it is in the state "holding".
 *
 * The table is one line. Numbers are decimal, and a sector is 512 bytes.
 *
 *   START LENGTH ringfence DEVICE OFFSET_SECTORS
 *	NODE VOLUME NODES STRIDE_BYTES CLUSTER_UUID AREA_UUID
 *	LEASE_MS CHECK_MS HOLD_MS
 *	DISKS {REGION_DEVICE REGION_OFFSET_SECTORS} x DISKS
 *	[FEATURES {FEATURE} x FEATURES]
 *
 *   DEVICE OFFSET_SECTORS   Location of the data.
 *   NODE VOLUME             ID of this node (1..NODES) and number of the volume.
 *   NODES STRIDE_BYTES      Geometry of the quorum area.
 *   CLUSTER_UUID AREA_UUID  Identity of the quorum area.
 *   LEASE_MS                Maximum length of a grant. The gate also stays open for at most
 *                           this long after the start of the last claim region read that
 *                           confirmed this node's epoch.
 *   CHECK_MS                Interval between the gate's claim region reads, at most LEASE_MS.
 *   HOLD_MS                 How long writes wait for a renewal after the deadline. With 0,
 *                           they fail immediately.
 *   DISKS                   Number of claim region copies (1, 3 or 5), of which a majority is
 *                           required. A copy may be on DEVICE itself, outside the data. Since
 *                           version 1.1, "- 0" denotes a missing disk, which counts as failed.
 *   features: gate_reads    Reads are rejected and held like writes.
 *             conflict      Rejected I/O fails with "reservation conflict" (EBADE) instead of
 *                           "device offline" (ENODEV). Use this with multipath above the gate.
 *
 * The target must be the only target in its table.
 *
 * An instance is one loaded table. An instance that was opened for one epoch never opens for
 * another (rule ONE_EPOCH). Its states are:
 *
 *   closed   The gate has not received a grant yet.
 *   opening  A grant is waiting for a read of the claim region.
 *   open     The gate admits writes until the deadline.
 *   holding  The deadline has passed. Writes wait for a renewal for at most HOLD_MS.
 *   draining The gate is closed permanently, but writes are still in flight below it.
 *   shut     The gate is closed permanently, and no write is in flight.
 *
 * Unless the gate is open, it fails or holds all writes, flushes (including empty ones),
 * discards, write-zeroes and secure erases. An admitted write fails if it completes after the
 * deadline or after the gate has closed. The gate never forwards passthrough ioctls.
 *
 * Suspending the device closes an open gate after all writes have drained, and fails the held
 * writes. Since version 1.2, the table that is resumed next inherits the epoch and the deadline
 * if it names a different quorum area with the same data, node, volume and cluster, and if no
 * revoke has arrived in between.
 *
 * Since version 1.3, admitted writes are submitted in the root cgroup unless the module
 * parameter root_cgroup is off, so that no cgroup limit of a lower device can delay them.
 *
 * The target accepts these messages (`dmsetup message DEVICE 0 ...`):
 *
 *   grant EPOCH DEADLINE_NS INCARNATION
 *	Opens the gate or extends its deadline, which is absolute on CLOCK_BOOTTIME. A grant
 *	never shortens the deadline. The first grant, and any grant after the deadline, returns
 *	only after a new read of the claim region has succeeded on a majority of the disks and
 *	has shown NODE and INCARNATION as the owner on at least one. The errors are:
 *	EINVAL    The arguments are not three nonzero numbers.
 *	ETIME     The deadline has passed, possibly during the read of the claim region.
 *	ERANGE    The deadline is more than LEASE_MS in the future.
 *	ESTALE    The epoch is superseded or released, or the instance closed for that reason.
 *	EPERM     Another node, or another incarnation of this node, owns the epoch.
 *	EIO       The claim region is unreadable on too many disks.
 *	EBUSY     The instance belongs to another epoch, another grant is being checked, or a
 *	          program has had the device open since before this table was loaded.
 *	EAGAIN    The device is suspended.
 *	ESHUTDOWN The instance has closed for another reason. Load a new table.
 *   revoke [WAIT_MS]
 *	Closes the gate permanently, fails the held writes, and waits up to WAIT_MS (default
 *	1000, at most 10000) for writes in flight. The reply is "drained", or "draining N" if
 *	N writes remain. Only "drained" proves that no write can still reach the medium.
 *   check
 *	Starts a read of the claim region, in any state, and returns immediately. The status
 *	field `checks` shows when the read has completed.
 *   movable
 *	Does nothing. Versions before 1.2, which cannot switch areas, return EINVAL.
 *   growable
 *	Does nothing. Versions that cannot continue an epoch in a longer table return EINVAL.
 *
 * `dmsetup status` prints these fields in this order. Later versions may append fields.
 *
 *   state=STATE      one of the states above
 *   why=REASON       why the gate closed: revoked, superseded, expired, suspended, removed, "-"
 *   epoch=N          epoch of the instance; 0 before the first grant
 *   left_ms=N        time until the deadline (open) or the end of the hold (holding), else 0
 *   seen=N           highest epoch known to be decided
 *   in_flight=N      writes that were admitted and have not completed
 *   held=N           writes waiting for a renewal
 *   admitted=N       writes admitted since the table was loaded
 *   refused_closed=N refused_expired=N refused_superseded=N refused_revoked=N
 *   late=N           admitted writes that failed because they completed too late
 *   drain_us=N       duration of the drain; 0 if the gate has not drained
 *   checks=N         completed claim region reads
 *   check_errors=N   claim region reads that failed, hung or found an unreadable record
 *   inherited=0|1    1 if the device was open before this table, which blocks the first grant
 *
 * Each state change raises a device-mapper event (`dmsetup wait`) and a "change" uevent with
 * RINGFENCE_STATE, RINGFENCE_WHY and RINGFENCE_EPOCH.
 */
#ifndef RINGFENCE_GATE_H
#define RINGFENCE_GATE_H

#include "limits.h"

#define RF_GATE_TARGET "ringfence"
#define RF_GATE_MODULE "dm-ringfence"
#define RF_GATE_VERSION_MAJOR 1
#define RF_GATE_VERSION_MINOR 3
#define RF_GATE_VERSION_PATCH 0

/*
 * Number of fixed arguments (DEVICE to DISKS) in the device-mapper table line of the
 * "ringfence" target. The list of quorum disks follows these arguments.
 */
#define RF_GATE_FIXED_WORDS 12
#define RF_GATE_WORDS_MIN (RF_GATE_FIXED_WORDS + 2)

#define RF_GATE_LEASE_MS_MIN 100u
#define RF_GATE_LEASE_MS_MAX 600000u
#define RF_GATE_CHECK_MS_MIN 10u
#define RF_GATE_HOLD_MS_MAX 600000u

/*
 * If the dm-ringfence module is unavailable, the gate is built from dm-flakey
 * (fence/fencer/gate/flakey_gate.c). dm-flakey counts whole seconds, and each renewal briefly
 * suspends the device, so it is unsuitable for short leases.
 */
#define RF_GATE_STOCK_TARGET "flakey"
/*
 * A gate that is built from dm-flakey consists of two stacked devices. The lower device is
 * named after the gate, with this suffix. That name cannot collide with another gate, because
 * volume names cannot contain "+".
 */
#define RF_GATE_STOCK_SUFFIX "+lease"
#define RF_GATE_STOCK_LEASE_MS_MIN 10000u

#define RF_GATE_UUID_PREFIX "RINGFENCE-"
#define RF_GATE_ABSENT "-"
#define RF_GATE_FEATURE_READS "gate_reads"
#define RF_GATE_FEATURE_CONFLICT "conflict"

#define RF_GATE_GRANT "grant"
#define RF_GATE_REVOKE "revoke"
#define RF_GATE_CHECK "check"
#define RF_GATE_MOVABLE "movable"
#define RF_GATE_GROWABLE "growable"
#define RF_GATE_REVOKE_WAIT_MS 1000u
#define RF_GATE_REVOKE_WAIT_MS_MAX 10000u
#define RF_GATE_DRAINED "drained"
#define RF_GATE_DRAINING "draining"

enum rf_gate_state {
	RF_GATE_CLOSED = 0,
	RF_GATE_OPENING,
	RF_GATE_OPEN,
	RF_GATE_HOLDING,
	/*
	 * The gate rejects new writes, but earlier writes are still in flight. `dmsetup status`
	 * shows "draining".
	 */
	RF_GATE_SHUTTING,
	RF_GATE_SHUT,
	RF_GATE_STATES,
};
#define RF_GATE_STATE_WORDS "closed", "opening", "open", "holding", "draining", "shut"

enum rf_gate_why {
	RF_GATE_WHY_NONE = 0,
	RF_GATE_WHY_REVOKED,
	RF_GATE_WHY_SUPERSEDED,
	RF_GATE_WHY_EXPIRED,
	RF_GATE_WHY_SUSPENDED,
	RF_GATE_WHY_REMOVED,
	RF_GATE_WHYS,
};
#define RF_GATE_WHY_WORDS "-", "revoked", "superseded", "expired", "suspended", "removed"

#define RF_GATE_UEVENT_STATE "RINGFENCE_STATE"
#define RF_GATE_UEVENT_WHY "RINGFENCE_WHY"
#define RF_GATE_UEVENT_EPOCH "RINGFENCE_EPOCH"

#endif
