/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Defines the on-disk format of the quorum area.
 *
 * A quorum area is a set of records on a block device. It is stored at the start or end of a
 * protected volume, or on a dedicated device. With three or five quorum disks, each disk holds
 * the whole area, and an operation must succeed on a majority.
 *
 * The area is an array of strides. A stride is the larger of the logical and physical sector
 * size, and at least 4096 bytes, so that two writers never share a physical sector. Each stride
 * holds one record in its first RF_RECORD_BYTES bytes. The rest of the stride is unused, except
 * in state and lock records. Any other record is written as one logical sector.
 *
 *   stride                    record            written by
 *   0                         superblock        format; any node can rewrite it
 *   1 + 2(i-1)                slot of node i    node i only
 *   2 + 2(i-1)                mailbox of i      any host (requests to node i)
 *   D + v                     volume v          format only
 *   C + v(N+1)                epoch sector of v the owner of the epoch it names
 *   C + v(N+1) + i            ballot of i on v  node i only
 *   H + vK + (e mod K)        history of v      the owner of epoch e
 *   T + (vN + i-1)2P          state of i on v   node i only, two halves of P strides
 *   X + bN + i-1              locks of i in b   node i only; pools only
 *   E - 1                     superblock copy   format; any node can rewrite it
 *
 *   D = 1 + 2N   C = D + V   H = C + V(N+1)   T = H + VK   X = T + 2PNV
 *   E = X + BN + 1
 *
 * The superblock stores N (nodes), V (volumes), K (history entries), P and B (lock buckets).
 * The slot and the mailbox of a node are adjacent, so one read returns both. The epoch sector
 * and the ballots of a volume are also adjacent and form its "claim region". One read of that
 * region shows whether an epoch is superseded (claim.h).
 *
 * All integers are little-endian, and unused bytes are zero. A record starts with struct
 * rf_disk_header and ends with a CRC32C (Castagnoli, reflected, initial value and final XOR all
 * ones) of the preceding 508 bytes.
 *
 * A record that fails any check is unreadable, which never means empty. `ringfence format`
 * writes a valid record to every position, so a zeroed record is unreadable too. Only the
 * regular writer of an unreadable record may overwrite it.
 *
 * Each record has one writer, which increases the sequence number with every write. If the
 * copies on several disks differ, the copy with the highest sequence number is valid. An epoch
 * sector has one writer per epoch, so its copies are compared by epoch first.
 */
#ifndef RINGFENCE_FORMAT_H
#define RINGFENCE_FORMAT_H

#include <linux/types.h>

#include "limits.h"

#define RF_DISK_MAGIC 0x434e4652u /* On disk, the magic number reads "RFNC". */
#define RF_FORMAT_VERSION 1u
/*
 * A migration to a new quorum area freezes the old area by rewriting Paxos ballot records there
 * with this format version. Nodes treat such records as unreadable, which blocks all elections
 * and lease renewals in the old area.
 */
#define RF_SEAL_VERSION 2u
#define RF_CRC_OFFSET (RF_RECORD_BYTES - 4u)

enum rf_kind {
	RF_KIND_SUPERBLOCK = 1,
	RF_KIND_SLOT = 2,
	RF_KIND_MAILBOX = 3,
	RF_KIND_VOLUME = 4,
	RF_KIND_EPOCH = 5,
	RF_KIND_BALLOT = 6,
	RF_KIND_STATE = 7,
	RF_KIND_HISTORY = 8,
	RF_KIND_LAST = 8,
};
/* Unlike the kinds above, a lock record has a variable length (struct rf_disk_locks). */
#define RF_KIND_LOCKS 10u /* Kind 9 is the change record (notice.h). */

/*
 * The following state codes are random 32-bit values, so that a bit flip or a bad read cannot
 * open a gate or stop a node. Each code differs in at least 14 bits from every other code, from
 * all zeros and from all ones. The codec asserts this.
 */
#define RF_SLOT_FREE 0x59c3a61du /* The node left cleanly, or the slot was never used. */
/*
 * In a node's heartbeat record (slot), this state means that the node's daemon is running, or
 * that it stopped without a clean shutdown.
 */
