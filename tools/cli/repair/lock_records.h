/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Repairs the lock records of a pool while other hosts continue to use the pool. */
#ifndef RF_TOOLS_CLI_REPAIR_LOCK_RECORDS_H
#define RF_TOOLS_CLI_REPAIR_LOCK_RECORDS_H

#include "repair.h"

/* Describes the node to which a lock record belongs, at the time of planning. */
struct lock_owner {
	enum {
		OWNER_NOT_READ,
		OWNER_RUNNING,
		OWNER_JOINING, /* The node is running without a host lease. */
		OWNER_OUT,     /* The node has left, was evicted or has never joined. */
		OWNER_UNFENCED,
	} state;
	uint64_t last_epoch; /* With OWNER_OUT, the node holds no lock up to this epoch. */
};

struct lock_repairs {
	const struct disk_set *set;
	struct merge_reader *merge;
	bool has_daemon; /* True if the local daemon serves this pool. */
	char pool[RF_NAME_BYTES];
	struct lock_owner owner[RF_NODES_MAX + 1];
};

/* Decides how each lock record in the plan is repaired, or refuses its repair. The caller sets
 * the first two members of `l`, and zeroes the others. */
void lock_repairs_plan(struct lock_repairs *l, struct repair_plan *plan);
/* Carries out one planned repair and verifies it. Prints any error and returns an exit code. */
int lock_repairs_write(const struct lock_repairs *l, const struct repair *p);

#endif
