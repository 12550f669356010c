/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Encodes and decodes disk records and network messages, and computes the offsets of records.
 * These functions perform no I/O.
 *
 * An encoder asserts that its input is valid, zeroes the record first and always succeeds.
 *
 * A decoder treats its input as untrusted. It checks the record header (claim.h) and every
 * count, enum and state code. On success, it fills in *out and returns RF_RECORD_OK for a
 * record, or 0 for a message. On failure, *out stays unchanged.
 */
#ifndef RF_DAEMON_LIB_FORMAT_CODEC_H
#define RF_DAEMON_LIB_FORMAT_CODEC_H

#include <stddef.h>
#include <stdint.h>

#include "ringfence/claim.h"
#include "ringfence/format.h"
#include "ringfence/wire.h"

/* The following structures are the decoded forms of the records in ringfence/format.h. */

struct rf_timing {
	uint32_t heartbeat_ms, suspect_ms, lease_ms, grace_ms;
	uint32_t hold_ms, isolation_ms, slot_timeout_ms, inflight_ms;
	uint32_t epsilon_ppm;
};

struct rf_super {
	/*
	 * The UUIDs of the cluster and the quorum area, the number of nodes, and the distance
	 * in bytes between two on-disk records (the stride).
	 */
	struct rf_area_id id;
	char cluster_name[RF_NAME_BYTES];
	char device_id[RF_DEVICE_ID_BYTES];
	uint64_t seq, compat, ro_compat, incompat;
	uint64_t area_offset_bytes, area_strides, created_unix_s;
	uint32_t sector_bytes;
	uint32_t volumes, history, state_strides, lock_buckets;
	uint8_t disk_index, disk_count, place, quorum;
	struct rf_timing timing;
	uint8_t voters[RF_NODES_MAX / 8];
	uint8_t origin[RF_UUID_BYTES], predecessor[RF_UUID_BYTES];
	uint64_t data_offset_bytes, data_bytes, changes;
};

/*
 * Returns the UUID of the original quorum area that `ringfence format` created. This UUID stays
 * the same when `ringfence change` migrates to a new area, so NBD export names, gate devices
 * and each host's state files use it.
 */
static inline const uint8_t *rf_super_origin(const struct rf_super *s)
{
	return s->incompat & RF_INCOMPAT_CHANGED ? s->origin : s->id.area;
}

struct rf_grant {
	uint64_t epoch;
	uint32_t round;
	uint16_t volume;
	uint8_t candidate;
};

/* Stores the fence type (RF_FENCED_*) of each volume. */
struct rf_fence_kinds {
	uint8_t plane[RF_FENCED_BITS][RF_VOLUMES_MAX / 8];
};
uint32_t rf_fence_kinds_get(const struct rf_fence_kinds *fenced, uint32_t volume);
void rf_fence_kinds_set(struct rf_fence_kinds *fenced, uint32_t volume, uint32_t kind);

struct rf_slot {
	uint64_t seq, incarnation, generation, unix_ns, order_seq;
	uint8_t boot_id[RF_UUID_BYTES];
	char host[RF_HOST_BYTES];
	uint32_t state, health, priority;
	uint32_t write_us, read_us, worst_us;
	uint8_t gate_open[RF_VOLUMES_MAX / 8];
	uint8_t leads[RF_VOLUMES_MAX / 8];
	uint8_t hears[RF_NODES_MAX / 8];
	uint64_t want_epoch;
	uint32_t want_round;
	uint16_t want_volume;
	struct rf_grant grants[RF_SLOT_GRANTS];
	struct rf_fence_kinds fenced;
	/*
	 * Identifies a volume that has an unreadable election record. The value is the volume
	 * number plus 1, or 0 if there is no such volume.
	 */
	uint16_t damaged;
	/*
	 * Maximum time in seconds for which this host's kernel may delay a write that has
	 * already passed the gate device. 0 means that the delay is within the grace period of
	 * the quorum area.
	 */
	uint16_t held_s;
	uint32_t restart_ms;
	uint64_t asked;
	uint8_t answer, change, heard_age;
};

