/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests the claims of holds against the running kernel, with a loop device as the path. The
 * script path-hold.sh of the VM lab adds dm-multipath.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/loop.h>
#include <signal.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "daemon/lib/sys/block.h"
#include "fence/fencer/reservation/hold.h"
#include "fence/fencer/reservation/hold_claim.h"

#define KEY 0xd277030000000009ull

static struct rf_pr_blockdev disk;
static int disk_fd = -1;

static int open_disk(int flags)
{
	char node[80];

	snprintf(node, sizeof(node), "/dev/%s", disk.name);
	return open(node, flags);
}

static bool is_claimed(void)
{
	const int fd = open_disk(O_RDONLY | O_EXCL);

	assert_true(fd >= 0 || errno == EBUSY);
	return fd < 0 || close(fd);
}

/* The device is detached when the test and the claim have closed it. */
static void create_disk(void)
{
	struct loop_config config = {.fd = (uint32_t)memfd_create("disk", 0),
				     .info.lo_flags = LO_FLAGS_AUTOCLEAR};
	const int control = open("/dev/loop-control", O_RDWR);
	struct rf_block block;
	struct stat st;

	if (control < 0 || geteuid())
		skip();
	assert_int_equal(ftruncate((int)config.fd, 1 << 20), 0);
	/* Other tests compete for the free loop devices. */
	for (unsigned n = 0; disk_fd < 0 && n < 100; n++) {
		snprintf(disk.name, sizeof(disk.name), "loop%d",
			 ioctl(control, LOOP_CTL_GET_FREE));
		disk_fd = open_disk(O_RDWR);
		if (disk_fd >= 0 && ioctl(disk_fd, LOOP_CONFIGURE, &config) && !close(disk_fd))
			disk_fd = -1;
	}
	assert_int_equal(fstat(disk_fd, &st), 0);
	assert_int_equal(rf_block_find(&block, "/sys", st.st_rdev), 0);
	disk.major = major(st.st_rdev);
	disk.minor = minor(st.st_rdev);
	disk.diskseq = rf_block_read_u64(&block, "diskseq");
	close((int)config.fd);
	close(control);
}

static int remove_disk(void **state)
{
	const int rc = disk_fd < 0 ? 0 : rf_pr_unclaim_disk(&disk) ?: close(disk_fd);

	(void)state;
	disk_fd = -1;
	return rc;
}

static void claim_outlasts_a_killed_process(void **state)
{
	struct rf_block block;
	char name[32];
	unsigned loop;
	uint64_t key;
	int status;

	(void)state;
	create_disk();
	assert_int_equal(rf_pr_find_claim(&disk, &key, &loop), 0);
	if (!fork()) {
		if (!rf_pr_claim_disk(&disk, KEY))
			raise(SIGKILL);
		_exit(1);
	}
	assert_true(wait(&status) > 0 && WIFSIGNALED(status));
	assert_true(is_claimed());
	assert_int_equal(rf_pr_find_claim(&disk, &key, &loop), 1);
	assert_int_equal(key, KEY);

	snprintf(name, sizeof(name), "loop%u", loop);
	assert_int_equal(rf_block_find_by_name(&block, "/sys", name), 0);
	assert_true(rf_block_matches(&block, "size", "0") &&
		    rf_block_matches(&block, "ro", "1"));

	assert_int_equal(rf_pr_unclaim_disk(&disk), 0);
	assert_false(is_claimed());
	assert_int_equal(rf_pr_find_claim(&disk, &key, &loop), 0);
}

static void disk_with_an_owner_is_refused(void **state)
{
	unsigned loop;
	uint64_t key;
	int owner;

	(void)state;
	create_disk();
	owner = open_disk(O_RDONLY | O_EXCL);
	assert_int_equal(rf_pr_claim_disk(&disk, KEY), -EBUSY);
	assert_int_equal(rf_pr_find_claim(&disk, &key, &loop), 0);
	close(owner);
}

static void claim_belongs_to_one_disk(void **state)
{
	struct rf_pr_blockdev other;
	unsigned loop;
	uint64_t key;

	(void)state;
	create_disk();
	assert_int_equal(rf_pr_claim_disk(&disk, KEY), 0);
	other = disk;
	other.diskseq++;
	assert_int_equal(rf_pr_find_claim(&other, &key, &loop), 0);
	assert_int_equal(rf_pr_unclaim_disk(&other), 0);
	other = disk;
	other.minor++;
	assert_int_equal(rf_pr_find_claim(&other, &key, &loop), 0);
	assert_int_equal(rf_pr_claim_disk(&other, KEY), -EBUSY);
	assert_true(is_claimed());
}

/* Such a claim can end at any moment, so nothing may rely on it. */
static void deferred_detach_is_no_hold(void **state)
{
	char node[32];
	unsigned loop;
	uint64_t key;
	int reader;

	(void)state;
	create_disk();
	assert_int_equal(rf_pr_claim_disk(&disk, KEY), 0);
	assert_int_equal(rf_pr_find_claim(&disk, &key, &loop), 1);
	snprintf(node, sizeof(node), "/dev/loop%u", loop);
	reader = open(node, O_RDONLY);
	assert_int_equal(rf_pr_unclaim_disk(&disk), -EBUSY);
	assert_int_equal(rf_pr_find_claim(&disk, &key, &loop), 0);
	assert_int_equal(rf_pr_claim_disk(&disk, KEY), -EBUSY);
	close(reader);
}

static void disk_without_multipath_is_refused(void **state)
{
	const struct rf_pr_blockdev *path = &disk;

	(void)state;
	create_disk();
	assert_int_equal(rf_pr_hold_paths(&rf_pr_kernel_holds, &path, 1, KEY), -EOPNOTSUPP);
	assert_false(rf_pr_is_withdrawn(path));
	assert_false(is_claimed());
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_teardown(claim_outlasts_a_killed_process, remove_disk),
		cmocka_unit_test_teardown(disk_with_an_owner_is_refused, remove_disk),
		cmocka_unit_test_teardown(claim_belongs_to_one_disk, remove_disk),
		cmocka_unit_test_teardown(deferred_detach_is_no_hold, remove_disk),
		cmocka_unit_test_teardown(disk_without_multipath_is_refused, remove_disk),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
