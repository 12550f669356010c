/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Stops the systemd units that depend on the leadership of a volume, while the volume is still
 * writable. The programs stop first, and the units that provide their storage and addresses
 * stop in a second step.
 */
#ifndef RF_DAEMON_SERVICE_STOP_UNITS_H
#define RF_DAEMON_SERVICE_STOP_UNITS_H

#include <stdint.h>

#include "daemon/service/service_list.h"
#include "progress.h"

/* While this path with the volume's name exists, ringfence-is-leader@.service fails. */
#define RF_UNITS_HOLD_PREFIX "/run/ringfence-hold-"

struct rf_unit_stop {
	const char *volume;
	/*
	 * Holds the CLOCK_BOOTTIME time at which the programs are killed, or 0 if each unit has
	 * its own stop timeout.
	 */
	uint64_t kill_ns;
	rf_stop_progress_fn *on_wait; /* May be NULL. */
	void *ctx;
	char defect[RF_STOP_TEXT_BYTES]; /* Receives why the stop was not clean; "" = it was. */
};

/* Keeps the units of the volume from starting until the calling process exits. */
void rf_units_hold(const char *volume);
/* Returns true if the stop of a volume waits for the unit of the calling process. */
bool rf_units_include_caller(const char *volume);
/* Stops the programs. Returns when they have stopped, or shortly after they were killed. */
void rf_units_stop_programs(struct rf_unit_stop *stop);
/*
 * Unmounts the filesystems and removes the addresses and devices. Does not wait long for a busy
 * filesystem. Returns false if no such unit was active.
 */
bool rf_units_stop_storage(struct rf_unit_stop *stop);
/* Cancels an incomplete stop, and requests the start of the units that it has stopped. */
void rf_units_undo_stop(const char *volume);

#endif
