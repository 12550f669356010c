/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Defines the configuration sections that the parser passes unchanged to the network module and
 * the hook runner.
 */
#ifndef RF_DAEMON_LIB_CONFIG_SECTIONS_H
#define RF_DAEMON_LIB_CONFIG_SECTIONS_H

#include <netinet/in.h>
#include <stdint.h>

#include "ringfence/limits.h"

#define RF_NET_GROUPS_MAX 2u /* There is at most one IPv4 and one IPv6 multicast group. */
#define RF_NET_INTERFACES_MAX 8u
#define RF_NET_PEERS_MAX RF_NODES_MAX
#define RF_NET_NAME_BYTES 200u
#define RF_HOOKS_PATH_BYTES 256u

union rf_net_addr {
	/* An IPv4 or IPv6 address, according to sa.sa_family. in.sin_port holds the port for
	 * every family. */
	struct sockaddr sa;
	struct sockaddr_in in;
	struct sockaddr_in6 in6;
};

/* The settings of the [network] section. */
struct rf_net_config {
	uint32_t groups, interfaces, peers;
	union rf_net_addr group[RF_NET_GROUPS_MAX];
	/* If no interface is listed, the routing table selects one. */
	char interface[RF_NET_INTERFACES_MAX][16];
	union rf_net_addr peer[RF_NET_PEERS_MAX];
	/*
	 * The part of each peer that is resolved at run time, or "". It is a host name if the
	 * family is AF_UNSPEC, and otherwise the interface (zone) of a link-local address.
	 */
	char peer_name[RF_NET_PEERS_MAX][RF_NET_NAME_BYTES];
	/*
	 * Number of peers for which memory is allocated, including spare entries for peers that
	 * a reload adds. The daemon sets this field, not the configuration file.
	 */
	uint32_t peers_max;
	uint16_t port; /* The UDP port in host byte order. */
	uint8_t ttl;
};

#define RF_HEALTH_FAILURES_MAX 30u
#define RF_HEALTH_HANDOVERS_MAX 30u

/* The settings of the [hooks] and [health] sections. */
struct rf_hooks_config {
	/*
	 * The directory with the hook scripts for all volumes. They run before a volume's own
	 * scripts, which are in a subdirectory with the volume's name.
	 */
	char dir[RF_HOOKS_PATH_BYTES];
	/* The user that runs hooks, or "" for the daemon's user. */
	char user[32];
	uint32_t timeout_ms, kill_ms;
	/* The time that programs get to stop when a fault ends the leadership. */
	uint32_t stop_ms;
	/* If 1, the node campaigns only after the pre-campaign hook has succeeded. */
	uint8_t pre_campaign;
	char health_command[200]; /* Shell command that checks the host, or "" for none. */
	uint32_t health_interval_ms, health_timeout_ms;
	/* Shell command that checks each volume that this node leads, or "" for none. */
	char leader_command[200];
	/*
	 * Number of failed health checks within `[health] window` after which this node hands
	 * its volumes over, or 0 for never.
	 */
	uint32_t health_failures;
	uint32_t health_window_ms, health_start_ms;
	/* Maximum number of handovers per hour that failed checks may trigger. */
	uint32_t health_handovers;
};

#endif
