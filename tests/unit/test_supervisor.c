/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs the machine of the supervisor against a model of a host, whose steps and unit complete
 * at once unless a test blocks them.
 */
#include <string.h>

#include "daemon/supervisor/logic/machine.h"
#include "daemon/supervisor/logic/unit.h"
#include "support.h"

#define TICK_MS 10

static struct host {
	struct machine m;
	struct machine_input in;
	struct rf_service service;
	struct rf_service_orders orders;
	struct part devices;
	/* These members describe how the host behaves. */
	enum rf_step_result mount_result, unmount_result;
	enum rf_check_result check_result;
	bool does_start_fail, does_start_hang, does_stop_hang, does_mount_hang, makes_progress;
	bool does_address_fail, has_user, is_cleaning_up;
	/* These members record what has happened. */
	enum unit_activity unit;
	unsigned starts, stops, kills, mounts, job_starts;
} h;

static void report_unit_failure(enum rf_run_problem problem)
{
	h.unit = UNIT_FAILED;
	machine_on_failure(&h.m, &(struct failure){.problem = problem,
						   .restart_level = RF_LEVEL_SERVICE,
						   .text = "app has failed."});
}

static void run_unit_actions(const struct machine_actions *a)
{
	if (a->starts_units && h.unit <= UNIT_FAILED) {
		assert_true(h.m.is_ready);
		h.starts++;
		h.unit = h.does_start_hang ? UNIT_ACTIVATING : UNIT_ACTIVE;
		if (h.does_start_fail)
			report_unit_failure(RF_PROBLEM_START);
	}
	if (a->stops_units) {
		assert_false(h.m.is_ready);
		h.stops += h.unit != UNIT_DEACTIVATING;
		h.unit = h.does_stop_hang ? UNIT_DEACTIVATING : UNIT_INACTIVE;
	}
	h.kills += a->kills_units;
	h.job_starts += a->starts_jobs;
}

static void run_part_actions(const struct machine_actions *a)
{
	const enum rf_step_result result =
		a->filesystems == PART_START ? h.mount_result : h.unmount_result;

	if (a->filesystems == PART_STOP && h.in.leadership != LEAD_RELEASING)
		assert_true(h.unit <= UNIT_FAILED);
	h.mounts += a->filesystems == PART_START;
	if (a->filesystems && !h.does_mount_hang &&
	    part_finish(&h.m.filesystems, result, "mount text", h.in.now_ms))
		machine_on_failure(
			&h.m,
			&(struct failure){.problem = RF_PROBLEM_START,
					  .restart_level = RF_LEVEL_SERVICE,
					  .is_step = true,
					  .is_hopeless = result == RF_STEP_FAILED_EVERYWHERE});
	if (a->addresses &&
	    part_finish(&h.m.addresses, h.does_address_fail ? RF_STEP_FAILED : RF_STEP_OK, "",
			h.in.now_ms)) {
		h.m.addresses.is_outdated = true;
		machine_on_failure(&h.m, &(struct failure){.problem = RF_PROBLEM_LOST,
							   .restart_level = RF_LEVEL_SERVICE,
							   .is_step = true});
	}
	if (!h.m.is_frozen && h.m.level)
		h.devices.state = PART_UP;
	else if (!h.m.is_frozen && !machine_has_parts(&h.m))
		h.devices.state = PART_DOWN;
}

static void run_for(long long ms)
{
	for (const long long end_ms = h.in.now_ms + ms; h.in.now_ms < end_ms;) {
		struct machine_actions a;

		h.in.now_ms += TICK_MS;
		h.in.units = (struct unit_summary){.is_known = true,
						   .are_active = h.unit == UNIT_ACTIVE,
						   .has_stopped = h.unit <= UNIT_FAILED,
						   .is_stopping = h.unit == UNIT_DEACTIVATING,
						   .has_running = h.unit > UNIT_FAILED,
						   .is_cleaning_up = h.is_cleaning_up,
						   .has_user = h.has_user,
						   .name = "app",
						   .running = "app"};
		if (h.makes_progress)
			machine_on_progress(&h.m, h.in.now_ms);
		machine_step(&h.m, &h.in, &a);
		run_unit_actions(&a);
		run_part_actions(&a);
		if (a.starts_check) {
			assert_int_equal(h.unit, UNIT_ACTIVE);
			machine_on_check(&h.m, &h.service, h.check_result, "check text",
					 h.in.now_ms);
		}
	}
}

