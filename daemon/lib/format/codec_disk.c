/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Encodes and decodes all records except the superblock, using the field tables of fields.h.
 *
 * A record with a valid checksum but invalid content yields RF_RECORD_BAD_VERSION, because it
 * was not written in this format. Fields named `zero` must be zero. Fields named `reserved` are
 * not checked, so that later compatible features can use them.
 */
#include "codec_bytes.h"
#include "fields.h"
#include "utf8.h"

/*
 * The 32-bit state codes on disk must differ in many bits, so that a read error, a stuck data
 * line or a zeroed sector cannot turn one code into another (ringfence/format.h).
 */
#define WORD_DISTANCE 14
#define FAR(a, b) static_assert(__builtin_popcount((a) ^ (b)) >= WORD_DISTANCE, #a " " #b)
#define FAR_FROM_BLANK(a) \
	FAR(a, 0u);       \
	FAR(a, 0xffffffffu)

FAR_FROM_BLANK(RF_SLOT_FREE);
FAR_FROM_BLANK(RF_SLOT_JOINED);
FAR_FROM_BLANK(RF_EPOCH_NONE);
FAR_FROM_BLANK(RF_EPOCH_CLAIMED);
FAR_FROM_BLANK(RF_EPOCH_RELEASED);
FAR_FROM_BLANK(RF_ORDER_NONE);
FAR_FROM_BLANK(RF_ORDER_STOP);
FAR(RF_SLOT_FREE, RF_SLOT_JOINED);
FAR(RF_SLOT_FREE, RF_EPOCH_NONE);
FAR(RF_SLOT_FREE, RF_EPOCH_CLAIMED);
FAR(RF_SLOT_FREE, RF_EPOCH_RELEASED);
FAR(RF_SLOT_FREE, RF_ORDER_NONE);
FAR(RF_SLOT_FREE, RF_ORDER_STOP);
FAR(RF_SLOT_JOINED, RF_EPOCH_NONE);
FAR(RF_SLOT_JOINED, RF_EPOCH_CLAIMED);
FAR(RF_SLOT_JOINED, RF_EPOCH_RELEASED);
FAR(RF_SLOT_JOINED, RF_ORDER_NONE);
FAR(RF_SLOT_JOINED, RF_ORDER_STOP);
FAR(RF_EPOCH_NONE, RF_EPOCH_CLAIMED);
FAR(RF_EPOCH_NONE, RF_EPOCH_RELEASED);
FAR(RF_EPOCH_NONE, RF_ORDER_NONE);
FAR(RF_EPOCH_NONE, RF_ORDER_STOP);
FAR(RF_EPOCH_CLAIMED, RF_EPOCH_RELEASED);
FAR(RF_EPOCH_CLAIMED, RF_ORDER_NONE);
FAR(RF_EPOCH_CLAIMED, RF_ORDER_STOP);
FAR(RF_EPOCH_RELEASED, RF_ORDER_NONE);
FAR(RF_EPOCH_RELEASED, RF_ORDER_STOP);
FAR(RF_ORDER_NONE, RF_ORDER_STOP);

/* Gives access to an unaligned integer of any size in a record or a decoded structure. */
union number {
	uint64_t of8;
	uint32_t of4;
	uint16_t of2;
	uint8_t of1;
} __attribute__((packed, may_alias));

static uint64_t load_number(const union number *n, size_t bytes)
{
	return bytes == 8 ? n->of8 : bytes == 4 ? n->of4 : bytes == 2 ? n->of2 : n->of1;
}

static void store_number(union number *n, size_t bytes, uint64_t v)
{
	if (bytes == 8)
		n->of8 = v;
	else if (bytes == 4)
		n->of4 = (uint32_t)v;
	else if (bytes == 2)
		n->of2 = (uint16_t)v;
	else
		n->of1 = (uint8_t)v;
}

/*
 * Converts an integer of `bytes` bytes from host byte order to little-endian, or the reverse.
 */
static uint64_t swap_to_little_endian(uint64_t v, size_t bytes)
{
	return __BYTE_ORDER__ == __ORDER_BIG_ENDIAN__ ? __builtin_bswap64(v) >> (64 - 8 * bytes)
						      : v;
}

void rf_fields_encode(const struct rf_field *f, void *record, const void *decoded)
{
	for (; f->name; f++) {
		void *to = (char *)record + f->offset;
		const void *from = (const char *)decoded + f->decoded_offset;

		if (f->type < RF_FIELD_TEXT)
			store_number(to, f->bytes,
				     swap_to_little_endian(load_number(from, f->decoded_bytes),
							   f->bytes));
		else if (f->type == RF_FIELD_TEXT)
			put_text(to, from, f->bytes);
		else if (f->type < RF_FIELD_ZERO)
			memcpy(to, from, f->bytes);
	}
}

