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
	 * `fd` is the UDP socket. `claim_fd` is a Unix socket that acts as a lock, so that no
	 * other daemon uses the port for unicast. Each is -1 if closed.
	 */
	int fd, claim_fd;
};

#define RF_UDP_PORT_IN_USE                                                             \
	"UDP port %u is in use for unicast by another ringfenced on this host. Set a " \
	"different [network] port for one of the two clusters."

/*
 * Opens the UDP socket. If `peers` is false, this daemon uses only multicast, and another
 * daemon on the host can use the port for unicast. Returns 0, or -errno with a message in
 * `err`.
 */
int rf_udp_open(struct rf_udp *udp, int family, const struct rf_net_config *config, bool peers,
		char *err, size_t err_bytes);
/*
 * Takes a host-wide lock so that no other ringfence daemon uses this UDP port for unicast
 * datagrams. Returns false if another process holds the lock.
 */
bool rf_udp_claim_unicast(struct rf_udp *udp, int family, uint16_t port);
void rf_udp_close(struct rf_udp *udp);

#endif
