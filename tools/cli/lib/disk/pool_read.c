/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads a pool from its quorum disks, without a daemon. See pool_read.h. */
#include "pool_read.h"

#include <stdlib.h>
#include <string.h>

#include "tools/common/tool.h"

struct pool_lease pool_read_lease(const struct disk_set *set, uint32_t node)
{
	const struct rf_store *store = &set->area.store;
	struct pool_lease lease = {.claimed = UINT64_MAX};

	for (uint32_t i = 1; i <= store->super.id.nodes; i++) {
		const struct rf_record_id at = {RF_KIND_BALLOT, rf_host_lease_of(node), i, 0};
		union rf_decoded_record r;
		uint32_t disks = rf_store_get(store, at, &r);

		if (r.ballot.opened_epoch > lease.fenced_below)
			lease.fenced_below = r.ballot.opened_epoch;
		if (i == node && rf_store_is_majority(store, disks))
			lease.claimed = r.ballot.instance;
	}
	lease.is_evicted = lease.claimed < lease.fenced_below;
	return lease;
}

static void append_pool_lock(struct pool_locks *locks, const struct pool_lock *lock)
{
	locks->list = check_alloc(reallocarray(locks->list, locks->count + 1, sizeof(*lock)));
	locks->list[locks->count++] = *lock;
}

static void collect_bucket_locks(struct merge_reader *g, const struct disk_set *set,
				 uint32_t bucket, const char *name, struct pool_locks *locks)
{
	for (uint32_t node = 1; node <= set->area.super.id.nodes; node++) {
		const struct record r =
			record_locate(&set->area.super, RF_KIND_LOCKS, bucket, node, 0);
		struct pool_lock lock = {.node = node, .bucket = bucket};
		struct merged_record m;

		merge_read_ahead_from(g, &set->area.super, &r);
		merge_read(g, set, &r, &m);
		lock.is_unreadable = !merge_has_majority(set, &m);
		if (lock.is_unreadable) {
			append_pool_lock(locks, &lock);
			continue;
		}
		lock.epoch = rf_lock_record_head(m.raw).epoch;
		for (uint32_t cursor = 0; rf_lock_record_next(m.raw, &cursor, &lock.entry);)
			if (!name || !strcmp(name, lock.entry.name))
				append_pool_lock(locks, &lock);
	}
}

static void drop_void_entries(const struct disk_set *set, struct pool_locks *locks)
{
	uint64_t fenced_below[RF_NODES_MAX + 1] = {0};
	bool is_read[RF_NODES_MAX + 1] = {0};
	size_t kept = 0;

	for (size_t i = 0; i < locks->count; i++) {
		const struct pool_lock lock = locks->list[i];

		if (!is_read[lock.node])
			fenced_below[lock.node] = pool_read_lease(set, lock.node).fenced_below;
		is_read[lock.node] = true;
		if (lock.is_unreadable || lock.epoch >= fenced_below[lock.node])
			locks->list[kept++] = lock;
	}
	locks->count = kept;
}

static int compare_pool_locks(const void *a, const void *b)
{
	const struct pool_lock *x = a, *y = b;
	int order = strcmp(x->entry.name, y->entry.name);

	order = order ?: (int)x->node - (int)y->node;
	return order ?: (int)x->bucket - (int)y->bucket;
}

struct pool_locks pool_read_locks(const struct disk_set *set, const char *name)
{
	struct pool_locks locks = {0};
	struct merge_reader g;

	merge_init(&g, set);
	for (uint32_t i = 0; i < set->area.super.lock_buckets; i++)
		if (!name || i == rf_lock_bucket(&set->area.super, name))
			collect_bucket_locks(&g, set, i, name, &locks);
	merge_free(&g);
	/* Read the leases last, so that a concurrent eviction does not show two holders. */
	drop_void_entries(set, &locks);
	if (locks.count)
		qsort(locks.list, locks.count, sizeof(*locks.list), compare_pool_locks);
	return locks;
}
