/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Recommends timings and a profile from the measurements of `ringfence tune`. */
#ifndef RF_TOOLS_CLI_TIMING_RECOMMEND_H
#define RF_TOOLS_CLI_TIMING_RECOMMEND_H

#include <stdbool.h>
#include <stdint.h>

#include "daemon/lib/format/timing.h"
#include "daemon/lib/sys/histogram.h"

#define RECOMMEND_HEADROOM 2u /* a bad day is that much slower than what was measured */

/* The disk round trip to count with. */
uint32_t recommend_disk_rtt_us(uint32_t worst_us);
/*
 * now: the timings in force; grace and drift cannot be measured and stay. r_us: from
 * recommend_disk_rtt_us(). false: no timings fit so slow a disk; *to is as close as it gets.
 */
bool recommend_timing(struct rf_timing *proposed, const struct rf_timing *current,
		      uint32_t r_us, uint32_t rtt_us);

/*
 * A false failover is a change of leader without a real fault. The functions below estimate how
 * many each profile would have caused, from histograms of how long the host stalled, the disks
 * did not respond, and no heartbeat arrived from a peer.
 */
struct stall_histograms {
	struct rf_histogram host, disk, network;
	bool has_peers; /* there were some to be heard */
};

/* One event may show in all three, and a time counts as the upper bound of its bucket: at
 * most so many. */
struct false_failovers {
	uint64_t host, disk, network;
};
struct false_failovers estimate_false_failovers(const struct rf_timing *t,
						const struct stall_histograms *q);
/* The quickest profile that would have kept every leader; RF_PROFILES: none. r_us: the disk
 * round trip to count with. Without peers flash is out of the question. */
enum rf_profile recommend_profile(const struct stall_histograms *q, uint32_t r_us);

bool is_histogram_empty(const struct rf_histogram *h);
/* What was added to a histogram since `before`. */
void subtract_histogram(struct rf_histogram *current, const struct rf_histogram *before);

#endif
