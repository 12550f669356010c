/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Timings: which must be how long, and why.
 *
 * The story, with the fast profile (HB 100, S 350, L 1000, G 200, drift 1 %),
 * leader A, candidate B, host-side gates only, all in milliseconds:
 *
 *      0  A submits its slot write: "gate open, sequence s". Time is taken now.
 *      2  the write is durable; A reads the claim region; nobody newer.
 *      3  A's gate may stay open until 0 + L = 1000. A dies.
 *    100  (no heartbeat) B has read sequence s at some time t_r in 0..100.
 *    350  S has passed since A was last heard or seen: B suspects A.
 *    352  prevotes; 354 phase 1; 356 phase 2: B owns e+1. From here on a
 *         renewal of A, if A lived, would read B's ballot and end A.
 *    358  B's fresh read still shows s. A's gate is shut at t_r + L(1+eps), its
 *         last write is on the medium or dead G later: 100 + 1010 + 200 = 1310.
 *   1310  B opens. With a target-side fence B would have opened at about 360.
 *
 * Each row of rf_timing_rules keeps one sentence of that story true.
 */
#ifndef RF_DAEMON_LIB_FORMAT_TIMING_H
#define RF_DAEMON_LIB_FORMAT_TIMING_H

#include "codec.h"

#define RF_MS_NS 1000000ull

/* The quickest first. */
enum rf_profile {
	RF_PROFILE_FLASH,
	RF_PROFILE_FAST,
	RF_PROFILE_SAN,
	RF_PROFILE_MULTIPATH,
	RF_PROFILES,
};
#define RF_PROFILE_NAMES "flash, fast, san or multipath"

/* Rule STOP_BOUND: how long a lease is renewed for work that is stopping. This is the default
 * of systemd's TimeoutStopSec. */
#define RF_STOP_MAX_MS 90000u

struct rf_timing_profile {
	const char *name;
	struct rf_timing timing;
};
extern const struct rf_timing_profile rf_timing_profiles[RF_PROFILES];

/* The values of a profile; false if there is no such name. */
bool rf_timing_profile(const char *name, struct rf_timing *out);

/* The values of struct rf_timing, in its order. */
enum rf_timing_value {
	RF_HEARTBEAT,
	RF_SUSPECT,
	RF_LEASE,
	RF_GRACE,
	RF_HOLD,
	RF_ISOLATION,
	RF_SLOT_TIMEOUT,
	RF_INFLIGHT,
	RF_DRIFT, /* in ppm, all others in ms */
	RF_TIMING_VALUES,
};
static inline uint32_t rf_timing_get(const struct rf_timing *t, enum rf_timing_value value)
{
	return ((const uint32_t *)t)[value];
}

enum rf_timing_rule {
	RF_TIMING_OK = 0,
	RF_TIMING_ZERO, /* each value is above zero and, but for the drift, at most an hour */
	RF_TIMING_LEASE,
	RF_TIMING_SUSPECT,
	RF_TIMING_SUSPECT_MAX,
	RF_TIMING_ISOLATION,
	RF_TIMING_HOLD,
	RF_TIMING_SLOT,
	RF_TIMING_INFLIGHT,
	RF_TIMING_EPSILON,
	RF_TIMING_RULES,
};

/* left >= times * right + trips * (one disk round trip), or with <=. `times` alone is the
 * bound where right is RF_TIMING_VALUES. */
struct rf_timing_row {
	enum rf_timing_value left;
	const char *op;
	uint32_t times;
	enum rf_timing_value right;
	uint32_t trips;
	const char *reason;
};
/* What the check, its texts (tools/cli/timing_text.h) and ringfence-timing(7) have in common.
 */
extern const struct rf_timing_row rf_timing_rules[RF_TIMING_RULES];

/* worst_r_us: the worst disk round trip that was measured, 0 = unknown. */
bool rf_timing_rule_holds(enum rf_timing_rule rule, const struct rf_timing *t,
			  uint32_t worst_r_us);
/* The first rule that does not hold, or RF_TIMING_OK. */
enum rf_timing_rule rf_timing_check(const struct rf_timing *t, uint32_t worst_r_us);

/*
 * What a leader bears: a fault of that length, right after a good beat, costs no leadership.
 * A host that stands still, a disk that does not answer, a network that is cut while others
 * hear each other. (Lost heartbeats alone are made up for by the slots.)
 */
uint32_t rf_timing_tolerated_pause_ms(const struct rf_timing *t);
uint32_t rf_timing_tolerated_disk_ms(const struct rf_timing *t);
uint32_t rf_timing_tolerated_partition_ms(const struct rf_timing *t);

/* S, but for what does not become quicker with it: an array needs 100 to 200 ms for the
 * commands of a takeover, and people are not told of every hiccup. */
uint32_t rf_timing_response_timeout_ms(const struct rf_timing *t);

/* How long after first reading a sequence number its lease and grace have
 * passed on any clock that drifts by less than epsilon. Rounded up. */
uint64_t rf_timing_expiry_ns(const struct rf_timing *t);

/* Worst failover after a crash, by expiry and with a target-side fence.
 * r_us: one disk round trip, rtt_us: one network round trip. */
uint64_t rf_timing_failover_expiry_ns(const struct rf_timing *t, uint32_t r_us,
				      uint32_t rtt_us);
uint64_t rf_timing_failover_target_ns(const struct rf_timing *t, uint32_t r_us,
				      uint32_t rtt_us);

#endif
