/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * One record on all disks: what is wrong with it, and what is certain.
 *
 * Copies between disks. A step of the protocol counts when a majority of the disks has
 * it. If fewer than that are unreadable and all others are at hand, each step that counted
 * is on one of these: their newest copy is at least as new as anything that anybody acted
 * on. So it may take the place of what is lost, as long as its writer does not run.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tools/cli/format/format.h"
#include "repair.h"

static void set_repair_verdict(struct repair *p, enum repair_verdict verdict, const char *why)
{
	p->verdict = verdict;
	snprintf(p->reason, sizeof(p->reason), "%s", why);
}

/* ---- superblocks ---- */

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
		set_repair_verdict(p, REPAIR_REFUSE,
				   "neither superblock of this disk is readable; those of "
				   "other disks name "
				   "another disk and place");
	} else {
		rf_super_encode(p->raw, &s, r->part);
		p->is_safe_online = true;
		set_repair_verdict(
			p, REPAIR_WRITE,
			r->part ? "from the superblock of this disk; only format writes them"
				: "from the copy on this disk; only format writes them");
	}
	free(buf);
}

/* Both are good, and say different things: the newer one counts, else the first. */
static void plan_superblock_sync(const struct disk_set *set, const void *raw, struct repair *p)
{
	plan_superblock_repair(set, &p->record, p);
	if (p->verdict == REPAIR_REFUSE || !memcmp(p->raw, raw, RF_RECORD_BYTES) ||
	    record_seq(p->raw) < record_seq(raw) ||
	    (record_seq(p->raw) == record_seq(raw) && !p->record.part))
		p->verdict = REPAIR_NOTHING;
}

/* ---- from other disks ---- */

static void plan_copy_from_majority(const struct disk_set *set, const struct merged_record *m,
				    struct repair *p)
{
	if (set->area.super.disk_count == 1) {
		set_repair_verdict(p, REPAIR_REFUSE,
				   p->record.kind == RF_KIND_BALLOT
					   ? "what this node promised is nowhere else"
					   : "it is nowhere else");
	} else if (!disk_set_is_complete(set)) {
		set_repair_verdict(p, REPAIR_REFUSE,
				   "only all disks of the area together can prove it: name "
				   "all of them");
	} else if (!merge_has_majority(set, m)) {
		set_repair_verdict(p, REPAIR_REFUSE,
				   "it is lost on most disks: the copies left may be older "
				   "than what counted");
	} else {
		memcpy(p->raw, m->raw, RF_RECORD_BYTES);
		set_repair_verdict(
			p, REPAIR_WRITE,
			"the newest copy on the other disks, which are more than half of them");
	}
}

/* ---- epoch sectors ---- */

static void plan_epoch_repair(const struct disk_set *set, struct merge_reader *g,
			      const struct record *r, const struct merged_record *m,
			      struct repair *p)
{
	struct rf_epoch sector, e;
	bool have = m->newest >= 0 &&
		    !rf_epoch_decode(m->raw, &set->area.super.id, r->volume, &sector);

	/* what lies there is enough, only this disk has lost it */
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

/* A good sector that names less than was decided: on every disk. */
static void plan_stale_epoch_repair(const struct disk_set *set, struct merge_reader *g,
				    const struct record *r, const struct rf_epoch *sector,
				    struct repair out[RF_DISKS_MAX])
{
	struct rf_epoch e;
	char why[280];
	unsigned i;

