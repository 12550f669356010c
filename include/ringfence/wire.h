/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Defines the UDP datagrams that the nodes of a quorum area exchange by multicast or unicast.
 *
 * Datagrams are only hints (rule HINT). They influence failure detection and elections, but
 * never determine which node may write.
 *
 *   [ rf_wire_envelope | ciphertext of one message | 16-byte tag ]
 *
 * The message is encrypted with XChaCha20-Poly1305 (IETF) under the cluster key that key_id
 * selects. The whole envelope is additional authenticated data. The 24-byte nonce consists of
 * the incarnation, the counter and the salt. It never repeats, because the incarnation is
 * random and the counter only increases. The random salt covers a virtual machine that is
 * restored from a memory snapshot and repeats its counters.
 *
 * A receiver authenticates a datagram before it trusts any field. It then checks that the area
 * is known, that the sender is another node of that area, and that the counter is new for this
 * incarnation (a window of 64). The core also compares the incarnation with the sender's slot
 * on disk, so that even a newly started node rejects replays from an earlier incarnation.
 *
 * The daemon prepares an exit message, which its host sends after the daemon has exited. The
 * exit message is a heartbeat without entries. With RF_HEALTH_DIED, it lets other nodes take
 * over without waiting for the suspect timeout. With RF_HEALTH_RESTARTING, it asks them to wait
 * echo_held_us for the restarted daemon.
 *
 * A message is an rf_wire_message header followed by the body for its kind. All integers are
 * little-endian. A receiver rejects a datagram whose size does not match its kind and count.
 */
#ifndef RINGFENCE_WIRE_H
#define RINGFENCE_WIRE_H

#include <linux/types.h>

#include "annex.h"
#include "limits.h"

#define RF_WIRE_MAGIC 0x31574652u /* On the wire, the magic number reads "RFW1". */
#define RF_WIRE_TAG_BYTES 16u
#define RF_WIRE_PORT_DEFAULT 7411u
#define RF_WIRE_GROUP4_DEFAULT "239.255.74.11"
#define RF_WIRE_GROUP6_DEFAULT "ff05::7411"

struct rf_wire_envelope {
	__le32 magic;
	__le16 sender; /* Node ID of the sender. */
	__u8 key_id;
	__u8 zero;
	__u8 area[RF_UUID_BYTES];
	/*
	 * The random ID of the sender's daemon run (incarnation), which is also bytes 0 to 7 of
	 * the encryption nonce.
	 */
	__le64 incarnation;
	/*
	 * The sender's datagram counter, which is also bytes 8 to 15 of the encryption nonce.
	 */
	__le64 counter;
	/*
	 * A random value that forms bytes 16 to 23 of the nonce with which the datagram is
	 * encrypted.
	 */
	__le64 salt;
} __attribute__((packed));

enum rf_wire_kind {
	RF_WIRE_HEARTBEAT = 1, /* The sender is alive and lists the volumes that it leads. */
	/*
	 * The sender of the datagram asks the other nodes for permission to start a leader
	 * election for a volume.
	 */
	RF_WIRE_PREVOTE = 2,
	/* The datagram grants or refuses a candidate's request to start a leader election. */
	RF_WIRE_VOTE = 3,
	/*
	 * The sender has seen that another node claimed a newer epoch. It has closed its write
	 * gate and drained its writes.
	 */
	RF_WIRE_CLOSED = 4,
	/* The sender has released its epoch and may name the next leader. */
	RF_WIRE_RELEASED = 5,
	/* In a pool, the sender needs a lock that the receiver may hold. */
	RF_WIRE_LOCK_QUERY = 6,
	RF_WIRE_KIND_LAST = 6,
};

struct rf_wire_message {
	__u8 kind;  /* Type of the message (enum rf_wire_kind). */
	__u8 count; /* Number of volume entries in a heartbeat; 0 in other messages. */
	__le16 zero;
} __attribute__((packed));

/* A heartbeat entry gives the sender's role on a volume as one of these values. */
/* The heartbeat's sender has won the volume's election, but its writes are not enabled. */
#define RF_WIRE_ROLE_CLAIMED 1u
/* The heartbeat's sender has won the volume's election and possibly has write access. */
#define RF_WIRE_ROLE_LEADER 2u

