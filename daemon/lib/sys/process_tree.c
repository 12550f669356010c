/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tracks and signals a process tree through its cgroup and through /proc. See process_tree.h.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <limits.h>
#include <linux/magic.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "mount_table.h"
#include "pidfd.h"
#include "process_tree.h"
#include "sysfs.h"

/*
 * Limit the depth of the search through the process tree, so that the search finishes even if
 * processes keep forking and exiting.
 */
#define DEPTH_MAX 4096
#define SCANS_MAX 8

static int store_cgroup_mount(void *mount, struct libmnt_fs *fs)
{
	if (strcmp(mnt_fs_get_fstype(fs), "cgroup2"))
		return 0;
	snprintf(mount, RF_TREE_PATH_BYTES, "%s", mnt_fs_get_target(fs));
	return 1;
}

/*
 * Returns the mount point of cgroup v2, or "" if it is not mounted. The result is cached,
 * because hosts with containers can have thousands of mounts.
 */
static const char *find_cgroup_mount(void)
{
	static char mount[RF_TREE_PATH_BYTES];
	static bool has_searched;

	if (!has_searched)
		has_searched =
			rf_mount_table_visit(RF_OWN_MOUNTS, store_cgroup_mount, mount) >= 0;
	return mount;
}

/*
 * Writes the directory of the cgroup of a process to `path`. Returns false if it cannot be
 * determined. The path of a cgroup outside the caller's namespace starts with "/..". The mount
 * table also lists a hierarchy that another mount covers.
 */
static bool get_cgroup_path(pid_t pid, char *path, size_t bytes)
{
	const char *mount = find_cgroup_mount();
	char line[PATH_MAX];
	bool is_found = false;
	struct statfs fs;
	FILE *f;

	snprintf(line, sizeof(line), pid ? "/proc/%d/cgroup" : "/proc/self/cgroup", (int)pid);
	f = *mount ? fopen(line, "re") : NULL;
	while (f && !is_found && fgets(line, sizeof(line), f))
		is_found = !strncmp(line, "0::/", 4) && strncmp(line, "0::/..", 6);
	if (f)
		fclose(f);
	line[strcspn(line, "\n")] = 0;
	return is_found &&
	       snprintf(path, bytes, "%s%s", mount, line[4] ? line + 3 : "") < (int)bytes &&
	       !statfs(path, &fs) && fs.f_type == CGROUP2_SUPER_MAGIC;
}

int rf_cgroup_open(pid_t pid)
{
	char path[PATH_MAX];
	int fd;

	if (!get_cgroup_path(pid, path, sizeof(path)))
		return -ENOENT;
	fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	/* cppcheck-suppress resourceLeak ; the caller receives the descriptor. */
	return fd < 0 ? -errno : fd;
}

/*
 * The parent can be covered by another mount, or lie outside the mount of the descriptor. The
 * cgroup would then appear to be removed, so only rmdir(2) uses that path.
 */
void rf_tree_from_fd(struct rf_tree *t, int fd, const char *name)
{
	snprintf(t->cgroup, sizeof(t->cgroup), "/proc/self/fd/%d/.", fd);
	snprintf(t->removal_path, sizeof(t->removal_path), "/proc/self/fd/%d/../%s", fd, name);
}

/* Does nothing before Linux 5.14, which added cgroup.kill. */
static void kill_cgroup(const struct rf_tree *t)
{
	char path[RF_TREE_PATH_BYTES + 32];
	int fd;

	snprintf(path, sizeof(path), "%s/cgroup.kill", t->cgroup);
	fd = open(path, O_WRONLY | O_CLOEXEC);
	if (fd < 0)
		return;
	(void)!write(fd, "1", 1);
	close(fd);
}

void rf_tree_find(struct rf_tree *t, const char *name)
{
	char own[RF_TREE_PATH_BYTES];

	*t->removal_path = 0;
	if (!get_cgroup_path(0, own, sizeof(own)) ||
	    snprintf(t->cgroup, sizeof(t->cgroup), "%s/%s", own, name) >=
		    (int)sizeof(t->cgroup))
		*t->cgroup = 0;
}

void rf_tree_create(struct rf_tree *t, const char *name)
{
	rf_tree_find(t, name);
	if (*t->cgroup && mkdir(t->cgroup, 0755) < 0)
		*t->cgroup = 0;
}

/* The key covers all cgroups below (Documentation/admin-guide/cgroup-v2.rst). */
bool rf_tree_is_empty(const struct rf_tree *t)
{
	char path[RF_TREE_PATH_BYTES + 32], text[128] = "";
	ssize_t rc;

	if (!*t->cgroup)
		return true;
	snprintf(path, sizeof(path), "%s/cgroup.events", t->cgroup);
	rc = rf_sysfs_read(path, text, sizeof(text) - 1);
	/* Only an empty cgroup can be removed. */
	return rc == -ENOENT || rc == -ENODEV || strstr(text, "populated 0");
}

static FTS *open_cgroup_walk(const struct rf_tree *t)
{
	return fts_open((char *[]){(char *)t->cgroup, NULL},
			FTS_PHYSICAL | FTS_NOCHDIR | FTS_NOSTAT, NULL);
}

