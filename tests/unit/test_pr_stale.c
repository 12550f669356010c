/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests reservation takeovers while an older write may still be in flight in the array or in
 * the host.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "pr_target.h"

#define MINUTE_MS 60000u

static struct host a, b, c;

/* Host a leads epoch 5, and the other hosts have seen that. */
static int set_up(void **state)
{
	(void)state;
	sim_begin();
	host_start(&a, 1, 0, 1);
	host_start(&b, 2, 4, 1);
	host_start(&c, 3, 8, 2);
	return take_reservation(&a, 5) != RF_FENCE_OK || check_reservation(&b) ||
	       check_reservation(&c);
}

static void assert_blocked(struct host *h, uint64_t epoch, const char *cause)
{
	assert_int_equal(take_reservation(h, epoch), RF_FENCE_FAILED);
	assert_int_equal(h->a.error, EINPROGRESS);
	assert_non_null(strstr(h->a.text, cause));
}

/* ---- aborts ---- */

static void own_abort_blocks_every_epoch(void **state)
{
	uint64_t since;

	(void)state;
	t.abort_ends_ms = t.now_ms + MINUTE_MS;
	assert_blocked(&c, 6, "is pending");
	assert_blocked(&c, 6, "is pending");
	rf_pr_release(&c.pr, 6, &c.a);
	assert_blocked(&c, 7, "is pending");
	assert_int_equal(t.key[9], key(3, 6) | RF_PR_UNSETTLED);
	since = t.now_ms = t.abort_ends_ms;
	assert_int_equal(take_reservation(&c, 7), RF_FENCE_OK);
	assert_true(t.now_ms - since < ABORT_LIMIT_MS);
	assert_false(t.has_locked_up);
}

static void pending_abort_keeps_device_read_only(void **state)
{
	(void)state;
	t.abort_ends_ms = t.now_ms + MINUTE_MS;
	assert_blocked(&b, 6, "is pending");
	check_reservation(&b);
	assert_true(b.is_read_only);
	t.now_ms = t.abort_ends_ms;
	check_reservation(&b);
	assert_false(b.is_read_only);
}

static void late_response_is_a_proof(void **state)
{
	(void)state;
	t.abort_ends_ms = t.now_ms + MINUTE_MS;
	assert_blocked(&b, 6, "is pending");
	t.now_ms = t.abort_ends_ms;
	assert_int_equal(take_reservation(&b, 6), RF_FENCE_OK);
	assert_int_equal(t.now_ms, t.abort_ends_ms);
}

static void abort_of_earlier_fencer_blocks(void **state)
{
	(void)state;
	b.has_orphaned_abort = true;
	assert_blocked(&b, 6, "earlier fencer");
	assert_false(may_write(&b));
}

/* The array removed the key and then gave up waiting for the victim's writes. */
static void interrupted_abort_is_not_a_missing_one(void **state)
{
	uint64_t since = t.now_ms;

	(void)state;
	t.false_status_verb = RF_PR_PREEMPT_ABORT;
	t.false_status = RF_PR_AMBIGUOUS;
	t.false_status_count = 1;
	assert_int_equal(take_reservation(&b, 6), RF_FENCE_OK);
	assert_true(t.now_ms - since >= ABORT_LIMIT_MS);
	assert_false(b.pr.lacks_abort);
	assert_int_equal(rf_pr_decode_nvme_status(0x21, 0), RF_PR_FAILED);
}

static void third_node_waits_for_abort(void **state)
{
	(void)state;
	t.abort_ends_ms = t.now_ms + ABORT_LIMIT_MS - 1;
	assert_blocked(&b, 6, "is pending");
	assert_int_equal(take_reservation(&c, 7), RF_FENCE_OK);
	assert_true(t.now_ms >= t.abort_ends_ms + GRACE_MS);
	assert_false(t.has_locked_up);
}

/* The array loses its keys, and b repeats its takeover while c cannot read them. */
static void second_abort_restarts_limit(void **state)
{
	(void)state;
	t.abort_ends_ms = t.now_ms + 1;
	assert_blocked(&b, 6, "is pending");
	check_reservation(&c);
	t.now_ms += ABORT_LIMIT_MS;
	t.generation++;
	t.abort_ends_ms = t.now_ms + ABORT_LIMIT_MS - 1;
	assert_int_equal(take_reservation(&c, 7), RF_FENCE_OK);
	assert_false(t.has_locked_up);
}

/* b signals about once a second, and the array needs 100 ms to complete each signal. */
static void signal_slowly(void)
{
	check_reservation(&b);
	t.register_ends_ms[b.first] = t.now_ms + 100;
	t.injected_event = signal_slowly;
	t.commands_until_event = 20;
}

static void preempt_waits_for_end_of_signal(void **state)
{
	uint64_t since = t.now_ms;

	(void)state;
	t.abort_ends_ms = t.now_ms + 1;
	assert_blocked(&b, 6, "is pending");
	t.now_ms++;
	rf_pr_release(&b.pr, 6, &b.a);
	signal_slowly();
	assert_int_equal(take_reservation(&c, 7), RF_FENCE_OK);
	assert_true(t.now_ms - since < ABORT_LIMIT_MS);
	assert_false(t.has_locked_up);
}

