/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Models the reservation fence of a volume or a pool (Reservations in ringfence-protocol(7)).
 * "The model of reservations" in ringfence-hacking(7) lists its properties and assumptions.
 *
 * One host writes to LUNS LUNs through two paths each, and up to two other nodes evict it. The
 * model has no clock, so any process can pause at any point and for any time. Claiming an epoch is
 * one step, because claim.pml shows that each epoch has one owner.
 *
 * The model follows one write at a time. Further writes could only delay a drain or an abort,
 * which a pause does too.
 *
 * Each -DNO_... option removes a rule or a part of one, and tests/model/run lists the options.
 */
#ifndef POOL
#define POOL 0		/* 1 for the host lease of a pool, 0 for a volume. */
#endif
#ifndef LUNS
#define LUNS 2
#endif
#ifndef EVICTORS
#define EVICTORS 2
#endif
#ifndef REJOINS
#define REJOINS 0	/* The host claims this many further epochs. */
#endif
#ifndef OUTAGES
#define OUTAGES 0	/* Paths fail this often, and can return without their registrations. */
#endif
#ifndef KILLS
#define KILLS 0		/* 1 if any fencer can be killed, any number of times. */
#endif
#ifndef LOSSES
#define LOSSES 0	/* 1 if any command can stay without an answer, and a REGISTER can run late. */
#endif
#ifndef LIO
#define LIO 0		/* 1 for Linux's target, where one flag admits both paths of the host. */
#endif
#ifndef TRUSTED
#define TRUSTED 1	/* 0 if the array answers an abort up to G before the writes have ended. */
#endif
#ifndef OLD_HOST
#define OLD_HOST 0	/* 1 if the host of a pool runs release 0.4.0. */
#endif
#ifndef PROGRESS
#define PROGRESS 0	/* 1 to check each state in which the faults have ended and no step is left. */
#endif

/* The I_T nexuses of a LUN. The first two are the paths of the host. */
#define DEAD_SESSION 2
#define EVICTOR(n) (3 + (n))
#define NEXUSES 5
#define NOBODY NEXUSES

/* A key is its epoch, and 0 is no registration. */
#define PEER_KEY 7	/* The key of another host of a pool, which belongs to another lease. */
#define CHANGING 8	/* The flag of a 0.4.0 host that is changing its registrations. */
#define EPOCH(k) ((k) & 7)

mtype = {
	/* The host. */
	admitting, open, ended,
	/* A path. The last three stages are holds. */
	usable, untested, held, tested, confirmed,
	/* The write. The host has given up an abandoned write, which the array still executes. */
	absent, queued, running, abandoned,
	/* The exclusion on one LUN. */
	idle, registering, reading, delaying, preempting, aborting, lost, grace, waiting, excluded
};

/* The quorum disk. */
byte claim = 1, opened = 1;
bool is_released;	/* The host has released its last opened epoch as drained. */

/* The array. */
typedef lun_state {
	byte key[NEXUSES];
	byte holder;
	bool has_flag		/* Linux's target admits the writes of the host. */
};
lun_state lun[LUNS];

/* The host. Holds survive its fencer. */
mtype host = open;
byte epoch = 1;
byte writer = 1;	/* The gate or the users of this epoch can still write; 0 = none. */
mtype path[2 * LUNS];
bool is_down[2];
byte rejoins, outages;

#define WRITE_LUN 0	/* The LUNs are interchangeable. */
mtype write = absent;
byte write_epoch;
bit write_path;

/*
 * This REGISTER has no answer, and the array can still execute it. The key 0 unregisters. The
 * variable is cleared when the command has been executed or discarded, which the fencer knows
 * from its answer or G after its end.
 */
bool is_late, is_orphan;
bit late_lun, late_path;
byte late_old_key, late_key;

typedef exclusion {
	mtype stage = idle;
	byte victim;		/* The key that the next PREEMPT names. */
	bool is_first;		/* No PREEMPT of this epoch has been sent to this LUN. */
	bool has_proof;		/* The abort proves that the older writes have ended. */
	bool awaits_write	/* The abort, the reset or the wait covers the running write. */
};
exclusion work[2 * LUNS];
byte evictor_epoch[2];
bool has_drained[2];	/* The evictor has the evidence DRAINED. */

