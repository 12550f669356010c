/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Formats the timing values and constraints of daemon/lib/format/timing.h as text. */
#ifndef RF_TOOLS_CLI_TIMING_TEXT_H
#define RF_TOOLS_CLI_TIMING_TEXT_H

#include "daemon/lib/format/timing.h"

/*
 * Lists the timing parameters, one per row. The columns are the enum value, the structure
 * member (also used as the JSON key), the option of `ringfence format`, the display name, the
 * symbol in formulas, and the description.
 */
#define TIMING_TIMES(X)                                                          \
	X(RF_HEARTBEAT, heartbeat_ms, "heartbeat", "heartbeat", "HB ",           \
	  "interval between a node's disk heartbeats")                           \
	X(RF_SUSPECT, suspect_ms, "suspect", "suspect", "S ",                    \
	  "time without heartbeats before a leader is suspected")                \
	X(RF_LEASE, lease_ms, "lease", "lease", "L ",                            \
	  "time for which a leader may write after it renews its lease")         \
	X(RF_GRACE, grace_ms, "grace", "grace", "G ",                            \
	  "maximum time for writes to finish after the fence blocks new writes") \
	X(RF_HOLD, hold_ms, "hold", "hold", "",                                  \
	  "maximum time that writes are delayed if a lease renewal is late")     \
	X(RF_ISOLATION, isolation_ms, "isolation", "isolation", "",              \
	  "time before an isolated leader resigns")                              \
	X(RF_SLOT_TIMEOUT, slot_timeout_ms, "slot-timeout", "slot timeout", "",  \
	  "time without heartbeats before a crashed node's ID can be reused")    \
	X(RF_INFLIGHT, inflight_ms, "in-flight", "in-flight", "",                \
	  "maximum time for which a crashed daemon's writes stay in flight")

struct timing_parameter {
	const char *key, *option, *name, *symbol, *meaning;
};
extern const struct timing_parameter timing_parameters[RF_DRIFT];

#define TIMING_TEXT_BYTES 160

/*
 * Formats a timing constraint with the values of `t`, or with names only if `t` is NULL. `r_us`
 * is the worst measured disk round-trip time, or 0 if it is unknown.
 */
void timing_format_rule(char text[TIMING_TEXT_BYTES], enum rf_timing_rule rule,
			const struct rf_timing *t, uint32_t r_us);

#endif
