/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * During a shutdown of the host, systemd stops the units before the daemon begins its orderly
 * stop. A program that is ordered only after the daemon, the leadership or another volume of a
 * group would lose the storage that it uses. The generated steps therefore wait for all such
 * units. They then request the orderly stop with RF_CTL_LEAVE, and wait for its other programs.
 */
#ifndef RF_DAEMON_SERVICE_STOP_SHUTDOWN_H
#define RF_DAEMON_SERVICE_STOP_SHUTDOWN_H

enum rf_shutdown_state {
	RF_SHUTDOWN_UNKNOWN, /* systemd has not reported whether the host shuts down. */
	RF_SHUTDOWN_NONE,
	/*
	 * A unit with a program of any volume has yet to stop, or the query of the units has
	 * failed. One that is ordered to stop after a generated step does not count.
	 */
	RF_SHUTDOWN_HAS_UNITS,
	RF_SHUTDOWN_UNITS_STOPPED,
};

enum rf_shutdown_state rf_shutdown_query(void);

#endif