#define RF_SLOT_JOINED 0x892f902bu
#define RF_EPOCH_NONE 0x3d95e26bu /* The volume has never had a leader. */
/* A node has won the election for this epoch and possibly has write access to the volume. */
#define RF_EPOCH_CLAIMED 0xc8764bb5u
/*
 * The leader of this epoch has completed its outstanding writes and given up the leadership, so
 * the next leader need not wait for a lease to expire.
 */
#define RF_EPOCH_RELEASED 0x96ab1c72u
#define RF_ORDER_NONE 0x6e1bd347u
/*
 * A stop request orders a node to block its writes to all volumes, acknowledge that it has done
 * so, and stop being leader.
 */
#define RF_ORDER_STOP 0xa3f82c99u

/* The superblock selects one of these quorum rules for elections. */
#define RF_QUORUM_MAJORITY 1u /* A candidate needs more than half of all voters. */
/* A candidate needs more than half of the voters that still write disk heartbeats. */
#define RF_QUORUM_SURVIVORS 2u

/*
 * The superblock records the position of the quorum area on its device with one of these
 * values.
 */
#define RF_PLACE_START 1u /* The area is at the start of a volume, before the data. */
#define RF_PLACE_END 2u   /* The area is at the end of a volume, after the data. */
#define RF_PLACE_WHOLE 3u /* The area is on a dedicated device. */

struct rf_disk_header {
	__le32 magic;
	__le16 version;
	__le16 kind;
	__u8 cluster[RF_UUID_BYTES];
	__u8 area[RF_UUID_BYTES];
	/*
	 * ID of the node that the record belongs to. In a history entry, this is the entry's
	 * position in the history ring instead. It is 0 in superblock, volume and epoch
	 * records.
	 */
	__le32 index;
	__le32 volume; /* Volume number; 0 if the record belongs to no volume. */
	__le64 seq;
	/*
	 * Distinguishes the two copies of a superblock, or the two alternating buffers of a
	 * state record (0 or 1). It is 0 in all other records.
	 */
	__le32 part;
	__le32 zero;
} __attribute__((packed));

/*
 * The superblock holds the geometry and timings of the quorum area. Its timings take precedence
 * over the configuration files. Replacing a quorum disk increases the superblock's sequence
 * number on all current disks, so the old disk can be recognized by its lower number.
 *
 * The feature flags work as in ext4. If a program finds an unknown flag in incompat, it rejects
 * the area. An unknown flag in ro_compat allows only read access. Unknown flags in compat are
 * ignored.
 */
/*
 * The next two flags enable a safety rule in 0.4.0 and earlier, so `ringfence format` sets
 * them. Later releases apply both rules in every area.
 */
/* A host whose kernel may delay a write indefinitely must not become leader. */
#define RF_COMPAT_HELD 0x1ull
#define RF_COMPAT_STRICT 0x2ull /* A node whose fence is unsafe does not campaign. */
/* `ringfence change` created this area to replace an older area. */
#define RF_INCOMPAT_CHANGED 0x1ull
/*
 * This quorum area is obsolete because of a migration. Its change record (notice.h) gives the
 * location of the new area.
 */
#define RF_INCOMPAT_MOVED 0x2ull
/* The area is a pool. It has lock records, and volume i - 1 is the host lease of node i. */
#define RF_INCOMPAT_POOL 0x4ull
/*
 * `ringfence change` created this pool. The lock records of a node are incomplete until a
 * ballot of its host lease declares an opened epoch (rule MIGRATE_LOCKS).
 */
#define RF_INCOMPAT_POOL_CHANGED 0x8ull
#define RF_INCOMPAT_KNOWN \
	(RF_INCOMPAT_CHANGED | RF_INCOMPAT_MOVED | RF_INCOMPAT_POOL | RF_INCOMPAT_POOL_CHANGED)

