/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reaches the filesystem on a device of a stack. See filesystem.h. */
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <linux/mount.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "filesystem.h"

/* An exclusive open would also detect a filesystem, but could make a concurrent mount fail. */
uint64_t rf_filesystem_get_instance(const struct rf_stack_device *device)
{
	char pattern[PATH_MAX];
	struct stat st = {};
	glob_t matches;

	snprintf(pattern, sizeof(pattern), "/sys/fs/{ext4,xfs,f2fs,btrfs/*/devices}/%s",
		 device->name);
	if (!*device->name || glob(pattern, GLOB_BRACE | GLOB_NOSORT, NULL, &matches))
		return 0;
	lstat(matches.gl_pathv[0], &st);
	globfree(&matches);
	return st.st_ino;
}

bool rf_filesystem_exists(const struct rf_mounts *mounts, const struct rf_stack_device *device)
{
	return rf_mounts_find(mounts, device->number) || rf_filesystem_get_instance(device);
}

/*
 * Opens the root of a mount, and returns the descriptor or -errno. A mount of this namespace is
 * opened through a detached copy (open_tree(2)), because the stop of a service kills each
 * process that keeps the original busy. The kernel copies no mount of another namespace.
 */
static int open_mount_root(const struct rf_mount *m, enum rf_filesystem_handle handle)
{
	char path[PATH_MAX];
	struct statx st;
	int copy, fd;

	snprintf(path, sizeof(path), "/proc/%d/root%s", (int)m->pid, m->path);
	if (statx(AT_FDCWD, path, AT_STATX_DONT_SYNC | AT_NO_AUTOMOUNT, STATX_MNT_ID, &st))
		return -errno;
	if (st.stx_mask & STATX_MNT_ID && st.stx_mnt_id != m->id)
		return -ENOENT; /* Another mount hides this one. */
	copy = (int)syscall(SYS_open_tree, AT_FDCWD, path, OPEN_TREE_CLONE | O_CLOEXEC);
	if (copy < 0 && handle == RF_FILESYSTEM_DETACHED)
		return -ENOENT;
	fd = openat(copy, copy < 0 ? path : ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0)
		fd = -errno;
	if (copy >= 0)
		close(copy);
	return fd;
}

/* The mount may have been removed since the check. btrfs has anonymous device numbers. */
static bool is_on_other_device(int fd, dev_t device)
{
	struct stat st;

	return !fstat(fd, &st) && major(st.st_dev) && st.st_dev != device;
}

/*
 * Opens the root of the filesystem that is in use on `path`, through a new detached mount.
 * Returns -1 with errno on failure. The kernel reuses the superblock and ignores the options
 * (get_tree_bdev() in fs/super.c). If the filesystem has been unmounted meanwhile, the unusable
 * option makes the call fail before it writes.
 */
static int open_live_filesystem(const char *path, const char *type, const char *option,
				const char *value)
{
	const int context = (int)syscall(SYS_fsopen, type, FSOPEN_CLOEXEC);
	int mount = -1, fd = -1, error;

	if (context < 0)
		return -1;
	if (!syscall(SYS_fsconfig, context, FSCONFIG_SET_STRING, "source", path, 0) &&
	    !syscall(SYS_fsconfig, context, FSCONFIG_SET_STRING, option, value, 0) &&
	    !syscall(SYS_fsconfig, context, FSCONFIG_CMD_CREATE, NULL, NULL, 0))
		mount = (int)syscall(SYS_fsmount, context, FSMOUNT_CLOEXEC, 0);
	if (mount >= 0)
		fd = openat(mount, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	error = errno;
	if (mount >= 0)
		close(mount);
	close(context);
	errno = error;
	return fd;
}

/* Opens a filesystem that no path reaches, because it is hidden or was lazily unmounted. */
static int open_unreachable_filesystem(const struct rf_stack_device *device)
{
	static const struct {
		const char *type, *option, *unusable_value;
	} types[] = {{"ext4", "sb", "4294967295"}, {"xfs", "logdev", "/dev/null"}};
	char live[PATH_MAX];

	for (size_t i = 0; *device->name && i < sizeof(types) / sizeof(*types); i++) {
		int fd;

		snprintf(live, sizeof(live), "/sys/fs/%s/%s", types[i].type, device->name);
		if (access(live, F_OK))
			continue;
		fd = open_live_filesystem(device->path, types[i].type, types[i].option,
					  types[i].unusable_value);
		return fd >= 0 ? fd : errno == EIO ? -EIO : -ENOENT;
	}
	return -ENOENT;
}

int rf_filesystem_open(const struct rf_mounts *mounts, const struct rf_stack_device *device,
		       enum rf_filesystem_handle handle, const char **name)
{
	for (const struct rf_mount *m = mounts->mount; m < mounts->mount + mounts->count; m++) {
		const int fd = m->device && m->device == device->number
				       ? open_mount_root(m, handle)
				       : -ENOENT;

		*name = m->path;
		if (fd >= 0 && is_on_other_device(fd, m->device))
			close(fd);
		else if (fd >= 0 || fd == -EIO)
			return fd;
	}
	*name = device->path;
	return open_unreachable_filesystem(device);
}