	if (!repair_rebuild_epoch(set, g, r->volume, sector, &e, why) ||
	    e.epoch <= sector->epoch)
		return;
	for (i = 0; i < set->count; i++) {
		rf_epoch_encode(out[i].raw, &set->area.super.id, r->volume, &e);
		set_repair_verdict(&out[i], REPAIR_WRITE, why);
	}
}

/* ---- what its own writer writes anew ---- */

/* Certain or left: nothing waits for it, so it is no failure. A state is left even then: the
 * next leader commits what it loads on all disks. */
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

/* An order that cannot be read is not obeyed either way; an empty mailbox can take the next. */
static void plan_mailbox_repair(const struct disk_set *set, const struct merged_record *m,
				struct repair *p)
{
	if (set->area.super.disk_count > 1)
		plan_copy_from_majority(set, m, p);
	if (!disk_set_is_complete(set)) {
		set_repair_verdict(p, REPAIR_LEAVE, "the next order writes it anew");
	} else if (p->verdict != REPAIR_WRITE) {
		rf_mailbox_encode(p->raw, &set->area.super.id, p->record.index,
				  &(struct rf_mailbox){.seq = 1, .order = RF_ORDER_NONE});
		set_repair_verdict(p, REPAIR_WRITE,
				   "without an order: what stood there is obeyed by nobody");
	}
	p->is_safe_online = true;
}

/* ---- descriptors ---- */

/* All but the name follows from the disks, as `format` has it. */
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
			 "its name is nowhere else: the configuration of a node has it; say "
			 "--name %u=NAME, with all disks of the area",
			 v);
		return;
	}
	snprintf(desc.name, sizeof(desc.name), "%s", name);
	if (!v && (s->place != RF_PLACE_WHOLE || s->changes)) {
		if (!s->changes) /* else its disks may be others */
			memcpy(desc.device_id, d->super.device_id, sizeof(desc.device_id));
		format_get_data_range(s, d->size_bytes, d->base_bytes, &desc.data_offset_bytes,
				      &desc.data_bytes);
	}
	rf_volume_encode(p->raw, &s->id, v, &desc);
	p->is_safe_online = true;
	set_repair_verdict(p, REPAIR_WRITE, "with the name that was given");
}

/* ---- one record ---- */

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
		plan_self_repairing_record(
			set, g, r, m,
			"its node writes it anew when ringfenced starts there; until then "
			"it counts as perhaps alive, and a new leader waits for its lease",
			p);
		break;
	case RF_KIND_MAILBOX:
		plan_mailbox_repair(set, m, p);
		break;
	case RF_KIND_STATE:
		plan_self_repairing_record(
			set, g, r, m,
			"the next commit of its node writes it anew; a later leader has "
			"what was acknowledged from the other halves and disks",
			p);
		break;
	case RF_KIND_HISTORY:
		plan_self_repairing_record(
			set, g, r, m,
			"who led then is written nowhere else; the leader of the next "
			"epoch in this place of the ring writes it anew",
			p);
		break;
	}
}

/* What is there may be somebody's: not damage of ours to write over. */
static const char *explain_foreign_record(const void *raw, unsigned verdict, int error)
{
	const struct rf_disk_header *h = raw;

	if (verdict == RECORD_IO_ERROR && error == DISK_BEYOND_END)
		return "the device ends before it: give it its size back";
	if (verdict == RF_RECORD_BAD_VERSION && rf_get16(h->version) != RF_FORMAT_VERSION)
		return "a program of another version may have written it";
	if (verdict == RF_RECORD_FOREIGN)
		return "another cluster writes here: find out which host, and stop it first";
	return NULL;
}

static void plan_record_copy_repair(const struct disk_set *set, struct merge_reader *g,
				    const struct record *r, const struct merged_record *m,
				    struct repair *p)
{
	unsigned verdict = m->verdict[p->disk];
	const char *why = explain_foreign_record(g->buf[p->disk], verdict, m->error[p->disk]);

	/* a device gives a sector that it cannot read another place when it is written */
	p->writes_whole_stride = verdict == RECORD_IO_ERROR;
	if (why) {
		set_repair_verdict(p, REPAIR_REFUSE, why);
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
		if (m.verdict[i] != RF_RECORD_OK) /* judging read others into the buffers */
			merge_read(g, set, r, &m);
	}
	if (r->kind == RF_KIND_EPOCH && good &&
	    !rf_epoch_decode(m.raw, &set->area.super.id, r->volume, &sector))
		plan_stale_epoch_repair(set, g, r, &sector, out);
}
