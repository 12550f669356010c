/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks of single disks and single records, and of the copies of one record. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/lib/area/device_id.h"
#include "verify.h"

/* ---- disks ---- */

/* A snapshot, or another LUN under the expected path, is a good area on the
 * wrong device: only the identity tells (CASES 11). */
static void verify_device_identity(const struct disk_set *set, struct findings *out, int i)
{
	const struct disk *d = &set->disk[i];
	const char *recorded_id = d->super.device_id;

	if (!rf_device_has_id(d->fd, d->device_id, recorded_id)) {
		finding_add(out, set, SEV_FOREIGN, i, NULL,
			    "a snapshot, a copy, or a wrong LUN under this path: nodes "
			    "must not use it; look for the device it was made for. If this "
			    "one has taken its place: `ringfence repair --accept-identity`",
			    "made for device '%s', found on device '%s'", recorded_id,
			    d->device_id);
	} else if (recorded_id[0] && !d->device_id[0]) {
		finding_add(out, set, d->is_block_device ? SEV_FOREIGN : SEV_NOTE, i, NULL,
			    "fine for an image; a device that nodes use should be the one "
			    "it was made for",
			    "made for device '%s', found on %s without an identity",
			    recorded_id, d->is_block_device ? "a device" : "an image");
	}
}

static void verify_area_bounds(const struct disk_set *set, struct findings *out, int i)
{
	const struct disk *d = &set->disk[i];
	uint64_t end = d->base_bytes + d->super.area_strides * d->super.id.stride_bytes;

	if (end > d->size_bytes) {
		finding_add(out, set, SEV_DAMAGE, i, NULL,
			    "the device shrank or the image is incomplete: give it its size "
			    "back, nothing was overwritten",
			    "truncated: the area ends at byte %" PRIu64
			    ", the device at %" PRIu64,
			    end, d->size_bytes);
	}
	if (d->base_bytes != d->super.area_offset_bytes) {
		finding_add(out, set, SEV_FOREIGN, i, NULL,
			    "the area was copied, or the device is another one (a partition "
			    "for a disk, say): use the device it was made on",
			    "made at byte %" PRIu64 " of its device, found at byte %" PRIu64,
			    d->super.area_offset_bytes, d->base_bytes);
	}
}

static void verify_sector_sizes(const struct disk_set *set, struct findings *out, int i)
{
	const struct disk *d = &set->disk[i];
	uint32_t unit =
		d->physical_bytes > d->logical_bytes ? d->physical_bytes : d->logical_bytes;

	if (!d->is_block_device)
		return;
	if (d->logical_bytes > d->super.sector_bytes || unit > d->super.id.stride_bytes) {
		finding_add(out, set, SEV_FOREIGN, i, NULL,
			    "two writers could share a sector here: move the area to a "
			    "device with smaller sectors or format it anew",
			    "made for sectors of %u bytes and strides of %u, this device has "
			    "sectors of %u (physical %u)",
			    d->super.sector_bytes, d->super.id.stride_bytes, d->logical_bytes,
			    d->physical_bytes);
	}
}

static void verify_against_other_disks(const struct disk_set *set, struct findings *out, int i)
{
	const struct rf_super *a = &set->disk[i].super, *b;
	int j;

	for (j = 0; j < i; j++) {
		b = &set->disk[j].super;
		if (a->disk_index == b->disk_index) {
			finding_add(out, set, SEV_FOREIGN, i, NULL,
				    "one of them is a snapshot or a copy: nodes must use "
				    "only one; compare the sequences that `dump` shows",
				    "is disk %u of the area, and so is %s", a->disk_index + 1,
				    set->disk[j].path);
		} else if (a->seq != b->seq) {
			finding_add(out, set, SEV_FOREIGN, a->seq < b->seq ? i : j, NULL,
				    "nodes do not use it; if it is the one to be used, "
				    "`ringfence repair --replace` fills it anew",
				    "is older than %s: another disk took its place",
				    set->disk[a->seq < b->seq ? j : i].path);
		} else if (a->disk_count != b->disk_count || a->quorum != b->quorum ||
			   memcmp(&a->timing, &b->timing, sizeof(a->timing)) ||
			   memcmp(a->voters, b->voters, sizeof(a->voters))) {
			finding_add(
				out, set, SEV_DAMAGE, i, NULL,
				"one of them is from another time: `ringfence wipe` it, and "
				"`ringfence repair --replace` fills it anew",
				"its superblock disagrees with that of %s on timings, quorum "
				"rule, voters or number of disks",
				set->disk[j].path);
		}
	}
}

