/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Chooses and encodes a new, higher epoch for a volume while all nodes are stopped.
 *
 * If a ballot is lost on every disk, the promises of its node are unknown, and no node can
 * safely continue in any Paxos instance that this node may have entered. (The node recovers by
 * itself if it returns and an epoch sector is left; see daemon/core/self_repair.c.) `ringfence
 * repair` therefore writes an epoch F above all such instances as decided and released, with an
 * incarnation that no daemon can have. The result equals that of a node that claimed F and left
 * at once, with two differences.
 *
 * 1. The repair skips Paxos phase 1, which looks for a value that was already chosen in F (rule
 *    ADOPT). This is safe if no node ever entered F. A node enters epoch e only after e-1 was
 *    decided, so F is chosen as follows:
 *    - If all ballots are readable, no node was above their highest instance x, and the epoch
 *      sector is not above x either. F is x + 1.
 *    - A lost ballot can exceed all remaining records only by epochs of its own node that left
 *      no committed state and no history entry. Without the epoch sector there may be many of
 *      these, because a node whose fence fails claims up to three epochs per second.
 *      rf_epoch_after_loss() therefore uses the time in sixteenths of a second, which no area
 *      can have reached.
 *    A leader makes its epoch sector durable before it opens a gate, switches an NBD server or
 *    takes a reservation. An epoch that was only voted for is thus known only to nodes, and all
 *    nodes are stopped.
 * 2. Epoch F-1 was never decided, although instance F implies that it was (rule BALLOT_BEYOND).
 *    This is harmless, because the next claim finds F decided and claims F+1.
 *
 * A component that returns with an old epoch is still fenced. Gates, lease renewals and claims
 * read the claim region and find that F supersedes them. An NBD connection is served until the
 * next leader switches the server. The slots are unchanged, so the next leader waits for any
 * open gate, as it does after a crash.
 *
 * The repair waits for writes in flight as a joining node does (rule JOIN_WAIT). An even later
 * write could roll back one record, but any other record that contains F is sufficient.
 */
#include "new_epoch.h"
#include "ringfence/reservation.h"

/*
 * Repaired records get a sequence number that is higher by this amount. A disk that is
 * unreadable during the repair may contain a higher number than the readable records, and its
 * copy must not count as newer when the disk returns.
 */
#define SEQUENCE_JUMP (1ull << 20)
/*
 * The incarnation (the ID of one daemon run) that repaired records contain. It is even, so it
 * cannot match a real incarnation, which is always odd. Its bytes spell "repair" in ASCII.
 */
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
		/*
		 * Only a lost ballot record can hide a higher epoch. The epoch in a lost epoch
		 * sector cannot exceed the highest epoch in the ballots.
		 */
		l->has_lost_record |= r->kind == RF_KIND_BALLOT;
		return;
	}
	if (record_find_out_of_range(raw, r, NULL)) {
		/*
		 * Treat a record with an out-of-range counter as lost. The highest epoch in use
		 * is then unknown, because a node may have continued counting from that value.
		 */
		l->has_lost_record = true;
		return;
	}
	raise_to(r->kind == RF_KIND_EPOCH    ? &l->sector
		 : r->kind == RF_KIND_BALLOT ? &l->ballots
					     : &l->history,
		 record_referenced_epoch(raw, r));
	if (claims)
		raise_to(&l->seq, record_seq(raw));
}

/*
 * In a consistent area, no epoch sector, committed state or history entry has a higher epoch
 * than the Paxos ballot records. A higher epoch therefore shows that the ballots were rolled
 * back.
 */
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
