/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests a TCP port without speaking the protocol of its server. */
#ifndef RF_DAEMON_SERVICE_CHECKS_TCP_H
#define RF_DAEMON_SERVICE_CHECKS_TCP_H

#include "daemon/service/definition.h"

enum rf_port_state {
	RF_PORT_OPEN,
	RF_PORT_CLOSED,   /* The host has refused the connection, or there is no route. */
	RF_PORT_SILENT,   /* No reply has arrived in time. */
	RF_PORT_UNTESTED, /* This host could not run the test, and errno states why. */
};

typedef enum rf_port_state rf_port_test_fn(const struct rf_service_address *a, uint16_t port,
					   int timeout_ms);

/*
 * Sends only the first segment of a handshake. The server never receives a connection, so
 * MariaDB counts no error against this host (max_connect_errors), and no socket unit is
 * activated. The caller needs CAP_NET_RAW.
 */
rf_port_test_fn rf_port_test_listener;
/*
 * Connects, closes the sending side, and waits until the server sends data or closes its side.
 * The kernel alone does neither, so this test detects a hung server.
 */
rf_port_test_fn rf_port_test_server;

#endif
