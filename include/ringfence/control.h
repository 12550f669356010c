/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Defines the protocol of the control socket, over which the command-line tool and libringfence
 * send requests to the daemon.
 *
 * The socket is a SOCK_SEQPACKET Unix socket (RF_CTL_PATH). Each packet is one struct in native
 * byte order. Requests have fixed sizes, so the daemon needs no parser and allocates no memory.
 * The daemon checks the client's credentials. Root and members of the socket's group may query,
 * and only root may make changes.
 *
 * A client sends one rf_ctl_request. The daemon replies with zero or more rows and one
 * rf_ctl_done. After a WATCH or RUN request, the daemon then sends events until either side
 * closes the connection. If a client does not read, the daemon drops events and reports their
 * number in the field `lost` of the next event.
 *
 * The daemon streams the replies to CLUSTER, METRICS and STATUS. It produces the rows of one
 * volume or node at a time, and only as fast as the client reads them.
 *
 * Programs that hold a leadership or a lock outlive an upgrade of the daemon, so the requests
 * and rows that libringfence uses keep their numbers and layouts. The number of a removed
 * request is never reused.
 */
#ifndef RINGFENCE_CONTROL_H
#define RINGFENCE_CONTROL_H

#include <linux/types.h>
#include <stddef.h>

#include "blob.h"
#include "format.h"
#include "limits.h"
#include "metrics.h"

#define RF_CTL_PATH "/run/ringfence/ringfenced.sock"
/* In little-endian byte order, the magic number reads "RFC1". */
#define RF_CTL_MAGIC 0x31434652u
#define RF_CTL_VERSION 1u
#define RF_CTL_TEXT_BYTES 200u
#define RF_CTL_DEVICE_BYTES 64u
#define RF_CTL_TROUBLE_BYTES 320u