/* Only format writes them, both at once: they differ in nothing but their part. */
static void verify_superblock_copies(const struct disk_set *set, struct findings *out, int i)
{
	const struct disk *d = &set->disk[i];
	struct record first = record_locate(&d->super, RF_KIND_SUPERBLOCK, 0, 0, 0);
	struct record copy = record_locate(&d->super, RF_KIND_SUPERBLOCK, 0, 0, 1);
	uint8_t again[RF_RECORD_BYTES];
	void *a = disk_alloc_buffer(RF_STRIDE_MIN), *b = disk_alloc_buffer(RF_STRIDE_MIN);
	struct rf_super s;

	if (!disk_read_record(d, &first, a) && !disk_read_record(d, &copy, b) &&
	    record_check(a, &d->super, &first) == RF_RECORD_OK &&
	    record_check(b, &d->super, &copy) == RF_RECORD_OK &&
	    rf_super_decode(b, &s) == RF_RECORD_OK) {
		rf_super_encode(again, &s, 0);
		if (memcmp(a, again, RF_RECORD_BYTES)) {
			finding_add(out, set, SEV_DAMAGE, i, &copy,
				    "one of them is from another time: nodes obey the "
				    "superblock, `ringfence repair` writes the copy "
				    "from it",
				    "says something else than the superblock");
		}
	}
	free(a);
	free(b);
}

void verify_disks(const struct disk_set *set, struct findings *out)
{
	unsigned i;

	for (i = 0; i < set->count; i++) {
		verify_device_identity(set, out, (int)i);
		verify_area_bounds(set, out, (int)i);
		verify_sector_sizes(set, out, (int)i);
		verify_against_other_disks(set, out, (int)i);
		verify_superblock_copies(set, out, (int)i);
	}
	if (set->count < set->area.super.disk_count) {
		finding_add(out, set, SEV_NOTE, -1, NULL,
			    "give all of them to have them compared",
			    "the area has %u disks, %u were given", set->area.super.disk_count,
			    set->count);
	}
}

/* ---- one record on one disk ---- */

static const char *advice_for_record(const struct record *r, unsigned verdict)
{
	if (verdict == RF_RECORD_FOREIGN)
		return "find the host that uses this device for another cluster, and stop it";
	if (verdict == RF_RECORD_MISPLACED)
		return "something copied records within or between areas: find out what writes "
		       "here besides ringfenced";
	if (verdict == RECORD_IO_ERROR)
		return "restore the path; a single bad sector gets another place when it is "
		       "written: `ringfence repair`; more of them: replace the device";
	return record_repair_advice(r);
}

static void format_foreign_cluster(char text[80], const void *raw)
{
	const struct rf_disk_header *h = raw;
	int i, n = snprintf(text, 80, ": cluster ");

	for (i = 0; i < (int)RF_UUID_BYTES; i++)
		n += snprintf(text + n, 80 - (size_t)n, "%02x", h->cluster[i]);
}

static void add_bad_record_finding(const struct disk_set *set, struct findings *out, int disk,
				   const struct record *r, const struct merged_record *m,
				   const void *raw)
{
	unsigned v = m->verdict[disk];
	bool io = v == RECORD_IO_ERROR && m->error[disk] != DISK_BEYOND_END;
	char cluster_text[80] = "";

	if (v == RF_RECORD_FOREIGN)
		format_foreign_cluster(cluster_text, raw);
	finding_add(out, set, io ? SEV_IO : SEV_DAMAGE, disk, r, advice_for_record(r, v),
		    "%s%s", merge_verdict_text(v, m->error[disk]), cluster_text);
}

