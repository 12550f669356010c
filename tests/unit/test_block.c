/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the block device module against a sysfs made of files and a mock of libdevmapper. */
#include <errno.h>
#include <fcntl.h>
#include <libdevmapper.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>

#include <cmocka.h>

#include "daemon/lib/sys/block.h"

static char sys[32];

static struct mock {
	int readdir_error, open_error, ioctl_error;
	uintptr_t targets;
	bool is_removal_deferred;
	/* These fields record the calls of the library. */
	int task_type;
	bool is_control_open, skips_flush, wipes_reply;
} mock;

struct dirent *__real_readdir(DIR *dir);
struct dirent *__wrap_readdir(DIR *dir);

struct dirent *__wrap_readdir(DIR *dir)
{
	if (!mock.readdir_error)
		return __real_readdir(dir);
	errno = mock.readdir_error;
	return NULL;
}

int dm_driver_version(char *version, size_t bytes)
{
	snprintf(version, bytes, "4.47.0");
	errno = mock.open_error;
	mock.is_control_open = !mock.open_error;
	return mock.is_control_open;
}

void dm_lib_release(void)
{
	mock.is_control_open = false;
}

struct dm_task *dm_task_create(int type)
{
	mock.task_type = type;
	mock.skips_flush = mock.wipes_reply = false;
	return test_malloc(1);
}

void dm_task_destroy(struct dm_task *task)
{
	test_free(task);
}

int dm_task_set_name(struct dm_task *task, const char *name)
{
	return task && !strcmp(name, "lv");
}

int dm_task_set_major_minor(struct dm_task *task, int major, int minor, int may_change_major)
{
	return task && major == 253 && !minor && !may_change_major;
}

int dm_task_no_flush(struct dm_task *task)
{
	return mock.skips_flush = task;
}

int dm_task_secure_data(struct dm_task *task)
{
	return mock.wipes_reply = task;
}

/* Like _do_dm_ioctl() in the library, succeeds for the status of a missing device. */
int dm_task_run(struct dm_task *task)
{
	(void)task;
	assert_true(mock.is_control_open);
	return !mock.ioctl_error ||
	       (mock.ioctl_error == ENXIO && mock.task_type != DM_DEVICE_TABLE);
}

int dm_task_get_errno(struct dm_task *task)
{
	(void)task;
	return mock.ioctl_error;
}

int dm_task_get_info(struct dm_task *task, struct dm_info *info)
{
	(void)task;
	*info = (struct dm_info){.exists = !mock.ioctl_error,
				 .deferred_remove = mock.is_removal_deferred ? 1 << 17 : 0};
	return 1;
}

void *dm_get_next_target(struct dm_task *task, void *next, uint64_t *start, uint64_t *sectors,
			 char **type, char **parameters)
{
	static char text[32];
	const uintptr_t index = (uintptr_t)next;

	(void)task;
	*start = *sectors = 0;
	snprintf(text, sizeof(text), "8:%u", (unsigned)index);
	*type = mock.targets ? "linear" : NULL;
	*parameters = mock.targets ? text : NULL;
	return index + 1 < mock.targets ? (void *)(index + 1) : NULL;
}

static void edit_sysfs(const char *commands)
{
	char script[2048];

	snprintf(
		script, sizeof(script),
		"set -e; cd %s; put() { mkdir -p ${1%%/*}; echo $2 >$1; }; "
		"link() { mkdir -p ${1%%/*}; ln -sfn $PWD/$2 $1; }; "
		"add() { put $1/dev $2; link dev/block/$2 $1; link class/block/${1##*/} $1; }; "
		"disk() { add $1 $2; mkdir $1/slaves $1/holders; link block/$1 $1; }; "
		"stack() { link $1/slaves/${2##*/} $2; link $2/holders/$1 $1; }; %s",
		sys, commands);
	assert_int_equal(system(script), 0);
}

