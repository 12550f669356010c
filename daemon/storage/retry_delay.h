/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Chooses how often the daemon checks for a device that is missing at startup. */
#ifndef RF_DAEMON_STORAGE_RETRY_DELAY_H
#define RF_DAEMON_STORAGE_RETRY_DELAY_H

#include "daemon/lib/sys/clock.h"

/* Return the delay of the next check. It is short for two minutes, while a host still boots. */
static inline uint64_t rf_storage_retry_delay_ns(uint64_t waiting_since_ns)
{
	return rf_boot_ns() - waiting_since_ns < 120000000000ull ? 250000000ull : 1000000000ull;
}

#endif