hidden byte i, found;

/* The report of a violation contains the name of the property. */
hidden byte no_stale_write, no_io_error, no_target_hang, host_closes, claimant_opens, paths_return;
#define CHECK(property, condition) property = (condition); assert(property)

#define KEY(n) lun[l].key[n]
#define ANY_KEY(test) (test(KEY(0)) || test(KEY(1)) || test(KEY(2)) || test(KEY(3)) || test(KEY(4)))
#define ADMITS(l, p) (lun[l].holder == NOBODY || lun[l].holder == p || \
		      (LIO -> lun[l].has_flag : lun[l].key[p] != 0))
#define IS_IN_ARRAY (write == running || write == abandoned)
#define RUNS_ON(l) (IS_IN_ARRAY && l == WRITE_LUN)
#define PATH(l, p) path[2 * (l) + (p)]
#define IS_HELD(l, p) (PATH(l, p) != usable && PATH(l, p) != untested)
#define EACH_LUN(test) (test(0) && test(LUNS - 1))
#define HAS_USABLE_PATH(l) (PATH(l, 0) == usable || PATH(l, 1) == usable)

/* The array */

inline remove_registration(n) {
	KEY(n) = 0;
	lun[l].has_flag = lun[l].has_flag && n > DEAD_SESSION
}

/* A reservation of type 5 ends with its holder, and one of type 7 with the last registration. */
inline unregister(n) {
	remove_registration(n);
	if
	:: lun[l].holder == n ->
		lun[l].holder = NOBODY;
		for (i : 0 .. NEXUSES - 1) {
			lun[l].holder = (POOL && KEY(i) -> i : lun[l].holder)
		}
	:: else
	fi
}

inline execute_register(n, old_key, new_key) {
	if
	:: new_key ->
		lun[l].has_flag = lun[l].has_flag || !KEY(n);
		KEY(n) = new_key
	:: !new_key && KEY(n) == old_key -> unregister(n)
	:: else
	fi
}

#define HAS_PENDING_ABORT(n) (work[(n) * LUNS + l].stage == aborting && work[(n) * LUNS + l].awaits_write)

inline execute_preempt(sender, k) {
	for (i : 0 .. NEXUSES - 1) {
		if
		:: KEY(i) == k ->
			/* Linux's target hangs if it removes a registration whose abort is pending. */
			CHECK(no_target_hang, !(LIO && i >= EVICTOR(0) && HAS_PENDING_ABORT(i - EVICTOR(0))));
			remove_registration(i);
			lun[l].holder = (lun[l].holder == i -> sender : lun[l].holder)
		:: else
		fi
	}
	skip
}

inline end_write(next) {
	write = next;
	write_path = 0;
	write_epoch = (next == absent -> 0 : write_epoch);
	for (i : 0 .. 2 * LUNS - 1) {
		work[i].awaits_write = false
	}
	skip
}

inline dispatch_write(p) {
	if
	:: ADMITS(WRITE_LUN, p) -> write = running; write_path = p
	:: else ->
		/* A path that the fencer has declared usable causes no I/O error in the newest epoch. */
		CHECK(no_io_error, PATH(WRITE_LUN, p) != usable || host != open || claim != write_epoch);
		end_write(absent)
	fi
}

inline forget_late_command() {
	is_late = false; is_orphan = false;
	late_lun = 0; late_path = 0; late_old_key = 0; late_key = 0
}

proctype storage() {
	bit l;
end:	do
	:: d_step { IS_IN_ARRAY ->
		CHECK(no_stale_write, write_epoch >= opened);
		end_write(absent) }
	:: d_step { write == queued && PATH(WRITE_LUN, 0) == usable -> dispatch_write(0) }
	:: d_step { write == queued && PATH(WRITE_LUN, 1) == usable -> dispatch_write(1) }
	:: d_step { is_late ->
		l = late_lun;
		execute_register(late_path, late_old_key, late_key);
		l = 0;
		forget_late_command() }
	:: d_step { is_late -> forget_late_command() }
	od
}

