/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Models two concurrent changes that freeze a quorum area on three disks (CHANGES in
 * ringfence-protocol(7)).
 *
 * The model treats votes, lease renewals and state commits alike. A node writes a record and
 * then reads the claim region, and the write counts once a majority of disks has shown no
 * freeze. Nodes 0 and 1 freeze the area for different new areas, and each tries to switch to
 * its own. Any node may skip any disk. The model checks that only one new area is chosen, and
 * that a node that switches has seen every write that ever counts.
 */
#define DISKS 3
#define HAS(set, d) ((set) >> (d) & 1)
#define MOST(set) (HAS(set, 0) + HAS(set, 1) + HAS(set, 2) >= 2)

/* Sets of disks. */
byte seal[2], written, counted;
byte sealed[2], read[2];

bit found[2], crossed[2];

proctype disk(byte d)
{
	do
	:: written = written | 1 << d
	:: d_step { HAS(written, d) && !HAS(seal[0] | seal[1], d) -> counted = counted | 1 << d }
	od
}

#ifdef NO_SEALED_DISKS
#define MAY_READ MOST(sealed[i])
#else
#define MAY_READ HAS(sealed[i], d)
#endif
#ifdef NO_ONE_SUCCESSOR
#define WHOLE true
#else
#define WHOLE !HAS(seal[1 - i], d)
#endif

proctype node(byte i; byte d)
{
	do
	:: seal[i] = seal[i] | 1 << d
	:: d_step { HAS(seal[i], d) -> sealed[i] = sealed[i] | 1 << d }
	:: d_step { !crossed[i] && MAY_READ && WHOLE ->
		read[i] = read[i] | 1 << d; found[i] = found[i] | HAS(written, d) }
	:: d_step { MOST(read[i]) -> crossed[i] = 1 }
	:: d_step { crossed[i] -> assert(!crossed[1 - i]); assert(found[i] || !MOST(counted)) }
	od
}

init {
	byte d;

	atomic {
		for (d : 0 .. DISKS - 1) {
			run disk(d); run node(0, d); run node(1, d)
		}
	}
}
