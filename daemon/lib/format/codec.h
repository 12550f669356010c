/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Records and messages: bytes <-> decoded twins, and where records lie.
 *
 * Pure. Encoders zero the record first and always succeed; they assert what a
 * caller must not get wrong. Decoders believe nothing: they check the record
 * (claim.h), every count, every enum and every reserved code word, and leave
 * *out untouched unless they return RF_RECORD_OK (messages: 0).
 */
#ifndef RF_DAEMON_LIB_FORMAT_CODEC_H
#define RF_DAEMON_LIB_FORMAT_CODEC_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "ringfence/claim.h"
#include "ringfence/format.h"
#include "ringfence/wire.h"

/* ---- decoded twins of the disk records ---- */

struct rf_timing {
	uint32_t heartbeat_ms, suspect_ms, lease_ms, grace_ms;
	uint32_t hold_ms, isolation_ms, slot_timeout_ms, inflight_ms;
	uint32_t epsilon_ppm;
};

struct rf_super {
	struct rf_area_id id; /* cluster, area, nodes, stride_bytes */
	char cluster_name[RF_NAME_BYTES];
	char device_id[RF_DEVICE_ID_BYTES];
	uint64_t seq, compat, ro_compat, incompat;
	uint64_t area_offset_bytes, area_strides, created_unix_s;
	uint32_t sector_bytes;
	uint32_t volumes, history, state_strides;
	uint8_t disk_index, disk_count, place, quorum;
	struct rf_timing timing;
	uint8_t voters[RF_NODES_MAX / 8];
	uint8_t origin[RF_UUID_BYTES], predecessor[RF_UUID_BYTES];
	uint64_t data_offset_bytes, data_bytes, changes;
};

/* The id that lasts through changes: of export names, gates, and what a host remembers. */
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

/* RF_FENCED_* of each volume. */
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
	uint16_t damaged; /* 1 + volume, 0 = none */
	uint16_t held_s;  /* a write may stay below a gate, 0 = no longer than the grace */
	uint32_t restart_ms;
	uint64_t asked;
	uint8_t answer, change;
};

struct rf_maintenance {
	uint64_t seq, unix_ns;
	uint32_t ms;
	char reason[RF_REASON_BYTES];
};

/* What is left of it by this wall clock. On one that is behind it lasts no longer than was
 * asked for; one that is behind by more than that does not begin it anew at every start. */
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
	uint32_t owner, state;
};

/* Identifies an enforcement point and a list of devices; see struct rf_disk_ballot. */
struct rf_fence_identity {
	uint64_t server, device_digest;
	uint32_t name_types, device_count;
};

struct rf_ballot {
	uint64_t seq, instance, mbal, bal, value_incarnation;
	uint32_t value_node;
	struct rf_fence_identity fence;
	uint64_t opened_epoch;
};

