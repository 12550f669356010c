/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Allocates I/O buffers for struct rf_store, the blocking interface to the quorum disks, and
 * scans its records. Also reads how far a migration to a new quorum area has progressed.
 */
#include "store.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define SCAN_BYTES (1u << 20)

void *rf_store_alloc_buffer(size_t bytes)
{
	void *p = aligned_alloc(RF_STRIDE_MIN, bytes);

	return p ? memset(p, 0, bytes) : NULL;
}

static bool read_scanned_record(struct rf_store *store, uint32_t disk, uint64_t at, void *buf,
				size_t bytes)
{
	struct rf_store_scan *scan = (struct rf_store_scan *)store;
	struct rf_scan_window *w = &scan->window[disk];
	struct rf_store *lower = scan->lower;

	if (at >= w->at + w->bytes && at < scan->end) {
		w->at = at;
		w->bytes = MIN(SCAN_BYTES, scan->end - at);
		/* No later window is larger than the first. */
		w->data = w->data ?: aligned_alloc(RF_STRIDE_MIN, w->bytes);
		w->is_valid = w->data && lower->read(lower, disk, at, w->data, w->bytes);
	}
	if (!w->is_valid || at < w->at || at + bytes > w->at + w->bytes)
		return lower->read(lower, disk, at, buf, bytes);
	memcpy(buf, w->data + (at - w->at), bytes);
	return true;
}

struct rf_store *rf_store_scan_begin(struct rf_store_scan *scan, struct rf_store *lower,
				     uint64_t end)
{
	*scan = (struct rf_store_scan){
		.store = {.super = lower->super, .read = read_scanned_record},
		.lower = lower,
		.end = end};
	return &scan->store;
}

struct rf_store *rf_store_scan_slots(struct rf_store_scan *scan, struct rf_store *lower)
{
	const struct rf_super *s = &lower->super;

	return rf_store_scan_begin(scan, lower,
				   rf_geo_slot(s, s->id.nodes) + s->id.stride_bytes);
}

void rf_store_scan_end(struct rf_store_scan *scan)
{
	for (uint32_t d = 0; d < RF_DISKS_MAX; d++)
		free(scan->window[d].data);
}

enum rf_migrate_progress rf_store_progress(struct rf_store *store)
{
	struct rf_store_scan scan;
	struct rf_store *s = rf_store_scan_slots(&scan, store);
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
	rf_store_scan_end(&scan);
	return complete    ? RF_PROGRESS_COMPLETE
	       : populated ? RF_PROGRESS_POPULATED
			   : RF_PROGRESS_COPIED;
}