struct rf_disk_superblock {
	struct rf_disk_header h;
	char cluster_name[RF_NAME_BYTES];
	/* WWID or serial number of the disk that this copy was written for; may be empty. */
	char device_id[RF_DEVICE_ID_BYTES];
	__le64 compat, ro_compat, incompat;
	__le64 area_offset_bytes; /* Offset on the device at which the quorum area starts. */
	__le64 area_strides;
	__le64 created_unix_s;
	__le32 stride_bytes;
	/* Size of a record write, which is the logical sector size at format time. */
	__le32 sector_bytes;
	__le16 nodes, volumes;
	__le16 history; /* Number of history entries per volume (K). */
	/*
	 * Size of each of the two buffers in which a node stores a volume's application state.
	 * The unit is stride_bytes, the distance between records. ringfence-format(5) calls
	 * this size P.
	 */
	__le16 state_strides;
	__u8 disk_index, disk_count;
	__u8 place;  /* Position of the area on the device (RF_PLACE_*). */
	__u8 quorum; /* Quorum rule for elections (RF_QUORUM_*). */
	__le32 heartbeat_ms, suspect_ms, lease_ms, grace_ms;
	__le32 hold_ms, isolation_ms, slot_timeout_ms, inflight_ms;
	__le32 epsilon_ppm;
	__u8 voters[RF_NODES_MAX / 8];
	/*
	 * The next five superblock fields are zero unless `ringfence change` created the area
	 * (RF_INCOMPAT_CHANGED).
	 */
	/* UUID of the original area that `ringfence format` created. */
	__u8 origin[RF_UUID_BYTES];
	__u8 predecessor[RF_UUID_BYTES];
	/*
	 * Offset and size of the data of volume 0. They are stored explicitly because, after a
	 * migration, they cannot be derived from the position of the quorum area.
	 */
	__le64 data_offset_bytes, data_bytes;
	/* Number of migrations since the original area was formatted. */
	__le32 changes;
	__le32 lock_buckets; /* Number of lock buckets (B); 0 unless the area is a pool. */
	__u8 reserved[76];
	__le32 crc;
} __attribute__((packed));

/*
 * The RF_FENCED_* values identify the fence that a host's writes to a volume pass through.
 * Other nodes need this to fence the host, because an abort at an array or NBD server stops
 * only the writes that go through it.
 */
#define RF_FENCED_BITS 3u
/*
 * The node does not serve the volume, or runs a software version that does not publish its
 * fence.
 */
#define RF_FENCED_UNKNOWN 0u
/* No fence is enforced. Programs must stop writing when the leadership ends. */
#define RF_FENCED_EXPIRY 1u
/* A device-mapper device on the host (the gate) checks each write and rejects stale ones. */
#define RF_FENCED_GATE 2u
#define RF_FENCED_RESERVATION 3u
#define RF_FENCED_RESERVATION_GATE 4u
#define RF_FENCED_TARGET 5u /* All writes pass an NBD server that checks their epoch. */
#define RF_FENCED_TARGET_GATE 6u
#define RF_FENCED_LAST 6u

/*
 * A node's permission for a candidate to start an election (a prevote). The node publishes it
 * on the quorum disks if it cannot reach the candidate over the network.
 */
struct rf_disk_grant {
	__le64 epoch;
	__le32 round;
	__le16 volume;
	/* ID of the candidate node that is permitted to start an election; 0 = unused entry. */
	__u8 candidate;
	__u8 zero;
} __attribute__((packed));