struct rf_state {
	uint64_t seq, epoch, version;
	uint32_t length_bytes, payload_crc;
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

/* Of any kind. All but the superblock begin with their sequence. */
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

/* ---- records ---- */

/* Which record: everything of a header that is not the same in every record. */
struct rf_record_id {
	uint16_t kind;
	uint32_t volume, index, part;
};

/* Of any kind but the superblock. twin: of this kind, so many bytes. */
void rf_record_encode(void *record, const struct rf_area_id *id, struct rf_record_id at,
		      const void *decoded);
enum rf_record_verdict rf_record_decode(const void *record, const struct rf_area_id *id,
					struct rf_record_id at, void *decoded, size_t bytes);

void rf_super_encode(void *record, const struct rf_super *in, uint32_t part);
/* Superblock: identity is not known beforehand; every field is checked. */
enum rf_record_verdict rf_super_decode(const void *record, struct rf_super *out);

/* The same for one kind, so that a twin of another one does not compile. */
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
#define RF_AT(...)          \
	{                   \
		__VA_ARGS__ \
	}

RF_CODEC(slot, rf_slot, RF_AT(RF_KIND_SLOT, 0, node, 0), uint32_t node)
RF_CODEC(mailbox, rf_mailbox, RF_AT(RF_KIND_MAILBOX, 0, node, 0), uint32_t node)
RF_CODEC(volume, rf_volume_desc, RF_AT(RF_KIND_VOLUME, volume, 0, 0), uint32_t volume)
RF_CODEC(epoch, rf_epoch, RF_AT(RF_KIND_EPOCH, volume, 0, 0), uint32_t volume)
RF_CODEC(ballot, rf_ballot, RF_AT(RF_KIND_BALLOT, volume, node, 0), uint32_t volume,
	 uint32_t node)
/* The record only; rf_state_payload_is_valid() judges what stands behind it. */
RF_CODEC(state, rf_state, RF_AT(RF_KIND_STATE, volume, node, half), uint32_t volume,
	 uint32_t node, uint32_t half)
/* Index of the ring is epoch mod K; an unused entry has epoch 0 and its own index. */
RF_CODEC(history, rf_history, RF_AT(RF_KIND_HISTORY, volume, index, 0), uint32_t volume,
	 uint32_t index)

/* half: bytes of one half as read (record, then payload); s: its decoded record. */
bool rf_state_payload_is_valid(const void *half, size_t half_bytes, const struct rf_state *s);

/* ---- where records lie: byte offsets from stride 0 of the area ---- */

uint64_t rf_geo_slot(const struct rf_super *s, uint32_t node); /* mailbox follows */
uint64_t rf_geo_mailbox(const struct rf_super *s, uint32_t node);
uint64_t rf_geo_volume(const struct rf_super *s, uint32_t volume);
uint64_t rf_geo_region(const struct rf_super *s, uint32_t volume); /* epoch sector */
uint64_t rf_geo_ballot(const struct rf_super *s, uint32_t volume, uint32_t node);
uint64_t rf_geo_history(const struct rf_super *s, uint32_t volume, uint32_t index);
uint64_t rf_geo_state(const struct rf_super *s, uint32_t volume, uint32_t node, uint32_t half);
uint64_t rf_geo_backup_super(const struct rf_super *s); /* superblock copy */
uint64_t rf_geo_strides(const struct rf_super *s);      /* whole area, copy included */
uint64_t rf_geo_region_bytes(const struct rf_super *s);
/* An epoch that nobody can have seen, where the highest that is known is `seen`. */
uint64_t rf_epoch_after_loss(uint64_t seen, uint64_t unix_ns);
/* One that is the time of a moment soon, and above all that lost promises were given so far. */
bool rf_epoch_must_wait_for_clock(uint64_t seen, uint64_t unix_ns);
uint64_t rf_geo_slots_bytes(const struct rf_super *s);   /* all slots and mailboxes */
uint64_t rf_geo_half_bytes(const struct rf_super *s);    /* one half of a state */
uint32_t rf_geo_payload_bytes(const struct rf_super *s); /* largest state payload */

/* ---- messages (plain text; the seal is the network's business) ---- */

struct rf_msg_entry {
	uint64_t epoch;
	uint16_t volume;
	uint8_t role; /* RF_WIRE_ROLE_* */
};

struct rf_msg {
	uint8_t kind; /* enum rf_wire_kind */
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
			uint8_t granted; /* 0 or 1 */
		} vote;
		struct {
			uint64_t epoch;
			uint16_t volume;
		} closed;
		struct {
			uint64_t epoch;
			uint16_t volume, to;
		} released;
	};
};

/* Returns bytes written; out has room for RF_MESSAGE_BYTES. */
size_t rf_msg_encode(void *out, const struct rf_msg *in);
/* 0, or -1: not a message (wrong size for its counts, unknown kind, bad enum).
 * nodes and volumes bound every id in it. */
int rf_msg_decode(const void *data, size_t len, uint32_t nodes, uint32_t volumes,
		  struct rf_msg *out);

/* ---- little helpers for bitmaps of nodes (bit id-1) and volumes (bit v) ---- */

static inline bool rf_bit_get(const uint8_t *map, uint32_t bit)
{
	return map[bit / 8] >> (bit % 8) & 1;
}

static inline void rf_bit_set(uint8_t *map, uint32_t bit, bool on)
{
	if (on)
		map[bit / 8] |= (uint8_t)(1u << (bit % 8));
	else
		map[bit / 8] &= (uint8_t) ~(1u << (bit % 8));
}

static inline uint32_t rf_bitmap_count(const uint8_t *map, uint32_t bits)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < bits; i++)
		n += rf_bit_get(map, i);
	return n;
}

#endif
