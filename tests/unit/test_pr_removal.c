/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests that the removal of a cluster takes all of its keys from a target, and no other key. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "fence/fencer/reservation/removal.h"
#include "pr_target.h"

static struct host leader, standby;
static char message[RF_FENCE_TEXT_BYTES];

static int reserve_on_two_paths(void **state)
{
	(void)state;
	sim_begin();
	host_start(&leader, 1, 0, 2);
	host_start(&standby, 2, 2, 2);
	return take_reservation(&leader, 1) != RF_FENCE_OK;
}

static int remove_from(struct host *h)
{
	struct rf_pr_removal r = {.ops = &sim_ops, .dev = h, .tag = TAG};

	return rf_pr_remove_keys(&r, message, sizeof(message));
}

static void assert_removal_succeeds(struct host *h)
{
	assert_int_equal(remove_from(h), 0);
	assert_int_equal(t.holder, -1);
	for (unsigned i = 0; i < NEXUS_MAX; i++)
		assert_false(rf_pr_key_ours(t.key[i], TAG));
}

static void removes_own_keys_repeatably(void **state)
{
	(void)state;
	assert_removal_succeeds(&leader);
	assert_removal_succeeds(&leader);
}

static void removes_keys_of_other_hosts(void **state)
{
	(void)state;
	t.key[9] = key(1, 1) | RF_PR_UNSETTLED; /* An interrupted removal has left this key. */
	t.attention[2] = t.attention[3] = 3;
	assert_removal_succeeds(&standby);
}

static void removes_key_of_failed_path(void **state)
{
	(void)state;
	t.dead[0] = true;
	assert_removal_succeeds(&leader);
}

static void keeps_foreign_keys_and_reservation(void **state)
{
	const uint64_t expected[NEXUS_MAX] = {[2] = 0xabcd, [9] = rf_pr_key(TAG + 1, 1, 1)};

	(void)state;
	t.key[2] = expected[2];
	t.key[9] = expected[9];
	t.holder = 9;
	assert_int_equal(remove_from(&standby), 0);
	assert_memory_equal(t.key, expected, sizeof(expected));
	assert_int_equal(t.holder, 9);
}

static void detects_commands_without_effect(void **state)
{
	(void)state;
	t.ignores_register = true;
	assert_int_equal(remove_from(&leader), -EIO);
	assert_non_null(strstr(message, "Failed to remove the reservation key 0x5277"));
}

static void fails_if_keys_are_unreadable(void **state)
{
	(void)state;
	t.dead[0] = t.dead[1] = true;
	assert_int_equal(remove_from(&leader), -EIO);
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup(f, reserve_on_two_paths)
	const struct CMUnitTest tests[] = {
		TEST(removes_own_keys_repeatably),     TEST(removes_keys_of_other_hosts),
		TEST(removes_key_of_failed_path),      TEST(keeps_foreign_keys_and_reservation),
		TEST(detects_commands_without_effect), TEST(fails_if_keys_are_unreadable),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
