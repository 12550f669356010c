/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Detects hosts that have the same iSCSI initiator name, NVMe host NQN or NVMe host ID. An
 * array cannot fence only one of two such hosts.
 *
 * A list of identities is a JSON array of objects with the keys "kind" and "value". The key
 * "initiators" of the join data maps the name of each member to its list.
 */
#ifndef RF_TOOLS_CLI_LIB_CLUSTER_INITIATORS_H
#define RF_TOOLS_CLI_LIB_CLUSTER_INITIATORS_H

#include "install.h"
#include "tools/cli/lib/disk/disk.h"

/* Prints the identities with which this member reaches the LUNs. Returns an exit code. */
int initiators_print(void);
/* Adds the identities of this host and of all members that reply to the join data `doc`. */
void initiators_export(struct json_object *doc, const struct rf_config *config,
		       const struct disk_set *area);
/*
 * Fails if this host shares an identity with a member. If `may_connect` is true, members that
 * the join data `doc` lacks are asked through ssh. Members that remain unknown cause a warning.
 */
int initiators_compare(struct json_object *doc, const struct rf_config *config,
		       const struct disk_set *area, bool may_connect);

#endif