/* The slot is the record in which a node publishes its state with every disk heartbeat. */
struct rf_disk_slot {
	struct rf_disk_header h;
	__le64 incarnation;
	/* The generation number increases by one each time the node joins the quorum area. */
	__le64 generation;
	__u8 boot_id[RF_UUID_BYTES];
	char host[RF_HOST_BYTES];
	/* Whether a daemon has joined the cluster with this node ID (RF_SLOT_*). */
	__le32 state;
	__le32 health; /* RF_HEALTH_* flags of the node. */
	/* Wall-clock time of the write, for display only. */
	__le64 unix_ns;
	/* Bit v is set if this node possibly has write access to volume v. */
	__u8 gate_open[RF_VOLUMES_MAX / 8];
	/* Bit v is set if this node claims or leads volume v. */
	__u8 leads[RF_VOLUMES_MAX / 8];
	/* Bit i-1 is set if this node receives network heartbeats from node i. */
	__u8 hears[RF_NODES_MAX / 8];
	/*
	 * Latency of the last write, the last read and the slowest operation on the quorum
	 * disks.
	 */
	__le32 write_us, read_us, worst_us;
	__le32 priority;
	/* Sequence number of the last stop request that the node completed. */
	__le64 order_seq;
	/*
	 * Before an election, a candidate asks the other nodes for permission (a prevote). The
	 * want_* fields carry this request over the quorum disks to nodes that the network does
	 * not reach. There is no request if want_round is 0.
	 */
	__le64 want_epoch;
	__le32 want_round;
	__le16 want_volume;
	__le16 zero;
	struct rf_disk_grant grants[RF_SLOT_GRANTS];
	/*
	 * The fields from here to the checksum were added to the node's heartbeat record later.
	 * Older software versions write zero to them.
	 */
	/*
	 * The RF_FENCED_* value of each volume, stored as bit planes. Bit v of plane p is bit p
	 * of the value for volume v.
	 */
	__u8 fenced[RF_FENCED_BITS][RF_VOLUMES_MAX / 8];
	/*
	 * Identifies a volume that has an unreadable election record. The value is the volume
	 * number plus 1, or 0 if there is no such volume.
	 */
	__le16 damaged;
	/*
	 * Maximum in-flight time of a write below this host's gates, in seconds; 0 = within the
	 * grace period.
	 */
	__le16 held_s;
	/*
	 * If RF_HEALTH_RESTARTING is set, the maximum time for which other nodes wait for this
	 * node's daemon to restart.
	 */
	__le32 restart_ms;
	__le64 asked; /* First 8 bytes of the UUID of a proposed new quorum area. */
	__u8 answer;  /* The node's answer to the proposed area (enum rf_consent). */
	__u8 change;  /* The node's migration state (RF_CHANGE_* flags). */
	/*
	 * Every node in `hears` was last heard less than this long before the write, in units
	 * of 1/RF_HEARD_AGE_STEPS of the heartbeat interval. 0 = unknown or too long.
	 */
	__u8 heard_age;
	__u8 reserved[1];
	__le32 crc;
} __attribute__((packed));

#define RF_HEARD_AGE_STEPS 128u

#define RF_CHANGE_ABLE 0x1u /* The node's daemon supports migration to a new area. */
/*
 * A migration copied this heartbeat record (slot) from the old quorum area. Its node has not
 * written to the new area yet.
 */
#define RF_CHANGE_COPIED 0x2u
/*
 * All leases from the quorum area that was in use before the migration have expired, and no
 * write to that area is in flight. Its space is free (rule OLD_SPACE).
 */
#define RF_CHANGE_SETTLED 0x4u
/*
 * Every daemon sets this flag, because 0.4.0 sends status reports (RF_WIRE_REPORT in wire.h)
 * only while all running nodes have it. It is unrelated to migration.
 */
#define RF_CHANGE_REPORTS 0x8u
/*
 * A daemon runs in this area, which a migration created. If its incarnation began in the old
 * area, a majority of the disks holds the slot that it carried over (rule ALL_SWITCHED).
 */
#define RF_CHANGE_RUNNING 0x10u
/* The slots and timings of this area cover every old lease that has not expired. */
#define RF_CHANGE_COVERED 0x20u

/* A node's answer to a proposed migration to a new quorum area. */
enum rf_consent {
	RF_CONSENT_NONE = 0,
	RF_CONSENT_YES = 1,
	RF_CONSENT_NO_DISKS = 2,  /* The node cannot reach all disks of the new area. */
	RF_CONSENT_NO_CONFIG = 3, /* The node's configuration is invalid for the new area. */
	/*
	 * The node refuses the migration, because one of its fences cannot use the proposed new
	 * quorum area.
	 */
	RF_CONSENT_NO_FENCE = 4,
	/*
	 * The migration requires a restart of the daemon, and the daemon cannot preserve its
	 * state across that restart.
	 */
	RF_CONSENT_NO_STATE = 5,
	/*
	 * Switching to the new quorum area would take so long that the node's lease could
	 * expire.
	 */
	RF_CONSENT_NO_TIME = 6,
	RF_CONSENTS,
};

