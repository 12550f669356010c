/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests a standby's check that the array rejects it. This file replaces the device and the
 * worker. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "fence/fencer/reservation/inspection.h"
#include "fence/fencer/reservation/write_commands.h"
#include "fence/fencer/worker.h"
#include "pr_target.h"

#define HOUR_S 3600u

struct rf_worker {
	void (*work)(void *ctx);
	void *ctx;
};

static struct host leader, standby;
static struct rf_pr_inspection inspection;
static struct rf_worker worker;
static enum rf_pr_status answer; /* The array's answer to the empty write. */
static uint64_t worker_done_ms;  /* A round lasts until this time. */
static unsigned writes;
static bool is_first_lun;
static char revision[RF_ARRAY_REVISION_BYTES];

struct rf_worker *rf_worker_create(void (*work)(void *ctx), void (*end)(void *ctx), void *ctx)
{
	(void)end;
	worker = (struct rf_worker){work, ctx};
	return &worker;
}

void rf_worker_start(struct rf_worker *w)
{
	w->work(w->ctx);
}

bool rf_worker_is_idle(struct rf_worker *w)
{
	(void)w;
	return !inspection.rounds || t.now_ms >= worker_done_ms;
}

void rf_worker_destroy(struct rf_worker *w)
{
	free(w->ctx);
}

const struct rf_pr_blockdev *rf_pr_dev_get_blockdev(const struct rf_pr_dev *dev, uint64_t path)
{
	static struct rf_pr_blockdev disk = {.name = "sda"};

	(void)dev;
	disk.is_offline = t.condition[path & 0xff].is_offline;
	return &disk;
}

void rf_pr_dev_set_revision(struct rf_pr_dev *dev, const char *text)
{
	(void)dev;
	strcpy(revision, text);
}

enum rf_pr_status rf_pr_inspect_path(const struct rf_pr_blockdev *path, bool sends_write,
				     char text[RF_ARRAY_REVISION_BYTES])
{
	assert_false(path->is_offline);
	strcpy(text, "9.1");
	writes += sends_write;
	return sends_write ? answer : RF_PR_OK;
}

/* Runs the periodic check of a host, and returns the number of empty writes. */
static unsigned run_seconds(struct host *h, unsigned seconds)
{
	for (writes = 0; seconds--; t.now_ms += 1000) {
		check_reservation(h);
		rf_pr_inspect(&inspection, &h->pr, is_first_lun);
	}
	return writes;
}

static bool is_unconfirmed(void)
{
	return inspection.unanswered >= RF_PR_UNANSWERED_MAX;
}

static int begin(void **state)
{
	(void)state;
	sim_begin();
	host_start(&leader, 1, 0, 2);
	host_start(&standby, 2, 4, 2);
	answer = RF_PR_CONFLICT;
	is_first_lun = true;
	*revision = 0;
	worker_done_ms = 0;
	return take_reservation(&leader, 5) != RF_FENCE_OK;
}

static int end(void **state)
{
	(void)state;
	rf_pr_inspection_free(&inspection);
	inspection = (struct rf_pr_inspection){0};
	return 0;
}

static void shared_identity_is_found_and_cleared(void **state)
{
	(void)state;
	assert_int_equal(run_seconds(&standby, 10), 2);
	assert_string_equal(inspection.unfenced_path, "");
	answer = RF_PR_OK;
	run_seconds(&standby, 300);
	assert_string_equal(inspection.unfenced_path, "sda");
	answer = RF_PR_CONFLICT;
	run_seconds(&standby, 10);
	assert_string_equal(inspection.unfenced_path, "");
}

static void first_round_has_its_result_at_once(void **state)
{
	(void)state;
	t.array.test.answer[RF_ARRAY_EMPTY_WRITE] = RF_ARRAY_REJECTED;
	answer = RF_PR_OK;
	run_seconds(&standby, 1);
	assert_string_equal(inspection.unfenced_path, "sda");
	assert_false(is_unconfirmed());
}

static void fence_is_unconfirmed_until_the_first_answer(void **state)
{
	(void)state;
	t.array.test.answer[RF_ARRAY_EMPTY_WRITE] = RF_ARRAY_REJECTED;
	answer = RF_PR_AMBIGUOUS;
	worker_done_ms = t.now_ms + 10000;
	for (unsigned s = 0; s < 20; s++) {
		run_seconds(&standby, 1);
		assert_true(is_unconfirmed());
	}
	answer = RF_PR_CONFLICT;
	run_seconds(&standby, 60);
	assert_false(is_unconfirmed());
}

