/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Recommends timings and a profile from the measurements of `ringfence tune`.
 *
 * The heartbeat interval must cover four disk round trips and two network round trips. The
 * other timings are multiples of it, in the proportions of the profiles.
 */
#include <string.h>

#include "recommend.h"

#define LEAST_MS 100u
#define STEP_MS 50u
#define MOST_MS 360000u /* a lease of ten heartbeats is an hour at most */

uint32_t proposal_r_us(uint32_t worst_us)
{
	return worst_us > UINT32_MAX / PROPOSAL_HEADROOM ? UINT32_MAX
							 : worst_us * PROPOSAL_HEADROOM;
}

static uint32_t heartbeat_ms(uint32_t r_us, uint32_t rtt_us)
{
	uint64_t us = 4ull * r_us + 2ull * rtt_us;
	uint64_t steps = (us + STEP_MS * 1000 - 1) / (STEP_MS * 1000);
	uint64_t ms = steps * STEP_MS;

	return ms < LEAST_MS ? LEAST_MS : ms > MOST_MS ? MOST_MS : (uint32_t)ms;
}

bool proposal_make(struct rf_timing *to, const struct rf_timing *now, uint32_t r_us,
		   uint32_t rtt_us)
{
	uint32_t hb = heartbeat_ms(r_us, rtt_us), lease = 10 * hb;

	*to = (struct rf_timing){.heartbeat_ms = hb,
				 .suspect_ms = hb * 7 / 2,
				 .lease_ms = lease,
				 .grace_ms = now->grace_ms,
				 .hold_ms = 5 * hb,
				 .isolation_ms = 7 * hb,
				 .slot_timeout_ms = 10 * hb,
				 .inflight_ms =
					 now->inflight_ms > lease ? now->inflight_ms : lease,
				 .epsilon_ppm = now->epsilon_ppm};
	return rf_timing_check(to, r_us) == RF_TIMING_OK;
}

/* ---- false failovers with each profile ---- */

static uint64_t longer(const struct rf_histogram *h, uint32_t ms)
{
	static const uint64_t bounds_us[] = {RF_METRIC_BOUNDS_US};
	uint64_t n = h->bucket[RF_METRIC_BOUNDS];

	for (unsigned i = 0; i < RF_METRIC_BOUNDS; i++)
		if (bounds_us[i] > ms * 1000ull)
			n += h->bucket[i];
	return n;
}

struct needless needless_with(const struct rf_timing *t, const struct quiet *q)
{
	return (struct needless){.host = longer(&q->host, rf_timing_bears_pause_ms(t)),
				 .disk = longer(&q->disk, rf_timing_bears_disk_ms(t)),
				 .network = longer(&q->network, rf_timing_bears_cut_ms(t))};
}

enum rf_profile needless_carried(const struct quiet *q, uint32_t r_us)
{
	enum rf_profile i;

	for (i = q->peers ? RF_PROFILE_FLASH : RF_PROFILE_FAST; i < RF_PROFILES; i++) {
		const struct rf_timing *t = &rf_timing_profiles[i].timing;
		struct needless n = needless_with(t, q);

		if (!n.host && !n.disk && !n.network &&
		    rf_timing_check(t, r_us) == RF_TIMING_OK)
			break;
	}
	return i;
}

bool needless_none(const struct rf_histogram *h)
{
	static const struct rf_histogram none;

	return !memcmp(h->bucket, none.bucket, sizeof(none.bucket));
}

void needless_since(struct rf_histogram *now, const struct rf_histogram *before)
{
	for (unsigned i = 0; i <= RF_METRIC_BOUNDS; i++)
		now->bucket[i] -=
			before->bucket[i] < now->bucket[i] ? before->bucket[i] : now->bucket[i];
}
