/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A UDP socket that shares multicast traffic with other daemons on the host, but not unicast
 * traffic.
 *
 * With SO_REUSEADDR, the daemons of several clusters can bind the same port, and each receives
 * all multicast datagrams. A unicast datagram reaches only the socket that was bound last. A
 * daemon with unicast peers therefore reserves the port by binding an abstract Unix socket.
 */
#ifndef RF_DAEMON_NET_UDP_H
#define RF_DAEMON_NET_UDP_H

#include "net.h"

struct rf_udp {
	/*
	 * The UDP socket and the socket that holds the unicast reservation. Each is -1 if
	 * closed.
	 */
	int fd, claim_fd;
};

#define RF_UDP_PORT_IN_USE                                                             \
	"UDP port %u is in use for unicast by another ringfenced on this host. Set a " \
	"different [network] port for one of the two clusters."

/*
 * Opens the socket. If `peers` is false, unicast on the port is left to other daemons. Returns
 * 0, or -errno with a message in `err`.
 */
int rf_udp_open(struct rf_udp *udp, int family, const struct rf_net_config *config, bool peers,
		char *err, size_t err_bytes);
/*
 * Reserves unicast on the port for this daemon. Returns false if another process has reserved
 * it.
 */
bool rf_udp_claim_unicast(struct rf_udp *udp, int family, uint16_t port);
void rf_udp_close(struct rf_udp *udp);

#endif