/* The map dm-0 has the paths sda and sdb. dm-1 is its partition, and dm-2 is on sdc1. */
static int set_up(void **state)
{
	(void)state;
	mock = (struct mock){0};
	strcpy(sys, "/tmp/rf-block-XXXXXX");
	assert_non_null(mkdtemp(sys));
	edit_sysfs("disk sda 8:0; disk sdb 8:16; disk sdc 8:32; "
		   "add sdc/sdc1 8:33; put sdc/sdc1/partition 1; "
		   "for i in 0 1 2; do disk dm-$i 253:$i; done; "
		   "put dm-0/dm/uuid mpath-36; put dm-1/dm/uuid part1-mpath-36; "
		   "stack dm-0 sda; stack dm-0 sdb; stack dm-1 dm-0; stack dm-2 sdc/sdc1");
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	edit_sysfs("rm -r $PWD");
	return 0;
}

/* Returns the device in static storage. */
static struct rf_block *find(const char *name)
{
	static struct rf_block block;

	assert_int_equal(rf_block_find_by_name(&block, sys, name), 0);
	return &block;
}

/* Finishes an iteration. Returns the number of devices or -errno. */
static int count_rest(struct rf_block_iter *iter)
{
	while (rf_block_iter_next(iter))
		continue;
	return rf_block_iter_end(iter) ?: (int)iter->count;
}

static int count_related(const struct rf_block *block, enum rf_block_relation relation)
{
	struct rf_block_iter iter;

	rf_block_iter_begin(&iter, block, relation);
	return count_rest(&iter);
}

static void attributes_are_read(void **state)
{
	struct rf_block block;
	char text[8];

	(void)state;
	assert_int_equal(rf_block_find(&block, sys, makedev(253, 0)), 0);
	assert_string_equal(rf_block_name(&block), "dm-0");
	assert_int_equal(rf_block_number(&block), makedev(253, 0));
	assert_int_equal(rf_block_read_raw(&block, "dev", text, sizeof(text)), 6);
	assert_true(rf_block_read(&block, "dm/uuid", text, sizeof(text)));
	assert_string_equal(text, "mpath-3");
	assert_true(rf_block_is_multipath(&block));
	assert_false(rf_block_is_multipath(find("dm-1")));
	assert_false(rf_block_is_multipath(find("sda")));
	assert_int_equal(rf_block_read_u64(find("sdc1"), "partition"), 1);
}

static void unreadable_attributes_are_errors(void **state)
{
	struct rf_block block;
	char text[8];

	(void)state;
	assert_false(rf_block_read(find("dm-0"), "dm", text, sizeof(text)));
	assert_int_equal(errno, EISDIR);
	assert_false(rf_block_matches(find("dm-0"), "dm", "*"));
	assert_int_equal(rf_block_read_raw(find("sda"), "size", text, sizeof(text)), -ENOENT);
	assert_int_equal(rf_block_find(&block, sys, makedev(9, 9)), -ENOENT);
	assert_true(block.is_missing);
	assert_int_equal(rf_block_number(&block), 0);
}

static void relations_are_listed(void **state)
{
	struct rf_block_iter disks;

	(void)state;
	assert_int_equal(count_related(find("dm-0"), RF_BLOCK_SLAVES), 2);
	assert_int_equal(count_related(find("dm-0"), RF_BLOCK_HOLDERS), 1);
	assert_int_equal(count_related(find("dm-0"), RF_BLOCK_PARTITIONS), 0);
	assert_int_equal(count_related(find("sda"), RF_BLOCK_SLAVES), 0);
	rf_block_iter_begin_disks(&disks, sys, "sd");
	assert_int_equal(count_rest(&disks), 3);
}

