/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the test whether a node can take over a volume. */
#ifndef RF_DAEMON_CORE_READINESS_H
#define RF_DAEMON_CORE_READINESS_H

#include "core.h"

struct volume;

struct readiness {
	/* For each node ID, the obstacle of its status report plus 1; 0 = no current report. */
	uint8_t reported[RF_NODES_MAX + 1];
	/* For each node ID, how badly it suits the services of the volume; 0 = best. */
	uint8_t cost[RF_NODES_MAX + 1];
};

/* Handle RF_EV_OBSTACLE and RF_EV_PLACEMENT. */
void rf_readiness_on_event(const struct rf_core *c, struct volume *v, const struct rf_event *e);
/* Return the obstacle of a node that is known to be running. */
enum rf_obstacle rf_readiness_get(const struct rf_core *c, const struct volume *v,
				  uint32_t node);
/* Return true if this node must let a readier or a preferred peer campaign first. */
bool rf_readiness_defers(const struct rf_core *c, const struct volume *v);
/* Return the rule that keeps this node from campaigning. The status reports the same result. */
enum rf_obstacle rf_readiness_find_own_obstacle(const struct rf_core *c,
						const struct volume *v);

#endif
