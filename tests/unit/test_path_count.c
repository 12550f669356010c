/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the counting of storage paths on a directory that has the layout of sysfs. */
#include <sys/sysmacros.h>

#include "daemon/faults/path_monitor.h"
#include "support.h"

static char sys[64];
static const char *map_status;

/* Run shell commands in the directory. They can use `put FILE TEXT` and `link NAME TARGET`. */
static void edit_sysfs(const char *commands)
{
	char script[2048];

	snprintf(script, sizeof(script),
		 "set -e; cd %s; put() { mkdir -p ${1%%/*}; echo $2 >$1; }; "
		 "link() { mkdir -p ${1%%/*}; ln -sfn $PWD/$2 $1; }; %s",
		 sys, commands);
	assert_int_equal(system(script), 0);
}

static int create_sysfs(void **state)
{
	(void)state;
	strcpy(sys, "/tmp/rf-paths-XXXXXX");
	assert_non_null(mkdtemp(sys));
	edit_sysfs("put sda/dev 8:0; put sdb/dev 8:16; put dm-0/dev 1:1; put dm-0/dm/uuid "
		   "mpath-36; "
		   "for d in sda sdb; do put $d/device/state running; link dm-0/slaves/$d $d; "
		   "done; "
		   "link dev/block/1:1 dm-0");
	map_status = "2 0 0 0 2 1 A 0 1 2 8:0 A 0 0 1 E 0 1 2 8:16 A 0 0 1 ";
	return 0;
}

static int remove_sysfs(void **state)
{
	(void)state;
	edit_sysfs("rm -r $PWD");
	return 0;
}

static bool read_mock_status(dev_t map, char *text, size_t bytes)
{
	assert_int_equal(map, makedev(1, 1));
	snprintf(text, bytes, "%s", map_status);
	return true;
}

static void assert_paths(unsigned working, unsigned total, bool has_one_path_map)
{
	struct rf_path_count count = rf_count_paths(sys, makedev(1, 1), read_mock_status);

	assert_int_equal(count.working, working);
	assert_int_equal(count.total, total);
	assert_int_equal(count.has_one_path_map, has_one_path_map);
}

static void map_and_transport_can_fail_a_path(void **state)
{
	(void)state;
	assert_paths(2, 2, false);
	map_status = "2 0 0 0 2 1 A 0 1 2 8:0 A 0 0 1 E 0 1 2 8:16 F 1 0 1 ";
	assert_paths(1, 2, false);
	edit_sysfs("put sda/device/state blocked");
	assert_paths(0, 2, false);
	edit_sysfs("rm dm-0/slaves/sdb");
	assert_paths(0, 1, true);
}

static uint32_t count_failed_devices(void)
{
	static const char *const names[] = {"data"};
	struct rf_path_count count = rf_count_paths(sys, makedev(1, 1), read_mock_status);
	struct rf_path_state s = {.most_working = (uint16_t[RF_DEVICES_MAX]){0}};

	rf_path_state_update(&s, &count, names, 1);
	return s.failed_devices;
}

static void device_fails_when_the_kernel_gives_up_its_last_path(void **state)
{
	(void)state;
	edit_sysfs("put sda/device/state transport-offline; put sdb/device/state blocked");
	assert_int_equal(count_failed_devices(), 0);
	edit_sysfs("put sdb/device/state transport-offline");
	assert_int_equal(count_failed_devices(), 1);
	edit_sysfs("put sdb/device/state running");
	assert_int_equal(count_failed_devices(), 0);
	map_status = "2 0 0 0 2 1 A 0 1 2 8:0 A 0 0 1 E 0 1 2 8:16 F 1 0 1 ";
	assert_int_equal(count_failed_devices(), 1);
}

static void stacked_devices_have_the_paths_of_their_lun(void **state)
{
	(void)state;
	edit_sysfs("put dm-1/dm/uuid part1-mpath-36; link dm-1/slaves/dm-0 dm-0; link "
		   "dev/block/1:1 dm-1");
	assert_paths(2, 2, false);
	edit_sysfs("put sda/sda1/partition 1; link dev/block/1:1 sda/sda1");
	assert_paths(1, 1, false);
	edit_sysfs("mkdir -p vda/slaves; link dev/block/1:1 vda");
	assert_paths(0, 0, false);
}

static void nvme_path_needs_a_live_controller_and_ana_access(void **state)
{
	(void)state;
	edit_sysfs("link subsys/nvme0n1/device subsys; link dev/block/1:1 subsys/nvme0n1; "
		   "for c in 0 1; do put nvme$c/state live; link subsys/nvme$c nvme$c; "
		   "for n in 1 2; do link nvme$c/nvme0c${c}n$n/device nvme$c; "
		   "link block/nvme0c${c}n$n nvme$c/nvme0c${c}n$n; done; done; "
		   "put nvme1/nvme0c1n1/ana_state non-optimized");
	assert_paths(2, 2, false);
	edit_sysfs("put nvme1/nvme0c1n1/ana_state inaccessible");
	assert_paths(1, 2, false);
	edit_sysfs("put nvme0/state connecting");
	assert_paths(0, 2, false);
}

static void removed_path_counts_as_lost_until_it_returns(void **state)
{
	static const char *const names[] = {"data", "log"};
	struct rf_path_count count[] = {{2, 2, false, 0}, {4, 4, false, 0}};
	struct rf_path_state s = {.most_working = (uint16_t[RF_DEVICES_MAX]){0}};

	(void)state;
	rf_path_state_update(&s, count, names, 2);
	count[1] = (struct rf_path_count){3, 3, false, 0};
	rf_path_state_update(&s, count, names, 2);
	assert_string_equal(s.degraded_device, "log");
	assert_int_equal(s.sum.working, 5);
	assert_int_equal(s.sum.total, 6);
	count[1] = (struct rf_path_count){0};
	rf_path_state_update(&s, count, names, 2);
	assert_int_equal(s.unreachable_devices, 1);
	count[1] = (struct rf_path_count){4, 4, false, 0};
	rf_path_state_update(&s, count, names, 2);
	assert_null(s.degraded_device);
	assert_int_equal(s.unreachable_devices, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(map_and_transport_can_fail_a_path, create_sysfs,
						remove_sysfs),
		cmocka_unit_test_setup_teardown(
			device_fails_when_the_kernel_gives_up_its_last_path, create_sysfs,
			remove_sysfs),
		cmocka_unit_test_setup_teardown(stacked_devices_have_the_paths_of_their_lun,
						create_sysfs, remove_sysfs),
		cmocka_unit_test_setup_teardown(
			nvme_path_needs_a_live_controller_and_ana_access, create_sysfs,
			remove_sysfs),
		cmocka_unit_test_setup_teardown(removed_path_counts_as_lost_until_it_returns,
						create_sysfs, remove_sysfs),
	};

	cmocka_set_message_output(CM_OUTPUT_TAP);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
