/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks one record on all disks and decides whether and how each copy can be repaired.
 *
 * A lost copy is restored from the newest valid copy if three conditions hold: all disks are
 * present, a majority of the copies is valid, and the node that writes the record is stopped.
 * That copy includes every completed write, because each write reaches a majority of the disks
 * and any two majorities share a disk.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tools/cli/lib/format/format.h"
#include "repair.h"

static void set_repair_verdict(struct repair *p, enum repair_verdict verdict, const char *why)
{
	p->verdict = verdict;
	snprintf(p->reason, sizeof(p->reason), "%s", why);
}

static void plan_superblock_repair(const struct disk_set *set, const struct record *r,
				   struct repair *p)
{
	const struct disk *d = &set->disk[p->disk];
	struct record other = record_locate(&d->super, RF_KIND_SUPERBLOCK, 0, 0, !r->part);
	void *buf = disk_alloc_buffer(RF_STRIDE_MIN);
	struct rf_super s;

	if (disk_read_record(d, &other, buf) ||
	    record_check(buf, &d->super, &other) != RF_RECORD_OK ||
	    rf_super_decode(buf, &s) != RF_RECORD_OK) {
		set_repair_verdict(
			p, REPAIR_REFUSE,
			"Both superblocks of this disk are corrupt. They cannot be copied from "
			"another disk, because each superblock identifies its own disk.");
	} else {
		rf_super_encode(p->raw, &s, r->part);
		p->is_safe_online = true;
		set_repair_verdict(p, REPAIR_WRITE,
				   r->part ? "The backup superblock is restored from the "
					     "primary superblock on this disk."
					   : "The primary superblock is restored from the "
					     "backup superblock on this disk.");
	}
	free(buf);
}

/*
 * Plans a repair if both superblocks of a disk are valid but differ. The superblock with the
 * higher sequence number takes precedence, or the primary if the numbers are equal.
 */
static void plan_superblock_sync(const struct disk_set *set, const void *raw, struct repair *p)
{
	plan_superblock_repair(set, &p->record, p);
	if (p->verdict == REPAIR_REFUSE || !memcmp(p->raw, raw, RF_RECORD_BYTES) ||
	    record_seq(p->raw) < record_seq(raw) ||
	    (record_seq(p->raw) == record_seq(raw) && !p->record.part))
		p->verdict = REPAIR_NOTHING;
}

static void plan_copy_from_majority(const struct disk_set *set, const struct merged_record *m,
				    struct repair *p)
{
	if (set->area.super.disk_count == 1) {
		set_repair_verdict(p, REPAIR_REFUSE,
				   p->record.kind == RF_KIND_BALLOT
					   ? "The node's election record (ballot) is lost, and "
					     "the area has no other disk with a copy."
					   : "The record is lost, and the area has no other "
					     "disk with a copy.");
	} else if (!disk_set_is_complete(set)) {
		set_repair_verdict(p, REPAIR_REFUSE,
				   "The record can be restored only if every copy is checked. "
				   "Specify all quorum disks.");
	} else if (!merge_has_majority(set, m)) {
		set_repair_verdict(p, REPAIR_REFUSE,
				   "The record is lost on a majority of the disks, so the "
				   "remaining copies may be stale.");
	} else {
		memcpy(p->raw, m->raw, RF_RECORD_BYTES);
		set_repair_verdict(
			p, REPAIR_WRITE,
			"A majority of the quorum disks has valid copies. The record is "
			"restored from the newest copy on the other disks.");
	}
}

static void plan_epoch_repair(const struct disk_set *set, struct merge_reader *g,
			      const struct record *r, const struct merged_record *m,
			      struct repair *p)
{
	struct rf_epoch sector, e;
	bool have = m->newest >= 0 &&
		    !rf_epoch_decode(m->raw, &set->area.super.id, r->volume, &sector);

	/*
	 * If a majority of the disks still has a valid epoch sector, copy it instead of
	 * rebuilding it.
	 */
	if (have && set->area.super.disk_count > 1 && merge_has_majority(set, m) &&
	    disk_set_is_complete(set)) {
		plan_copy_from_majority(set, m, p);
		return;
	}
	if (!repair_rebuild_epoch(set, g, r->volume, have ? &sector : NULL, &e, p->reason)) {
		p->verdict = REPAIR_REFUSE;
		return;
	}
	rf_epoch_encode(p->raw, &set->area.super.id, r->volume, &e);
	p->verdict = REPAIR_WRITE;
}

/*
 * Plans to rewrite a valid epoch sector on every disk if the ballots prove that a later epoch
 * was decided.
 */
