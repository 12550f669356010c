/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Ends a freeze as `fsfreeze --unfreeze` does. See thaw.h. */
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/lib/sys/process.h"
#include "filesystem.h"
#include "thaw.h"

/*
 * Each filesystem gets its own process. FITHAW waits for any sync, because both take the lock
 * s_umount. It also writes, so it blocks while a filesystem below a loop device is frozen.
 */
static int thaw_device(const struct rf_stack_device *device, void *mounts)
{
	const char *name;
	pid_t pid;
	int fd;

	if (!rf_filesystem_exists(mounts, device) || (pid = rf_fork(NULL)) > 0)
		return 0;
	fd = rf_filesystem_open(mounts, device, RF_FILESYSTEM_ANY, &name);
	if (fd >= 0) {
		ioctl(fd, FITHAW, 0);
		close(fd);
	}
	if (!pid)
		_exit(0);
	return 0;
}

[[noreturn]] static void thaw_stacks(const char *devices, size_t devices_bytes)
{
	struct rf_stack_scan scan;
	const struct rf_stack_walk walk = {
		.scan = &scan, .visit = thaw_device, .ctx = &scan.mounts};
	const int rc = rf_stack_scan_all(&scan);

	rf_each_path (devices, devices_bytes, path)
		rf_stack_visit(&walk, path);
	while (wait(NULL) > 0)
		;
	_exit(rc != 0);
}

void rf_stack_thaw(const char *devices, size_t devices_bytes, int witness)
{
	const struct rf_child child = {.fds = {{witness}, witness >= 0},
				       .closes_other_fds = true};
	const pid_t pid = devices_bytes ? rf_fork(&child) : -1;

	if (pid > 0)
		waitpid(pid, NULL, 0);
	if (pid)
		return;
	if (!rf_fork(NULL))
		thaw_stacks(devices, devices_bytes);
	_exit(0);
}