/* Return how long c needs to take over after it has watched b for three checks. */
static uint64_t take_over_from_b(void)
{
	uint64_t since = t.now_ms;

	for (unsigned i = 0; i < 3; i++) {
		check_reservation(&b);
		check_reservation(&c);
	}
	assert_int_equal(take_reservation(&c, 7), RF_FENCE_OK);
	return t.now_ms - since;
}

static void abandoned_takeover_signals_no_abort(void **state)
{
	(void)state;
	t.no_abort_illegal = t.urgent = true;
	assert_int_equal(take_reservation(&b, 6), RF_FENCE_FAILED);
	rf_pr_release(&b.pr, 6, &b.a);
	t.urgent = false;
	assert_in_range(take_over_from_b(), GRACE_MS, ABORT_LIMIT_MS - 1);
}

/* ---- writes of this host ---- */

static void queued_write_prevents_registration(void **state)
{
	(void)state;
	b.is_queueing = true;
	assert_blocked(&b, 6, "queueing");
	b.is_queueing = false;
	b.has_writes = true;
	assert_blocked(&b, 6, "sda has writes in flight");
	assert_false(may_write(&b));
	b.has_writes = false;
	assert_int_equal(take_reservation(&b, 6), RF_FENCE_OK);
}

static void write_in_flight_keeps_the_old_key(void **state)
{
	(void)state;
	rf_pr_release(&a.pr, 5, &a.a);
	a.has_writes = true;
	assert_blocked(&a, 6, "writes in flight");
	assert_int_equal(t.key[0], key(1, 5));
}

static void b_begins_to_write(void)
{
	b.has_writes = true;
}

static void busy_leader_keeps_its_unsettled_key(void **state)
{
	(void)state;
	t.commands_until_event = 2; /* after the registration */
	t.injected_event = b_begins_to_write;
	assert_int_equal(take_reservation(&b, 6), RF_FENCE_OK);
	b.has_writes = false;
	assert_false(check_reservation(&b));
	assert_int_equal(t.key[4], key(2, 6) | RF_PR_UNSETTLED);
	assert_in_range(take_over_from_b(), GRACE_MS, ABORT_LIMIT_MS - 1);
}

static void write_during_settling_makes_the_next_leader_wait(void **state)
{
	(void)state;
	t.commands_until_event =
		4; /* register, preempt, look, and then the change of the key */
	t.injected_event = b_begins_to_write;
	assert_blocked(&b, 6, "writes in flight");
	assert_int_equal(t.key[4], key(2, 6) | RF_PR_UNSETTLED);
	rf_pr_release(&b.pr, 6, &b.a);
	assert_true(take_over_from_b() >= ABORT_LIMIT_MS);
}

static void restarted_fencer_keeps_the_key(void **state)
{
	uint64_t since = t.now_ms;

	(void)state;
	host_start(&a, 1, 0, 1);
	a.has_writes = true;
	assert_int_equal(take_reservation(&a, 5), RF_FENCE_OK);
	assert_int_equal(t.key[0], key(1, 5));
	assert_int_equal(t.now_ms, since);
}

/* A volume gets this fence while its service is writing. */
static void unreserved_device_needs_no_drain(void **state)
{
	(void)state;
	t.key[0] = 0;
	t.holder = -1;
	b.has_writes = true;
	assert_int_equal(take_reservation(&b, 6), RF_FENCE_OK);
}

/* ---- what a follower sees ---- */

static void visible_epoch_needs_a_fresh_reading(void **state)
{
	uint64_t epoch;

	(void)state;
	assert_true(rf_pr_get_visible_epoch(&b.pr, &epoch));
	assert_int_equal(epoch, 5);
	t.now_ms += b.pr.state_max_age_ms;
	assert_false(rf_pr_get_visible_epoch(&b.pr, &epoch));
	t.key[0] = rf_pr_key(TAG + 1, 1, 9); /* of another volume */
	check_reservation(&b);
	assert_true(rf_pr_get_visible_epoch(&b.pr, &epoch));
	assert_int_equal(epoch, 0);
	t.dead[4] = true;
	check_reservation(&b);
	assert_false(rf_pr_get_visible_epoch(&b.pr, &epoch));
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup(f, set_up)
	const struct CMUnitTest tests[] = {
		TEST(own_abort_blocks_every_epoch),
		TEST(pending_abort_keeps_device_read_only),
		TEST(late_response_is_a_proof),
		TEST(abort_of_earlier_fencer_blocks),
		TEST(interrupted_abort_is_not_a_missing_one),
		TEST(third_node_waits_for_abort),
		TEST(second_abort_restarts_limit),
		TEST(preempt_waits_for_end_of_signal),
		TEST(abandoned_takeover_signals_no_abort),
		TEST(queued_write_prevents_registration),
		TEST(write_in_flight_keeps_the_old_key),
		TEST(busy_leader_keeps_its_unsettled_key),
		TEST(write_during_settling_makes_the_next_leader_wait),
		TEST(restarted_fencer_keeps_the_key),
		TEST(unreserved_device_needs_no_drain),
		TEST(visible_epoch_needs_a_fresh_reading),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
