/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Datagrams: UDP multicast over IPv4 and IPv6 on several interfaces, unicast peers
 * instead or besides. Knows bytes only; sealing is aead.h's business.
 *
 * Every send goes everywhere: to each group on each interface and to each peer; whom
 * it is meant for stands inside the seal. The network is a hint, so nothing is fatal
 * after the start: errors are counted and said once, groups are joined again when an
 * interface appears or comes back. Own datagrams come back too: the seal knows them.
 */
#ifndef RF_DAEMON_NET_NET_H
#define RF_DAEMON_NET_NET_H

#include <stdbool.h>

#include "daemon/lib/config/sections.h"
#include "daemon/io/loop.h"

/* Where a datagram goes, and by which interface. */
struct rf_net_path {
	union rf_net_addr to;
	_Alignas(struct cmsghdr) uint8_t control[CMSG_SPACE(sizeof(struct in6_pktinfo))];
	size_t control_bytes;
};
#define RF_NET_PATHS_MAX (RF_NET_GROUPS_MAX * RF_NET_INTERFACES_MAX + RF_NET_PEERS_MAX)

struct rf_net;

/* `on_datagram` is called for each datagram; `log` with a line when something changes that
 * an operator should know (an interface is missing, back, cannot be joined). */
struct rf_net_ops {
	void *owner;
	void (*on_datagram)(void *owner, const uint8_t *data, size_t len);
	void (*log)(void *owner, bool warning, const char *line);
	/* no interface of the configuration has a carrier any more, or one has again */
	void (*on_link_change)(void *owner, bool up);
};

/* 0, or -errno and one line in err. An interface that is missing is said and waited
 * for. Allocates once. */
int rf_net_open(struct rf_net **net, struct rf_loop *loop, const struct rf_net_config *config,
		const struct rf_net_ops *ops, char *err, size_t err_bytes);
/* Only when the loop is closed already. */
void rf_net_close(struct rf_net *net);
/* Other peers, while it runs. can: there is room for so many, and a socket of each family
 * was opened with this configuration. */
bool rf_net_can_set_peers(const struct rf_net_config *config, const union rf_net_addr *peer,
			  uint32_t peers);
void rf_net_set_peers(struct rf_net *net, const union rf_net_addr *peer, uint32_t peers);
/* Copies the datagram. */
void rf_net_send(struct rf_net *net, const uint8_t *data, size_t len);

/* For who sends without this loop: all ways of now (RF_NET_PATHS_MAX at most), the sockets
 * (IPv4, IPv6; -1: none), and a datagram on its way. */
uint32_t rf_net_get_paths(const struct rf_net *net, struct rf_net_path *path);
void rf_net_get_sockets(const struct rf_net *net, int fd[2]);
struct msghdr rf_net_make_msghdr(struct rf_net_path *path, struct iovec *datagram);

struct rf_net_counts {
	uint64_t sent, failed, dropped; /* dropped: no room in the socket */
};
void rf_net_get_counts(const struct rf_net *net, struct rf_net_counts *out);

#endif
