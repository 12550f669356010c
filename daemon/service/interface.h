/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Relates the addresses of services to the network interfaces of this host. */
#ifndef RF_DAEMON_SERVICE_INTERFACE_H
#define RF_DAEMON_SERVICE_INTERFACE_H

#include "definition.h"

#define RF_INTERFACE_TEXT_BYTES 240u

/*
 * Stores the name of the interface that has an address. Returns 1 if there is such an
 * interface, 0 if there is none, or -errno.
 */
int rf_address_find(const struct rf_service_address *a, char interface[IF_NAMESIZE]);
/* Returns true if `interface` has another, preferred address in the network of `a`. */
bool rf_interface_is_in_network(const char *interface, const struct rf_service_address *a);
/*
 * Stores the interface to which an address belongs. That is `configured` unless it is "", and
 * otherwise the one that is best connected to the network of the address. Returns 0, or -errno
 * and a complete message if the address could not be added.
 */
int rf_interface_select(const struct rf_service_address *a, const char *configured,
			char interface[IF_NAMESIZE], char text[RF_INTERFACE_TEXT_BYTES]);
/*
 * Stores the gateway of the best default route of an address family through an interface, from
 * any routing table. An IPv4 route can have an IPv6 gateway. Returns 1 if there is such a
 * route, 0 if there is none, or -errno.
 */
int rf_interface_find_gateway(const char *interface, int family,
			      char gateway[INET6_ADDRSTRLEN]);

static inline size_t rf_address_bytes(const struct rf_service_address *a)
{
	return a->family == AF_INET ? sizeof(struct in_addr) : sizeof(struct in6_addr);
}

#endif
