/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Repairs the lock records of a pool while other hosts continue to use the pool. */
#ifndef RF_TOOLS_CLI_COMMANDS_REPAIR_LOCK_RECORDS_H
#define RF_TOOLS_CLI_COMMANDS_REPAIR_LOCK_RECORDS_H

#include "repair.h"

/* Describes the node to which a lock record belongs, at the time of planning. */
struct lock_owner {
	const char *remedy;  /* NULL = the node has not been inspected. */
	uint64_t last_epoch; /* The last epoch that a placeholder covers. */
};

struct lock_repairs {
	const struct disk_set *set;
	struct merge_reader *merge;
	char pool[RF_NAME_BYTES]; /* The name is empty unless the local daemon serves the pool.
				   */
	struct lock_owner owner[RF_NODES_MAX + 1];
};

/* Decides how each lock record in the plan is repaired, or refuses its repair. The caller sets
 * the first two members of `l`, and zeroes the others. */
void lock_repairs_plan(struct lock_repairs *l, struct repair_plan *plan);
/* Carries out one planned repair and verifies it. Prints any error and returns an exit code. */
int lock_repairs_write(const struct lock_repairs *l, const struct repair *p);

#endif
