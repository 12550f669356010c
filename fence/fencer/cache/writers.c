/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Searches /proc for the writers of devices. See writers.h and proc(5). */
#include <dirent.h>
#include <fcntl.h>
#include <linux/kcmp.h>
#include <linux/loop.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "daemon/lib/sys/block.h"
#include "writers.h"

static bool is_searched(const struct rf_writer_search *s, mode_t type, dev_t number)
{
	for (unsigned i = 0; i < s->devices; i++)
		if (s->device[i].type == type && s->device[i].number == number)
			return true;
	return false;
}

/*
 * Return the number of the searched device to which `path` leads, or 0. Only cached attributes
 * are used, because the file may be on a network filesystem that hangs.
 */
static dev_t identify_file(const struct rf_writer_search *s, const char *path)
{
	struct statx st;
	dev_t number;

	if (statx(AT_FDCWD, path, AT_STATX_DONT_SYNC, STATX_TYPE, &st))
		return 0;
	number = makedev(st.stx_rdev_major, st.stx_rdev_minor);
	return is_searched(s, st.stx_mode & S_IFMT, number) ? number : 0;
}

/* The permissions of a link in fd/ or map_files/ show the mode in which the file was opened. */
static bool is_link_writable(const char *path)
{
	struct stat st;

	return !lstat(path, &st) && st.st_mode & S_IWUSR;
}

static FILE *open_task_file(pid_t task, const char *directory, const char *name)
{
	char path[320];

	snprintf(path, sizeof(path), "/proc/%d/%s%s", task, directory, name);
	return fopen(path, "re");
}

/* Record a read-only descriptor, unless it shares its open file with a recorded one. */
static void add_reader(struct rf_writer_search *s, struct rf_reader new)
{
	for (const struct rf_reader *r = s->reader; r < s->reader + s->readers; r++)
		if (r->number == new.number &&
		    syscall(SYS_kcmp, r->task, new.task, KCMP_FILE, r->fd, new.fd) <= 0)
			return;
	if (s->readers < RF_READERS_MAX)
		s->reader[s->readers++] = new;
}

unsigned rf_count_readers(const struct rf_writer_search *s, dev_t number)
{
	unsigned count = 0;
	char path[64];

	for (const struct rf_reader *r = s->reader; r < s->reader + s->readers; r++) {
		snprintf(path, sizeof(path), "/proc/%d/fd/%d", r->task, r->fd);
		count += r->number == number && identify_file(s, path) == number;
	}
	return count;
}

/*
 * Return true if a socket or an io_uring instance may hold a device. A ring lists its
 * registered files without their modes, and older kernels omit the directory
 * (io_uring/fdinfo.c).
 */
static bool holds_device(const struct rf_writer_search *s, pid_t task, const char *fd)
{
	FILE *f = open_task_file(task, "fdinfo/", fd);
	char line[512], name[256], path[300];
	bool is_held = false;

	while (f && !is_held && fgets(line, sizeof(line), f))
		if (sscanf(line, "%*u: %255s", name) == 1) {
			snprintf(path, sizeof(path), "%s%s", *name == '/' ? "" : "/dev/", name);
			is_held = identify_file(s, path);
		} else {
			is_held = sscanf(line, "scm_fds: %255[1-9]", name) == 1;
		}
	if (f)
		fclose(f);
	return is_held;
}

/* Return how a task's descriptor can write to a device, as words before "process", or NULL. */
static const char *check_descriptor(struct rf_writer_search *s, pid_t task, const char *fd)
{
	char path[320], target[24] = "";
	dev_t number;

	snprintf(path, sizeof(path), "/proc/%d/fd/%s", task, fd);
	if (readlink(path, target, sizeof(target) - 1) < 0)
		return NULL;
	if (!strcmp(target, "anon_inode:[io_uring]"))
		return holds_device(s, task, fd) ? "an io_uring of " : NULL;
	if (!strncmp(target, "socket:", 7))
		return s->suspects_sockets && holds_device(s, task, fd) ? "a file sent to "
									: NULL;
	number = identify_file(s, path);
	if (number && is_link_writable(path))
		return "";
	if (number)
		add_reader(s, (struct rf_reader){task, atoi(fd), number});
	return NULL;
}

/* A shared mapping outlives its descriptor, and mprotect(2) can make it writable. */
static bool has_writable_mapping(const struct rf_writer_search *s, pid_t task)
{
	FILE *f = open_task_file(task, "", "maps");
	char line[PATH_MAX + 128], path[96], mode[5];
	unsigned long start, end;
	bool is_found = false;

	while (f && !is_found && fgets(line, sizeof(line), f))
		if (sscanf(line, "%lx-%lx %4s", &start, &end, mode) == 3 && mode[3] == 's') {
			snprintf(path, sizeof(path), "/proc/%d/map_files/%lx-%lx", task, start,
				 end);
			is_found = identify_file(s, path) && is_link_writable(path);
		}
	if (f)
		fclose(f);
	return is_found;
}

static void search_task(struct rf_writer_search *s, pid_t process, pid_t task)
{
	char path[64], name[16] = "?";
	const char *how = NULL;
	struct dirent *e;
	FILE *f;
	DIR *d;

	snprintf(path, sizeof(path), "/proc/%d/fd", task);
	d = opendir(path);
	while (d && !how && (e = readdir(d)))
		how = check_descriptor(s, task, e->d_name);
	if (d)
		closedir(d);
	if (!how && !has_writable_mapping(s, task))
		return;
	f = open_task_file(process, "", "comm");
	if (f) {
		(void)!fscanf(f, "%15s", name);
		fclose(f);
	}
	snprintf(s->writer, sizeof(s->writer), "%sprocess %d (%s)", how ?: "a mapping of ",
		 process, name);
}

/* A thread can have its own descriptor table, and the main thread has none after it has exited.
 */
static void search_process(struct rf_writer_search *s, pid_t process)
{
	pid_t searched = 0;
	struct dirent *e;
	char path[64];
	DIR *d;

	snprintf(path, sizeof(path), "/proc/%d/task", process);
	d = opendir(path);
	while (d && !*s->writer && (e = readdir(d))) {
		pid_t task = atoi(e->d_name);

		if (task &&
		    (!searched || syscall(SYS_kcmp, searched, task, KCMP_FILES, 0, 0))) {
			search_task(s, process, task);
			searched = task;
		}
	}
	if (d)
		closedir(d);
}

/* sysfs shows only the former name of a backing device, but the ioctl returns its number. */
static void check_loop_device(struct rf_writer_search *s, const struct rf_block *loop)
{
	struct loop_info64 info;
	char path[NAME_MAX + 8];
	int fd;

	if (!rf_block_has(loop, "loop") || rf_block_matches(loop, "ro", "1"))
		return;
	snprintf(path, sizeof(path), "/dev/%s", rf_block_name(loop));
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return;
	if (!ioctl(fd, LOOP_GET_STATUS64, &info) && is_searched(s, S_IFBLK, info.lo_rdevice))
		snprintf(s->writer, sizeof(s->writer), "device %.32s", rf_block_name(loop));
	close(fd);
}

void rf_find_writer(struct rf_writer_search *s)
{
	DIR *d = opendir("/proc");
	struct rf_block_iter loops;
	struct dirent *e;

	while (d && !*s->writer && (e = readdir(d)))
		if (atoi(e->d_name))
			search_process(s, atoi(e->d_name));
	if (d)
		closedir(d);
	rf_block_iter_begin_disks(&loops, "/sys", "loop");
	while (!*s->writer && rf_block_iter_next(&loops))
		check_loop_device(s, &loops.block);
	rf_block_iter_end(&loops);
}
