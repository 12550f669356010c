/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A blank device takes the place of a quorum disk, while nodes run.
 *
 * What counts is on a majority of the disks, and the lost one may have been one of them. So the
 * new one must know at least what was ever counted with the old one, before it counts itself.
 *
 * It has no superblock while it is filled, so that no node uses it, and none has used it, or
 * the disk before it, for resync_idle_time_ms(): whatever was counted with the old disk is
 * complete then, and lies on another disk too. The newest copy among a majority of disks, none
 * of them the lost one, is at least as new as all of that. What is written meanwhile is on a
 * majority without the new disk, and any two majorities meet there: it is like a disk that
 * missed some writes. Nodes that start meanwhile find no superblock on the new disk, and write
 * there nothing that a copy could turn back.
 *
 * Ballots of nodes that run are left unreadable all the same. Each node writes its own again as
 * soon as it uses the disk (daemon/core/self_repair.c), and until the last of them has, the
 * disk counts for nothing (rule UNREADABLE_STOP). So a node that still holds on to the old
 * device, on a path of its own, keeps the new one from counting against it. For nodes that do
 * not run nobody would write them, so theirs are copied. States are always copied: one that
 * cannot be read is taken for one that was never acknowledged.
 */
#include "resync.h"
#include "daemon/lib/format/timing.h"

static bool needs_majority(const struct record *r)
{
	return r->kind == RF_KIND_SLOT || r->kind == RF_KIND_BALLOT;
}

const void *resync_choose_copy(const struct rf_super *s, const struct record *r,
			       const void *const copy[], unsigned copies, bool is_writer_alive)
{
	const void *best = NULL;
	unsigned good = 0;

	if (r->kind == RF_KIND_SUPERBLOCK || (is_writer_alive && needs_majority(r)))
		return NULL;
	for (unsigned i = 0; i < copies; i++) {
		if (!copy[i] || record_check(copy[i], s, r) != RF_RECORD_OK)
			continue;
		good++;
		if (!best || record_is_newer(r, copy[i], best))
			best = copy[i];
	}
	return needs_majority(r) && good < s->disk_count / 2u + 1u ? NULL : best;
}

/* A ballot is given up after two leases, its last operation after one more (ballot.c,
 * daemon/core/disk_ops.c); leases of that time have run out, and what dead processes left in
 * the kernel has landed. */
uint64_t resync_idle_time_ms(const struct rf_timing *t)
{
	uint64_t ms = rf_timing_expiry_ns(t) / RF_MS_NS + 1;

	if (ms < 3ull * t->lease_ms)
		ms = 3ull * t->lease_ms;
	return ms > t->inflight_ms ? ms : t->inflight_ms;
}
