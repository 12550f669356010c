/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Rebuilds the epoch sector of a volume from its ballots while all nodes are stopped.
 *
 * All ballots must be readable. Let x be their highest instance. The epoch sector cannot have
 * been above x, because its writer has a ballot for that epoch or a later epoch. There are four
 * cases:
 *
 * - If x is 0, no node ever voted, so no epoch had an owner. The state is NONE.
 * - If the highest vote (bal) in x is on a majority of the disks and no promise (mbal) in x is
 *   higher, its value is chosen. A higher ballot would have to adopt that value, and a lower
 *   ballot would abort.
 * - If x has promises but no votes, x-1 was decided (rule NEXT_EPOCH). Its ballots may be
 *   overwritten, but its history entry identifies the owner, because only the owner writes that
 *   entry.
 * - In any other case, the outcome of x is still open, and the sector cannot be rebuilt.
 *
 * The sector is written as CLAIMED. This is always safe, because the next leader then waits for
 * the owner as it would after a crash.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "daemon/lib/sys/clock.h"
#include "repair.h"

struct ballot_tally {
	bool all_readable;
	uint32_t bad_node;
	/*
	 * The highest epoch (Paxos instance) in any ballot record, and the highest ballot
	 * number that a node has started in that epoch.
	 */
	uint64_t highest, mbal;
	/*
	 * The ballot record that proposed an owner for the highest epoch with the highest
	 * ballot number.
	 */
	struct rf_ballot top;
	uint32_t top_node;
	/* The number of disks that have the same version of the ballot record `top`. */
	unsigned top_disks;
	bool differ;
};

static void tally_ballot(struct ballot_tally *v, uint32_t node, const struct rf_ballot *b,
			 unsigned disks)
{
	if (b->instance > v->highest) {
		v->highest = b->instance;
		v->mbal = 0;
		v->top_node = 0;
		v->top.bal = 0;
	}
	if (b->instance != v->highest || !b->instance)
		return;
	if (b->mbal > v->mbal)
		v->mbal = b->mbal;
	if (b->bal > v->top.bal) {
		v->top = *b;
		v->top_node = node;
		v->top_disks = disks;
	}
}

static unsigned count_newest_copies(const struct disk_set *set, const struct merged_record *m)
{
	unsigned i, n = 0;

	for (i = 0; i < set->count; i++)
		n += !m->verdict[i] && m->seq[i] == m->seq[m->newest];
	return n;
}

static void tally_ballots(struct ballot_tally *v, const struct disk_set *set,
			  struct merge_reader *g, uint32_t volume)
{
	struct rf_ballot b;
	struct merged_record m;
	uint32_t i;

	memset(v, 0, sizeof(*v));
	v->all_readable = true;
	for (i = 1; i <= set->area.super.id.nodes; i++) {
		struct record r = record_locate(&set->area.super, RF_KIND_BALLOT, volume, i, 0);
		bool good = merge_decode(g, set, &r, &m, &b, sizeof(b));

		for (unsigned d = 0; d < set->count; d++)
			if (m.verdict[d] != RF_RECORD_OK ||
			    record_find_out_of_range(g->buf[d], &r, NULL)) {
				v->all_readable = false;
				v->bad_node = i;
			}
		if (good)
			tally_ballot(v, i, &b, count_newest_copies(set, &m));
	}
}

/*
 * Finds the owner of epoch `e` in its history entry, which only that owner writes. Returns
 * false if the entry is missing.
 */
static bool find_owner_in_history(const struct disk_set *set, struct merge_reader *g,
				  uint32_t volume, uint64_t e, struct rf_epoch *out)
{
	uint32_t index = (uint32_t)(e % set->area.super.history);
	struct record r = record_locate(&set->area.super, RF_KIND_HISTORY, volume, index, 0);
	struct rf_history h;

	if (!merge_decode(g, set, &r, NULL, &h, sizeof(h)) || h.epoch != e)
		return false;
	out->epoch = e;
	out->owner = h.owner;
	out->incarnation = h.incarnation;
	return true;
}

static bool derive_epoch_record(const struct disk_set *set, struct merge_reader *g,
				uint32_t volume, const struct ballot_tally *v,
				struct rf_epoch *e, char why[REPAIR_REASON_BYTES])
{
	unsigned majority = rf_area_majority(&set->area);

	if (!v->highest) {
		e->state = RF_EPOCH_NONE;
		snprintf(why, REPAIR_REASON_BYTES,
			 "The Paxos ballot records show that no node has ever voted, so no "
			 "epoch has had an owner.");
		return true;
	}
	e->state = RF_EPOCH_CLAIMED;
	if (v->top.bal && v->mbal <= v->top.bal && v->top_disks >= majority) {
		e->epoch = v->highest;
		e->owner = v->top.value_node;
		e->incarnation = v->top.value_incarnation;
		snprintf(why, REPAIR_REASON_BYTES,
			 "The ballot of node %u decides epoch %" PRIu64
			 " for node %u, and no higher ballot exists.",
			 v->top_node, e->epoch, e->owner);
		return true;
	}
	if (!v->top.bal && v->highest > 1 &&
	    find_owner_in_history(set, g, volume, v->highest - 1, e)) {
		snprintf(why, REPAIR_REASON_BYTES,
			 "The attempts to claim epoch %" PRIu64 " prove that epoch %" PRIu64
			 " was decided. Its history entry shows node %u as the owner.",
			 v->highest, e->epoch, e->owner);
		return true;
	}
	snprintf(why, REPAIR_REASON_BYTES,
		 "The owner of epoch %" PRIu64
		 " cannot be determined, because the ballots do not show a final vote on a "
		 "majority of the disks.",
		 v->highest);
	return false;
}

bool repair_rebuild_epoch(const struct disk_set *set, struct merge_reader *g, uint32_t volume,
			  const struct rf_epoch *sector, struct rf_epoch *e,
			  char why[REPAIR_REASON_BYTES])
{
	struct ballot_tally v;

	memset(e, 0, sizeof(*e));
	if (!disk_set_is_complete(set)) {
		snprintf(why, REPAIR_REASON_BYTES,
			 "The quorum area has %u disks, but only %u were given. Specify all "
			 "quorum disks.",
			 set->area.super.disk_count, disk_set_count_members(set));
		return false;
	}
	tally_ballots(&v, set, g, volume);
	if (!v.all_readable) {
		snprintf(why, REPAIR_REASON_BYTES,
			 "The ballot of node %u is lost, so the epoch sector cannot be rebuilt "
			 "from the ballots.",
			 v.bad_node);
		return false;
	}
	if (!derive_epoch_record(set, g, volume, &v, e, why))
		return false;
	if (sector && sector->epoch == e->epoch && sector->owner == e->owner &&
	    sector->incarnation == e->incarnation) {
		/*
		 * Keep the surviving copy of the epoch sector instead of the rebuilt one. It
		 * agrees with the ballots, and it may also show that the owner gave up the
		 * leadership.
		 */
		*e = *sector;
		return true;
	}
	if (sector && sector->epoch >= e->epoch) {
		snprintf(why, REPAIR_REASON_BYTES,
			 "The remaining copy of the epoch sector contains epoch %" PRIu64
			 ", which contradicts the ballots. They decide epoch %" PRIu64
			 " for node %u.",
			 sector->epoch, e->epoch, e->owner);
		return false;
	}
	e->unix_ns = e->epoch ? rf_unix_ns() : 0;
	e->seq = sector ? sector->seq + 1 : 1;
	return true;
}
