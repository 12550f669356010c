/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests when a loaded gate can be kept although its device-mapper table differs from the one
 * that would be generated.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "fence/fencer/gate/table.h"

#define HEAD "1:0 2048 2 0 3 4096 c a 2000 500 400 3 "

static void only_absent_regions_may_differ(void **state)
{
	static const char all[] = HEAD "1:1 8 1:2 8 1:3 8", two[] = HEAD "1:1 8 - 0 1:3 8";

	(void)state;
	for (unsigned is_open = 0; is_open <= 1; is_open++) {
		assert_true(rf_gate_table_is_reusable(all, all, is_open));
		assert_true(rf_gate_table_is_reusable(two, two, is_open));
		assert_true(rf_gate_table_is_reusable(all, two, is_open)); /* one is lost */
		assert_int_equal(rf_gate_table_is_reusable(two, all, is_open), is_open);
		assert_int_equal(
			rf_gate_table_is_reusable(two, HEAD "1:1 8 1:2 8 - 0", is_open),
			is_open);
		assert_false(rf_gate_table_is_reusable(all, HEAD "1:1 8 1:4 8 1:3 8", is_open));
		assert_false(rf_gate_table_is_reusable(all, HEAD "1:1 8 1:2 16 - 0", is_open));
		assert_false(rf_gate_table_is_reusable(
			all, HEAD "1:1 8 1:2 8 1:3 8 1 gate_reads", is_open));
		assert_false(rf_gate_table_is_reusable(HEAD "1:1 8 1:2 8", all, is_open));
		assert_false(rf_gate_table_is_reusable(
			"- 0 2 0 3 4096 c a 2000 500 400 3 1:1 8 1:2 8 1:3 8", all, is_open));
		assert_false(rf_gate_table_is_reusable("", all, is_open));
	}
}

static void order_of_regions_must_match(void **state)
{
	static const char loaded[] = HEAD "1:2 8 1:3 8 - 0";

	(void)state;
	for (unsigned is_open = 0; is_open <= 1; is_open++) {
		assert_false(
			rf_gate_table_is_reusable(loaded, HEAD "- 0 1:2 8 1:3 8", is_open));
		assert_false(
			rf_gate_table_is_reusable(loaded, HEAD "1:3 8 1:2 8 - 0", is_open));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(only_absent_regions_may_differ),
					   cmocka_unit_test(order_of_regions_must_match)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
