/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the parts of `ringfence change` that edit the configuration of all hosts. Each host
 * runs its step as `ringfence change --local`. Functions that return int print any error and
 * return an exit code.
 */
#ifndef RF_TOOLS_CLI_COMMANDS_CHANGE_CONFIG_STEPS_H
#define RF_TOOLS_CLI_COMMANDS_CHANGE_CONFIG_STEPS_H

#include "tools/cli/lib/hosts/hosts.h"

struct device_request {
	const char
		*section; /* The volume or pool. NULL selects the only pool, or else volume. */
	const char *add, *remove; /* One is not NULL. Both replace a device of a volume. */
	bool renumbers, dry_run, yes;
};

/* device_hosts.c */

/* Adds, removes or replaces a data LUN on all hosts. */
int devices_change(const struct device_request *request);

/* device_step.c */

/*
 * Changes this host's list, and waits until the daemon uses it. A dry run only checks the LUNs.
 */
int devices_change_here(const struct device_request *request);

/* device_checks.c */

/* Finds the volume or pool that a request names. */
int devices_find_section(const struct device_request *request,
			 const struct rf_config_volume **section);
/* Returns the index of a LUN in the list of `v`, or v->devices if it is not listed. */
uint32_t devices_find_lun(const struct rf_config_volume *v, const char *path);
/* Returns true if a new list ends the leadership of a volume. */
bool devices_change_ends_epoch(const struct rf_config_volume *v, bool renumbers);
/* Checks that this host can make the change. */
int devices_check_change(const struct device_request *request,
			 const struct rf_config_volume *v);
/* Fails if the device has the label of an LVM physical volume. */
int devices_check_not_physical_volume(const char *path);

/* area_key.c */

/*
 * Sets `area` to the current quorum disks on this host, and restarts the daemon if it differed.
 */
int area_key_update_here(bool dry_run);
/* Does that on all hosts of `[cluster] hosts`. A failure only causes a note. */
void area_key_update_hosts(void);

#endif
