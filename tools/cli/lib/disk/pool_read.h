/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads the host leases and the locks of a pool from its quorum disks. */
#ifndef RF_TOOLS_CLI_LIB_DISK_POOL_READ_H
#define RF_TOOLS_CLI_LIB_DISK_POOL_READ_H

#include "disk.h"

struct pool_lease {
	uint64_t fenced_below; /* The node's lock entries from lower epochs are void. */
	uint64_t claimed;      /* The last epoch that the node has tried to claim; UINT64_MAX =
				  unknown. */
	bool is_evicted; /* True if every epoch that the node has tried to claim is fenced. */
};

/* Reads the ballots of a host lease. An unreadable ballot proves nothing (rule LOCK_FENCED). */
struct pool_lease pool_read_lease(const struct disk_set *set, uint32_t node);

struct pool_lock {
	uint32_t node, bucket;
	/* True if the node's record is not valid on a majority of the disks. The node may then
	 * hold any lock of the bucket (rule LOCK_UNREADABLE), and the remaining fields are
	 * zero. */
	bool is_unreadable;
	uint64_t epoch; /* The epoch of the node's host lease. */
	struct rf_lock_entry entry;
};

struct pool_locks {
	struct pool_lock *list;
	size_t count;
};

/*
 * Lists the unreadable records and the lock entries that are not void, sorted by name and node.
 * A `name` other than NULL selects one lock. The caller frees `list`.
 */
struct pool_locks pool_read_locks(const struct disk_set *set, const char *name);

#endif
