/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Models the orderly stop before a voluntary end (rules STOP_FIRST, STOP_SKIP, STOP_BOUND and
 * RESUME_STOP in ringfence-protocol(7)). claim.pml shows that a takeover is safe at any moment.
 * This model checks that a working host loses no cached write and is never suspected, and that a
 * failing host does not keep the volume. One step is one heartbeat interval.
 *
 * The programs and the writeback may each take any time while they make progress. The daemon can
 * restart in any step. The writeback can hang, and the host can lose its disks or its data device.
 */
#define SUSPECT 2
#define LEASE 4
#define CONFIRM 2 /* A loss of the data device is confirmed after this time. */
#define BOUND 6
#define PAGES 2
#define MIN(a, b) ((a) < (b) -> (a) : (b))
#define HAS_FAULT (hangs || lacks_disks || lacks_device)
#define CAN_WRITE (lease && !lacks_disks && !lacks_device)

bool is_requested;	/* The leader was asked to give the volume up. */
bool is_stopping, is_closed, has_programs = true;
bool hangs, lacks_disks, lacks_device;
byte dirty;		/* Pages that the programs have written to the cache. */
byte lease = LEASE;	/* Time until the gate closes by itself. */
byte silence;		/* Time since the standby saw a renewal. */
byte idle;		/* Time since the last progress, as the core counts it. */
byte stuck;		/* Time since the last progress of the host. */
byte lost_for;		/* Duration of the stop without the data device. */

inline choose_event() {
	if
	:: skip
	:: has_programs && dirty < PAGES -> dirty++
	:: !is_requested -> is_requested = true; is_stopping = true
	:: !has_programs -> hangs = true
	:: lacks_disks = true
	:: lacks_device = true
#ifdef NO_RESUME_STOP
	:: is_stopping = false
#else
	:: is_stopping = is_requested /* A new daemon reads the checkpoint. */
#endif
	fi
}

inline advance_stop() {
	progresses = true;
	if
	:: has_programs /* The programs are still within their timeout. */
	:: has_programs -> has_programs = false
	:: !has_programs && !hangs && dirty && CAN_WRITE /* A part of a page is written. */
	:: !has_programs && !hangs && dirty && CAN_WRITE -> dirty--
	:: !has_programs && !hangs && !dirty -> is_closed = true
	:: else -> progresses = false
	fi;
	stuck = (progresses -> 0 : stuck + 1);
#ifdef NO_STOP_PROGRESS
	idle++;
#else
	idle = (progresses -> 0 : MIN(idle + 1, BOUND));
#endif
	lost_for = (lacks_device -> lost_for + 1 : 0);
#ifndef NO_STOP_BOUND
	is_closed = is_closed || idle >= BOUND;
#endif
#ifndef NO_STOP_SKIP
	is_closed = is_closed || lost_for >= CONFIRM;
#endif
#ifdef NO_STOP_FIRST
	is_closed = true
#endif
}

active proctype leader() {
	bool renews, progresses;

	do
	:: is_closed -> break
	:: !is_closed -> atomic {
		choose_event();
#ifdef NO_STOP_LEASE
		renews = !lacks_disks && !is_stopping;
#else
		renews = !lacks_disks;
#endif
		lease = (renews -> LEASE : lease - 1);
		silence = (renews -> 0 : MIN(silence + 1, SUSPECT));
		if
		:: is_stopping -> advance_stop()
		:: else
		fi;
		is_closed = is_closed || !lease;
		assert(!is_closed || HAS_FAULT || (!dirty && !has_programs));
		assert(silence < SUSPECT || HAS_FAULT);
		assert(has_programs || is_stopping);
		assert(stuck <= BOUND);
		assert(lost_for <= CONFIRM)
	}
	od
}
