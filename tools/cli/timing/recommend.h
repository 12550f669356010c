/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Recommends timings and a profile from the measurements of `ringfence tune`. */
#ifndef RF_TOOLS_TIMING_RECOMMEND_H
#define RF_TOOLS_TIMING_RECOMMEND_H

#include <stdbool.h>
#include <stdint.h>

#include "daemon/lib/format/timing.h"
#include "daemon/lib/sys/histogram.h"

#define PROPOSAL_HEADROOM 2u /* a bad day is that much slower than what was measured */

/* The disk round trip to count with. */
uint32_t proposal_r_us(uint32_t worst_us);
/*
 * now: the timings in force; grace and drift cannot be measured and stay. r_us: from
 * proposal_r_us(). false: no timings fit so slow a disk; *to is as close as it gets.
 */
bool proposal_make(struct rf_timing *to, const struct rf_timing *now, uint32_t r_us,
		   uint32_t rtt_us);

/*
 * A false failover is a change of leader without a real fault. The functions below estimate how
 * many each profile would have caused, from histograms of how long the host stalled, the disks
 * did not respond, and no heartbeat arrived from a peer.
 */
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
