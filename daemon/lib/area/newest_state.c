/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Selects the newest committed state of a volume from its state records. See newest_state.h. */
#include <stdlib.h>
#include <string.h>

#include "newest_state.h"

void *rf_newest_state_alloc(struct rf_newest_state *n, const struct rf_super *super)
{
	const uint32_t payload_bytes = rf_geo_payload_bytes(super);

	*n = (struct rf_newest_state){
		.payload = calloc(1, payload_bytes + rf_annex_capacity(super))};
	n->annex.data = n->payload ? n->payload + payload_bytes : NULL;
	return n->payload;
}

void rf_newest_state_scan_half(struct rf_newest_state *n, const struct rf_super *super,
			       uint32_t volume, uint32_t node, uint32_t half,
			       const uint8_t *bytes)
{
	struct rf_state s;

	if (rf_state_decode(bytes, &super->id, volume, node, half, &s) != RF_RECORD_OK ||
	    !rf_state_payload_is_valid(bytes, rf_geo_half_bytes(super), &s))
		return;
	if (n->annex.data)
		rf_newest_annex_scan(&n->annex, node, bytes, &s);
	if (s.epoch < n->epoch || (s.epoch == n->epoch && s.version <= n->version))
		return;
	n->epoch = s.epoch;
	n->version = s.version;
	n->node = node;
	n->bytes = s.length_bytes;
	memcpy(n->payload, bytes + RF_RECORD_BYTES, s.length_bytes);
}

void rf_newest_state_scan_disk(struct rf_newest_state *n, const struct rf_super *super,
			       uint32_t volume, const uint8_t *states)
{
	uint64_t half = rf_geo_half_bytes(super);

	for (uint32_t i = 0; i < 2 * super->id.nodes; i++)
		rf_newest_state_scan_half(n, super, volume, i / 2 + 1, i % 2,
					  states + i * half);
}