/* The host's fencer */

#ifdef NO_PR_GROUP
#define IS_GROUPED false
#else
#define IS_GROUPED LIO
#endif
#define SIBLING (IS_GROUPED -> 1 - p : p)

#if defined(NO_PR_LATE)
#define KNOWS_LATE false
#elif defined(NO_PR_LATE_ORPHAN)
#define KNOWS_LATE (is_late && !is_orphan)
#else
#define KNOWS_LATE is_late
#endif
#define AWAITS_ANSWER(l, p) (KNOWS_LATE && late_lun == l && (IS_GROUPED || late_path == p))

/* The gate is closed (rule PR_CLOSED), and no user is outside the gate (rule PR_USERS). */
#ifdef NO_PR_CLOSED
#define IS_CLOSED true
#else
#define IS_CLOSED (!writer)
#endif
/* The host cannot see an abandoned write. It knows the end only from the abort limit. */
#ifdef NO_PR_FAILED
#define HAS_NO_WRITE (write == absent || write == abandoned)
#else
#define HAS_NO_WRITE (write == absent)
#endif
#ifdef NO_PR_DRAIN
#define IS_DRAINED true
#else
#define IS_DRAINED HAS_NO_WRITE
#endif

#ifdef NO_PR_TEST_WRITE
#define PASSES_TEST (KEY(p) == epoch)
#else
#define PASSES_TEST ADMITS(l, p)
#endif

#if defined(NO_PR_CONFIRM)
#define IS_CONFIRMED true
#elif defined(NO_PR_CONFIRM_PATHLESS)
#define IS_CONFIRMED (claim == epoch && EACH_LUN(HAS_USABLE_PATH))
#else
#define IS_CONFIRMED (claim == epoch)
#endif

#define IS_OLDER_THAN_HOST(k) ((k) && (k) < epoch)
#define IS_NEWER_THAN_HOST(k) (!POOL && (k) > epoch)

/* The read that shows no older key must follow each late command of an older epoch. */
#ifdef NO_PR_LATE_READ
#define IS_CLEAN (!ANY_KEY(IS_OLDER_THAN_HOST))
#else
#define IS_CLEAN (!ANY_KEY(IS_OLDER_THAN_HOST) && !(KNOWS_LATE && late_lun == l && late_key != epoch))
#endif

#define CAN_SEND (!is_down[p] && !AWAITS_ANSWER(l, p))
#define ADMITS_HOST (host == admitting && PATH(l, p) == untested && !ANY_KEY(IS_NEWER_THAN_HOST))
#define ADMITS_PATH (host == open && PATH(l, p) == held && IS_HELD(l, SIBLING))
#define NEEDS_COMMAND (CAN_SEND && (ADMITS_HOST || ADMITS_PATH) && (KEY(p) != epoch || !PASSES_TEST))
/* A path that has the key and still fails the test write is unregistered first. */
#define NEXT_KEY (KEY(p) == epoch -> 0 : epoch)

/* A check that preceded a command proves nothing about it. */
inline void_checks() {
	PATH(l, SIBLING) = (IS_HELD(l, SIBLING) -> held : PATH(l, SIBLING))
}

inline find_oldest_key(limit) {
	found = limit;
	for (i : 0 .. NEXUSES - 1) {
		found = (KEY(i) && KEY(i) < found -> KEY(i) : found)
	}
}