struct rf_maintenance {
	uint64_t seq, unix_ns;
	uint32_t ms;
	char reason[RF_REASON_BYTES];
};

/*
 * Returns the remaining time of maintenance mode according to this host's wall clock. The
 * result is at most the requested duration, even if this clock is slow.
 *
 * Returns 0 if the start time is more than that duration in the future. Otherwise a host with a
 * wrong clock would enter maintenance mode again at every daemon start.
 */
static inline uint64_t rf_maintenance_left_ns(const struct rf_maintenance *m, uint64_t unix_ns)
{
	uint64_t all_ns = m->ms * UINT64_C(1000000);

	if (unix_ns < m->unix_ns)
		return m->unix_ns - unix_ns < all_ns ? all_ns : 0;
	return unix_ns - m->unix_ns < all_ns ? all_ns - (unix_ns - m->unix_ns) : 0;
}

struct rf_mailbox {
	uint64_t seq, incarnation, unix_ns;
	uint32_t order, from;
	struct rf_maintenance maintenance;
	uint32_t confirmed_off;
};

struct rf_volume_desc {
	uint64_t seq, data_offset_bytes, data_bytes;
	char name[RF_NAME_BYTES];
	char device_id[RF_DEVICE_ID_BYTES];
	uint8_t uuid[RF_UUID_BYTES];
	char former_name[RF_NAME_BYTES];
};

struct rf_epoch {
	uint64_t seq, epoch, incarnation, unix_ns;
	uint32_t owner, state, drained;
};

/*
 * Identifies the NBD server that a node writes through and the data devices that it writes to,
 * so that other nodes can check whether they use the same ones. struct rf_disk_ballot describes
 * the fields.
 */
struct rf_fence_identity {
	uint64_t server, device_digest;
	uint32_t name_types, device_count;
};

/* Binds the numbers of a volume's data devices to LUNs. See struct rf_disk_ballot. */
struct rf_device_numbers {
	uint64_t epoch;
	uint32_t numbering, tag_types;
	uint8_t tag[RF_DEVICES_MAX][RF_DEVICE_TAG_BYTES];
};

struct rf_ballot {
	uint64_t seq, instance, mbal, bal, value_incarnation;
	uint32_t value_node;
	struct rf_fence_identity fence;
	uint64_t opened_epoch;
	struct rf_device_numbers numbers;
};

struct rf_state {
	uint64_t seq, epoch, version;
	uint32_t length_bytes, payload_crc, annex_bytes, annex_crc, has_annex;
	uint8_t annex[RF_ANNEX_HEAD_BYTES];
};

struct rf_history {
	uint64_t seq, epoch, incarnation, start_unix_ns, end_unix_ns, prev_epoch;
	uint32_t owner, prev_owner, cause, end_cause, end_reason, excluded_by;
	uint32_t suspect_us, prevote_us, claim_us, exclude_us, open_us, reconcile_us;
	char host[RF_HOST_BYTES];
};

static inline bool rf_cause_is_health(uint32_t cause)
{
	return cause == RF_CAUSE_UNHEALTHY || cause == RF_CAUSE_START_FAILED;
}

/*
 * Holds a decoded record of any kind. Every member except the superblock starts with its
 * sequence number.
 */
union rf_decoded_record {
	uint64_t seq;
	struct rf_super super;
	struct rf_slot slot;
	struct rf_mailbox mailbox;
	struct rf_volume_desc volume;
	struct rf_epoch epoch;
	struct rf_ballot ballot;
	struct rf_state state;
	struct rf_history history;
};

/*
 * Identifies one record within a quorum area. The members match the fields of the same name in
 * the record's header.
 */
struct rf_record_id {
	uint16_t kind;
	uint32_t volume, index, part;
};

/*
 * These functions encode and decode any record except a superblock. `decoded` is the structure
 * for the record's kind, and `bytes` is its size.
 */
