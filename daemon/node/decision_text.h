/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Formats an event of the election protocol (a decision) as one line. The log, the event stream
 * and the scenario tests all use this format:
 *
 *   excluded volume=vol0 node=2 epoch=7 ways=closed+expired took_ms=12
 *
 * The field `volume` holds the volume's name, or its number if no name is given. It is omitted
 * if the event concerns the whole node. `node` and `epoch` are omitted if they are 0. Up to two
 * more fields follow, which decision.def names for each type of event (above, `ways` and
 * `took_ms`). Milliseconds have three decimals unless they are whole. Incarnations (IDs of
 * daemon runs) have 16 hex digits. This module depends only on the headers of the protocol
 * core.
 */
#ifndef RF_DAEMON_NODE_DECISION_TEXT_H
#define RF_DAEMON_NODE_DECISION_TEXT_H

#include "daemon/core/core.h"

/* A buffer of this size holds the log line of any election protocol event (decision). */
#define RF_DECISION_BYTES 320u

/*
 * Format a decision into `out`, writing at most `bytes` including the NUL. Returns the length
 * without the NUL.
 */
size_t rf_decision_format(char *out, size_t bytes, const struct rf_decision *d,
			  const char *volume);
/* Return the log level of a decision: 'd' (debug), 'i' (info), 'w' (warning) or 'e' (error). */
char rf_decision_level(uint32_t code);
/*
 * Return the explanation of a decision as a string constant. For warnings and errors, it
 * includes the remedy.
 */
const char *rf_decision_description(uint32_t code);
/* Return true if the decision's first numeric argument (`a`) is the number of a quorum disk. */
bool rf_decision_has_disk(uint32_t code);
/*
 * Format the methods by which a previous leader was fenced (excluded) as names joined by '+',
 * or "none" if there are none.
 */
void rf_format_exclusion_methods(char *out, size_t bytes, uint32_t methods);
/* Return the name of an enum rf_impairment_kind, as the log shows it. */
const char *rf_impairment_name(uint64_t kind);

#endif
