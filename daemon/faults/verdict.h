/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides whether a volume is protected, that is, whether it would survive the next fault.
 * Status, `status --check` and the metrics all show the result of rf_verdict_decide(). The
 * function treats all nodes alike, so hosts with the same information reach the same verdict.
 */
#ifndef RF_DAEMON_FAULTS_VERDICT_H
#define RF_DAEMON_FAULTS_VERDICT_H

#include "condition.h"
#include "daemon/lib/status/protection.h"

struct rf_verdict_node {
	struct rf_condition condition;
	char host[41]; /* The name in messages. Two names and a remedy must fit in one text. */
	bool is_known; /* A host has used this node ID, or is configured to use it. */
	bool is_voter;
	uint32_t priority;
	uint8_t cost; /* The cost of placing the volume on the node (RF_EV_PLACEMENT). */
	/* The node runs, but heartbeats do not pass between it and the local node. */
	bool is_cut_off;
	/* The node has no current report, so `condition` shows only its health flags. */
	bool lacks_report;
	/* The node's worst finding for any service of the volume, and for the judged service.
	 */
	struct rf_verdict_finding {
		const char *service;
		const struct rf_service_finding *finding; /* NULL = none. */
	} worst, own;
};

struct rf_verdict_input {
	uint32_t nodes, self;
	uint32_t number; /* The number and the name of the volume. */
	const char *volume;
	/*
	 * The judged service, or NULL for a volume without services. `view` is NULL if the
	 * leader has not reported it, as in release 0.4.0. The flags of its condition apply
	 * then.
	 */
	const char *service;
	const struct rf_service_view *view;
	bool is_stop_wanted; /* The last leader has reported a stop on purpose. */
	/* In a pool, `leader` is the local node, and a standby is a host that can evict it. */
	bool is_pool;
	uint32_t leader; /* Node ID of the leader; 0 = none. */
	/* The previous leader, while an election has not yet taken too long; otherwise 0. */
	uint32_t previous_leader;
	uint32_t luns[RF_LUN_USES]; /* The numbers of data devices and of quorum disks. */
	bool is_storage_late;       /* The disk heartbeat of the local node is overdue. */
	bool needs_majority;        /* The quorum rule is `majority`. */
	struct rf_verdict_node node[RF_NODES_MAX + 1]; /* The index is the node ID. */
};

void rf_verdict_decide(struct rf_verdict *verdict, const struct rf_verdict_input *input);

/* Returns true if another node would take over if the leader hung. */
bool rf_verdict_has_successor(const struct rf_verdict_input *input);

#endif
