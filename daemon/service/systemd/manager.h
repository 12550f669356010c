/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Holds the right to change the units of the services, and a connection to systemd. */
#ifndef RF_DAEMON_SERVICE_SYSTEMD_MANAGER_H
#define RF_DAEMON_SERVICE_SYSTEMD_MANAGER_H

#include "daemon/service/systemd_bus.h"

struct rf_manager {
	int lock;
	sd_bus *bus; /* Is NULL if systemd does not run. */
};

/* These functions return 0, or -errno and a message. Close the manager also after a failure. */
int rf_manager_open(struct rf_manager *m, char *error);
int rf_manager_reload(struct rf_manager *m, char *error);
void rf_manager_close(struct rf_manager *m);

#endif
