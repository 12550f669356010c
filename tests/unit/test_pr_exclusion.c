/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests how long a volume's takeover waits for older writes, for each kind of evidence. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "pr_target.h"

static struct host a, b, c;

/* Host a leads epoch 5 and has a write in the array. */
static int begin(void **state)
{
	(void)state;
	sim_begin();
	host_start(&a, 1, 0, 1);
	host_start(&b, 2, 4, 1);
	host_start(&c, 3, 8, 2);
	t.in_flight[0] = true;
	return take_reservation(&a, 5) != RF_FENCE_OK;
}

static void assert_waits(struct host *h, uint64_t epoch, uint64_t evidence, uint64_t ms)
{
	assert_in_range(time_takeover(h, epoch, evidence), ms, ms + 200);
	assert_int_equal(t.key[t.holder], key(h->pr.node, epoch));
	assert_true(may_write(h));
}

static void report_once(enum rf_pr_verb verb, enum rf_pr_status status)
{
	t.false_status_verb = verb;
	t.false_status = status;
	t.false_status_count = 1;
}

static void first_trusted_abort_needs_no_wait(void **state)
{
	(void)state;
	assert_waits(&b, 6, ORDINARY, 0);
	assert_false(t.in_flight[0]);
}

static void ordinary_takeover_reads_only_after_its_abort(void **state)
{
	(void)state;
	check_reservation(&b);
	assert_waits(&b, 6, ORDINARY, 0);
	/*
	 * These are REGISTER, PREEMPT AND ABORT, the test write and two reads. The first read
	 * does not count for rule PR_LATE, because the clock has not advanced since the
	 * REGISTER.
	 */
	assert_int_equal(b.pr.admission_commands, 5);
}

static void outdated_list_of_keys_admits_no_host(void **state)
{
	(void)state;
	check_reservation(&b);
	assert_int_equal(take_with(&c, 7, RF_FENCE_DRAINED), RF_FENCE_OK);
	assert_int_equal(take_with(&b, 6, ORDINARY), RF_FENCE_STALE);
	assert_int_equal(t.key[t.holder], key(3, 7));
	assert_true(b.is_read_only);
}

static void drain_omits_the_wait_but_not_the_abort(void **state)
{
	(void)state;
	t.array.target.has_complete_abort = false;
	assert_waits(&b, 6, ORDINARY | RF_FENCE_DRAINED, 0);
	assert_false(t.in_flight[0]);
	t.no_abort_illegal = true;
	assert_waits(&c, 7, RF_FENCE_DRAINED, 0);
}

static void revoke_reports_a_recent_failure(void **state)
{
	(void)state;
	a.failed_ms = t.now_ms;
	t.now_ms += ABORT_LIMIT_MS;
	rf_pr_revoke(&a.pr, 5, &a.a);
	assert_int_equal(a.a.result, RF_FENCE_OK);
	assert_int_equal(a.a.error, ETIME);
	t.now_ms++;
	rf_pr_revoke(&a.pr, 5, &a.a);
	assert_int_equal(a.a.error, 0);
}

static void host_that_follows_itself_outwaits_its_failed_write(void **state)
{
	(void)state;
	assert_waits(&a, 6, ORDINARY, 0);
	a.failed_ms = t.now_ms;
	assert_waits(&a, 7, ORDINARY, ABORT_LIMIT_MS - GRACE_MS - 2);
	assert_int_equal(a.failed_ms, 0);
}

static void opened_holder_proves_that_skipped_epochs_did_nothing(void **state)
{
	(void)state;
	assert_waits(&b, 8, RF_FENCE_FIRST | 5u << RF_FENCE_OPENED_SHIFT, 0);
}

static void missing_evidence_costs_the_abort_limit(void **state)
{
	(void)state;
	assert_waits(&b, 6, RF_FENCE_FOLLOWS, ABORT_LIMIT_MS);
	assert_waits(&c, 7, RF_FENCE_FIRST, ABORT_LIMIT_MS);
	assert_waits(&c, 8, 0, ABORT_LIMIT_MS);
}

static void lun_that_may_be_missing_needs_an_old_holder(void **state)
{
	(void)state;
	b.pr.may_be_missing = c.pr.may_be_missing = true;
	assert_waits(&b, 6, ORDINARY, ABORT_LIMIT_MS);
	check_reservation(&c);
	t.now_ms += ABORT_LIMIT_MS;
	assert_waits(&c, 7, RF_FENCE_FIRST, 0);
}

static void untrusted_abort_costs_the_grace_period(void **state)
{
	(void)state;
	t.array.target.has_complete_abort = false;
	assert_waits(&b, 6, ORDINARY, GRACE_MS);
	t.array.target.may_abort_locally = true;
	assert_waits(&c, 7, ORDINARY, ABORT_LIMIT_MS);
}

static void lun_without_keys_costs_the_grace_period(void **state)
{
	(void)state;
	t.key[0] = 0;
	t.holder = -1;
	assert_waits(&b, 6, 0, GRACE_MS);
	assert_non_null(strstr(b.a.text, "the device was not reserved"));
	t.holder = -1;
	assert_waits(&c, 7, ORDINARY, ABORT_LIMIT_MS);
}

