/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the bounds of a service's states, and the messages about them. */
#include "daemon/health/service_view.h"
#include "daemon/lib/status/service_table.h"
#include "daemon/lib/status/terms.h"
#include "support.h"

#define S_NS 1000000000ull
#define EPOCH 7

static struct rf_local_service service;
static struct rf_leader_facts facts;
static bool wants_move;

/* This host took over 1000 s after its boot, and its supervisor has not reacted yet. */
static int take_over(void **state)
{
	(void)state;
	facts = (struct rf_leader_facts){.now_ns = 1000 * S_NS,
					 .since_ns = 1000 * S_NS,
					 .epoch = EPOCH,
					 .is_starting = true,
					 .wanted = RF_WANTED_RUNNING};
	service = (struct rf_local_service){.report = {.name = "db", .state = RF_RUN_STANDBY}};
	return 0;
}

static void report_state(enum rf_run_state state, enum rf_run_problem problem)
{
	service.report.epoch = EPOCH;
	service.report.state = (uint8_t)state;
	service.report.problem = (uint8_t)problem;
	service.report.since_ns = facts.now_ns;
}

/* Lets time pass, in which the supervisor repeats its report unless it is silent. */
static void expect_after(uint64_t seconds, bool is_silent, enum rf_run_state state,
			 enum rf_run_problem problem)
{
	struct rf_service_view v = service.view;

	facts.now_ns += seconds * S_NS;
	if (!is_silent)
		service.reported_ns = facts.now_ns;
	if (!is_silent && service.report.epoch == EPOCH &&
	    service.report.state > RF_RUN_STANDBY)
		service.taken_up_ns = facts.now_ns + 1;
	wants_move = rf_derive_view(&v, &service, &facts);
	assert_int_equal(v.state, state);
	assert_int_equal(v.problem, problem);
	if (v.state)
		service.view = v;
}

static void ignored_takeover_is_bounded(void **state)
{
	(void)state;
	expect_after(30, false, RF_RUN_STARTING, 0);
	assert_false(wants_move || service.view.is_planned);
	expect_after(1, false, RF_RUN_FAILED, RF_PROBLEM_SILENT);
	assert_true(wants_move);
	service.report.flags = RF_REPORT_PINNED;
	expect_after(1, false, RF_RUN_FAILED, RF_PROBLEM_SILENT);
	assert_false(wants_move);
}

static void every_transient_state_is_bounded(void **state)
{
	for (enum rf_run_state s = RF_RUN_STARTING; s < RF_RUN_FAILED; s++) {
		if (s == RF_RUN_RUNNING)
			continue;
		take_over(state);
		report_state(s, 0);
		expect_after(300, false, s == RF_RUN_STOPPED ? RF_RUN_STOPPING : s, 0);
		expect_after(1, false, RF_RUN_FAILED, RF_PROBLEM_TIMEOUT);
		assert_int_equal(wants_move, s < RF_RUN_STOPPING);
	}
}

static void progress_postpones_the_bound(void **state)
{
	(void)state;
	report_state(RF_RUN_STARTING, 0);
	for (int i = 0; i < 100; i++) {
		service.report.deadline_ns = facts.now_ns + 90 * S_NS;
		expect_after(100, false, RF_RUN_STARTING, 0);
	}
	expect_after(1, false, RF_RUN_FAILED, RF_PROBLEM_TIMEOUT);
}

static void restart_of_the_supervisor_changes_nothing(void **state)
{
	(void)state;
	report_state(RF_RUN_RUNNING, 0);
	expect_after(5000, false, RF_RUN_RUNNING, 0);
	expect_after(20, true, RF_RUN_RUNNING, 0);
	service.report = (struct rf_service_report){.state = RF_RUN_STANDBY};
	expect_after(1, false, RF_RUN_UNKNOWN, 0);
	assert_false(wants_move);
	report_state(RF_RUN_RUNNING, 0);
	expect_after(1, false, RF_RUN_RUNNING, 0);
	expect_after(31, true, RF_RUN_FAILED, RF_PROBLEM_SILENT);
	assert_true(wants_move);
}

static void failure_lasts_until_a_run_or_a_request(void **state)
{
	(void)state;
	report_state(RF_RUN_RESTARTING, RF_PROBLEM_EXIT);
	expect_after(0, false, RF_RUN_RESTARTING, RF_PROBLEM_EXIT);
	report_state(RF_RUN_RESTARTING, 0);
	expect_after(1, false, RF_RUN_RESTARTING, RF_PROBLEM_EXIT);
	assert_false(service.view.is_planned);
	service.is_requested = true;
	expect_after(1, false, RF_RUN_RESTARTING, 0);
	assert_true(service.view.is_planned);
}

