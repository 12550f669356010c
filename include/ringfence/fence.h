/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Defines the messages between the daemon and a fencer.
 *
 * A fencer is a process that operates the fence of one volume (ringfence-fencer DRIVER
 * KEY=VALUE...). It is a separate process so that a driver can block for minutes on a failed
 * device without blocking the daemon. It starts with the daemon, so that a failover needs no
 * fork.
 *
 * One fencer serves all host leases of a pool, and a request names its lease in `volume`. The
 * only request for the lease of another node is EVICT.
 *
 * File descriptor 3 of the fencer is a SOCK_SEQPACKET socket. Each packet is one struct
 * rf_fence_request or rf_fence_reply in native byte order. End of file means that the daemon
 * has exited. The fencer then revokes write access where it can, and exits.
 *
 * A driver must follow these rules:
 *  - It serves requests in order. As far as possible, a blocked GRANT does not delay a REVOKE
 *    for the same volume.
 *  - It replies OK to EVICT only after verifying that no write of an older epoch can reach the
 *    medium, and to REVOKE only after verifying the same for the revoked epoch. Otherwise it
 *    replies FAILED or UNCERTAIN.
 *  - If it finds a newer epoch, it replies STALE with that epoch and never overwrites it.
 *  - It answers a duplicate request from the current state of the fence, not with a cached
 *    reply.
 *  - It does not wait for the storage to finish an eviction in a pool. It replies promptly with
 *    the error EINPROGRESS, and the daemon repeats the request.
 */
#ifndef RINGFENCE_FENCE_H
#define RINGFENCE_FENCE_H

#include <linux/types.h>

#include "limits.h"

#define RF_FENCE_FD 3
/* In little-endian byte order, the magic number reads "RFF1". */
#define RF_FENCE_MAGIC 0x31464652u
#define RF_FENCE_TEXT_BYTES 160u

enum rf_fence_verb {
	/*
	 * Allows writes of `epoch` by this node's `incarnation` until the deadline. A lease
	 * renewal is a GRANT for the same epoch with a later deadline. A driver without
	 * deadlines replies OK to a renewal and does nothing.
	 */
	RF_FENCE_GRANT = 1,
	/*
	 * Rejects new writes of `epoch`, and replies when all writes in flight have completed.
	 * Epoch 0 selects any epoch that this node has open. A joining node sends epoch 0 with
	 * the ID of its previous daemon run (incarnation), or with incarnation 0 if that ID is
	 * unknown.
	 *
	 * With a reservation, the result OK can have an error. The host has no write left then,
	 * but the array may have one, so the next owner does not get RF_FENCE_DRAINED.
	 */
	RF_FENCE_REVOKE = 2,
	/*
	 * Makes the array or the NBD server abort and reject all writes of epochs before
	 * `epoch`. `evidence` states what the quorum disks show about those epochs.
	 */
	RF_FENCE_EVICT = 3,
	/* Checks that the fence still accepts writes of `epoch`. */
	RF_FENCE_VERIFY = 4,
	/* Reports the fence's counters and a line of status text. */
	RF_FENCE_STATUS = 5,
	/*
	 * The daemon keeps metrics for the fencer request types up to this value (GRANT to
	 * STATUS), and sizes its arrays of counters with it.
	 */
	RF_FENCE_VERB_LAST = 5,
	/*
	 * Asks whether the fence can switch to a new quorum area. The request reuses the field
	 * `incarnation` for the shortened UUID of that area (rf_uuid_short()).
	 */
	RF_FENCE_PREPARE = 6,
	/*
	 * Switches the fence to a new quorum area, after a migration has copied all state
	 * there. A leader keeps its write access. The request reuses two fields:
	 *
	 * - `deadline_ns` holds the new area's grace period for writes in flight.
	 * - `epoch` holds two timeouts in milliseconds for an inherited fencer of 0.4.0
	 *   with several fences. The upper 32 bits are for GRANT, and the lower 32 bits are for
	 *   EVICT.
	 */
	RF_FENCE_MOVE = 7,
	/*
	 * Announces that this node is claiming `epoch`, so that the driver can prepare for the
	 * EVICT request that may follow. This request changes nothing at the storage and has no
	 * reply (see RF_FENCE_CAN_EXPECT).
	 */
	RF_FENCE_EXPECT = 8,
	/*
	 * Writes back and drops the host's page cache of the volume's devices. The fencer
	 * process handles this request itself, in parallel with the requests for its driver.
	 *
	 * Without `deadline_ns`, the fencer flushes the cache and replies. BUSY means that the
	 * flush is complete but a file system is still mounted. The fencer then sends further
	 * replies with id 0, the last of which reports OK.
	 *
	 * With `deadline_ns`, the request only schedules writeback and has no reply. The fencer
	 * writes the cache back repeatedly, from shortly before the deadline until `grace_ns`
	 * after it. Another FLUSH request cancels this schedule. The maps of `epoch` close at
	 * that deadline.
	 */
	RF_FENCE_FLUSH = 9,
	/*
	 * Reports that a read of the claim region, submitted at or after `read_ns`, has found
	 * no epoch newer than `epoch`. The daemon sends this at each renewal of a volume's
	 * lease or of its own host lease. It has no reply, and may be dropped (see
	 * RF_FENCE_CAN_CONFIRM).
	 */
	RF_FENCE_CONFIRM = 10,
	/*
	 * Creates the linear map of a LUN for `epoch`, or begins to extend the open map to the
	 * size of the LUN. It fails with ESTALE if that epoch has ended. A REVOKE closes all
	 * maps. So does `deadline_ns` with `fence = expiry`, unless a FLUSH request postpones
	 * it (see RF_FENCE_HAS_MAPS).
	 */
	RF_FENCE_MAP = 11,
};

