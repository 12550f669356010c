/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Logs the decisions of the protocol core. Without a quorum, a node starts an election several
 * times a second. Only the first election round is logged at its normal level. Further rounds
 * are counted, and the count is logged when a different decision ends the series.
 */
#ifndef RF_DAEMON_NODE_DECISION_LOG_H
#define RF_DAEMON_NODE_DECISION_LOG_H

#include <stdbool.h>
#include <stdint.h>

#include "decision_text.h"

#define RF_REPEATS_KINDS 5u

/* Tracks the repeated election decisions of one volume. */
struct rf_repeat_filter {
	/*
	 * One counter for each type of log event (decision) that repeats in every election
	 * round. Any other decision above the debug level resets the counters.
	 */
	uint32_t count[RF_REPEATS_KINDS];
};

/* Count a decision, and return true if it is a repetition. If the decision ends a series of
 * repeated campaigns, *rounds is their number, otherwise 0. */
bool rf_decision_is_repeat(struct rf_repeat_filter *r, const struct rf_decision *d,
			   uint32_t *rounds);

/* Log a decision, and copy its line to `text`. `extra_fields` contains additional fields, such
 * as " device=/dev/sda". Repetitions are logged at debug level. `extra_fields`, `repeats` and
 * `text` can be NULL. */
void rf_log_decision(const struct rf_decision *d, const char *volume, const char *extra_fields,
		     struct rf_repeat_filter *repeats, char *text, size_t text_bytes);

#endif
