/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests whether a gateway is reachable, with ARP (RFC 826) or neighbour discovery (RFC 4861). A
 * router may filter ping, but it must reply to these requests.
 */
#ifndef RF_DAEMON_LIB_SYS_GATEWAY_H
#define RF_DAEMON_LIB_SYS_GATEWAY_H

#include <netinet/in.h>
#include <stdint.h>

struct rf_gateway {
	char interface[16];
	/* Holds an IPv4 or IPv6 address, or "" if only the interface's carrier is tested. */
	char address[INET6_ADDRSTRLEN];
};

/*
 * Sends one request and waits for the reply. Returns 1 if the gateway replied, 0 if it did not
 * or the interface is down, or -errno if no test was possible. The caller needs CAP_NET_RAW.
 */
int rf_gateway_probe(const struct rf_gateway *gateway, int timeout_ms);

struct rf_neighbors {
	unsigned count;
	uint8_t mac[8][6];
};

/* Works like rf_gateway_probe(), but waits for the whole timeout and lists all who reply. */
int rf_gateway_list_owners(const struct rf_gateway *gateway, int timeout_ms,
			   struct rf_neighbors *owners);

#endif
