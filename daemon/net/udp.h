/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A UDP socket that shares a multicast group, but not what is sent to this host.
 *
 * Several daemons of one host (of several clusters) may listen to the groups of one port:
 * each hears all of it, and SO_REUSEADDR is what lets them. A unicast datagram, however, goes
 * to one socket only, the one that was bound last. So whoever has peers claims the unicast
 * of the port, with a name in the network namespace that the port belongs to, too.
 */
#ifndef RF_DAEMON_NET_UDP_H
#define RF_DAEMON_NET_UDP_H

#include "net.h"

struct rf_udp {
	int fd, claim_fd; /* -1 = none */
};

#define RF_UDP_PORT_IN_USE                                                                 \
	"UDP port %u: another ringfenced on this host hears its peers there: give one of " \
	"the two another [network] port"

/* Without peers it leaves the unicast to whoever claims it. 0, or -errno and one line in
 * err. */
int rf_udp_open(struct rf_udp *udp, int family, const struct rf_net_config *config, bool peers,
		char *err, size_t err_bytes);
/* There are peers now. False: another process has the claim. */
bool rf_udp_claim_unicast(struct rf_udp *udp, int family, uint16_t port);
void rf_udp_close(struct rf_udp *udp);

#endif
