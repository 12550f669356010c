/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Sends sd_notify(3) messages to the service manager without blocking. */
#ifndef RF_DAEMON_IO_SD_NOTIFY_H
#define RF_DAEMON_IO_SD_NOTIFY_H

#include <stdint.h>

/*
 * Connects to NOTIFY_SOCKET and removes that variable from the environment. Returns 0, also if
 * the variable is not set, or -errno.
 */
int rf_sd_notify_open(void);
void rf_sd_notify_close(void);
/* Returns true if the daemon is connected to a service manager. */
bool rf_sd_notify_is_enabled(void);
/*
 * Returns the interval for watchdog notifications, which is half of WATCHDOG_USEC, or 0 if the
 * service manager expects none from this process.
 */
uint64_t rf_sd_notify_watchdog_ns(void);

void rf_sd_notify_ready(void);
void rf_sd_notify_stopping(void);
void rf_sd_notify_watchdog(void);
/*
 * Sends a STATUS line if it differs from the previous one. Newlines are replaced with spaces.
 */
void rf_sd_notify_status(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Asks the service manager to allow `ms` more milliseconds for the start or stop. */
void rf_sd_notify_extend_timeout(uint64_t ms);

#endif
