/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads the system clocks. Leases and timeouts use CLOCK_BOOTTIME, which continues during
 * suspend and cannot be set. The wall clock is used for timestamps that users see.
 */
#ifndef RF_DAEMON_LIB_SYS_CLOCK_H
#define RF_DAEMON_LIB_SYS_CLOCK_H

#include <stdint.h>
#include <time.h>

static inline uint64_t rf_clock_ns(clockid_t clock)
{
	struct timespec t;

	clock_gettime(clock, &t);
	return (uint64_t)t.tv_sec * 1000000000u + (uint64_t)t.tv_nsec;
}

static inline uint64_t rf_boot_ns(void)
{
	return rf_clock_ns(CLOCK_BOOTTIME);
}

static inline long long rf_boot_ms(void)
{
	return (long long)(rf_boot_ns() / 1000000u);
}

static inline uint64_t rf_unix_ns(void)
{
	return rf_clock_ns(CLOCK_REALTIME);
}

/* Returns the time on CLOCK_MONOTONIC at which a wait of `ms` ends. */
static inline struct timespec rf_make_deadline(unsigned ms)
{
	const uint64_t ns = rf_clock_ns(CLOCK_MONOTONIC) + ms * 1000000ull;

	return (struct timespec){(time_t)(ns / 1000000000u), (long)(ns % 1000000000u)};
}

#endif
