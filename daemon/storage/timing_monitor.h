/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Do the timings of an area still fit what is measured? Said when it changes. */
#ifndef RF_METRICS_TIMING_MONITOR_H
#define RF_METRICS_TIMING_MONITOR_H

#include <stdbool.h>
#include <stdint.h>

struct member;

struct rf_timing_monitor {
	uint32_t worst_us; /* since the last look */
	uint32_t good;     /* looks in a row that were good */
};

void rf_timing_monitor_note(struct member *member); /* an operation of its disks ended */
void rf_timing_monitor_took(struct member *member, uint64_t took_ns); /* a good one, in time */
void rf_timing_monitor_judge(struct member *member);                  /* every now and then */

#endif
