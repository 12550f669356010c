/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Decides when the generated units and the periodic tasks must leave the CPU to a service. */
#ifndef RF_DAEMON_SUPERVISOR_HURRY_H
#define RF_DAEMON_SUPERVISOR_HURRY_H

#include "supervisor.h"

/* Returns true during the first seconds of a start or a stop. */
bool service_is_in_a_hurry(const struct service *s);

#endif
