/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests that the log explains how to fix a hook that fails because the service denies it a
 * capability by default.
 */
#include <linux/capability.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <cmocka.h>

#include "hooks_support.h"

static void run_chroot(void)
{
	write_hook_script("10-chroot", 0755, "chroot / true\nchroot / true");
	start_hook_runner();
	run_hook(0, 2, "promote", 1);
	wait_for_hooks(&test_env.done, 1, NULL);
}

static void no_hint_with_all_capabilities(void **state)
{
	(void)state;
	write_hook_script("05-other", 0755, "echo Operation not permitted");
	run_chroot();
	assert_false(output_contains("RIGHTS OF HOOKS"));
}

/* The last one: what left the bounding set does not come back. */
static void names_missing_capability(void **state)
{
	const char *first;

	(void)state;
	assert_int_equal(prctl(PR_CAPBSET_DROP, CAP_SYS_CHROOT, 0, 0, 0), 0);
	run_chroot();
	assert_true(output_contains("Operation not permitted"));
	first = strstr(test_env.text, "RIGHTS OF HOOKS in ringfence-hooks(7) for these drop-in "
				      "files: hooks-chroot.conf\n");
	assert_non_null(first);
	assert_null(strstr(first + 1, "RIGHTS OF HOOKS")); /* once an event */
}

int main(void)
{
#define HOOK(test) cmocka_unit_test_setup_teardown(test, setup, teardown)
	const struct CMUnitTest tests[] = {
		HOOK(no_hint_with_all_capabilities),
		HOOK(names_missing_capability),
	};

	if (geteuid() != 0 || prctl(PR_CAPBSET_READ, CAP_SYS_CHROOT, 0, 0, 0) != 1 ||
	    prctl(PR_CAPBSET_READ, CAP_SYS_MODULE, 0, 0, 0) != 1 ||
	    prctl(PR_CAPBSET_READ, CAP_SYS_BOOT, 0, 0, 0) != 1) {
		print_message(
			"needs root with the rights to chroot, load modules and reboot\n");
		return 77;
	}
	return cmocka_run_group_tests(tests, NULL, NULL);
}