struct rf_wire_entry {
	__le64 epoch;
	__le16 volume;
	__u8 role;
	__u8 zero;
} __attribute__((packed));

struct rf_wire_heartbeat {
	struct rf_wire_message m;
	/*
	 * Highest sequence number of the sender's slot that is durable on a majority of the
	 * disks.
	 */
	__le64 slot_seq;
	/*
	 * The sender's timestamp, plus an offset that differs for each daemon run. Other nodes
	 * send this value back in their heartbeats, which proves that those heartbeats are
	 * recent.
	 */
	__le64 clock_ns;
	/*
	 * Each heartbeat returns the latest timestamp (clock_ns) that its sender received from
	 * one other node. This field holds that timestamp, and the field `echo` holds that
	 * node's ID.
	 */
	__le64 echo_ns;
	/*
	 * Time from the arrival of another node's timestamp (echo_ns) until this heartbeat,
	 * which returns the timestamp, was sent.
	 */
	__le32 echo_held_us;
	__le16 echo; /* ID of the node whose clock is echoed; 0 = no echo. */
	/*
	 * A heartbeat with many volumes is split into several datagrams. `part` is the index of
	 * this datagram, and `parts` is their number.
	 */
	__u8 part, parts;
	__le32 health; /* RF_HEALTH_* flags of the sender. */
	__le32 priority;
	/* Bit i-1 is set if the sender receives heartbeats from node i. */
	__u8 hears[RF_NODES_MAX / 8];
	/*
	 * One entry for each volume that this heartbeat reports. The message header (m.count)
	 * gives the number of entries.
	 */
	struct rf_wire_entry entries[];
} __attribute__((packed));

struct rf_wire_prevote {
	struct rf_wire_message m;
	__le64 epoch; /* The epoch that the candidate wants to claim. */
	__le32 round; /* Number of the candidate's attempt, which the vote echoes. */
	__le16 volume;
	/* Number of nodes from which the candidate receives heartbeats, including itself. */
	__le16 hears;
	__le32 priority;
} __attribute__((packed));

struct rf_wire_vote {
	struct rf_wire_message m;
	__le64 epoch; /* The epoch from the prevote request. */
	__le64 known; /* Highest epoch that the voter knows. */
	__le32 round;
	__le16 volume;
	__le16 candidate;
	__u8 granted; /* 1 if the voter grants the prevote, otherwise 0. */
	__u8 zero[3];
} __attribute__((packed));

struct rf_wire_closed {
	struct rf_wire_message m;
	/*
	 * The new leader's epoch. The sender confirms that it has seen this epoch and has
	 * stopped writing (rule ACKNOWLEDGED).
	 */
	__le64 epoch;
	__le16 volume;
	__le16 zero;
} __attribute__((packed));

struct rf_wire_released {
	struct rf_wire_message m;
	__le64 epoch; /* The epoch that the sender has released. */
	__le16 volume;
	__le16 to;
} __attribute__((packed));

struct rf_wire_lock_query {
	struct rf_wire_message m;
	__le16 bucket;
	__u8 node;    /* The node that should reply with a heartbeat. */
	__u8 rewrite; /* 1 if that node's lock record of the bucket is unreadable. */
} __attribute__((packed));

/*
 * A status report describes the sender's condition for `count` consecutive volumes. It serves
 * only status and metrics, so it is not one of the protocol's messages (enum rf_wire_kind).
 * A receiver ignores unknown flags and any bytes after the details.
 */
#define RF_WIRE_REPORT 0x80u
#define RF_WIRE_REPORT_VOLUMES 24u
#define RF_WIRE_FAULT_BYTES 24u

#define RF_WIRE_FAULT_SEVERE 0x1u /* The fault prevents service or a safe takeover. */
#define RF_WIRE_ACTIVE 0x2u       /* The sender is the active leader. */
#define RF_WIRE_SERVICE_DOWN 0x4u /* The sender leads, but a service is not running. */
#define RF_WIRE_STOPPING 0x8u     /* The sender stops its services for `ringfence move`. */
#define RF_WIRE_STARTING 0x10u    /* The services have not run yet in this epoch. */
#define RF_WIRE_USES_EXT4 0x20u   /* A service of the sender has mounted ext4. */
#define RF_WIRE_USES_XFS 0x40u    /* A service of the sender has mounted XFS. */
#define RF_WIRE_PLANNED 0x80u     /* The sender gives the volume up on request, or just did. */

