/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the parts of `ringfence change` that edit the configuration of all hosts. Each host
 * runs its step as `ringfence change --local`. Functions that return int print any error and
 * return an exit code.
 */
#ifndef RF_TOOLS_CLI_COMMANDS_CHANGE_CONFIG_STEPS_H
#define RF_TOOLS_CLI_COMMANDS_CHANGE_CONFIG_STEPS_H

#include "tools/cli/lib/hosts/hosts.h"

/* pool_devices.c */

struct device_request {
	const char *pool;         /* NULL selects the only pool. */
	const char *add, *remove; /* Exactly one of them is not NULL. */
	bool dry_run, yes;
};

/* Adds or removes a data LUN on all hosts. */
int pool_devices_change(const struct device_request *request);
/*
 * Changes this host's list, and waits until the daemon uses it. A dry run only checks the LUN.
 */
int pool_devices_change_here(const struct device_request *request);

/* area_key.c */

/*
 * Sets `area` to the current quorum disks on this host, and restarts the daemon if it differed.
 */
int area_key_update_here(bool dry_run);
/* Does that on all hosts of `[cluster] hosts`. A failure only causes a note. */
void area_key_update_hosts(void);

#endif
