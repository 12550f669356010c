/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Removes the IP addresses of services from this host. */
#ifndef RF_DAEMON_SERVICE_STOP_ADDRESSES_H
#define RF_DAEMON_SERVICE_STOP_ADDRESSES_H

#include "daemon/service/service_parts.h"

/*
 * Resets the TCP connections of an address, so that its clients wait for no timeout, and then
 * removes the address. Returns 0, also if the host does not have the address, or -errno.
 */
int rf_address_drop(const struct service_address *address);
/* Drops the addresses of all services on a volume. */
void rf_addresses_drop(const char *volume);

#endif
