/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Recommends timings and a profile from the measurements of `ringfence tune`. The heartbeat
 * interval must cover four disk round trips and two network round trips. The other timings are
 * multiples of the heartbeat interval, with the same ratios as in the predefined timing
 * profiles.
 */
#include <string.h>
#include <sys/param.h>

#include "recommend.h"

#define HEARTBEAT_MIN_MS 100u
#define HEARTBEAT_STEP_MS 50u
/*
 * The longest heartbeat interval that is proposed. The proposed lease is ten heartbeat
 * intervals, and a lease must not exceed one hour.
 */
#define HEARTBEAT_MAX_MS 360000u

uint32_t recommend_disk_rtt_us(uint32_t worst_us)
{
	return worst_us > UINT32_MAX / RECOMMEND_HEADROOM ? UINT32_MAX
							  : worst_us * RECOMMEND_HEADROOM;
}

static uint32_t recommend_heartbeat_ms(uint32_t r_us, uint32_t rtt_us)
{
	uint64_t us = 4ull * r_us + 2ull * rtt_us;
	uint64_t steps = (us + HEARTBEAT_STEP_MS * 1000 - 1) / (HEARTBEAT_STEP_MS * 1000);
	uint64_t ms = steps * HEARTBEAT_STEP_MS;

	return ms < HEARTBEAT_MIN_MS   ? HEARTBEAT_MIN_MS
	       : ms > HEARTBEAT_MAX_MS ? HEARTBEAT_MAX_MS
				       : (uint32_t)ms;
}

bool recommend_timing(struct rf_timing *proposed, const struct rf_timing *current,
		      uint32_t r_us, uint32_t rtt_us)
{
	uint32_t hb = recommend_heartbeat_ms(r_us, rtt_us), lease = 10 * hb;

	*proposed = (struct rf_timing){
		.heartbeat_ms = hb,
		.suspect_ms = hb * 7 / 2,
		.lease_ms = lease,
		.grace_ms = current->grace_ms,
		.hold_ms = 5 * hb,
		.isolation_ms = 7 * hb,
		.slot_timeout_ms = 10 * hb,
		.inflight_ms = current->inflight_ms > lease ? current->inflight_ms : lease,
		.epsilon_ppm = current->epsilon_ppm};
	return rf_timing_check(proposed, r_us) == RF_TIMING_OK;
}

static uint64_t count_samples_above(const struct rf_histogram *h, uint32_t ms)
{
	static const uint64_t bounds_us[] = {RF_METRIC_BOUNDS_US};
	uint64_t n = h->bucket[RF_METRIC_BOUNDS];

	for (unsigned i = 0; i < RF_METRIC_BOUNDS; i++)
		if (bounds_us[i] > ms * 1000ull)
			n += h->bucket[i];
	return n;
}

struct false_failovers estimate_false_failovers(const struct rf_timing *t,
						const struct stall_histograms *q)
{
	return (struct false_failovers){
		.host = count_samples_above(&q->host, rf_timing_tolerated_pause_ms(t)),
		.disk = count_samples_above(&q->disk, rf_timing_tolerated_disk_ms(t)),
		.network =
			count_samples_above(&q->network, rf_timing_tolerated_partition_ms(t))};
}

enum rf_profile recommend_profile(const struct stall_histograms *q, uint32_t r_us)
{
	enum rf_profile i;

	for (i = q->has_peers ? RF_PROFILE_FLASH : RF_PROFILE_FAST; i < RF_PROFILES; i++) {
		const struct rf_timing *t = &rf_timing_profiles[i].timing;
		struct false_failovers n = estimate_false_failovers(t, q);

		if (!n.host && !n.disk && !n.network &&
		    rf_timing_check(t, r_us) == RF_TIMING_OK)
			break;
	}
	return i;
}

bool recommend_san_timing(struct rf_timing *proposed, const struct rf_timing *derived,
			  const struct rf_timing *current, const struct stall_histograms *q,
			  uint32_t r_us)
{
	struct rf_timing t = *derived;

	while (estimate_false_failovers(&t, q).host && 2 * t.suspect_ms <= t.isolation_ms) {
		t.suspect_ms *= 2;
		t.heartbeat_ms *= 2;
	}
	t.lease_ms = MAX(t.lease_ms, 3 * t.heartbeat_ms + 2 * (r_us / 1000 + 1));
	t.slot_timeout_ms = MAX(t.slot_timeout_ms, t.lease_ms / 2);
	t.inflight_ms = MAX(t.inflight_ms, MAX(current->inflight_ms, t.lease_ms));
	t.grace_ms = current->grace_ms;
	t.epsilon_ppm = current->epsilon_ppm;
	*proposed = t;
	return rf_timing_check(proposed, r_us) == RF_TIMING_OK;
}

bool is_histogram_empty(const struct rf_histogram *h)
{
	static const struct rf_histogram none;

	return !memcmp(h->bucket, none.bucket, sizeof(none.bucket));
}

void subtract_histogram(struct rf_histogram *current, const struct rf_histogram *before)
{
	for (unsigned i = 0; i <= RF_METRIC_BOUNDS; i++)
		current->bucket[i] -= before->bucket[i] < current->bucket[i]
					      ? before->bucket[i]
					      : current->bucket[i];
}