enum rf_ctl_verb {
	/*
	 * Returns what the holder of a lease needs to know of its cluster: an AREA row for each
	 * quorum area, a VOLUME row for each volume, and a NODE row for each node ID.
	 */
	RF_CTL_CLUSTER = 1,
	/* Returns the VOLUME row of request.volume. */
	RF_CTL_VOLUME = 2,
	/*
	 * Subscribes to the events of request.volume, or of all volumes if the name is empty.
	 */
	RF_CTL_WATCH = 3,
	/*
	 * Makes this node give up the leadership of request.volume. The daemon replies when
	 * another node can take over. Here and for HANDOVER, the result RF_EXIT_IO means that
	 * the leadership has ended, but its writeback has failed.
	 */
	RF_CTL_RESIGN = 4,
	/*
	 * Hands the volume over to request.node, and replies when that node is the leader. If
	 * request.node is 0, the daemon chooses the best node and names it in done.text.
	 */
	RF_CTL_HANDOVER = 5,
	/*
	 * Stops this node from campaigning. The node keeps the volumes that it leads. The
	 * result RF_EXIT_IO means that the node is paused, but the pause will not survive a
	 * restart of the daemon.
	 */
	RF_CTL_PAUSE = 6,
	RF_CTL_RESUME = 7,
	/*
	 * Registers a client that works only while this node leads request.volume. The daemon
	 * sends a BEGIN event when the node is the active leader, and an END event when the
	 * work must stop. When all of its processes have exited, the client sends QUIET on the
	 * same connection or closes the connection. The daemon does not release the epoch
	 * before then. request.node is 0 or RF_CTL_RUN_GUARD.
	 */
	RF_CTL_RUN = 8,
	RF_CTL_QUIET = 9,
	/*
	 * The next five requests access the committed state of request.volume, which consists
	 * of application data and unfinished work items.
	 *
	 * A read returns DATA or WORK rows. A follower reads them from the quorum disks. If
	 * request.epoch is not 0, a read succeeds only on the leader of that epoch.
	 *
	 * The daemon replies to a write when the change is committed, so that every later
	 * leader will find it. The result is RF_EXIT_LEASE_LOST if this node is not the leader
	 * in request.epoch (0 = any epoch). The packet of a write continues after the request
	 * with the data (STATE_PUT) or with one rf_ctl_work_arg (WORK_BEGIN and WORK_END).
	 */
	RF_CTL_STATE_GET = 10, /* Only root may read the application data with this request. */
	RF_CTL_STATE_PUT = 11,
	RF_CTL_WORK_LIST = 12,
	/*
	 * Records that a work item has begun. The reply's text is "begun" for a new item,
	 * "begun before" if this leader has already begun it, or "repeated" if a previous
	 * leader left it unfinished.
	 */
	RF_CTL_WORK_BEGIN = 13,
	RF_CTL_WORK_END = 14,
	RF_CTL_METRICS = 15, /* Returns one METRIC row for each time series. */
	/*
	 * Reloads the configuration and the cluster keys. Returns one CHANGE row for each
	 * setting that differs from the running configuration. If anything is invalid, the
	 * daemon changes nothing and replies with RF_EXIT_CONFIG, the file name and the line
	 * number.
	 */
	RF_CTL_RELOAD = 16,
	RF_CTL_DEVICES = 20, /* Returns one DEVICE row for each device of request.volume. */
	/*
	 * Works like RUN for this host's lease in the pool request.volume, and makes the
	 * connection a session that can own locks. request.epoch is a random, nonzero number
	 * that identifies the session in LOCK requests. request.node is 0, or
	 * RF_CTL_SESSION_REATTACH to continue a session whose connection was closed without an
	 * END event. The result RF_EXIT_LEASE_LOST means that its locks are lost.
	 */
	RF_CTL_SESSION = 21,
	/* Returns a POOL row for each pool, followed by that pool's DEVICE and HOST rows. */
	RF_CTL_POOLS = 22,
	/*
	 * In the remaining requests, request.volume names a pool.
	 *
	 * LOCK sets the mode in which a session holds a lock. The packet continues with an
	 * rf_ctl_lock_arg, and request.epoch is the epoch of the session's BEGIN event. The
	 * request uses a connection of its own. It is idempotent, and the client repeats it if
	 * a restart of the daemon closes that connection. The reply has one RESULT row, and a
	 * HOLDER row if a holder prevented the lock.
	 */
	RF_CTL_LOCK = 23,
	/*
	 * Returns HOLDER rows and one RESULT row. The packet continues with an rf_ctl_lock_arg,
	 * in which an empty name selects all locks.
	 */
	RF_CTL_HOLDERS = 24,
	/*
	 * Evicts the host request.node, and replies when that host is fenced. If timeout_ms is
	 * 0, the daemon replies without waiting.
	 */
	RF_CTL_EVICT = 25,
	/*
	 * Asks the host request.node to rewrite its lock record for the bucket request.epoch.
	 * The daemon replies without waiting.
	 */
	RF_CTL_REWRITE_LOCKS = 26,
	/*
	 * Asks the owner of request.epoch, which may be another host, to hand the volume over
	 * to request.node. The daemon replies at once, and the client repeats the request while
	 * the result is RF_EXIT_TIMED_OUT. The text then names what the stop waits for, or is
	 * empty if the owner has not replied since the last request. RF_EXIT_YES means that the
	 * stop is complete, and its text is a warning. RF_EXIT_IO means that the writeback has
	 * failed.
	 */
	RF_CTL_MOVE = 28,
	/*
	 * Begins the orderly stop of all volumes, but not of pools, as the host shuts down. The
	 * daemon replies at once, with RF_EXIT_TIMED_OUT while a script or a client still runs.
	 */
	RF_CTL_LEAVE = 29,
	/* Returns the status as VALUES rows. If request.volume is set, only that of the volume.
	 */
	RF_CTL_STATUS = 30,
	/*
	 * Checks whether request.node could take over the volume from its leader, without
	 * changing anything. With node 0, the daemon chooses the node. An OBSTACLES row
	 * precedes the result, unless the daemon cannot perform the check.
	 */
	RF_CTL_CHECK_HANDOVER = 31,
	RF_CTL_SUPERVISE = 32, /* Reports a service and returns its orders (supervision.h). */
	/*
	 * Asks the owner of request.epoch, which may be another host, to record the
	 * rf_service_request (annex.h) with which the packet continues. The daemon replies at
	 * once, and the client repeats the request as for MOVE. RF_EXIT_YES means that every
	 * later leader will find the record, and its text is the request's serial. If the
	 * request changes nothing, the text is the current serial, followed by " unchanged".
	 * RF_EXIT_LEASE_LOST means that the epoch has no active leader.
	 */
	RF_CTL_SERVICE = 33,
	/*
	 * Makes the session request.epoch of the pool request.volume last until a new control
	 * group is empty. The request carries a descriptor of the client's own group, if the
	 * client can open it. The RESULT row carries a descriptor of the new group, which the
	 * client locks with flock(2) while it supervises the processes. If request.node is
	 * RF_CTL_JOB_RENAME, the client only becomes the process that listings name. With
	 * RF_CTL_JOB_WRITE_BACK, the daemon only writes back the session's data.
	 */
	RF_CTL_JOB = 34,
	/*
	 * Passes RF_FENCE_MAP to the fencer of request.volume, if this node is its active
	 * leader in request.epoch (0 = any epoch). The packet continues with an rf_fence_map.
	 * The client repeats the request while the result is RF_EXIT_AGAIN.
	 */
	RF_CTL_MAP = 35,
	RF_CTL_VERB_LAST = 35,
};