struct rf_fence_map {
	__u32 lun;        /* The device number, in the encoding of stat(2). */
	__u16 index;      /* The position of the LUN among the volume's devices, from 0. */
	__u16 must_exist; /* If this is not 0, the request creates no map. */
};

/* This feature shows that the fencer knows RF_FENCE_MAP, which those of 0.5.0 ignore. */
#define RF_FENCE_HAS_MAPS 0x1u

/*
 * The following flags are the evidence of an EVICT request. A flag that is not set means "no".
 * A fencer without RF_FENCE_CAN_CONFIRM receives only RF_FENCE_QUIET, which has the value that
 * the fencers of 0.4.0 expect.
 */
/* The host of this lease can start no write under an older epoch, even with a new key. */
#define RF_FENCE_QUIET 0x1u
/*
 * No fencer process has received an EVICT for this epoch before. A repeated request lacks the
 * flag, so a driver records it when it begins to exclude the older epochs.
 */
#define RF_FENCE_FIRST 0x2u
/* The previous epoch was opened, so its owner had ended all older writes on this device. */
#define RF_FENCE_FOLLOWS 0x4u
/*
 * No write of an older epoch is left, because every node that could have written one was fenced
 * or has closed and drained its gate or host lease. A repeated request can gain this flag.
 */
#define RF_FENCE_DRAINED 0x8u
/* The bits above the flags hold the last epoch known as opened with the same devices, or 0. */
#define RF_FENCE_OPENED_SHIFT 8u
#define RF_FENCE_OPENED_EPOCH(evidence) ((evidence) >> RF_FENCE_OPENED_SHIFT)

/*
 * This flag makes a FLUSH request also drop cached pages that are mapped or in use. The daemon
 * sets it when a leadership begins. Such a request does not cancel writeback that an earlier
 * FLUSH request has scheduled.
 */
#define RF_FENCE_FLUSH_INVALIDATE 0x1u

enum rf_fence_result {
	RF_FENCE_OK = 0,
	/* The operation had no effect. `error` holds the errno value. */
	RF_FENCE_FAILED = 1,
	/*
	 * The fencer does not know whether the daemon's request took effect. The daemon can
	 * find out with an RF_FENCE_VERIFY request.
	 */
	RF_FENCE_UNCERTAIN = 2,
	/* The fence is already at a newer epoch, which is returned in `epoch`. */
	RF_FENCE_STALE = 3,
	RF_FENCE_UNSUPPORTED = 4, /* The driver does not support the operation. */
	/*
	 * A program opened the gate device during an earlier leadership and has not closed it
	 * yet. `text` has the details.
	 */
	RF_FENCE_BUSY = 5,
};

/* True if a failed EVICT request only waits for the storage. The caller includes errno.h. */
#define rf_fence_is_waiting(error) ((error) == EINPROGRESS || (error) == EAGAIN)

