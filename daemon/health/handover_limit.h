/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Prevents health-triggered handovers from flapping. This module counts failed checks and the
 * handovers of the last hour. It performs no I/O, and all times are on the boot clock.
 */
#ifndef RF_DAEMON_HEALTH_HANDOVER_LIMIT_H
#define RF_DAEMON_HEALTH_HANDOVER_LIMIT_H

#include <stdbool.h>
#include <stdint.h>

#include "daemon/lib/config/sections.h"

#define RF_HOUR_NS 3600000000000ull

/*
 * The recent results of one health check. A zeroed structure means that the check has not
 * failed.
 */
struct rf_check_results {
	/* Times at which the health check last failed, newest first. Unused entries are 0. */
	uint64_t failed_ns[RF_HEALTH_FAILURES_MAX];
	/*
	 * Time of the first failure since the check last passed, or 0 if the latest run passed.
	 */
	uint64_t failing_since_ns;
	/*
	 * If the health check has failed often enough to require a handover, this is the time
	 * at which that series of failures began. Otherwise it is 0.
	 */
	uint64_t threshold_since_ns;
};

/*
 * Record the result of one run of a health check. Returns true if this run failed and the check
 * has now failed the configured number of times within the configured time window.
 */
bool rf_check_results_add(struct rf_check_results *results,
			  const struct rf_hooks_config *config, bool passed, uint64_t now_ns);
/*
 * Return true if the host health check passed on a peer for the whole time that it failed on
 * this host. Call this only after rf_check_results_add() has returned true.
 *
 * `peer_unhealthy_ns` is the last time that the peer was seen to be unhealthy. `propagation_ns`
 * is the maximum time until a peer's result reaches this host.
 */
bool rf_check_results_are_worse(const struct rf_check_results *results,
				const struct rf_hooks_config *config,
				uint64_t peer_unhealthy_ns, uint64_t propagation_ns,
				uint64_t now_ns);

/*
 * The most recent leaderships of a volume, on any host, that ended because of a failed health
 * check.
 */
struct rf_handover_history {
	struct rf_handover_entry {
		uint64_t epoch, until_ns;
		uint32_t node, cause;
	} entry[RF_HEALTH_HANDOVERS_MAX];
};

/* Add a handover to the history. If the epoch is already listed, its entry stays unchanged. */
void rf_handover_history_add(struct rf_handover_history *history,
			     struct rf_handover_entry entry);
uint32_t rf_handover_history_count(const struct rf_handover_history *history, uint64_t now_ns);
/*
 * Return the cause for which `node` last handed the volume over within the past hour, or
 * RF_CAUSE_NONE if it did not.
 */
uint32_t rf_handover_history_cause(const struct rf_handover_history *history, uint32_t node,
				   uint64_t now_ns);

#endif
