/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What keeps a failover for bad health from flapping: when failures are enough, and which
 * handovers the last hour has seen. Pure; times are of the boot clock.
 */
#ifndef RF_DAEMON_HEALTH_HANDOVER_LIMIT_H
#define RF_DAEMON_HEALTH_HANDOVER_LIMIT_H

#include <stdbool.h>
#include <stdint.h>

#include "daemon/lib/config/sections.h"

#define RF_HOUR_NS 3600000000000ull

/* The verdicts of one check. All zero: there was none. */
struct rf_check_results {
	uint64_t failed_ns[RF_HEALTH_FAILURES_MAX]; /* newest first; 0 = none */
	uint64_t failing_since_ns;   /* without a pass since then; 0 = it passed last */
	uint64_t threshold_since_ns; /* failing_since_ns when they became enough; 0 = they are
					not */
};

/* True: it has just failed, and did so often enough within the window. */
bool rf_check_results_add(struct rf_check_results *results,
			  const struct rf_hooks_config *config, bool passed, uint64_t now_ns);
/*
 * Of a check that all hosts run, after rf_check_results_add() was true: has it passed on
 * another host all the while that it failed here? peer_unhealthy_ns: when that host was last
 * seen unfit. propagation_ns: how long its verdict may take to come here.
 */
bool rf_check_results_are_worse(const struct rf_check_results *results,
				const struct rf_hooks_config *config,
				uint64_t peer_unhealthy_ns, uint64_t propagation_ns,
				uint64_t now_ns);

/* The latest leaderships of a volume that ended for bad health, on any host. */
struct rf_handover_history {
	struct rf_handover_entry {
		uint64_t epoch, until_ns;
		uint32_t node, cause;
	} entry[RF_HEALTH_HANDOVERS_MAX];
};

/* An epoch keeps the time that it was first entered with. */
void rf_handover_history_add(struct rf_handover_history *history,
			     struct rf_handover_entry entry);
uint32_t rf_handover_history_count(const struct rf_handover_history *history, uint64_t now_ns);
/* Why this node last gave the volume up within the hour; RF_CAUSE_NONE = it did not. */
uint32_t rf_handover_history_cause(const struct rf_handover_history *history, uint32_t node,
				   uint64_t now_ns);

#endif