/* A node publishes the following health flags in its slot and in its heartbeat datagrams. */
#define RF_HEALTH_PAUSED 0x1u /* An administrator has paused campaigning on the node. */
#define RF_HEALTH_BARRED 0x2u /* The node's health check failed, so it does not campaign. */
#define RF_HEALTH_WRITE_FAILING 0x4u
#define RF_HEALTH_READ_FAILING 0x8u
/* A disk operation took longer than a third of the lease. */
#define RF_HEALTH_SLOW_DISK 0x10u
/*
 * The node has accepted a request, sent through the quorum disks, to stop writing and leading.
 */
#define RF_HEALTH_STOPPED 0x20u
/* The node has blocked new writes to a volume, but earlier writes did not complete in time. */
#define RF_HEALTH_UNDRAINED 0x40u
/*
 * The node found an unreadable election record on the quorum disks. The field `damaged` in its
 * heartbeat record (slot) identifies the volume.
 */
#define RF_HEALTH_DAMAGED 0x80u
/* The node detected a rollback: the quorum disks return older records than were written. */
#define RF_HEALTH_WENT_BACK 0x100u
/*
 * The node's daemon has crashed. If the flag is in the node's heartbeat record on the quorum
 * disks, it also confirms that the node's writes to all volumes are blocked.
 */
#define RF_HEALTH_DIED 0x200u
#define RF_HEALTH_NO_LINK 0x400u /* None of the node's heartbeat interfaces has a carrier. */
/* The node's daemon has exited and is expected to restart. */
#define RF_HEALTH_RESTARTING 0x800u
/* The node is in maintenance mode and does not take over volumes from other nodes. */
#define RF_HEALTH_MAINTENANCE 0x2000u
/* The network interface of a service has no link. RF_HEALTH_BARRED is then set as well. */
#define RF_HEALTH_SERVICE_LINK 0x4000u
/* This heartbeat does not renew the node's lease in a pool, because storage is unreachable. */
#define RF_HEALTH_NO_RENEWAL 0x8000u
/*
 * The node cannot use a fence or a device of one of its volumes. This is the same bit as
 * RF_CTL_HEALTH_FENCE.
 */
#define RF_HEALTH_FENCE 0x08000000u
/*
 * The node's setup violates a safety condition of one of its fences. This is the same bit as
 * RF_CTL_HEALTH_UNSAFE.
 */
#define RF_HEALTH_UNSAFE 0x01000000u

#define RF_REASON_BYTES 128u

/*
 * Each node has a mailbox record on the quorum disks, to which other hosts write requests. It
 * holds a stop request for one daemon run (incarnation) of the node, and the cluster's
 * maintenance request.
 */
struct rf_disk_mailbox {
	struct rf_disk_header h;
	__le32 order; /* Type of the request (RF_ORDER_*). */
	/* ID of the node that announces a request (rule FENCE_RACE); 0 in the request itself.
	 */
	__le32 from;
	__le64 incarnation; /* ID of the daemon run (incarnation) that must stop. */
	__le64 unix_ns;
	/*
	 * The maintenance request applies to the whole quorum area, so it is written to the
	 * mailbox record of every node.
	 */
	/*
	 * Sequence number of the request for maintenance mode; 0 = there has been none. If the
	 * records of the nodes differ, the request with the highest number applies.
	 */
	__le64 maintenance_seq;
	__le64 maintenance_unix_ns; /* Start time of the maintenance. */
	/* Duration of the maintenance; 0 = an administrator ended it. */
	__le32 maintenance_ms;
	char maintenance_reason[RF_REASON_BYTES];
	/*
	 * 1 if an administrator has confirmed that the node's host is powered off. The
	 * confirmation applies only to the daemon run (incarnation) that this record names.
	 */
	__le32 confirmed_off;
	__u8 reserved[268];
	__le32 crc;
} __attribute__((packed));

