/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks a mounted filesystem. The kernel normally answers from its caches, but a cache miss on
 * stalled storage blocks uninterruptibly. The check therefore runs in a child process.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "daemon/lib/sys/mount_table.h"
#include "daemon/lib/sys/process.h"
#include "service_mount.h"

#define MOUNT_PROBE_TIMEOUT_MS 500
/* A filesystem counts as full if its free space is below both limits. */
#define FULL_PERCENT_FREE 5u
#define FULL_BYTES_FREE (32u << 20)
#define STALLED_PROBES_MAX 64u

enum mount_fault {
	MOUNT_NO_FAULT,
	MOUNT_MISSING,
	MOUNT_READ_ONLY,
	MOUNT_SHUT_DOWN,
	MOUNT_HIDDEN,
	MOUNT_FULL
};

/* Lists the children that have timed out, so that each device has at most one. */
static struct stalled_probe {
	pid_t pid; /* Is 0 in an unused entry. */
	char number[32];
} stalled_probes[STALLED_PROBES_MAX];

bool service_mount_has_option(const char *list, const char *option)
{
	while (*list) {
		size_t n = strcspn(list, ", \"'\n");

		if (n == strlen(option) && !strncmp(list, option, n))
			return true;
		list += n ?: 1;
	}
	return false;
}

struct mount_state {
	dev_t device;
	const char *path;
	int mount_id; /* Identifies the last mount of the device on the path. */
	enum mount_fault fault;
};

static int update_mount_state(void *state, struct libmnt_fs *fs)
{
	const char *type = mnt_fs_get_fstype(fs);
	struct mount_state *s = state;

	if (strcmp(mnt_fs_get_target(fs), s->path))
		return 0;
	if (mnt_fs_get_devno(fs) == s->device) {
		/* After an error, newer kernels show "emergency_ro" instead of "ro"
		 * (fs/ext4/super.c). */
		const bool is_read_only = rf_mount_has_option(fs, "ro") ||
					  rf_mount_has_option(fs, "emergency_ro");

		s->mount_id = mnt_fs_get_id(fs);
		s->fault = is_read_only ? MOUNT_READ_ONLY : MOUNT_NO_FAULT;
	} else if (!s->fault && mnt_fs_get_parent_id(fs) == s->mount_id) {
		/* FUSE and eCryptfs can be stacked on the directory that they use. */
		if (strncmp(type, "fuse", 4) && strcmp(type, "ecryptfs"))
			s->fault = MOUNT_HIDDEN;
	}
	return 0;
}

/* Reads the mounts of systemd, because the caller may have its own mount namespace. */
static enum mount_fault read_mount_state(const char *number, const char *path)
{
	struct mount_state s = {.path = path, .fault = MOUNT_MISSING};
	unsigned major, minor;

	if (sscanf(number, "%u:%u", &major, &minor) == 2)
		s.device = makedev(major, minor);
	return rf_mount_table_visit("/proc/1/mountinfo", update_mount_state, &s)
		       ? MOUNT_NO_FAULT
		       : s.fault;
}

static enum mount_fault probe_mount(const char *number, const char *directory)
{
	char path[PATH_MAX];
	struct stat st;

	/* After a shutdown, the kernel's xfs_vn_getattr() and ext4_xattr_get() return EIO. */
	if ((stat(directory, &st) || getxattr(directory, "security.ringfence", NULL, 0) < 0) &&
	    errno == EIO)
		return MOUNT_SHUT_DOWN;
	if (realpath(directory, path))
		return read_mount_state(number, path);
	return errno == ENOENT ? read_mount_state(number, directory) : MOUNT_NO_FAULT;
}

/* A program often deletes the file that did not fit, so a little free space still counts. */
static enum mount_fault probe_free_space(const char *number, const char *directory)
{
	struct statvfs fs;

	if (probe_mount(number, directory) || statvfs(directory, &fs))
		return MOUNT_NO_FAULT;
	if (fs.f_bavail < fs.f_blocks / 100 * FULL_PERCENT_FREE &&
	    fs.f_bavail * fs.f_frsize < FULL_BYTES_FREE)
		return MOUNT_FULL;
	return fs.f_favail ? MOUNT_NO_FAULT : MOUNT_FULL;
}

/* Reaps finished children. Returns an unused entry, or NULL if the device is still stalled. */
static struct stalled_probe *reserve_mount_probe(const char *number)
{
	struct stalled_probe *unused = NULL;

	for (struct stalled_probe *p = stalled_probes; p < stalled_probes + STALLED_PROBES_MAX;
	     p++) {
		if (p->pid && waitpid(p->pid, NULL, WNOHANG))
			p->pid = 0;
		if (!p->pid)
			unused = p;
		else if (!strcmp(p->number, number))
			return NULL;
	}
	return unused;
}

static enum mount_fault run_mount_probe(typeof(probe_mount) *run, const char *number,
					const char *directory)
{
	struct stalled_probe *probe = reserve_mount_probe(number);
	unsigned char fault = MOUNT_NO_FAULT;
	int result[2];
	pid_t pid;

	if (!probe || pipe2(result, O_CLOEXEC))
		return MOUNT_NO_FAULT;
	/* A blocked child must not keep the sockets and the output of its parent open. */
	pid = rf_fork(&(struct rf_child){.fds = RF_FDS(result[1]), .closes_other_fds = true});
	if (!pid) {
		fault = (unsigned char)run(number, directory);
		_exit(write(0, &fault, 1) == 1 ? 0 : 1);
	}
	close(result[1]);
	if (poll(&(struct pollfd){.fd = result[0], .events = POLLIN}, 1,
		 MOUNT_PROBE_TIMEOUT_MS) > 0 &&
	    read(result[0], &fault, 1) == 1) {
		waitpid(pid, NULL, 0);
	} else if (pid > 0) {
		probe->pid = pid;
		snprintf(probe->number, sizeof(probe->number), "%s", number);
	}
	close(result[0]);
	return fault;
}

bool service_mount_is_full(const char *number, const char *directory)
{
	return run_mount_probe(probe_free_space, number, directory) == MOUNT_FULL;
}

const char *service_mount_find_fault(const char *number, const char *directory,
				     bool allows_read_only)
{
	static const char *const phrases[] = {NULL, "is not mounted", "has become read-only",
					      "fails with I/O errors",
					      "is hidden by another mount"};
	const enum mount_fault fault = run_mount_probe(probe_mount, number, directory);

	return fault == MOUNT_READ_ONLY && allows_read_only ? NULL : phrases[fault];
}
