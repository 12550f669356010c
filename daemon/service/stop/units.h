/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Stops the systemd units that depend on the leadership of a volume, while the volume is still
 * writable. The programs stop first. In a second step, the mount units stop, and the supervisor
 * removes the filesystems and addresses of the services.
 */
#ifndef RF_DAEMON_SERVICE_STOP_UNITS_H
#define RF_DAEMON_SERVICE_STOP_UNITS_H

#include <stdint.h>

#include "progress.h"

/* While this path with the volume's name exists, neither ringfence-is-leader@.service nor a
 * unit of a service starts. */
#define RF_UNITS_HOLD_PREFIX "/run/ringfence-hold-"

struct rf_unit_stop {
	const char *volume;
	/*
	 * Points to the CLOCK_BOOTTIME time at which the programs are killed, which another
	 * thread may change. If the pointer or the time is 0, each unit has its own stop
	 * timeout.
	 */
	const _Atomic uint64_t *kill_ns;
	rf_stop_progress_fn *on_wait; /* May be NULL. */
	void *ctx;
	bool has_mount_units, has_service; /* rf_units_stop_programs() sets these members. */
	char defect[RF_STOP_TEXT_BYTES]; /* Receives why the stop was not clean; "" = it was. */
};

/* Keeps the units of the volume from starting until the caller exits or ends the hold. */
void rf_units_hold(const char *volume);
/* Ends all holds of the calling process. */
void rf_units_end_hold(void);
/* Returns true if the stop of a volume waits for the unit of the calling process. */
bool rf_units_include_caller(const char *volume);
/* Stops the programs. Returns when they have stopped, or shortly after they were killed. */
void rf_units_stop_programs(struct rf_unit_stop *stop);
/*
 * Unmounts the filesystems and removes the addresses. Does not wait long for a busy filesystem.
 * Returns true if the volume may have received data since the caller wrote it back.
 */
bool rf_units_stop_storage(struct rf_unit_stop *stop);
/* Cancels an incomplete stop, and requests the start of the units that it has stopped. */
void rf_units_undo_stop(const char *volume);

#endif
