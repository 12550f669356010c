/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the parts of `ringfence grow` and `ringfence remove`. Both commands consist of
 * steps. The command runs each step on the hosts by calling itself there with --step.
 *
 * Unless stated otherwise, a function prints any error and returns an exit code.
 */
#ifndef RF_TOOLS_CLI_COMMANDS_LIFECYCLE_LIFECYCLE_H
#define RF_TOOLS_CLI_COMMANDS_LIFECYCLE_LIFECYCLE_H

#include "tools/cli/lib/cluster/remove_storage.h"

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

#endif
