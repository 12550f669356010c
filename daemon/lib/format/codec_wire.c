/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Encodes and decodes the plaintext of network messages.
 *
 * Each message has exactly one valid encoding, so a decoded message encodes to the same bytes.
 * The decoder therefore checks sizes, padding and every enum, and checks IDs against the limits
 * of the area.
 */
#include "codec_bytes.h"
#include "fields.h"

#define SIZE(type, member) sizeof(((struct type *)0)->member)
#define PAIR(kind, in, as, member, type)          \
	{#member,                                 \
	 RF_FIELD_##type,                         \
	 offsetof(struct rf_wire_##kind, member), \
	 SIZE(rf_wire_##kind, member),            \
	 offsetof(struct in, as),                 \
	 SIZE(in, as)}
#define W(kind, member) PAIR(kind, rf_msg, kind.member, member, UINT)
#define ZERO(kind)                              \
	{"zero",                                \
	 RF_FIELD_ZERO,                         \
	 offsetof(struct rf_wire_##kind, zero), \
	 SIZE(rf_wire_##kind, zero),            \
	 0,                                     \
	 0}

static const struct rf_field heartbeat_fields[] = {
	W(heartbeat, slot_seq),
	W(heartbeat, clock_ns),
	W(heartbeat, echo_ns),
	W(heartbeat, echo_held_us),
	W(heartbeat, echo),
	W(heartbeat, part),
	W(heartbeat, parts),
	W(heartbeat, health),
	W(heartbeat, priority),
	PAIR(heartbeat, rf_msg, heartbeat.hears, hears, NODES),
	{0},
};

static const struct rf_field entry_fields[] = {
	PAIR(entry, rf_msg_entry, epoch, epoch, UINT),
	PAIR(entry, rf_msg_entry, volume, volume, UINT),
	PAIR(entry, rf_msg_entry, role, role, UINT),
	ZERO(entry),
	{0},
};

static const struct rf_field prevote_fields[] = {
	W(prevote, epoch), W(prevote, round),    W(prevote, volume),
	W(prevote, hears), W(prevote, priority), {0},
};

static const struct rf_field vote_fields[] = {
	W(vote, epoch),     W(vote, known),   W(vote, round), W(vote, volume),
	W(vote, candidate), W(vote, granted), ZERO(vote),     {0},
};

static const struct rf_field closed_fields[] = {
	W(closed, epoch),
	W(closed, volume),
	ZERO(closed),
	{0},
};

static const struct rf_field released_fields[] = {
	W(released, epoch),
	W(released, volume),
	W(released, to),
	{0},
};

static const struct rf_field lock_query_fields[] = {
	W(lock_query, bucket),
	W(lock_query, node),
	W(lock_query, rewrite),
	{0},
};

static const struct {
	const struct rf_field *fields;
	size_t bytes;
} kinds[RF_WIRE_KIND_LAST + 1] = {
	[RF_WIRE_HEARTBEAT] = {heartbeat_fields, sizeof(struct rf_wire_heartbeat)},
	[RF_WIRE_PREVOTE] = {prevote_fields, sizeof(struct rf_wire_prevote)},
	[RF_WIRE_VOTE] = {vote_fields, sizeof(struct rf_wire_vote)},
	[RF_WIRE_CLOSED] = {closed_fields, sizeof(struct rf_wire_closed)},
	[RF_WIRE_RELEASED] = {released_fields, sizeof(struct rf_wire_released)},
	[RF_WIRE_LOCK_QUERY] = {lock_query_fields, sizeof(struct rf_wire_lock_query)},
};

static bool are_entries_valid(const struct rf_msg *m, uint32_t volumes)
{
	for (uint32_t i = 0; i < m->heartbeat.count; i++) {
		const struct rf_msg_entry *e = &m->heartbeat.entries[i];

		if (e->volume >= volumes ||
		    (e->role != RF_WIRE_ROLE_CLAIMED && e->role != RF_WIRE_ROLE_LEADER))
			return false;
	}
	return true;
}

static bool is_message_valid(const struct rf_msg *m, uint32_t nodes, uint32_t volumes)
{
	switch ((enum rf_wire_kind)m->kind) {
	case RF_WIRE_HEARTBEAT:
		return m->heartbeat.part < m->heartbeat.parts && m->heartbeat.echo <= nodes &&
		       is_bitmap_valid(m->heartbeat.hears, nodes, RF_NODES_MAX) &&
		       are_entries_valid(m, volumes);
	case RF_WIRE_PREVOTE:
		return m->prevote.volume < volumes && m->prevote.hears <= nodes;
	case RF_WIRE_VOTE:
		return m->vote.volume < volumes && m->vote.candidate >= 1 &&
		       m->vote.candidate <= nodes && m->vote.granted <= 1;
	case RF_WIRE_CLOSED:
		return m->closed.volume < volumes;
	case RF_WIRE_RELEASED:
		return m->released.volume < volumes && m->released.to <= nodes;
	case RF_WIRE_LOCK_QUERY:
		return m->lock_query.bucket < RF_LOCK_BUCKETS_MAX && m->lock_query.node >= 1 &&
		       m->lock_query.node <= nodes && m->lock_query.rewrite <= 1;
	}
	return false;
}

size_t rf_msg_encode(void *out, const struct rf_msg *in)
{
	struct rf_wire_heartbeat *w = out;
	uint8_t count = in->kind == RF_WIRE_HEARTBEAT ? in->heartbeat.count : 0;

	rf_assert(in->kind >= 1 && in->kind <= RF_WIRE_KIND_LAST);
	rf_assert(count <= RF_HEARTBEAT_ENTRIES);
	rf_assert(is_message_valid(in, RF_NODES_MAX, RF_VOLUMES_MAX));
	memset(out, 0, kinds[in->kind].bytes + count * sizeof(w->entries[0]));
	w->m.kind = in->kind;
	w->m.count = count;
	rf_fields_encode(kinds[in->kind].fields, out, in);
	for (uint32_t i = 0; i < count; i++)
		rf_fields_encode(entry_fields, &w->entries[i], &in->heartbeat.entries[i]);
	return kinds[in->kind].bytes + count * sizeof(w->entries[0]);
}

int rf_msg_decode(const void *data, size_t len, uint32_t nodes, uint32_t volumes,
		  struct rf_msg *out)
{
	const struct rf_wire_heartbeat *w = data;
	struct rf_msg m;
	bool is_valid;

	rf_assert(nodes <= RF_NODES_MAX && volumes <= RF_VOLUMES_MAX);
	if (len < sizeof(w->m) || rf_get16(w->m.zero) || !w->m.kind ||
	    w->m.kind > RF_WIRE_KIND_LAST ||
	    w->m.count > (w->m.kind == RF_WIRE_HEARTBEAT ? RF_HEARTBEAT_ENTRIES : 0) ||
	    len != kinds[w->m.kind].bytes + w->m.count * sizeof(w->entries[0]))
		return -1;
	memset(&m, 0, sizeof(m));
	m.kind = w->m.kind;
	is_valid = rf_fields_decode(kinds[m.kind].fields, data, &m);
	for (uint32_t i = 0; i < w->m.count; i++)
		is_valid &=
			rf_fields_decode(entry_fields, &w->entries[i], &m.heartbeat.entries[i]);
	if (m.kind == RF_WIRE_HEARTBEAT)
		m.heartbeat.count = w->m.count;
	if (!is_valid || !is_message_valid(&m, nodes, volumes))
		return -1;
	*out = m;
	return 0;
}