/*
 * The following flags are the capabilities of a driver. The fencer reports them to the daemon
 * in its first packet (HELLO).
 */
/* The driver can abort the writes of older epochs at the storage and verify the result. */
#define RF_FENCE_CAN_EVICT 0x1u
#define RF_FENCE_CAN_DEADLINE 0x2u /* The fence closes by itself at the lease deadline. */
/* With this capability, a fence driver waits for writes in flight when it revokes access. */
#define RF_FENCE_CAN_DRAIN 0x4u
/*
 * A fence driver sets this flag to be notified when its node starts an election, so that it can
 * prepare to fence the old leader. The daemon sends the notification (RF_FENCE_EXPECT) only to
 * drivers with this flag.
 */
#define RF_FENCE_CAN_EXPECT 0x8u
/* The driver uses RF_FENCE_CONFIRM and all evidence of an EVICT request. */
#define RF_FENCE_CAN_CONFIRM 0x4000u
/*
 * The gate device blocks writes only when the lease expires. It does not check the quorum disks
 * for a newer epoch.
 */
#define RF_FENCE_DEADLINE_ONLY 0x800u
/*
 * The RF_FENCE_AT_* flags identify where the fence is enforced. Other nodes need this
 * information to fence this host.
 */
#define RF_FENCE_AT_GATE 0x10u
#define RF_FENCE_AT_TARGET 0x20u
#define RF_FENCE_AT_RESERVATION 0x40u
#define RF_FENCE_AT_STORAGE (RF_FENCE_AT_TARGET | RF_FENCE_AT_RESERVATION)
#define RF_FENCE_AT_ANY (RF_FENCE_AT_GATE | RF_FENCE_AT_STORAGE)

/*
 * The fence works, but cannot guarantee to reject stale writes with this host's setup. The
 * fencer's status packet (HELLO) gives the cause and the remedy in `text`, and the daemon
 * reports a fault. The node does not try to become leader.
 */
#define RF_FENCE_UNSAFE 0x200u
/*
 * The array has a defect that can let a stale write pass. The daemon reports this like
 * RF_FENCE_UNSAFE, but the node may still lead, because every host uses the same array.
 */
#define RF_FENCE_DEFECT 0x400u
/* No test has shown that the array rejects all kinds of writes from a fenced host. */
#define RF_FENCE_UNTESTED 0x1000u
/*
 * The only defect of the array is that a restart removes its keys (no APTPL or PTPL). The
 * fencer sets this flag together with RF_FENCE_DEFECT. The administrator can accept this risk.
 */
#define RF_FENCE_LOSES_KEYS 0x2000u

/* Returns 1 if the array has a defect that no setting accepts. */
static inline int rf_fence_has_defect(__u32 can)
{
	return (can & (RF_FENCE_DEFECT | RF_FENCE_LOSES_KEYS)) == RF_FENCE_DEFECT;
}

/*
 * The host's kernel may delay a write for up to RF_FENCE_HOLDS_S seconds. Other nodes wait
 * that long before they take over. With RF_FENCE_HOLDS_ACCEPTED, they do not wait, because the
 * administrator accepts the risk of a late write. The daemon ignores RF_FENCE_HOLDS_COUNTS,
 * which the fencers of 0.4.0 and earlier set.
 */
#define RF_FENCE_HOLDS_COUNTS 0x80u
#define RF_FENCE_HOLDS_ACCEPTED 0x100u
/*
 * The upper 16 bits of the capability field `can` hold the maximum time, in seconds, for which
 * this host's kernel may delay a write that has passed the gate device. 0 means that the delay
 * is within the grace period of the quorum area.
 */
#define RF_FENCE_HOLDS_SHIFT 16u
#define RF_FENCE_HOLDS_S(can) ((can) >> RF_FENCE_HOLDS_SHIFT)
#define RF_FENCE_HOLDS_EVER 0xffffu

/*
 * The reasons why a fence rejects a write. Rejections for other reasons are counted only in the
 * total.
 */
