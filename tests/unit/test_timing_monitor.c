/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests that the timing monitor distinguishes a single stall from a disk that is too slow. */
#include "daemon/control/server.h"
#include "daemon/node/daemon.h"
#include "daemon/storage/timing_monitor.h"
#include "support.h"

void rf_control_broadcast_event(struct rf_control *control, struct rf_ctl_event *event)
{
	(void)control;
	(void)event;
}

/*
 * Run one check for each character, and return true if the fault is then active. The latency is
 * 15 s for 'S' and 1 ms for '.'. For '_', no operation completes.
 */
static bool has_fault_after(const char *periods)
{
	static struct daemon daemon_state;
	static struct area_state area = {.daemon = &daemon_state};
	static struct rf_timing_monitor monitor;

	monitor = (struct rf_timing_monitor){0};
	area.timing = &monitor;
	area.timings_too_short = false;
	area.area.super.timing =
		(struct rf_timing){100, 500, 20000, 2000, 5000, 20000, 8000, 30000, 10000};
	for (; *periods; periods++) {
		if (*periods != '_')
			rf_timing_monitor_add_latency(&area,
						      (*periods == 'S' ? 15000 : 1) * RF_MS_NS);
		rf_timing_monitor_check(&area);
	}
	return area.timings_too_short;
}

static void single_stalls_are_no_fault(void **state)
{
	(void)state;
	assert_false(has_fault_after("..__S"));
	assert_false(has_fault_after("__S......__S"));
}

static void slow_disk_is_a_fault_until_it_recovers(void **state)
{
	(void)state;
	assert_true(has_fault_after("__S__S__"));
	assert_true(has_fault_after("S...S."));
	assert_false(has_fault_after("S...S.."));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(single_stalls_are_no_fault),
		cmocka_unit_test(slow_disk_is_a_fault_until_it_recovers),
	};

	cmocka_set_message_output(CM_OUTPUT_TAP);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