static void take_over(void)
{
	h.in.leadership = LEAD_ACTIVE;
	h.orders.epoch = ++h.in.epoch;
	run_for(100);
}

static void request(enum rf_wanted wanted, bool is_restart)
{
	h.orders.wanted = wanted;
	h.orders.serial++;
	if (is_restart)
		h.orders.restart_serial = h.orders.serial;
	run_for(100);
}

#define assert_state(expected_state, expected_problem, expected_move)         \
	do {                                                                  \
		assert_int_equal(h.m.state, RF_RUN_##expected_state);         \
		assert_int_equal(h.m.problem, RF_PROBLEM_##expected_problem); \
		assert_int_equal(h.m.wants_move, expected_move);              \
	} while (0)

static int begin_as_standby(void **state)
{
	(void)state;
	memset(&h, 0, sizeof(h));
	h.service = (struct rf_service){.check_interval_ms = 2000,
					.check_failures = 3,
					.start_timeout_ms = 90000,
					.restarts = 2,
					.failover = RF_SERVICE_FAILOVER_UNIT};
	h.orders.wanted = RF_WANTED_RUNNING;
	h.in = (struct machine_input){.now_ms = 1000,
				      .service = &h.service,
				      .leadership = LEAD_NONE,
				      .orders = &h.orders,
				      .has_check = true,
				      .devices = &h.devices};
	h.unit = UNIT_INACTIVE;
	machine_init(&h.m);
	run_for(100);
	assert_state(STANDBY, NONE, false);
	return 0;
}

static int begin_as_leader(void **state)
{
	begin_as_standby(state);
	take_over();
	assert_state(RUNNING, NONE, false);
	assert_int_equal(h.job_starts, 1);
	h.starts = h.mounts = 0;
	return 0;
}

static void nothing_starts_before_the_wanted_state_is_known(void **state)
{
	(void)state;
	h.orders.wanted = RF_WANTED_UNKNOWN;
	take_over();
	assert_int_equal(h.mounts + h.starts, 0);
	h.orders.wanted = RF_WANTED_STOPPED;
	run_for(100);
	assert_state(STOPPED, NONE, false);
	assert_int_equal(h.mounts, 1);
	assert_int_equal(h.starts, 0);
	assert_int_equal(h.m.addresses.state, PART_DOWN);
}

static void a_unit_that_runs_on_local_files_stops_before_the_mount(void **state)
{
	(void)state;
	h.unit = UNIT_ACTIVE;
	h.does_stop_hang = true;
	take_over();
	assert_int_equal(h.stops, 1);
	assert_int_equal(h.mounts, 0);
}

static void the_first_failed_start_after_a_move_asks_to_move_back(void **state)
{
	(void)state;
	h.does_start_fail = true;
	take_over();
	assert_state(FAILED, START, true);
	assert_int_equal(h.starts, 1);
	assert_int_equal(h.job_starts, 0);
	/* Without another host, the attempts continue, at growing intervals. */
	run_for(10 * RETRY_MAX_MS);
	assert_in_range(h.starts, 10, 20);
	h.does_start_fail = false;
	run_for(RETRY_MAX_MS + STABLE_MS + 100);
	assert_state(RUNNING, NONE, false);
}

static void a_failed_step_is_retried_before_a_move(void **state)
{
	(void)state;
	h.mount_result = RF_STEP_FAILED;
	take_over();
	assert_state(STARTING, START, false);
	run_for(2000);
	assert_state(FAILED, START, true);
	assert_int_equal(h.mounts, 3);
	assert_int_equal(h.starts, 0);
}

static void a_fault_of_the_volume_moves_nothing(void **state)
{
	(void)state;
	h.mount_result = RF_STEP_FAILED_EVERYWHERE;
	take_over();
	assert_state(FAILED, START, false);
}

static void a_blocked_step_becomes_a_failure(void **state)
{
	(void)state;
	h.does_mount_hang = true;
	take_over();
	assert_in_range(h.m.deadline_ms, h.in.now_ms, h.in.now_ms + h.service.start_timeout_ms);
	run_for(h.service.start_timeout_ms);
	assert_state(FAILED, TIMEOUT, true);
}

static void a_recovery_that_makes_progress_is_never_killed(void **state)
{
	(void)state;
	h.does_start_hang = h.makes_progress = true;
	take_over();
	run_for(2 * h.service.start_timeout_ms);
	assert_state(STARTING, NONE, false);
	run_for(SLOW_START_FACTOR * h.service.start_timeout_ms);
	assert_state(FAILED, TIMEOUT, false);
	assert_int_equal(h.stops + h.kills, 0);
	h.makes_progress = false;
	run_for(h.service.start_timeout_ms + 100);
	assert_state(FAILED, TIMEOUT, true);
	assert_int_equal(h.stops, 1);
}

static void a_hold_provides_only_what_is_requested(void **state)
{
	(void)state;
	h.in.is_held = true;
	h.unit = UNIT_ACTIVE;
	take_over();
	assert_int_equal(h.devices.state, PART_DOWN);
	machine_override(&h.m, RF_LEVEL_DEVICES);
	run_for(100);
	assert_int_equal(h.devices.state, PART_UP);
	assert_int_equal(h.mounts + h.stops, 0);
	h.unit = UNIT_INACTIVE;
	h.in.is_held = false;
	run_for(100);
	assert_state(RUNNING, NONE, false);
}

static void the_parts_of_an_earlier_leadership_are_never_used(void **state)
{
	(void)state;
	h.unmount_result = RF_STEP_BUSY;
	h.in.has_old_devices = true;
	take_over();
	assert_false(h.m.is_ready);
	run_for(LEFTOVERS_MS);
	assert_state(FAILED, STOP, true);
	assert_non_null(strstr(h.m.text, "mount text"));
	assert_int_equal(h.starts, 0);
}

static void exits_are_restarted_locally_and_then_moved(void **state)
{
	(void)state;
	for (unsigned i = 1; i <= 2; i++) {
		report_unit_failure(RF_PROBLEM_EXIT);
		run_for(TICK_MS);
		assert_state(RESTARTING, EXIT, false);
		run_for(60000);
		assert_state(RUNNING, NONE, false);
		assert_int_equal(h.m.restarts, i);
	}
	report_unit_failure(RF_PROBLEM_EXIT);
	run_for(TICK_MS);
	assert_state(FAILED, EXIT, true);
	assert_int_equal(h.mounts, 0);
}

static void rare_exits_never_move_the_service(void **state)
{
	(void)state;
	for (unsigned i = 0; i < 5; i++) {
		report_unit_failure(RF_PROBLEM_EXIT);
		run_for(TICK_MS);
		assert_false(h.m.wants_move);
		run_for(FORGET_FAILURES_MS + 1000);
	}
}

static void a_restart_by_systemd_does_not_withdraw_the_request_to_move(void **state)
{
	(void)state;
	for (unsigned i = 0; i < 3; i++) {
		report_unit_failure(RF_PROBLEM_EXIT);
		h.unit = UNIT_ACTIVE;
		run_for(1000);
	}
	assert_state(FAILED, EXIT, true);
}

static void a_full_filesystem_or_the_key_failover_prevents_a_move(void **state)
{
	(void)state;
	h.service.restarts = 0;
	h.m.is_full = true;
	report_unit_failure(RF_PROBLEM_EXIT);
	run_for(TICK_MS);
	assert_state(FAILED, EXIT, false);
	h.m.is_full = false;
	h.service.failover = 0;
	run_for(TICK_MS);
	assert_state(FAILED, EXIT, false);
}

static void a_hung_service_is_killed_and_an_unkillable_one_moves(void **state)
{
	(void)state;
	h.check_result = RF_CHECK_FAILED;
	h.does_stop_hang = true;
	run_for(5000);
	assert_state(RUNNING, NONE, false);
	run_for(2000);
	assert_state(RESTARTING, CHECK, false);
	assert_int_equal(h.kills, 0);
	run_for(KILL_HUNG_MS);
	assert_true(h.kills);
	run_for(KILLED_WAIT_MS);
	assert_state(FAILED, STOP, true);
}

static void the_cleanup_after_a_kill_gets_its_own_time_once(void **state)
{
	(void)state;
	h.check_result = RF_CHECK_FAILED;
	h.does_stop_hang = true;
	while (!h.kills)
		run_for(TICK_MS);
	h.is_cleaning_up = true;
	run_for(KILL_HUNG_MS - TICK_MS);
	assert_int_equal(h.kills, 1);
	assert_state(RESTARTING, CHECK, false);
	run_for(KILLED_WAIT_MS + 1000);
	assert_true(h.kills > 1);
	assert_state(FAILED, STOP, true);
}

static void the_wait_for_a_bound_unit_becomes_a_failure(void **state)
{
	(void)state;
	h.has_user = true;
	machine_on_storage(&h.m, RF_LEVEL_DEVICES, "read-only");
	run_for(PART_STOP_MS - 1000);
	assert_state(RESTARTING, LOST, false);
	run_for(2000);
	assert_state(FAILED, STOP, true);
	h.has_user = false;
	run_for(1000);
	assert_state(RUNNING, NONE, false);
}

static void the_failed_mount_of_a_stopped_service_is_a_lasting_failure(void **state)
{
	(void)state;
	h.orders.wanted = RF_WANTED_STOPPED;
	h.mount_result = RF_STEP_FAILED;
	take_over();
	run_for(5000);
	h.unmount_result = RF_STEP_BUSY;
	for (int i = 0; i < 2000; i++) {
		run_for(TICK_MS);
		assert_state(FAILED, START, false);
	}
	h.mount_result = h.unmount_result = RF_STEP_OK;
	run_for(RETRY_MAX_MS);
	assert_state(STOPPED, NONE, false);
}

static void a_check_that_cannot_run_restarts_nothing(void **state)
{
	(void)state;
	h.check_result = RF_CHECK_UNKNOWN;
	run_for(600000);
	assert_state(RUNNING, NONE, false);
	assert_string_equal(h.m.text, "check text");
	assert_int_equal(h.stops, 0);
}

static void a_unit_that_was_stopped_by_hand_stays_stopped(void **state)
{
	(void)state;
	h.unit = UNIT_INACTIVE;
	run_for(1000);
	machine_on_storage(&h.m, RF_LEVEL_DEVICES, "unmounted");
	run_for(3600000);
	assert_state(FAILED, HALTED, false);
	assert_int_equal(h.starts + h.mounts, 0);
	assert_false(h.m.is_ready);
	request(RF_WANTED_RUNNING, false);
	run_for(1000);
	assert_state(RUNNING, NONE, false);
	assert_int_equal(h.mounts, 1);
}

static void new_devices_do_not_start_a_unit_that_was_stopped_by_hand(void **state)
{
	(void)state;
	h.unit = UNIT_INACTIVE;
	run_for(1000);
	machine_recycle(&h.m, RF_LEVEL_NONE);
	run_for(60000);
	assert_state(FAILED, HALTED, false);
	assert_int_equal(h.mounts, 1);
	assert_int_equal(h.starts, 0);
}

static void a_unit_that_a_package_has_stopped_starts_afterwards(void **state)
{
	(void)state;
	h.unit = UNIT_INACTIVE;
	h.m.is_package_stop = h.in.is_package_busy = true;
	run_for(2 * h.service.start_timeout_ms);
	assert_state(RESTARTING, PACKAGE, false);
	run_for(SLOW_START_FACTOR * h.service.start_timeout_ms);
	assert_state(FAILED, PACKAGE, false);
	assert_int_equal(h.starts, 0);
	h.in.is_package_busy = false;
	run_for(100);
	assert_state(RUNNING, NONE, false);
}

static void an_address_that_cannot_be_added_again_is_a_lasting_failure(void **state)
{
	(void)state;
	h.in.has_check = false;
	h.does_address_fail = h.m.addresses.is_outdated = true;
	run_for(5000);
	for (unsigned i = 0; i < 10000; i++) {
		run_for(TICK_MS);
		assert_state(FAILED, LOST, true);
	}
	h.does_address_fail = false;
	run_for(RETRY_MAX_MS + STABLE_MS + 100);
	assert_state(RUNNING, NONE, false);
	assert_int_equal(h.stops, 0);
}

static void lost_storage_is_mounted_again_after_the_units_have_stopped(void **state)
{
	(void)state;
	machine_on_storage(&h.m, RF_LEVEL_DEVICES, "shut down");
	run_for(1000);
	assert_state(RUNNING, NONE, false);
	assert_int_equal(h.stops, 1);
	assert_int_equal(h.mounts, 1);
	assert_int_equal(h.m.restarts, 1);
}

static void maintenance_mode_suspends_restarts_and_moves(void **state)
{
	(void)state;
	h.orders.flags = RF_ORDER_MAINTENANCE;
	h.check_result = RF_CHECK_FAILED;
	run_for(600000);
	assert_state(FAILED, CHECK, false);
	report_unit_failure(RF_PROBLEM_EXIT);
	run_for(600000);
	assert_int_equal(h.starts + h.stops, 0);
	h.orders.flags = 0;
	h.check_result = RF_CHECK_PASSED;
	run_for(2000);
	assert_state(RUNNING, NONE, false);
}

static void each_request_is_carried_out_once(void **state)
{
	(void)state;
	request(RF_WANTED_RUNNING, true);
	run_for(10000);
	h.orders.serial = h.orders.restart_serial = 0; /* The daemon has restarted. */
	run_for(10000);
	assert_int_equal(h.stops, 1);
	assert_int_equal(h.starts, 1);
	h.orders.serial = 5;
	request(RF_WANTED_STOPPED, false);
	assert_state(STOPPED, NONE, false);
	assert_int_equal(h.m.filesystems.state, PART_UP);
	assert_int_equal(h.m.addresses.state, PART_DOWN);
	request(RF_WANTED_UNMOUNTED, false);
	assert_int_equal(h.m.filesystems.state, PART_DOWN);
	assert_int_equal(h.m.serial, 7);
}

static void an_orderly_stop_keeps_the_parts_until_the_release(void **state)
{
	(void)state;
	h.in.leadership = LEAD_STOPPING;
	run_for(TICK_MS);
	assert_false(h.m.is_ready);
	report_unit_failure(RF_PROBLEM_EXIT);
	run_for(3600000);
	assert_state(STOPPING, NONE, false);
	assert_true(part_is_current(&h.m.filesystems) && part_is_current(&h.m.addresses));
	assert_int_equal(h.starts + h.stops, 0);
	h.in.leadership = LEAD_RELEASING;
	run_for(TICK_MS);
	assert_false(machine_has_parts(&h.m));
}

static void a_lost_leadership_removes_the_address_before_the_units_stop(void **state)
{
	(void)state;
	h.does_stop_hang = true;
	h.in.leadership = LEAD_NONE;
	run_for(TICK_MS);
	assert_int_equal(h.m.addresses.state, PART_DOWN);
	assert_int_equal(h.m.filesystems.state, PART_UP);
	run_for(KILL_FENCED_MS);
	assert_true(h.kills);
	h.unit = UNIT_FAILED;
	run_for(100);
	assert_state(STANDBY, NONE, false);
}

static void a_silent_daemon_changes_nothing(void **state)
{
	(void)state;
	h.in.leadership = LEAD_UNKNOWN;
	run_for(60000);
	assert_true(h.m.is_ready);
	assert_int_equal(h.stops, 0);
}

static void an_exit_while_the_daemon_is_silent_is_no_stop_by_hand(void **state)
{
	(void)state;
	h.in.leadership = LEAD_UNKNOWN;
	report_unit_failure(RF_PROBLEM_EXIT);
	run_for(1000);
	h.in.leadership = LEAD_ACTIVE;
	run_for(1000);
	assert_state(RUNNING, NONE, false);
	assert_int_equal(h.m.restarts, 1);
}

static void the_restart_of_a_hung_service_outlasts_a_silent_daemon(void **state)
{
	(void)state;
	h.check_result = RF_CHECK_FAILED;
	h.does_stop_hang = true;
	run_for(7000);
	assert_state(RESTARTING, CHECK, false);
	h.in.leadership = LEAD_UNKNOWN;
	run_for(1000);
	h.in.leadership = LEAD_ACTIVE;
	run_for(KILL_HUNG_MS);
	assert_true(h.kills);
}

static void a_service_of_another_release_never_counts_as_starting(void **state)
{
	(void)state;
	machine_init(&h.m);
	part_adopt(&h.m.filesystems, RF_PART_WORKING);
	part_adopt(&h.m.addresses, RF_PART_WORKING);
	h.m.is_ready = true;
	h.orders.wanted = RF_WANTED_UNKNOWN;
	for (unsigned i = 0; i < 100 && h.m.state != RF_RUN_RUNNING; i++) {
		assert_int_equal(h.m.state, RF_RUN_UNKNOWN);
		run_for(TICK_MS);
		h.orders.wanted = RF_WANTED_RUNNING;
	}
	assert_state(RUNNING, NONE, false);
	assert_int_equal(h.starts + h.stops + h.mounts, 0);
}

static enum unit_event leave_active_state(uint32_t job, const char *result)
{
	struct unit_state u = {.now.activity = UNIT_ACTIVE};
	struct unit_properties next = {.activity = UNIT_DEACTIVATING, .job = job};

	strcpy(next.result, result);
	return unit_on_properties(&u, &next);
}

static void only_a_job_makes_an_exit_a_requested_stop(void **state)
{
	(void)state;
	assert_int_equal(leave_active_state(7, "success"), UNIT_STOP_REQUESTED);
	assert_int_equal(leave_active_state(0, "success"), UNIT_EXITED);
	/* The program has crashed during a reload. */
	assert_int_equal(leave_active_state(7, "core-dump"), UNIT_EXITED);
}

static void the_result_of_a_job_shows_a_failed_start(void **state)
{
	struct unit_state u = {
		.now.activity = UNIT_INACTIVE, .own_job = 7, .is_own_start = true};

	(void)state;
	assert_int_equal(unit_on_job_end(&u, 6, "canceled"), UNIT_NO_EVENT);
	assert_int_equal(unit_on_job_end(&u, 5, "failed"), UNIT_START_FAILED);
	assert_int_equal(unit_on_job_end(&u, 7, "done"), UNIT_SKIPPED);
	assert_true(unit_is_down(&u));
	u.own_job = 8;
	u.now.is_condition_met = true;
	assert_int_equal(unit_on_job_end(&u, 8, "done"), UNIT_NO_EVENT);
	assert_true(u.has_completed);
	u.now.activity = UNIT_ACTIVE;
	assert_int_equal(unit_on_job_end(&u, 9, "failed"), UNIT_NO_EVENT);
}

#define ON_STANDBY(test) cmocka_unit_test_setup(test, begin_as_standby)
#define ON_LEADER(test) cmocka_unit_test_setup(test, begin_as_leader)

int main(void)
{
	const struct CMUnitTest tests[] = {
		ON_STANDBY(nothing_starts_before_the_wanted_state_is_known),
		ON_STANDBY(a_unit_that_runs_on_local_files_stops_before_the_mount),
		ON_STANDBY(the_first_failed_start_after_a_move_asks_to_move_back),
		ON_STANDBY(a_failed_step_is_retried_before_a_move),
		ON_STANDBY(a_fault_of_the_volume_moves_nothing),
		ON_STANDBY(the_failed_mount_of_a_stopped_service_is_a_lasting_failure),
		ON_STANDBY(a_blocked_step_becomes_a_failure),
		ON_STANDBY(a_recovery_that_makes_progress_is_never_killed),
		ON_STANDBY(a_hold_provides_only_what_is_requested),
		ON_LEADER(the_parts_of_an_earlier_leadership_are_never_used),
		ON_LEADER(exits_are_restarted_locally_and_then_moved),
		ON_LEADER(rare_exits_never_move_the_service),
		ON_LEADER(a_restart_by_systemd_does_not_withdraw_the_request_to_move),
		ON_LEADER(a_full_filesystem_or_the_key_failover_prevents_a_move),
		ON_LEADER(a_hung_service_is_killed_and_an_unkillable_one_moves),
		ON_LEADER(the_cleanup_after_a_kill_gets_its_own_time_once),
		ON_LEADER(the_wait_for_a_bound_unit_becomes_a_failure),
		ON_LEADER(a_check_that_cannot_run_restarts_nothing),
		ON_LEADER(a_unit_that_was_stopped_by_hand_stays_stopped),
		ON_LEADER(new_devices_do_not_start_a_unit_that_was_stopped_by_hand),
		ON_LEADER(a_unit_that_a_package_has_stopped_starts_afterwards),
		ON_LEADER(an_address_that_cannot_be_added_again_is_a_lasting_failure),
		ON_LEADER(lost_storage_is_mounted_again_after_the_units_have_stopped),
		ON_LEADER(maintenance_mode_suspends_restarts_and_moves),
		ON_LEADER(each_request_is_carried_out_once),
		ON_LEADER(an_orderly_stop_keeps_the_parts_until_the_release),
		ON_LEADER(a_lost_leadership_removes_the_address_before_the_units_stop),
		ON_LEADER(a_silent_daemon_changes_nothing),
		ON_LEADER(an_exit_while_the_daemon_is_silent_is_no_stop_by_hand),
		ON_LEADER(the_restart_of_a_hung_service_outlasts_a_silent_daemon),
		ON_LEADER(a_service_of_another_release_never_counts_as_starting),
		cmocka_unit_test(only_a_job_makes_an_exit_a_requested_stop),
		cmocka_unit_test(the_result_of_a_job_shows_a_failed_start),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
