/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* Defines the back-off for restarting a fencer process that has exited. */
#ifndef RINGFENCE_RESTART_H
#define RINGFENCE_RESTART_H

#include <stdint.h>

#define RF_RESTART_MS 500u
#define RF_RESTART_MAX_MS 64000u
/* The back-off is reset if the fencer ran for longer than this. */
#define RF_RESTART_CALM_MS 120000u

/*
 * Returns the delay before the next restart of a fencer. The delay doubles with each restart,
 * up to RF_RESTART_MAX_MS. `last_ms` is the previous delay, or 0 for the first restart.
 */
static inline uint32_t rf_restart_wait_ms(uint32_t last_ms, uint64_t lived_ms)
{
	if (!last_ms || lived_ms > RF_RESTART_CALM_MS)
		return RF_RESTART_MS;
	return last_ms < RF_RESTART_MAX_MS ? 2 * last_ms : RF_RESTART_MAX_MS;
}

#endif