bool rf_fields_decode(const struct rf_field *f, const void *record, void *decoded)
{
	bool is_valid = true;

	for (; f->name; f++) {
		const void *from = (const char *)record + f->offset;
		void *to = (char *)decoded + f->decoded_offset;
		uint64_t v = 0;

		if (f->type < RF_FIELD_TEXT)
			store_number(to, f->decoded_bytes,
				     v = swap_to_little_endian(load_number(from, f->bytes),
							       f->bytes));
		else if (f->type < RF_FIELD_ZERO)
			memcpy(to, from, f->bytes);
		if (f->type == RF_FIELD_COUNT)
			is_valid &= v <= RF_COUNT_MAX;
		else if (f->type == RF_FIELD_TEXT && is_text_valid(from, f->bytes))
			rf_utf8_make_printable(to);
		else if (f->type == RF_FIELD_TEXT)
			is_valid = false;
		else if (f->type == RF_FIELD_ZERO)
			is_valid &= is_all_zero(from, f->bytes);
	}
	return is_valid;
}

static bool node_exists(const struct rf_area_id *id, uint32_t node)
{
	return node >= 1 && node <= id->nodes;
}

/*
 * Returns true if the state in a node's heartbeat record (slot) is consistent with the other
 * fields. A free slot must not report write access to any volume. A slot in use must contain
 * the ID of a daemon run (incarnation).
 */
static bool is_slot_state_valid(const struct rf_slot *s)
{
	if (s->state == RF_SLOT_FREE)
		return is_all_zero(s->gate_open, sizeof(s->gate_open));
	return s->state == RF_SLOT_JOINED && s->incarnation;
}

static bool is_slot_valid(const struct rf_slot *s, const struct rf_area_id *id)
{
	for (uint32_t i = 0; i < RF_SLOT_GRANTS; i++)
		if (s->grants[i].candidate > id->nodes || s->grants[i].volume >= RF_VOLUMES_MAX)
			return false;
	return is_slot_state_valid(s) && is_bitmap_valid(s->hears, id->nodes, RF_NODES_MAX) &&
	       s->want_volume < RF_VOLUMES_MAX;
}

static bool is_mailbox_valid(const struct rf_mailbox *m, const struct rf_area_id *id)
{
	return m->from <= id->nodes && (m->order == RF_ORDER_NONE || m->order == RF_ORDER_STOP);
}

/*
 * Returns true if a Paxos ballot record is consistent. If the record contains a proposal (bal
 * is not 0), it must name the proposed leader. The proposal's ballot number must also not
 * exceed the highest ballot number that the node has started (mbal).
 */
static bool is_ballot_valid(const struct rf_ballot *b, const struct rf_area_id *id)
{
	if (!b->instance || !b->mbal)
		return !b->instance && !b->mbal && !b->bal && !b->value_node;
	if (!b->bal)
		return b->value_node <= id->nodes;
	return b->bal <= b->mbal && node_exists(id, b->value_node) && b->value_incarnation;
}

static bool is_state_valid(const struct rf_state *s, const struct rf_area_id *id)
{
	if (!s->epoch)
		return !s->version && !s->length_bytes && !s->payload_crc && !s->annex_bytes;
	return s->annex_bytes <= RF_ANNEX_MAX &&
	       s->length_bytes <= RF_STATE_STRIDES_MAX * id->stride_bytes - RF_RECORD_BYTES;
}

static bool is_history_valid(const struct rf_history *h, const struct rf_area_id *id)
{
	if (!h->epoch)
		return !h->owner && !h->incarnation;
	return node_exists(id, h->owner) && h->incarnation && h->prev_owner <= id->nodes &&
	       h->cause <= RF_CAUSE_WATCHDOG && h->end_cause <= RF_CAUSE_WATCHDOG;
}

static bool is_record_valid(const void *record, const void *decoded,
			    const struct rf_area_id *id, enum rf_kind kind)
{
	switch (kind) {
	case RF_KIND_SLOT:
		return is_slot_valid(decoded, id);
	case RF_KIND_MAILBOX:
		return is_mailbox_valid(decoded, id);
	case RF_KIND_EPOCH:
		return rf_epoch_sane(record, id->nodes);
	case RF_KIND_BALLOT:
		return is_ballot_valid(decoded, id);
	case RF_KIND_STATE:
		return is_state_valid(decoded, id);
	case RF_KIND_HISTORY:
		return is_history_valid(decoded, id);
	default:
		return true;
	}
}

