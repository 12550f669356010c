/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Takes the quorum disks from the configuration if a command was given no DEVICE. */
#ifndef RF_TOOLS_CLI_LIB_DISK_DEFAULT_DISKS_H
#define RF_TOOLS_CLI_LIB_DISK_DEFAULT_DISKS_H

#include "daemon/lib/config/config.h"
#include "tools/common/tool.h"

/* The value of --config, or NULL for the default file. */
extern const char *disk_config_path;
#define OPT_DISK_CONFIG                                                                  \
	"config", "FILE",                                                                \
		"Read the node configuration, which names the quorum disks, from FILE; " \
		"default " RF_CONFIG_PATH,                                               \
		OPT_CONFIG, &disk_config_path, NULL

/* Returns the configuration, or NULL if it cannot be loaded. It prints nothing. */
const struct rf_config *disk_config(void);
/*
 * Returns 0 if the configuration can be loaded. Otherwise prints why and returns an exit code.
 */
int disk_require_config(void);

/*
 * Replaces an empty argument list with the configured quorum disks. Prints any error and
 * returns an exit code.
 */
int disk_use_configured(int *argc, char ***argv);
/* Works like disk_use_configured(), but follows an area that has moved to other disks. */
int disk_use_default(int *argc, char ***argv);
/*
 * Works like disk_use_default(), for commands that can query the daemon instead. Without
 * --config, the list stays empty if the daemon is running or the host has no usable
 * configuration.
 */
int disk_use_default_or_daemon(int *argc, char ***argv);
/*
 * Replaces the name of a configured pool with its quorum disks. An empty argument list selects
 * the only pool. Prints any error and returns an exit code.
 */
int disk_use_pool(int *argc, char ***argv);
/* Finds the pool `name` in the configuration, or the only pool if `name` is NULL. */
int disk_find_pool(const char *name, const struct rf_config_volume **pool);
/* Returns the volume or pool that uses `path` for its data or its quorum area, or NULL. */
const struct rf_config_volume *disk_find_user(const struct rf_config *c, const char *path);

#endif
