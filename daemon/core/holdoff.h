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
/*
 * Start the period in which this node does not campaign (hold-off). Its length depends on why
 * the leadership ends.
 */
void rf_holdoff_on_closing(struct rf_core *c, struct volume *v);
void rf_holdoff_on_closed(const struct rf_core *c, struct volume *v);
/*
 * After failed attempts to become leader, this node waits before it tries again. Cancel that
 * wait. Call this when the cause of the failures may have been fixed.
 */
void rf_holdoff_on_recovery(struct volume *v);
/*
 * Handle a handover of the volume to node `to`. If `to` is this node, it may campaign at once.
 * Otherwise this node delays its campaign so that `to` can claim the volume.
 */
void rf_holdoff_on_handover(const struct rf_core *c, struct volume *v, uint32_t to);
void rf_holdoff_advance(const struct rf_core *c, struct volume *v);

#endif
