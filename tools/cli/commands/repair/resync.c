/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Defines which records are copied to a replacement quorum disk while nodes are running.
 *
 * A write is complete when it is on a majority of the disks, and the lost disk may have been
 * part of that majority. The new disk must therefore hold every completed write before it
 * counts toward a majority. This is ensured as follows:
 *
 * - The copy starts after no node has used the old or the new disk for resync_idle_time_ms().
 *   Every write that involved the old disk is then complete and is also on a remaining disk.
 * - The newest copy among a majority of the remaining disks is used, so it includes those
 *   writes.
 * - The new disk has no superblock during the copy, so no node writes to it, not even a node
 *   that starts meanwhile. Concurrent writes reach a majority without the new disk, which then
 *   behaves like any disk that missed some writes.
 *
 * As an extra safeguard, the Paxos ballot records of running nodes are not copied. Each node
 * writes its own when it starts to use the new disk (daemon/core/self_repair.c). The disk
 * counts toward a majority only when all nodes have done so (rule UNREADABLE_STOP). It
 * therefore does not count while any node still uses the old device through another path.
 *
 * The ballots of stopped nodes are copied, because no node would rewrite them. Application
 * state is always copied, because nodes treat an unreadable state as an incomplete commit.
 * Lock records are always copied too, because a node writes them only when its locks change.
 */
#include "resync.h"

#include <errno.h>

#include "daemon/lib/area/copies.h"
#include "daemon/lib/format/timing.h"

static bool is_rewritten_by_owner(const struct record *r)
{
	return r->kind == RF_KIND_SLOT || r->kind == RF_KIND_BALLOT;
}

static bool needs_majority(const struct record *r)
{
	return is_rewritten_by_owner(r) || r->kind == RF_KIND_LOCKS;
}

static int get_given_copy(void *ctx, unsigned i, const struct record *r, bool is_retry,
			  const void **raw)
{
	const void *const *copy = ctx;

	(void)r;
	(void)is_retry;
	*raw = copy[i];
	return copy[i] ? 0 : -EIO;
}

const void *resync_choose_copy(const struct rf_super *s, const struct record *r,
			       const void *const copy[], unsigned copies, bool is_writer_alive)
{
	const struct record_source source = {.count = copies,
					     .members = (1u << copies) - 1,
					     .read = get_given_copy,
					     .ctx = (void *)copy};
	struct merged_record m;

	if (r->kind == RF_KIND_SUPERBLOCK || (is_writer_alive && is_rewritten_by_owner(r)))
		return NULL;
	record_merge(&source, s, r, &m);
	if (needs_majority(r) && 2 * __builtin_popcount(m.valid) <= s->disk_count)
		return NULL;
	return m.valid ? m.raw : NULL;
}

/*
 * The replacement disk must be idle for the longest of these times:
 * - Three lease periods. A node abandons a Paxos round after two periods, and the round's last
 *   disk operation times out after one more (ballot.c, daemon/core/disk_ops.c).
 * - The time after which a lease has certainly expired.
 * - The maximum time that a write of a crashed process can remain in flight.
 */
uint64_t resync_idle_time_ms(const struct rf_timing *t)
{
	uint64_t ms = rf_timing_expiry_ns(t) / RF_MS_NS + 1;

	if (ms < 3ull * t->lease_ms)
		ms = 3ull * t->lease_ms;
	return ms > t->inflight_ms ? ms : t->inflight_ms;
}
