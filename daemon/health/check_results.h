/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Counts the failures of a health check. All times are on the boot clock. */
#ifndef RF_DAEMON_HEALTH_CHECK_RESULTS_H
#define RF_DAEMON_HEALTH_CHECK_RESULTS_H

#include <stdint.h>

#include "daemon/core/core.h"
#include "daemon/lib/config/sections.h"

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
 * Describe a failed host check for the core. Call this only if rf_check_results_add() has
 * returned true. `propagation_ns` is the longest time until a peer's result reaches this host.
 */
struct rf_impairment rf_check_results_describe(const struct rf_check_results *results,
					       const struct rf_hooks_config *config,
					       uint64_t propagation_ns);

#endif
