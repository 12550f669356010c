/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests the readers of mount tables in a private mount namespace. A tmpfs whose source is a
 * device node stands for btrfs, which also has an anonymous device number.
 */
#include <errno.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <signal.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "daemon/lib/sys/mount_table.h"
#include "daemon/lib/sys/process.h"
#include "daemon/lib/cache/mounts.h"

/* This major number is reserved for local use, and the node is never opened. */
#define DEVICE makedev(60, 123)
#define DIRECTORY "/dev/mount point"

static void enter_private_dev(void)
{
	if (unshare(CLONE_NEWNS) || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) ||
	    mount("none", "/dev", "tmpfs", 0, NULL) || mknod("/dev/volume", S_IFBLK, DEVICE))
		skip();
	assert_int_equal(mkdir(DIRECTORY, 0700), 0);
	assert_int_equal(mkdir("/dev/jail", 0700), 0);
}

static void mount_is_found_by_device_and_option(void **state)
{
	struct rf_mount_point m;

	(void)state;
	enter_private_dev();
	assert_int_equal(rf_mount_find(DEVICE, NULL, &m), 0);
	assert_int_equal(mount("/dev/volume", DIRECTORY, "tmpfs", 0, NULL), 0);
	assert_int_equal(rf_mount_find(DEVICE, "rw", &m), 1);
	assert_string_equal(m.directory, DIRECTORY);
	assert_string_equal(m.type, "tmpfs");
	assert_int_equal(mount(NULL, DIRECTORY, NULL, MS_REMOUNT | MS_BIND | MS_RDONLY, NULL),
			 0);
	assert_int_equal(rf_mount_find(DEVICE, "rw", &m), 0);
	assert_int_equal(rf_mount_find(DEVICE, "ro", &m), 1);
	assert_int_equal(umount(DIRECTORY), 0);
}

static void unreadable_table_is_an_error(void **state)
{
	(void)state;
	assert_int_equal(rf_mount_table_visit("/nonexistent", NULL, NULL), -ENOENT);
	assert_true(rf_mount_table_visit("/", NULL, NULL) < 0);
}

/* An unmounted root has the path "/", like the root of the namespace. */
static bool change_root(bool is_unmounted)
{
	if (is_unmounted && mount("none", "/dev/jail", "tmpfs", 0, NULL))
		return false;
	return !chdir("/dev/jail") && !(is_unmounted && umount2(".", MNT_DETACH)) &&
	       !chroot(".");
}

/* Creates a namespace with two processes, of which only the second can see the mount. */
static void run_namespace(bool is_root_unmounted, int ready)
{
	pid_t second;

	if (unshare(CLONE_NEWNS) || mount("/dev/volume", DIRECTORY, "tmpfs", 0, NULL))
		_exit(1);
	second = rf_fork(&(struct rf_child){.death_signal = SIGKILL, .closes_other_fds = true});
	if (second &&
	    (!change_root(is_root_unmounted) || write(ready, &second, sizeof(second)) < 0))
		_exit(1);
	for (;;)
		pause();
}

static void assert_second_process_is_read(bool is_root_unmounted)
{
	struct rf_mounts mounts;
	unsigned found = 0;
	pid_t first, second;
	int ready[2];

	assert_int_equal(pipe(ready), 0);
	first = rf_fork(&(struct rf_child){.death_signal = SIGKILL});
	assert_true(first >= 0);
	if (!first)
		run_namespace(is_root_unmounted, ready[1]);
	close(ready[1]);
	assert_int_equal(read(ready[0], &second, sizeof(second)), sizeof(second));
	close(ready[0]);
	assert_int_equal(rf_mounts_load(&mounts), 0);
	for (const struct rf_mount *m = mounts.mount; m < mounts.mount + mounts.count; m++)
		if (m->device == DEVICE && m->pid == second) {
			assert_string_equal(m->path, DIRECTORY);
			assert_false(m->is_local);
			found++;
		}
	rf_mounts_free(&mounts);
	kill(first, SIGKILL);
	waitpid(first, NULL, 0);
	assert_int_equal(found, 1);
}

static void process_with_another_root_hides_no_mount(void **state)
{
	(void)state;
	enter_private_dev();
	assert_second_process_is_read(false);
	assert_second_process_is_read(true);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(unreadable_table_is_an_error),
		cmocka_unit_test(mount_is_found_by_device_and_option),
		cmocka_unit_test(process_with_another_root_hides_no_mount),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
