/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the parts of `ringfence grow` and `ringfence remove`. Both commands consist of
 * steps. The command runs each step on the hosts by calling itself there with --step.
 *
 * Unless stated otherwise, a function prints any error and returns an exit code.
 */
#ifndef RF_TOOLS_CLI_LIB_CLUSTER_LIFECYCLE_H
#define RF_TOOLS_CLI_LIB_CLUSTER_LIFECYCLE_H

#include "tools/cli/lib/hosts/membership.h"

/* grow_device.c */

/* Returns the size of a block device in bytes, or 0 if it is unknown. Prints nothing. */
uint64_t grow_get_device_bytes(const char *path);
/* Makes the kernel read the size of a LUN on every path, and resizes its multipath map. */
int grow_rescan_device(const char *path);

/* grow_content.c */

/*
 * Grows the gate or linear map on device `i` of a volume that this host leads, and then the
 * filesystem or physical volume on it. The volume's data starts at `offset_bytes`.
 */
int grow_volume_content(const struct rf_config *config, const struct rf_config_volume *v,
			uint32_t i, uint64_t offset_bytes);

struct removal {
	struct rf_config config;
	const char *config_path;
	/* The names or node IDs of the hosts on which ringfenced is known not to run. */
	struct opt_list down;
};

/* remove_host.c */

/* Checks that the caller may remove the cluster, and that the socket is that of its daemon. */
int remove_check_host(const struct removal *r);
int remove_check_no_daemon(const struct removal *r);
int remove_pause_node(const struct removal *r);
int remove_stop_services(const struct removal *r);
/* Stops the daemon, and removes the units and the gates. */
int remove_stop_host(const struct removal *r);
/* Deletes the key, and then the configuration. */
int remove_delete_files(const struct removal *r);

/* remove_storage.c */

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
