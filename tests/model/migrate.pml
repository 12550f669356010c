/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Models one volume that moves from area A to area B while its owner continues to write
 * (CHANGES in ringfence-protocol(7)). Time, delayed writes, gates and the checked properties
 * are as in claim.pml, so read that file first. This model has one disk, and freeze.pml covers
 * several disks and concurrent changes.
 *
 * A node may freeze its ballot in A at any moment. A node that has joined A and finds it frozen
 * switches to B and keeps its leadership. It copies the highest epoch to its ballot in B and
 * then writes its slot there. After that, B is populated, and a node that starts joins B.
 * Leases in A are longer than in B, unless SAME_LEASE is defined.
 *
 * With SETTLES, a node in B may declare the change complete. All nodes then forget the leases of
 * A at once, as a daemon does that starts afterwards.
 *
 * Each -DNO_... option removes one rule.
 */
#define N 2
#ifndef EPOCHS
#define EPOCHS 2
#endif
#ifndef BALLOTS
#define BALLOTS 2
#endif
#ifndef CRASHES
#define CRASHES 0
#endif
#ifndef GIVEUPS
#define GIVEUPS 0
#endif

#define A 0
#define B 1
#ifdef SAME_LEASE
#define LEASE(a) 1
#else
#define LEASE(a) (2 - (a))
#endif
#define GRACE 1
#define WAIT(a) (LEASE(a) + GRACE)

#define AT(a, i) ((a) * N + (i))	/* a record of node i in area a */
#define MINE ballot[AT(area[i], i)]
#define OTHERS ballot[AT(area[i], 1 - i)]
#define OTHERS_SLOT slot[AT(area[i], 1 - i)]
#define OWNER(i) (1 + (i) + N * inc[i])
#define MAX(a, b) ((a) > (b) -> (a) : (b))

mtype = { BALLOT, SEAL, SECTOR, SLOT,
	  DOWN, IDLE, PHASE1, PHASE2, PUBLISH, EXCLUDE, RENEW, GRANT, LEAD, DRAIN, CARRY, ARRIVE };

typedef Ballot { byte inst, mbal, bal, val };
typedef Write { mtype kind; byte where, inst, mbal, bal, val };

/* The disk. */
byte sector[2];
Ballot ballot[2 * N];
bit slot[2 * N];	/* its gate may be open */
bit seal[N];
bit arrived[N];		/* it has written its slot in B */
Write out[N];
Write ghost[N];

/* The nodes. */
mtype pc[N] = IDLE;
byte inc[N], epoch[N], age[N];
bit area[N];
bit sealing[N];
byte left[N];		/* until the other's lease has run out */
byte inherited[N];	/* until one that it had from A has */
#ifdef SETTLES
bit switched[N];	/* it has continued its incarnation in B */
byte expiry[N];		/* until every lease of A has run out, if those of B are shorter */
bit settled;
#endif

/* The gates. */
byte gate[N], lease[N], flying[N], flight[N];

/* The oracles. */
byte newest;
byte owner[EPOCHS + 1];
byte crashes, giveups;

hidden byte k, next_e;

#define LANDED(i) (out[i].kind == 0)
#define FREE(i, what) (LANDED(i) && ghost[i].kind != (what))
#define AREA_FROZEN (seal[0] || seal[1])
#define AREA_POPULATED (arrived[0] || arrived[1])
#ifdef NO_SEAL
#define UNREADABLE false
#else
#define UNREADABLE (area[i] == A && AREA_FROZEN)
#endif
#define VOTED(b) (b.inst == 0 -> 0 : b.inst - (b.bal == 0))
#define SUPERSEDED (sector[area[i]] > epoch[i] || VOTED(MINE) > epoch[i] || VOTED(OTHERS) > epoch[i])
#define OVERTAKEN (sector[area[i]] >= epoch[i] || OTHERS.inst > epoch[i] || \
		   (OTHERS.inst == epoch[i] && OTHERS.mbal > MINE.mbal))

inline copy(to, from) { to.inst = from.inst; to.mbal = from.mbal; to.bal = from.bal; to.val = from.val }

inline clear(w) { w.kind = 0; w.where = 0; w.inst = 0; w.mbal = 0; w.bal = 0; w.val = 0 }

inline submit(what, e) { out[i].kind = what; out[i].where = area[i]; out[i].inst = e }