/* The volume record holds the name of a volume and the location of its data. */
struct rf_disk_volume {
	struct rf_disk_header h;
	char name[RF_NAME_BYTES];
	char device_id[RF_DEVICE_ID_BYTES];
	__u8 uuid[RF_UUID_BYTES];
	__le64 data_offset_bytes; /* Offset of the data on the volume's device. */
	/* Size of the volume's user data on its device; 0 = up to the end of the device. */
	__le64 data_bytes;
	/* Name of the volume before its last rename. Lookups by this name still succeed. */
	char former_name[RF_NAME_BYTES];
	__u8 reserved[156];
	__le32 crc;
} __attribute__((packed));

/*
 * The epoch sector is the on-disk record that holds a volume's current epoch and the node that
 * won it.
 */
struct rf_disk_epoch {
	struct rf_disk_header h;
	__le64 epoch;
	__le64 incarnation;
	__le32 owner; /* ID of the node that owns the epoch; 0 with RF_EPOCH_NONE. */
	__le32 state; /* State of the epoch (RF_EPOCH_*). */
	__le64 unix_ns;
	/* 1 if the epoch is released and no write of it or of an earlier epoch is left. */
	__le32 drained;
	__u8 reserved[408];
	__le32 crc;
} __attribute__((packed));

/*
 * A node publishes this value as its storage identity (the ballot field `server`) if its host
 * cannot see the persistent reservations of other nodes. Reservations then cannot fence between
 * this node and the others.
 */
#define RF_SERVER_SEPARATE 0xffffffffffffffffull
#define RF_DEVICE_TAG_BYTES 2

/*
 * A ballot record holds one node's Disk Paxos state for the leader election of one volume. Each
 * epoch is decided by a separate run (instance) of Paxos.
 */
struct rf_disk_ballot {
	struct rf_disk_header h;
	/* The epoch that this Paxos ballot is for; 0 = the node has never voted. */
	__le64 instance;
	/* Highest Paxos ballot number that the node has started for this epoch. */
	__le64 mbal;
	/*
	 * Paxos ballot number with which the node proposed an owner for the epoch; 0 = no
	 * proposal.
	 */
	__le64 bal;
	__le64 value_incarnation;
	__le32 value_node;
	__le32 zero;
	/*
	 * The UUID of the new quorum area, if a migration has frozen this record to block
	 * elections in the old area. Otherwise the field is zero.
	 */
	__u8 successor[RF_UUID_BYTES];
	/*
	 * The next fields identify the fence through which this node writes if it becomes
	 * leader. Older software versions leave these fields zero.
	 */
	__le64 server; /* Identity of the NBD server; 0 = none or unknown. */
	/* Digest of the names of the data devices, independent of their order. */
	__le64 device_digest;
	/*
	 * Hash of the types of identifier that this host uses for the data devices. The
	 * device_digest values of two nodes can be compared only if this hash is equal.
	 */
	__le32 name_types;
	__le32 device_count; /* Number of data devices; 0 = unknown. */
	/*
	 * The last epoch for which this node has recorded that it obtained write access as
	 * leader; 0 = none.
	 */
	__le64 opened_epoch;
	/*
	 * The next fields bind the number of each data device to a LUN (rule DEVICE_NUMBERS).
	 * Releases up to 0.5.0 leave them zero.
	 */
	__le64 numbers_epoch; /* The epoch for which they were declared; 0 = none. */
	__le32 numbering;     /* The value of the key `numbering` in the configuration. */
	__le32 tag_types;     /* Has one bit for each type and length of identifier in use. */
	/* A hash of the identifier of each device, in the order of the list; zero = unknown. */
	__u8 device_tags[RF_DEVICES_MAX][RF_DEVICE_TAG_BYTES];
	__u8 reserved[84];
	__le32 crc;
} __attribute__((packed));

/*
 * A state record holds the data that a leader has committed. For each volume, each node has two
 * buffers (halves) of P strides and writes them alternately. A buffer contains this record,
 * followed by the data at byte 512. One write stores both, and payload_crc detects a torn
 * write. The current state is in the buffer with the highest (epoch, version) among all nodes.
 */
