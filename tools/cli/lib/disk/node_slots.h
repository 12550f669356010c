/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finds a node and its liveness in the slots of a quorum area. */
#ifndef RF_TOOLS_CLI_LIB_DISK_NODE_SLOTS_H
#define RF_TOOLS_CLI_LIB_DISK_NODE_SLOTS_H

#include "disk.h"

/*
 * Returns true if a joined node has stopped writing its slot. An old timestamp is no proof,
 * because the clocks of the hosts may differ. Such a slot is therefore polled until `until_ns`.
 */
bool slot_is_silent(const struct disk_set *set, uint32_t node, const struct rf_slot *slot,
		    uint64_t until_ns);
/* Converts a node ID or host name to a node ID. Prints any error and returns an exit code. */
int slot_resolve_node(const struct disk_set *set, const char *wanted, uint32_t *node);

#endif
