/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Multicast that dies, as where a switch snoops IGMP and nobody queries: after minutes it
 * forgets who listens. The others still beat on the disk and say there that they do not hear
 * this node, so it goes on by unicast, to the address where it heard them last.
 */
#ifndef RF_DAEMON_HEALTH_UNICAST_FALLBACK_H
#define RF_DAEMON_HEALTH_UNICAST_FALLBACK_H

#include <stdbool.h>
#include <stdint.h>

struct daemon;

void rf_unicast_fallback_attach(struct daemon *daemon);
/* Several times a second. */
void rf_unicast_fallback_poll(struct daemon *daemon, uint64_t now_ns);
/* A datagram of this node was believed: the loop knows where it came from. */
void rf_unicast_fallback_on_datagram(const struct daemon *daemon, uint32_t area, uint32_t node);
/* True: the next look is in no hurry. */
bool rf_unicast_fallback_is_idle(const struct daemon *d);

#endif
