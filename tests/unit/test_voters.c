/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests which sets of voters cause the warning that the loss of one node prevents a failover.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "daemon/lib/format/voters.h"

static const char *warning(uint32_t nodes, uint8_t voters, uint8_t quorum)
{
	struct rf_super s = {.id.nodes = nodes, .quorum = quorum, .voters = {voters}};

	return rf_voters_warning(&s);
}

static void two_voters_need_each_other(void **state)
{
	(void)state;
	assert_non_null(strstr(warning(2, 3, RF_QUORUM_MAJORITY), "--quorum survivors"));
	assert_non_null(warning(5, 3, RF_QUORUM_MAJORITY)); /* ids kept for later nodes */
	assert_non_null(strstr(warning(3, 1, RF_QUORUM_MAJORITY), "--voters"));
	assert_null(warning(2, 3, RF_QUORUM_SURVIVORS));
	assert_null(warning(3, 7, RF_QUORUM_MAJORITY));
	assert_null(warning(1, 1, RF_QUORUM_MAJORITY)); /* there is nobody else */
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(two_voters_need_each_other)};

	cmocka_set_message_output(CM_OUTPUT_TAP);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
