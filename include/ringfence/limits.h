/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Defines the limits of the on-disk format and the network protocol. The actual number of nodes
 * and volumes, the stride and the timings of a quorum area are in its superblock.
 */
#ifndef RINGFENCE_LIMITS_H
#define RINGFENCE_LIMITS_H

#define RF_NODES_MAX 128u /* Node IDs range from 1 to RF_NODES_MAX. */
/* Maximum number of volumes in a quorum area. Volumes are numbered from 0. */
#define RF_VOLUMES_MAX 256u
#define RF_DISKS_MAX 5u /* A quorum area has 1, 3 or 5 disks. */
/* Maximum number of devices in a volume. Devices are numbered from 1. */
#define RF_DEVICES_MAX 128u
#define RF_AREAS_MAX 16u /* Maximum number of quorum areas that one daemon can join. */

#define RF_RECORD_BYTES 512u /* Every on-disk record fits in one logical sector. */
#define RF_STRIDE_MIN 4096u  /* Minimum distance in bytes between two on-disk records. */
#define RF_STRIDE_MAX 65536u
#define RF_STATE_PAYLOAD_MIN 4096u /* Minimum capacity of the committed state, in bytes. */
/*
 * Maximum size of one on-disk buffer for a leader's committed state. The unit is the stride,
 * which is the distance between two records.
 */
#define RF_STATE_STRIDES_MAX 64u
/* The part of a committed state's annex that is in the state record, and its largest size. */
#define RF_ANNEX_HEAD_BYTES 408u
#define RF_ANNEX_MAX 32768u

#define RF_LOCK_NAME_BYTES 128u /* Maximum size of a lock's name, including the NUL. */
#define RF_LOCK_RECORD_BYTES RF_STRIDE_MIN
#define RF_LOCK_BUCKETS_MAX 256u /* `ringfence format` gives a pool this many buckets. */
#define RF_HOST_LOCKS_MAX 4096u  /* Maximum number of locks of one host in one pool. */

/* Maximum size of a cluster or volume name, including the NUL. */
#define RF_NAME_BYTES 64u
/* Maximum size of a host name, including the NUL. Longer names are truncated. */
#define RF_HOST_BYTES 64u
/* Maximum size of a WWID or serial number, including the NUL. */
#define RF_DEVICE_ID_BYTES 128u
#define RF_UUID_BYTES 16u
#define RF_HISTORY_MIN 8u
#define RF_HISTORY_MAX 1024u
/*
 * Maximum number of election permissions (prevotes) that a node can grant through the quorum
 * disks at the same time.
 */
#define RF_SLOT_GRANTS 6u

#define RF_DATAGRAM_BYTES 1400u  /* Maximum size of an encrypted datagram. */
#define RF_MESSAGE_BYTES 1280u   /* Maximum size of a datagram's plaintext. */
#define RF_HEARTBEAT_ENTRIES 64u /* Maximum number of volumes in one heartbeat datagram. */
/* Maximum number of cluster keys that a host accepts at the same time. */
#define RF_KEYS_MAX 8u

/*
 * Maximum value of an epoch, sequence number or ballot number. A record with a larger value is
 * treated as corrupt, so that arithmetic on these values cannot overflow.
 */
#define RF_COUNT_MAX (1ull << 62)

/*
 * If a node's Paxos ballot record is lost, the next epoch must be higher than any epoch that
 * the record could have contained (rule PROMISE_LOST). The node derives that epoch from the
 * wall clock, as the number of sixteenths of a second since 2020. The epoch therefore also
 * increases after repeated losses. It fits in a reservation key until the year 3100.
 *
 * The lost record is assumed to be fewer than RF_EPOCH_NEAR epochs ahead of the remaining
 * records. It gets one epoch ahead each time that a node crashes between winning an election
 * and recording the result.
 *
 * After a recent loss, the clock may not yield a high enough epoch yet, and the node then
 * waits. If the clock is more than RF_EPOCH_SOON epochs behind, the node considers it wrong and
 * adds RF_EPOCH_JUMP to the highest known epoch instead.
 */
#define RF_EPOCH_NEAR 8u
#define RF_EPOCH_SOON (64u * 16)
#define RF_EPOCH_JUMP (1u << 16)
#define RF_EPOCH_ZERO_UNIX_S 1577836800ull

/*
 * A ballot number is (round << RF_BALLOT_NODE_BITS) | node, so two nodes never use the same
 * number.
 */
#define RF_BALLOT_NODE_BITS 8u

#if RF_NODES_MAX >= (1u << RF_BALLOT_NODE_BITS)
#error "RF_NODES_MAX must fit in the low RF_BALLOT_NODE_BITS bits of a ballot number"
#endif
#if RF_VOLUMES_MAX % 8 || RF_NODES_MAX % 8
#error "RF_VOLUMES_MAX and RF_NODES_MAX must be multiples of 8"
#endif
#if RF_MESSAGE_BYTES + 96 > RF_DATAGRAM_BYTES
#error "An encrypted message must fit in one datagram"
#endif

#endif
