/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Provides a block device that loses writes (see lossy_medium.h). */
#include "lossy_medium.h"

#include <fcntl.h>
#include <linux/loop.h>
#include <sched.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lab.h"

/* Enters a private mount namespace, so that the mounts disappear even if the test crashes. */
bool medium_can_run(void)
{
	if (unshare(CLONE_NEWNS) || mount("none", "/", NULL, MS_REC | MS_PRIVATE, NULL)) {
		puts("needs root (mounts)");
		return false;
	}
	if (access("/dev/loop-control", R_OK | W_OK)) {
		puts("needs loop devices");
		return false;
	}
	return true;
}

static void mount_tmpfs(struct medium *m, unsigned long flags, uint64_t bytes)
{
	char size[64];

	snprintf(size, sizeof(size), "size=%llu", (unsigned long long)bytes);
	assert_int_equal(mount("none", m->dir, "tmpfs", flags, size), 0);
}

/* Attaches `file` to a free loop device. Retries if another process takes the device first. */
static void attach_loop_device(struct medium *m, int file)
{
	struct loop_config config = {.fd = (uint32_t)file, .info.lo_flags = LO_FLAGS_AUTOCLEAR};
	int control = open("/dev/loop-control", O_RDWR | O_CLOEXEC);
	bool taken = false;

	assert_true(control >= 0);
	for (int i = 0; i < 50 && !taken; i++) {
		snprintf(m->device, sizeof(m->device), "/dev/loop%d",
			 ioctl(control, LOOP_CTL_GET_FREE));
		m->fd = open(m->device, O_RDWR | O_CLOEXEC);
		taken = m->fd >= 0 && !ioctl(m->fd, LOOP_CONFIGURE, &config);
		if (!taken && m->fd >= 0)
			close(m->fd);
	}
	close(control);
	assert_true(taken);
}

void medium_make(struct medium *m, const char *in, uint64_t bytes, uint64_t capacity)
{
	char path[320];
	int file;

	snprintf(m->dir, sizeof(m->dir), "%s/medium", in);
	assert_int_equal(mkdir(m->dir, 0700), 0);
	mount_tmpfs(m, 0, capacity);
	snprintf(path, sizeof(path), "%s/disk", m->dir);
	file = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	assert_true(file >= 0);
	assert_int_equal(ftruncate(file, (off_t)bytes), 0);
	attach_loop_device(m, file);
	close(file);
}

void medium_write_back(struct medium *m)
{
	sync_file_range(m->fd, 0, 0,
			SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE |
				SYNC_FILE_RANGE_WAIT_AFTER);
}

void medium_heal(struct medium *m)
{
	mount_tmpfs(m, MS_REMOUNT, 1u << 30);
}

void medium_remove(struct medium *m)
{
	close(m->fd);
	umount2(m->dir, MNT_DETACH);
	rmdir(m->dir);
}