static void unclear_abort_costs_the_abort_limit(void **state)
{
	(void)state;
	report_once(RF_PR_PREEMPT_ABORT, RF_PR_FAILED);
	assert_waits(&b, 6, ORDINARY, ABORT_LIMIT_MS);
	report_once(RF_PR_PREEMPT_ABORT, RF_PR_AMBIGUOUS);
	assert_waits(&c, 7, ORDINARY, ABORT_LIMIT_MS);
}

static void missing_abort_costs_the_abort_limit(void **state)
{
	(void)state;
	t.no_abort_illegal = true;
	assert_waits(&b, 6, ORDINARY, ABORT_LIMIT_MS);
	t.no_abort_illegal = false;
	t.no_abort_check = true;
	assert_waits(&c, 7, ORDINARY, ABORT_LIMIT_MS);
	t.no_abort_check = false;
	assert_waits(&b, 8, ORDINARY, 0);
}

static void generic_error_is_no_lack_of_a_tested_abort(void **state)
{
	(void)state;
	t.array.test = (struct rf_array_test){.is_done = true, .has_abort = true};
	t.no_abort_check = true;
	assert_int_equal(take_reservation(&b, 6), RF_FENCE_UNCERTAIN);
	assert_int_equal(t.key[0], key(1, 5));
}

static void second_older_key_costs_the_abort_limit(void **state)
{
	(void)state;
	t.key[8] = key(3, 4);
	assert_waits(&b, 6, ORDINARY, ABORT_LIMIT_MS);
}

static void reappearing_key_restarts_the_wait(void **state)
{
	(void)state;
	assert_int_equal(evict(&b, 2, 6, 0, ABORT_LIMIT_MS - 100), RF_FENCE_FAILED);
	assert_int_equal(b.a.error, EINPROGRESS);
	t.key[0] = key(1, 5);
	assert_waits(&b, 6, 0, ABORT_LIMIT_MS);
}

static void pending_abort_blocks_every_epoch(void **state)
{
	(void)state;
	t.abort_ends_ms = t.now_ms + 60000;
	assert_int_equal(take_reservation(&c, 6), RF_FENCE_FAILED);
	assert_int_equal(take_reservation(&c, 7), RF_FENCE_FAILED);
	assert_int_equal(c.a.error, EINPROGRESS);
	assert_true(c.is_read_only);
	t.now_ms = t.abort_ends_ms;
	assert_int_equal(take_with(&c, 7, 0), RF_FENCE_OK);
	assert_false(c.is_read_only);
}

static void late_answer_of_an_abort_is_a_proof(void **state)
{
	(void)state;
	t.abort_ends_ms = t.now_ms + 8000;
	assert_int_equal(take_reservation(&b, 6), RF_FENCE_FAILED);
	assert_int_equal(take_with(&b, 6, 0), RF_FENCE_OK);
	assert_in_range(t.now_ms, t.abort_ends_ms, t.abort_ends_ms + 200);
}

/* The wait for the abort of b also covers the writes of a. */
static void linux_target_is_not_locked_up(void **state)
{
	(void)state;
	t.array.target.aborts_by_holder = true;
	t.abort_ends_ms = t.now_ms + ABORT_LIMIT_MS;
	assert_int_equal(evict(&b, 2, 6, ORDINARY, 0), RF_FENCE_FAILED);
	assert_waits(&c, 7, RF_FENCE_FIRST | 5u << RF_FENCE_OPENED_SHIFT,
		     ABORT_LIMIT_MS - GRACE_MS - 2);
	assert_false(t.has_locked_up);
}

static void reset_replaces_the_wait_except_with_iscsi(void **state)
{
	(void)state;
	t.array.target.aborts_by_holder = t.array.can_reset = true;
	assert_waits(&b, 6, RF_FENCE_FOLLOWS, 0);
	assert_int_equal(t.resets, 1);
	t.array.is_iscsi = true;
	assert_waits(&c, 7, RF_FENCE_FOLLOWS, ABORT_LIMIT_MS);
	assert_int_equal(t.resets, 1);
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup(f, begin)
	const struct CMUnitTest tests[] = {
		TEST(first_trusted_abort_needs_no_wait),
		TEST(ordinary_takeover_reads_only_after_its_abort),
		TEST(outdated_list_of_keys_admits_no_host),
		TEST(drain_omits_the_wait_but_not_the_abort),
		TEST(revoke_reports_a_recent_failure),
		TEST(host_that_follows_itself_outwaits_its_failed_write),
		TEST(opened_holder_proves_that_skipped_epochs_did_nothing),
		TEST(missing_evidence_costs_the_abort_limit),
		TEST(lun_that_may_be_missing_needs_an_old_holder),
		TEST(untrusted_abort_costs_the_grace_period),
		TEST(lun_without_keys_costs_the_grace_period),
		TEST(unclear_abort_costs_the_abort_limit),
		TEST(missing_abort_costs_the_abort_limit),
		TEST(generic_error_is_no_lack_of_a_tested_abort),
		TEST(second_older_key_costs_the_abort_limit),
		TEST(reappearing_key_restarts_the_wait),
		TEST(pending_abort_blocks_every_epoch),
		TEST(late_answer_of_an_abort_is_a_proof),
		TEST(linux_target_is_not_locked_up),
		TEST(reset_replaces_the_wait_except_with_iscsi),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