enum rf_fence_refusal {
	/* The write belongs to an epoch older than the fence's current epoch. */
	RF_FENCE_REFUSED_STALE = 0,
	RF_FENCE_REFUSED_SUPERSEDED = 1, /* The quorum disks show that a later epoch exists. */
	RF_FENCE_REFUSED_EXPIRED = 2,    /* The write arrived after the lease deadline. */
	/*
	 * The fence rejected the write because the writer's leadership had ended. Its write
	 * access was revoked, or it gave up the leadership voluntarily.
	 */
	RF_FENCE_REFUSED_REVOKED = 3,
	/* The fence rejected the write because it had not yet been granted write access. */
	RF_FENCE_REFUSED_CLOSED = 4,
	RF_FENCE_REFUSED_COUNT = 5,
};

struct rf_fence_request {
	__u32 magic;
	__u32 verb; /* The requested operation (enum rf_fence_verb). */
	__u64 id;   /* Request ID, which the fencer copies into the reply. */
	__u64 epoch;
	union {
		__u64 incarnation;
		/* Options (RF_FENCE_FLUSH_*) for an immediate flush of the page cache. */
		__u64 flags;
		/*
		 * In a request that schedules writeback of the volume's page cache
		 * (RF_FENCE_FLUSH), how long the fencer keeps writing back after `deadline_ns`.
		 */
		__u64 grace_ns;
		struct rf_fence_map map; /* For MAP. */
	};
	union {
		__u64 deadline_ns; /* Absolute deadline on CLOCK_BOOTTIME; 0 = no deadline. */
		__u64 evidence;    /* For EVICT, RF_FENCE_QUIET and the following values. */
		__u64 read_ns;     /* For CONFIRM, a time on CLOCK_BOOTTIME. */
	};
	__u32 node;
	__u32 volume;
};

/*
 * The fencer also sends notifications that answer no request. They have verb 0, and the field
 * `id` selects one of two types.
 *
 * HELLO reports the state of the fence at startup and after every change. The result OK means
 * that the fence is usable. FAILED means that it is unusable, so this node should not become
 * leader. BUSY means that the state is not known yet, and that another HELLO follows.
 *
 * SHUT reports that the fence has blocked this node's writes without a request from the daemon.
 * `text` gives the reason.
 */
#define RF_FENCE_HELLO_ID 0u
#define RF_FENCE_SHUT_ID 1u

struct rf_fence_reply {
	__u32 magic;
	__u32 verb;
	__u64 id;
	/* The epoch of the request. For STALE, VERIFY and STATUS, the fence's current epoch. */
	__u64 epoch;
	__u32 result; /* Result of the request (enum rf_fence_result). */
	__s32 error;  /* Positive errno value; 0 = no error. */
	__u32 can;    /* Capabilities of the driver (RF_FENCE_CAN_*). */
	union {
		__u32 in_flight; /* Number of writes still in flight after a failed REVOKE. */
		/* For GRANT, REVOKE and STATUS with the parameter missing-devices=, the number
		 * of bits in `present`. */
		__u32 device_count;
		/* For STATUS in a pool, a node with a key on only some devices; 0 = none. */
		__u32 partial_node;
	};
	union {
		/*
		 * In the reply to a STATUS request, the number of writes that the fence has let
		 * through since the fencer process started.
		 */
		__u64 admitted;
		/*
		 * Identifies the NBD server or array that enforces the fence; 0 = unknown. This
		 * field is set in the fencer's status packet (HELLO).
		 */
		__u64 identity;
	};
	__u64 refused; /* For STATUS, the number of writes rejected since the fencer started. */
	union {
		/* Number of rejected writes, indexed by enum rf_fence_refusal. */
		__u64 refused_by[RF_FENCE_REFUSED_COUNT];
		__u64 features; /* In the status packet (HELLO), RF_FENCE_HAS_MAPS. */
	};
	union {
		/* The name of the driver, in the fencer's status packet (HELLO). */
		char driver[16];
		/* Bit i is set if device i responds and, on a leader, is fenced. See
		 * `device_count`. In the STATUS reply for a node's own host lease, bit i is set
		 * if node i + 1 has a key on every device. */
		__u8 present[RF_DEVICES_MAX / 8];
	};
	char text[RF_FENCE_TEXT_BYTES]; /* NUL-terminated message for the user. */
};

static_assert(sizeof(struct rf_fence_request) == 48, "request");
static_assert(sizeof(struct rf_fence_reply) ==
		      56 + 8 * RF_FENCE_REFUSED_COUNT + 16 + RF_FENCE_TEXT_BYTES,
	      "reply");

#endif