/* One writer, one sequence, one content. */
static void verify_record_copies(const struct disk_set *set, struct findings *out,
				 const struct record *r, const struct merged_record *m,
				 const struct merge_reader *g)
{
	unsigned i, j;

	if (r->kind == RF_KIND_SUPERBLOCK)
		return;
	for (i = 0; i < set->count; i++)
		for (j = 0; j < i; j++) {
			if (m->verdict[i] || m->verdict[j] || m->seq[i] != m->seq[j] ||
			    record_epoch(r, g->buf[i]) != record_epoch(r, g->buf[j]) ||
			    !memcmp(g->buf[i], g->buf[j], RF_RECORD_BYTES))
				continue;
			finding_add(out, set, SEV_DAMAGE, (int)i, r,
				    "two writers used one record, or one disk is an older "
				    "copy: do not start more nodes before you know which",
				    "has the same sequence %" PRIu64 " as on %s, but another "
				    "content",
				    m->seq[i], set->disk[j].path);
		}
}

static void verify_state_payload(const struct disk_set *set, struct findings *out, int disk,
				 const struct record *r, const void *raw)
{
	size_t bytes = (size_t)r->capacity_bytes;
	struct rf_state s;
	void *half;

	if (rf_state_decode(raw, &set->area.super.id, r->volume, r->index, r->part, &s) ||
	    !s.epoch)
		return;
	half = disk_alloc_buffer(bytes);
	if (!disk_read(&set->disk[disk], half, bytes,
		       set->disk[disk].base_bytes + r->offset_bytes) &&
	    !rf_state_payload_is_valid(half, bytes, &s)) {
		finding_add(out, set, SEV_DAMAGE, disk, r, record_repair_advice(r),
			    "payload of %u bytes is torn (version %" PRIu64 " of epoch %" PRIu64
			    ")",
			    s.length_bytes, s.version, s.epoch);
	}
	free(half);
}

/* Good, but whoever counts on from it comes to the end of all numbers. */
static void verify_counter_ranges(const struct disk_set *set, struct findings *out, int disk,
				  const struct record *r, const void *raw)
{
	uint64_t value = 0;
	const char *name = record_find_out_of_range(raw, r, &value);

	if (!name || r->kind == RF_KIND_SUPERBLOCK || r->kind == RF_KIND_VOLUME)
		return;
	finding_add(out, set, SEV_DAMAGE, disk, r,
		    "stop all nodes, then `ringfence repair --all-stopped`",
		    "its %s is %" PRIu64
		    ", which no counting reaches: nobody can go on from it",
		    name, value);
}

static void verify_record(const struct disk_set *set, struct findings *out,
			  struct merge_reader *g, const struct record *r)
{
	struct merged_record m;
	unsigned i;

	merge_read(g, set, r, &m);
	for (i = 0; i < set->count; i++) {
		if (m.verdict[i] != RF_RECORD_OK)
			add_bad_record_finding(set, out, (int)i, r, &m, g->buf[i]);
		else
			verify_counter_ranges(set, out, (int)i, r, g->buf[i]);
		if (m.verdict[i] == RF_RECORD_OK && r->kind == RF_KIND_STATE)
			verify_state_payload(set, out, (int)i, r, g->buf[i]);
	}
	verify_record_copies(set, out, r, &m, g);
}

void verify_records(const struct disk_set *set, struct findings *out)
{
	struct merge_reader g;
	uint64_t n;

	merge_init(&g, set);
	merge_set_readahead(&g, 0, rf_geo_state(&set->area.super, 0, 1, 0));
	for (n = 0; n < record_count(&set->area.super); n++) {
		struct record r = record_at(&set->area.super, n);

		verify_record(set, out, &g, &r);
	}
	merge_free(&g);
}
