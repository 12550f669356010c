/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Queries network interfaces and routes with rtnetlink(7). The queries send no packets, but can
 * wait for a kernel lock, so the daemon runs them in a helper process.
 */
#ifndef RF_DAEMON_LIB_SYS_NETIF_H
#define RF_DAEMON_LIB_SYS_NETIF_H

#include <net/if.h>
#include <sys/socket.h>

struct rf_netif {
	char name[IF_NAMESIZE];
	unsigned index, mtu;
	unsigned flags;       /* The IFF_* flags of netdevice(7). */
	unsigned master;      /* Index of the device of which this interface is a port, or 0. */
	char master_kind[16]; /* Type of that device, such as "bridge" or "bond". */
	bool has_ipv4, has_ipv6; /* True if the interface has a usable address of the family. */
};

/* Reads the state of an interface. Returns 0 or -errno. */
int rf_netif_get(struct rf_netif *netif, unsigned index);
/*
 * Returns the index of the interface through which `to` is routed, 0 if there is no route, or
 * -errno if the query failed.
 */
int rf_netif_find_route(const struct sockaddr *to);

#endif
