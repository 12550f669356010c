/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Plans the leader of each volume for `ringfence rebalance`. It performs no I/O. */
#ifndef RF_TOOLS_CLI_COMMANDS_LEADER_BALANCE_H
#define RF_TOOLS_CLI_COMMANDS_LEADER_BALANCE_H

#include "daemon/service/placement.h"

/* Describes a volume, or a group of volumes that move together. */
struct balance_item {
	unsigned volumes; /* Is 0 for an entry that the plan ignores. */
	/* For each node ID, the priority of the leader or of a ready node, and otherwise -1. */
	int64_t priority[RF_NODES_MAX + 1];
};

struct balance {
	struct rf_placement placement; /* Its volumes are the items. */
	const struct balance_item *item;
	unsigned items;
	uint32_t *leader; /* Holds the leader of each item. The plan replaces it. */
};

/*
 * Gives each item to the node with the lowest cost, then with the highest priority, and then
 * with the fewest volumes. An item moves only if that improves the placement.
 */
void balance_plan(struct balance *b);

#endif
