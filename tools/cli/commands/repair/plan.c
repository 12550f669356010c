/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Builds the repair plan for a quorum area. Each record is first planned separately. If a
 * volume's election records (epoch sector and Paxos ballots) cannot be rebuilt from the intact
 * records, the plan moves the volume to a new, higher epoch (new_epoch.h).
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/lib/sys/clock.h"
#include "repair.h"
#include "tools/common/tool.h"

static void append_repair(struct repair_plan *a, const struct repair *p)
{
	if (a->count == a->capacity) {
		a->capacity = a->capacity ? 2 * a->capacity : 16;
		a->list = check_alloc(realloc(a->list, a->capacity * sizeof(*a->list)));
	}
	a->list[a->count++] = *p;
}

static bool is_claim_repair(const struct repair *p, uint32_t volume)
{
	return p->record.volume == volume &&
	       (p->record.kind == RF_KIND_EPOCH || p->record.kind == RF_KIND_BALLOT);
}

static struct repair make_epoch_repair(const struct disk_set *set, uint32_t volume)
{
	return (struct repair){
		.verdict = REPAIR_REFUSE,
		.needs_new_epoch = true,
		.record = record_locate(&set->area.super, RF_KIND_EPOCH, volume, 0, 0)};
}

/*
 * Plans a new, higher epoch if the next election would reuse an epoch number. This happens when
 * the quorum disks were restored from an older copy, even though every record is valid.
 */
static void detect_epoch_reuse(struct repair_plan *a, const struct disk_set *set,
			       uint32_t volume, const struct epoch_scan *l, uint64_t above)
{
	struct repair p = make_epoch_repair(set, volume);

	/*
	 * Epoch reuse can be detected only with all quorum disks, because a missing disk may
	 * have the newest records.
	 */
	if (!disk_set_is_complete(set))
		return;
	if (epoch_scan_shows_rollback(l))
		snprintf(p.reason, sizeof(p.reason),
			 "The election records (ballots) were restored from an older copy. "
			 "Their highest epoch is %" PRIu64
			 ", but other records of the volume already "
			 "contain epoch %" PRIu64 ".",
			 l->ballots, l->sector > l->history ? l->sector : l->history);
	else if (above && l->ballots <= above)
		snprintf(p.reason, sizeof(p.reason),
			 "The highest epoch in the election records (ballots) is %" PRIu64
			 ". A new epoch is needed, because --above requires an epoch higher "
			 "than %" PRIu64 ".",
			 l->ballots, above);
	else
		return;
	append_repair(a, &p);
}

/*
 * Returns true if the volume has damage that skipping to a higher epoch would repair. Returns
 * false if a quorum disk is missing, or if the epoch sector or a Paxos ballot record must not
 * be overwritten.
 */
static bool needs_new_epoch(const struct repair_plan *a, uint32_t volume)
{
	bool any = false;

	for (unsigned i = 0; i < a->count; i++) {
		const struct repair *p = &a->list[i];

		if (p->record.volume != volume || p->verdict != REPAIR_REFUSE)
			continue;
		if (is_claim_repair(p, volume) && !p->needs_new_epoch)
			return false;
		any |= p->needs_new_epoch;
	}
	return any;
}

static void drop_claim_repairs(struct repair_plan *a, uint32_t volume)
{
	unsigned kept = 0;

	for (unsigned i = 0; i < a->count; i++)
		if (!is_claim_repair(&a->list[i], volume))
			a->list[kept++] = a->list[i];
	a->count = kept;
}

/*
 * Plans to overwrite the epoch sector or one Paxos ballot record on all disks, so that it
 * contains the new epoch.
 */
static void plan_claim_write(struct repair_plan *a, const struct disk_set *set,
			     struct repair *p, const struct epoch_scan *l, uint64_t epoch)
{
	p->verdict = REPAIR_WRITE;
	p->needs_new_epoch = false;
	p->writes_whole_stride = true;
	epoch_scan_encode_claim(p->raw, &set->area.super, &p->record, l, epoch, rf_unix_ns());
	for (p->disk = 0; p->disk < set->count; p->disk++)
		append_repair(a, p);
}

static void plan_claim_writes(struct repair_plan *a, const struct disk_set *set,
			      uint32_t volume, const struct epoch_scan *l, uint64_t epoch)
{
	struct repair sector = make_epoch_repair(set, volume), ballot = sector;

	snprintf(ballot.reason, sizeof(ballot.reason),
		 "The node's election record (ballot) is rewritten to mark epoch %" PRIu64
		 " as already used, so that the next leader gets a higher epoch.",
		 epoch);
	for (uint32_t i = 1; i <= set->area.super.id.nodes; i++) {
		ballot.record = record_locate(&set->area.super, RF_KIND_BALLOT, volume, i, 0);
		plan_claim_write(a, set, &ballot, l, epoch);
	}
	/*
	 * Write the epoch sector after the Paxos ballot records, as a node does when it claims
	 * a volume. If the repair is interrupted in between, the next node that claims the
	 * volume finds the new epoch in the ballots.
	 */
	snprintf(sector.reason, sizeof(sector.reason),
		 "The repair starts epoch %" PRIu64
		 ", which is higher than any epoch that a node may have used. The next leader "
		 "gets epoch %" PRIu64 ".",
		 epoch, epoch + 1);
	plan_claim_write(a, set, &sector, l, epoch);
}

