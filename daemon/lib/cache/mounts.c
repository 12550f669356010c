/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads /proc/PID/mountinfo. That file shows only the mounts below the root directory of the
 * process (proc_pid_mountinfo(5)), so it is read once for each pair of mount namespace and
 * root. See mounts.h.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <search.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/lib/sys/mount_table.h"
#include "mounts.h"

struct mount_scan {
	struct rf_mounts *mounts;
	ino_t own_namespace;
	void *views; /* The results of describe_view() so far, in a tree of tsearch(3). */
	/* The process whose table is being read, and its mount namespace. */
	pid_t pid;
	ino_t namespace;
};

static int add_mount(void *scan, struct libmnt_fs *fs)
{
	const struct mount_scan *s = scan;
	struct rf_mounts *mounts = s->mounts;
	struct rf_mount m = {.device = rf_mount_get_device(fs),
			     .id = (unsigned)mnt_fs_get_id(fs),
			     .pid = s->pid,
			     .is_local = s->namespace == s->own_namespace};
	struct rf_mount *grown;

	if (!m.device && strncmp(mnt_fs_get_fstype(fs), "fuse", 4))
		return 0;
	grown = reallocarray(mounts->mount, mounts->count + 1, sizeof(m));
	if (!grown)
		return -ENOMEM;
	mounts->mount = grown;
	m.path = strdup(mnt_fs_get_target(fs));
	if (!m.path)
		return -ENOMEM;
	mounts->mount[mounts->count++] = m;
	return 0;
}

/* Returns the inode of the mount namespace of a process, or 0 if it is not accessible. */
static ino_t read_mount_namespace(const char *process)
{
	char path[NAME_MAX + 16];
	struct stat st;

	snprintf(path, sizeof(path), "/proc/%s/ns/mnt", process);
	return stat(path, &st) ? 0 : st.st_ino;
}

/*
 * Allocates a text that identifies the namespace and the root of a process. Returns 0 or
 * -errno. stat(2) of the root could block on its storage, so the text has the path of the root.
 * A root that is hidden or unmounted can have the same path as another, so the beginning of the
 * mount table follows.
 */
static int describe_view(const struct mount_scan *s, const char *table, char **view)
{
	char link[32], root[PATH_MAX] = "", head[128] = "";
	const int fd = open(table, O_RDONLY | O_CLOEXEC);
	int rc = 0;

	if (fd < 0)
		return -errno;
	snprintf(link, sizeof(link), "/proc/%d/root", (int)s->pid);
	if (read(fd, head, sizeof(head) - 1) < 0 ||
	    (readlink(link, root, sizeof(root) - 1) < 0 && errno != ENAMETOOLONG))
		rc = -errno;
	close(fd);
	if (!rc && asprintf(view, "%ju %s %s", (uintmax_t)s->namespace, root, head) < 0)
		rc = -ENOMEM;
	return rc;
}

static int compare_views(const void *a, const void *b)
{
	return strcmp(a, b);
}

/* A view counts as read only after a success, because the process may exit at any time. */
static int add_process_mounts(struct mount_scan *s)
{
	char table[32], *view;
	int rc;

	snprintf(table, sizeof(table), "/proc/%d/mountinfo", (int)s->pid);
	rc = describe_view(s, table, &view);
	if (rc)
		return rc;
	if (!tfind(view, &s->views, compare_views)) {
		rc = rf_mount_table_visit(table, add_mount, s);
		if (!rc && tsearch(view, &s->views, compare_views))
			return 0;
	}
	free(view);
	return rc;
}

/*
 * Returns true for the errors of a process that is exiting or has become inaccessible
 * (mounts_open_common() in fs/proc_namespace.c).
 */
static bool is_process_gone(int rc)
{
	return rc == -ENOENT || rc == -ESRCH || rc == -EINVAL || rc == -EACCES;
}

/* A kernel thread has no program (proc_exe_link() in fs/proc/base.c), and no view of its own.
 */
static bool has_program(pid_t pid)
{
	char link[32], first;

	snprintf(link, sizeof(link), "/proc/%d/exe", (int)pid);
	return readlink(link, &first, 1) >= 0 || errno != ENOENT;
}

int rf_mounts_load(struct rf_mounts *mounts)
{
	struct mount_scan s = {.mounts = mounts, .own_namespace = read_mount_namespace("self")};
	DIR *processes = opendir("/proc");
	const struct dirent *e;
	int error = 0;

	*mounts = (struct rf_mounts){0};
	if (!processes)
		return -errno;
	while ((e = readdir(processes))) {
		int rc;

		s.pid = atoi(e->d_name);
		s.namespace =
			s.pid > 0 && has_program(s.pid) ? read_mount_namespace(e->d_name) : 0;
		rc = s.namespace ? add_process_mounts(&s) : 0;
		if (!error && !is_process_gone(rc))
			error = rc;
	}
	tdestroy(s.views, free);
	closedir(processes);
	return error;
}

int rf_mounts_load_process(struct rf_mounts *mounts, pid_t pid)
{
	struct mount_scan s = {
		.mounts = mounts, .own_namespace = read_mount_namespace("self"), .pid = pid};
	char text[32];

	*mounts = (struct rf_mounts){0};
	snprintf(text, sizeof(text), "%d", (int)pid);
	s.namespace = read_mount_namespace(text);
	snprintf(text, sizeof(text), "/proc/%d/mountinfo", (int)pid);
	return rf_mount_table_visit(text, add_mount, &s);
}

const struct rf_mount *rf_mounts_find(const struct rf_mounts *mounts, dev_t device)
{
	const struct rf_mount *found = NULL;

	for (const struct rf_mount *m = mounts->mount; m < mounts->mount + mounts->count; m++)
		if (device && m->device == device && (!found || m->is_local > found->is_local))
			found = m;
	return found;
}

void rf_mounts_free(struct rf_mounts *mounts)
{
	while (mounts->count)
		free(mounts->mount[--mounts->count].path);
	free(mounts->mount);
	mounts->mount = NULL;
}

bool rf_mount_contains(const struct rf_mount *m, const char *file)
{
	const size_t n = strlen(m->path);

	return !strncmp(file, m->path, n) && (!file[n] || file[n] == '/');
}
