/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads a pool from its quorum disks, without a daemon. See pool_read.h. */
#include "pool_read.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "migrate_read.h"

struct bucket_reader {
	struct rf_store *store;
	const char *name;
	struct rf_pool_locks *out;
	size_t bucket_bytes;
	uint8_t *copies; /* The records of one bucket, from each disk in turn. */
};

bool rf_pool_read_name(const struct rf_store *store, char name[RF_NAME_BYTES])
{
	union rf_decoded_record r;

	for (uint32_t v = 0; v < store->super.volumes; v++) {
		char *suffix;

		rf_store_get((struct rf_store *)store,
			     (struct rf_record_id){RF_KIND_VOLUME, v, 0, 0}, &r);
		suffix = strrchr(r.volume.name, '.');
		if (suffix) {
			*suffix = 0;
			memcpy(name, r.volume.name, RF_NAME_BYTES);
			return true;
		}
	}
	return false;
}

struct rf_pool_lease rf_pool_read_lease(const struct rf_store *store, uint32_t node)
{
	struct rf_pool_lease lease = {.claimed = UINT64_MAX};

	for (uint32_t i = 1; i <= store->super.id.nodes; i++) {
		const struct rf_record_id at = {RF_KIND_BALLOT, rf_host_lease_of(node), i, 0};
		union rf_decoded_record r;
		uint32_t disks = rf_store_get((struct rf_store *)store, at, &r);

		if (r.ballot.opened_epoch > lease.fenced_below)
			lease.fenced_below = r.ballot.opened_epoch;
		if (i == node && rf_store_is_majority(store, disks))
			lease.claimed = r.ballot.instance;
	}
	lease.is_evicted = lease.claimed < lease.fenced_below;
	return lease;
}

static bool append_pool_lock(struct rf_pool_locks *locks, const struct rf_pool_lock *lock)
{
	if (locks->count == locks->capacity) {
		size_t capacity = 2 * locks->capacity + 64;
		void *list = reallocarray(locks->list, capacity, sizeof(*lock));

		if (!list)
			return false;
		locks->list = list;
		locks->capacity = capacity;
	}
	locks->list[locks->count++] = *lock;
	return true;
}

/* Returns one disk's copy of a record, or NULL if it is unreadable. An invalid copy is read
 * again on its own, so that a bad sector affects only one record. */
static const void *get_valid_lock_copy(const struct bucket_reader *b, const struct record *r,
				       uint32_t disk)
{
	uint8_t *raw = b->copies + disk * b->bucket_bytes + (r->index - 1) * r->capacity_bytes;

	for (unsigned reads = 1; record_check(raw, &b->store->super, r) != RF_RECORD_OK;
	     reads++)
		if (reads == RECORD_LOCK_READS ||
		    !b->store->read(b->store, disk, r->offset_bytes, raw, r->capacity_bytes))
			return NULL;
	return raw;
}

static bool collect_node_locks(const struct bucket_reader *b, uint32_t bucket, uint32_t node)
{
	const struct record r = record_locate(&b->store->super, RF_KIND_LOCKS, bucket, node, 0);
	struct rf_pool_lock lock = {.node = node, .bucket = bucket, .is_unreadable = true};
	uint32_t valid = 0, cursor = 0;
	const void *newest = NULL;

	rf_for_each_disk (b->store, RF_ALL_DISKS, d) {
		const void *raw = get_valid_lock_copy(b, &r, d);

		if (!raw)
			continue;
		valid |= 1u << d;
		if (!newest || record_is_newer(&r, raw, newest))
			newest = raw;
	}
	if (!rf_store_is_majority(b->store, valid))
		return append_pool_lock(b->out, &lock);
	lock.is_unreadable = false;
	lock.epoch = rf_lock_record_head(newest).epoch;
	while (rf_lock_record_next(newest, &cursor, &lock.entry))
		if ((!b->name || !strcmp(b->name, lock.entry.name)) &&
		    !append_pool_lock(b->out, &lock))
			return false;
	return true;
}

static bool collect_bucket_locks(const struct bucket_reader *b, uint32_t bucket)
{
	const struct rf_super *s = &b->store->super;

	rf_for_each_disk (b->store, RF_ALL_DISKS, d) {
		uint8_t *records = b->copies + d * b->bucket_bytes;

		if (!b->store->read(b->store, d, rf_geo_locks(s, bucket, 1), records,
				    b->bucket_bytes))
			memset(records, 0, b->bucket_bytes);
	}
	for (uint32_t node = 1; node <= s->id.nodes; node++)
		if (!collect_node_locks(b, bucket, node))
			return false;
	return true;
}

static void drop_void_entries(const struct rf_store *store, struct rf_pool_locks *locks)
{
	uint64_t fenced_below[RF_NODES_MAX + 1] = {0};
	bool is_read[RF_NODES_MAX + 1] = {0};
	size_t kept = 0;

	for (size_t i = 0; i < locks->count; i++) {
		const struct rf_pool_lock lock = locks->list[i];

		if (!is_read[lock.node])
			fenced_below[lock.node] =
				rf_pool_read_lease(store, lock.node).fenced_below;
		is_read[lock.node] = true;
		if (lock.is_unreadable || lock.epoch >= fenced_below[lock.node])
			locks->list[kept++] = lock;
	}
	locks->count = kept;
}

static int compare_pool_locks(const void *a, const void *b)
{
	const struct rf_pool_lock *x = a, *y = b;
	int order = strcmp(x->entry.name, y->entry.name);

	order = order ?: (int)x->node - (int)y->node;
	return order ?: (int)x->bucket - (int)y->bucket;
}

int rf_pool_read_locks(const struct rf_store *store, const char *name,
		       struct rf_pool_locks *out)
{
	const struct rf_super *s = &store->super;
	struct bucket_reader b = {.store = (struct rf_store *)store,
				  .name = name,
				  .out = out,
				  .bucket_bytes = (size_t)s->id.nodes * s->id.stride_bytes};
	bool has_memory;

	*out = (struct rf_pool_locks){0};
	b.copies = rf_store_alloc_buffer(b.bucket_bytes * s->disk_count);
	has_memory = b.copies;
	for (uint32_t i = 0; has_memory && i < s->lock_buckets; i++)
		if (!name || i == rf_lock_bucket(s, name))
			has_memory = collect_bucket_locks(&b, i);
	free(b.copies);
	if (!has_memory)
		return -ENOMEM;
	/* Read the leases last, so that an eviction during the reads does not show two holders.
	 */
	drop_void_entries(store, out);
	if (out->count)
		qsort(out->list, out->count, sizeof(*out->list), compare_pool_locks);
	return 0;
}
