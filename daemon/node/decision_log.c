/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Writes the decisions of the protocol core to the log, and suppresses the lines of repeated
 * election attempts.
 */
#include <stdio.h>

#include "daemon/lib/area/write_error.h"
#include "decision_text.h"
#include "daemon/lib/log/log.h"
#include "decision_log.h"
#include "ringfence/error.h"

bool rf_decision_is_repeat(struct rf_repeat_filter *r, const struct rf_decision *d,
			   uint32_t *rounds)
{
	/*
	 * This array lists the log events (decisions) that the protocol core repeats in each
	 * round of a failing election. Reaching a quorum is one of them, because a node with
	 * enough votes can still lose the Paxos ballot. Keep RF_DECISION_CAMPAIGN first,
	 * because the first counter is used as the number of rounds.
	 */
	static const uint32_t kinds[RF_REPEATS_KINDS] = {
		RF_DECISION_CAMPAIGN, RF_DECISION_CAMPAIGN_OVER, RF_DECISION_GRANT_VOTE,
		RF_DECISION_BALLOT_LOST, RF_DECISION_QUORUM};

	*rounds = 0;
	for (unsigned i = 0; i < RF_REPEATS_KINDS; i++) {
		uint32_t *n = &r->count[i];

		if (d->code != kinds[i])
			continue;
		*n += *n < UINT32_MAX;
		return *n > 1;
	}
	if (rf_decision_level(d->code) == 'd')
		return false;
	*rounds = r->count[0] > 1 ? r->count[0] : 0;
	*r = (struct rf_repeat_filter){{0}};
	return false;
}

static enum rf_log_level decision_log_level(uint32_t code)
{
	switch (rf_decision_level(code)) {
	case 'e':
		return RF_LOG_ERR;
	case 'w':
		return RF_LOG_WARNING;
	case 'i':
		return RF_LOG_INFO;
	default:
		return RF_LOG_DEBUG;
	}
}

void rf_log_decision(const struct rf_decision *d, const char *volume, const char *extra_fields,
		     struct rf_repeat_filter *repeats, char *text, size_t text_bytes)
{
	uint32_t rounds = 0;
	bool is_repeat = repeats && rf_decision_is_repeat(repeats, d, &rounds);
	enum rf_log_level level = is_repeat ? RF_LOG_DEBUG : decision_log_level(d->code);
	char line[RF_DECISION_BYTES];
	size_t n = rf_decision_format(line, sizeof(line), d, volume);

	if (rounds)
		rf_log(RF_LOG_INFO,
		       "campaigns volume=%s rounds=%u: This node made repeated attempts to "
		       "become leader and is no longer retrying. Only the first attempt was "
		       "logged.",
		       volume, rounds);
	if (extra_fields)
		snprintf(line + n, sizeof(line) - n, "%s", extra_fields);
	if (text)
		snprintf(text, text_bytes, "%s", line);
	if (d->code == RF_DECISION_DISK_ERROR)
		rf_log(level, "%s msg=\"%s: %s\"", line, rf_error_text((int)d->b),
		       rf_write_error_advice((int)d->b) ?: rf_decision_description(d->code));
	else if (level <= RF_LOG_WARNING)
		rf_log(level, "%s msg=\"%s\"", line, rf_decision_description(d->code));
	else
		rf_log(level, "%s", line);
}
