/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Simulates the permanent loss of records in a claim region, and the administrator's repair.
 * All nodes are stopped, their pending writes complete or are dropped, and the real repair code
 * (tools/cli/commands/repair/new_epoch.c) starts a later epoch. The gates of the stopped nodes
 * are left as they are.
 */
#include <string.h>

#include "tools/cli/commands/repair/new_epoch.h"
#include "sim.h"

static bool is_record_readable(const struct sim *w, uint32_t disk, const struct record *r)
{
	return !w->disk[disk].bad[r->offset_bytes / w->super.id.stride_bytes];
}

static bool is_claim_record(const struct record *r, uint32_t volume)
{
	return r->volume == volume && (r->kind == RF_KIND_EPOCH || r->kind == RF_KIND_BALLOT);
}

/* Corrupts one record of the claim region, on all disks or on one. */
static void corrupt_claim_record(struct sim *w, uint32_t volume)
{
	uint64_t at = rf_geo_region(&w->super, volume);
	uint32_t one = (uint32_t)rng_below(&w->rng, 2 * w->super.disk_count);

	at += rng_below(&w->rng, w->super.id.nodes + 1) * w->super.id.stride_bytes;
	for (uint32_t d = 0; d < w->super.disk_count; d++)
		if (one >= w->super.disk_count || d == one)
			memset(disk_cell(w, d, at), 0x5a, RF_RECORD_BYTES);
	trace(w, "vol=%u: record at %llu is lost", volume, (unsigned long long)at);
}

void repair_begin(struct sim *w, uint32_t volume)
{
	uint64_t wait = w->super.timing.inflight_ms * RF_MS_NS;

	if (w->now + 2 * wait > w->mix.faults_ns || w->host[0].absent)
		return; /* The repair would outlast the fault phase, or another repair is in
			   progress. */
	for (uint32_t i = 0; i < w->hosts; i++) {
		w->host[i].absent = true;
		if (w->host[i].paused_until)
			host_resume(w, &w->host[i]);
		host_kill(w, &w->host[i]);
	}
	schedule_event(w, w->now + wait, EV_REPAIR, 0, volume, 0, 0);
	for (uint64_t n = rng_below(&w->rng, 4); n; n--)
		corrupt_claim_record(w, volume);
}

void repair_rebuild_volume(struct sim *w, uint32_t volume, uint64_t above)
{
	const struct rf_super *s = &w->super;
	struct epoch_scan l = {0};
	uint64_t epoch;

	for (uint64_t n = 0; n < record_count(s); n++) {
		struct record r = record_at(s, n);

		for (uint32_t d = 0; d < s->disk_count && r.volume == volume; d++)
			epoch_scan_add_record(&l, s, &r,
					      is_record_readable(w, d, &r)
						      ? disk_cell(w, d, r.offset_bytes)
						      : NULL);
	}
	epoch = epoch_scan_next_epoch(&l, above, UNIX_START_NS + w->now);
	trace(w, "operator: opens epoch %llu of vol=%u", (unsigned long long)epoch, volume);
	for (uint64_t n = 0; n < record_count(s); n++) {
		struct record r = record_at(s, n);

		for (uint32_t d = 0; d < s->disk_count && is_claim_record(&r, volume); d++) {
			w->disk[d].bad[r.offset_bytes / s->id.stride_bytes] = 0;
			epoch_scan_encode_claim(disk_cell(w, d, r.offset_bytes), s, &r, &l,
						epoch, UNIX_START_NS + w->now);
		}
	}
}

void repair_end(struct sim *w, uint32_t volume)
{
	repair_rebuild_volume(w, volume, 0);
	for (uint32_t i = 0; i < w->hosts; i++) {
		w->host[i].absent = false;
		schedule_event(w, w->now + rng_below(&w->rng, 500 * RF_MS_NS), EV_START, i, 0,
			       0, 0);
	}
}
