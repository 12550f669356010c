/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Rebuilds a volume's epoch sector, which names the current epoch and its owner, from the Paxos
 * ballot records. All nodes must be stopped, and all ballots must be readable.
 *
 * Let x be the highest epoch in the ballots. The lost sector cannot have held a higher epoch,
 * because a node writes its ballot before the sector. There are four cases:
 *
 * - If x is 0, no node ever voted. The sector is rebuilt without an owner.
 * - If the highest vote for x (Paxos phase 2, `bal`) is on a majority of the disks and no node
 *   has started a higher ballot (phase 1, `mbal`), that vote names the owner of x. Any higher
 *   ballot would have to adopt the same owner, and any lower ballot would abort.
 * - If x has only reached phase 1, epoch x-1 was decided (rule NEXT_EPOCH). The votes for x-1
 *   may be overwritten, so its owner is taken from the history entry, which only the owner
 *   writes.
 * - Otherwise, the election for x is undecided, and the sector cannot be rebuilt.
 *
 * The rebuilt sector shows the epoch as still claimed. This is always safe, because the next
 * leader then waits for the owner as it would after a crash.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "daemon/lib/sys/errmsg.h"
#include "daemon/lib/sys/clock.h"
#include "repair.h"

struct ballot_tally {
	bool all_readable;
	uint32_t bad_node;
	/* The highest epoch in any Paxos ballot record. */
	uint64_t highest;
	/* The highest ballot number that any node has started in that epoch (Paxos phase 1). */
	uint64_t mbal;
	/*
	 * The leading vote in the election for the highest epoch. This is the Paxos phase 2
	 * record with the highest ballot number.
	 */
	struct rf_ballot top;
	uint32_t top_node;
	/*
	 * The number of quorum disks that hold `top`, the Paxos vote with the highest ballot
	 * number.
	 */
	unsigned top_disks;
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
		n += m->valid >> i & 1 && m->seq[i] == m->seq[m->newest];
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
			 "The election records (ballots) show that no node has ever voted, so "
			 "the volume has never had a leader.");
		return true;
	}
	e->state = RF_EPOCH_CLAIMED;
	if (v->top.bal && v->mbal <= v->top.bal && v->top_disks >= majority) {
		e->epoch = v->highest;
		e->owner = v->top.value_node;
		e->incarnation = v->top.value_incarnation;
		snprintf(
			why, REPAIR_REASON_BYTES,
			"The election record (ballot) of node %u assigns epoch %" PRIu64
			" to node %u. No later vote exists, so the elected node is restored as "
			"the leader of that epoch.",
			v->top_node, e->epoch, e->owner);
		return true;
	}
	if (!v->top.bal && v->highest > 1 &&
	    find_owner_in_history(set, g, volume, v->highest - 1, e)) {
		snprintf(why, REPAIR_REASON_BYTES,
			 "Nodes have started an election for epoch %" PRIu64
			 ", so the election for epoch %" PRIu64
			 " must have finished. The leader history shows that node %u won the "
			 "finished election.",
			 v->highest, e->epoch, e->owner);
		return true;
	}
	snprintf(why, REPAIR_REASON_BYTES,
		 "The leader of epoch %" PRIu64
		 " cannot be determined, because the election records (ballots) do not show a "
		 "completed election on a majority of the quorum disks.",
		 v->highest);
	return false;
}

bool repair_rebuild_epoch(const struct disk_set *set, struct merge_reader *g, uint32_t volume,
			  const struct rf_epoch *sector, struct rf_epoch *e,
			  char why[REPAIR_REASON_BYTES])
{
	struct ballot_tally v;

	memset(e, 0, sizeof(*e));
	if (!disk_set_is_complete(set))
		return rf_errmsg(
			why, REPAIR_REASON_BYTES, false,
			"The quorum area has %u disks, but only %u were given. Specify all "
			"quorum disks.",
			set->area.super.disk_count, disk_set_count_members(set));
	tally_ballots(&v, set, g, volume);
	if (!v.all_readable)
		return rf_errmsg(
			why, REPAIR_REASON_BYTES, false,
			"The election record (ballot) of node %u is lost, so the record of "
			"the current epoch and its leader cannot be rebuilt.",
			v.bad_node);
	if (!derive_epoch_record(set, g, volume, &v, e, why))
		return false;
	if (sector && sector->epoch == e->epoch && sector->owner == e->owner &&
	    sector->incarnation == e->incarnation) {
		/*
		 * Prefer the surviving copy of the epoch sector if it names the same epoch and
		 * owner as the rebuilt one. Only the surviving copy can show that the owner has
		 * resigned.
		 */
		*e = *sector;
		return true;
	}
	if (sector && sector->epoch >= e->epoch) {
		snprintf(
			why, REPAIR_REASON_BYTES,
			"The remaining copy of the current-epoch record contains epoch %" PRIu64
			", which contradicts the election records (ballots). According to the "
			"election records, epoch %" PRIu64 " belongs to node %u.",
			sector->epoch, e->epoch, e->owner);
		return false;
	}
	e->unix_ns = e->epoch ? rf_unix_ns() : 0;
	e->seq = sector ? sector->seq + 1 : 1;
	return true;
}
