/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares how the core keeps the numbers of the data devices from one leader to the next. */
#ifndef RF_DAEMON_CORE_NUMBERS_H
#define RF_DAEMON_CORE_NUMBERS_H

#include "core.h"

struct volume;

struct numbers {
	bool is_reported;
	struct rf_device_numbers own;   /* As last reported by RF_EV_CAPABILITIES. */
	struct rf_device_numbers valid; /* The known declaration with the highest epoch. */
	uint32_t valid_node;            /* The node that has made it; 0 = none. */
	struct rf_number_conflict
		conflict; /* While it names a node, this node must not claim. */
};

/* Take over this node's numbers. `own` may be NULL. */
void rf_numbers_on_report(struct volume *v, const struct rf_device_numbers *own);
/* Take note of the numbers in the ballot of `node`, which may be this node. */
void rf_numbers_learn(const struct rf_core *c, struct volume *v, uint32_t node,
		      const struct rf_device_numbers *declared);
/* Put this node's numbers for `epoch` into its ballot. Return true if that changes the ballot.
 */
bool rf_numbers_declare(const struct rf_core *c, struct volume *v, uint64_t epoch);
/* End a leadership in order if this node now has other numbers than its programs use. */
void rf_numbers_advance(struct rf_core *c, struct volume *v);
/* Return true if the leader may still declare its numbers, as it does after an upgrade. */
bool rf_numbers_are_awaited(const struct volume *v);

#endif