static void assert_record_id(const struct rf_area_id *id, struct rf_record_id at)
{
	bool of_node = at.kind == RF_KIND_SLOT || at.kind == RF_KIND_MAILBOX ||
		       at.kind == RF_KIND_BALLOT || at.kind == RF_KIND_STATE;

	rf_assert(id->nodes >= 1 && id->nodes <= RF_NODES_MAX);
	rf_assert(id->stride_bytes >= RF_STRIDE_MIN && id->stride_bytes <= RF_STRIDE_MAX);
	rf_assert(at.kind >= 1 && at.kind <= RF_KIND_LAST);
	rf_assert(at.volume < RF_VOLUMES_MAX);
	rf_assert(at.index <= (at.kind == RF_KIND_HISTORY ? RF_HISTORY_MAX - 1 : id->nodes));
	rf_assert(!of_node || at.index);
	rf_assert(at.part <= 1);
}

void rf_record_begin(void *record, const struct rf_area_id *id, struct rf_record_id at,
		     uint64_t seq)
{
	struct rf_disk_header *h = record;

	assert_record_id(id, at);
	memset(record, 0, RF_RECORD_BYTES);
	h->magic = put32(RF_DISK_MAGIC);
	h->version = put16(RF_FORMAT_VERSION);
	h->kind = put16(at.kind);
	memcpy(h->cluster, id->cluster, RF_UUID_BYTES);
	memcpy(h->area, id->area, RF_UUID_BYTES);
	h->index = put32(at.index);
	h->volume = put32(at.volume);
	h->seq = put64(seq);
	h->part = put32(at.part);
}

void rf_record_set_crc(void *record)
{
	__le32 crc = put32(rf_crc32c(record, RF_CRC_OFFSET));

	memcpy((char *)record + RF_CRC_OFFSET, &crc, sizeof(crc));
}

void rf_record_encode(void *record, const struct rf_area_id *id, struct rf_record_id at,
		      const void *decoded)
{
	rf_record_begin(record, id, at, *(const uint64_t *)decoded);
	rf_fields_encode(rf_fields(at.kind), record, decoded);
	rf_assert(is_record_valid(record, decoded, id, at.kind));
	rf_record_set_crc(record);
}

/*
 * Validates the header and checksum of a record. In addition to rf_record_check(), this
 * function checks that the header has the expected copy number (`part`) and that its padding is
 * zero.
 */
static enum rf_record_verdict check_record_header(const void *record,
						  const struct rf_area_id *id,
						  struct rf_record_id at)
{
	const struct rf_disk_header *h = record;
	enum rf_record_verdict verdict =
		rf_record_check(record, id, at.kind, at.volume, at.index);

	if (verdict != RF_RECORD_OK)
		return verdict;
	if (rf_get32(h->part) != at.part)
		return RF_RECORD_MISPLACED;
	return rf_get32(h->zero) ? RF_RECORD_BAD_VERSION : RF_RECORD_OK;
}

enum rf_record_verdict rf_record_decode(const void *record, const struct rf_area_id *id,
					struct rf_record_id at, void *decoded, size_t bytes)
{
	const struct rf_disk_header *h = record;
	enum rf_record_verdict verdict = check_record_header(record, id, at);
	union rf_decoded_record t;

	assert_record_id(id, at);
	if (verdict != RF_RECORD_OK)
		return verdict;
	memset(&t, 0, bytes);
	t.seq = rf_get64(h->seq);
	if (!rf_fields_decode(rf_fields(at.kind), record, &t) ||
	    !is_record_valid(record, &t, id, at.kind))
		return RF_RECORD_BAD_VERSION;
	memcpy(decoded, &t, bytes);
	return RF_RECORD_OK;
}

uint32_t rf_fence_kinds_get(const struct rf_fence_kinds *f, uint32_t volume)
{
	uint32_t kind = 0;

	rf_assert(volume < RF_VOLUMES_MAX);
	for (uint32_t p = 0; p < RF_FENCED_BITS; p++)
		kind |= (uint32_t)rf_bit_get(f->plane[p], volume) << p;
	return kind;
}

void rf_fence_kinds_set(struct rf_fence_kinds *f, uint32_t volume, uint32_t kind)
{
	rf_assert(volume < RF_VOLUMES_MAX && kind <= RF_FENCED_LAST);
	for (uint32_t p = 0; p < RF_FENCED_BITS; p++)
		rf_bit_set(f->plane[p], volume, kind >> p & 1);
}
