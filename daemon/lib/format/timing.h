/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Defines the timings of a quorum area and the rules that they must satisfy.
 *
 * The following failover from leader A to node B uses only host-side gates and the profile
 * "fast": heartbeat 100, suspect timeout 350, lease 1000, grace period 200, drift 1%. All times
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
 *         B first read s, and its last write ends one grace period later: 100 + 1010 + 200.
 *   1310  B opens its gate. With a fence at the storage, B would have opened at about 360.
 *
 * Each row of rf_timing_rules is a condition that this sequence depends on.
 */
#ifndef RF_DAEMON_LIB_FORMAT_TIMING_H
#define RF_DAEMON_LIB_FORMAT_TIMING_H

#include "codec.h"

#define RF_MS_NS 1000000ull
/* A timing value above one hour is treated as a mistake. */
#define RF_TIMING_MS_MAX 3600000u

/* The timing profiles, from the fastest failover to the slowest. */
enum rf_profile {
	RF_PROFILE_FLASH,
	RF_PROFILE_FAST,
	RF_PROFILE_SAN,
	RF_PROFILE_MULTIPATH,
	RF_PROFILES,
};
/*
 * The names of the timing profiles that the option --profile accepts, for help texts and error
 * messages.
 */
#define RF_PROFILE_NAMES "flash, fast, san or multipath"

/*
 * A leader that gives up its volume renews the lease for at most this long while its stop makes
 * no progress (rule STOP_BOUND). The value is the default of systemd's TimeoutStopSec.
 */
#define RF_STOP_MAX_MS 90000u

/* Returns the last part of a lease, which is kept for an orderly stop (rule STOP_LAPSE). */
static inline uint64_t rf_timing_stop_reserve_ns(const struct rf_timing *timing)
{
	return timing->lease_ms * RF_MS_NS / 3;
}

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
	/*
	 * This rule requires that all timing settings are greater than zero, and that no
	 * duration exceeds one hour.
	 */
	RF_TIMING_ZERO,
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
 * Describes one constraint between two timings, such as "lease >= 3 * heartbeat + 2 * disk
 * round trip". In this example, `left` is the lease, `op` is ">=", `times` is 3, `right` is the
 * heartbeat and `trips` is 2. If `right` is RF_TIMING_VALUES, `left` is compared with the
 * constant `times`.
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
 * These functions return how long an outage can last before the leader loses its leadership.
 * They cover a pause of its host, an unresponsive disk, and a network partition that isolates
 * the leader while the other nodes still reach each other. A complete network outage causes no
 * failover, because nodes also send heartbeats through the quorum disks.
 */
uint32_t rf_timing_tolerated_pause_ms(const struct rf_timing *t);
uint32_t rf_timing_tolerated_disk_ms(const struct rf_timing *t);
uint32_t rf_timing_tolerated_partition_ms(const struct rf_timing *t);

/*
 * Returns a timeout for responses, which is the larger of the suspect timeout and 350 ms. The
 * minimum exists because an array needs 100 to 200 ms for the commands of a takeover, however
 * short the timings are. It also keeps brief delays out of the log.
 */
uint32_t rf_timing_response_timeout_ms(const struct rf_timing *t);

/*
 * Returns how long a node must wait after it first sees a leader's latest lease renewal on
 * disk, until that leader can no longer write. The result is the sum of the lease, the maximum
 * clock drift and the grace period for writes in flight.
 */
uint64_t rf_timing_expiry_ns(const struct rf_timing *t);

/*
 * These functions return the worst-case failover time after a leader crashes. The first applies
 * if the new leader waits for the lease to expire, and the second if it fences the old leader
 * at the storage. `r_us` and `rtt_us` are the round-trip times of the disk and the network.
 */
uint64_t rf_timing_failover_expiry_ns(const struct rf_timing *t, uint32_t r_us,
				      uint32_t rtt_us);
uint64_t rf_timing_failover_target_ns(const struct rf_timing *t, uint32_t r_us,
				      uint32_t rtt_us);

/*
 * A leader checks the paths to its quorum disks at the first interval. The loss of all paths
 * must last for the second time before the leader gives up its volumes (rule IMPAIRED).
 */
#define RF_PATH_POLL_MS 250u
#define RF_PATH_CONFIRM_MS 500u

#endif
