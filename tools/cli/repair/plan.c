/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * All that `ringfence repair` has to do: record by record what is certain, then, where the
 * claim region of a volume cannot be made good from what is left, a later epoch
 * (new_epoch.h).
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/lib/sys/clock.h"
#include "repair.h"
#include "tools/common/tool.h"

static void add(struct repairs *a, const struct repair *p)
{
	if (a->count == a->room) {
		a->room = a->room ? 2 * a->room : 16;
		a->list = need(realloc(a->list, a->room * sizeof(*a->list)));
	}
	a->list[a->count++] = *p;
}

static bool claims(const struct repair *p, uint32_t volume)
{
	return p->record.volume == volume &&
	       (p->record.kind == RF_KIND_EPOCH || p->record.kind == RF_KIND_BALLOT);
}

/* ---- does a volume need one, and can it be? ---- */

static struct repair on_sector(const struct disk_set *set, uint32_t volume)
{
	return (struct repair){.verdict = REPAIR_REFUSE,
			       .later = true,
			       .record = record_of(&set->super, RF_KIND_EPOCH, volume, 0, 0)};
}

/* Nothing is damaged, but the next epoch would be one that was used before. */
static void find_reused(struct repairs *a, const struct disk_set *set, uint32_t volume,
			const struct later *l, uint64_t above)
{
	struct repair p = on_sector(set, volume);

	if (set->count < set->super.disk_count)
		return; /* the newest may lie on the others */
	if (later_went_back(l))
		snprintf(p.why, sizeof(p.why),
			 "no ballot knows an epoch above %" PRIu64
			 ", the sector, a state or the history names %" PRIu64
			 ": they are from an older copy",
			 l->ballots, l->sector > l->past ? l->sector : l->past);
	else if (above && l->ballots <= above)
		snprintf(p.why, sizeof(p.why),
			 "no ballot knows an epoch above %" PRIu64 ", --above says %" PRIu64,
			 l->ballots, above);
	else
		return;
	add(a, &p);
}

/* Some of it is not ours to write over, or not all disks are here: then no. */
static bool needed(const struct repairs *a, uint32_t volume)
{
	bool any = false;

	for (unsigned i = 0; i < a->count; i++) {
		const struct repair *p = &a->list[i];

		if (p->record.volume != volume || p->verdict != REPAIR_REFUSE)
			continue;
		if (claims(p, volume) && !p->later)
			return false;
		any |= p->later;
	}
	return any;
}

/* ---- opening it ---- */

static void forget_claims(struct repairs *a, uint32_t volume)
{
	unsigned kept = 0;

	for (unsigned i = 0; i < a->count; i++)
		if (!claims(&a->list[i], volume))
			a->list[kept++] = a->list[i];
	a->count = kept;
}

/* One record of the claim region, on all disks. */
static void write_claim(struct repairs *a, const struct disk_set *set, struct repair *p,
			const struct later *l, uint64_t epoch)
{
	p->verdict = REPAIR_WRITE;
	p->later = false;
	p->whole = true;
	later_encode(p->raw, &set->super, &p->record, l, epoch, rf_unix_ns());
	for (p->disk = 0; p->disk < set->count; p->disk++)
		add(a, p);
}

static void write_claims(struct repairs *a, const struct disk_set *set, uint32_t volume,
			 const struct later *l, uint64_t epoch)
{
	struct repair sector = on_sector(set, volume), ballot = sector;

	snprintf(ballot.why, sizeof(ballot.why), "epoch %" PRIu64 " was decided, for nobody",
		 epoch);
	for (uint32_t i = 1; i <= set->super.id.nodes; i++) {
		ballot.record = record_of(&set->super, RF_KIND_BALLOT, volume, i, 0);
		write_claim(a, set, &ballot, l, epoch);
	}
	/* last, like everybody who claims: what is cut off before it is a decision that the
	 * next claim finds */
	snprintf(sector.why, sizeof(sector.why),
		 "opens epoch %" PRIu64
		 ", above all that anybody can have entered; the next leader has %" PRIu64,
		 epoch, epoch + 1);
	write_claim(a, set, &sector, l, epoch);
}

static uint64_t rank(const struct repairs *a, const struct repair *p)
{
	uint64_t n = 0, mine = record_names(p->raw, &p->record);

	for (unsigned i = 0; i < a->count; i++) {
		const struct repair *q = &a->list[i];

		n += q->later && q->record.kind == p->record.kind &&
		     q->record.volume == p->record.volume &&
		     record_names(q->raw, &q->record) > mine;
	}
	return n;
}

static void restamp(struct repairs *a, const struct disk_set *set, uint32_t volume,
		    uint64_t epoch)
{
	struct repairs old = *a;

	old.list = need(malloc(a->count * sizeof(*a->list) + 1));
	memcpy(old.list, a->list, a->count * sizeof(*a->list));
	for (unsigned i = 0; i < a->count; i++)
		if (a->list[i].later && a->list[i].record.volume == volume)
			repair_restamp(set, &a->list[i], epoch, rank(&old, &old.list[i]));
	free(old.list);
}

static void open_later(struct repairs *a, const struct disk_set *set, uint32_t volume,
		       const struct later *l, const struct repair_wish *wish)
{
	uint64_t epoch = later_epoch(l, wish->above, rf_unix_ns());

	if (!epoch)
		return;
	forget_claims(a, volume);
	restamp(a, set, volume, epoch);
	write_claims(a, set, volume, l, epoch);
}

static void say_how(struct repairs *a, uint32_t volume)
{
	for (unsigned i = 0; i < a->count; i++) {
		struct repair *p = &a->list[i];
		size_t used = strlen(p->why);

		if (p->later && p->record.volume == volume)
			snprintf(p->why + used, sizeof(p->why) - used,
				 ". When ringfenced runs nowhere, --all-stopped opens a later "
				 "epoch instead");
	}
}

/* ---- all ---- */

static void judge_records(struct repairs *a, const struct disk_set *set, struct merge *g,
			  const struct repair_wish *wish, struct later *later)
{
	struct repair *one = need(calloc(RF_DISKS_MAX, sizeof(*one)));

	for (uint64_t n = 0; n < record_count(&set->super); n++) {
		struct record r = record_at(&set->super, n);

		repair_judge(set, g, &r, &later[r.volume], one);
		for (unsigned i = 0; i < set->count; i++) {
			if (r.kind == RF_KIND_VOLUME && one[i].verdict == REPAIR_REFUSE)
				repair_volume(set, wish->name[r.volume], &one[i]);
			if (one[i].verdict != REPAIR_NOTHING)
				add(a, &one[i]);
		}
	}
	free(one);
}

void repairs_make(struct repairs *a, const struct disk_set *set, struct merge *g,
		  const struct repair_wish *wish)
{
	struct later *later = need(calloc(set->super.volumes, sizeof(*later)));

	*a = (struct repairs){.count = 0};
	judge_records(a, set, g, wish, later);
	for (uint32_t v = 0; v < set->super.volumes; v++) {
		find_reused(a, set, v, &later[v], wish->above);
		if (!needed(a, v))
			continue;
		if (wish->stopped)
			open_later(a, set, v, &later[v], wish);
		else
			say_how(a, v);
	}
	free(later);
	for (unsigned i = 0; i < a->count; i++)
		a->total[a->list[i].verdict]++;
}

void repairs_free(struct repairs *a)
{
	free(a->list);
	*a = (struct repairs){.count = 0};
}
