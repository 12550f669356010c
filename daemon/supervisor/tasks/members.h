/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finds the units that belong to a service, and the order in which they start. */
#ifndef RF_DAEMON_SUPERVISOR_TASKS_MEMBERS_H
#define RF_DAEMON_SUPERVISOR_TASKS_MEMBERS_H

#include "task.h"

/*
 * Lists the units of the file, and all others that rf_service_sync_units() has guarded. Returns
 * 0, or -errno and a message.
 */
int members_find(const struct rf_service *s, struct members *list,
		 char error[RF_SERVICE_ERROR_BYTES]);

#endif
