/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Decisions that come again and again, see log_repeats.h. */
#include "log_repeats.h"
#include "decision_text.h"

bool rf_repeats(struct rf_repeats *r, const struct rf_decision *d, uint32_t *rounds)
{
	/* the first is what a round is counted by; a quorum whose ballot fails ends nothing */
	static const uint32_t kinds[RF_REPEATS_KINDS] = {RF_SAY_CAMPAIGN, RF_SAY_CAMPAIGN_OVER,
							 RF_SAY_GRANT_VOTE, RF_SAY_BALLOT_LOST,
							 RF_SAY_QUORUM};

	*rounds = 0;
	for (unsigned i = 0; i < RF_REPEATS_KINDS; i++) {
		uint32_t *n = &r->times[i];

		if (d->code != kinds[i])
			continue;
		*n += *n < UINT32_MAX;
		return *n > 1;
	}
	if (rf_decision_level(d->code) == 'd')
		return false;
	*rounds = r->times[0] > 1 ? r->times[0] : 0;
	*r = (struct rf_repeats){{0}};
	return false;
}
