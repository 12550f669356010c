/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Falls back to unicast when multicast stops working. For example, a switch that snoops IGMP
 * without a querier forgets group members after some minutes. The affected peers report in
 * their slots that they receive nothing from this node. This node then sends to the address
 * from which each peer's last datagram came.
 */
#ifndef RF_DAEMON_HEALTH_UNICAST_FALLBACK_H
#define RF_DAEMON_HEALTH_UNICAST_FALLBACK_H

#include <stdint.h>

/*
 * Multicast counts as broken if a peer receives nothing from this node for this time. A shorter
 * gap may only mean that the peer is starting or briefly stalled.
 */
#define RF_LOSS_THRESHOLD_NS 3000000000ull

struct area_state;
struct daemon;
union rf_net_addr;

/* Return to multicast alone, and forget the losses that were observed in the area. */
void rf_unicast_fallback_reset(const struct area_state *area_state);
/* Return the address of a node that misses this node's multicast, or NULL for other nodes. */
const union rf_net_addr *rf_unicast_fallback_get_address(const struct area_state *area_state,
							 uint32_t node);
/* Return true if the node received heartbeats again after the switch to unicast. */
bool rf_unicast_fallback_has_helped(const struct area_state *area_state, uint32_t node);
/*
 * Switch to unicast for each live peer that does not receive this node's multicast datagrams.
 * Call this several times per second.
 */
void rf_unicast_fallback_poll(struct daemon *daemon, uint64_t now_ns);
/*
 * Record the source address of an authenticated datagram from `node`. Call this from the event
 * loop's receive callback.
 */
void rf_unicast_fallback_on_datagram(const struct daemon *daemon, uint32_t area, uint32_t node);
/* Return true if no peer has a reception problem, so that the next poll can be delayed. */
bool rf_unicast_fallback_is_idle(const struct daemon *d);

#endif
