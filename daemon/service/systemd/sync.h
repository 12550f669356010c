/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Derives what systemd needs from the files of the services. These functions block, exclude
 * each other with a lock, and write notes to standard error. They return 0, or -errno and a
 * message.
 */
#ifndef RF_DAEMON_SERVICE_SYSTEMD_SYNC_H
#define RF_DAEMON_SERVICE_SYSTEMD_SYNC_H

#include "daemon/service/definition.h"

/*
 * Guards each unit of each service with a drop-in. That includes the services of the jobs, and
 * the units behind an umbrella unit. A unit that has left its service gets the drop-in of AFTER
 * A REMOVAL in ringfence-services(7). Reloads systemd only if its units are outdated.
 */
int rf_service_sync_units(char error[RF_SERVICE_ERROR_BYTES]);
/*
 * Converts the services that release 0.4.0 has generated, and leaves them running. Call it only
 * when the daemon of this release runs, and before the services are managed. Returns -EAGAIN
 * while an old unit starts or stops. Repeat the call then, and after an error. A service that
 * cannot be converted keeps its old units.
 */
int rf_service_convert_all(char error[RF_SERVICE_ERROR_BYTES]);
/* Returns true if release 0.4.0 has generated this service, and it is not converted yet. */
bool rf_service_awaits_conversion(const char *name);

#endif