static void stopped_service_never_moves(void **state)
{
	(void)state;
	report_state(RF_RUN_FAILED, RF_PROBLEM_START);
	service.report.flags = RF_REPORT_WANTS_MOVE;
	facts.wanted = RF_WANTED_STOPPED;
	expect_after(0, false, RF_RUN_FAILED, RF_PROBLEM_STOP);
	assert_false(wants_move);
	facts.record.serial = 1;
	service.is_requested = true;
	expect_after(0, false, RF_RUN_STOPPING, 0);
	assert_false(wants_move);
	expect_after(31, true, RF_RUN_FAILED, RF_PROBLEM_SILENT);
	assert_false(wants_move);
	facts.record.is_unreadable = true;
	report_state(RF_RUN_STOPPED, 0);
	expect_after(0, false, RF_RUN_FAILED, RF_PROBLEM_RECORDS);
	assert_false(wants_move);
}

static void failed_mount_ends_the_wait_for_a_stop(void **state)
{
	(void)state;
	report_state(RF_RUN_FAILED, RF_PROBLEM_START);
	strcpy(service.report.text, "The mount failed.");
	facts.wanted = RF_WANTED_STOPPED;
	facts.record.serial = service.report.serial = 1;
	expect_after(0, false, RF_RUN_FAILED, RF_PROBLEM_STOP);
	assert_non_null(strstr(service.view.text, "The mount failed."));
	assert_false(wants_move);
	facts.wanted = RF_WANTED_UNMOUNTED;
	facts.record.serial = 2;
	service.is_requested = true;
	expect_after(0, false, RF_RUN_STOPPING, 0);
	report_state(RF_RUN_STOPPED, 0);
	expect_after(0, false, RF_RUN_STOPPED, 0);
}

static void stop_during_a_move_is_not_complete(void **state)
{
	for (int is_stopped = 0; is_stopped < 2; is_stopped++) {
		const enum rf_run_state before = is_stopped ? RF_RUN_STOPPED : RF_RUN_RUNNING;

		take_over(state);
		facts.wanted = is_stopped ? RF_WANTED_STOPPED : RF_WANTED_RUNNING;
		report_state(before, 0);
		expect_after(0, false, before, 0);
		facts.is_stopping = true;
		expect_after(0, false, is_stopped ? before : RF_RUN_STOPPING, 0);
		facts.wanted++;
		expect_after(0, false, RF_RUN_STOPPING, 0);
		expect_after(1, false, RF_RUN_STOPPING, 0);
	}
}

static void long_detail_leaves_room_for_the_remedy(void **state)
{
	const struct rf_service_subject subject = {"HOST", "vol0", "a"};
	char detail[RF_SUPERVISE_TEXT_BYTES] = "", text[121];

	(void)state;
	while (strlen(detail) < sizeof(detail) - 2)
		strcat(detail, "\xc3\xa4");
	for (size_t bytes = 120; bytes <= sizeof(text); bytes++) {
		rf_describe_problem(text, bytes, &subject, RF_PROBLEM_EXIT, detail);
		assert_non_null(strstr(
			text,
			"\xc3\xa4... Correct the cause, then run `ringfence start HOST`."));
	}
}

static void terms_replace_whole_values_of_one_key(void **state)
{
	(void)state;
	assert_string_equal(rf_term("excluded_by", "closed,aborted"), "closed,storage");
	assert_string_equal(rf_term("role", "follower"), "standby");
	assert_string_equal(rf_term("host", "follower"), "follower");
	assert_string_equal(rf_term("role", "follow"), "follow");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(ignored_takeover_is_bounded, take_over),
		cmocka_unit_test(every_transient_state_is_bounded),
		cmocka_unit_test_setup(progress_postpones_the_bound, take_over),
		cmocka_unit_test_setup(restart_of_the_supervisor_changes_nothing, take_over),
		cmocka_unit_test_setup(failure_lasts_until_a_run_or_a_request, take_over),
		cmocka_unit_test_setup(stopped_service_never_moves, take_over),
		cmocka_unit_test_setup(failed_mount_ends_the_wait_for_a_stop, take_over),
		cmocka_unit_test(stop_during_a_move_is_not_complete),
		cmocka_unit_test(long_detail_leaves_room_for_the_remedy),
		cmocka_unit_test(terms_replace_whole_values_of_one_key),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
