/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the ranking of this node against hosts that serve its volumes from other disks. */
#ifndef RF_DAEMON_CORE_RIVALS_H
#define RF_DAEMON_CORE_RIVALS_H

#include "core.h"

/*
 * A side is the set of hosts that share one set of quorum disks. A start time is the time on
 * this host's boot clock at which a side first claimed an epoch. It can precede the boot.
 */
struct rivals {
	int64_t own_start_ns;   /* The earliest known start time of this side. */
	int64_t rival_start_ns; /* The earliest start time of a rival that does not yield. */
	uint64_t incarnation;   /* The highest incarnation of such a rival; 0 = none. */
	/* By its own node ID, the incarnation of each rival that may hold locks; 0 = none. */
	uint64_t holder[RF_NODES_MAX + 1];
	uint64_t heard_ns; /* Time of the last message from a rival; 0 = no rival exists. */
	bool is_confirmed; /* A rival names another area, or has failed the check in sharing.c.
			    */
};

void rf_rivals_init(struct rf_core *c);
void rf_rivals_on_presence(struct rf_core *c, const struct rf_presence *p);
void rf_rivals_advance(struct rf_core *c);
/* Return true if this node must take no leadership and no lock, because it started later. */
bool rf_rivals_must_yield(const struct rf_core *c);
/* Return true if a rival has taken a lease in this pool, and has not left (rule RIVAL_LOCKS).
 */
bool rf_rivals_may_hold_locks(const struct rf_core *c);
/* Return the time since this side first claimed an epoch, or 0 if it has not done so. */
uint64_t rf_rivals_own_age_ns(const struct rf_core *c);

#endif
