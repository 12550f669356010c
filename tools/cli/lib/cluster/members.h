/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Parses the option --hosts of `ringfence init`, and finds the heartbeat address of each host.
 * Functions that return int print any error and return an exit code. */
#ifndef RF_TOOLS_CLI_LIB_CLUSTER_MEMBERS_H
#define RF_TOOLS_CLI_LIB_CLUSTER_MEMBERS_H

#include "daemon/lib/config/config.h"

struct member {
	char name[RF_HOST_BYTES];
	char address[INET6_ADDRSTRLEN]; /* The numeric address, or "" while it is unknown. */
};

struct member_list {
	uint32_t count;
	uint32_t local_node; /* The node ID of this host. */
	struct member member[RF_NODES_MAX];
};

/* Parses NAME[=ADDRESS],... and checks that the list contains this host. */
int members_parse(struct member_list *list, const char *text, const char *local_name);
/* Fills in the missing addresses. This host must be the first of the list. */
int members_resolve(struct member_list *list);
/* Parses the value of an option that names one other host as NAME[=ADDRESS]. */
int members_resolve_other(struct member *m, const char *option, const char *value,
			  const char *local_name, bool needs_address);
/* Fills in a missing address with the one from which this host sends to `peer`. Returns false
 * with errno set if there is no route. */
bool members_find_own_address(struct member *self, const union rf_net_addr *peer);
/* Returns true if `[network] peers` contains a numeric address. */
bool members_is_peer(const struct rf_net_config *net, const char *address);

#endif
