/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Edits the configuration files of this host, and keeps all other text. Functions that return
 * an exit code print any error.
 */
#ifndef RF_TOOLS_CLI_LIB_CLUSTER_CONFIG_EDIT_H
#define RF_TOOLS_CLI_LIB_CLUSTER_CONFIG_EDIT_H

#include "daemon/lib/config/config.h"

#define CONFIG_SEPARATORS " \t\r,\"'"

/* Returns the value if `line` sets `key`, and otherwise NULL. */
const char *config_find_value(const char *line, const char *key);
/* Moves *at to the next list entry. Returns its length, or 0 at a comment or the line's end. */
int config_find_entry(const char **at);

/*
 * Passes the text of each file to `edit`, which returns a new allocated text. Restores all
 * files if the result is invalid or `verify` fails. Returns an exit code.
 */
int config_edit_files(const struct rf_config *config,
		      char *(*edit)(void *arg, const char *text),
		      int (*verify)(void *arg, const struct rf_config *old,
				    const struct rf_config *edited),
		      void *arg);

/* Describes a change of the key `device` or `area` in the section of one volume or pool. */
struct list_edit {
	const char *section;
	bool is_area;
	uint32_t count;
	const char *const *paths; /* The new list. */
	bool sets_numbering; /* The same edit sets the key `numbering`. 0 removes that key. */
	uint32_t numbering;
};

/* Sets a list of paths. Returns an exit code. */
int config_edit_list(const struct rf_config *config, const struct list_edit *edit);
/*
 * Appends the section `name` of the configuration `text` to the main file. Returns an exit
 * code.
 */
int config_edit_append_section(const char *text, const char *name);

#endif
