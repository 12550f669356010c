/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Models one exclusive lock of a pool with two hosts, one quorum disk and reservations (Pools in
 * ringfence-protocol(7)).
 *
 * The model checks that two programs never use the lock while the array accepts the writes of
 * both hosts. It has no clock, so every step can be arbitrarily late, and a host can be evicted
 * at any moment. It includes these faults:
 *
 * - A daemon crashes at any point. Its program keeps the lock, and its writes stay in flight.
 *   The next daemon resumes at any later time.
 * - One completed write of a lock record or a witness is applied a second time. This violates
 *   assumption A7. Rule LOCK_PAIR keeps one path failure from repeating both writes.
 * - A host ends its lease and rejoins.
 *
 * Claiming an epoch is one step, because claim.pml shows that each epoch has one owner. The
 * simulators cover shared locks, several disks, unreadable records and liveness.
 *
 * Each -DNO_... option removes one rule, and tests/model/run lists the options.
 */
#ifndef FAULTY
#define FAULTY 1	/* Only this many hosts crash, repeat a write, leave or are evicted. */
#endif
#ifndef EPOCHS
#define EPOCHS 3	/* This is the last epoch of a host lease. */
#endif
#ifndef VERSIONS
#define VERSIONS 4	/* A faulty host changes its record this often in epoch 1. Otherwise the limit is 2. */
#endif
#ifndef CRASHES
#define CRASHES 1	/* in total */
#endif
#ifndef REPEATS
#define REPEATS 1	/* repeated writes, in total */
#endif

/* A record and a witness each fit into one byte. The value 0 also stands for "no write". */
#define FREE 0
#define WANTED 1
#define HELD 2
#define RECORD(epoch, version, mode) ((epoch) << 5 | (version) << 2 | (mode))
#define EPOCH(r) ((r) >> 5)
#define VERSION(r) ((r) >> 2 & 7)
#define MODE(r) ((r) & 3)
#define IS_NEWER(a, b) ((a) >> 2 > (b) >> 2)
#define MAX(a, b) ((a) > (b) -> (a) : (b))

/* Each host writes two sectors: its lock record, and the adjacent record with the witness. */
#define LOCK 0
#define WITNESS 1

mtype = { absent, claimed, registered, opened, member, crashed, closing };

typedef host_state {
	/* The quorum disk and the array. */
	byte claim, fenced_below, key;
	byte sector[2];
	byte old_write[2];	/* These writes of a crashed daemon are still in flight. */

	/* These fields survive a crash of the daemon. */
	byte epoch, table;
	bool is_used;		/* A program uses the lock. */

	/* The memory of the daemon. */
	mtype stage = absent;
	/*
	 * The sector must still receive the table. A write of an earlier version that is in flight
	 * needs no state, because the other host cannot tell it from a later change of the table.
	 */
	bool is_due[2];
	bool has_read[2];
	byte seen[2];		/* The request has read these sectors of the other host. */
	byte evicts;		/* This epoch of the other host's lease is claimed; 0 = none. */
	bool has_preempted
};

host_state host[2];
byte crashes, repeats;
/* This completed write will be applied again, to a sector of the host `repeat_host`. */
byte repeat_value;
bit repeat_host, repeat_sector;

#define me host[i]
#define peer host[1 - i]
#define IS_FAULTY (i < FAULTY)
#define IS_STORED(s) (!me.is_due[s])
#define CAN_CHANGE (VERSION(me.table) < (IS_FAULTY && me.epoch == 1 -> VERSIONS : 2))

#ifdef NO_LOCK_FENCED
#define IS_VOID(r) (EPOCH(r) < peer.claim)
#else
#define IS_VOID(r) (EPOCH(r) < peer.fenced_below)
#endif

#ifdef NO_LOCK_WANTED
#define RECORD_BLOCKS (MODE(me.seen[LOCK]) == HELD && !IS_VOID(me.seen[LOCK]))
#else
#define RECORD_BLOCKS (MODE(me.seen[LOCK]) != FREE && !IS_VOID(me.seen[LOCK]))
#endif

