/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Resolves an argument that is a node ID or a host name. The functions print any error and
 * return an exit code.
 */
#ifndef RF_TOOLS_CLI_NODE_ARG_H
#define RF_TOOLS_CLI_NODE_ARG_H

#include "daemon/lib/config/host_match.h"
#include "tools/common/control_client.h"

/* Resolves m->wanted to an ID of at most `nodes`, after the caller has added all host names. */
int node_arg_resolve(const struct rf_host_match *m, uint32_t nodes, uint32_t *node);
/* Resolves `wanted` among the nodes that the daemon reports for one area. */
int node_arg_from_status(const struct control_status *s, uint32_t area, const char *wanted,
			 uint32_t *node);

#endif
