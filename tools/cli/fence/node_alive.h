/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Is anybody using this area? From the disk alone: two readings of all slots. */
#ifndef RF_TOOLS_CLI_FENCE_NODE_ALIVE_H
#define RF_TOOLS_CLI_FENCE_NODE_ALIVE_H

#include "tools/cli/disk/disk.h"

enum node_liveness {
	LIVENESS_FREE = 0,   /* cleanly closed, or never used */
	LIVENESS_ALIVE,      /* wrote its slot between the readings */
	LIVENESS_SILENT,     /* joined and silent: crashed, frozen, or cut off from the disk */
	LIVENESS_UNREADABLE, /* may be anything */
};

struct liveness_report {
	uint32_t nodes;
	enum node_liveness liveness[RF_NODES_MAX + 1];
	char host[RF_NODES_MAX + 1][RF_HOST_BYTES];
	uint32_t watched_ms;
	unsigned count[4]; /* by life */
};

/* Watches for four heartbeats, or until somebody moves. */
void node_alive_watch(const struct disk_set *set, struct liveness_report *out);
/* And on, until nothing can be under way any more of who was silent then, or somebody moves. */
void node_alive_watch_longer(const struct disk_set *set, struct liveness_report *a);
/* "node 2 (san-b)" and so on, of that incarnation. */
void node_alive_format_list(const struct liveness_report *a, enum node_liveness liveness,
			    char *text, size_t bytes);

#endif
