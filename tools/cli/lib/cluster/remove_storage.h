/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Releases the storage of a cluster or of one volume. Unless stated otherwise, a function
 * prints any error and returns an exit code.
 */
#ifndef RF_TOOLS_CLI_LIB_CLUSTER_REMOVE_STORAGE_H
#define RF_TOOLS_CLI_LIB_CLUSTER_REMOVE_STORAGE_H

#include "tools/cli/lib/hosts/membership.h"

struct removal {
	struct rf_config config;
	const char *config_path;
	/* The names or node IDs of the hosts on which ringfenced is known not to run. */
	struct opt_list down;
};

struct liveness_report;
/* Returns true if r->down names the node. `slots` adds the host names on disk, or is NULL. */
bool remove_is_down(const struct removal *r, uint32_t node,
		    const struct liveness_report *slots);
/* Checks that every node of the cluster has left, is down, or is among `hosts`. */
int remove_check_storage(const struct removal *r, const struct host_list *hosts);
/*
 * Releases the reservations and wipes the quorum areas. Refuses if a node writes heartbeats, or
 * if a node that has not left is neither down nor among the hosts that were `stopped`.
 */
int remove_clear_storage(const struct removal *r, const struct host_list *stopped);
/*
 * Removes the reservation and the keys from the devices of a volume or pool. If `set` is empty
 * because the area is wiped, the function only verifies that no key is left.
 */
int remove_release_volume(const struct rf_config *c, const struct rf_config_volume *v,
			  const struct disk_set *set);
/* Opens the disks of an area that have not been wiped yet. The set can be empty. */
int remove_open_remaining_disks(const struct rf_config_area *area, struct disk_set *set);

#endif
