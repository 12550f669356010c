/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Verifies the disk and network heartbeats of a joining host. Both functions print any error
 * and return an exit code. */
#ifndef RF_TOOLS_CLI_COMMANDS_CLUSTER_HEARTBEATS_H
#define RF_TOOLS_CLI_COMMANDS_CLUSTER_HEARTBEATS_H

#include "daemon/lib/config/config.h"
#include "tools/cli/lib/disk/disk.h"

/*
 * Finds the other nodes that write heartbeats to the quorum area, and sets is_live[NODE]. Fails
 * if there is none, as on a clone of the LUN, or if another host uses this host's node ID.
 */
int heartbeats_find_live_nodes(const struct disk_set *set, const struct rf_config *config,
			       bool is_live[RF_NODES_MAX + 1]);
/* Waits until network heartbeats pass in both directions between this host and `node`. */
int heartbeats_verify(const struct disk_set *set, const struct rf_config *config,
		      uint32_t node);

#endif
