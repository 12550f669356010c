/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Detects the faults of the heartbeat network and determines which host to check.
 *
 * Each node lists in its slot the nodes whose heartbeats it receives, so every node knows the
 * state of every direction even if no datagram passes. An area has at most one of these faults:
 *
 *   local-network  An interface, a route or a peer name of this host is unusable.
 *   no-multicast   A peer misses this node's multicast, and the node also sends unicast.
 *   no-network     Heartbeats are lost for any other reason.
 */
#ifndef RF_DAEMON_HEALTH_NETWORK_FAULTS_H
#define RF_DAEMON_HEALTH_NETWORK_FAULTS_H

#include <stdint.h>

struct daemon;

/* Update the network faults of all areas. Call this several times per second. */
void rf_network_faults_poll(struct daemon *daemon, uint64_t now_ns);
/* Return true if no problem is being timed, so that the next poll can be delayed. */
bool rf_network_faults_is_idle(const struct daemon *daemon);

#endif
