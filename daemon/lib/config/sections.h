/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Sections of the configuration that are handed on as they are: from who reads the file to who
 * does what it says.
 */
#ifndef RF_DAEMON_LIB_CONFIG_SECTIONS_H
#define RF_DAEMON_LIB_CONFIG_SECTIONS_H

#include <netinet/in.h>
#include <stdint.h>

#include "ringfence/limits.h"

#define RF_NET_GROUPS_MAX 2u /* one IPv4, one IPv6 */
#define RF_NET_INTERFACES_MAX 8u
#define RF_NET_PEERS_MAX RF_NODES_MAX
#define RF_HOOKS_PATH_BYTES 256u

union rf_net_addr {
	struct sockaddr sa; /* sa.sa_family; port is always set */
	struct sockaddr_in in;
	struct sockaddr_in6 in6;
};

/* [network] */
struct rf_net_config {
	uint32_t groups, interfaces, peers;
	union rf_net_addr group[RF_NET_GROUPS_MAX];
	char interface[RF_NET_INTERFACES_MAX][16]; /* none: what the kernel routes to */
	union rf_net_addr peer[RF_NET_PEERS_MAX];
	uint32_t peers_max; /* rf_net_set_peers() may give so many; not of the file */
	uint16_t port;      /* host byte order */
	uint8_t ttl;
};

#define RF_HEALTH_FAILURES_MAX 30u
#define RF_HEALTH_HANDOVERS_MAX 30u

/* [hooks] and [health] */
struct rf_hooks_config {
	char dir[RF_HOOKS_PATH_BYTES]; /* DIR/NAME, then DIR/VOLUME/NAME, sorted */
	char user[32];                 /* "" = as the daemon */
	uint32_t timeout_ms, kill_ms;
	uint8_t pre_campaign;     /* pre-campaign: 1 = no campaign without its consent */
	char health_command[200]; /* "" = none; for /bin/sh -c */
	uint32_t health_interval_ms, health_timeout_ms;
	char leader_command[200]; /* the same, for each volume that is led */
	uint32_t health_failures; /* within the window: hand over. 0 = never */
	uint32_t health_window_ms, health_start_ms;
	uint32_t health_handovers; /* at most, in an hour */
};

#endif
