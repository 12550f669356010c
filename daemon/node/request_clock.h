/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Protects forwarded requests against a replay. A request is valid for a whole epoch, but the
 * replay window is empty after a restart of the leader's daemon. Each request therefore echoes
 * the clock in the leader's last heartbeat, which proves that it follows the restart.
 */
#ifndef RF_DAEMON_NODE_REQUEST_CLOCK_H
#define RF_DAEMON_NODE_REQUEST_CLOCK_H

#include "daemon.h"

/* Returns the value that a request to `node` must echo. */
static inline uint64_t rf_request_get_echo(const struct area_state *p, uint32_t node)
{
	struct rf_core_peer peer;

	rf_core_peer(rf_node_core(p->node), node, &peer);
	return peer.clock_ns;
}

/* Returns true if a request echoes a heartbeat that this daemon process has sent. */
static inline bool rf_request_is_fresh(const struct area_state *p, uint64_t echo_ns)
{
	struct rf_core_peer self;

	rf_core_peer(rf_node_core(p->node), p->daemon->config.node, &self);
	return self.net_ns >= p->daemon->started_ns &&
	       self.clock_ns - echo_ns <= self.net_ns - p->daemon->started_ns;
}

/*
 * Returns the index in the configuration of the volume that a forwarded request or its reply
 * names, or UINT32_MAX if this node must ignore the datagram. `echo_ns` is NULL for a reply.
 * The caller must have checked `number` against the number of volumes in the area.
 */
static inline uint32_t rf_request_find_volume(const struct area_state *p, uint32_t receiver,
					      uint32_t number, const uint64_t *echo_ns)
{
	if (receiver != p->daemon->config.node || !p->joined || p->resuming || p->halted ||
	    (echo_ns && !rf_request_is_fresh(p, *echo_ns)))
		return UINT32_MAX;
	return p->config_index[number];
}

#endif