void rf_record_encode(void *record, const struct rf_area_id *id, struct rf_record_id at,
		      const void *decoded);
enum rf_record_verdict rf_record_decode(const void *record, const struct rf_area_id *id,
					struct rf_record_id at, void *decoded, size_t bytes);

void rf_super_encode(void *record, const struct rf_super *in, uint32_t part);
/*
 * Decodes a superblock and checks every field. The cluster and area UUIDs are taken from the
 * record, because the caller does not know them yet.
 */
enum rf_record_verdict rf_super_decode(const void *record, struct rf_super *out);

/*
 * Defines type-safe encode and decode functions for one kind of record, so that passing the
 * structure of another kind is a compile error.
 */
#define RF_CODEC(name, type, place, ...)                                                       \
	static inline void rf_##name##_encode(void *record, const struct rf_area_id *id,       \
					      __VA_ARGS__, const struct type *in)              \
	{                                                                                      \
		rf_record_encode(record, id, (struct rf_record_id)place, in);                  \
	}                                                                                      \
	static inline enum rf_record_verdict rf_##name##_decode(const void *record,            \
								const struct rf_area_id *id,   \
								__VA_ARGS__, struct type *out) \
	{                                                                                      \
		return rf_record_decode(record, id, (struct rf_record_id)place, out,           \
					sizeof(*out));                                         \
	}
#define RF_AT(...) {__VA_ARGS__}

RF_CODEC(slot, rf_slot, RF_AT(RF_KIND_SLOT, 0, node, 0), uint32_t node)
RF_CODEC(mailbox, rf_mailbox, RF_AT(RF_KIND_MAILBOX, 0, node, 0), uint32_t node)
RF_CODEC(volume, rf_volume_desc, RF_AT(RF_KIND_VOLUME, volume, 0, 0), uint32_t volume)
RF_CODEC(epoch, rf_epoch, RF_AT(RF_KIND_EPOCH, volume, 0, 0), uint32_t volume)
RF_CODEC(ballot, rf_ballot, RF_AT(RF_KIND_BALLOT, volume, node, 0), uint32_t volume,
	 uint32_t node)
/*
 * rf_state_encode() and rf_state_decode() handle only the fixed-size part of a state record.
 * state_half.h handles the data that follows it on disk.
 */
RF_CODEC(state, rf_state, RF_AT(RF_KIND_STATE, volume, node, half), uint32_t volume,
	 uint32_t node, uint32_t half)
/*
 * The leadership history of a volume is a ring buffer on disk. The entry for an epoch is at
 * index (epoch modulo ring size). An unused entry has epoch 0.
 */
RF_CODEC(history, rf_history, RF_AT(RF_KIND_HISTORY, volume, index, 0), uint32_t volume,
	 uint32_t index)

/* The rf_geo_*() functions return sizes, or byte offsets from the start of the area. */

uint64_t rf_geo_slot(const struct rf_super *s, uint32_t node);
uint64_t rf_geo_mailbox(const struct rf_super *s, uint32_t node);
uint64_t rf_geo_volume(const struct rf_super *s, uint32_t volume);
/*
 * Returns the byte offset of a volume's election records (its claim region). The first of these
 * records is the epoch sector.
 */
uint64_t rf_geo_region(const struct rf_super *s, uint32_t volume);
uint64_t rf_geo_ballot(const struct rf_super *s, uint32_t volume, uint32_t node);
uint64_t rf_geo_history(const struct rf_super *s, uint32_t volume, uint32_t index);
uint64_t rf_geo_state(const struct rf_super *s, uint32_t volume, uint32_t node, uint32_t half);
/* The lock records of all nodes for one bucket are adjacent, so one read returns them. */
uint64_t rf_geo_locks(const struct rf_super *s, uint32_t bucket, uint32_t node);
uint64_t rf_geo_backup_super(const struct rf_super *s);
/*
 * Returns the size of the whole quorum area, including the backup superblock. The unit is the
 * stride, which is the distance between two records.
 */
