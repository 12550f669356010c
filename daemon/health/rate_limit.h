/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What keeps a failover for bad health from flapping: when failures are enough, and which
 * handovers the last hour has seen. Pure; times are of the boot clock.
 */
#ifndef RF_HEALTH_RESTRAINT_H
#define RF_HEALTH_RESTRAINT_H

#include <stdbool.h>
#include <stdint.h>

#include "daemon/lib/config/sections.h"

#define RF_HOUR_NS 3600000000000ull

/* The verdicts of one check. All zero: there was none. */
struct rf_verdicts {
	uint64_t failed_ns[RF_HEALTH_FAILURES_MAX]; /* newest first; 0 = none */
	uint64_t failing_ns; /* without a pass since then; 0 = it passed last */
	uint64_t enough_ns;  /* failing_ns when they became enough; 0 = they are not */
};

/* True: it has just failed, and did so often enough within the window. */
bool rf_verdicts_add(struct rf_verdicts *verdicts, const struct rf_hooks_config *config,
		     bool good, uint64_t now_ns);
/*
 * Of a check that all hosts run, after rf_verdicts_add() was true: has it passed on another
 * host all the while that it failed here? unfit_ns: when that host was last seen unfit.
 * news_ns: how long its verdict may take to come here.
 */
bool rf_verdicts_worse(const struct rf_verdicts *verdicts, const struct rf_hooks_config *config,
		       uint64_t unfit_ns, uint64_t news_ns, uint64_t now_ns);

/* The latest leaderships of a volume that ended for bad health, on any host. */
struct rf_ledger {
	struct rf_ledger_entry {
		uint64_t epoch, until_ns;
		uint32_t node, cause;
	} entry[RF_HEALTH_HANDOVERS_MAX];
};

/* An epoch keeps the time that it was first entered with. */
void rf_ledger_add(struct rf_ledger *ledger, struct rf_ledger_entry entry);
uint32_t rf_ledger_count(const struct rf_ledger *ledger, uint64_t now_ns);
/* Why this node last gave the volume up within the hour; RF_CAUSE_NONE = it did not. */
uint32_t rf_ledger_cause(const struct rf_ledger *ledger, uint32_t node, uint64_t now_ns);

#endif
