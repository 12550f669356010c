/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Logs the decisions of the protocol core. Without a quorum, a node starts an election several
 * times a second. Only the first election round is logged at its normal level. Further rounds
 * are counted, and the count is logged when a different decision ends the series.
 */
#ifndef RF_DAEMON_NODE_DECISION_LOG_H
#define RF_DAEMON_NODE_DECISION_LOG_H

#include <stdint.h>

#include "decision_text.h"

#define RF_REPEATS_KINDS 5u

/*
 * Counts the log events that recur each time a volume's election fails and is retried, so that
 * they do not flood the log.
 */
struct rf_repeat_filter {
	/*
	 * One counter for each type of log event (decision) that repeats in every election
	 * round. Any other decision above the debug level resets the counters.
	 */
	uint32_t count[RF_REPEATS_KINDS];
};

/*
 * Count a protocol log event (decision), and return true if it only repeats an event of an
 * earlier election attempt. If the event ends a series of two or more attempts, *rounds is set
 * to their number. Otherwise *rounds is 0.
 */
bool rf_decision_is_repeat(struct rf_repeat_filter *r, const struct rf_decision *d,
			   uint32_t *rounds);

/*
 * Log an event of the election protocol (a decision), and copy the log line to `text`.
 * `extra_fields` is added to the line, for example " device=/dev/sda". The counters in
 * `repeats` detect events that recur in every election attempt, which are logged at debug
 * level. `extra_fields`, `repeats` and `text` can be NULL.
 */
void rf_log_decision(const struct rf_decision *d, const char *volume, const char *extra_fields,
		     struct rf_repeat_filter *repeats, char *text, size_t text_bytes);

#endif
