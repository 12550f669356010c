/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Gives a node ID to a new host. Functions that return int print any error and return an exit
 * code.
 */
#ifndef RF_TOOLS_CLI_COMMANDS_CLUSTER_ADD_HOST_H
#define RF_TOOLS_CLI_COMMANDS_CLUSTER_ADD_HOST_H

#include "tools/cli/lib/cluster/join_data.h"
#include "tools/cli/lib/cluster/members.h"

/* Adds HOST[=ADDRESS] to the configuration of all hosts. This runs on a member. */
int add_host_to_members(const char *operand);
/*
 * Describes this host. Returns false if the members do not send their heartbeats to its
 * address.
 */
bool add_host_find_self(const struct rf_net_config *net, struct member *self);
/*
 * Asks the member from which `data` came to add this host. Returns the result of host_run(),
 * and stores the member's messages, which the caller frees.
 */
int add_host_request(const struct join_data *data, char **errors);

#endif
