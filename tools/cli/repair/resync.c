/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Defines which records are copied to a replacement quorum disk while nodes are running.
 *
 * A write takes effect when it is on a majority of the disks, and the lost disk may have been
 * part of that majority. The new disk must therefore hold every such write before it counts
 * toward a majority itself.
 *
 * The new disk has no superblock during the copy, so no node uses it. Before the copy, no node
 * has used it or the old disk for resync_idle_time_ms(). Every write that relied on the old
 * disk is then complete and is also on another disk, so the newest copy among a majority of the
 * remaining disks includes it. A write during the copy reaches a majority without the new disk,
 * which then behaves like any disk that missed some writes. Nodes that start during the copy
 * find no superblock and write nothing that the copy could overwrite.
 *
 * As an extra safeguard, the ballots of running nodes are left invalid. Each node rewrites its
 * ballots when it starts to use the disk (daemon/core/self_repair.c), and the disk does not
 * count until all nodes have done so (rule UNREADABLE_STOP). A node that still uses the old
 * device through another path thus keeps the new disk from counting.
 *
 * The ballots of stopped nodes are copied, because no node would rewrite them. States are
 * always copied, because an unreadable state is treated as one that was never acknowledged.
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

/*
 * The idle time is the longest of three times:
 * - three lease periods, because a node gives up a Paxos round after two, and the round's last
 *   disk operation after one more (ballot.c, daemon/core/disk_ops.c);
 * - the time until a lease has expired;
 * - the time for which a write of a crashed process can remain in flight.
 */
uint64_t resync_idle_time_ms(const struct rf_timing *t)
{
	uint64_t ms = rf_timing_expiry_ns(t) / RF_MS_NS + 1;

	if (ms < 3ull * t->lease_ms)
		ms = 3ull * t->lease_ms;
	return ms > t->inflight_ms ? ms : t->inflight_ms;
}
