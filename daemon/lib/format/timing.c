/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Defines the timing profiles, the rules that timings must satisfy, and the resulting failover
 * bounds. timing.h has a worked example.
 */
#include "timing.h"

#include "assert.h"

#define EPSILON_PPM_MAX 100000u /* The maximum clock drift is 10%. */
#define PPM 1000000u
#define RESPONSE_MIN_MS 350u
#define US_NS 1000u

static_assert(sizeof(struct rf_timing) == RF_TIMING_VALUES * sizeof(uint32_t),
	      "struct rf_timing must have one uint32_t for each enum rf_timing_value");
static_assert(offsetof(struct rf_timing, inflight_ms) == RF_INFLIGHT * sizeof(uint32_t),
	      "struct rf_timing must have the same order as enum rf_timing_value");

/*
 * Each timing profile lists its values in the order of enum rf_timing_value. The two limits for
 * writes in flight (grace_ms and inflight_ms) stay long even in the fastest profile, because a
 * fast disk can still delay a single write.
 */
const struct rf_timing_profile rf_timing_profiles[RF_PROFILES] = {
	[RF_PROFILE_FLASH] = {"flash", {10, 30, 250, 200, 150, 30, 1000, 2000, 10000}},
	[RF_PROFILE_FAST] = {"fast", {100, 350, 1000, 200, 500, 700, 1000, 2000, 10000}},
	[RF_PROFILE_SAN] = {"san", {1000, 3500, 10000, 2000, 5000, 7000, 8000, 30000, 10000}},
	[RF_PROFILE_MULTIPATH] = {"multipath",
				  {2000, 20000, 60000, 10000, 30000, 40000, 16000, 120000,
				   10000}},
};

const struct rf_timing_row rf_timing_rules[RF_TIMING_RULES] = {
	[RF_TIMING_ZERO] =
		{.reason =
			 "a value of zero or more than an hour is almost certainly a mistake"},
	[RF_TIMING_LEASE] =
		{RF_LEASE, ">=", 3, RF_HEARTBEAT, 2,
		 "the lease must outlast two lost heartbeats and a slow disk write"},
	[RF_TIMING_SUSPECT] = {RF_SUSPECT, ">=", 2, RF_HEARTBEAT, 0,
			       "one lost heartbeat must not start a failover, so the failure "
			       "detection timeout must cover two heartbeat intervals"},
	[RF_TIMING_SUSPECT_MAX] =
		{RF_SUSPECT, "<=", 1, RF_LEASE, 0,
		 "a failed leader must be suspected before its lease expires"},
	[RF_TIMING_ISOLATION] =
		{RF_ISOLATION, ">=", 1, RF_SUSPECT, 0,
		 "a leader without network must wait for the suspect timeout before it "
		 "resigns, because other nodes need that long to detect a failure"},
	[RF_TIMING_HOLD] =
		{RF_HOLD, "<=", 1, RF_LEASE, 0,
		 "writes must not wait for a late lease renewal longer than the lease time"},
	[RF_TIMING_SLOT] = {RF_SLOT_TIMEOUT, ">=", 2, RF_HEARTBEAT, 0,
			    "a running node must write a disk heartbeat within the slot "
			    "timeout, or it is considered dead"},
	[RF_TIMING_INFLIGHT] =
		{RF_INFLIGHT, ">=", 1, RF_LEASE, 0,
		 "after a daemon crashes, its host can still write until the lease expires"},
	[RF_TIMING_EPSILON] = {RF_DRIFT, "<=", EPSILON_PPM_MAX, RF_TIMING_VALUES, 0,
			       "the allowed clock drift is at most 10%, because a clock with a "
			       "larger drift is faulty"},
};

/*
 * Replaces strcmp(), because the protocol core uses only the mem*() functions of the C library.
 */
static bool are_strings_equal(const char *a, const char *b)
{
	while (*a && *a == *b) {
		a++;
		b++;
	}
	return *a == *b;
}

bool rf_timing_profile(const char *name, struct rf_timing *out)
{
	for (uint32_t i = 0; i < RF_PROFILES; i++) {
		if (!are_strings_equal(name, rf_timing_profiles[i].name))
			continue;
		*out = rf_timing_profiles[i].timing;
		rf_assert(rf_timing_check(out, 0) == RF_TIMING_OK);
		return true;
	}
	return false;
}

static bool are_values_in_range(const struct rf_timing *t)
{
	for (uint32_t v = 0; v < RF_TIMING_VALUES; v++) {
		uint32_t value = rf_timing_get(t, v);

		if (!value || (v != RF_DRIFT && value > RF_TIMING_MS_MAX))
			return false;
	}
	return true;
}

/*
 * The comparison is done in microseconds, because the disk latency is in microseconds and the
 * timings are in milliseconds.
 */