static uint64_t count_newer_records(const struct repair_plan *a, const struct repair *p)
{
	uint64_t n = 0, own_epoch = record_referenced_epoch(p->raw, &p->record);

	for (unsigned i = 0; i < a->count; i++) {
		const struct repair *q = &a->list[i];

		n += q->needs_new_epoch && q->record.kind == p->record.kind &&
		     q->record.volume == p->record.volume &&
		     record_referenced_epoch(q->raw, &q->record) > own_epoch;
	}
	return n;
}

static void renumber_record_epochs(struct repair_plan *a, const struct disk_set *set,
				   uint32_t volume, uint64_t epoch)
{
	struct repair_plan old = *a;

	old.list = check_alloc(malloc(a->count * sizeof(*a->list) + 1));
	memcpy(old.list, a->list, a->count * sizeof(*a->list));
	for (unsigned i = 0; i < a->count; i++)
		if (a->list[i].needs_new_epoch && a->list[i].record.volume == volume)
			repair_renumber_epoch(set, &a->list[i], epoch,
					      count_newer_records(&old, &old.list[i]));
	free(old.list);
}

static void plan_new_epoch(struct repair_plan *a, const struct disk_set *set, uint32_t volume,
			   const struct epoch_scan *l, const struct repair_options *options)
{
	uint64_t epoch = epoch_scan_next_epoch(l, options->above_epoch, rf_unix_ns());

	if (!epoch)
		return;
	drop_claim_repairs(a, volume);
	renumber_record_epochs(a, set, volume, epoch);
	plan_claim_writes(a, set, volume, l, epoch);
}

static void append_all_stopped_hint(struct repair_plan *a, uint32_t volume)
{
	for (unsigned i = 0; i < a->count; i++) {
		struct repair *p = &a->list[i];
		size_t used = strlen(p->reason);

		if (p->needs_new_epoch && p->record.volume == volume)
			snprintf(p->reason + used, sizeof(p->reason) - used,
				 " Stop ringfenced on all hosts, then use --all-stopped to "
				 "continue with a new, higher epoch for the volume's leader "
				 "elections.");
	}
}

static void plan_record_repairs(struct repair_plan *a, const struct disk_set *set,
				struct merge_reader *g, const struct repair_options *options,
				struct epoch_scan *scans)
{
	struct repair *per_disk = check_alloc(calloc(RF_DISKS_MAX, sizeof(*per_disk)));

	for (uint64_t n = 0; n < record_count(&set->area.super); n++) {
		struct record r = record_at(&set->area.super, n);
		uint32_t volume =
			r.kind == RF_KIND_LOCKS ? rf_host_lease_of(r.index) : r.volume;

		/* A pool has thousands of these. Other repairs read records out of order. */
		if (r.kind == RF_KIND_LOCKS)
			merge_read_ahead_from(g, &set->area.super, &r);
		repair_plan_record(set, g, &r, &scans[volume], per_disk);
		for (unsigned i = 0; i < set->count; i++) {
			if (r.kind == RF_KIND_VOLUME && per_disk[i].verdict == REPAIR_REFUSE)
				repair_rebuild_volume(set, options->name[r.volume],
						      &per_disk[i]);
			if (per_disk[i].verdict != REPAIR_NOTHING)
				append_repair(a, &per_disk[i]);
		}
	}
	merge_set_readahead(g, 0, 0); /* Later reads must see what has been written since. */
	free(per_disk);
}

void repair_plan_build(struct repair_plan *a, const struct disk_set *set,
		       struct merge_reader *g, const struct repair_options *options)
{
	struct epoch_scan *scans = check_alloc(calloc(set->area.super.volumes, sizeof(*scans)));

	*a = (struct repair_plan){.count = 0};
	plan_record_repairs(a, set, g, options, scans);
	for (uint32_t v = 0; v < set->area.super.volumes; v++) {
		detect_epoch_reuse(a, set, v, &scans[v], options->above_epoch);
		if (!needs_new_epoch(a, v))
			continue;
		if (options->all_stopped)
			plan_new_epoch(a, set, v, &scans[v], options);
		else
			append_all_stopped_hint(a, v);
	}
	free(scans);
	for (unsigned i = 0; i < a->count; i++)
		a->total[a->list[i].verdict]++;
}

void repair_plan_free(struct repair_plan *a)
{
	free(a->list);
	*a = (struct repair_plan){.count = 0};
}
