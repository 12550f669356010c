/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the search for a tight memory limit on a mock of a cgroup v2 hierarchy. */
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "daemon/lib/sys/memory_limit.h"
#include "support.h"

#define SLICE "sys/fs/cgroup/a.slice"

/* Changes the mock with a shell command. Returns the cgroup that is tight afterwards. */
static const char *find_after(const char *command)
{
	static struct rf_memory_limit m;

	assert_int_equal(system(command), 0);
	return rf_memory_find_tight_limit(&m, ".", 100) ? m.cgroup : "none";
}

static void limits_of_ancestors_count_but_caches_do_not(void **state)
{
	char root[] = "/tmp/rf-cgroup-XXXXXX";

	(void)state;
	assert_non_null(mkdtemp(root));
	assert_int_equal(chdir(root), 0);
	assert_string_equal(find_after("mkdir -p proc/self " SLICE "/b"), "none");
	assert_string_equal(find_after("echo 0::/a.slice/b >proc/self/cgroup"), "none");
	assert_string_equal(find_after("echo max >" SLICE "/memory.max"), "none");
	assert_string_equal(find_after("echo 950 >" SLICE "/memory.current"), "none");
	assert_string_equal(find_after("echo anon 900 >" SLICE "/memory.stat"), "none");
	assert_string_equal(find_after("echo 1000 >" SLICE "/memory.high"), "/a.slice");
	assert_string_equal(find_after("echo active_file 50 >>" SLICE "/memory.stat"), "none");
	assert_string_equal(find_after("echo 99 >" SLICE "/b/memory.max"), "/a.slice/b");
	assert_string_equal(find_after("rm -r proc sys"), "none");
	assert_int_equal(rmdir(root), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(limits_of_ancestors_count_but_caches_do_not),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
