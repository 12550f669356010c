/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides when the periodic tasks must leave the CPU to a service. They share the high CPU
 * weight of the supervisor, so they would starve a starting service on a slow host.
 */
#ifndef RF_DAEMON_SUPERVISOR_HURRY_H
#define RF_DAEMON_SUPERVISOR_HURRY_H

#include "supervisor.h"

/* Returns true during the first seconds of a start, a stop or a takeover. */
bool service_is_in_a_hurry(const struct service *s);

#endif