/* The client provides storage, so it stops only after the writeback of an orderly stop. */
#define RF_CTL_RUN_GUARD 1u
#define RF_CTL_SESSION_REATTACH 1u
#define RF_CTL_JOB_RENAME 1u
#define RF_CTL_JOB_WRITE_BACK 2u
/*
 * With these errors, the unlock of a job fails because the job has left a user on a LUN, or may
 * have done so. The daemon releases the lock when the session is closed and the user is gone.
 */
#define RF_CTL_IS_LEFT ETXTBSY
#define RF_CTL_MAY_BE_LEFT EUSERS
/*
 * If a pool has `fence = reservation`, the path of the control socket with this suffix names a
 * file. A client holds a read lock (F_OFD_SETLK) on one byte of that file from before it opens
 * a session until it has stopped using the session's locks. A daemon that has lost the
 * connection keeps the session for as long as that byte is locked.
 */
#define RF_CTL_SESSIONS_SUFFIX ".sessions"

/* Returns the offset of a session's byte. The daemon uses the first two bytes itself. */
static inline __s64 rf_ctl_session_byte(__u64 session)
{
	return (__s64)(session >> 2) + 2;
}

struct rf_ctl_job_name {
	char text[32];
};

/* Returns the name of the control group that RF_CTL_JOB creates for a session. */
static inline struct rf_ctl_job_name rf_ctl_job_name(__u64 session)
{
	struct rf_ctl_job_name name = {"ringfence-lock."};

	for (int i = 0; i < 16; i++)
		name.text[15 + i] = "0123456789abcdef"[session >> (60 - 4 * i) & 15];
	return name;
}

struct rf_ctl_request {
	__u32 magic;
	__u16 version;
	__u16 verb;
	/* The node ID or the flags that the description of the request names; otherwise 0. */
	__u32 node;
	/*
	 * Maximum time until the daemon replies. For RESIGN and HANDOVER, 0 means reply without
	 * waiting. For STATE_PUT, WORK_BEGIN, WORK_END and RELOAD, 0 means no timeout.
	 */
	__u32 timeout_ms;
	/*
	 * The epoch of the leadership that the request applies to. For RESIGN and HANDOVER, it
	 * is 0, or a timeout in milliseconds that applies after the orderly stop.
	 */
	__u64 epoch;
	char volume[RF_NAME_BYTES];
};

struct rf_ctl_work_arg {
	char id[RF_WORK_ID_BYTES];
	/* Description of the work item. Only WORK_BEGIN uses it. */
	char text[RF_WORK_TEXT_BYTES];
};

