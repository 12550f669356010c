/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Oracle 6 checks the locks of a pool. It compares the replies that the programs have received
 * with the state of the simulated fence, and does not read the lock records.
 */
#include "oracle.h"
#include "pool.h"

/* This repeats rf_modes_conflict() on purpose, so that an error in that function is found. */
static bool are_compatible(uint32_t a, uint32_t b)
{
	return !a || !b || (a == RF_MODE_SHARED && b == RF_MODE_SHARED);
}

static void check_holders(struct sim *w, const struct host *h, uint32_t lock)
{
	uint32_t mode = pool_host(h)->lock[lock].held;

	for (const struct host *other = w->host; other < w->host + w->hosts; other++) {
		uint32_t other_mode = pool_host(other)->lock[lock].held;

		if (other != h && !are_compatible(mode, other_mode) &&
		    !pool_is_fenced(w, other))
			report_violation(w, "lock",
					 "n%u holds lock %u in mode %u, and n%u in mode %u",
					 h->id, lock, mode, other->id, other_mode);
	}
}

void oracle_lock_granted(struct sim *w, struct host *h, uint32_t lock)
{
	struct lock_use *use = &pool_host(h)->lock[lock];

	/* A host that has not yet noticed its eviction cannot use the lock. */
	if (pool_is_fenced(w, h))
		return;
	use->grant[use->held] = w->counters.grants;
	check_holders(w, h, lock);
}

/* Checks all locks of a host that may have regained its write access. */
void oracle_lock_unfenced(struct sim *w, struct host *h)
{
	if (pool_is_fenced(w, h))
		return;
	for (uint32_t lock = 0; lock < w->mix.locks; lock++)
		check_holders(w, h, lock);
}

void oracle_lock_landed(struct sim *w, struct host *h, uint32_t lock, uint32_t mode,
			uint64_t grants)
{
	for (const struct host *other = w->host; other < w->host + w->hosts; other++)
		for (uint32_t m = RF_MODE_SHARED; m <= RF_MODE_EXCLUSIVE; m++)
			if (other != h && !are_compatible(mode, m) &&
			    pool_host(other)->lock[lock].grant[m] > grants)
				report_violation(
					w, "write",
					"a write of n%u lands after lock %u moved to n%u",
					h->id, lock, other->id);
}

/* The limit of rule EVICT_LIMIT is extended by the polling interval and the clock drift. */
uint64_t oracle_lock_reply_bound(const struct sim *w)
{
	const struct rf_timing *t = &w->super.timing;
	uint64_t ns =
		2 * rf_timing_expiry_ns(t) + (2 * t->suspect_ms + t->heartbeat_ms) * RF_MS_NS;

	return ns + ns / 1000000 * 2 * t->epsilon_ppm;
}

void oracle_lock_answered(struct sim *w, struct host *h, uint32_t lock)
{
	const struct lock_use *use = &pool_host(h)->lock[lock];
	uint64_t resumed = w->oracles->paused[h->index];
	uint64_t since = resumed > use->requested_at ? resumed : use->requested_at;

	if (!use->is_pending)
		report_violation(w, "lock", "n%u answers twice for lock %u", h->id, lock);
	/* A change of the area can replace the timings during the request. */
	if (!use->waits && !w->mix.has_migrations &&
	    w->now > since + oracle_lock_reply_bound(w))
		report_violation(w, "live", "n%u answers too late for lock %u", h->id, lock);
}