void rf_tree_destroy(struct rf_tree *t)
{
	const char *top = *t->removal_path ? t->removal_path : t->cgroup;
	FTS *walk = *t->cgroup && rmdir(top) && errno == EBUSY ? open_cgroup_walk(t) : NULL;

	for (const FTSENT *e; walk && (e = fts_read(walk));)
		if (e->fts_info == FTS_DP)
			rmdir(e->fts_level == FTS_ROOTLEVEL ? top : e->fts_path);
	if (walk)
		fts_close(walk);
	*t->cgroup = 0;
}

pid_t rf_tree_signal_members(const struct rf_tree *t, int sig)
{
	FTS *walk = open_cgroup_walk(t);
	pid_t first = 0;

	if (sig == SIGKILL)
		kill_cgroup(t);
	for (const FTSENT *e; walk && (e = fts_read(walk));) {
		FILE *f = strcmp(e->fts_name, "cgroup.procs") ? NULL : fopen(e->fts_path, "re");

		/* A process outside the caller's PID namespace is listed as 0. */
		for (int pid; f && fscanf(f, "%d", &pid) == 1;)
			if (pid > 0 && !kill(pid, sig))
				first = first ?: pid;
		if (f)
			fclose(f);
	}
	if (walk)
		fts_close(walk);
	return first;
}

struct pid_list {
	pid_t *pid;
	size_t count, capacity;
};

static void append_pid(struct pid_list *p, pid_t pid)
{
	if (p->count == p->capacity) {
		size_t capacity = p->capacity ? 2 * p->capacity : 64;
		pid_t *at = realloc(p->pid, capacity * sizeof(*at));

		if (!at)
			return; /* Memory is exhausted, so omit this process. The next scan of
				   /proc finds it again. */
		p->pid = at;
		p->capacity = capacity;
	}
	p->pid[p->count++] = pid;
}

static pid_t read_parent_pid(pid_t pid)
{
	char path[64], text[512], *end;
	ssize_t n;

	snprintf(path, sizeof(path), "/proc/%d/stat", (int)pid);
	n = rf_sysfs_read(path, text, sizeof(text) - 1);
	text[n > 0 ? n : 0] = 0;
	/*
	 * The format is "PID (name) STATE PPID". The name can contain any character, so search
	 * for the last parenthesis.
	 */
	end = strrchr(text, ')');
	return end && strlen(end) > 4 ? (pid_t)atoi(end + 4) : -1;
}

static bool is_descendant(pid_t pid, pid_t root)
{
	for (int depth = 0; depth < DEPTH_MAX && pid > 1; depth++) {
		pid = read_parent_pid(pid);
		if (pid == root)
			return true;
	}
	return false;
}

/*
 * Adds the children of a process to the list. The kernel lists the children of each thread
 * separately.
 */
static void add_children(struct pid_list *p, pid_t parent)
{
	char path[320];
	struct dirent *e;
	DIR *tasks;
	int child;

	snprintf(path, sizeof(path), "/proc/%d/task", (int)parent);
	tasks = opendir(path);
	while (tasks && (e = readdir(tasks))) {
		FILE *f = NULL;

		snprintf(path, sizeof(path), "/proc/%d/task/%s/children", (int)parent,
			 e->d_name);
		if (*e->d_name != '.')
			f = fopen(path, "re");
		while (f && fscanf(f, "%d", &child) == 1)
			append_pid(p, child);
		if (f)
			fclose(f);
	}
	if (tasks)
		closedir(tasks);
}

static void collect_descendants(struct pid_list *p, pid_t root)
{
	size_t generation;

	p->count = 0;
	add_children(p, root);
	generation = p->count;
	for (size_t i = 0, depth = 1; i < p->count && depth < DEPTH_MAX; i++) {
		add_children(p, p->pid[i]);
		if (i + 1 == generation) {
			generation = p->count;
			depth++;
		}
	}
}

/*
 * Signals a process if it is still a descendant of `root`. The signal goes through a pidfd,
 * because the PID may have been reused since the scan.
 */
static void signal_descendant(pid_t pid, pid_t root, int sig)
{
	int fd = pidfd_open(pid, 0);

	if (fd < 0)
		return;
	if (is_descendant(pid, root))
		pidfd_send_signal(fd, sig, NULL, 0);
	close(fd);
}

void rf_tree_signal(const struct rf_tree *t, pid_t root, pid_t except_pgid, int sig)
{
	struct pid_list found = {0};
	size_t before;

	if (sig == SIGKILL && *t->cgroup)
		kill_cgroup(t);
	/*
	 * A child that exits while the kernel lists the children can hide its siblings
	 * (proc(5)). Repeat the scan until two scans find the same number of processes.
	 */
	for (int scan = 0; root && scan < SCANS_MAX; scan++) {
		before = found.count;
		collect_descendants(&found, root);
		if (found.count == before)
			break;
	}
	for (size_t i = 0; i < found.count; i++)
		if (!except_pgid || getpgid(found.pid[i]) != except_pgid)
			signal_descendant(found.pid[i], root, sig);
	free(found.pid);
}
