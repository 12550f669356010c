/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Maintains the drop-ins that keep the units of a service from starting without its storage.
 * They are in /etc and not generated, so that they also hold if a file is invalid, the
 * generator fails or the package is removed.
 */
#ifndef RF_DAEMON_SERVICE_SYSTEMD_GUARDS_H
#define RF_DAEMON_SERVICE_SYSTEMD_GUARDS_H

#include "daemon/service/definition.h"
#include "daemon/service/systemd_bus.h"

#define RF_UNITS_DIR "/etc/systemd/system"
/* While this file exists, systemd may not have read all guards. */
#define RF_GUARDS_CHANGED RF_SERVICES_RUN_DIR "/.reload"

/* Returns true if a text is that of a guard. */
bool rf_is_guard(const char *text);
/*
 * Writes the guards of each usable service, and replaces those that no service needs. `bus` is
 * NULL if systemd does not run. Continues after a failure, and returns the last.
 */
int rf_guards_update(const struct rf_service_list *list, sd_bus *bus, char *error);

#endif
