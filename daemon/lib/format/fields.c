/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lists every field of every record in ringfence/format.h. The fields of each kind must cover
 * the record without gaps, which tests/e2e/disk-dump.sh checks.
 */
#include "fields.h"
#include "codec.h"

#define SIZE(type, member) sizeof(((struct type *)0)->member)
/*
 * F() describes a field that also exists in the decoded structure. N() describes a field that
 * exists only on disk.
 */
#define F(record, member, in, as, name, kind) \
	{name,                                \
	 RF_FIELD_##kind,                     \
	 offsetof(struct record, member),     \
	 SIZE(record, member),                \
	 offsetof(struct in, as),             \
	 SIZE(in, as)}
#define N(record, member, name, kind) \
	{name, RF_FIELD_##kind, offsetof(struct record, member), SIZE(record, member), 0, 0}

const struct rf_field rf_field_header[] = {
#define H(member, name, kind) N(rf_disk_header, member, name, kind)
	H(magic, "magic", HEX),
	H(version, "version", UINT),
	H(kind, "kind", KIND),
	H(cluster, "cluster", UUID),
	H(area, "area", UUID),
	H(index, "index", UINT),
	H(volume, "volume", UINT),
	H(seq, "sequence", U64),
	H(part, "part", UINT),
	H(zero, "header_zero", ZERO),
	{0},
};

static const struct rf_field superblock_fields[] = {
#define S(member, kind) F(rf_disk_superblock, member, rf_super, member, #member, kind)
#define ID(member) F(rf_disk_superblock, member, rf_super, id.member, #member, UINT)
#define MS(member) F(rf_disk_superblock, member, rf_super, timing.member, #member, UINT)
	S(cluster_name, TEXT),
	S(device_id, TEXT),
	S(compat, HEX),
	S(ro_compat, HEX),
	S(incompat, HEX),
	S(area_offset_bytes, U64),
	S(area_strides, U64),
	F(rf_disk_superblock, created_unix_s, rf_super, created_unix_s, "created", UNIX_S),
	ID(stride_bytes),
	S(sector_bytes, UINT),
	ID(nodes),
	S(volumes, UINT),
	S(history, UINT),
	S(state_strides, UINT),
	S(disk_index, UINT),
	S(disk_count, UINT),
	S(place, PLACE),
	S(quorum, QUORUM),
	MS(heartbeat_ms),
	MS(suspect_ms),
	MS(lease_ms),
	MS(grace_ms),
	MS(hold_ms),
	MS(isolation_ms),
	MS(slot_timeout_ms),
	MS(inflight_ms),
	MS(epsilon_ppm),
	S(voters, NODES),
	S(origin, UUID),
	S(predecessor, UUID),
	S(data_offset_bytes, U64),
	S(data_bytes, U64),
	S(changes, UINT),
	S(lock_buckets, UINT),
	N(rf_disk_superblock, reserved, "reserved", RESERVED),
	{0},
};

static const struct rf_field slot_fields[] = {
#define L(member, kind) F(rf_disk_slot, member, rf_slot, member, #member, kind)
#define G(n, member)                                                                         \
	F(rf_disk_slot, grants[n].member, rf_slot, grants[n].member, "grant" #n "_" #member, \
	  UINT)
#define GRANT(n)                                                                              \
	F(rf_disk_slot, grants[n].epoch, rf_slot, grants[n].epoch, "grant" #n "_epoch", U64), \
		G(n, round), G(n, volume), G(n, candidate),                                   \
		N(rf_disk_slot, grants[n].zero, "grant" #n "_zero", ZERO)
#define FENCED(n) F(rf_disk_slot, fenced[n], rf_slot, fenced.plane[n], "fenced_" #n, VOLUMES)
	L(incarnation, HEX),
	L(generation, U64),
	L(boot_id, UUID),
	L(host, TEXT),
	L(state, SLOT_STATE),
	L(health, HEALTH),
	F(rf_disk_slot, unix_ns, rf_slot, unix_ns, "written", UNIX_NS),
	L(gate_open, VOLUMES),
	L(leads, VOLUMES),
	L(hears, NODES),
	L(write_us, UINT),
	L(read_us, UINT),
	L(worst_us, UINT),
	L(priority, UINT),
	L(order_seq, U64),
	L(want_epoch, U64),
	L(want_round, UINT),
	L(want_volume, UINT),
	N(rf_disk_slot, zero, "zero", ZERO),
	GRANT(0),
	GRANT(1),
	GRANT(2),
	GRANT(3),
	GRANT(4),
	GRANT(5),
	FENCED(0),
	FENCED(1),
	FENCED(2),
	L(damaged, UINT),
	L(held_s, UINT),
	L(restart_ms, UINT),
	L(asked, HEX),
	L(answer, UINT),
	L(change, HEX),
	L(heard_age, UINT),
	N(rf_disk_slot, reserved, "reserved", RESERVED),
	{0},
};

static const struct rf_field mailbox_fields[] = {
#define M(member, kind) F(rf_disk_mailbox, member, rf_mailbox, member, #member, kind)
	M(order, ORDER),
	M(from, UINT),
	M(incarnation, HEX),
	F(rf_disk_mailbox, unix_ns, rf_mailbox, unix_ns, "written", UNIX_NS),
#define W(member, name, kind) \
	F(rf_disk_mailbox, maintenance_##member, rf_mailbox, maintenance.member, name, kind)
	W(seq, "maintenance_seq", U64),
	W(unix_ns, "maintenance_since", UNIX_NS),
	W(ms, "maintenance_ms", UINT),
	W(reason, "maintenance_reason", TEXT),
	M(confirmed_off, UINT),
	N(rf_disk_mailbox, reserved, "reserved", RESERVED),
	{0},
};

static const struct rf_field volume_fields[] = {
#define V(member, kind) F(rf_disk_volume, member, rf_volume_desc, member, #member, kind)
	V(name, TEXT),
	V(device_id, TEXT),
	V(uuid, UUID),
	V(data_offset_bytes, U64),
	V(data_bytes, U64),
	V(former_name, TEXT),
	N(rf_disk_volume, reserved, "reserved", RESERVED),
	{0},
};

static const struct rf_field epoch_fields[] = {
#define E(member, kind) F(rf_disk_epoch, member, rf_epoch, member, #member, kind)
	E(epoch, U64),
	E(incarnation, HEX),
	E(owner, UINT),
	E(state, EPOCH_STATE),
	F(rf_disk_epoch, unix_ns, rf_epoch, unix_ns, "written", UNIX_NS),
	E(drained, UINT),
	N(rf_disk_epoch, reserved, "reserved", RESERVED),
	{0},
};

static const struct rf_field ballot_fields[] = {
#define B(member, kind) F(rf_disk_ballot, member, rf_ballot, member, #member, kind)
	B(instance, COUNT),
	B(mbal, COUNT),
	B(bal, U64),
	B(value_incarnation, HEX),
	B(value_node, UINT),
	N(rf_disk_ballot, zero, "zero", ZERO),
	N(rf_disk_ballot, successor, "successor", RESERVED),
#define FENCE(member, kind) F(rf_disk_ballot, member, rf_ballot, fence.member, #member, kind)
	FENCE(server, HEX),
	FENCE(device_digest, HEX),
	FENCE(name_types, HEX),
	FENCE(device_count, UINT),
	B(opened_epoch, U64),
#define NUMBERS(member, as, kind) \
	F(rf_disk_ballot, member, rf_ballot, numbers.as, #member, kind)
	NUMBERS(numbers_epoch, epoch, U64),
	NUMBERS(numbering, numbering, UINT),
	NUMBERS(tag_types, tag_types, HEX),
	NUMBERS(device_tags, tag, TAGS),
	N(rf_disk_ballot, reserved, "reserved", RESERVED),
	{0},
};

static const struct rf_field state_fields[] = {
#define T(member, kind) F(rf_disk_state, member, rf_state, member, #member, kind)
	T(epoch, U64),
	F(rf_disk_state, version, rf_state, version, "state_version", U64),
	T(length_bytes, UINT),
	T(payload_crc, HEX),
	T(annex_bytes, UINT),
	T(annex_crc, HEX),
	T(has_annex, UINT),
	T(annex, ANNEX),
	{0},
};

static const struct rf_field history_fields[] = {
#define Y(member, kind) F(rf_disk_history, member, rf_history, member, #member, kind)
	Y(epoch, U64),
	Y(incarnation, HEX),
	Y(owner, UINT),
	Y(cause, CAUSE),
	F(rf_disk_history, start_unix_ns, rf_history, start_unix_ns, "start", UNIX_NS),
	F(rf_disk_history, end_unix_ns, rf_history, end_unix_ns, "end", UNIX_NS),
	Y(end_cause, CAUSE),
	Y(prev_owner, UINT),
	Y(prev_epoch, U64),
	Y(suspect_us, UINT),
	Y(prevote_us, UINT),
	Y(claim_us, UINT),
	Y(exclude_us, UINT),
	Y(open_us, UINT),
	Y(reconcile_us, UINT),
	Y(excluded_by, WAYS),
	Y(host, TEXT),
	Y(end_reason, CAUSE),
	N(rf_disk_history, reserved, "reserved", RESERVED),
	{0},
};

const struct rf_field rf_field_crc = {"crc32c", RF_FIELD_HEX, RF_CRC_OFFSET, 4, 0, 0};

const struct rf_field *rf_fields(enum rf_kind kind)
{
	static const struct rf_field *const tables[] = {
		[RF_KIND_SUPERBLOCK] = superblock_fields, [RF_KIND_SLOT] = slot_fields,
		[RF_KIND_MAILBOX] = mailbox_fields,       [RF_KIND_VOLUME] = volume_fields,
		[RF_KIND_EPOCH] = epoch_fields,           [RF_KIND_BALLOT] = ballot_fields,
		[RF_KIND_STATE] = state_fields,           [RF_KIND_HISTORY] = history_fields,
	};

	return tables[kind];
}
