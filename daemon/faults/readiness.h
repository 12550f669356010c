/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Derives the obstacles of all nodes from their status reports, and passes them to the core. */
#ifndef RF_DAEMON_FAULTS_READINESS_H
#define RF_DAEMON_FAULTS_READINESS_H

#include "condition.h"
#include "daemon/node/daemon.h"

/* Return the obstacle of a node whose volume should have the services `expected`. */
enum rf_obstacle rf_readiness_find_obstacle(const struct rf_condition *c,
					    const struct rf_service_set *expected);
/*
 * Return true if the obstacle of a former leader can be the cause of a failover. `was_silent`
 * means that its heartbeats had stopped.
 */
bool rf_readiness_explains_failover(enum rf_obstacle o, bool was_silent);
/*
 * Update the obstacles, the expected services and the last failover of a volume. `report` is
 * indexed by node ID, and holds NULL for a node without a current report.
 */
void rf_readiness_update(struct volume_state *m, const struct rf_condition *const *report);

#endif
