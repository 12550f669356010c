/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * How often would a leader on this host have lost its volume for nothing, with the timings of
 * each profile? From how long the host stood still, the disks did not answer and peers were
 * not heard.
 */
#ifndef RF_TOOLS_SETUP_NEEDLESS_H
#define RF_TOOLS_SETUP_NEEDLESS_H

#include <stdbool.h>

#include "daemon/lib/sys/histogram.h"
#include "daemon/lib/format/timing.h"

struct quiet {
	struct rf_histogram host, disk, network;
	bool peers; /* there were some to be heard */
};

/* One event may show in all three, and a time counts as the upper bound of its bucket: at
 * most so many. */
struct needless {
	uint64_t host, disk, network;
};
struct needless needless_with(const struct rf_timing *t, const struct quiet *q);
/* The quickest profile that would have kept every leader; RF_PROFILES: none. r_us: the disk
 * round trip to count with. Without peers flash is out of the question. */
enum rf_profile needless_carried(const struct quiet *q, uint32_t r_us);

bool needless_none(const struct rf_histogram *h);
/* What was added to a histogram since `before`. */
void needless_since(struct rf_histogram *now, const struct rf_histogram *before);

#endif
