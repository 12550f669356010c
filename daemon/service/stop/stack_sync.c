/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Writes back a stack of block devices and filesystems. See stack_sync.h. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/mount.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "daemon/lib/cache/lun_cache.h"
#include "daemon/lib/cache/page_cache.h"
#include "ringfence/error.h"
#include "stack_sync.h"

/* Equal paths in two mount namespaces can make a loop device seem to be stacked on itself. */
#define LOOP_DEPTH_MAX 3u

struct stack_walk {
	struct rf_stack_sync *sync;
	const struct rf_mounts *mounts;
	const struct rf_loop_devices *loops;
	unsigned loop_depth;
};

static void record_sync_error(const struct stack_walk *w, const char *path, int rc)
{
	if (rc && !*w->sync->error)
		snprintf(w->sync->error, sizeof(w->sync->error),
			 "The writeback of %.100s failed: %s.", path, rf_error_text(-rc));
}

/*
 * Opens the root of a mount. A mount of this namespace is opened through a detached copy
 * (open_tree(2)), because steps/unmount.c kills each process that keeps the original busy. The
 * kernel copies no mount of another namespace, but that step does not unmount one either.
 */
static int open_mount_root(const char *path)
{
	const int copy =
		(int)syscall(SYS_open_tree, AT_FDCWD, path, OPEN_TREE_CLONE | O_CLOEXEC);
	const int fd = openat(copy, copy < 0 ? path : ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	const int error = errno;

	if (copy >= 0)
		close(copy);
	errno = error;
	return fd;
}

/* Syncs the filesystem on `device` through one of its mounts. Returns false if none is
 * reachable. */
static bool sync_filesystem(const struct stack_walk *w, dev_t device)
{
	const struct rf_mount *end = w->mounts->mount + w->mounts->count;

	for (const struct rf_mount *m = w->mounts->mount; m < end; m++) {
		char path[PATH_MAX];
		struct stat st = {0};
		int fd, rc;

		if (m->device != device)
			continue;
		snprintf(path, sizeof(path), "/proc/%d/root%s", (int)m->pid, m->path);
		fd = open_mount_root(path);
		rc = fd < 0 || fstat(fd, &st) ? -errno : 0;
		/* Another mount may hide this one. A filesystem that was shut down gives EIO.
		 */
		if (!rc && major(st.st_dev) && st.st_dev != device)
			rc = -ENOENT;
		if (!rc || rc == -EIO)
			record_sync_error(w, m->path, rc ?: syncfs(fd) ? -errno : 0);
		if (fd >= 0)
			close(fd);
		if (!rc && st.st_dev == device)
			return true;
	}
	return false;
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

/* Syncs a filesystem that no path reaches, because it is hidden or was lazily unmounted. */
static void sync_unreachable_filesystem(const struct stack_walk *w, const char *path,
					const char *name)
{
	static const struct {
		const char *type, *option, *unusable_value;
	} types[] = {{"ext4", "sb", "4294967295"}, {"xfs", "logdev", "/dev/null"}};
	char live[PATH_MAX];

	for (size_t i = 0; i < sizeof(types) / sizeof(*types); i++) {
		int fd;

		snprintf(live, sizeof(live), "/sys/fs/%s/%s", types[i].type, name);
		if (access(live, F_OK))
			continue;
		fd = open_live_filesystem(path, types[i].type, types[i].option,
					  types[i].unusable_value);
		if (fd >= 0 ? syncfs(fd) : errno == EIO)
			record_sync_error(w, path, -errno);
		if (fd >= 0)
			close(fd);
	}
}

static int sync_device(int fd, const char *path, const char *name, void *walk);

static void sync_stack(void *walk, const char *path)
{
	struct stack_walk upper = *(const struct stack_walk *)walk;

	if (upper.loop_depth++ <= LOOP_DEPTH_MAX)
		record_sync_error(&upper, path, rf_lun_visit(path, sync_device, &upper));
}

static int sync_device(int fd, const char *path, const char *name, void *walk)
{
	const struct stack_walk *w = walk;
	struct stat st;

	if (fstat(fd, &st))
		return -errno;
	rf_each_loop_device (w->loops, l)
		if (*name && rf_loop_device_is_on(l, w->mounts, st.st_rdev))
			sync_stack(walk, l->path);
	snprintf(w->sync->name, sizeof(w->sync->name), "%s", name);
	/*
	 * A new descriptor would report an error of an earlier epoch that no process has
	 * received (errseq_sample() in lib/errseq.c). This call only consumes such an error.
	 */
	sync_file_range(fd, 0, 1, SYNC_FILE_RANGE_WAIT_BEFORE);
	if (*name) {
		if (!sync_filesystem(w, st.st_rdev))
			sync_unreachable_filesystem(w, path, name);
		/*
		 * BLKFLSBUF also syncs an unreachable filesystem of any other type, but
		 * reports no error (blkdev_flushbuf() in block/ioctl.c).
		 */
		rf_page_cache_drop(path);
	}
	record_sync_error(w, path, rf_page_cache_write_fd(fd));
	return 0;
}

void rf_stack_sync_run(struct rf_stack_sync *sync, const struct rf_mounts *mounts,
		       const struct rf_loop_devices *loops, const char *path)
{
	sync_stack(&(struct stack_walk){.sync = sync, .mounts = mounts, .loops = loops}, path);
	sync->is_done = true;
}
