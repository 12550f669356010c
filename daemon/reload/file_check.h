/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds mistakes in the configuration files, at the start of the daemon and while it runs. The
 * daemon then uses the last valid configuration (daemon/lib/config/last_valid.h), and reports
 * the fault `config-invalid`. All functions can block, so the event loop calls none of them.
 */
#ifndef RF_DAEMON_RELOAD_FILE_CHECK_H
#define RF_DAEMON_RELOAD_FILE_CHECK_H

#include "daemon/lib/config/last_valid.h"
#include "ringfence/control.h"

/*
 * Enables the other functions, which do nothing in a daemon with its own configuration file or
 * socket. Returns true if the files contain a mistake and `config` now holds the last valid
 * configuration. Otherwise the caller loads the files.
 */
bool rf_file_check_begin(struct rf_config *config);
/*
 * Saves the files as the last valid configuration if `code` shows that the daemon has started
 * with them. Returns the exit code, which asks for a restart if the daemon could still start
 * with the last valid configuration.
 */
int rf_file_check_end_start(int code);

/* Remembers the files before a reload reads them. */
void rf_file_check_begin_reload(void);
/* Saves those files, because the daemon has applied all their settings. */
void rf_file_check_end_reload(void);

/* Checks the files if they have changed, and stores the message of the fault or "". */
void rf_file_check_poll(char fault[RF_CTL_TROUBLE_BYTES]);

#endif
