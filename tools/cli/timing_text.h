/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The values and rules of daemon/lib/format/timing.h as texts. */
#ifndef RF_TOOLS_CLI_TIMING_TEXT_H
#define RF_TOOLS_CLI_TIMING_TEXT_H

#include "daemon/lib/format/timing.h"

/* Value, member and JSON key, option of `format`, name, symbol, meaning. */
#define TIMING_TIMES(X)                                                                 \
	X(RF_HEARTBEAT, heartbeat_ms, "heartbeat", "heartbeat", "HB ",                  \
	  "between two slot writes")                                                    \
	X(RF_SUSPECT, suspect_ms, "suspect", "suspect", "S ",                           \
	  "silence after which a leader is suspected")                                  \
	X(RF_LEASE, lease_ms, "lease", "lease", "L ", "right to write after a renewal") \
	X(RF_GRACE, grace_ms, "grace", "grace", "G ",                                   \
	  "longest flight of a write below a gate")                                     \
	X(RF_HOLD, hold_ms, "hold", "hold", "",                                         \
	  "writes wait after the deadline for a late renewal")                          \
	X(RF_ISOLATION, isolation_ms, "isolation", "isolation", "",                     \
	  "a cut-off leader waits before it resigns")                                   \
	X(RF_SLOT_TIMEOUT, slot_timeout_ms, "slot-timeout", "slot timeout", "",         \
	  "a slot not left cleanly is watched")                                         \
	X(RF_INFLIGHT, inflight_ms, "in-flight", "in-flight", "",                       \
	  "longest flight of a write of a dead daemon")

struct timing_parameter {
	const char *key, *option, *name, *symbol, *meaning;
};
extern const struct timing_parameter timing_parameters[RF_DRIFT];

#define TIMING_TEXT_BYTES 160

/* A rule with the values filled in, or in words alone where t is NULL.
 * r_us: worst measured round trip, 0 = unknown. */
void timing_format_rule(char text[TIMING_TEXT_BYTES], enum rf_timing_rule rule,
			const struct rf_timing *t, uint32_t r_us);

#endif
