/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the orderly stop that precedes the end of a leadership on a working host. */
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
	uint64_t devices_ns;  /* Time of the last RF_EV_DEVICES_WORK; 0 = none. */
	/* The lease deadline whose renewal was overdue while the devices worked; 0 = none. */
	uint64_t lapsing_deadline_ns;
};

/*
 * Give up a leadership for `cause`, and hand it to the node `to` unless that is 0. A working
 * host first stops its programs and writes its caches back. If a stop is already running, its
 * cause and its target remain.
 */
void rf_stop_begin(struct rf_core *c, struct volume *v, enum rf_cause cause, uint32_t to);
void rf_stop_on_event(struct rf_core *c, struct volume *v, const struct rf_event *e);
/* Return true if the data devices have just answered, although the quorum disks have not. */
bool rf_stop_has_working_devices(const struct rf_core *c, const struct volume *v);
/* Return true if a stop runs that the loss of the quorum disks does not interrupt. */
bool rf_stop_needs_no_disks(const struct volume *v);
/* Return the time at which a leader that cannot renew its lease begins to stop. */
uint64_t rf_stop_get_lapse_ns(const struct rf_core *c, const struct volume *v);
void rf_stop_on_closing(struct volume *v);
void rf_stop_advance(struct rf_core *c, struct volume *v);

#endif
