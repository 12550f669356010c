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
#include <sys/wait.h>
#include <sys/xattr.h>
#include <unistd.h>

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

/* Reads the mounts of systemd, because the caller may have its own mount namespace. */
static enum mount_fault read_mount_state(const char *number, const char *path)
{
	FILE *in = fopen("/proc/1/mountinfo", "re");
	enum mount_fault fault = MOUNT_MISSING;
	char *line = NULL, device[32], target[PATH_MAX];
	size_t capacity = 0;
	int end = 0, id, parent, mount_id = -1;

	if (!in)
		return MOUNT_NO_FAULT;
	while (getline(&line, &capacity, in) > 0) {
		if (sscanf(line, "%d %d %31s %*s %4095s%n", &id, &parent, device, target,
			   &end) != 4)
			continue;
		if (strcmp(device, number)) {
			/* FUSE and eCryptfs can be stacked on the directory that they use. */
			if (!fault && !strcmp(target, path) && parent == mount_id &&
			    !strstr(line, " - fuse") && !strstr(line, " - ecryptfs "))
				fault = MOUNT_HIDDEN;
			continue;
		}
		/*
		 * mountinfo escapes whitespace and backslashes. If the mount point contains
		 * any, only the device number is compared.
		 */
		if (strcmp(target, path) && !strpbrk(path, " \t\n\\"))
			continue;
		mount_id = id;
		/*
		 * After an error, newer kernels show "emergency_ro" instead of "ro"
		 * (fs/ext4/super.c).
		 */
		fault = service_mount_has_option(line + end, "ro") ||
					service_mount_has_option(line + end, "emergency_ro")
				? MOUNT_READ_ONLY
				: MOUNT_NO_FAULT;
	}
	if (!feof(in))
		fault = MOUNT_NO_FAULT;
	free(line);
	fclose(in);
	return fault;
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
	pid = fork();
	if (!pid) {
		/*
		 * A blocked child must not keep the sockets and the output of its parent open.
		 */
		dup2(result[1], 0);
		close_range(1, ~0u, 0);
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
