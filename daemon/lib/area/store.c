/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Allocates I/O buffers for struct rf_store, the blocking interface to the quorum disks, and
 * reads how far a migration to a new quorum area has progressed.
 */
#include "store.h"

#include <stdlib.h>
#include <string.h>

void *rf_store_alloc_buffer(size_t bytes)
{
	void *p = aligned_alloc(RF_STRIDE_MIN, bytes);

	return p ? memset(p, 0, bytes) : NULL;
}

enum rf_migrate_progress rf_store_progress(struct rf_store *s)
{
	const struct rf_super *super = &s->super;
	void *buf = rf_store_alloc_buffer(super->id.stride_bytes);
	bool populated = !RF_RULE(AREA_POPULATED, true), complete = false;
	struct rf_slot slot;

	for (uint32_t n = 1; buf && n <= super->id.nodes && !complete; n++)
		for (uint32_t d = 0; d < super->disk_count; d++) {
			if (!s->read(s, d, rf_geo_slot(super, n), buf,
				     super->id.stride_bytes) ||
			    rf_slot_decode(buf, &super->id, n, &slot) != RF_RECORD_OK)
				continue;
			populated |= (slot.change & (RF_CHANGE_ABLE | RF_CHANGE_COPIED)) ==
				     RF_CHANGE_ABLE;
			complete |= slot.change & (RF_CHANGE_SETTLED | RF_CHANGE_COVERED);
		}
	free(buf);
	return complete    ? RF_PROGRESS_COMPLETE
	       : populated ? RF_PROGRESS_POPULATED
			   : RF_PROGRESS_COPIED;
}