struct rf_wire_condition {
	/*
	 * Name of the most serious fault, or "". A receiver can show a name that is new to it.
	 */
	char fault[RF_WIRE_FAULT_BYTES];
	/* Why the sender cannot take over (daemon/lib/format/obstacle.def); 0 = it can. */
	__u8 obstacle;
	__u8 flags;
	__u8 fence;         /* The fence in effect (RF_FENCED_*). */
	__u8 services;      /* Number of services that are installed for the volume. */
	__le16 join_left_s; /* Remaining wait of a joining sender; 0 = none or unknown. */
	/* The paths of all data devices, followed by those of all quorum disks. */
	struct {
		__le16 working, total;
		__u8 has_one_path_map; /* 1 if a multipath map contains only one path. */
	} __attribute__((packed)) paths[2];
} __attribute__((packed));

struct rf_wire_report {
	__u8 kind; /* Always RF_WIRE_REPORT. */
	__u8 count;
	__le16 first;    /* Number of the first volume. */
	__le32 host_sum; /* CRC-32C of the sender's host name, which its slot contains. */
	struct rf_wire_condition volume[RF_WIRE_REPORT_VOLUMES];
} __attribute__((packed));

/* Describes the services of one volume on the sender of a report. */
struct rf_wire_services {
	__le16 names;    /* Checksum of the names of the services; 0 = none or unknown. */
	__le16 reserved; /* Must be 0, because release 0.4.0 compares any other value. */
	/*
	 * The node whose failure began the current epoch, and its obstacle; 0 = none is known.
	 */
	__u8 failed_node, failed_obstacle;
} __attribute__((packed));

/*
 * These details follow the last condition of a report, with one element of `volume` for each
 * condition.
 */
struct rf_wire_report_details {
	char interface[16]; /* The interface of the sender's services or heartbeats, or "". */
	struct rf_wire_services volume[RF_WIRE_REPORT_VOLUMES];
} __attribute__((packed));

/*
 * Describes one service. It follows the details of a report without conditions, so that earlier
 * releases ignore it. A leader reports each of its services, and a standby only its findings.
 * ringfence/supervision.h defines the values, and struct rf_service_view describes the fields.
 */
struct rf_wire_service {
	char name[RF_NAME_BYTES];
	__le16 volume;
	__u8 finding;
	char finding_text[320];
	__le64 epoch; /* If it is 0, the sender does not lead, and the remaining fields are 0.
		       */
	__le64 serial, links, since_unix_ns;
	__le64 outage_ns; /* The duration of the current outage; 0 = none. */
	__le32 definition;
	__u8 state, problem, wanted, is_planned, files;
	__le32 digest[16];
	char user[33], text[320];
} __attribute__((packed));

/*
 * A presence message answers the heartbeats of hosts that have the cluster key but use other
 * quorum disks (rule ONE_AREA). It is valid in every area. A node with many volumes sends
 * several such messages. A receiver ignores any bytes after the last name.
 */
#define RF_WIRE_PRESENCE 0x81u
#define RF_WIRE_PRESENCE_ECHOES 16u
#define RF_WIRE_PRESENCE_NAMES 128u
#define RF_WIRE_DEVICE_BYTES 64u

struct rf_wire_presence {
	__u8 kind;   /* Always RF_WIRE_PRESENCE. */
	__u8 count;  /* Number of elements in name_sum. */
	__u8 yields; /* 1 if the sender grants nothing, because it started later. */
	__u8 zero[5];
	__le64 clock_ns; /* The same clock as in a heartbeat. */
	/* Time since a host first claimed an epoch on the sender's disks; 0 = none has. */
	__le64 age_ns;
	__u8 origin[RF_UUID_BYTES]; /* UUID of the sender's area before any change. */
	char host[RF_HOST_BYTES];
	char device[RF_WIRE_DEVICE_BYTES]; /* The end of the path of the first quorum disk. */
	/* Recent clocks of the receivers, which prove that the message is not a replay. */
	__le64 echo_ns[RF_WIRE_PRESENCE_ECHOES];
	/*
	 * CRC-32C of "CLUSTER/NAME" for each volume or pool that the sender uses in the area.
	 */
	__le32 name_sum[RF_WIRE_PRESENCE_NAMES];
} __attribute__((packed));

