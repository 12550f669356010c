/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Models when a waiting host evicts the holder of a lock (rules EVICT_NO_RENEWAL and EVICT_OWN_IO).
 * locks.pml shows that an eviction is safe at any moment. This model checks that none is needless
 * or late. One step is one heartbeat interval.
 *
 * The network fails and returns at any time. The storage stalls for both hosts for any time, and
 * returns up to SKEW later for the holder. The holder can die or lose its storage for good.
 */
#define SUSPECT 4
#define LEASE 10
#define LIMIT (LEASE + SUSPECT)
#define STALL (1 + SUSPECT / 2)
#define SKEW 8
#define MIN(a, b) ((a) < (b) -> (a) : (b))

bool has_network = true, is_stalled, is_dead, lacks_storage;
byte lag;		/* The holder's storage returns after this many steps. */
byte age;		/* Time since the waiter's own last renewal. */
byte silence, standstill, excused;
byte failed_for;	/* The waiter's I/O has worked for this long since the holder failed. */
byte calm;		/* Time since the last stall. */

inline choose_event() {
	if
	:: skip
	:: has_network = !has_network
	:: !is_stalled && !standstill -> is_stalled = true
	:: is_stalled -> is_stalled = false
	/* Only a stall that fails the paths makes the hosts return at different times. */
	:: is_stalled && age >= STALL -> is_stalled = false; lag = SKEW
	:: !lacks_storage -> is_dead = true
	:: !is_dead -> lacks_storage = true
	fi
}

inline renew_own_lease() {
	excused = (age > STALL -> MIN(4 * age, LIMIT) : (excused -> excused - 1 : 0));
	standstill = (age >= LEASE -> 0 : standstill + MIN(age, 2));
	age = 0
}

active proctype hosts() {
	bool renews, evicts;

	do
	:: evicts -> break
	:: !evicts -> atomic {
		choose_event();
		age = MIN(age + 1, LEASE);
		if
		:: !is_stalled -> renew_own_lease()
		:: else
		fi;
		renews = !is_stalled && !lag && !is_dead && !lacks_storage;
		lag = (lag -> lag - 1 : 0);
		standstill = (renews -> 0 : standstill);
		silence = (renews || (has_network && !is_dead) -> 0 : MIN(silence + 1, SUSPECT));
		failed_for = ((is_dead || lacks_storage) && !is_stalled -> failed_for + 1 : 0);
		calm = (is_stalled -> 0 : MIN(calm + 1, LIMIT + 1));
#ifdef NO_OWN_IO
		excused = 0;
#endif
		evicts = !is_stalled && silence == SUSPECT && !excused;
#ifndef NO_STANDSTILL
		evicts = evicts || standstill >= LIMIT;
#endif
		assert(!evicts || is_dead || lacks_storage);
		assert(evicts || failed_for <= LIMIT);
		assert(evicts || !is_dead || calm <= LIMIT || failed_for < SUSPECT)
	}
	od
}
