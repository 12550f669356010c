/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs the machine of a service, and carries out what it decides. */
#ifndef RF_DAEMON_SUPERVISOR_SERVICE_H
#define RF_DAEMON_SUPERVISOR_SERVICE_H

#include "supervisor.h"

void service_act(struct service *s);

#endif
