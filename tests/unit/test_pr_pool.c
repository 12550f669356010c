/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests how the hosts of a pool join, leave and evict each other. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "pr_target.h"

static struct host a, b, c;

/* All three hosts have joined with epoch 1. */
static int begin(void **state)
{
	(void)state;
	sim_begin();
	t.array.is_pool = true;
	host_start(&a, 1, 0, 1);
	host_start(&b, 2, 4, 1);
	host_start(&c, 3, 8, 2);
	return take_with(&a, 1, RF_FENCE_DRAINED) || take_with(&b, 1, RF_FENCE_DRAINED) ||
	       take_with(&c, 1, RF_FENCE_DRAINED);
}

static void assert_eviction_waits(uint32_t node, uint64_t epoch, uint64_t evidence, uint64_t ms)
{
	const uint64_t since = t.now_ms;

	assert_int_equal(evict(&c, node, epoch, evidence, 7000), RF_FENCE_OK);
	assert_in_range(t.now_ms - since, ms, ms + 200);
}

static void abort_counts_only_directly_after_the_opened_epoch(void **state)
{
	(void)state;
	assert_eviction_waits(1, 2, ORDINARY, 0);
	assert_eviction_waits(2, 3, RF_FENCE_FIRST | 1u << RF_FENCE_OPENED_SHIFT,
			      ABORT_LIMIT_MS);
	assert_false(may_write(&a) || may_write(&b));
	assert_true(may_write(&c));
}

static void missing_key_proves_nothing(void **state)
{
	(void)state;
	t.key[4] = 0;
	assert_eviction_waits(2, 2, ORDINARY, ABORT_LIMIT_MS);
}

static void linux_target_is_reset(void **state)
{
	(void)state;
	t.array.target.aborts_by_holder = t.array.can_reset = true;
	t.abort_ends_ms = UINT64_MAX;
	t.in_flight[0] = true;
	assert_eviction_waits(1, 2, ORDINARY, 0);
	assert_int_equal(t.resets, 1);
	assert_false(t.in_flight[0]);
}

static void pending_abort_delays_no_other_eviction(void **state)
{
	const uint64_t since = t.now_ms;

	(void)state;
	t.abort_ends_ms = UINT64_MAX;
	assert_int_equal(evict(&c, 1, 2, ORDINARY, 0), RF_FENCE_FAILED);
	assert_int_equal(c.a.error, EINPROGRESS);
	t.key[4] = 0;
	assert_int_equal(evict(&c, 2, 2, RF_FENCE_DRAINED, 0), RF_FENCE_OK);
	assert_int_equal(t.now_ms, since);
	t.abort_ends_ms = 0;
	assert_eviction_waits(1, 2, 0, 0);
}

static void leaving_needs_no_peer_and_no_reset(void **state)
{
	(void)state;
	t.array.target.aborts_by_holder = t.array.can_reset = true;
	t.changes = 0;
	a.has_user = true;
	rf_pr_revoke(&a.pr, 1, &a.a);
	assert_int_equal(a.a.error, EBUSY);
	a.has_user = false;
	rf_pr_revoke(&a.pr, 1, &a.a);
	assert_int_equal(a.a.result, RF_FENCE_OK);
	assert_true(a.is_read_only);
	assert_int_equal(t.changes, 0);
	assert_eviction_waits(1, 2, RF_FENCE_DRAINED, 0);
	assert_int_equal(t.resets, 0);
	assert_int_equal(t.key[0], 0);
}

static void evicted_host_rejoins_only_without_users(void **state)
{
	(void)state;
	assert_eviction_waits(1, 2, ORDINARY, 0);
	host_start(&a, 1, 0, 1);
	rf_pr_grant(&a.pr, 1, &a.a);
	assert_int_equal(evict(&a, 2, 2, ORDINARY, 0), RF_FENCE_FAILED);
	assert_int_equal(a.a.error, EBADE);
	assert_true(check_reservation(&a));
	a.has_user = true;
	assert_int_equal(take_reservation(&a, 3), RF_FENCE_FAILED);
	assert_non_null(strstr(a.a.text, "vg0/data"));
	assert_int_equal(t.key[0], 0);
	a.has_user = false;
	assert_true(time_takeover(&a, 3, 0) < GRACE_MS);
}

static void old_host_that_changes_its_key_must_be_quiet(void **state)
{
	(void)state;
	t.key[0] |= RF_PR_UNSETTLED;
	assert_int_equal(evict(&c, 1, 2, ORDINARY, 7000), RF_FENCE_FAILED);
	assert_int_equal(c.a.error, EBUSY);
	assert_true(may_write(&a));
	assert_eviction_waits(1, 2, RF_FENCE_QUIET, GRACE_MS + ABORT_LIMIT_MS);
}

static void join_b_again(void)
{
	assert_int_equal(take_reservation(&b, 2), RF_FENCE_OK);
}

/* Linux's target blocks the new session of a host when the key of its old one is removed. */
static void cold_start_with_new_sessions_keeps_the_reservation(void **state)
{
	for (unsigned n = 0; n < 32; n++) {
		begin(state);
		t.shares_flag = t.array.target.aborts_by_holder = t.array.can_reset = true;
		t.key[8] = t.key[9] = 0;
		t.key[4] = n < 2 ? 0 : t.key[4]; /* The key of a is the last one. */
		t.holder = n >= 2 && n % 2 ? 4 : 0;
		host_start(&a, 1, 1, n == 1 ? 2 : 1);
		host_start(&b, 2, 5, 1);
		t.commands_until_event = n / 2;
		t.injected_event = n < 2 ? NULL : join_b_again;
		assert_int_equal(take_reservation(&a, 2), RF_FENCE_OK);
		assert_true(may_write(&a));
		assert_false(t.was_released);
	}
}

static void host_does_not_exceed_the_limit(void **state)
{
	(void)state;
	assert_eviction_waits(1, 2, ORDINARY, 0);
	t.array.target.registrations_max = 3;
	assert_int_equal(take_reservation(&a, 3), RF_FENCE_FAILED);
	assert_int_equal(a.a.error, ENOSPC);
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup(f, begin)
	const struct CMUnitTest tests[] = {
		TEST(abort_counts_only_directly_after_the_opened_epoch),
		TEST(missing_key_proves_nothing),
		TEST(linux_target_is_reset),
		TEST(pending_abort_delays_no_other_eviction),
		TEST(leaving_needs_no_peer_and_no_reset),
		TEST(evicted_host_rejoins_only_without_users),
		TEST(old_host_that_changes_its_key_must_be_quiet),
		TEST(cold_start_with_new_sessions_keeps_the_reservation),
		TEST(host_does_not_exceed_the_limit),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
