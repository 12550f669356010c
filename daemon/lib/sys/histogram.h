/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Defines a histogram of durations. All histograms use the same bucket bounds. */
#ifndef RF_DAEMON_LIB_SYS_HISTOGRAM_H
#define RF_DAEMON_LIB_SYS_HISTOGRAM_H

#include <stdint.h>

#include "ringfence/metrics.h"

struct rf_histogram {
	/*
	 * Each bucket counts only the durations in its own range (not cumulative). The last
	 * bucket counts durations above the highest bound.
	 */
	uint64_t bucket[RF_METRIC_BOUNDS + 1];
	uint64_t sum_ns;
};

static inline void rf_histogram_add(struct rf_histogram *h, uint64_t ns)
{
	static const uint64_t bounds_us[] = {RF_METRIC_BOUNDS_US};
	unsigned i = 0;

	static_assert(sizeof(bounds_us) / sizeof(*bounds_us) == RF_METRIC_BOUNDS, "bounds");
	while (i < RF_METRIC_BOUNDS && ns > bounds_us[i] * 1000)
		i++;
	h->bucket[i]++;
	h->sum_ns += ns;
}

#endif