static void new_registration_is_checked_at_once(void **state)
{
	(void)state;
	run_seconds(&standby, 10);
	t.key[4] = t.key[0];
	answer = RF_PR_OK;
	run_seconds(&standby, 10);
	assert_string_equal(inspection.unfenced_path, "sda");
}

static void rate_is_low_until_a_path_changes(void **state)
{
	(void)state;
	run_seconds(&standby, 10);
	assert_int_equal(run_seconds(&standby, HOUR_S), 12);
	t.condition[4].is_offline = true;
	assert_int_equal(run_seconds(&standby, 10), 1);
	t.condition[4].is_offline = false;
	assert_int_equal(run_seconds(&standby, 10), 2);
}

static void temporary_error_changes_nothing(void **state)
{
	(void)state;
	t.array.test.answer[RF_ARRAY_EMPTY_WRITE] = RF_ARRAY_REJECTED;
	answer = RF_PR_AMBIGUOUS;
	assert_true(run_seconds(&standby, HOUR_S));
	assert_string_equal(inspection.unfenced_path, "");
	answer = RF_PR_OK;
	run_seconds(&standby, 310);
	answer = RF_PR_AMBIGUOUS;
	assert_true(run_seconds(&standby, 60));
	assert_string_equal(inspection.unfenced_path, "sda");
}

static void further_lun_is_checked_hourly(void **state)
{
	(void)state;
	is_first_lun = false;
	run_seconds(&standby, 10);
	assert_int_equal(run_seconds(&standby, 2 * HOUR_S), 2);
}

static void lasting_error_leaves_the_fence_unconfirmed(void **state)
{
	(void)state;
	answer = RF_PR_UNSUPPORTED;
	run_seconds(&standby, HOUR_S);
	assert_false(is_unconfirmed());
	answer = RF_PR_CONFLICT;
	run_seconds(&standby, 310);
	answer = RF_PR_AMBIGUOUS;
	run_seconds(&standby, 530);
	assert_false(is_unconfirmed());
	run_seconds(&standby, 330);
	assert_true(is_unconfirmed());
	answer = RF_PR_CONFLICT;
	run_seconds(&standby, 70);
	assert_false(is_unconfirmed());
}

static void array_may_accept_every_empty_write(void **state)
{
	(void)state;
	answer = RF_PR_OK;
	assert_true(run_seconds(&standby, HOUR_S));
	assert_string_equal(inspection.unfenced_path, "");
}

static void lost_reservation_is_no_evidence(void **state)
{
	(void)state;
	t.array.test.answer[RF_ARRAY_EMPTY_WRITE] = RF_ARRAY_REJECTED;
	answer = RF_PR_OK;
	worker_done_ms = t.now_ms + 3000;
	assert_int_equal(run_seconds(&standby, 1), 2);
	t.generation++; /* The leader has lost its key and has registered again. */
	answer = RF_PR_CONFLICT;
	for (unsigned s = 0; s < 10; s++) {
		run_seconds(&standby, 1);
		assert_string_equal(inspection.unfenced_path, "");
	}
}

static void leader_only_reads_the_revision(void **state)
{
	(void)state;
	assert_int_equal(run_seconds(&leader, HOUR_S), 0);
	assert_string_equal(revision, "9.1");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(shared_identity_is_found_and_cleared, begin,
						end),
		cmocka_unit_test_setup_teardown(new_registration_is_checked_at_once, begin,
						end),
		cmocka_unit_test_setup_teardown(first_round_has_its_result_at_once, begin, end),
		cmocka_unit_test_setup_teardown(fence_is_unconfirmed_until_the_first_answer,
						begin, end),
		cmocka_unit_test_setup_teardown(rate_is_low_until_a_path_changes, begin, end),
		cmocka_unit_test_setup_teardown(temporary_error_changes_nothing, begin, end),
		cmocka_unit_test_setup_teardown(further_lun_is_checked_hourly, begin, end),
		cmocka_unit_test_setup_teardown(lasting_error_leaves_the_fence_unconfirmed,
						begin, end),
		cmocka_unit_test_setup_teardown(array_may_accept_every_empty_write, begin, end),
		cmocka_unit_test_setup_teardown(lost_reservation_is_no_evidence, begin, end),
		cmocka_unit_test_setup_teardown(leader_only_reads_the_revision, begin, end),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