/*
 * A move message asks the owner of an epoch to hand its volume over, or answers that request.
 * The sender repeats its request until a reply has another code than RF_EXIT_TIMED_OUT.
 */
#define RF_WIRE_MOVE 0x82u

struct rf_wire_move {
	__u8 kind; /* Always RF_WIRE_MOVE. */
	__u8 is_reply;
	__u8 receiver;    /* ID of the node for which the message is meant. */
	__u8 next_leader; /* ID of the target of the handover. */
	__le16 volume;
	__u8 code; /* In a reply, this field and `text` hold the result of RF_CTL_MOVE. */
	__u8 zero;
	__le64 epoch;
	__le64 echo_ns; /* In a request, the clock in the receiver's last heartbeat. */
	char text[200];
} __attribute__((packed));

/* This message passes RF_CTL_SERVICE to the owner of an epoch, or carries its reply. */
#define RF_WIRE_SERVICE_REQUEST 0x84u

struct rf_wire_service_request {
	__u8 kind; /* Always RF_WIRE_SERVICE_REQUEST. */
	__u8 is_reply;
	__u8 receiver; /* ID of the node for which the message is meant. */
	__u8 code;     /* In a reply, this field and `text` hold the result. */
	__le16 volume;
	__le16 zero;
	__le64 epoch;
	__le64 echo_ns; /* In a request, the clock in the receiver's last heartbeat. */
	struct rf_service_request request;
	char text[200];
} __attribute__((packed));

/*
 * The size of the largest IP packet that a node sends: a full status report with the IPv6 and
 * UDP headers. Receivers accept more (RF_MESSAGE_BYTES).
 */
#define RF_WIRE_PACKET_BYTES                                                          \
	(40u + 8u + sizeof(struct rf_wire_envelope) + sizeof(struct rf_wire_report) + \
	 sizeof(struct rf_wire_report_details) + RF_WIRE_TAG_BYTES)

static_assert(RF_WIRE_PACKET_BYTES <= 1280, "A packet must fit the minimum MTU of RFC 8200");
static_assert(sizeof(struct rf_wire_condition) == 40, "condition");
static_assert(sizeof(struct rf_wire_report) <= RF_MESSAGE_BYTES, "report");
static_assert(sizeof(struct rf_wire_presence) <= sizeof(struct rf_wire_report), "presence");
static_assert(sizeof(struct rf_wire_service) == 853, "service");
static_assert(sizeof(struct rf_wire_move) == 224, "move");
static_assert(sizeof(struct rf_wire_service_request) == 530, "service request");
static_assert(sizeof(struct rf_wire_envelope) == 48, "envelope");
static_assert(sizeof(struct rf_wire_entry) == 12, "entry");
static_assert(sizeof(struct rf_wire_heartbeat) == 60, "heartbeat");
static_assert(sizeof(struct rf_wire_prevote) == 24, "prevote");
static_assert(sizeof(struct rf_wire_vote) == 32, "vote");
static_assert(sizeof(struct rf_wire_closed) == 16, "closed");
static_assert(sizeof(struct rf_wire_released) == 16, "released");
static_assert(sizeof(struct rf_wire_heartbeat) +
			      RF_HEARTBEAT_ENTRIES * sizeof(struct rf_wire_entry) <=
		      sizeof(struct rf_wire_report),
	      "A heartbeat must fit in RF_WIRE_PACKET_BYTES");
static_assert(sizeof(struct rf_wire_envelope) + RF_MESSAGE_BYTES + RF_WIRE_TAG_BYTES <=
		      RF_DATAGRAM_BYTES,
	      "A message must fit in one datagram");

#endif
