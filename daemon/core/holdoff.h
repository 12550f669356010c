/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The time for which this node lets other nodes campaign first. */
#ifndef RF_DAEMON_CORE_HOLDOFF_H
#define RF_DAEMON_CORE_HOLDOFF_H

#include "core.h"

struct volume;

struct holdoff {
	uint64_t until_ns; /* this node does not campaign before; 0 = no hold-off */
	uint8_t failures;  /* consecutive leaderships that ended before they were active */
};

void rf_holdoff_on_active(struct volume *v);
/* Start the hold-off. Its length depends on why the leadership ends. */
void rf_holdoff_on_closing(struct rf_core *c, struct volume *v);
void rf_holdoff_on_closed(const struct rf_core *c, struct volume *v);
/* End a hold-off that failures have caused, because their cause may be gone. */
void rf_holdoff_on_recovery(struct volume *v);
/* End the hold-off if the volume is handed to this node. Otherwise let node `to` go first. */
void rf_holdoff_on_handover(const struct rf_core *c, struct volume *v, uint32_t to);
void rf_holdoff_advance(const struct rf_core *c, struct volume *v);

#endif