proctype fencer_path(bit l; bit p) {
end:	do
	:: d_step { NEEDS_COMMAND ->
		found = NEXT_KEY;
		execute_register(p, epoch, found);
		void_checks() }
#if LOSSES
	:: d_step { NEEDS_COMMAND && !is_late ->
		is_late = true; late_lun = l; late_path = p;
		late_old_key = epoch; late_key = NEXT_KEY;
		void_checks() }
#endif
	/* The host is drained and the other nodes do not write, so its own exclusion never waits. */
	:: d_step { CAN_SEND && ADMITS_HOST && KEY(p) == epoch && ANY_KEY(IS_OLDER_THAN_HOST) ->
		find_oldest_key(epoch);
		execute_preempt(p, found) }
	:: d_step { CAN_SEND && PATH(l, p) == untested && PASSES_TEST &&
		    (host == open || (ADMITS_HOST && KEY(p) == epoch && IS_CLEAN)) ->
		PATH(l, p) = usable }
	/* The reload that removes a path from the map waits for its writes. */
	:: d_step { host == open && !(write == running && l == WRITE_LUN && (IS_GROUPED || write_path == p)) &&
		    ((PATH(l, p) == untested && !PASSES_TEST) ||
		     (PATH(l, p) == held && !IS_HELD(l, SIBLING))) ->
		PATH(l, p) = held;
		PATH(l, SIBLING) = held }
	:: d_step { CAN_SEND && ADMITS_PATH && KEY(p) == epoch && PASSES_TEST -> PATH(l, p) = tested }
	:: d_step { host == open && PATH(l, p) == tested && !AWAITS_ANSWER(l, p) && IS_CONFIRMED ->
		PATH(l, p) = confirmed }
	:: d_step { PATH(l, p) == confirmed -> PATH(l, p) = usable }
	/* A host that is closed and drained needs no hold. */
	:: d_step { host != open && IS_HELD(l, p) && IS_CLOSED && IS_DRAINED -> PATH(l, p) = untested }
#ifdef NO_PR_CONFIRM_AFTER
	:: d_step { ADMITS_PATH && claim == epoch && !is_late ->
		is_late = true; late_lun = l; late_path = p; late_key = epoch;
		PATH(l, p) = confirmed }
#endif
#ifdef NO_PR_KEEP
	:: d_step { PATH(l, p) == tested && !IS_CONFIRMED -> PATH(l, p) = untested }
#endif
	od
}

/* Release 0.4.0 flags its key on path 0, registers path 1 without a hold, and clears the flags. */
proctype old_fencer(bit l) {
end:	do
	:: atomic { host == open && KEY(0) == epoch && !KEY(1) -> KEY(0) = epoch | CHANGING };
		d_step { execute_register(1, 0, (epoch | CHANGING)) };
		KEY(1) = (KEY(1) -> epoch : 0);
		KEY(0) = (KEY(0) -> epoch : 0)
	od
}

/* The host's daemon */

#ifdef NO_PR_LATE_PROOF
#define HAS_ALL_ANSWERS true
#else
#define HAS_ALL_ANSWERS (!KNOWS_LATE)
#endif
#ifdef NO_PR_CONFIRM_HOST
#define IS_OWN_CLAIM true
#else
#define IS_OWN_CLAIM (claim == epoch)
#endif
#ifdef NO_PR_LEAVE
#define MAY_RELEASE true
#else
#define MAY_RELEASE (!writer && HAS_NO_WRITE)
#endif

inline end_epoch() {
	host = ended;
	for (i : 0 .. 2 * LUNS - 1) {
		path[i] = (path[i] == usable || path[i] == untested -> untested : held)
	}
	skip
}

proctype daemon() {
end:	do
	/* The fencer has sent its proof, and the daemon reads the claim again. */
	:: d_step { host == admitting && EACH_LUN(HAS_USABLE_PATH) && HAS_ALL_ANSWERS && IS_OWN_CLAIM ->
		opened = (epoch > opened -> epoch : opened);
		host = open; writer = epoch; is_released = false }
	:: d_step { host != open && writer -> writer = 0 }
#ifndef NO_PR_DRAIN_QUEUE
	/* A host that gives up its epoch fails the writes that multipath has queued. */
	:: d_step { host != open && !writer && write == queued -> end_write(absent) }
#endif
	:: d_step { host == ended && !is_released && MAY_RELEASE -> is_released = true }
	od
}

/* The evictors */

