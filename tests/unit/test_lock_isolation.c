/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests when libringfence ends the locks of an isolated host (rule LOCK_ISOLATION). The test
 * replaces the clock and the replies of the daemon.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "tools/libringfence/internal.h"

#define MS 1000000ull
#define START_MS 500000
#define STEP_MS 100
#define RUN_MS 300000
#define EPOCH 7
#define HEARTBEAT_MS 1000

/* The times count from the start of the session. */
static struct {
	uint64_t now_ms, lease_ms;
	uint64_t renews_until_ms, answers_until_ms;
	uint64_t hears_until_ms[2]; /* The nodes 2 and 3 have joined if this is not 0. */
	unsigned cluster_queries;
	const char *cause;
} host;

uint64_t rf_ctl_now_ns(void)
{
	return (START_MS + host.now_ms) * MS;
}

void rfl_arm_timer(struct ringfence *, uint64_t)
{
}

static uint64_t get_age_ms(uint64_t until_ms)
{
	return host.now_ms > until_ms ? host.now_ms - until_ms : 0;
}

static void send_volume(const struct rfl_query *query)
{
	union rf_ctl_packet p = {.volume = {.name = "pool0", .epoch = EPOCH}};

	p.h.kind = RF_CTL_ROW_VOLUME;
	if (get_age_ms(host.renews_until_ms) < host.lease_ms)
		p.volume.lease_left_ms =
			(int64_t)(host.lease_ms - get_age_ms(host.renews_until_ms));
	query->row(query->arg, &p);
}

static void send_cluster(const struct rfl_query *query)
{
	union rf_ctl_packet p = {
		.area = {.lease_ms = (uint32_t)host.lease_ms, .heartbeat_ms = HEARTBEAT_MS}};

	host.cluster_queries++;
	p.h.kind = RF_CTL_ROW_AREA;
	query->row(query->arg, &p);
	for (uint32_t i = 0; i < 2; i++) {
		p.node = (typeof(p.node)){
			.node = 2 + i,
			.state = host.hears_until_ms[i] ? RF_SLOT_JOINED : RF_SLOT_FREE,
			.net_age_ms = (int64_t)get_age_ms(host.hears_until_ms[i])};
		p.h.kind = RF_CTL_ROW_NODE;
		query->row(query->arg, &p);
	}
}

int rfl_query_daemon(struct ringfence *, struct rf_ctl_request *q,
		     const struct rfl_query *query)
{
	if (host.now_ms > host.answers_until_ms)
		return -ETIMEDOUT;
	(q->verb == RF_CTL_VOLUME ? send_volume : send_cluster)(query);
	return 0;
}

/* Returns the time at which the session loses its locks, or 0 if it keeps them. */
static uint64_t run_session(int timeout_ms)
{
	struct ringfence r = {.volume = "pool0", .epoch = EPOCH, .begin_event.node = 1};

	host.now_ms = 0;
	rfl_isolation_set_timeout(&r, timeout_ms);
	for (; r.isolation.check && host.now_ms < RUN_MS; host.now_ms += STEP_MS)
		if ((host.cause = r.isolation.check(&r)))
			return host.now_ms;
	return 0;
}

static int setup(void **)
{
	host = (typeof(host)){
		.lease_ms = 20000, .renews_until_ms = RUN_MS, .answers_until_ms = RUN_MS};
	return 0;
}

static void renewals_keep_the_locks_with_short_queries(void **)
{
	assert_int_equal(run_session(0), 0);
	assert_int_equal(host.cluster_queries, 1);
}

static void default_is_three_leases_and_at_least_30_s(void **)
{
	host.renews_until_ms = 0;
	assert_int_equal(run_session(0), 60000);
	assert_non_null(strstr(host.cause, "reaches neither the quorum disks"));
	host.lease_ms = 2000;
	assert_int_equal(run_session(0), 30000);
}

static void timeout_is_at_least_two_heartbeats(void **)
{
	host.renews_until_ms = 0;
	assert_int_equal(run_session(5000), 5000);
	assert_int_equal(run_session(1), 2 * HEARTBEAT_MS);
	assert_int_equal(run_session(-1), 0);
}

static void heartbeats_count_only_from_all_hosts(void **)
{
	host.renews_until_ms = 0;
	host.hears_until_ms[0] = host.hears_until_ms[1] = RUN_MS;
	assert_int_equal(run_session(0), 0);
	host.hears_until_ms[1] = 41000;
	assert_int_equal(run_session(0), 101000);
}

static void timeout_counts_from_the_last_reply_of_a_hung_daemon(void **)
{
	host.answers_until_ms = 12000;
	assert_int_equal(run_session(20000), 30000);
	assert_non_null(strstr(host.cause, "The daemon does not answer"));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup(name, setup)
	const struct CMUnitTest tests[] = {
		TEST(renewals_keep_the_locks_with_short_queries),
		TEST(default_is_three_leases_and_at_least_30_s),
		TEST(timeout_is_at_least_two_heartbeats),
		TEST(heartbeats_count_only_from_all_hosts),
		TEST(timeout_counts_from_the_last_reply_of_a_hung_daemon),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
