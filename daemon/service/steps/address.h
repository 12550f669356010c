/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Adds and announces one address of a service. */
#ifndef RF_DAEMON_SERVICE_STEPS_ADDRESS_H
#define RF_DAEMON_SERVICE_STEPS_ADDRESS_H

#include "daemon/service/interface.h"
#include "support.h"

/*
 * Adds an address, or sets the lifetime of an existing one. 0 makes it permanent. Returns 0 or
 * -errno.
 */
int step_address_put(const struct rf_service_address *a, const char *interface,
		     uint32_t lifetime_s);

/* Holds the raw sockets for announcements. Each is 0 until its first use. */
struct step_announcer {
	int arp, icmp6;
};

/* Updates the neighbour caches, which may still point to the previous leader. */
void step_address_announce(struct step_announcer *announcer, const struct rf_service_address *a,
			   const char *interface);

#endif
