/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Counts the processes that query the loop devices for a writeback. */
#include <errno.h>
#include <fcntl.h>
#include <linux/loop.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <cmocka.h>

#include "daemon/lib/cache/loops.h"
#include "daemon/service/stop/writeback.h"

#define LOOPS 16u
#define LOWER_DEVICE makedev(4000, 1)

static unsigned forks, hung_loops;
/* Marks the loop devices of this process. */
static char marker[32];

int __real_ioctl(int fd, unsigned long request, void *argument);
int __wrap_ioctl(int fd, unsigned long request, void *argument);

int __wrap_ioctl(int fd, unsigned long request, void *argument)
{
	const int rc = __real_ioctl(fd, request, argument);
	struct loop_info64 *info = argument;

	if (rc || request != LOOP_GET_STATUS64 || strcmp((char *)info->lo_file_name, marker))
		return rc;
	while (info->lo_offset / 512 < hung_loops)
		pause();
	info->lo_rdevice = LOWER_DEVICE;
	return 0;
}

static void count_fork(void)
{
	forks++;
}

/* The device detaches itself when this process exits. */
static void attach_loop(int control, int file, unsigned number)
{
	struct loop_config config = {
		.fd = (uint32_t)file,
		.info = {.lo_offset = 512ull * number, .lo_flags = LO_FLAGS_AUTOCLEAR}};
	char path[32];

	strcpy((char *)config.info.lo_file_name, marker);
	for (;;) {
		int fd;

		snprintf(path, sizeof(path), "/dev/loop%d",
			 __real_ioctl(control, LOOP_CTL_GET_FREE, NULL));
		fd = open(path, O_RDWR | O_CLOEXEC);
		assert_true(fd >= 0);
		if (!__real_ioctl(fd, LOOP_CONFIGURE, &config))
			return;
		assert_int_equal(errno, EBUSY); /* Another test has taken the device. */
		close(fd);
	}
}

static unsigned count_answered_loops(void)
{
	struct rf_loop_devices loops;
	unsigned count = 0;

	forks = 0;
	assert_int_equal(rf_loop_devices_load(&loops, &(struct rf_mounts){0}), 0);
	rf_each_loop_device (&loops, l)
		count += l->lower == LOWER_DEVICE;
	rf_loop_devices_free(&loops);
	return count;
}

static void test_processes_do_not_follow_the_devices(void **)
{
	const int control = open("/dev/loop-control", O_RDWR | O_CLOEXEC);
	const int file = memfd_create("loops", MFD_CLOEXEC);
	char error[RF_STOP_TEXT_BYTES];

	if (control < 0)
		skip();
	snprintf(marker, sizeof(marker), "test-loops-%d", getpid());
	assert_int_equal(ftruncate(file, 1 << 20), 0);
	assert_int_equal(pthread_atfork(count_fork, NULL, NULL), 0);
	for (unsigned i = 0; i < LOOPS; i++)
		attach_loop(control, file, i);

	assert_true(rf_volume_write_back(&(struct rf_volume_storage){.volume = marker},
					 (struct rf_writeback){}, error));
	assert_int_equal(forks, 0);

	assert_int_equal(count_answered_loops(), LOOPS);
	assert_true(forks < LOOPS); /* One is enough, unless this machine stalls. */

	hung_loops = 3;
	assert_int_equal(count_answered_loops(), LOOPS - hung_loops);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_processes_do_not_follow_the_devices)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