#ifdef NO_LOCK_WITNESS
#define WITNESS_BLOCKS false
#else
#define WITNESS_BLOCKS (MODE(me.seen[WITNESS]) != FREE && !IS_VOID(me.seen[WITNESS]) && \
			IS_NEWER(me.seen[WITNESS], me.seen[LOCK]))
#endif

#if defined(NO_WRITE_FIRST)
#define MAY_READ true
#elif defined(NO_WITNESS_FIRST)
#define MAY_READ IS_STORED(LOCK)
#else
#define MAY_READ (IS_STORED(LOCK) && IS_STORED(WITNESS))
#endif

#ifdef NO_OLD_WRITES
#define MAY_WRITE true
#else
#define MAY_WRITE (!me.old_write[LOCK] && !me.old_write[WITNESS])
#endif

#if defined(NO_RESUME_LOCKS)
#define IS_STILL_HELD false
#elif defined(NO_SAVED_TABLE)
/* The record on the disk cannot replace the saved table, because it may be an old record. */
#define IS_STILL_HELD (MODE(me.sector[LOCK]) != FREE)
#else
#define IS_STILL_HELD (MODE(me.table) == HELD)
#endif

#ifdef NO_POOL_USERS
#define MAY_REGISTER true
#else
#define MAY_REGISTER !me.is_used
#endif

#ifdef NO_RECOMMIT
#define IS_COMMITTED true
#else
#define IS_COMMITTED (me.claim == me.epoch)
#endif

#ifdef NO_EVICT_PROOF
#define IS_EXCLUDED true
#else
#define IS_EXCLUDED me.has_preempted
#endif

#ifdef NO_LEAVE_WAIT
#define MAY_UNLOCK_ALL true
#else
#define MAY_UNLOCK_ALL !me.is_used
#endif

inline forget_reads()
{
	me.has_read[LOCK] = false; me.has_read[WITNESS] = false;
	me.seen[LOCK] = 0; me.seen[WITNESS] = 0
}

inline set_mode(mode)
{
	me.table = RECORD(me.epoch, VERSION(me.table) + 1, mode);
	me.is_due[LOCK] = true;
	forget_reads()
}

inline stop_requests()
{
	forget_reads();
	me.is_due[LOCK] = false; me.is_due[WITNESS] = false;
	me.evicts = 0; me.has_preempted = false
}

/* Writes one sector of host i, and reads that sector of the other host. */
proctype disk(bit i; bit s)
{
end:	do
	:: d_step { me.is_due[s] && MAY_WRITE -> me.sector[s] = me.table; me.is_due[s] = false }
	:: d_step { me.old_write[s] -> me.sector[s] = me.old_write[s]; me.old_write[s] = 0 }
	:: d_step { me.stage == member && MODE(me.table) == WANTED && MAY_READ && !me.has_read[s] ->
		me.seen[s] = peer.sector[s]; me.has_read[s] = true }
	:: d_step { IS_FAULTY && repeats < REPEATS && me.sector[s] ->
		repeats++; repeat_value = me.sector[s]; repeat_host = i; repeat_sector = s }
	:: d_step { repeat_value && repeat_host == i && repeat_sector == s ->
		me.sector[s] = repeat_value; repeat_value = 0; repeat_host = 0; repeat_sector = 0 }
	od
}