static void partition_belongs_to_its_disk(void **state)
{
	struct rf_block_iter slaves;

	(void)state;
	assert_int_equal(count_related(find("sdc"), RF_BLOCK_PARTITIONS), 1);
	assert_int_equal(count_related(find("sdc"), RF_BLOCK_HOLDERS), 0);
	assert_int_equal(count_related(find("sdc1"), RF_BLOCK_HOLDERS), 1);
	assert_int_equal(count_related(find("sdc1"), RF_BLOCK_SLAVES), 0);
	rf_block_iter_begin(&slaves, find("dm-2"), RF_BLOCK_SLAVES);
	assert_true(rf_block_iter_next(&slaves));
	assert_true(rf_block_to_whole_disk(&slaves.block));
	assert_string_equal(rf_block_name(&slaves.block), "sdc");
	assert_false(rf_block_to_whole_disk(&slaves.block));
	assert_int_equal(count_rest(&slaves), 1);
}

static void nvme_paths_are_the_hidden_disks_of_the_namespace(void **state)
{
	struct rf_block_iter paths;

	(void)state;
	edit_sysfs("for d in 0n1 0c0n1 0c12n1 0c0n11 1c1n1; do disk nvme$d 0:0; done");
	rf_block_iter_begin_nvme_paths(&paths, sys, find("nvme0n1"));
	assert_int_equal(count_rest(&paths), 2);
	rf_block_iter_begin_nvme_paths(&paths, sys, find("sda"));
	assert_int_equal(count_rest(&paths), 0);
}

static void unreadable_list_is_not_empty(void **state)
{
	struct rf_block_iter disks;
	const struct rf_block *removed;

	(void)state;
	edit_sysfs("rm -r block sda/holders; touch sda/holders");
	assert_int_equal(count_related(find("sda"), RF_BLOCK_HOLDERS), -ENOTDIR);
	rf_block_iter_begin_disks(&disks, sys, "");
	assert_int_equal(count_rest(&disks), -ENOENT);

	removed = find("sdb");
	edit_sysfs("rm -r sdb");
	assert_int_equal(count_related(removed, RF_BLOCK_HOLDERS), -ENOENT);

	mock.readdir_error = EIO;
	assert_int_equal(count_related(find("dm-0"), RF_BLOCK_SLAVES), -EIO);
}

static void deleted_slave_is_listed_as_missing(void **state)
{
	struct rf_block_iter slaves;

	(void)state;
	edit_sysfs("rm -r sdc");
	rf_block_iter_begin(&slaves, find("dm-2"), RF_BLOCK_SLAVES);
	assert_true(rf_block_iter_next(&slaves));
	assert_true(slaves.block.is_missing);
	assert_string_equal(rf_block_name(&slaves.block), "sdc1");
	assert_int_equal(rf_block_read_path_state(&slaves.block), RF_BLOCK_PATH_FAILED);
	assert_int_equal(count_rest(&slaves), 1);
}

/* Follows the first slave of each device. Returns the depth of the last one, or -errno. */
static int descend(const struct rf_block *block)
{
	struct rf_block_iter slaves;
	int depth = (int)block->depth;

	rf_block_iter_begin(&slaves, block, RF_BLOCK_SLAVES);
	if (rf_block_iter_next(&slaves))
		depth = descend(&slaves.block);
	return rf_block_iter_end(&slaves) ?: depth;
}

static void depth_limit_is_an_error(void **state)
{
	(void)state;
	edit_sysfs("disk md0 9:0; "
		   "for i in $(seq 13); do disk md$i 9:$i; stack md$i md$((i - 1)); done");
	assert_int_equal(descend(find("md12")), RF_BLOCK_DEPTH_MAX);
	assert_int_equal(descend(find("md13")), -ELOOP);
	edit_sysfs("stack md0 md1");
	assert_int_equal(descend(find("md0")), -ELOOP);
}