struct rf_disk_state {
	struct rf_disk_header h;
	/*
	 * Epoch of the leader that wrote this copy of the application state; 0 = this buffer
	 * holds no state.
	 */
	__le64 epoch;
	__le64 version;
	__le32 length_bytes;
	__le32 payload_crc; /* CRC32C of the payload's length_bytes bytes. */
	__le32 annex_bytes; /* Length of the annex (ringfence/annex.h). */
	__le32 annex_crc;   /* CRC32C of the part of the annex that follows the payload. */
	__le32 has_annex;   /* 0 if a release up to 0.4.0 has written the state, otherwise 1. */
	__u8 annex[RF_ANNEX_HEAD_BYTES];
	__le32 crc;
} __attribute__((packed));

/*
 * A history entry describes one leadership. The entries of a volume form a ring that is indexed
 * by the epoch modulo the ring size.
 */
struct rf_disk_history {
	struct rf_disk_header h;
	__le64 epoch; /* Epoch of the leadership; 0 = the entry is unused. */
	__le64 incarnation;
	__le32 owner;
	__le32 cause;         /* Why the leadership began (RF_CAUSE_*). */
	__le64 start_unix_ns; /* Time at which the leader became active. */
	/* Time at which the leadership ended; 0 = the leader did not record an end. */
	__le64 end_unix_ns;
	__le32 end_cause; /* Why the leadership ended (RF_CAUSE_*). */
	__le32 prev_owner;
	__le64 prev_epoch;
	/* How long the previous leader had been silent when the campaign began. */
	__le32 suspect_us;
	__le32 prevote_us, claim_us, exclude_us, open_us, reconcile_us;
	/* Methods by which the previous leaders were fenced (RF_WAY_* bits). */
	__le32 excluded_by;
	char host[RF_HOST_BYTES];
	/*
	 * Why the leadership ended, if an impairment ended it (rule IMPAIRED); otherwise 0.
	 * `end_cause` holds the same cause if the first software version knows that cause.
	 */
	__le32 end_reason;
	__u8 reserved[292];
	__le32 crc;
} __attribute__((packed));

/* The modes of a lock in a pool, from the weakest to the strongest. */
#define RF_MODE_NONE 0u
#define RF_MODE_SHARED 1u
#define RF_MODE_EXCLUSIVE 2u

struct rf_disk_lock_entry {
	__u8 held;   /* The mode that the node holds. */
	__u8 wanted; /* The mode that the node holds or requests. It is at least `held`. */
	__u8 name_bytes;
	char name[]; /* The name has no terminator and no control characters. */
} __attribute__((packed));

/*
 * A lock record lists the locks of one node whose names hash to one bucket. The header's field
 * `volume` holds the bucket. The entries are followed by a CRC32C of all preceding bytes, and
 * the whole record has at most RF_LOCK_RECORD_BYTES. Copies are compared by epoch first.
 */
struct rf_disk_locks {
	struct rf_disk_header h;
	__le64 epoch; /* Epoch of the node's host lease; 0 = the record was never used. */
	__le32 entries_bytes;
	__u8 entries[]; /* A sequence of struct rf_disk_lock_entry. */
} __attribute__((packed));

/* A place in the queue of a lock. It affects only the order of the grants. */
struct rf_disk_lock_place {
	__le64 ticket;    /* The lowest ticket is served first. */
	__le32 name_hash; /* CRC32C of the lock's name. */
	__u8 mode;
} __attribute__((packed));

/*
 * An optional trailer follows the checksum of a lock record. It ends with a CRC32C of that
 * checksum and the trailer. Its first two fields are the witness of the node's record in the
 * partner bucket, whose number differs in bit 0.
 */
struct rf_disk_lock_trailer {
	__le64 witness_seq;   /* The partner record has at least this sequence number. */
	__le64 witness_names; /* For each of its entries, bit (CRC32C of the name) mod 64. */
	__u8 places;
	struct rf_disk_lock_place place[];
} __attribute__((packed));

