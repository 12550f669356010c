/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Do the timings of an area still fit what is measured? Said when it changes. */
#ifndef RF_DAEMON_STORAGE_TIMING_MONITOR_H
#define RF_DAEMON_STORAGE_TIMING_MONITOR_H

#include <stdbool.h>
#include <stdint.h>

struct area_state;

struct rf_timing_monitor {
	uint32_t worst_us;    /* since the last look */
	uint32_t good_checks; /* looks in a row that were good */
};

void rf_timing_monitor_on_io(
	struct area_state *area_state); /* an operation of its disks ended */
void rf_timing_monitor_add_latency(struct area_state *area_state,
				   uint64_t took_ns);        /* a good one, in time */
void rf_timing_monitor_check(struct area_state *area_state); /* every now and then */

#endif