#define RF_CTL_LOCK_PERSISTENT 0x1u /* The lock outlives its session as an orphan. */
#define RF_CTL_LOCK_ORPHAN 0x2u     /* The lock is an orphan, or the request adopts one. */
/*
 * In a request, the client retries after a conflict, which is not logged again. In a HOLDER
 * row, the host has requested the mode, and its record does not show the result yet.
 */
#define RF_CTL_LOCK_WAIT 0x4u
/* HOLDERS lists the sessions and orphans of this host. */
#define RF_CTL_LOCK_LOCAL 0x8u
/* The client leaves the page cache to the daemon. Release 0.4.0 rejects such a request. */
#define RF_CTL_LOCK_GUARDED 0x10u
/*
 * With RF_CTL_LOCK_LOCAL, HOLDERS also lists the waiters and the sessions that delay a rejoin,
 * and each row has an rf_ctl_state.
 */
#define RF_CTL_LOCK_PROCESSES 0x20u

/* Describes what a process does with a lock. It is stored in the flags of a HOLDER row. */
enum rf_ctl_state {
	RF_CTL_STATE_HOLDS,
	RF_CTL_STATE_ORPHAN,
	RF_CTL_STATE_WAITS,
	RF_CTL_STATE_DROPS_CACHE,   /* The grant waits for the page cache. */
	RF_CTL_STATE_WRITES_BACK,   /* The release waits for the writes. */
	RF_CTL_STATE_UNSUPERVISED,  /* The process has outlived `ringfence lock`. */
	RF_CTL_STATE_DELAYS_REJOIN, /* The session has lost its locks, and is still open. */
	RF_CTL_STATE_COUNT,
};
#define RF_CTL_STATE_SHIFT 8

/*
 * The next flags are for request.node of a LOCK request.
 *
 * The daemon drops the page cache before the grant. From then on, it writes the cache back
 * before each release of the session. A RESULT row with EALREADY reports that it still does so.
 */
#define RF_CTL_BUFFERED 0x1u
/*
 * With this flag, further RESULT rows precede the reply to an acquisition. If the client does
 * not read them in time, the request fails with EBUSY. A row with EINPROGRESS offers the lock:
 * the previous holder has released it, and it is granted when the next row has been read.
 */
#define RF_CTL_PROBED 0x2u
/*
 * The session holds no lock, and needs to exist only when the client accepts the offer of
 * RF_CTL_PROBED. The daemon confirms that in a RESULT row with ENOTCONN.
 */
#define RF_CTL_DETACHABLE 0x4u
/* A process may have left writes in flight, for example because a signal has ended it. */
#define RF_CTL_AWAIT_WRITES 0x8u

struct rf_ctl_lock_arg {
	__u64 session;
	__u16 mode;  /* RF_MODE_* */
	__u16 flags; /* RF_CTL_LOCK_* */
	union {
		__u32 cursor; /* For HOLDERS, 0 or the cursor of the previous reply. */
		/*
		 * For LOCK, the time for which the request waits in the lock's queue;
		 * UINT32_MAX = no limit.
		 */
		__u32 wait_ms;
	};
	char name[RF_LOCK_NAME_BYTES];
};

/*
 * The packet types that the daemon sends. Every packet starts with an rf_ctl_head that holds
 * the type.
 */
enum rf_ctl_kind {
	RF_CTL_DONE = 1,
	RF_CTL_ROW_AREA = 3,
	RF_CTL_ROW_VOLUME = 4,
	RF_CTL_ROW_NODE = 5,
	RF_CTL_EVENT = 6,
	RF_CTL_ROW_DATA = 7,
	RF_CTL_ROW_WORK = 8,
	RF_CTL_ROW_METRIC = 9,
	RF_CTL_ROW_CHANGE = 10,
	RF_CTL_ROW_DEVICE = 14,
	RF_CTL_ROW_POOL = 16,
	RF_CTL_ROW_HOST = 17,
	RF_CTL_ROW_HOLDER = 18,
	RF_CTL_ROW_RESULT = 19,
	RF_CTL_ROW_VALUES = 20,
	RF_CTL_ROW_OBSTACLES = 21,
	RF_CTL_ROW_ORDERS = 22,
};

