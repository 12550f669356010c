/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests which events daemon/metrics/counters.c counts as a new leader. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "daemon/metrics/counters.h"

static void a_handover_is_one_more_leader(void **state)
{
	static const struct {
		uint32_t leader;
		uint64_t epoch;
	} seen[] = {{1, 5}, {0, 5}, {1, 5}, {0, 5}, {2, 6}, {0, 6}, {2, 6}, {0, 6}, {2, 7}};
	struct rf_metrics_volume v = {0};

	(void)state;
	for (unsigned i = 0; i < sizeof(seen) / sizeof(*seen); i++)
		rf_metrics_on_leader(&v, seen[i].leader, seen[i].epoch);
	assert_int_equal(v.leader_changes, 3);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_handover_is_one_more_leader)};

	cmocka_set_message_output(CM_OUTPUT_TAP);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
