/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Determines whether a service runs, has failed, or was stopped on purpose. */
#ifndef RF_DAEMON_SERVICE_SERVICE_STATE_H
#define RF_DAEMON_SERVICE_SERVICE_STATE_H

#include "service_parts.h"
#include "systemd_bus.h"

/* If the units of a service are in different states, the highest value applies. */
enum rf_service_state {
	RF_SERVICE_RUNNING,
	RF_SERVICE_STARTING,
	RF_SERVICE_STOPPED, /* A stop was requested, and may still be in progress. */
	/* The service does not run, but a failover is not the remedy. */
	RF_SERVICE_DEGRADED,
	RF_SERVICE_ADDRESS_LOST, /* rf_service_restore_addresses() may repair the service. */
	RF_SERVICE_FAILED,
	RF_SERVICE_UNKNOWN, /* systemd did not reply. */
};

/* Returns the state of a service, and stores the cause in `text` if it is degraded or failed.
 */
enum rf_service_state rf_service_query(sd_bus *bus, const struct service *s,
				       char text[RF_SERVICE_TEXT_BYTES]);

/* Requests that systemd adds the missing addresses of a service, and does not wait for that. */
void rf_service_restore_addresses(sd_bus *bus, const struct service *s);

#endif