struct rf_ctl_head {
	__u32 magic;
	__u16 version;
	__u16 kind;
};

struct rf_ctl_done {
	struct rf_ctl_head h;
	/* Result of the request, as an RF_EXIT_* exit code for the tool. */
	__u32 code;
	/* Number of rows that the daemon sent in this reply before this final packet. */
	__u32 rows;
	char text[RF_CTL_TEXT_BYTES]; /* Message for the user; may be empty. */
};

#define RF_CTL_WATCHDOG_OFF 0   /* No watchdog is configured. */
#define RF_CTL_WATCHDOG_ARMED 1 /* The daemon pets the watchdog. */
/* The daemon pets a software watchdog, which is only a timer in this host's kernel. */
#define RF_CTL_WATCHDOG_SOFT 2
#define RF_CTL_WATCHDOG_NONE 3 /* A watchdog is configured but unavailable. */
/* The daemon has stopped petting the watchdog, so the host will be reset. */
#define RF_CTL_WATCHDOG_FIRING 4

/* The reasons for rejecting a received datagram. */
enum rf_reject {
	/*
	 * The datagram is too short to hold the protocol header, or exceeds the maximum size.
	 */
	RF_REJECT_SHORT = 0,
	RF_REJECT_MAGIC = 1,
	RF_REJECT_AREA = 2,   /* The datagram names an unknown quorum area or node. */
	RF_REJECT_KEY = 3,    /* This host has no cluster key with the datagram's key ID. */
	RF_REJECT_SEAL = 4,   /* The datagram failed authentication with the cluster key. */
	RF_REJECT_REPLAY = 5, /* The datagram's counter was already received or is too old. */
	/*
	 * The datagram comes from a different daemon run (incarnation) than the one in the
	 * sender's slot on the quorum disks.
	 */
	RF_REJECT_LIFE = 6,
	/*
	 * The datagram is authentic but malformed, because of a bug or a different protocol
	 * version.
	 */
	RF_REJECT_FORM = 7,
	RF_REJECT_COUNT = 8,
};

/* The AREA row, which describes this node as a member of a quorum area. */
struct rf_ctl_member {
	struct rf_ctl_head h;
	char cluster[RF_NAME_BYTES];
	__u8 reserved1[16];
	__u8 area_uuid[RF_UUID_BYTES];
	__u64 incarnation;
	__u8 reserved2[8];
	__u32 node;
	__u8 reserved3[12];
	__u32 heartbeat_ms;
	__u8 reserved4[4];
	__u32 lease_ms;
	__u8 reserved5[16];
	__u32 inflight_ms;
	__u8 reserved6[224];
};

/*
 * The configured timings are too short for the latencies that this daemon measures. This flag
 * is not written to disk.
 */
#define RF_CTL_HEALTH_MISFIT 0x80000000u
/*
 * This node's heartbeat writes to the quorum disks have stalled. Only local clients see this
 * flag, because the node cannot write it to the disks.
 */
#define RF_CTL_HEALTH_STILL 0x40000000u
/*
 * This node repeatedly wins an election but fails to start working as leader. Either its fence
 * fails, or the administrator's recovery script that runs at each takeover (the reconcile hook)
 * fails.
 */
#define RF_CTL_HEALTH_FRUITLESS 0x20000000u
/*
 * A helper process of the daemon has exited and is unavailable until ringfenced is restarted.
 */
#define RF_CTL_HEALTH_HELPER 0x10000000u
/*
 * This node cannot use the fence of a volume. The daemon's status reply for that volume
 * describes the reason in a text field (`weakest`).
 */
#define RF_CTL_HEALTH_FENCE 0x08000000u
/*
 * Some nodes do not receive this node's multicast datagrams, so it has fallen back to unicast.
 */
