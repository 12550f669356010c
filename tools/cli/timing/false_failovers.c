/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Leaders that would have changed for nothing, see false_failovers.h. */
#include <string.h>

#include "false_failovers.h"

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
