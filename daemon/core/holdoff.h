/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the hold-off, a period in which this node lets other nodes campaign first. */
#ifndef RF_DAEMON_CORE_HOLDOFF_H
#define RF_DAEMON_CORE_HOLDOFF_H

#include "core.h"

struct volume;

struct holdoff {
	uint64_t until_ns; /* This node does not campaign before this time; 0 = no hold-off. */
	/* Number of consecutive leaderships that failed before they became active. */
	uint8_t failures;
};

void rf_holdoff_on_active(struct volume *v);
/* Start the hold-off. Its length depends on why the leadership ends. */
void rf_holdoff_on_closing(struct rf_core *c, struct volume *v);
void rf_holdoff_on_closed(const struct rf_core *c, struct volume *v);
/*
 * Cancel a hold-off that failed promotions have caused, because the fault may have been fixed.
 */
void rf_holdoff_on_recovery(struct volume *v);
/* End the hold-off if the volume is handed to this node. Otherwise let node `to` go first. */
void rf_holdoff_on_handover(const struct rf_core *c, struct volume *v, uint32_t to);
void rf_holdoff_advance(const struct rf_core *c, struct volume *v);

#endif
