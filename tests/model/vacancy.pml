/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Models a lease renewal that skips the ballot of a vacant node ID (rule VACANT_SKIP and the
 * three that follow it in ringfence-protocol(7)).
 *
 * A leader renews its lease on three disks while another node joins, may vote, and leaves. That
 * node follows only rules that every release has. Both may skip any disk, and any copy of the
 * other node's slot may become unreadable. The renewal follows any number of earlier ones.
 *
 * claim.pml shows that the exclusion is safe if a renewal reads every ballot. A skipped ballot is
 * harmless if the renewal's slot record was durable on a majority before the vote. The voter's
 * fresh read then sees that record, and its wait for the lease starts after the renewal began.
 * The model checks this for every skipped vote. The disks are alike, so only one has ballots.
 */
#ifndef JOINS
#define JOINS 1
#endif
#ifndef CORRUPTIONS
#define CORRUPTIONS 0
#endif

#define HAS(set, d) ((set) >> (d) & 1)
#define MOST(set) (HAS(set, 0) + HAS(set, 1) + HAS(set, 2) >= 2)

/* The other node's slot is in use, unreadable, or free after that many joins. */
#define IN_USE 1
#define UNREADABLE 2
#define FREE(joins) (3 + (joins))

byte slot[3] = FREE(0), corruptions;
bit has_vote, is_vote_harmless;

/* The leader. */
bit is_durable;	   /* The renewal's slot record is on a majority of the disks. */
bit is_reading;	   /* The renewal's read of all slots has begun. */
bit knows_ballots; /* A read of the whole region has found no vote since the last change. */
byte known_slot[3] = FREE(0), submitted, answered;
byte in_flight[3]; /* The result of a read that the leader has not received yet, or 0. */

/* The other node. */
mtype = { ABSENT, JOINING, JOINED };
mtype stage = ABSENT;
byte joins, written;

#ifdef NO_VACANT_AFTER
#define MAY_READ_SLOTS true
#else
#define MAY_READ_SLOTS is_durable
#endif
#ifdef NO_VACANT_MAJORITY
#define IS_ANSWERED answered
#else
#define IS_ANSWERED MOST(answered)
#endif
#ifdef NO_VACANT_READABLE
#define IF_UNREADABLE known_slot[d]
#else
#define IF_UNREADABLE IN_USE
#endif
#ifdef NO_JOIN_CHECK
#define HAS_JOINED written
#else
#define HAS_JOINED MOST(written)
#endif
#ifdef NO_FREE_LAST
#define MAY_VOTE (stage == JOINED || (stage == ABSENT && joins))
#else
#define MAY_VOTE (stage == JOINED)
#endif
#define SHOWS_FREE(d) (!HAS(answered, d) || known_slot[d] >= FREE(0))
#define IS_VACANT (IS_ANSWERED && SHOWS_FREE(0) && SHOWS_FREE(1) && SHOWS_FREE(2))

inline receive_slot() {
#ifndef NO_VACANT_UNCHANGED
	knows_ballots = (in_flight[d] == known_slot[d] -> knows_ballots : 0);
#endif
	known_slot[d] = in_flight[d];
	in_flight[d] = 0;
	answered = answered | (submitted & 1 << d)
}

active [3] proctype disk()
{
	byte d = _pid;

end:	do
	:: d_step { !in_flight[d] && !HAS(submitted, d) ->
		submitted = submitted | is_reading << d;
		in_flight[d] = (slot[d] == UNREADABLE -> IF_UNREADABLE : slot[d]) }
	:: d_step { in_flight[d] -> receive_slot() }
	:: d_step { stage == JOINING -> slot[d] = IN_USE; written = written | 1 << d }
	:: d_step { stage == JOINED -> slot[d] = IN_USE }
	:: d_step { stage == ABSENT -> slot[d] = FREE(joins) }
	:: d_step { corruptions < CORRUPTIONS -> corruptions++; slot[d] = UNREADABLE }
	od
}

active proctype leader()
{
end:	do
	:: d_step { !has_vote -> knows_ballots = 1 }
	:: is_durable = 1
	:: d_step { MAY_READ_SLOTS -> is_reading = 1 }
	:: d_step { is_durable && IS_VACANT && knows_ballots && has_vote -> assert(is_vote_harmless) }
	od
}

active proctype other_node()
{
end:	do
	:: d_step { stage == ABSENT && joins < JOINS -> stage = JOINING; joins++ }
	:: d_step { stage == JOINING && HAS_JOINED -> stage = JOINED; written = 0 }
	:: d_step { MAY_VOTE && !has_vote -> has_vote = 1; is_vote_harmless = is_durable }
	:: d_step { stage == JOINED -> stage = ABSENT }
	od
}
