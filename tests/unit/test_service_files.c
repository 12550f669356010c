/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests how `ringfence setup` compares a generated unit with the file of an earlier release. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "tools/cli/lib/service/files.h"

static bool has_same_settings(const char *installed, const char *wanted)
{
	struct service_file f = {.path = "/tmp/ringfence-unit-XXXXXX",
				 .text = (char *)wanted,
				 .bytes = strlen(wanted)};
	int fd = mkstemp(f.path);
	bool is_same;

	assert_true(fd >= 0);
	assert_int_equal(write(fd, installed, strlen(installed)), strlen(installed));
	close(fd);
	is_same = service_file_has_same_settings(&f);
	unlink(f.path);
	assert_false(service_file_has_same_settings(&f));
	return is_same;
}

static void comments_and_descriptions_are_ignored(void **state)
{
	(void)state;
	assert_true(has_same_settings("# a\n[Unit]\nDescription=a\nAfter=x\n\n# sum 1\n",
				      "# b\n# c\n[Unit]\nDescription=b\nAfter=x\n\n# sum 2\n"));
}

/*
 * A repeated `ringfence setup service` must update the units of release 0.2.0 while they run.
 */
static void start_order_and_weight_are_ignored(void **state)
{
	(void)state;
	assert_true(has_same_settings("BindsTo=x\nAfter=x\n",
				      "BindsTo=x\nAfter=y\nRequires=y\nCPUWeight=1000\n"));
}

static void changed_settings_are_detected(void **state)
{
	(void)state;
	assert_false(has_same_settings("[Unit]\nBindsTo=x\n", "[Unit]\nBindsTo=y\n"));
	assert_false(has_same_settings("[Unit]\nBindsTo=x\n", "[Unit]\n"));
	assert_false(has_same_settings("[Unit]\n", "[Unit]\nBindsTo=x\n"));
	assert_false(has_same_settings("[Unit]\n#BindsTo=x\n", "[Unit]\nBindsTo=x\n"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(comments_and_descriptions_are_ignored),
		cmocka_unit_test(start_order_and_weight_are_ignored),
		cmocka_unit_test(changed_settings_are_detected),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
