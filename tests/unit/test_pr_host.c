/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the reading of request counters from a fake sysfs tree. */
#include <fcntl.h>
#include <ftw.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <cmocka.h>

#include "fence/fencer/reservation/host_activity.h"

static char root[32];

static const char *path_of(const char *disk, const char *file)
{
	static char path[128];

	snprintf(path, sizeof(path), "%s/block/%s/%s", root, disk, file);
	return path;
}

static void write_file(const char *disk, const char *file, const char *text)
{
	FILE *f = fopen(path_of(disk, file), "w");

	assert_non_null(f);
	fprintf(f, "%s\n", text);
	assert_int_equal(fclose(f), 0);
}

static void add_disk(const char *disk)
{
	static const char *const dirs[] = {"", "holders", "slaves", "queue", "dm"};

	for (unsigned i = 0; i < sizeof(dirs) / sizeof(*dirs); i++)
		assert_int_equal(mkdir(path_of(disk, dirs[i]), 0700), 0);
	write_file(disk, "inflight", "       0        0");
	write_file(disk, "stat", "1 2 3 4 5 6 7 8 0 10 11");
}

static void add_link(const char *from, const char *link, const char *to)
{
	char target[128];

	snprintf(target, sizeof(target), "%s", path_of(to, ""));
	assert_int_equal(symlink(target, path_of(from, link)), 0);
}

/* The gate dm-1 is on the multipath device dm-0 (253:0). nvme0n1 (259:0) has a hidden path. */
static int set_up(void **state)
{
	static const char *const dirs[] = {"block", "dev", "dev/block"};
	static const char *const disks[] = {"dm-0",    "dm-1",      "sda",
					    "nvme0n1", "nvme0c1n1", "nvme0c1n2"};
	char path[128];

	(void)state;
	strcpy(root, "/tmp/rf-pr-host-XXXXXX");
	assert_non_null(mkdtemp(root));
	for (unsigned i = 0; i < sizeof(dirs) / sizeof(*dirs); i++) {
		snprintf(path, sizeof(path), "%s/%s", root, dirs[i]);
		assert_int_equal(mkdir(path, 0700), 0);
	}
	for (unsigned i = 0; i < sizeof(disks) / sizeof(*disks); i++)
		add_disk(disks[i]);
	add_link("dm-0", "holders/dm-1", "dm-1");
	add_link("dm-0", "slaves/sda", "sda");
	add_link("..", "dev/block/253:0", "dm-0");
	add_link("..", "dev/block/259:0", "nvme0n1");
	return 0;
}

static int remove_entry(const char *path, const struct stat *st, int type, struct FTW *ftw)
{
	(void)st, (void)type, (void)ftw;
	return remove(path);
}

static int tear_down(void **state)
{
	(void)state;
	return nftw(root, remove_entry, 8, FTW_DEPTH | FTW_PHYS);
}

static struct rf_pr_activity activity;

static void assert_busy(uint32_t major, const char *text)
{
	rf_pr_read_activity(root, makedev(major, 0), true, &activity);
	assert_string_equal(activity.busy_reason, text);
}

static void reads_do_not_count(void **state)
{
	(void)state;
	write_file("sda", "inflight", "2 0");
	write_file("sda", "stat", "1 2 3 4 5 6 7 8 2 10 11");
	assert_busy(253, "");
}

static void every_layer_counts(void **state)
{
	(void)state;
	write_file("sda", "inflight", "0 1");
	assert_busy(253, "sda has writes in flight");
	write_file("dm-0", "stat", "1 2 3 4 5 6 7 8 1 10 11");
	assert_busy(253, "dm-0 has queued requests");
	write_file("dm-1", "dm/suspended", "1");
	assert_busy(253, "dm-1 is suspended");
}

static void hidden_nvme_path_counts(void **state)
{
	(void)state;
	write_file("nvme0c1n2", "inflight", "0 1");
	assert_busy(259, "");
	write_file("nvme0c1n1", "inflight", "0 1");
	assert_busy(259, "nvme0c1n1 has writes in flight");
}

static void unknown_is_not_idle(void **state)
{
	(void)state;
	assert_busy(8, "the device is missing in sysfs");
	write_file("sda", "inflight", "");
	assert_busy(253, "sda has no readable I/O statistics");
	assert_int_equal(rmdir(path_of("dm-1", "holders")), 0);
	write_file("dm-1", "holders", "not a directory");
	assert_busy(253, "the device stack of dm-1 cannot be read");
}

/* Older kernels count the bios of a dm device although its iostats file contains 0. */
static void disabled_statistics_are_reported(void **state)
{
	(void)state;
	write_file("dm-1", "queue/iostats", "0");
	assert_busy(253, "");
	assert_string_equal(activity.no_iostats_device, "");
	write_file("sda", "queue/iostats", "0");
	assert_int_equal(mkdir(path_of("sda", "mq"), 0700), 0);
	assert_busy(253, "");
	assert_string_equal(activity.no_iostats_device, "sda");
}

static void holders_can_be_skipped(void **state)
{
	(void)state;
	write_file("dm-1", "inflight", "0 1");
	write_file("sda", "queue/iostats", "0");
	assert_int_equal(mkdir(path_of("sda", "mq"), 0700), 0);
	rf_pr_read_activity(root, makedev(253, 0), false, &activity);
	assert_string_equal(activity.busy_reason, "");
	assert_string_equal(activity.no_iostats_device, "sda");
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(reads_do_not_count),
		TEST(every_layer_counts),
		TEST(hidden_nvme_path_counts),
		TEST(unknown_is_not_idle),
		TEST(disabled_statistics_are_reported),
		TEST(holders_can_be_skipped),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
