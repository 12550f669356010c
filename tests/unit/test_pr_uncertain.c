/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests reservation takeovers that cannot prove that older writes have finished, and the keys
 * that a stale takeover leaves behind.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "fence/fencer/reservation/pool.h"
#include "fence/fencer/reservation/sessions.h"
#include "pr_target.h"

static struct host a, b, c;

static int begin(void **state)
{
	(void)state;
	sim_begin();
	host_start(&a, 1, 0, 1);
	host_start(&b, 2, 4, 1);
	host_start(&c, 3, 8, 2);
	return 0;
}

static uint64_t waited(struct host *h, uint64_t epoch)
{
	uint64_t since = t.now_ms;

	assert_int_equal(take_reservation(h, epoch), RF_FENCE_OK);
	return t.now_ms - since;
}

/* Whom b knows from its last look is gone: nobody told b that the writes are, too. */
static void key_disappears_meanwhile(void **state)
{
	(void)state;
	take_reservation(&a, 5);
	check_reservation(&b);
	take_reservation(&c, 6);
	assert_true(waited(&b, 7) >= GRACE_MS);
	assert_non_null(strstr(b.a.text, "another node preempted the key first"));
	assert_int_equal(waited(&a, 8), 0);
}

/* Rule PR_UNSETTLED: a reserves between the two reads of b's look, and is still in the grace
 * for what everybody could write before. */
static void holder_between_two_reads(void **state)
{
	(void)state;
	t.no_full = t.urgent = true;
	assert_int_equal(take_reservation(&a, 5), RF_FENCE_FAILED);
	t.urgent = false;
	t.has_torn_read = true;
	check_reservation(&b);
	t.has_torn_read = false;
	assert_true(waited(&b, 6) >= GRACE_MS);
	assert_non_null(strstr(b.a.text, "was not finished"));
}

/* b ends up as a leader whose key could not be settled. */
static void b_takes_8(void)
{
	assert_int_equal(take_reservation(&b, 8), RF_FENCE_OK);
	t.key[4] = b.pr.path[0].key = b.pr.held_key = key(2, 8) | RF_PR_UNSETTLED;
}

/* a registers, b takes over, and only then a sees that it is stale. */
static void stale_beside_who_takes_over(void)
{
	begin(NULL);
	take_reservation(&c, 5);
	check_reservation(&a);
	check_reservation(&b);
	t.commands_until_event = 1; /* b has looked for the last time before a registers */
	t.injected_event = b_takes_8;
	assert_int_equal(take_reservation(&a, 7), RF_FENCE_STALE);
	assert_int_equal(t.key[0], key(1, 7) | RF_PR_UNSETTLED);
	assert_true(a.pr.has_stale_key);
}

static void stale_key_is_left(void **state)
{
	(void)state;
	stale_beside_who_takes_over();
	t.in_flight[0] = true;
	assert_false(check_reservation(&b)); /* found, and its writes are aborted */
	assert_int_equal(t.key[0], 0);
	assert_false(t.in_flight[0]);
	/* or its own host takes it off, once b was granted */
	stale_beside_who_takes_over();
	assert_false(check_reservation(&a));
	assert_true(a.pr.has_stale_key);
	t.key[4] = key(2, 8);
	assert_false(check_reservation(&a));
	assert_false(a.pr.has_stale_key);
	assert_int_equal(t.key[0], 0);
}

/* One path is settled when the session of the other turns out to be new: the holder's key is
 * the same leadership, whether its last bit is set or not. */
static void half_settled_holder_stays(void **state)
{
	(void)state;
	for (unsigned changed = 8; changed <= 9; changed++) {
		begin(NULL);
		assert_int_equal(take_reservation(&c, 7), RF_FENCE_OK);
		t.key[changed] = c.pr.path[changed - 8].key = key(3, 7) | RF_PR_UNSETTLED;
		t.key[12] = t.key[changed];
		t.key[changed] = 0;
		if (t.holder == (int)changed)
			t.holder = 12;
		assert_true(check_reservation(&c));
		assert_true(t.holder >= 0 && rf_pr_key_same(t.key[t.holder], key(3, 7)));
		assert_false(may_write(&a));
	}
}

