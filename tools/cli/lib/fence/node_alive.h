/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares functions that determine whether any node is using a quorum area. They need only the
 * quorum disks, and compare repeated reads of all slots.
 */
#ifndef RF_TOOLS_CLI_LIB_FENCE_NODE_ALIVE_H
#define RF_TOOLS_CLI_LIB_FENCE_NODE_ALIVE_H

#include "tools/cli/lib/disk/disk.h"

enum node_liveness {
	/* The node left the cluster cleanly, or no node has ever used this node ID. */
	LIVENESS_FREE = 0,
	/*
	 * The node is running, because it wrote a disk heartbeat between two reads of its slot.
	 */
	LIVENESS_ALIVE,
	/*
	 * The node is recorded as a cluster member but writes no disk heartbeats. It has
	 * crashed, is paused or has lost access to the quorum disks.
	 */
	LIVENESS_SILENT,
	LIVENESS_UNREADABLE, /* The slot is unreadable, so the state of the node is unknown. */
};

struct liveness_report {
	uint32_t nodes;
	enum node_liveness liveness[RF_NODES_MAX + 1];
	char host[RF_NODES_MAX + 1][RF_HOST_BYTES];
	uint32_t watched_ms;
	unsigned count[4]; /* Counts the nodes for each value of enum node_liveness. */
};

/*
 * Polls the nodes' slots on the quorum disks for four heartbeat intervals, or until any node
 * writes a heartbeat.
 */
void node_alive_watch(const struct disk_set *set, struct liveness_report *out);
/* Works like node_alive_watch(), but does not return early, so it finds every running node. */
void node_alive_watch_all(const struct disk_set *set, struct liveness_report *out);
/*
 * Keeps watching the quorum disks for heartbeats after node_alive_watch() has found no running
 * node. Returns as soon as any node writes a heartbeat. Otherwise waits until the leases of
 * unresponsive nodes have expired and their in-flight writes must have finished.
 */
void node_alive_watch_longer(const struct disk_set *set, struct liveness_report *a);
/*
 * Formats the nodes that have the given liveness as a list, such as "node 2 (san-b), node 3
 * (san-c)".
 */
void node_alive_format_list(const struct liveness_report *a, enum node_liveness liveness,
			    char *text, size_t bytes);

#endif
