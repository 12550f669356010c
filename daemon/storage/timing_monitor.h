/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Logs when the measured disk latency becomes too high for the timings of an area, and when it
 * recovers.
 */
#ifndef RF_DAEMON_STORAGE_TIMING_MONITOR_H
#define RF_DAEMON_STORAGE_TIMING_MONITOR_H

#include <stdint.h>

struct area_state;

struct rf_timing_monitor {
	/*
	 * The highest latency of a quorum disk operation since the timings were last checked.
	 */
	uint32_t worst_us;
	/* The number of consecutive checks in which the disk latency was acceptable. */
	uint32_t good_checks;
	bool was_slow; /* A recent check has found a latency that is too high. */
};

/* Updates the heartbeat progress after an operation on a quorum disk has completed. */
void rf_timing_monitor_on_io(struct area_state *area_state);
/* Records the latency of a disk operation that succeeded before its deadline. */
void rf_timing_monitor_add_latency(struct area_state *area_state, uint64_t took_ns);
/* Compares the highest recent latency with the timings. The daemon calls this periodically. */
void rf_timing_monitor_check(struct area_state *area_state);

#endif
