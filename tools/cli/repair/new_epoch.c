/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Chooses and encodes a new, higher epoch for a volume while all nodes are stopped.
 *
 * A ballot that is nowhere else takes the promises of its node with it: in the instance it
 * was in, and in any that may have been entered, nobody can go on. (Its node makes that good
 * by itself, if it comes back and an epoch sector is left: daemon/core/self_repair.c.) So
 * `repair` claims an epoch F beyond all of these, for an incarnation that never was, and
 * releases it: the sector and every ballot say that F was decided. A node that had claimed F
 * and left at once would have left the same, but for two things.
 *
 * 1. It did without phase 1, which looks for a value that others chose in F (rule ADOPT).
 *    There is none if nobody ever entered F. Who enters e has seen e-1 decided, so
 *      - with all ballots readable nobody was above the largest instance x, and the sector
 *        names no more than that: F = x + 1;
 *      - a lost ballot is ahead of all that is left only by epochs of its own node that left
 *        nothing elsewhere: no state, which each leader commits before it acts, no entry of
 *        the history. Without the sector these may be many: a node whose fence refuses it
 *        claims up to three a second. rf_epoch_after_loss() gives the time in sixteenths of a
 *        second: no area has counted so far.
 *    And whoever acted in an epoch, opened a gate, switched a target or took a reservation,
 *    had its sector durable first: what was only voted for was never seen by anybody but
 *    nodes, and none of them runs.
 * 2. F-1 was not decided, though an instance F says so (rule BALLOT_BEYOND). Nobody can claim
 * it any more: the next claim finds F decided, for nobody, and is one for F+1.
 *
 * Who comes back with something old. A gate, a renewal and a claim read the region and find
 * F: superseded. A connection to a target is served until the next leader switches it, and a
 * slot that says open is waited for, as after any leader that died: slots stay as they are.
 * Late writes. Repair waits for as long as they can be under way, like a node that joins
 * (rule JOIN_WAIT). One that came later still would turn one record back; any other one that
 * says F is enough.
 */
#include "new_epoch.h"
#include "ringfence/reservation.h"

/* A lost record may have had a higher one, on a disk that comes back one day. */
#define SEQUENCE_JUMP (1ull << 20)
/* Of nobody: those of daemons are odd. The bytes read "repair". */
#define REPAIR_INCARNATION 0x7265706169720000ull

static void raise_to(uint64_t *to, uint64_t value)
{
	if (value > *to)
		*to = value;
}

void epoch_scan_add_record(struct epoch_scan *l, const struct rf_super *s,
			   const struct record *r, const void *raw)
{
	bool claims = r->kind == RF_KIND_EPOCH || r->kind == RF_KIND_BALLOT;

	if (!raw || record_check(raw, s, r) != RF_RECORD_OK) {
		l->has_lost_record |=
			r->kind == RF_KIND_BALLOT; /* these bound what a sector names */
		return;
	}
	if (record_find_out_of_range(raw, r, NULL)) {
		l->has_lost_record = true; /* and somebody may have gone on from it */
		return;
	}
	raise_to(r->kind == RF_KIND_EPOCH    ? &l->sector
		 : r->kind == RF_KIND_BALLOT ? &l->ballots
					     : &l->history,
		 record_referenced_epoch(raw, r));
	if (claims)
		raise_to(&l->seq, record_seq(raw));
}

/* The sector names no more than some ballot knows, states and history no more than both. */
bool epoch_scan_shows_rollback(const struct epoch_scan *l)
{
	return !l->has_lost_record && (l->history > l->ballots || l->sector > l->ballots);
}

uint64_t epoch_scan_next_epoch(const struct epoch_scan *l, uint64_t above, uint64_t unix_ns)
{
	bool known = !l->has_lost_record && !above && !epoch_scan_shows_rollback(l);
	uint64_t top = l->ballots;

	raise_to(&top, l->sector);
	raise_to(&top, l->history);
	raise_to(&top, above);
	top = known ? top + 1 : rf_epoch_after_loss(top, unix_ns);
	return top < RF_PR_EPOCH_MAX ? top : 0;
}

void epoch_scan_encode_claim(void *raw, const struct rf_super *s, const struct record *r,
			     const struct epoch_scan *l, uint64_t epoch, uint64_t unix_ns)
{
	uint64_t number = 1ull << RF_BALLOT_NODE_BITS | r->index;

	if (r->kind == RF_KIND_BALLOT)
		rf_ballot_encode(raw, &s->id, r->volume, r->index,
				 &(struct rf_ballot){.seq = l->seq + SEQUENCE_JUMP,
						     .instance = epoch,
						     .mbal = number,
						     .bal = number,
						     .value_node = 1,
						     .value_incarnation = REPAIR_INCARNATION});
	else
		rf_epoch_encode(raw, &s->id, r->volume,
				&(struct rf_epoch){.seq = l->seq + SEQUENCE_JUMP,
						   .epoch = epoch,
						   .incarnation = REPAIR_INCARNATION,
						   .owner = 1,
						   .state = RF_EPOCH_RELEASED,
						   .unix_ns = unix_ns});
}
