/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the orderly stop that precedes every voluntary end of a leadership. */
#ifndef RF_DAEMON_CORE_STOP_H
#define RF_DAEMON_CORE_STOP_H

#include "core.h"

struct volume;

struct stop {
	uint32_t cause;       /* Why the leadership will end (RF_CAUSE_*); 0 = no stop runs. */
	uint32_t handover_to; /* ID of the handover target; 0 = none. */
	bool was_target_usable; /* The target could take over when the stop began. */
	uint64_t since_ns;
	uint64_t progress_ns; /* Time of the last RF_EV_STOP, or of the beginning. */
};

/*
 * Give up a leadership for `cause`, and hand it to the node `to` unless that is 0. A working
 * host first stops its programs and writes its caches back. If a stop is already running, its
 * cause and its target remain.
 */
void rf_stop_begin(struct rf_core *c, struct volume *v, enum rf_cause cause, uint32_t to);
void rf_stop_on_event(struct rf_core *c, struct volume *v, const struct rf_event *e);
void rf_stop_on_closing(struct volume *v);
void rf_stop_advance(struct rf_core *c, struct volume *v);

#endif
