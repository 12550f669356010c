/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Rates the hosts for a volume, by the keys `prefer` and `apart` of the services. The election,
 * a handover, a failback and `ringfence rebalance` all use these costs.
 */
#ifndef RF_DAEMON_SERVICE_PLACEMENT_H
#define RF_DAEMON_SERVICE_PLACEMENT_H

#include <stdint.h>

#include "ringfence/limits.h"

struct rf_placed_service {
	const char *name;
	const char *prefer, *apart; /* These lists have a space between their names. */
	uint32_t volume;            /* Is an index into rf_placement.leader. */
};

struct rf_placement {
	const struct rf_placed_service *service;
	unsigned services;
	const uint32_t *leader;             /* Holds the node ID for each volume; 0 = none. */
	const char *host[RF_NODES_MAX + 1]; /* Holds the name for each node ID, or NULL. */
};

/* Each service that a host would have to keep apart from the volume adds this cost. */
#define RF_PLACEMENT_CONFLICT 32u

/*
 * Stores the cost of each node ID. The rest of it is the host's position in `prefer`, from 0.
 * A host that is not listed comes after the last one.
 */
void rf_placement_get_costs(const struct rf_placement *p, uint32_t volume,
			    uint8_t cost[RF_NODES_MAX + 1]);

#endif
