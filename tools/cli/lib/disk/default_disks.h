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

/* The volume or pool whose quorum area is selected, or NULL. */
extern const char *disk_volume;
#define OPT_DISK_VOLUME                                                               \
	"volume", "NAME",                                                             \
		"Use only the quorum area of this volume or pool; default all areas", \
		OPT_TEXT, &disk_volume, NULL
/*
 * Stores the index of the configured area that --volume selects, or UINT32_MAX for all areas.
 * Prints any error and returns an exit code.
 */
int disk_find_selected_area(uint32_t *area);
/*
 * Lets the --volume of a command that shows only that volume also select its area. Returns the
 * name or number to show, or NULL for all.
 */
const char *disk_select_shown_volume(const char *volume, int argc);

/* Returns the configuration, or NULL if it cannot be loaded. It prints nothing. */
const struct rf_config *disk_config(void);
/*
 * Returns 0 if the configuration can be loaded. Otherwise prints why and returns an exit code.
 */
int disk_require_config(void);

/*
 * Replaces an empty argument list with the quorum disks of the selected or the only area.
 * Prints any error and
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
struct control_status;
/* Returns true unless --volume selects another area than this one of the daemon's status. */
bool disk_is_area_selected(const struct control_status *s, uint32_t area);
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
