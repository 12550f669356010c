/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Adds, removes or replaces one host in the configuration files, and keeps all other text. */
#ifndef RF_TOOLS_CLI_LIB_CLUSTER_HOST_ENTRY_H
#define RF_TOOLS_CLI_LIB_CLUSTER_HOST_ENTRY_H

#include "members.h"
#include "tools/cli/lib/hosts/hosts.h"

struct host_edit {
	uint32_t node;
	const char *old_name;      /* The current entry of `hosts`, or "" for a retired ID. */
	struct member replacement; /* The name is "" if no host takes over the ID. */
	uint32_t entries_seen;     /* Counts the entries of `hosts` across lines and files. */
	bool has_added_peer;
	uint32_t entries; /* The length of `hosts`. A node beyond it is appended. */
};

/*
 * Returns the edited text of one file, which the caller frees. Pass the files in their order.
 */
char *host_entry_edit_text(struct host_edit *e, const char *text);
/*
 * Edits and reloads the configuration of every host except `node`, or only that of this host. A
 * host that fails does not keep the others from being updated. Returns an exit code.
 */
int host_entry_update_hosts(const struct rf_config *config, uint32_t node,
			    const struct member *replacement, bool is_local);
/*
 * Fails if a running host other than `node` is unreachable. A host that is down does not count,
 * because two dead hosts could otherwise never be retired.
 */
int host_entry_check_hosts(const struct rf_config *config, uint32_t node);

#endif
