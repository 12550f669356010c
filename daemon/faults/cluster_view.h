/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Combines heartbeats and status reports into the condition of each node, for the verdict. */
#ifndef RF_DAEMON_FAULTS_CLUSTER_VIEW_H
#define RF_DAEMON_FAULTS_CLUSTER_VIEW_H

#include "verdict.h"

struct area_state;

/* The verdict on a volume with services is the worst verdict on any of them. */
void rf_get_volume_verdict(struct rf_verdict *verdict, const struct volume_state *volume);
void rf_get_service_verdict(struct rf_verdict *verdict, const struct volume_state *volume,
			    const struct rf_local_service *service);
/* Return true if another node would take over the volume if its leader hung. */
bool rf_volume_has_successor(const struct volume_state *volume);
/*
 * Store the name of an obstacle or a fault that a node has on a volume of the area, or "" if it
 * has none. An obstacle that is intended, such as priority = 0, does not count.
 */
void rf_get_node_problem(char name[RF_WIRE_FAULT_BYTES], const struct area_state *area_state,
			 uint32_t node);

enum rf_pool_host_state {
	RF_POOL_HOST_UNUSED, /* No host has used this node ID. */
	RF_POOL_HOST_ACTIVE,
	RF_POOL_HOST_JOINING, /* The daemon runs, but its lease is not active. */
	RF_POOL_HOST_SILENT,  /* The host does not respond, and still holds its locks. */
	RF_POOL_HOST_EVICTED,
	RF_POOL_HOST_LEFT,
	RF_POOL_HOST_STATES
};

extern const char *const rf_pool_host_state_names[RF_POOL_HOST_STATES];

/* Return true if the latest epoch of the host lease of `node` is a completed eviction. */
bool rf_is_host_evicted(const struct rf_core_volume *lease, uint32_t node);
/* Return the state of a host in a pool that this node has joined. */
enum rf_pool_host_state rf_get_pool_host_state(const struct area_state *area_state,
					       uint32_t node);

#endif
