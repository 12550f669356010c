/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * UDP transport over IPv4 and IPv6, by multicast on several interfaces, by unicast, or both.
 * Encryption is handled separately in aead.h.
 *
 * Every datagram is sent to each group on each interface and to each peer. The recipient is
 * named inside the encrypted message, and aead.c drops this node's own looped-back datagrams.
 *
 * Safety does not depend on the network, so no error is fatal after startup. Errors are counted
 * and logged once, and groups are rejoined when an interface comes back.
 */
#ifndef RF_DAEMON_NET_NET_H
#define RF_DAEMON_NET_NET_H

#include "daemon/lib/config/sections.h"
#include "daemon/io/loop.h"

/* A destination address, with a control message that selects the outgoing interface. */
struct rf_net_path {
	union rf_net_addr to;
	alignas(struct cmsghdr) uint8_t control[CMSG_SPACE(sizeof(struct in6_pktinfo))];
	size_t control_bytes;
};
#define RF_NET_PATHS_MAX (RF_NET_GROUPS_MAX * RF_NET_INTERFACES_MAX + RF_NET_PEERS_MAX)

struct rf_net;

/*
 * The callbacks of the network module. `on_datagram` receives each datagram. `log` receives a
 * message for the administrator, for example when joining a group fails or succeeds again.
 */
struct rf_net_ops {
	void *owner;
	void (*on_datagram)(void *owner, const uint8_t *data, size_t len);
	void (*log)(void *owner, bool warning, const char *line);
	/*
	 * Reports that all heartbeat interfaces have lost their carrier, or that one has
	 * regained it.
	 */
	void (*on_link_change)(void *owner, bool up);
};

/*
 * Opens the sockets and starts receiving. A missing interface is logged and retried later.
 * Returns 0, or -errno with a message in `err`.
 */
int rf_net_open(struct rf_net **net, struct rf_loop *loop, const struct rf_net_config *config,
		const struct rf_net_ops *ops, char *err, size_t err_bytes);
/* Closes the sockets. The event loop must already be closed. */
void rf_net_close(struct rf_net *net);
/*
 * Returns true if the daemon can switch to this peer list without a restart
 * (rf_net_set_peers()). The list must fit in the memory that was allocated at startup, and a
 * socket must be open for each address family in it.
 */
bool rf_net_can_set_peers(const struct rf_net_config *config, const union rf_net_addr *peer,
			  uint32_t peers);
/* Replaces the unicast destinations. Entries of the family AF_UNSPEC are skipped. */
void rf_net_set_peers(struct rf_net *net, const union rf_net_addr *peer, uint32_t peers);
/*
 * Records whether any interface that the routing table selects for heartbeats has a carrier.
 * The caller finds that out, because a query of the routes can block.
 */
void rf_net_set_routed_carrier(struct rf_net *net, bool has_carrier);
/* Returns a number that increases whenever an interface, an address or the peers change. */
uint64_t rf_net_get_generation(const struct rf_net *net);
/* Sends a datagram to all destinations without blocking. */
void rf_net_send(struct rf_net *net, const uint8_t *data, size_t len);

/*
 * After the daemon exits, a helper process (the state holder) sends datagrams to notify the
 * other nodes. The next three functions return what that process needs:
 * - the current destinations (at most RF_NET_PATHS_MAX)
 * - the IPv4 and IPv6 sockets (-1 if absent)
 * - the message header for sendmsg(2)
 */
uint32_t rf_net_get_paths(const struct rf_net *net, struct rf_net_path *path);
void rf_net_get_sockets(const struct rf_net *net, int fd[2]);
struct msghdr rf_net_make_msghdr(struct rf_net_path *path, struct iovec *datagram);

struct rf_net_counts {
	/* Datagram counters. A datagram is dropped if the socket buffer is full. */
	uint64_t sent, failed, dropped;
};
void rf_net_get_counts(const struct rf_net *net, struct rf_net_counts *out);

#endif
