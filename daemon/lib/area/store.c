/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See store.h. */
#include "store.h"

#include <stdlib.h>
#include <string.h>

void *rf_store_buffer(size_t bytes)
{
	void *p = aligned_alloc(RF_STRIDE_MIN, bytes);

	return p ? memset(p, 0, bytes) : NULL;
}

enum rf_progress rf_store_progress(struct rf_store *s)
{
	const struct rf_super *super = &s->super;
	void *buf = rf_store_buffer(super->id.stride_bytes);
	bool founded = !RF_RULE(FOUNDED, true), settled = false;
	struct rf_slot slot;

	for (uint32_t n = 1; buf && n <= super->id.nodes && !settled; n++)
		for (uint32_t d = 0; d < super->disk_count; d++) {
			if (!s->read(s, d, rf_geo_slot(super, n), buf,
				     super->id.stride_bytes) ||
			    rf_slot_decode(buf, &super->id, n, &slot) != RF_RECORD_OK)
				continue;
			founded |= (slot.change & (RF_CHANGE_ABLE | RF_CHANGE_COPIED)) ==
				   RF_CHANGE_ABLE;
			settled |= slot.change & RF_CHANGE_SETTLED;
		}
	free(buf);
	return settled ? RF_PROGRESS_SETTLED : founded ? RF_PROGRESS_FOUNDED : RF_PROGRESS_COPY;
}
