/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads /proc/PID/mountinfo (proc_pid_mountinfo(5)) once for each namespace. See mounts.h. */
#include <dirent.h>
#include <errno.h>
#include <search.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "mounts.h"

/* Replaces the octal escapes, such as \040 for a space. */
static void unescape_mount_path(char *path)
{
	unsigned char c;
	char *to = path;

	for (const char *from = path; *from; to++)
		if (*from == '\\' && strspn(from + 1, "01234567") >= 3 &&
		    sscanf(from + 1, "%3hho", &c) == 1) {
			*to = (char)c;
			from += 4;
		} else {
			*to = *from++;
		}
	*to = 0;
}

static int add_mount(struct rf_mounts *mounts, pid_t pid, bool is_local, const char *line)
{
	const char *type = strstr(line, " - ");
	struct rf_mount m = {.pid = pid, .is_local = is_local}, *grown;
	char source[256] = "";
	unsigned major, minor;
	struct stat st;

	if (!type || sscanf(line, "%*s %*s %u:%u %*s %ms", &major, &minor, &m.path) != 3)
		return 0;
	sscanf(type, " - %*s %255s", source);
	/* btrfs has an anonymous device number, so only its source names the device. */
	if (major)
		m.device = makedev(major, minor);
	else if (!strncmp(source, "/dev/", 5) && !stat(source, &st) && S_ISBLK(st.st_mode))
		m.device = st.st_rdev;
	if (!m.device && strncmp(type, " - fuse", 7)) {
		free(m.path);
		return 0;
	}
	grown = reallocarray(mounts->mount, mounts->count + 1, sizeof(m));
	if (!grown) {
		free(m.path);
		return -ENOMEM;
	}
	unescape_mount_path(m.path);
	mounts->mount = grown;
	mounts->mount[mounts->count++] = m;
	return 0;
}

/* A process that has exited meanwhile has no mounts. */
static int add_process_mounts(struct rf_mounts *mounts, pid_t pid, bool is_local)
{
	char path[64], *line = NULL;
	size_t capacity = 0;
	int rc = 0;
	FILE *in;

	snprintf(path, sizeof(path), "/proc/%d/mountinfo", (int)pid);
	in = fopen(path, "re");
	if (!in)
		return 0;
	while (!rc && getline(&line, &capacity, in) > 0)
		rc = add_mount(mounts, pid, is_local, line);
	free(line);
	fclose(in);
	return rc;
}

static int compare_namespaces(const void *a, const void *b)
{
	return ((uintptr_t)a > (uintptr_t)b) - ((uintptr_t)a < (uintptr_t)b);
}

static void keep_namespace_key(void *key)
{
	(void)key;
}

int rf_mounts_load(struct rf_mounts *mounts)
{
	DIR *processes = opendir("/proc");
	const struct dirent *e;
	struct stat own = {0};
	void *seen = NULL;
	int rc = 0;

	*mounts = (struct rf_mounts){0};
	if (!processes)
		return -errno;
	stat("/proc/self/ns/mnt", &own);
	while (!rc && (e = readdir(processes))) {
		const pid_t pid = atoi(e->d_name);
		char path[64];
		struct stat st;

		snprintf(path, sizeof(path), "/proc/%d/ns/mnt", (int)pid);
		if (pid <= 0 || stat(path, &st) ||
		    tfind((void *)(uintptr_t)st.st_ino, &seen, compare_namespaces))
			continue;
		rc = tsearch((void *)(uintptr_t)st.st_ino, &seen, compare_namespaces)
			     ? add_process_mounts(mounts, pid, st.st_ino == own.st_ino)
			     : -ENOMEM;
	}
	tdestroy(seen, keep_namespace_key);
	closedir(processes);
	return rc;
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