#define RF_CTL_HEALTH_UNHEARD 0x04000000u
/* Another node encrypts its datagrams with a cluster key that this node does not have. */
#define RF_CTL_HEALTH_KEY 0x02000000u
/* A volume is set up so that its fence cannot guarantee to reject stale writes. */
#define RF_CTL_HEALTH_UNSAFE 0x01000000u
/* A quorum disk or a data device is used through one path of a multipath device. */
#define RF_CTL_HEALTH_SINGLE_PATH 0x00800000u
/* A quorum disk or a data device has lost one of its paths. */
#define RF_CTL_HEALTH_PATH_LOST 0x00400000u
/* The daemon has started and is waiting for its quorum disks to appear. */
#define RF_CTL_HEALTH_NO_STORAGE 0x00200000u
/* The network setup of this host does not match the configuration. */
#define RF_CTL_HEALTH_LOCAL_NETWORK 0x00100000u
/* Network heartbeats to or from a running node are lost. */
#define RF_CTL_HEALTH_NO_NETWORK 0x00080000u
/* Another program has overwritten the quorum area on a disk. */
#define RF_CTL_HEALTH_OVERWRITTEN 0x00040000u
/* The writes of a running node do not appear on this node's quorum disks. */
#define RF_CTL_HEALTH_NOT_SHARED 0x00020000u
/* The node has a fault for which no other flag exists. */
#define RF_CTL_HEALTH_FAULT 0x00010000u

/*
 * The role of this node on a volume. The values are in the order in which a leadership passes
 * through them.
 */
enum rf_role {
	RF_ROLE_JOINING = 0,
	RF_ROLE_FOLLOWER = 1,
	RF_ROLE_CANDIDATE = 2, /* The node is collecting prevotes. */
	RF_ROLE_CLAIMING = 3,  /* The node is running a Disk Paxos ballot for the next epoch. */
	/* The node owns the epoch and is fencing the previous leaders. */
	RF_ROLE_EXCLUDING = 4,
	/*
	 * The node has won the election and is enabling its writes. It announces this on the
	 * quorum disks, obtains its first lease, and then asks its fence for write access.
	 */
	RF_ROLE_OPENING = 5,
	RF_ROLE_LOADING = 6, /* The node is reading the committed state. */
	RF_ROLE_RECONCILING = 7,
	RF_ROLE_ACTIVE = 8,
	/*
	 * The node is giving up the leadership and has closed its gate. It drains the writes,
	 * stops the services and marks the epoch as released.
	 */
	RF_ROLE_CLOSING = 9,
	/*
	 * The node has halted because of a stop request, or because another host uses the same
	 * node ID.
	 */
	RF_ROLE_STOPPED = 10,
	RF_ROLE_LAST = 10,
};

/* The VOLUME row, which describes the leadership of a volume or this host's lease in a pool. */
struct rf_ctl_lease {
	struct rf_ctl_head h;
	char name[RF_NAME_BYTES];
	__u64 epoch; /* Highest epoch known to this node. */
	__u64 owner_incarnation;
	__u8 reserved1[8];
	/* Remaining lease time, negative after the deadline; 0 if this node renews no lease. */
	__s64 lease_left_ms;
	__u8 reserved2[8];
	/* On the active leader, how long writes may stay in flight after the lease has expired.
	 */
	__u64 grace_ms;
	__u32 area;   /* Position of the volume's area among the AREA rows. */
	__u32 volume; /* Number of the volume in its area. */
	__u32 owner;  /* ID of the node that owns the epoch; 0 = none. */
	__u32 cause;  /* Cause of the last leader change (RF_CAUSE_*). */
	__u8 reserved3[4];
	__u32 can; /* Capabilities of the volume's fencer (RF_FENCE_CAN_*). */
	__u8 role; /* This node's role on the volume (enum rf_role). */
	__u8 reserved4[2];
	__u8 has_leader;
	__u8 reserved5[8];
	char owner_host[RF_HOST_BYTES];
	char driver[16]; /* Name of the fence in effect. */
	__u8 reserved6[220];
};

/*
 * The daemon splits the application data that a leader has saved into packets of this size, and
 * sends them in order. The last packet may be shorter.
 */
#define RF_CTL_DATA_BYTES 4096u
struct rf_ctl_data {
	struct rf_ctl_head h;
	__u32 offset, length;
	__u8 bytes[RF_CTL_DATA_BYTES];
};

