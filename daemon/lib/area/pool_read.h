/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads the name, the host leases and the locks of a pool from its quorum disks. */
#ifndef RF_DAEMON_LIB_AREA_POOL_READ_H
#define RF_DAEMON_LIB_AREA_POOL_READ_H

#include "records.h"
#include "store.h"

/* Finds the name of a pool. Returns false if no volume record of the pool is readable. */
bool rf_pool_read_name(const struct rf_store *store, char name[RF_NAME_BYTES]);

struct rf_pool_lease {
	uint64_t fenced_below; /* The node's lock entries from lower epochs are void. */
	uint64_t claimed;      /* The last epoch that the node has tried to claim; UINT64_MAX =
				  unknown. */
	bool is_evicted; /* True if every epoch that the node has tried to claim is fenced. */
};

/* Reads the ballots of a host lease. An unreadable ballot proves nothing (rule LOCK_FENCED). */
struct rf_pool_lease rf_pool_read_lease(const struct rf_store *store, uint32_t node);

struct rf_pool_lock {
	uint32_t node, bucket;
	/* True if the node's record is not valid on a majority of the disks. The node may then
	 * hold any lock of the bucket (rule LOCK_UNREADABLE), and the remaining fields are
	 * zero. */
	bool is_unreadable;
	uint64_t epoch; /* The epoch of the node's host lease. */
	struct rf_lock_entry entry;
};

struct rf_pool_locks {
	struct rf_pool_lock *list;
	size_t count, capacity;
};

/*
 * Lists the unreadable records and the lock entries that are not void, sorted by name and node.
 * A `name` other than NULL selects one lock. Returns 0 or -ENOMEM. The caller frees out->list
 * in both cases.
 */
int rf_pool_read_locks(const struct rf_store *store, const char *name,
		       struct rf_pool_locks *out);

#endif