/* The reasons why a leadership begins or ends. */
enum rf_cause {
	RF_CAUSE_NONE = 0,
	RF_CAUSE_FIRST = 1, /* The volume had no previous leader. */
	/* The previous leader stopped sending both network and disk heartbeats. */
	RF_CAUSE_SILENCE = 2,
	/*
	 * The previous leader gave up the leadership voluntarily and recorded this on the
	 * quorum disks.
	 */
	RF_CAUSE_RELEASED = 3,
	RF_CAUSE_HANDOVER = 4,   /* The leader handed the volume over to a specific node. */
	RF_CAUSE_RESIGNED = 5,   /* An administrator asked the leader to resign. */
	RF_CAUSE_SUPERSEDED = 6, /* The leader found a later epoch. */
	/*
	 * The leader's lease expired. The leader also failed to renew the lease during the
	 * following period in which writes wait for a late renewal (the hold time).
	 */
	RF_CAUSE_EXPIRED = 7,
	/*
	 * Another host or an administrator sent the leader a stop request through the quorum
	 * disks.
	 */
	RF_CAUSE_ORDERED = 8,
	/* The leader was on the smaller side of a network partition. */
	RF_CAUSE_ISOLATED = 9,
	/*
	 * The administrator's recovery script that runs when a node takes over a volume (the
	 * reconcile hook) failed.
	 */
	RF_CAUSE_RECONCILE = 10,
	/*
	 * The leader's fence failed to enable writes to the volume, or later blocked them
	 * without a request from the daemon.
	 */
	RF_CAUSE_GATE = 11,
	RF_CAUSE_SHUTDOWN = 12, /* The daemon shut down. */
	/*
	 * Another daemon with the same node ID is writing this node's slot on the quorum disks.
	 */
	RF_CAUSE_STOLEN = 13,
	/*
	 * The watchdog reset the host because its writes did not drain. The next daemon records
	 * this cause.
	 */
	RF_CAUSE_WATCHDOG = 14,
	/*
	 * The first software version does not know the following causes. It would treat a
	 * history entry as corrupt if the field `end_cause` held one of them. For
	 * compatibility, a history entry stores these causes in the newer field `end_reason`,
	 * and stores RF_CAUSE_HANDOVER in `end_cause`.
	 */
	/* The leader handed the volume over because a health check failed. */
	RF_CAUSE_UNHEALTHY = 15,
	/* The leader handed the volume over because its health check never passed. */
	RF_CAUSE_START_FAILED = 16,
	RF_CAUSE_LAST = 16,
};

/*
 * The RF_WAY_* bits are the methods by which a new leader establishes that another node cannot
 * write (rule EXCLUSION).
 */
/* The other node's slot on the quorum disks showed that its write gate was closed. */
#define RF_WAY_CLOSED 0x1u
/* The fenced node confirmed that it has blocked new writes and completed all earlier ones. */
#define RF_WAY_ACKNOWLEDGED 0x2u
/* The array or NBD server confirmed that the node's writes are aborted. */
#define RF_WAY_ABORTED 0x4u
/* The node's lease, the clock drift allowance and the grace period have passed. */
#define RF_WAY_EXPIRED 0x8u

#ifndef RF_STATIC_ASSERT
#define RF_STATIC_ASSERT(x) _Static_assert(x, #x)
#endif
#define RF_RECORD_ASSERT(t)                                    \
	RF_STATIC_ASSERT(sizeof(struct t) == RF_RECORD_BYTES); \
	RF_STATIC_ASSERT(__builtin_offsetof(struct t, crc) == RF_CRC_OFFSET)

RF_STATIC_ASSERT(sizeof(struct rf_disk_header) == 64);
RF_RECORD_ASSERT(rf_disk_superblock);
RF_RECORD_ASSERT(rf_disk_slot);
RF_RECORD_ASSERT(rf_disk_mailbox);
RF_RECORD_ASSERT(rf_disk_volume);
RF_RECORD_ASSERT(rf_disk_epoch);
RF_RECORD_ASSERT(rf_disk_ballot);
RF_RECORD_ASSERT(rf_disk_state);
RF_RECORD_ASSERT(rf_disk_history);

#endif