inline land(w)
{
	if
	:: w.kind == BALLOT -> copy(ballot[AT(w.where, i)], w); seal[i] = seal[i] && w.where == B
	:: w.kind == SEAL -> seal[i] = 1
	:: w.kind == SECTOR -> sector[w.where] = w.inst
	:: w.kind == SLOT -> slot[AT(w.where, i)] = w.inst; arrived[i] = arrived[i] || w.where == B
	fi;
	clear(w)
}

inline idle() { epoch[i] = 0; age[i] = 0; left[i] = 0; pc[i] = IDLE }

inline quit() { idle(); lease[i] = 0; gate[i] = 0; pc[i] = DRAIN }

inline leave()
{
	if
	:: !LANDED(i) ->
		ghost[i].kind = out[i].kind; ghost[i].where = out[i].where; copy(ghost[i], out[i]);
		clear(out[i])
	:: else
	fi
}

inline phase1(e)
{
	k = MAX((MINE.inst == e -> MINE.mbal : 0), (OTHERS.inst == e -> OTHERS.mbal : 0)) + 1;
	k = k + (k % N != i);
	if
	:: k <= BALLOTS && e <= EPOCHS ->
		if
		:: MINE.inst == e -> copy(out[i], MINE)
		:: else
		fi;
		submit(BALLOT, e); out[i].mbal = k; epoch[i] = e; pc[i] = PHASE1
	:: else -> idle()
	fi
}

inline enter_b()
{
	area[i] = B; sealing[i] = 0;
#ifndef NO_OLD_LEASES
	inherited[i] = (slot[AT(A, 1 - i)] -> WAIT(A) : 0);
#endif
#ifdef SETTLES
	expiry[i] = (LEASE(A) > LEASE(B) && !settled -> WAIT(A) : 0);
	inherited[i] = (settled -> 0 : inherited[i])
#endif
}

