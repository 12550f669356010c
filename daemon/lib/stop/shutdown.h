/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * During a shutdown of the host, systemd stops the units before the daemon begins its orderly
 * stop. A program that is ordered only after the daemon, the leadership or another volume of a
 * group would lose the storage that it uses. The generated steps therefore wait for all
 * programs.
 */
#ifndef RF_DAEMON_LIB_STOP_SHUTDOWN_H
#define RF_DAEMON_LIB_STOP_SHUTDOWN_H

#include <stdbool.h>

/*
 * Returns true if the host shuts down, and a program of any volume has yet to stop. A program
 * that is ordered to stop after a generated step does not count. Without a reply from systemd,
 * the result is false, because the caller must still write its caches back.
 */
bool rf_shutdown_has_programs(void);

#endif