proctype lease(bit i)
{
end:	do
	:: d_step { me.stage == absent && me.claim < EPOCHS ->
		me.claim++; me.epoch = me.claim; me.stage = claimed }
	/* The array keeps no record of an eviction, so this epoch may be evicted already. */
	:: d_step { me.stage == claimed && MAY_REGISTER -> me.key = me.epoch; me.stage = registered }
	:: d_step { me.stage == registered ->
		me.fenced_below = MAX(me.fenced_below, me.epoch); me.stage = opened }
	:: d_step { me.stage == opened ->
		me.table = RECORD(me.epoch, 0, FREE); me.stage = (IS_COMMITTED -> member : absent) }
	:: d_step { IS_FAULTY && me.stage == member -> stop_requests(); me.stage = closing }
	/* Rule LEAVE_UNLOCKS. The last host of a pool keeps its key, so the model always does. */
	:: d_step { me.stage == closing && MAY_UNLOCK_ALL && MODE(me.table) != FREE && CAN_CHANGE ->
		set_mode(FREE) }
	:: d_step { me.stage == closing -> stop_requests(); me.table = 0; me.stage = absent }
	od
}

proctype locker(bit i)
{
end:	do
	:: d_step { me.stage == member && MODE(me.table) == FREE && CAN_CHANGE ->
		set_mode(WANTED); me.is_due[WITNESS] = true }
	:: d_step { me.has_read[LOCK] && me.has_read[WITNESS] && CAN_CHANGE ->
		if
		:: RECORD_BLOCKS || WITNESS_BLOCKS -> forget_reads()
		:: else -> set_mode(HELD); me.is_used = true
		fi }
	:: d_step { me.is_used -> me.is_used = false }
	/* The daemon withdraws a request, or releases a lock that no program uses. */
	:: d_step { me.stage == member && MODE(me.table) != FREE && !me.is_used && CAN_CHANGE ->
		set_mode(FREE) }
	/* Rule LOCK_SCRUB. */
	:: d_step { me.stage == member && VERSION(me.table) && IS_STORED(LOCK) && me.sector[LOCK] != me.table ->
		me.is_due[LOCK] = true; me.is_due[WITNESS] = true }
	od
}

proctype evictor(bit i)
{
end:	do
	:: d_step { me.stage == member && !me.evicts && peer.claim < EPOCHS ->
		peer.claim++; me.evicts = peer.claim }
	/* Only a registered host can preempt, and a key of a later epoch stays. */
	:: d_step { me.evicts && !me.has_preempted && me.key && peer.key < me.evicts ->
		peer.key = 0; me.has_preempted = true }
	:: d_step { me.evicts && IS_EXCLUDED ->
		peer.fenced_below = MAX(peer.fenced_below, me.evicts); me.evicts = 0; me.has_preempted = false }
	od
}

proctype restarter(bit i)
{
end:	do
	:: d_step { me.stage == member && crashes < CRASHES && MAY_WRITE ->
		me.old_write[LOCK] = (me.is_due[LOCK] -> me.table : 0);
		me.old_write[WITNESS] = (me.is_due[WITNESS] -> me.table : 0);
		crashes++; stop_requests(); me.stage = crashed }
#ifdef NO_POOL_RESUME
	:: d_step { me.stage == crashed && !me.key -> me.key = me.epoch }
#endif
	:: d_step { me.stage == crashed && me.key != me.epoch -> me.table = 0; me.stage = absent }
	:: d_step { me.stage == crashed && me.key == me.epoch ->
		if
		:: MODE(me.table) != FREE && !IS_STILL_HELD -> set_mode(FREE)
		:: else
		fi;
		me.is_due[LOCK] = true; me.is_due[WITNESS] = true; me.stage = member }
	od
}

#define CAN_WRITE(h) (host[h].is_used && host[h].key)

init {
	byte i;

	atomic {
		for (i : 0 .. 1) {
			run disk(i, LOCK); run disk(i, WITNESS); run locker(i);
			if
			:: IS_FAULTY -> run lease(i); run restarter(i); run evictor(1 - i)
			:: else ->
				me.claim = 1; me.epoch = 1; me.fenced_below = 1; me.key = 1;
				me.table = RECORD(1, 0, FREE); me.stage = member
			fi
		}
	};
end:	atomic { CAN_WRITE(0) && CAN_WRITE(1) -> assert(!(CAN_WRITE(0) && CAN_WRITE(1))) }
}