struct rf_ctl_work {
	struct rf_ctl_head h;
	/* Epoch and wall-clock time at which the work item was most recently begun. */
	__u64 epoch, unix_ns;
	__u32 node, times;
	char id[RF_WORK_ID_BYTES];
	char text[RF_WORK_TEXT_BYTES];
};

/* The NODE row, which shows whether this host has contact with a node. */
struct rf_ctl_peer {
	struct rf_ctl_head h;
	__u8 reserved1[80];
	__u32 area, node;
	/* State of the node's slot (RF_SLOT_*); 0 = never read, 1 = unreadable. */
	__u32 state;
	__u8 reserved2[4];
	__s64 net_age_ms; /* Time since the node's last network heartbeat; -1 = never. */
	__u8 reserved3[24];
};

/*
 * Carries a part of the status as a sequence of whole entries. The packet ends after the last
 * entry. An entry consists of a name with its NUL, a 16-bit length, and a value of that length.
 * The length RF_CTL_BEGINS_OBJECT has no value. It begins an object of the named kind, to which
 * the following entries belong. daemon/lib/status/status_keys.def lists the names and types.
 * A null value is not sent, and a client ignores names that it does not know.
 */
#define RF_CTL_VALUES_BYTES 4096u
#define RF_CTL_BEGINS_OBJECT 0xffffu
struct rf_ctl_values {
	struct rf_ctl_head h;
	__u32 length; /* Number of bytes in `entries`. */
	char entries[RF_CTL_VALUES_BYTES];
};

struct rf_ctl_obstacles {
	struct rf_ctl_head h;
	__u64 obstacles; /* A bit for each obstacle of `node`, or of all standbys if that is 0.
			  */
	__u32 node;      /* The node that was checked or chosen; 0 = none was found. */
	__u32 reserved;
};

/*
 * Gives the path or NBD URI that programs on this host must use to access one data device of a
 * volume. It reflects the configuration that the daemon has loaded.
 */
/* With `missing-devices`, this bit in `at` marks a device that is unreachable or not fenced. */
#define RF_CTL_DEVICE_MISSING 0x10000u

struct rf_ctl_device {
	struct rf_ctl_head h;
	/*
	 * Where stale writes to this device are blocked (one RF_FENCE_AT_* bit); 0 means that
	 * they are not blocked (fence = expiry).
	 */
	__u32 at;
	char path[256]; /* URI of the NBD server, or path of a block device. */
};

struct rf_ctl_pool {
	struct rf_ctl_head h;
	char name[RF_NAME_BYTES];
	__u8 uuid[RF_UUID_BYTES];
	char fence[16];
	__u64 epoch; /* Epoch of this host's lease; 0 = the lease is not active. */
	__u32 node, nodes;
};

struct rf_ctl_host {
	struct rf_ctl_head h;
	char name[RF_HOST_BYTES];
	__u64 epoch; /* Highest known epoch of the host's lease. */
	__u32 node, is_alive;
};

struct rf_ctl_holder {
	struct rf_ctl_head h;
	char name[RF_LOCK_NAME_BYTES];
	char host[RF_HOST_BYTES];
	__u64 epoch; /* Epoch of the holder's host lease. */
	__u32 node, mode;
	__u32 flags, pid; /* RF_CTL_LOCK_*, and the process ID of a local holder or 0. */
};

struct rf_ctl_result {
	struct rf_ctl_head h;
	__u32 error;  /* 0, or a positive errno as documented in ringfence.h. */
	__u32 cursor; /* If this is not 0, a further HOLDERS request continues the list. */
};

struct rf_ctl_metric {
	struct rf_ctl_head h;
	__u32 metric; /* ID of the metric (enum rf_metric). */
	__u32 node;   /* ID of the peer node, for per-peer metrics. */
	__s64 value;  /* Value of a counter or gauge. */
	/* Sum of a histogram's samples. The buckets that follow are not cumulative. */
	__u64 sum_ns;
	__u64 bucket[RF_METRIC_BOUNDS + 1];
	__u8 area[RF_UUID_BYTES];
	char volume[RF_NAME_BYTES];
	char label[RF_METRIC_LABEL_BYTES], label2[RF_METRIC_LABEL_BYTES];
};

