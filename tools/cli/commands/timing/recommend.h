/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Recommends timings and a profile from the measurements of `ringfence tune`. */
#ifndef RF_TOOLS_CLI_COMMANDS_TIMING_RECOMMEND_H
#define RF_TOOLS_CLI_COMMANDS_TIMING_RECOMMEND_H

#include <stdint.h>

#include "daemon/lib/format/timing.h"
#include "daemon/lib/sys/histogram.h"

/* The measured disk latency is multiplied by this factor to allow for peak load. */
#define RECOMMEND_HEADROOM 2u

/*
 * Returns the disk latency on which the proposed timings are based. This is the worst measured
 * latency multiplied by a safety factor (RECOMMEND_HEADROOM).
 */
uint32_t recommend_disk_rtt_us(uint32_t worst_us);
/*
 * Computes the timings that `ringfence tune` proposes for the disk latency `r_us` and the
 * network round-trip time `rtt_us`. The grace period and the clock drift cannot be measured and
 * are copied from `current`. Returns false if the disk is too slow for any valid timings.
 * *proposed then holds the closest values.
 */
bool recommend_timing(struct rf_timing *proposed, const struct rf_timing *current,
		      uint32_t r_us, uint32_t rtt_us);

/*
 * A false failover is a change of leader without a real fault. The functions below estimate how
 * many false failovers each timing profile would have caused. They use histograms of three
 * delays: scheduling delays on the host, disk response times, and gaps between a peer's
 * heartbeats.
 */
struct stall_histograms {
	struct rf_histogram host, disk, network;
	/* True if heartbeats from at least one peer arrived during the measurement. */
	bool has_peers;
};

/*
 * Holds the estimated number of failovers that delays would have caused on healthy nodes,
 * separately for host, disk and network delays. The numbers are upper limits, because delays
 * are rounded up and one event can count in all three fields.
 */
struct false_failovers {
	uint64_t host, disk, network;
};
struct false_failovers estimate_false_failovers(const struct rf_timing *t,
						const struct stall_histograms *q);
/*
 * Returns the fastest timing profile (predefined set of timeouts) that would have caused no
 * false failover with the measured delays, or RF_PROFILES if there is none. `r_us` is the disk
 * round-trip time to plan for. The profile "flash", which has the shortest timeouts, is
 * considered only if network delays were measured.
 */
enum rf_profile recommend_profile(const struct stall_histograms *q, uint32_t r_us);

/*
 * Computes the proposal for a SAN. It starts from the `derived` timings, and lengthens them
 * only as far as the measurements require. See recommend_timing() for `current` and the result.
 */
bool recommend_san_timing(struct rf_timing *proposed, const struct rf_timing *derived,
			  const struct rf_timing *current, const struct stall_histograms *q,
			  uint32_t r_us);

bool is_histogram_empty(const struct rf_histogram *h);
/*
 * Subtracts an earlier snapshot from a histogram, leaving only the samples that were added
 * since the snapshot.
 */
void subtract_histogram(struct rf_histogram *current, const struct rf_histogram *before);

#endif
