/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lets `ringfence repair` move a volume to a new, higher epoch while all nodes are stopped.
 *
 * An epoch is the term of one leader, and one Paxos instance elects that leader. The quorum
 * disks hold each node's votes in a ballot record, and the latest result in the epoch sector.
 * A gate is a device that blocks the writes of a node that is not the leader.
 *
 * If a node's ballot record is lost on every disk, its votes are unknown. Every epoch in which
 * it may have voted is then unsafe to continue. (The node recovers by itself if it returns and
 * an epoch sector is left; see daemon/core/self_repair.c.) The repair therefore skips to a
 * higher epoch F. It writes the records as if a node had won F and resigned at once, using a
 * daemon run ID (incarnation) that no real daemon can have.
 *
 * This differs from a real election in two ways.
 *
 * 1. The repair skips Paxos phase 1, which checks whether F already has an owner (rule ADOPT).
 *    This is safe if no node has ever tried to claim F. A node tries an epoch only after the
 *    previous one was decided, so F is chosen as follows:
 *    - If all ballots are readable, F is their highest epoch plus 1. Neither a node nor the
 *      epoch sector can be ahead of the ballots.
 *    - If a ballot is lost, its node may have claimed epochs that left no committed state and
 *      no history entry. If the epoch sector is lost too, there may be many, because a node
 *      whose fence fails claims up to three epochs per second. rf_epoch_after_loss() therefore
 *      derives F from the wall clock at 16 epochs per second, which no cluster can have
 *      reached.
 *    A leader writes the epoch sector durably before it opens a gate, switches an NBD server or
 *    takes a reservation. An epoch that never reached the sector is therefore known only to the
 *    nodes, which are all stopped.
 * 2. Epoch F-1 was never decided, although a ballot for F normally implies that it was (rule
 *    BALLOT_BEYOND). This is harmless, because the next candidate finds F decided and claims
 *    F+1.
 *
 * A component that returns with an old epoch is still fenced. Gates, lease renewals and claims
 * read the epoch sector and the ballots, and find the newer epoch F. An NBD connection is
 * served until the next leader switches the server. The nodes' heartbeat records are unchanged,
 * so the next leader waits for any gate that is still open, as it does after a crash.
 *
 * The repair first waits for in-flight writes, as a joining node does (rule JOIN_WAIT). A write
 * that arrives even later could roll back one record, but F remains in effect as long as any
 * other record contains it.
 */
#include "new_epoch.h"
#include "ringfence/reservation.h"

/*
 * The amount that a repair adds to the sequence number of a record. A disk that is unreadable
 * during the repair may hold a later version of the record. The large step ensures that the
 * repaired version still counts as newest when that disk returns.
 */
#define SEQUENCE_JUMP (1ull << 20)
/*
 * The placeholder for the daemon run ID (incarnation) in repaired records. Real IDs are always
 * odd, so this even value never matches a daemon. Its bytes spell "repair" in ASCII.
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
		 * If a Paxos ballot record is lost, the highest epoch in use is unknown. Losing
		 * the record of the current leader (epoch sector) does not have this effect,
		 * because its epoch is never higher than the highest epoch in the ballots.
		 */
		l->has_lost_record |= r->kind == RF_KIND_BALLOT;
		return;
	}
	if (record_find_out_of_range(raw, r, NULL)) {
		/*
		 * Treat a record with an implausibly large counter as lost. A node may have
		 * derived its epochs from the bad value, so the highest epoch in use is
		 * unknown.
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
 * A node writes each new epoch to its Paxos ballot record before any other record. If another
 * record has a higher epoch than all ballots, the ballots must have been restored from an older
 * copy.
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
