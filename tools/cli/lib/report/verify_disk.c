/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks each quorum disk and each record for `ringfence verify`, and compares the copies of a
 * record across disks.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/lib/format/state_half.h"
#include "daemon/lib/area/device_id.h"
#include "daemon/lib/sys/text.h"
#include "verify.h"

/*
 * Compares the device identity with the identity in the superblock. A snapshot or a wrong LUN
 * can hold a valid area, so only this check detects it (tests/CASES, case 11).
 */
static void verify_device_identity(const struct disk_set *set, struct findings *out, int i)
{
	const struct disk *d = &set->disk[i];
	const char *recorded_id = d->super.device_id;

	if (!rf_device_has_id(d->fd, d->device_id, recorded_id)) {
		finding_add(
			out, set, SEV_FOREIGN, i, NULL,
			"The device may be a snapshot, a clone or the wrong LUN, and nodes "
			"must not use it. Find the original device. If this device has "
			"permanently replaced it, run `ringfence repair --accept-identity`.",
			"The area was formatted on device '%s', but this is device '%s'.",
			recorded_id, d->device_id);
	} else if (recorded_id[0] && !d->device_id[0]) {
		finding_add(out, set, d->is_block_device ? SEV_FOREIGN : SEV_NOTE, i, NULL,
			    d->is_block_device ? "This device may be a copy. Give the nodes "
						 "the device on which the area was formatted."
					       : "No action is needed, because an image file "
						 "never has a WWID or serial number.",
			    "The quorum area was formatted on device '%s'. It is now on %s "
			    "that has no WWID or serial number to compare.",
			    recorded_id, d->is_block_device ? "a device" : "an image");
	}
}

static unsigned find_misfits(const struct disk *d)
{
	const struct rf_blockdev dev = disk_blockdev(d);

	return rf_locate_find_misfits(&dev, &d->super, d->base_bytes);
}

static void verify_area_bounds(const struct disk_set *set, struct findings *out, int i)
{
	const struct disk *d = &set->disk[i];
	uint64_t end = d->base_bytes + d->super.area_strides * d->super.id.stride_bytes;

	if (find_misfits(d) & RF_MISFIT_SIZE) {
		finding_add(out, set, SEV_DAMAGE, i, NULL,
			    "The device has shrunk, or the image is incomplete. Restore the "
			    "device to its original size, or copy the image again.",
			    "The quorum area is truncated. It ends at byte %" PRIu64
			    ", but the device ends at byte %" PRIu64 ".",
			    end, d->size_bytes);
	}
	if (find_misfits(d) & RF_MISFIT_OFFSET) {
		finding_add(
			out, set, SEV_FOREIGN, i, NULL,
			"The area was copied, or the path refers to another device, such as a "
			"whole disk instead of a partition. Use the device that was formatted.",
			"The area was formatted at byte %" PRIu64
			" of its device, but was found at byte %" PRIu64 ".",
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
	if (find_misfits(d) & RF_MISFIT_SECTOR || unit > d->super.id.stride_bytes) {
		finding_add(out, set, SEV_FOREIGN, i, NULL,
			    "Records of different nodes could share a sector and overwrite "
			    "each other. Move the area to other disks with `ringfence change "
			    "--disks`.",
			    "The area was formatted for %u-byte sectors with records %u bytes "
			    "apart, but the device has %u-byte logical and %u-byte physical "
			    "sectors.",
			    d->super.sector_bytes, d->super.id.stride_bytes, d->logical_bytes,
			    d->physical_bytes);
	}
}

/* Returns the path of the quorum disk that has the newest superblock. */
static const char *find_newest_member(const struct disk_set *set)
{
	const uint64_t seq = rf_area_newest_seq(&set->area);

	for (const struct disk *d = set->disk; d < set->disk + set->count; d++)
		if (d->role == DISK_MEMBER && d->super.seq == seq)
			return d->path;
	return set->disk[0].path;
}

static void verify_against_other_disks(const struct disk_set *set, struct findings *out, int i)
{
	const struct disk *d = &set->disk[i];

	if (d->role == DISK_DUPLICATE)
		finding_add(out, set, SEV_FOREIGN, i, NULL,
			    "One of the two devices is a snapshot or a clone, and nodes must "
			    "use only the original. Compare the sequence numbers with "
			    "`ringfence dump` to find the current disk.",
			    "The device is disk %u of the quorum area, and so is %s.",
			    d->super.disk_index + 1, d->duplicate_of);
	else if (d->role == DISK_REPLACED)
		finding_add(out, set, SEV_FOREIGN, i, NULL,
			    "Nodes ignore this disk. To use it as a quorum disk again, "
			    "resynchronize it with `ringfence repair --replace`.",
			    "The disk was replaced. Its superblock is older than that of %s.",
			    find_newest_member(set));
	else if (d->role == DISK_DIFFERENT)
		finding_add(out, set, SEV_DAMAGE, i, NULL,
			    "One of the two disks is stale. Erase the stale disk with "
			    "`ringfence wipe`, then resynchronize it with `ringfence repair "
			    "--replace`.",
			    "The superblock differs from that of %s in the cluster settings, "
			    "such as the timings, the quorum rule or the voting nodes.",
			    find_newest_member(set));
}

/*
 * Checks that the primary and backup superblocks of a disk match. They are always written
 * together and may differ only in the field that marks one as the backup.
 */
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
				    "Nodes use the primary superblock. Run `ringfence repair` "
				    "to make both superblocks equal.",
				    "The primary and backup superblocks differ.");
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
			    "Specify all quorum disks to compare their records.",
			    "The quorum area has %u disks, but only %u were checked.",
			    set->area.super.disk_count, set->count);
	}
}