proctype node(byte i)
{
	do
	:: d_step { pc[i] == DOWN && (ghost[i].kind == 0 || ghost[i].kind == SECTOR) ->
		inc[i]++;
		if
#ifdef NO_FOUNDED
		:: AREA_FROZEN -> enter_b()
#else
		:: AREA_POPULATED -> enter_b()
#endif
		:: else -> sealing[i] = seal[i]
		fi;
		quit() }

	/* The ordinary rules, in either area. */
	:: d_step { pc[i] == IDLE && !sealing[i] && FREE(i, BALLOT) ->
		next_e = MAX(sector[area[i]] + 1, MAX(MINE.inst, OTHERS.inst)); phase1(next_e) }
	:: d_step { pc[i] == PHASE1 && LANDED(i) ->
		if
		:: UNREADABLE || OVERTAKEN -> idle()
		:: else ->
			submit(BALLOT, epoch[i]); out[i].mbal = MINE.mbal; out[i].bal = MINE.mbal;
			out[i].val = (OTHERS.inst == epoch[i] && OTHERS.bal > MINE.bal -> OTHERS.val :
				      (MINE.bal -> MINE.val : OWNER(i)));
			pc[i] = PHASE2
		fi }
	:: d_step { pc[i] == PHASE2 && LANDED(i) ->
		if
		:: UNREADABLE || OVERTAKEN -> idle()
		:: else ->
			assert(owner[epoch[i]] == 0 || owner[epoch[i]] == MINE.val);
			owner[epoch[i]] = MINE.val;
			if
			:: MINE.val == OWNER(i) && FREE(i, SECTOR) -> submit(SECTOR, epoch[i]); pc[i] = PUBLISH
			:: else -> next_e = epoch[i] + 1; phase1(next_e)
			fi
		fi }
	:: d_step { pc[i] == PUBLISH && LANDED(i) ->
		if
		:: UNREADABLE || SUPERSEDED -> idle()
		:: else ->
			left[i] = (OTHERS_SLOT -> WAIT(area[i]) : 0);
			/* only what it has said in B itself spares the wait for its lease from A */
			left[i] = MAX(left[i], (arrived[1 - i] && !OTHERS_SLOT -> 0 : inherited[i]));
			pc[i] = EXCLUDE
		fi }
	:: d_step { (pc[i] == LEAD || pc[i] == EXCLUDE && left[i] == 0) && FREE(i, SLOT) ->
		submit(SLOT, 1); pc[i] = RENEW }
	:: d_step { pc[i] == RENEW && LANDED(i) ->
		if
		:: UNREADABLE -> age[i] = 0; pc[i] = LEAD
		:: !UNREADABLE && SUPERSEDED -> quit()
		:: else -> pc[i] = GRANT
		fi }
	:: d_step { pc[i] == GRANT ->
		lease[i] = MAX(lease[i], LEASE(area[i]) - age[i]);
		gate[i] = (lease[i] -> epoch[i] : 0); age[i] = 0; pc[i] = LEAD }
	:: d_step { pc[i] == LEAD -> quit() }
	:: d_step { pc[i] == DRAIN && FREE(i, SLOT) && flight[i] == 0 -> submit(SLOT, 0); idle() }

	/* The change. */
#ifdef NO_SEAL_BUSY
#define MAY_SEAL LANDED(i)
#else
#define MAY_SEAL FREE(i, BALLOT)
#endif
	:: d_step { (pc[i] == IDLE || pc[i] == LEAD) && area[i] == A && !sealing[i] && MAY_SEAL ->
		sealing[i] = 1; submit(SEAL, 0) }
	:: d_step { (pc[i] == IDLE || pc[i] == LEAD) && area[i] == A && AREA_FROZEN && LANDED(i) ->
		enter_b();
#ifdef NO_CARRY_VOTES
		next_e = sector[A];
#else
		next_e = MAX(sector[A], MAX(VOTED(ballot[AT(A, 0)]), VOTED(ballot[AT(A, 1)])));
#endif
#ifndef NO_CARRY
		submit(BALLOT, next_e + 1);
#endif
		pc[i] = CARRY }
	:: d_step { pc[i] == CARRY && LANDED(i) -> submit(SLOT, (epoch[i] != 0)); pc[i] = ARRIVE }
	:: d_step { pc[i] == ARRIVE && LANDED(i) ->
#ifdef SETTLES
		switched[i] = 1;
#endif
		pc[i] = (epoch[i] -> LEAD : IDLE) }
#ifdef SETTLES
#ifdef NO_ALL_SWITCHED
#define COVERED(j) true
#else
#define COVERED(j) (switched[j] || !slot[AT(A, j)])
#endif
#ifdef NO_SHORTER_LEASE
#define EXPIRED true
#else
#define EXPIRED (expiry[i] == 0)
#endif
	:: d_step { !settled && area[i] == B && switched[i] && COVERED(1 - i) && EXPIRED ->
		settled = 1; inherited[0] = 0; inherited[1] = 0; expiry[0] = 0; expiry[1] = 0 }
#endif

	/* A write that fails while it crosses ends the incarnation, as a crash does. */
	:: d_step { giveups < GIVEUPS && !LANDED(i) && ghost[i].kind == 0 && pc[i] != CARRY && pc[i] != ARRIVE ->
		giveups++; leave(); quit() }
	:: d_step { crashes < CRASHES && pc[i] != DOWN && (LANDED(i) || ghost[i].kind == 0) ->
		crashes++; leave(); idle(); area[i] = A; inherited[i] = 0; sealing[i] = 0; pc[i] = DOWN }
	od
}

proctype world(byte i)
{
	do
	:: d_step { out[i].kind != 0 -> land(out[i]) }
	:: d_step { ghost[i].kind != 0 -> land(ghost[i]) }
	:: d_step { ghost[i].kind != 0 -> clear(ghost[i]) }
	:: d_step { lease[i] > 0 && flight[i] == 0 -> flying[i] = gate[i]; flight[i] = GRACE + 1 }
	:: d_step { flight[i] > 0 ->
		assert(flying[i] >= newest);
		newest = flying[i]; flying[i] = 0; flight[i] = 0 }
	od
}

inline down(c) { c = c - (c > 0) }

proctype clock()
{
	do
	:: d_step {
		for (k : 0 .. N - 1) {
			down(lease[k]); down(flight[k]); down(left[k]); down(inherited[k]);
#ifdef SETTLES
			down(expiry[k]);
#endif
			gate[k] = (lease[k] -> gate[k] : 0);
			flying[k] = (flight[k] -> flying[k] : 0);
			age[k] = age[k] + ((pc[k] == RENEW || pc[k] == GRANT) && age[k] < LEASE(area[k]))
		}
		k = 0
	}
	od
}

init { atomic { run node(0); run node(1); run world(0); run world(1); run clock() } }