bool rf_timing_rule_holds(enum rf_timing_rule rule, const struct rf_timing *t,
			  uint32_t worst_r_us)
{
	const struct rf_timing_row *r = &rf_timing_rules[rule];
	uint64_t left, right;

	rf_assert(rule > RF_TIMING_OK && rule < RF_TIMING_RULES);
	if (rule == RF_TIMING_ZERO)
		return are_values_in_range(t);
	left = 1000ull * rf_timing_get(t, r->left);
	right = 1000ull * r->times;
	if (r->right != RF_TIMING_VALUES)
		right *= rf_timing_get(t, r->right);
	right += (uint64_t)r->trips * worst_r_us;
	return r->op[0] == '>' ? left >= right : left <= right;
}

enum rf_timing_rule rf_timing_check(const struct rf_timing *t, uint32_t worst_r_us)
{
	for (uint32_t r = RF_TIMING_ZERO; r < RF_TIMING_RULES; r++)
		if (!rf_timing_rule_holds(r, t, worst_r_us))
			return r;
	return RF_TIMING_OK;
}

/*
 * Returns the longest time for which a leader can pause without causing a failover. The other
 * nodes start a failover after suspect_ms without a heartbeat. The result is one heartbeat
 * interval shorter, because the pause may begin just before a heartbeat is due.
 */
uint32_t rf_timing_tolerated_pause_ms(const struct rf_timing *t)
{
	rf_assert(rf_timing_rule_holds(RF_TIMING_SUSPECT, t, 0));
	return t->suspect_ms - t->heartbeat_ms;
}

/*
 * A leader survives a disk outage for the length of the lease, plus the time for which it
 * queues writes after the lease has expired (rule HOLD). Subtract one heartbeat interval,
 * because the last renewal may be that old when the outage begins.
 */
uint32_t rf_timing_tolerated_disk_ms(const struct rf_timing *t)
{
	rf_assert(rf_timing_rule_holds(RF_TIMING_LEASE, t, 0));
	return t->lease_ms + t->hold_ms - t->heartbeat_ms;
}

/*
 * A leader that is cut off from the network first needs the suspect timeout to detect this. It
 * then waits for the isolation timeout before it resigns (rule ISOLATION).
 */
uint32_t rf_timing_tolerated_partition_ms(const struct rf_timing *t)
{
	return rf_timing_tolerated_pause_ms(t) + t->isolation_ms;
}

uint32_t rf_timing_response_timeout_ms(const struct rf_timing *t)
{
	return t->suspect_ms > RESPONSE_MIN_MS ? t->suspect_ms : RESPONSE_MIN_MS;
}

/*
 * The result is lease * (1 + drift) + grace (rules EPSILON, GRACE). One ppm of a millisecond is
 * one nanosecond, so lease_ms * epsilon_ppm is the exact drift in nanoseconds.
 */
uint64_t rf_timing_expiry_ns(const struct rf_timing *t)
{
	static_assert(RF_MS_NS == PPM, "the drift calculation assumes that one millionth of a "
				       "millisecond is one nanosecond");
	rf_assert(t->lease_ms <= RF_TIMING_MS_MAX && t->grace_ms <= RF_TIMING_MS_MAX);
	rf_assert(t->epsilon_ppm <= EPSILON_PPM_MAX);
	return RF_MS_NS * ((uint64_t)t->lease_ms + t->grace_ms) +
	       (uint64_t)t->lease_ms * t->epsilon_ppm;
}

/*
 * Returns the estimated duration of an election: two network round trips, four disk round trips
 * and one backoff. The backoff is at most one heartbeat interval if no other node campaigns.
 */
static uint64_t estimate_campaign_ns(const struct rf_timing *t, uint32_t r_us, uint32_t rtt_us)
{
	return US_NS * (2ull * rtt_us + 4ull * r_us) + RF_MS_NS * t->heartbeat_ms;
}

uint64_t rf_timing_failover_expiry_ns(const struct rf_timing *t, uint32_t r_us, uint32_t rtt_us)
{
	uint64_t elected = RF_MS_NS * t->suspect_ms + estimate_campaign_ns(t, r_us, rtt_us);
	uint64_t expired = rf_timing_expiry_ns(t) + RF_MS_NS * t->heartbeat_ms;

	return (elected > expired ? elected : expired) + US_NS * (uint64_t)r_us;
}

/*
 * The failover estimate adds one disk round trip for the PREEMPT command that fences the
 * previous leader at the storage.
 */
uint64_t rf_timing_failover_target_ns(const struct rf_timing *t, uint32_t r_us, uint32_t rtt_us)
{
	return RF_MS_NS * ((uint64_t)t->suspect_ms + t->heartbeat_ms) +
	       estimate_campaign_ns(t, r_us, rtt_us) + US_NS * (uint64_t)r_us;
}