static const char *advice_for_record(const struct record *r, unsigned verdict)
{
	if (verdict == RF_RECORD_FOREIGN)
		return "Find the host that uses this device for another cluster, and stop it.";
	if (verdict == RF_RECORD_MISPLACED)
		return "A record was copied to the wrong position. Find out which program "
		       "other than ringfenced writes to this device.";
	if (verdict == RECORD_IO_ERROR)
		return "Check the paths to the device. For a single bad sector, run `ringfence "
		       "repair`, because rewriting the sector remaps it. If there are more bad "
		       "sectors, replace the device.";
	return record_repair_advice(r);
}

static void add_bad_record_finding(const struct disk_set *set, struct findings *out, int disk,
				   const struct record *r, const struct merged_record *m,
				   const struct rf_disk_header *header)
{
	unsigned v = m->verdict[disk];
	bool io = v == RECORD_IO_ERROR && m->error[disk] != DISK_BEYOND_END;
	char cluster_text[80] = "";

	if (v == RF_RECORD_FOREIGN)
		sprintf(cluster_text, ": cluster %s", rf_uuid_hex(header->cluster));
	finding_add(out, set, io ? SEV_IO : SEV_DAMAGE, disk, r, advice_for_record(r, v),
		    "%s%s", merge_verdict_text(v, m->error[disk]), cluster_text);
}

/*
 * Checks that copies of a record with the same sequence number have the same contents, which
 * must hold because each record except a mailbox has a single writer.
 */
static void verify_record_copies(const struct disk_set *set, struct findings *out,
				 const struct record *r, const struct merged_record *m,
				 const struct merge_reader *g)
{
	unsigned i, j;

	if (r->kind == RF_KIND_SUPERBLOCK || r->kind == RF_KIND_MAILBOX)
		return;
	for (i = 0; i < set->count; i++)
		for (j = 0; j < i; j++) {
			if (m->verdict[i] || m->verdict[j] || m->seq[i] != m->seq[j] ||
			    record_epoch(r, g->buf[i]) != record_epoch(r, g->buf[j]) ||
			    !memcmp(g->buf[i], g->buf[j], record_used_bytes(r, g->buf[i])))
				continue;
			finding_add(out, set, SEV_DAMAGE, (int)i, r,
				    "Two hosts wrote the same record, or one disk was restored "
				    "from an older copy. Do not start more nodes until you "
				    "have found the cause.",
				    "The record has the same sequence number %" PRIu64
				    " as on %s, but different contents.",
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
			    "The saved application state (%u bytes, version %" PRIu64
			    " of epoch %" PRIu64 ") is incompletely written or corrupt.",
			    s.length_bytes, s.version, s.epoch);
	}
	free(half);
}

/*
 * Reports a valid record whose counter is so high that incrementing it would soon reach the
 * maximum.
 */
static void verify_counter_ranges(const struct disk_set *set, struct findings *out, int disk,
				  const struct record *r, const void *raw)
{
	uint64_t value = 0;
	const char *name = record_find_out_of_range(raw, r, &value);

	if (!name || r->kind == RF_KIND_SUPERBLOCK || r->kind == RF_KIND_VOLUME)
		return;
	finding_add(out, set, SEV_DAMAGE, disk, r,
		    "Stop ringfenced on all nodes, then run `ringfence repair --all-stopped`.",
		    "The record's %s is out of range (%" PRIu64
		    "), so nodes cannot increment it safely.",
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
	for (n = 0; n < record_count(&set->area.super); n++) {
		struct record r = record_at(&set->area.super, n);

		merge_read_ahead_from(&g, &set->area.super, &r);
		verify_record(set, out, &g, &r);
	}
	merge_free(&g);
}
