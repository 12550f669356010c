/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Defines the messages between the daemon and a fencer.
 *
 * A fencer is a process that operates the fence of one volume (ringfence-fencer DRIVER
 * KEY=VALUE...). It is a separate process so that a driver can block for minutes on a failed
 * device without blocking the daemon. It starts with the daemon, so that a failover needs no
 * fork.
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
	 */
	RF_FENCE_REVOKE = 2,
	/*
	 * Makes the array or the NBD server abort and reject all writes of epochs before
	 * `epoch`.
	 */
	RF_FENCE_EVICT = 3,
	/* Checks that the fence still accepts writes of `epoch`. */
	RF_FENCE_VERIFY = 4,
	/* Reports the fence's counters and a line of status text. */
	RF_FENCE_STATUS = 5,
	/*
	 * The request types up to this value (GRANT to STATUS) operate on the epoch of a
	 * leader.
	 */
	RF_FENCE_VERB_LAST = 5,
	/*
	 * Asks whether the fence can switch to a new quorum area. `incarnation` holds
	 * rf_uuid_short() of the new area.
	 */
	RF_FENCE_PREPARE = 6,
	/*
	 * Switches the fence to the new quorum area, after all state has been copied there. An
	 * open epoch stays open. The request reuses two fields:
	 *
	 * - `deadline_ns` holds the grace period of the new area.
	 * - For the chain driver, which tries several fences, `epoch` holds the setting
	 *   grant-ms in its upper half and evict-ms in its lower half.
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
	 * handles this request itself, in parallel with the driver's requests. The result BUSY
	 * means that the flush is complete but a file system is still mounted. Replies with id
	 * 0 then follow until one reports OK.
	 *
	 * A FLUSH with `deadline_ns` has no reply. The fencer writes the cache back repeatedly
	 * from shortly before that time until `grace_ns` after it, unless another FLUSH arrives
	 * first.
	 */
	RF_FENCE_FLUSH = 9,
};

/*
 * The daemon sets this flag in the page cache FLUSH request at the start of an epoch. The
 * fencer then also drops pages that are mapped or in use. A writeback deadline from an earlier
 * FLUSH request stays in effect.
 */
#define RF_FENCE_FLUSH_INVALIDATE 0x1u

enum rf_fence_result {
	RF_FENCE_OK = 0,
	/* The operation had no effect. `error` holds the errno value. */
	RF_FENCE_FAILED = 1,
	/* The operation may have taken effect. Send VERIFY to find out. */
	RF_FENCE_UNCERTAIN = 2,
	/* The fence is already at a newer epoch, which is returned in `epoch`. */
	RF_FENCE_STALE = 3,
	RF_FENCE_UNSUPPORTED = 4, /* The driver does not support the operation. */
	/*
	 * A program still has the gate device open from an earlier epoch. `text` has the
	 * details.
	 */
	RF_FENCE_BUSY = 5,
};

/*
 * The following flags are the capabilities of a driver. The fencer reports them to the daemon
 * in its first packet (HELLO).
 */
/* The driver can abort the writes of older epochs at the storage and verify the result. */
#define RF_FENCE_CAN_EVICT 0x1u
#define RF_FENCE_CAN_DEADLINE 0x2u /* The fence closes by itself at the lease deadline. */
#define RF_FENCE_CAN_DRAIN 0x4u    /* The driver's REVOKE waits for writes in flight. */
/*
 * The driver wants advance notice of a claim (RF_FENCE_EXPECT). The daemon sends that request
 * only to drivers with this flag.
 */
#define RF_FENCE_CAN_EXPECT 0x8u
/* The gate enforces only the lease deadline and does not read the claim region itself. */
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
 * The fence works, but the host's setup violates a condition under which the fence is safe. The
 * fencer's status packet (HELLO) gives the cause and the remedy in `text`. The daemon reports a
 * fault. In a quorum area with RF_COMPAT_STRICT, the node also does not campaign.
 */
#define RF_FENCE_UNSAFE 0x200u

/*
 * These flags select how the maximum in-flight time (RF_FENCE_HOLDS_S) is handled. With COUNTS,
 * other nodes wait for that time before they take over. With ACCEPTED, the administrator
 * accepts the risk and they do not wait.
 */
#define RF_FENCE_HOLDS_COUNTS 0x80u
#define RF_FENCE_HOLDS_ACCEPTED 0x100u
/*
 * The upper 16 bits of `can` hold the maximum time in seconds for which this host's kernel may
 * delay a write below a gate. The value is 0 if that time is within the grace period of the
 * quorum area.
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
	RF_FENCE_REFUSED_REVOKED = 3,    /* The epoch of the write was revoked or released. */
	RF_FENCE_REFUSED_CLOSED = 4,     /* The gate was never opened. */
	RF_FENCE_REFUSED_COUNT = 5,
};

struct rf_fence_request {
	__u32 magic;
	__u32 verb; /* The requested operation (enum rf_fence_verb). */
	__u64 id;   /* Request ID, which the fencer copies into the reply. */
	__u64 epoch;
	union {
		__u64 incarnation;
		/* RF_FENCE_FLUSH_* flags of a FLUSH request without a deadline. */
		__u64 flags;
		/* How long writeback continues after the deadline of a FLUSH request. */
		__u64 grace_ns;
	};
	__u64 deadline_ns; /* Absolute deadline on CLOCK_BOOTTIME; 0 = no deadline. */
	__u32 node;
	__u32 volume;
};

/*
 * A reply with verb 0 is an unsolicited notification, and its id gives the type.
 *
 * HELLO is the fencer's first packet and is repeated when the fence's state changes. Its result
 * is OK, FAILED (the fence is unusable, so this node should not claim the volume) or BUSY (the
 * state is not known yet, and another HELLO follows).
 *
 * SHUT reports that the fence has closed by itself. `text` gives the reason.
 */
#define RF_FENCE_HELLO_ID 0u
#define RF_FENCE_SHUT_ID 1u

struct rf_fence_reply {
	__u32 magic;
	__u32 verb;
	__u64 id;
	/* The epoch of the request. For STALE, VERIFY and STATUS, the fence's current epoch. */
	__u64 epoch;
	__u32 result;    /* Result of the request (enum rf_fence_result). */
	__s32 error;     /* Positive errno value; 0 = no error. */
	__u32 can;       /* Capabilities of the driver (RF_FENCE_CAN_*). */
	__u32 in_flight; /* Number of writes still in flight after a failed REVOKE. */
	union {
		/* For STATUS, the number of writes admitted since the fencer started. */
		__u64 admitted;
		/*
		 * In the fencer's status packet (HELLO), the identity of the NBD server or
		 * array; 0 = unknown.
		 */
		__u64 identity;
	};
	__u64 refused; /* For STATUS, the number of writes rejected since the fencer started. */
	/* Number of rejected writes, indexed by enum rf_fence_refusal. */
	__u64 refused_by[RF_FENCE_REFUSED_COUNT];
	/*
	 * In the fencer's status packet (HELLO), the name of the driver in use if several
	 * fences are configured as a chain.
	 */
	char driver[16];
	char text[RF_FENCE_TEXT_BYTES]; /* NUL-terminated message for the user. */
};

_Static_assert(sizeof(struct rf_fence_request) == 48, "request");
_Static_assert(sizeof(struct rf_fence_reply) ==
		       56 + 8 * RF_FENCE_REFUSED_COUNT + 16 + RF_FENCE_TEXT_BYTES,
	       "reply");

#endif