#define me work[n * LUNS + l]
#define MY_EPOCH evictor_epoch[n]
#define MY_KEY (POOL -> PEER_KEY : MY_EPOCH)
#ifdef NO_PR_KEY
#define IS_OLDER(k) ((k) && (k) != MY_KEY)
#define IS_NEWER(k) false
#else
#define IS_OLDER(k) ((k) && EPOCH(k) < MY_EPOCH)
#define IS_NEWER(k) (!POOL && (k) > MY_EPOCH)
#endif
#define IS_VICTIM(k) ((k) == me.victim)
#define IS_OTHER_OLDER(k) (IS_OLDER(k) && !IS_VICTIM(k))
#define IS_CHANGING(k) ((k) & CHANGING)
#define IS_REGISTERED KEY(EVICTOR(n))
#define HOLDER_KEY (lun[l].holder == NOBODY -> 0 : KEY(lun[l].holder))
/* Linux's target attributes each write to the holder, which in a pool can be any host. */
#define ABORT_SELECTS_WRITE (LIO -> !POOL && IS_VICTIM(HOLDER_KEY) : IS_VICTIM(KEY(write_path)))

#ifdef NO_PR_RESET
#define SENDS_ABORT true
#else
#define SENDS_ABORT (!(POOL && LIO))
#endif
#ifdef NO_PR_FOLLOWS
#define FOLLOWS true
#else
#define FOLLOWS (POOL -> me.victim == MY_EPOCH - 1 : me.victim == opened && me.victim == HOLDER_KEY)
#endif
#ifdef NO_PR_OLD_HOST
#define MUST_AWAIT_QUIET false
#else
#define MUST_AWAIT_QUIET (ANY_KEY(IS_CHANGING) && !is_released)
#endif
#ifdef NO_PR_PENDING
#define MAY_BE_ABORTING false
#else
#define MAY_BE_ABORTING (LIO && !POOL && me.victim == HOLDER_KEY && me.victim > opened)
#endif
#ifdef NO_PR_TRUST
#define TRUSTS_ABORT true
#else
#define TRUSTS_ABORT TRUSTED
#endif
#ifdef NO_EVICT_LAST_READ
#define IS_NEWEST true
#else
#define IS_NEWEST (claim == MY_EPOCH)
#endif

inline choose_victim() {
	for (i : 0 .. NEXUSES - 1) {
		me.victim = (IS_OLDER(KEY(i)) -> KEY(i) : me.victim)
	}
#ifndef NO_PR_PENDING_ORDER
	me.victim = (IS_OLDER(HOLDER_KEY) -> HOLDER_KEY : me.victim);
#endif
	/* If the holder is the only key, the wait for its abort also covers the writes before it. */
	me.has_proof = me.is_first && (FOLLOWS || MAY_BE_ABORTING) && SENDS_ABORT &&
		       !ANY_KEY(IS_OTHER_OLDER);
	me.is_first = false
}

inline enter(next, keeps_proof) {
	me.stage = next;
	me.victim = 0;
	me.has_proof = me.has_proof && keeps_proof;
	me.awaits_write = false
}

