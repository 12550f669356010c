/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Removes the IP addresses of services from this host. */
#ifndef RF_DAEMON_SERVICE_STOP_ADDRESSES_H
#define RF_DAEMON_SERVICE_STOP_ADDRESSES_H

#include "daemon/service/definition.h"

/*
 * Resets the TCP connections of an address, so that its clients wait for no timeout, and then
 * removes the address. Returns 0, also if the host does not have the address, or -errno.
 */
int rf_address_drop(const struct rf_service_address *address);
/* Sends an empty query, for which the kernel loads the modules of sock_diag(7). */
void rf_addresses_prepare_drop(void);
/* Drops the recorded addresses of a service, and stops their keeper. Returns 0 or -errno. */
int rf_service_addresses_drop(const char *volume, const char *service);
/* Does the same for all services on a volume. */
void rf_addresses_drop(const char *volume);
/*
 * Keeps the other IPv4 addresses of a network when its first one is deleted or expires
 * (promote_secondaries in Documentation/networking/ip-sysctl.rst of the kernel).
 */
void rf_promote_secondary_addresses(const char *interface);

#endif