struct rf_ctl_change {
	struct rf_ctl_head h;
	/* 1 if the change was applied, 0 if it requires a restart of the daemon. */
	__u32 applied;
	/* Section and key in the configuration file, such as "[log] level". */
	char key[RF_NAME_BYTES + 40];
	char from[256], to[256];
};

struct rf_ctl_event {
	struct rf_ctl_head h;
	__u64 sequence; /* Number of the event. Each daemon process counts from 1. */
	__u64 unix_ns;
	__u64 epoch, prev_epoch;
	/* In an RF_CTL_EV_BEGIN event, the current lease deadline on the boot clock. */
	__u64 deadline_ns;
	/*
	 * In an RF_CTL_EV_BEGIN event, the ID of this daemon run (incarnation). The client
	 * needs it to build an NBD export name.
	 */
	__u64 incarnation;
	/* Number of events dropped for this client since the previous event. */
	__u32 lost;
	__u32 node; /* ID of the leader that the event concerns; 0 = none. */
	__u32 prev_node;
	__u32 cause;          /* Cause of the leader change (RF_CAUSE_*). */
	__u8 event;           /* Type of the event (enum rf_ctl_what). */
	__u8 role, prev_role; /* New and previous role of this node. */
	__u8 zero;
	char volume[RF_NAME_BYTES];
	char text[RF_CTL_TEXT_BYTES]; /* The event, formatted as a log line. */
};

enum rf_ctl_what {
	RF_CTL_EV_DECISION = 1, /* The protocol core logged a decision, which is in `text`. */
	RF_CTL_EV_ROLE = 2,     /* This node's role on the volume has changed. */
	RF_CTL_EV_LEADER = 3,   /* The volume has a different leader, or no leader. */
	/*
	 * This node is the active leader, so a client that registered with RF_CTL_RUN may start
	 * its work.
	 */
	RF_CTL_EV_BEGIN = 4,
	/*
	 * The leadership ends, so a client that registered with RF_CTL_RUN must stop its work.
	 * With the role RF_ROLE_ACTIVE, the gate stays open until the client has stopped, or
	 * until `deadline_ns`. With RF_ROLE_CLOSING, the gate is already closed. A client can
	 * receive both events.
	 */
	RF_CTL_EV_END = 5,
	/* The orders for a service of the volume have changed (supervision.h). */
	RF_CTL_EV_ORDERS = 6,
};

/* Exit codes of the command-line tool. The daemon also returns them in rf_ctl_done.code. */
#define RF_EXIT_YES 0
#define RF_EXIT_NO 1
#define RF_EXIT_BAD_VALUE 2
#define RF_EXIT_USAGE 64
#define RF_EXIT_BAD_DATA 65
#define RF_EXIT_UNREACHABLE 69
#define RF_EXIT_IO 74
#define RF_EXIT_AGAIN 75
#define RF_EXIT_PERMISSION 77
#define RF_EXIT_CONFIG 78
#define RF_EXIT_NO_SUCH 105
#define RF_EXIT_UNSAFE 107
#define RF_EXIT_LEASE_LOST 110
#define RF_EXIT_CANNOT_TELL 112
/* `ringfence status` printed its full report, but a volume has no leader. */
#define RF_EXIT_NOBODY_LEADS 113
#define RF_EXIT_TIMED_OUT 124

static_assert(sizeof(struct rf_ctl_request) == 88, "request");
static_assert(sizeof(struct rf_ctl_done) == 16 + RF_CTL_TEXT_BYTES, "done");
static_assert(sizeof(struct rf_ctl_member) == 392, "member");
static_assert(sizeof(struct rf_ctl_lease) == 456, "lease");
static_assert(sizeof(struct rf_ctl_peer) == 136, "peer");
static_assert(sizeof(struct rf_ctl_event) == 344, "event");
static_assert(sizeof(struct rf_ctl_data) == 4112, "data");
static_assert(sizeof(struct rf_ctl_work) == 168, "work");

#endif