proctype evictor_lun(bit n; bit l) {
end:	do
	:: d_step { me.stage == registering -> KEY(EVICTOR(n)) = MY_KEY; me.stage = reading }
	:: d_step { me.stage == reading && !ANY_KEY(IS_NEWER) && ANY_KEY(IS_OLDER) && !MUST_AWAIT_QUIET ->
		choose_victim();
		me.stage = (MAY_BE_ABORTING -> delaying : preempting);
		me.awaits_write = me.stage == delaying && RUNS_ON(l) }
	/* The abort limit has passed since the holder was seen. */
	:: d_step { me.stage == delaying && !me.awaits_write -> me.stage = preempting }
	/* The array removes the key first, and answers when the writes of its nexuses have ended. */
	:: d_step { me.stage == preempting ->
		if
		:: IS_REGISTERED && ANY_KEY(IS_VICTIM) ->
			me.awaits_write = SENDS_ABORT && RUNS_ON(l) && ABORT_SELECTS_WRITE;
			execute_preempt(EVICTOR(n), me.victim);
			me.victim = 0;
			me.stage = aborting
		:: else -> enter(reading, false)
		fi }
	:: d_step { me.stage == aborting && TRUSTS_ABORT && (!me.awaits_write || !TRUSTED) ->
		enter(reading, true) }
	:: d_step { me.stage == aborting && !TRUSTS_ABORT -> me.stage = grace }
	:: d_step { me.stage == grace && !me.awaits_write -> enter(reading, true) }
#if defined(NO_PR_LOST_ABORT)
	:: d_step { me.stage == aborting -> me.stage = lost }
#elif LOSSES
	/* The command or its response is lost, and the command times out. */
	:: d_step { me.stage == preempting || me.stage == aborting -> enter(reading, false) }
#endif
	/* The read shows the LUN reserved and no older key. */
	:: d_step { me.stage == reading && IS_REGISTERED && !ANY_KEY(IS_NEWER) && !ANY_KEY(IS_OLDER) ->
		me.is_first = false;
		if
		:: has_drained[n] || me.has_proof -> enter(excluded, false)
		:: else -> me.stage = waiting; me.awaits_write = RUNS_ON(l)
		fi }
	/* A reset has succeeded, or the abort limit has passed. */
	:: d_step { me.stage == waiting && !me.awaits_write -> enter(excluded, false) }
#ifdef NO_PR_WAIT
	:: d_step { me.stage == waiting -> enter(excluded, false) }
#endif
#ifdef NO_PR_WAIT_AFTER
	/* The reset or the wait precedes the removal of the key. */
	:: d_step { me.stage == preempting && !RUNS_ON(l) -> me.has_proof = true }
#endif
	/* A leader removes the older keys that appear later. In a pool, rule EVICT_LEFT does so. */
	:: d_step { me.stage == idle && MY_EPOCH && IS_REGISTERED && !ANY_KEY(IS_NEWER) &&
		    ANY_KEY(IS_OLDER) ->
		find_oldest_key(MY_EPOCH);
		execute_preempt(EVICTOR(n), found) }
#ifdef NO_PR_LEAVE_KEY
	:: d_step { me.stage == idle && IS_REGISTERED -> unregister(EVICTOR(n)); skip }
#endif
	od
}

#define IS_EXCLUDED(l) (work[n * LUNS + l].stage == excluded)
#ifdef NO_PROVEN
#define IS_PROVEN IS_EXCLUDED(LUNS - 1)
#else
#define IS_PROVEN EACH_LUN(IS_EXCLUDED)
#endif

inline start_exclusion(next, first) {
	for (l : 0 .. LUNS - 1) {
		enter(next, false);
		me.is_first = first
	}
	l = 0
}

proctype evictor(bit n) {
	byte l;
end:	do
	:: d_step { !MY_EPOCH && (!n || evictor_epoch[0]) ->
		claim++;
		MY_EPOCH = claim;
		start_exclusion(registering, true) }
	:: d_step { IS_PROVEN && IS_NEWEST ->
		opened = (MY_EPOCH > opened -> MY_EPOCH : opened);
		has_drained[n] = false;
		start_exclusion(idle, false) }
	od
}

/* Faults, and the events that need not happen */

#ifdef NO_PR_HOLD
#define CAN_BE_IN_MAP(l, p) true
#else
#define CAN_BE_IN_MAP(l, p) (!IS_HELD(l, p))
#endif
#ifdef NO_PR_FIRST
#define REPEATS_FIRST true
#else
#define REPEATS_FIRST false
#endif

/* The loss of a session ends its running write, and multipath queues that write again. */
inline fail_path(p, loses_keys) {
	outages++;
	is_down[p] = true;
	if
	:: write == running && write_path == p -> end_write(queued)
	:: else
	fi;
	for (l : 0 .. LUNS - 1) {
#ifdef NO_PR_GROUP_NEW_DISK
		PATH(l, p) = untested;
#else
		PATH(l, p) = (IS_HELD(l, p) -> held : untested);
#endif
		if
		:: loses_keys && KEY(p) && (!KEY(DEAD_SESSION) || KEY(DEAD_SESSION) == KEY(p)) ->
			KEY(DEAD_SESSION) = KEY(p);
			KEY(p) = 0;
			lun[l].holder = (lun[l].holder == p -> DEAD_SESSION : lun[l].holder)
		:: else
		fi
	}
	l = 0
}