static void path_states_are_classified(void **state)
{
	static const struct {
		const char *edit;
		enum rf_block_path_state expected;
	} steps[] = {
		{":", RF_BLOCK_PATH_WORKING},
		{"put sda/device/state running", RF_BLOCK_PATH_WORKING},
		{"put sda/device/state blocked", RF_BLOCK_PATH_RECOVERING},
		{"put sda/device/state quiesce", RF_BLOCK_PATH_RECOVERING},
		{"put sda/device/state transport-offline", RF_BLOCK_PATH_FAILED},
		{"put sda/device/state resetting", RF_BLOCK_PATH_RECOVERING},
		{"put sda/device/state connecting", RF_BLOCK_PATH_FAILED},
		{"put sda/device/state live", RF_BLOCK_PATH_WORKING},
		{"put sda/ana_state non-optimized", RF_BLOCK_PATH_WORKING},
		{"put sda/ana_state change", RF_BLOCK_PATH_RECOVERING},
		{"put sda/ana_state persistent-loss", RF_BLOCK_PATH_FAILED},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(steps) / sizeof(*steps); i++) {
		edit_sysfs(steps[i].edit);
		assert_int_equal(rf_block_read_path_state(find("sda")), steps[i].expected);
	}
}

static char visited[64];

/* Records the target, and returns the result to which `ctx` points. */
static int record_target(void *ctx, const char *type, const char *parameters)
{
	size_t used = strlen(visited);

	snprintf(visited + used, sizeof(visited) - used, "%s %s;", type, parameters);
	return *(int *)ctx;
}

static int query(enum rf_dm_report report, int visitor_result)
{
	visited[0] = 0;
	return rf_dm_visit_targets(makedev(253, 0), report, record_target, &visitor_result);
}

static void dm_reply_is_complete_or_an_error(void **state)
{
	(void)state;
	assert_int_equal(query(RF_DM_TABLE, 0), -ENODATA);
	mock.targets = 2;
	assert_int_equal(query(RF_DM_TABLE, 0), 0);
	assert_string_equal(visited, "linear 8:0;linear 8:1;");
	assert_int_equal(mock.task_type, DM_DEVICE_TABLE);
	assert_true(mock.wipes_reply);
	assert_int_equal(query(RF_DM_STATUS, -E2BIG), -E2BIG);
	assert_string_equal(visited, "linear 8:0;");
	assert_int_equal(mock.task_type, DM_DEVICE_STATUS);
	assert_true(mock.skips_flush);
	assert_false(mock.is_control_open);
	mock.ioctl_error = ENXIO;
	assert_int_equal(query(RF_DM_STATUS, 0), -ENXIO);
	assert_string_equal(visited, "");
	assert_int_equal(rf_dm_count_openers(makedev(253, 0)), -ENXIO);
	mock.ioctl_error = EACCES;
	assert_int_equal(query(RF_DM_TABLE, 0), -EACCES);
	mock.open_error = EPERM;
	assert_int_equal(query(RF_DM_TABLE, 0), -EPERM);
}

static void deferred_removal_is_reported(void **state)
{
	(void)state;
	assert_int_equal(rf_dm_query_deferred_removal("lv"), 0);
	mock.is_removal_deferred = true;
	assert_int_equal(rf_dm_query_deferred_removal("lv"), 1);
	mock.ioctl_error = ENXIO;
	assert_int_equal(rf_dm_query_deferred_removal("lv"), 0);
	mock.ioctl_error = EACCES;
	assert_int_equal(rf_dm_query_deferred_removal("lv"), -EACCES);
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(attributes_are_read),
		TEST(unreadable_attributes_are_errors),
		TEST(relations_are_listed),
		TEST(partition_belongs_to_its_disk),
		TEST(nvme_paths_are_the_hidden_disks_of_the_namespace),
		TEST(unreadable_list_is_not_empty),
		TEST(deleted_slave_is_listed_as_missing),
		TEST(depth_limit_is_an_error),
		TEST(path_states_are_classified),
		TEST(dm_reply_is_complete_or_an_error),
		TEST(deferred_removal_is_reported),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
