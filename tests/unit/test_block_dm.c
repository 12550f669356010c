/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the queries of device-mapper with the real libdevmapper. The kernel may lack it. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/resource.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <cmocka.h>

#include "daemon/lib/sys/block.h"

#define ABSENT_DEVICE makedev(4095, 0)

/* This must be the first query of the process. */
static void shortage_of_descriptors_is_temporary(void **state)
{
	const int lowest_free_fd = dup(STDERR_FILENO);
	struct rlimit usual, low;
	int rc;

	(void)state;
	assert_int_equal(close(lowest_free_fd), 0);
	assert_int_equal(getrlimit(RLIMIT_NOFILE, &usual), 0);
	low = (struct rlimit){(rlim_t)lowest_free_fd, usual.rlim_max};
	assert_int_equal(setrlimit(RLIMIT_NOFILE, &low), 0);
	rc = rf_dm_count_openers(ABSENT_DEVICE);
	assert_int_equal(setrlimit(RLIMIT_NOFILE, &usual), 0);
	assert_int_equal(rc, -EMFILE);

	/* The error now depends on the kernel and on the privileges of the test. */
	rc = rf_dm_count_openers(ABSENT_DEVICE);
	assert_true(rc < 0);
	assert_int_not_equal(rc, -EMFILE);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(shortage_of_descriptors_is_temporary),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