static void plan_stale_epoch_repair(const struct disk_set *set, struct merge_reader *g,
				    const struct record *r, const struct rf_epoch *sector,
				    struct repair out[RF_DISKS_MAX])
{
	struct rf_epoch e;
	char why[REPAIR_REASON_BYTES];
	unsigned i;

	if (!repair_rebuild_epoch(set, g, r->volume, sector, &e, why) ||
	    e.epoch <= sector->epoch)
		return;
	for (i = 0; i < set->count; i++) {
		rf_epoch_encode(out[i].raw, &set->area.super.id, r->volume, &e);
		set_repair_verdict(&out[i], REPAIR_WRITE, why);
	}
}

/*
 * Plans the repair of a node slot, state record or history entry. Nodes rewrite these records
 * in normal operation, so one that cannot be restored is skipped without an error. State
 * records are always skipped, because the next leader commits the state again on all disks.
 */
static void plan_self_repairing_record(const struct disk_set *set, struct merge_reader *g,
				       const struct record *r, const struct merged_record *m,
				       const char *fallback_reason, struct repair *p)
{
	if (r->kind != RF_KIND_STATE && set->area.super.disk_count > 1)
		plan_copy_from_majority(set, m, p);
	if (p->verdict != REPAIR_WRITE && r->kind == RF_KIND_HISTORY)
		repair_rebuild_history(set, g, r, p);
	if (p->verdict == REPAIR_WRITE)
		p->fallback_reason = fallback_reason;
	else
		set_repair_verdict(p, REPAIR_LEAVE, fallback_reason);
}

/*
 * Plans the repair of a mailbox, the record that carries stop requests to a node. If no copy
 * can be restored, an empty mailbox is written. This is safe because nodes ignore the contents
 * of a corrupt mailbox anyway.
 */
static void plan_mailbox_repair(const struct disk_set *set, const struct merged_record *m,
				struct repair *p)
{
	if (set->area.super.disk_count > 1)
		plan_copy_from_majority(set, m, p);
	if (!disk_set_is_complete(set)) {
		set_repair_verdict(
			p, REPAIR_LEAVE,
			"The node's mailbox, the record that receives stop requests, is not "
			"repaired now. The next `ringfence fence` for this node rewrites it.");
	} else if (p->verdict != REPAIR_WRITE) {
		rf_mailbox_encode(p->raw, &set->area.super.id, p->record.index,
				  &(struct rf_mailbox){.seq = 1, .order = RF_ORDER_NONE});
		set_repair_verdict(
			p, REPAIR_WRITE,
			"The node's mailbox for stop requests is reset to empty. This is safe, "
			"because nodes ignore the contents of a corrupt mailbox.");
	}
	p->is_safe_online = true;
}

/*
 * The user supplies only the name of the volume. The other fields of the volume descriptor are
 * derived from the disks, as in `ringfence format`.
 */
void repair_rebuild_volume(const struct disk_set *set, const char *name, struct repair *p)
{
	const struct rf_super *s = &set->area.super;
	struct rf_volume_desc desc = {.seq = 1};
	const struct disk *d = set->disk;
	uint32_t v = p->record.volume;

	while (d < set->disk + set->count && d->super.disk_index)
		d++;
	if (!name || d == set->disk + set->count) {
		snprintf(p->reason, sizeof(p->reason),
			 "The volume name cannot be recovered from the disks. Find it in the "
			 "configuration of a node, then use --name %u=NAME and specify all "
			 "quorum disks.",
			 v);
		return;
	}
	snprintf(desc.name, sizeof(desc.name), "%s", name);
	if (!v && (s->place != RF_PLACE_WHOLE || s->changes)) {
		/*
		 * `ringfence format` puts the data of volume 0 on the first quorum disk, so the
		 * rebuilt volume descriptor gets that disk's identity (WWID or serial number).
		 * If `ringfence change` has moved the quorum area, the data may be on another
		 * device, so desc.device_id stays empty.
		 */
		if (!s->changes)
			memcpy(desc.device_id, d->super.device_id, sizeof(desc.device_id));
		format_get_data_range(s, d->size_bytes, d->base_bytes, &desc.data_offset_bytes,
				      &desc.data_bytes);
	}
	rf_volume_encode(p->raw, &s->id, v, &desc);
	p->is_safe_online = true;
	set_repair_verdict(
		p, REPAIR_WRITE,
		"The record that describes the volume is recreated with the name from --name.");
}

