/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests which arrays `ringfence init` refuses without the user's acceptance. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include "tools/cli/cluster/array_risks.h"

/* cmocka defines a macro named fail, which would replace the declaration in tool.h. */
#include <cmocka.h>

static struct fence_facts facts;

static int check(bool untested_array, bool key_loss)
{
	return array_check_risks(&facts, "/dev/data",
				 &(struct accepted_risks){.untested_array = untested_array,
							  .key_loss = key_loss});
}

static void each_risk_needs_its_own_acceptance(void **state)
{
	(void)state;
	facts.array.test.is_done = true;
	assert_int_equal(check(false, false), 0);
	facts.probe.lacks_aptpl = true;
	assert_int_equal(check(true, false), RF_EXIT_UNSAFE);
	assert_int_equal(check(false, true), 0);
	facts.array.test.is_done = false;
	assert_int_equal(check(false, true), RF_EXIT_UNSAFE);
	assert_int_equal(check(true, true), 0);
	facts.probe.lacks_aptpl = false;
	assert_int_equal(check(false, true), RF_EXIT_UNSAFE);
	assert_int_equal(check(true, false), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_risk_needs_its_own_acceptance),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