uint64_t rf_geo_strides(const struct rf_super *s);
uint64_t rf_geo_region_bytes(const struct rf_super *s);
/*
 * Returns an epoch that is safe to use after a Paxos ballot record was lost. The result is
 * higher than any epoch that the lost record could have contained. `seen` is the highest epoch
 * in the remaining records.
 */
uint64_t rf_epoch_after_loss(uint64_t seen, uint64_t unix_ns);
/*
 * After the loss of a Paxos ballot record, rf_epoch_after_loss() derives a new epoch from the
 * wall clock. Returns true if the caller should wait first, because that epoch is not yet
 * safely above `seen` (the highest known epoch) but soon will be.
 */
bool rf_epoch_must_wait_for_clock(uint64_t seen, uint64_t unix_ns);
/*
 * Returns the size in bytes of the disk range that holds the heartbeat records (slots) and
 * request records (mailboxes) of all nodes.
 */
uint64_t rf_geo_slots_bytes(const struct rf_super *s);
/*
 * Returns the size in bytes of one buffer for a leader's committed state. Each node has two
 * such buffers (halves) on disk per volume, and writes them alternately.
 */
uint64_t rf_geo_half_bytes(const struct rf_super *s);
/* Returns the maximum size in bytes of the data in a state record. */
uint32_t rf_geo_payload_bytes(const struct rf_super *s);

/*
 * The following structures are decoded network messages. The network layer encrypts and
 * authenticates them.
 */

struct rf_msg_entry {
	uint64_t epoch;
	uint16_t volume;
	uint8_t role; /* The sender's role on the volume (RF_WIRE_ROLE_*). */
};

struct rf_msg {
	uint8_t kind; /* Type of the message (enum rf_wire_kind). */
	union {
		struct {
			uint64_t slot_seq, clock_ns, echo_ns;
			uint32_t echo_held_us, health, priority;
			uint16_t echo;
			uint8_t part, parts, count;
			uint8_t hears[RF_NODES_MAX / 8];
			struct rf_msg_entry entries[RF_HEARTBEAT_ENTRIES];
		} heartbeat;
		struct {
			uint64_t epoch;
			uint32_t round, priority;
			uint16_t volume, hears;
		} prevote;
		struct {
			uint64_t epoch, known;
			uint32_t round;
			uint16_t volume, candidate;
			/* The value is 1 if the vote is granted, and otherwise 0. */
			uint8_t granted;
		} vote;
		struct {
			uint64_t epoch;
			uint16_t volume;
		} closed;
		struct {
			uint64_t epoch;
			uint16_t volume, to;
		} released;
		struct {
			uint16_t bucket;
			uint8_t node, rewrite;
		} lock_query;
	};
};

/*
 * Encodes a message into `out`, which must hold RF_MESSAGE_BYTES. Returns the number of bytes
 * written.
 */
size_t rf_msg_encode(void *out, const struct rf_msg *in);
/*
 * Decodes a message. Returns 0, or -1 if the length, kind or any field is invalid. Node IDs and
 * volume numbers are checked against `nodes` and `volumes`.
 */
int rf_msg_decode(const void *data, size_t len, uint32_t nodes, uint32_t volumes,
		  struct rf_msg *out);

/* The following functions access bitmaps. Node i uses bit i-1, and volume v uses bit v. */

static inline bool rf_bit_get(const uint8_t *map, uint32_t bit)
{
	return map[bit / 8] >> (bit % 8) & 1;
}

static inline void rf_bit_set(uint8_t *map, uint32_t bit, bool on)
{
	if (on)
		map[bit / 8] |= (uint8_t)(1u << (bit % 8));
	else
		map[bit / 8] &= (uint8_t)~(1u << (bit % 8));
}

static inline uint32_t rf_bitmap_count(const uint8_t *map, uint32_t bits)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < bits; i++)
		n += rf_bit_get(map, i);
	return n;
}

#endif
