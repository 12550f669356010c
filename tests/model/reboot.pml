/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Models the watch of a node after a boot (rules DEAD_KERNEL and SAME_MACHINE in
 * ringfence-protocol(7)).
 *
 * Boot 1 of machine 1 has written the slot and the marker, and has one more write in flight. The
 * system disk then boots twice, each time on that machine or on a clone. The model checks that
 * the old write has ended when a daemon makes its first write.
 */
#define IN_FLIGHT 5 /* in ticks */
#define STORAGE 2   /* The storage holds a write of a dead kernel this long (assumption A8). */
#define SLOT_BOOT 1

byte marker_machine = 1, marker_boot = 1;
/* These counters run down to 0. */
byte old_write = IN_FLIGHT, watch;

#define COUNT_DOWN(x) x = (x -> x - 1 : 0)

#if defined(NO_SAME_MACHINE)
#define IS_DEAD (marker_boot == SLOT_BOOT)
#elif defined(NO_SAME_BOOT)
#define IS_DEAD (marker_machine == machine)
#else
#define IS_DEAD (marker_machine == machine && marker_boot == SLOT_BOOT)
#endif

active proctype tick()
{
end:	do
	:: d_step { COUNT_DOWN(old_write); COUNT_DOWN(watch) }
	od
}

active proctype system_disk()
{
	byte boot, machine;

	for (boot : 2 .. 3) {
		select (machine : 1 .. 2);
		d_step {
			old_write = (machine == 1 && old_write > STORAGE -> STORAGE : old_write);
			watch = (IS_DEAD -> STORAGE : IN_FLIGHT)
		}
		if
		:: d_step { marker_machine = machine; marker_boot = boot }
		:: skip /* The marker cannot be written. */
		fi;
		if
		:: !watch -> assert(!old_write)
		:: skip /* The host loses power during the watch. */
		fi
	}
}