/* A target that is another one by now, or learnt it. */
static void abort_support_is_probed_again(void **state)
{
	(void)state;
	take_reservation(&a, 5);
	t.no_abort_illegal = true;
	assert_true(waited(&b, 6) >= GRACE_MS);
	assert_true(b.pr.lacks_abort);
	assert_true(waited(&a, 7) >= GRACE_MS);
	t.no_abort_illegal = false;
	assert_int_equal(waited(&b, 8), 0);
	assert_false(b.pr.lacks_abort);
}

/* Killed while it tried this very path. */
static void doctor_left_a_key_here(void **state)
{
	(void)state;
	t.key[0] = rf_pr_key_for_test(12345);
	assert_int_equal(take_reservation(&a, 5), RF_FENCE_OK);
	assert_int_equal(t.key[0], key(1, 5));
}

/* 39 bits of the epoch are in a key: behind them nothing is granted, and nothing is taken for
 * an epoch that rules. */
static void last_epochs(void **state)
{
	(void)state;
	assert_int_equal(take_reservation(&a, RF_PR_EPOCH_MAX - 1), RF_FENCE_OK);
	assert_int_equal(take_reservation(&b, RF_PR_EPOCH_MAX), RF_FENCE_OK);
	assert_int_equal(take_reservation(&a, RF_PR_EPOCH_MAX + 1), RF_FENCE_FAILED);
	assert_non_null(strstr(a.a.text, "does not fit in a reservation key"));
	assert_int_equal(take_reservation(&a, UINT64_MAX), RF_FENCE_FAILED);
	rf_pr_release(&b.pr, RF_PR_EPOCH_MAX + 1 + 5, &b.a); /* its low bits are those of 5 */
	assert_int_equal(b.a.result, RF_FENCE_OK);
	assert_int_equal(t.key[t.holder], key(2, RF_PR_EPOCH_MAX));
	assert_false(may_write(&a));
}

static void generic_error_is_no_lack_of_a_tested_abort(void **state)
{
	(void)state;
	take_reservation(&a, 5);
	t.in_flight[0] = t.no_abort_check = t.array.test.has_abort = true;
	assert_int_equal(take_reservation(&b, 6), RF_FENCE_UNCERTAIN);
	assert_true(may_write(&a));
	t.no_abort_check = false;
	assert_int_equal(take_reservation(&b, 6), RF_FENCE_OK);
	assert_false(t.in_flight[0]);
}

/* The key is gone, so the abort has arrived and waits for a write. */
static void slow_abort_is_not_repeated(void **state)
{
	(void)state;
	take_reservation(&a, 5);
	t.abort_ends_ms = t.now_ms + 100 * ABORT_LIMIT_MS;
	for (int i = 0; i < 5; i++, t.now_ms += ABORT_LIMIT_MS)
		assert_int_equal(take_reservation(&c, 6), RF_FENCE_FAILED);
	assert_false(t.is_aborting[9]);
}

static void new_pool_path_is_not_polled_after_a_restart(void **state)
{
	unsigned changes;

	(void)state;
	t.holder = 8;
	t.key[8] = key(3, 5);
	t.type = RF_PR_ALL_REGISTRANTS;
	c.pr.pool.host = 3;
	rf_pr_pool_serve(&c.pr, RF_FENCE_GRANT, 5, &c.a);
	assert_false(rf_pr_pool_monitor(&c.pr, &c.a));
	for (changes = t.changes; t.now_ms < c.pr.uncertain_until_ms; t.now_ms += 100)
		assert_false(rf_pr_pool_monitor(&c.pr, &c.a));
	assert_int_equal(t.changes, changes);
	assert_int_equal(t.key[9], 0);
	assert_false(rf_pr_pool_monitor(&c.pr, &c.a));
	assert_int_equal(t.key[9], key(3, 5));
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup(f, begin)
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(generic_error_is_no_lack_of_a_tested_abort, begin),
		cmocka_unit_test_setup(slow_abort_is_not_repeated, begin),
		TEST(key_disappears_meanwhile),
		TEST(holder_between_two_reads),
		TEST(stale_key_is_left),
		TEST(half_settled_holder_stays),
		TEST(abort_support_is_probed_again),
		TEST(last_epochs),
		TEST(new_pool_path_is_not_polled_after_a_restart),
		TEST(doctor_left_a_key_here),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
