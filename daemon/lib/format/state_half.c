/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Packs, checks and selects the contents of state halves. See state_half.h. */
#include "state_half.h"

#include <string.h>

#include "assert.h"

static uint32_t min_bytes(size_t a, size_t b)
{
	return (uint32_t)(a < b ? a : b);
}

static uint32_t count_tail_bytes(const struct rf_state *s)
{
	return s->annex_bytes - min_bytes(s->annex_bytes, RF_ANNEX_HEAD_BYTES);
}

uint32_t rf_annex_capacity(const struct rf_super *super)
{
	return min_bytes(RF_ANNEX_HEAD_BYTES + rf_geo_payload_bytes(super), RF_ANNEX_MAX);
}

uint32_t rf_state_pack(void *half, size_t half_bytes, struct rf_state *s, const void *payload,
		       const uint8_t *annex, uint32_t annex_bytes)
{
	const uint32_t used = RF_RECORD_BYTES + s->length_bytes;
	uint8_t *tail = (uint8_t *)half + used;

	rf_assert(used <= half_bytes && annex_bytes <= RF_ANNEX_MAX);
	if (s->length_bytes)
		memcpy(tail - s->length_bytes, payload, s->length_bytes);
	s->payload_crc = rf_crc32c(tail - s->length_bytes, s->length_bytes);
	s->annex_bytes = min_bytes(annex_bytes, RF_ANNEX_HEAD_BYTES + half_bytes - used);
	/* An empty annex counts too, because it must outrank an unacknowledged one (rule
	 * RECOMMIT). */
	s->has_annex = 1;
	if (s->annex_bytes)
		memcpy(s->annex, annex, s->annex_bytes - count_tail_bytes(s));
	if (count_tail_bytes(s))
		memcpy(tail, annex + RF_ANNEX_HEAD_BYTES, count_tail_bytes(s));
	s->annex_crc = rf_crc32c(tail, count_tail_bytes(s));
	return used + count_tail_bytes(s);
}

bool rf_state_payload_is_valid(const void *half, size_t half_bytes, const struct rf_state *s)
{
	const uint8_t *payload = (const uint8_t *)half + RF_RECORD_BYTES;

	if (!s->epoch)
		return true;
	return (uint64_t)RF_RECORD_BYTES + s->length_bytes + count_tail_bytes(s) <=
		       half_bytes &&
	       rf_crc32c(payload, s->length_bytes) == s->payload_crc &&
	       rf_crc32c(payload + s->length_bytes, count_tail_bytes(s)) == s->annex_crc;
}

void rf_newest_annex_scan(struct rf_newest_annex *n, uint32_t node, const void *half,
			  const struct rf_state *s)
{
	rf_bit_set(n->readable_nodes, node - 1, true);
	if (!s->has_annex || s->epoch < n->epoch ||
	    (s->epoch == n->epoch && s->version <= n->version))
		return;
	n->epoch = s->epoch;
	n->version = s->version;
	n->bytes = s->annex_bytes;
	memcpy(n->data, s->annex, s->annex_bytes - count_tail_bytes(s));
	memcpy(n->data + RF_ANNEX_HEAD_BYTES,
	       (const uint8_t *)half + RF_RECORD_BYTES + s->length_bytes, count_tail_bytes(s));
}

/*
 * A torn write damages one half, and a request is acknowledged only after two commits. An
 * acknowledged request is therefore lost only with both halves of a node. That node's halves
 * are outdated if a state of the last epoch is readable.
 */
bool rf_newest_annex_check_loss(struct rf_newest_annex *n, uint32_t nodes, uint64_t state_epoch,
				uint64_t last_epoch)
{
	if (state_epoch >= last_epoch || rf_bitmap_count(n->readable_nodes, nodes) == nodes)
		return false;
	n->data[0] = RF_ANNEX_LOST;
	n->bytes = 1;
	return true;
}
