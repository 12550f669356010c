/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Models the end of a join by a clone, which cannot know that the original host is only stalled
 * (rules JOIN_LEASE_WAIT and JOIN_FENCED in ringfence-protocol(7)).
 *
 * The original owns epoch 1 and may renew its lease at any time while its gate is open. Another
 * node claims epoch 2 and excludes it. The model checks that no write of epoch 1 reaches the
 * medium after epoch 2 has begun to write. It covers a gate, a fence at the storage, and both.
 *
 * The original reads its slot before it writes, and exits if it finds the clone there (rules
 * VERIFY_AFTER_STALL and STOLEN). The model assumes that the write lands within one lease of that
 * read. The clone refuses the join if its final read finds the original (rule JOIN_CHECK). The
 * reads and writes of both hosts interleave freely.
 */
#define LEASE 2 /* in ticks, including the grace period */

bit has_gate, has_storage;
bit slot_open = 1, slot_is_clones, is_claimed, is_granted;
/* These counters run down to 0. */
byte lease, renewal, clone_wait, leader_wait;

#define COUNT_DOWN(x) x = (x -> x - 1 : 0)

#ifdef NO_JOIN_FENCED
#define WAIT 0
#else
#define WAIT (has_storage -> 0 : LEASE)
#endif

proctype tick()
{
end:	do
	:: d_step { COUNT_DOWN(lease); COUNT_DOWN(renewal); COUNT_DOWN(clone_wait); COUNT_DOWN(leader_wait) }
	od
}

proctype original()
{
end:	do
	:: d_step { !slot_is_clones -> renewal = LEASE }
	:: d_step {
		renewal ->
		slot_open = 1; slot_is_clones = 0;
		lease = (is_claimed -> lease : renewal); renewal = 0
	   }
	:: d_step { (!has_gate || lease) && !(has_storage && is_granted) -> assert(!is_granted) }
	od
}

proctype clone()
{
	d_step { slot_open = 1; slot_is_clones = 1; clone_wait = WAIT }
end:	!clone_wait && slot_is_clones;
	d_step { slot_open = 0; slot_is_clones = 1 }
}

proctype next_leader()
{
	d_step { is_claimed = 1; leader_wait = LEASE }
	!slot_open || has_storage || !leader_wait;
	is_granted = 1
}

init {
	atomic {
		if
		:: has_gate = 1
		:: has_storage = 1
		:: has_gate = 1; has_storage = 1
		fi;
		run tick(); run original(); run clone(); run next_leader()
	}
}
