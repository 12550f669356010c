/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the detection of single paths of a multipath map, using a simulated sysfs tree. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>

#include <cmocka.h>

#include "daemon/lib/area/multipath.h"

enum { PATH_A = 1, PATH_B, PARTITION, MAP, MAP_PARTITION, OTHER };

static char sys[32], text[320];

__attribute__((format(printf, 1, 2))) static void run_in_sysfs(const char *format, ...)
{
	char command[600];
	int n = snprintf(command, sizeof(command), "set -e; cd %s; ", sys);
	va_list ap;

	va_start(ap, format);
	vsnprintf(command + n, sizeof(command) - (size_t)n, format, ap);
	va_end(ap);
	assert_int_equal(system(command), 0);
}

/* `directory` is relative to devices/. */
static void add_device(const char *directory, unsigned number)
{
	run_in_sysfs(
		"d=%s; mkdir -p dev/block class/block devices/$d/holders devices/$d/slaves; "
		"ln -s ../../devices/$d class/block/${d##*/}; "
		"ln -s ../../devices/$d dev/block/9:%u",
		directory, number);
}

static void add_dm_device(unsigned number, const char *name, const char *uuid,
			  const char *below)
{
	char node[16];

	snprintf(node, sizeof(node), "dm-%u", number);
	add_device(node, number);
	run_in_sysfs(
		"d=%s; cd devices; mkdir $d/dm; echo %s >$d/dm/name; echo %s >$d/dm/uuid; "
		"for s in %s; do ln -s ../../$s $d/slaves/; ln -s ../../$d $s/holders/; done",
		node, name, uuid, below);
}

static bool is_bypassed(unsigned number)
{
	return rf_multipath_is_bypassed(sys, makedev(9, number), "/dev/x", text, sizeof(text));
}

static int create_paths(void **state)
{
	(void)state;
	strcpy(sys, "/tmp/rf-multipath.XXXXXX");
	assert_non_null(mkdtemp(sys));
	add_device("sda", PATH_A);
	add_device("sdb", PATH_B);
	return 0;
}

static int remove_sysfs(void **state)
{
	(void)state;
	run_in_sysfs("rm -r %s", sys);
	return 0;
}

static void a_disk_becomes_a_path_when_its_map_appears(void **state)
{
	struct rf_dm_device map;

	(void)state;
	assert_false(is_bypassed(PATH_A));
	add_dm_device(MAP, "mpatha", "mpath-36001", "sda sdb");
	assert_true(rf_multipath_find_map(sys, makedev(9, PATH_B), &map));
	assert_string_equal(map.node, "dm-4");
	assert_true(is_bypassed(PATH_A));
	assert_non_null(strstr(text, "Configure /dev/mapper/mpatha instead"));
	assert_false(is_bypassed(MAP));
}

static void other_holders_are_not_maps(void **state)
{
	(void)state;
	add_dm_device(MAP, "vg-lv", "LVM-abc", "sda");
	add_dm_device(OTHER, "vol0", "RINGFENCE-abc", "sda");
	assert_false(is_bypassed(PATH_A));
	assert_false(is_bypassed(MAP));
}

static void a_partition_maps_only_to_the_same_partition(void **state)
{
	struct rf_dm_device map;

	(void)state;
	add_device("sda/sda1", PARTITION);
	run_in_sysfs("echo 1 >devices/sda/sda1/partition");
	add_dm_device(MAP, "mpatha", "mpath-36001", "sda sdb");
	add_dm_device(OTHER, "mpatha-part12", "part12-mpath-36001", "dm-4");
	assert_false(rf_multipath_find_map(sys, makedev(9, PARTITION), &map));
	assert_true(is_bypassed(PARTITION));
	assert_non_null(strstr(text, "kpartx -a /dev/mapper/mpatha`"));
	add_dm_device(MAP_PARTITION, "mpatha-part1", "part1-mpath-36001", "dm-4");
	assert_true(rf_multipath_find_map(sys, makedev(9, PARTITION), &map));
	assert_string_equal(map.name, "mpatha-part1");
}

static void a_gate_on_a_path_bypasses_the_map(void **state)
{
	(void)state;
	add_dm_device(MAP, "mpatha", "mpath-36001", "sda sdb");
	add_dm_device(MAP_PARTITION, "vol0", "RINGFENCE-abc", "dm-4");
	assert_false(is_bypassed(MAP));
	add_dm_device(OTHER, "vol1", "RINGFENCE-def", "sdb");
	assert_true(is_bypassed(MAP));
	assert_non_null(strstr(text, "The gate vol1 uses one path of /dev/x"));
}

/* The upper device has the UUID of a map, so a search among the holders would return it. */
static void the_holders_of_a_map_are_not_searched(void **state)
{
	struct rf_dm_device map;

	(void)state;
	add_dm_device(MAP, "mpatha", "mpath-36001", "sda sdb");
	add_dm_device(OTHER, "upper", "mpath-36002", "dm-4");
	assert_false(rf_multipath_find_map(sys, makedev(9, MAP), &map));
	assert_false(is_bypassed(MAP));
}

#define WITH_PATHS(test) cmocka_unit_test_setup_teardown(test, create_paths, remove_sysfs)

int main(void)
{
	const struct CMUnitTest tests[] = {
		WITH_PATHS(a_disk_becomes_a_path_when_its_map_appears),
		WITH_PATHS(other_holders_are_not_maps),
		WITH_PATHS(a_partition_maps_only_to_the_same_partition),
		WITH_PATHS(a_gate_on_a_path_bypasses_the_map),
		WITH_PATHS(the_holders_of_a_map_are_not_searched),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