inline restart_host_fencer() {
#ifdef NO_PR_LATE_ORPHAN
	is_orphan = is_late;
#endif
	for (l : 0 .. LUNS - 1) {
#ifdef NO_PR_RESUME
		KEY(0) = (host == open -> epoch : KEY(0));
#endif
		for (i : 0 .. 1) {
#ifdef NO_PR_KEEP_KILLED
			PATH(l, i) = untested
#else
			PATH(l, i) = (IS_HELD(l, i) -> held : untested)
#endif
		}
	}
	l = 0
}

#define IS_SETTLED(l) (PATH(l, 0) == usable && PATH(l, 1) == usable)
#define HAS_PATHS (!is_down[0] && !is_down[1])

inline check_progress() {
	/* A host that gives up its epoch becomes closed and drained, even without a path or a peer. */
	CHECK(host_closes, host != ended || is_released);
	/* The newest claimant opens its epoch. */
	CHECK(claimant_opens, opened == claim ||
			      (claim == epoch && (host == ended || (is_down[0] && is_down[1]))));
	/* After a loss of paths, the epoch continues with every path, and no write stays queued. */
	CHECK(paths_return, host != open || claim != epoch || !HAS_PATHS ||
			    (EACH_LUN(IS_SETTLED) && write == absent))
}

inline start_processes() {
	run storage();
	run daemon();
	for (l : 0 .. LUNS - 1) {
		KEY(0) = epoch;
		lun[l].has_flag = true;
		PATH(l, 0) = usable;
		PATH(l, 1) = untested;
#if OLD_HOST
		run old_fencer(l);
#else
		run fencer_path(l, 0);
		run fencer_path(l, 1);
#endif
		for (n : 0 .. EVICTORS - 1) {
			run evictor_lun(n, l)
		}
	}
	for (n : 0 .. EVICTORS - 1) {
		run evictor(n)
	}
	l = 0; n = 0
}

/* An evictor that has opened its epoch releases it as drained, because it does not write. */
#define CAN_LEARN_DRAINED(n) (work[(n) * LUNS].stage == registering && \
			      (is_released || (opened + 1 == evictor_epoch[n] && opened != epoch)))
#define EVICTS(n) (work[(n) * LUNS].stage != idle)

init {
	byte l, n;

	atomic { start_processes() };
end:	do
	:: d_step { writer && write == absent -> write = queued; write_epoch = writer }
	/* A reload of the map activates each path that device-mapper can open. */
	:: d_step { write == queued && !is_down[0] && CAN_BE_IN_MAP(WRITE_LUN, 0) -> dispatch_write(0) }
	:: d_step { write == queued && !is_down[1] && CAN_BE_IN_MAP(WRITE_LUN, 1) -> dispatch_write(1) }
	:: d_step { host != ended -> end_epoch() }
	:: d_step { host == ended && rejoins < REJOINS && IS_CLOSED && IS_DRAINED ->
		rejoins++; claim++;
		epoch = claim; host = admitting }
	:: d_step { CAN_LEARN_DRAINED(0) -> has_drained[0] = true }
	:: d_step { CAN_LEARN_DRAINED(1) -> has_drained[1] = true }
#if OUTAGES
	:: d_step { outages < OUTAGES && !is_down[0] -> fail_path(0, false) }
	:: d_step { outages < OUTAGES && !is_down[0] -> fail_path(0, true) }
	:: d_step { outages < OUTAGES && !is_down[1] -> fail_path(1, false) }
	:: d_step { outages < OUTAGES && !is_down[1] -> fail_path(1, true) }
	/* The write times out, and its repetition has completed. */
	:: d_step { outages < OUTAGES && write == running -> outages++; write = abandoned }
	:: is_down[0] = false
	:: is_down[1] = false
#endif
#if KILLS
	:: d_step { restart_host_fencer() }
	:: d_step { EVICTS(0) -> start_exclusion(registering, REPEATS_FIRST) }
	:: d_step { EVICTS(1) -> n = 1; start_exclusion(registering, REPEATS_FIRST); n = 0 }
#endif
#if PROGRESS
	:: break
#endif
	od;
	timeout;
	check_progress()
}
