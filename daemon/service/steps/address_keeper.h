/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Announces, restores and renews the addresses of a service while the daemon confirms the
 * leadership. It is a process of its own, so a restart of the supervisor drops no address.
 */
#ifndef RF_DAEMON_SERVICE_STEPS_ADDRESS_KEEPER_H
#define RF_DAEMON_SERVICE_STEPS_ADDRESS_KEEPER_H

#include "support.h"

/* Returns the lifetime of the addresses in seconds, or 0 if they are permanent. */
uint32_t step_address_lifetime(uint32_t takeover_ms);
/* Starts the keeper, unless it runs. */
enum rf_step_result step_address_keeper_start(const struct rf_service *s, uint32_t takeover_ms,
					      char text[RF_STEP_TEXT_BYTES]);

#endif
