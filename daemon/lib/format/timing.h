/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Defines the timings of a quorum area and the rules that they must satisfy.
 *
 * The following failover from leader A to node B uses only host-side gates and the profile
 * "fast": heartbeat 100, suspect timeout 350, lease 1000, grace time 200, drift 1%. All times
 * are in milliseconds.
 *
 *      0  A reads its clock and submits a slot write with "gate open" and sequence number s.
 *      2  The write is durable. A reads the claim region and finds no newer claim.
 *      3  A's gate may stay open until 0 + lease = 1000. A crashes.
 *    100  A's next heartbeat is missing. B has read sequence number s by this time.
 *    350  A has been silent for the suspect timeout, so B suspects A.
 *    356  B owns the next epoch, after the prevote (352) and Paxos phases 1 (354) and 2 (356).
 *         If A were running, its next renewal would find B's ballot and end its leadership.
 *    358  B reads A's slot again and still finds s. A's gate closes one lease plus drift after
 *         B first read s, and its last write ends one grace time later: 100 + 1010 + 200.
 *   1310  B opens its gate. With a fence at the storage, B would have opened at about 360.
 *
 * Each row of rf_timing_rules is a condition that this sequence depends on.
 */
#ifndef RF_DAEMON_LIB_FORMAT_TIMING_H
#define RF_DAEMON_LIB_FORMAT_TIMING_H

#include "codec.h"

#define RF_MS_NS 1000000ull

/* The timing profiles, from the fastest failover to the slowest. */
enum rf_profile {
	RF_PROFILE_FLASH,
	RF_PROFILE_FAST,
	RF_PROFILE_SAN,
	RF_PROFILE_MULTIPATH,
	RF_PROFILES,
};
#define RF_PROFILE_NAMES "flash, fast, san or multipath"

/*
 * The daemon renews a lease for at most this long while the leader's services are stopping
 * (rule STOP_BOUND). The value is the default of systemd's TimeoutStopSec.
 */
#define RF_STOP_MAX_MS 90000u

struct rf_timing_profile {
	const char *name;
	struct rf_timing timing;
};
extern const struct rf_timing_profile rf_timing_profiles[RF_PROFILES];

/*
 * Copies the timings of the named profile to `out`. Returns false if there is no such profile.
 */
bool rf_timing_profile(const char *name, struct rf_timing *out);

/* Identifies the members of struct rf_timing, in the order of their declaration. */
enum rf_timing_value {
	RF_HEARTBEAT,
	RF_SUSPECT,
	RF_LEASE,
	RF_GRACE,
	RF_HOLD,
	RF_ISOLATION,
	RF_SLOT_TIMEOUT,
	RF_INFLIGHT,
	RF_DRIFT, /* The drift is in ppm. All other values are in milliseconds. */
	RF_TIMING_VALUES,
};
static inline uint32_t rf_timing_get(const struct rf_timing *t, enum rf_timing_value value)
{
	return ((const uint32_t *)t)[value];
}

enum rf_timing_rule {
	RF_TIMING_OK = 0,
	RF_TIMING_ZERO, /* Every value must be above zero, and every time at most one hour. */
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

/*
 * Describes the timing rule `left op times * right + trips * disk round trip`, where op is ">="
 * or "<=". If `right` is RF_TIMING_VALUES, the bound is the constant `times`.
 */
struct rf_timing_row {
	enum rf_timing_value left;
	const char *op;
	uint32_t times;
	enum rf_timing_value right;
	uint32_t trips;
	const char *reason;
};
/*
 * The table of timing rules. The validation, its messages (tools/cli/timing_text.h) and
 * ringfence-timing(7) are all based on this table.
 */
extern const struct rf_timing_row rf_timing_rules[RF_TIMING_RULES];

/*
 * Returns true if the timings satisfy one rule. `worst_r_us` is the highest measured disk round
 * trip, or 0 if it is unknown.
 */
bool rf_timing_rule_holds(enum rf_timing_rule rule, const struct rf_timing *t,
			  uint32_t worst_r_us);
/* Returns the first timing rule that is violated, or RF_TIMING_OK. */
enum rf_timing_rule rf_timing_check(const struct rf_timing *t, uint32_t worst_r_us);

/*
 * These functions return the longest fault that a leader survives: a pause of its host, an
 * unresponsive disk, and a network partition in which the other nodes still reach each other.
 * Lost network heartbeats alone do not end a leadership, because the slots also carry
 * heartbeats.
 */
uint32_t rf_timing_tolerated_pause_ms(const struct rf_timing *t);
uint32_t rf_timing_tolerated_disk_ms(const struct rf_timing *t);
uint32_t rf_timing_tolerated_partition_ms(const struct rf_timing *t);

/*
 * Returns the suspect timeout, but at least 350 ms. This timeout is for operations that do not
 * become faster with shorter timings. An array needs 100 to 200 ms for the commands of a
 * takeover, and brief delays should not be logged.
 */
uint32_t rf_timing_response_timeout_ms(const struct rf_timing *t);

/*
 * Returns how long a node must wait, after it first reads a slot's sequence number, until the
 * corresponding lease and grace time have passed. The result allows for the maximum clock
 * drift.
 */
uint64_t rf_timing_expiry_ns(const struct rf_timing *t);

/*
 * These functions return the worst failover time after a crash, by lease expiry and with a
 * fence at the storage. `r_us` is one disk round trip, and `rtt_us` is one network round trip.
 */
uint64_t rf_timing_failover_expiry_ns(const struct rf_timing *t, uint32_t r_us,
				      uint32_t rtt_us);
uint64_t rf_timing_failover_target_ns(const struct rf_timing *t, uint32_t r_us,
				      uint32_t rtt_us);

#endif
