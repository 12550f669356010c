/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Oracle 1 checks that the epochs of writes on the medium never decrease, and that no two
 * incarnations write in the same epoch.
 */
#include "oracle.h"

void oracle_write_landed(struct sim *w, uint32_t volume, uint32_t node, uint64_t incarnation,
			 uint64_t epoch)
{
	uint64_t *highest = &w->oracles->landed[volume];

	if (!oracle_applies(w, volume))
		return;
	if (epoch < *highest && !oracle_is_forgotten(w, volume, *highest))
		report_violation(
			w, "write",
			"a write of n%u under epoch %llu landed on vol=%u after one of %llu",
			node, (unsigned long long)epoch, volume, (unsigned long long)*highest);
	else
		*highest = epoch;
	oracle_epoch_owned(w, volume, epoch, node, incarnation, "written by");
}

/*
 * Checks that a gate stops admitting writes within one lease, on the slowest clock, after its
 * area was formatted. No renewal can succeed after the format.
 */
void oracle_admitted(struct sim *w, struct host *h, uint32_t volume)
{
	uint64_t lease = rf_timing_expiry_ns(&w->super.timing);

	if (h->gate[volume].area != w->area && oracle_applies(w, volume) &&
	    !volume_at_target(w, volume) && w->now > w->formatted + lease)
		report_violation(w, "write", "n%u writes vol=%u for an area that is no more",
				 h->id, volume);
}

/*
 * Checks that a gate does not open for an epoch if a later epoch has already written to the
 * medium.
 */
void oracle_write_granted(struct sim *w, struct host *h, uint32_t volume, uint64_t epoch)
{
	if (epoch < w->oracles->landed[volume] && oracle_applies(w, volume) &&
	    !volume_at_target(w, volume) && gate_admits(w, h, volume) &&
	    !oracle_is_forgotten(w, volume, w->oracles->landed[volume]))
		report_violation(w, "write",
				 "vol=%u: gate of n%u opens for epoch %llu after %llu", volume,
				 h->id, (unsigned long long)epoch,
				 (unsigned long long)w->oracles->landed[volume]);
}
