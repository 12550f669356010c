/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Parses and resolves the network addresses that an administrator writes. */
#ifndef RF_DAEMON_LIB_CONFIG_ADDRESS_H
#define RF_DAEMON_LIB_CONFIG_ADDRESS_H

#include "sections.h"

/*
 * Parses HOST, HOST:PORT, [IPV6] or [IPV6]:PORT without a DNS query. `to` and `name` receive
 * the values that rf_net_config describes for a peer, with port 0 if the text has none. Returns
 * NULL, or a sentence that explains why the text is invalid.
 */
const char *rf_address_parse(const char *text, union rf_net_addr *to,
			     char name[RF_NET_NAME_BYTES]);
/* Formats an address without its port and zone. Returns `text`. */
const char *rf_address_format(const union rf_net_addr *a, char text[INET6_ADDRSTRLEN]);
bool rf_address_is_multicast(const union rf_net_addr *a);
/*
 * Resolves a host name to one unicast address of `family`, or of any family for AF_UNSPEC. May
 * block. Returns 0 or an error code of getaddrinfo(3).
 */
int rf_address_resolve(const char *name, int family, union rf_net_addr *to);

#endif