static void plan_lost_record_repair(const struct disk_set *set, struct merge_reader *g,
				    const struct record *r, const struct merged_record *m,
				    struct repair *p)
{
	switch (r->kind) {
	case RF_KIND_SUPERBLOCK:
		plan_superblock_repair(set, r, p);
		break;
	case RF_KIND_VOLUME:
		plan_copy_from_majority(set, m, p);
		p->is_safe_online = true;
		break;
	case RF_KIND_BALLOT:
		plan_copy_from_majority(set, m, p);
		break;
	case RF_KIND_EPOCH:
		plan_epoch_repair(set, g, r, m, p);
		break;
	case RF_KIND_SLOT:
		plan_self_repairing_record(set, g, r, m,
					   "The node rewrites its heartbeat slot on the quorum "
					   "disk when ringfenced starts on its host. Until "
					   "then, the node counts as possibly running, and a "
					   "new leader waits for the node's lease to expire.",
					   p);
		break;
	case RF_KIND_MAILBOX:
		plan_mailbox_repair(set, m, p);
		break;
	case RF_KIND_STATE:
		plan_self_repairing_record(
			set, g, r, m,
			"The node rewrites this record the next time that it saves application "
			"state (`ringfence state put`). Until then, a new leader loads the "
			"state from the remaining records.",
			p);
		break;
	case RF_KIND_HISTORY:
		plan_self_repairing_record(
			set, g, r, m,
			"This entry of the leader history cannot be recovered. No action is "
			"needed, because a later leader overwrites the entry when the history "
			"wraps around.",
			p);
		break;
	}
}

/*
 * Returns the reason why an invalid record must not be overwritten, for example because it
 * belongs to another cluster. Returns NULL if the record is simply corrupt.
 */
static const char *explain_foreign_record(const void *raw, unsigned verdict, int error)
{
	const struct rf_disk_header *h = raw;

	if (verdict == RECORD_IO_ERROR && error == DISK_BEYOND_END)
		return "The record is beyond the end of the device. Restore the device to its "
		       "original size.";
	if (verdict == RF_RECORD_BAD_VERSION && rf_get16(h->version) != RF_FORMAT_VERSION)
		return "The record has an unsupported format version. Another version of "
		       "ringfence may have written it.";
	if (verdict == RF_RECORD_FOREIGN)
		return "Another cluster has written this record. Find the host that uses the "
		       "device for that cluster, and stop it first.";
	return NULL;
}

static void plan_record_copy_repair(const struct disk_set *set, struct merge_reader *g,
				    const struct record *r, const struct merged_record *m,
				    struct repair *p)
{
	unsigned verdict = m->verdict[p->disk];
	const char *why = explain_foreign_record(g->buf[p->disk], verdict, m->error[p->disk]);

	/*
	 * After a read error, rewrite all sectors reserved for the record (its stride), because
	 * a device remaps a bad sector when the sector is written.
	 */
	p->writes_whole_stride = verdict == RECORD_IO_ERROR;
	if (why) {
		set_repair_verdict(p, REPAIR_REFUSE, why);
	} else if (r->kind == RF_KIND_LOCKS) {
		/* lock_repairs_plan() decides how the record is repaired. */
		if (verdict != RF_RECORD_OK ||
		    record_find_out_of_range(g->buf[p->disk], r, NULL))
			p->verdict = REPAIR_WRITE;
		p->is_safe_online = true;
	} else if (verdict != RF_RECORD_OK) {
		plan_lost_record_repair(set, g, r, m, p);
		p->needs_new_epoch = p->verdict == REPAIR_REFUSE &&
				     (r->kind == RF_KIND_BALLOT || r->kind == RF_KIND_EPOCH);
	} else if (r->kind == RF_KIND_SUPERBLOCK) {
		plan_superblock_sync(set, g->buf[p->disk], p);
	} else {
		repair_out_of_range(set, g->buf[p->disk], p);
	}
	p->needs_new_epoch &= disk_set_is_complete(set);
}

void repair_plan_record(const struct disk_set *set, struct merge_reader *g,
			const struct record *r, struct epoch_scan *l,
			struct repair out[RF_DISKS_MAX])
{
	struct rf_epoch sector;
	struct merged_record m;
	bool good = true;

	merge_read(g, set, r, &m);
	for (unsigned i = 0; i < set->count; i++)
		epoch_scan_add_record(l, &set->area.super, r, m.error[i] ? NULL : g->buf[i]);
	for (unsigned i = 0; i < set->count; i++) {
		memset(&out[i], 0, sizeof(out[i]));
		out[i].disk = i;
		out[i].record = *r;
		plan_record_copy_repair(set, g, r, &m, &out[i]);
		good &= out[i].verdict == REPAIR_NOTHING;
		/*
		 * Read the record again, because planning its repair may have reused the read
		 * buffers for other records.
		 */
		if (m.verdict[i] != RF_RECORD_OK)
			merge_read(g, set, r, &m);
	}
	if (r->kind == RF_KIND_EPOCH && good &&
	    !rf_epoch_decode(m.raw, &set->area.super.id, r->volume, &sector))
		plan_stale_epoch_repair(set, g, r, &sector, out);
}
