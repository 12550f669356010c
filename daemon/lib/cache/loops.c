/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Queries the loop devices with LOOP_GET_STATUS64 (loop(4)). See loops.h. */
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <linux/loop.h>
#include <linux/openat2.h>
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/lib/sys/block.h"
#include "daemon/lib/sys/process.h"
#include "daemon/lib/sys/sysfs.h"
#include "loops.h"

/* A stop may have only a few seconds. Without an answer, the path of the file decides. */
#define QUERY_TIMEOUT_MS 500
#define STALL_MS 250

struct loop_reply {
	size_t index; /* An index beyond the last device means that the child exits. */
	pid_t pid;
	dev_t lower;
	int error;
};

static bool has_path_on(const char *file, const struct rf_mounts *mounts, dev_t device)
{
	for (const struct rf_mount *m = mounts->mount; m < mounts->mount + mounts->count; m++)
		if (m->device == device && rf_mount_contains(m, file))
			return true;
	return false;
}

bool rf_loop_device_is_on(const struct rf_loop_device *l, const struct rf_mounts *mounts,
			  dev_t device)
{
	return l->lower ? l->lower == device : has_path_on(l->file, mounts, device);
}

/*
 * Returns true if a backing file may be a device node, and stores the number of a node that is
 * visible. sysfs shows the path relative to its mount if that was detached (d_path() in
 * fs/d_path.c), as happens to /dev when a mount namespace ends. RESOLVE_CACHED keeps the lookup
 * from blocking (openat2(2)).
 */
static bool may_be_device_node(const char *file, dev_t *number)
{
	const struct open_how how = {.flags = O_PATH | O_CLOEXEC, .resolve = RESOLVE_CACHED};
	const int fd = (int)syscall(SYS_openat2, AT_FDCWD, file, &how, sizeof(how));
	struct statx st = {0};

	if (fd < 0)
		return (!fnmatch("/dev/*", file, 0) && fnmatch("/dev/shm/*", file, 0)) ||
		       !fnmatch("/mapper/*", file, 0) || !fnmatch("/*", file, FNM_PATHNAME) ||
		       !fnmatch("* (deleted)", file, 0);
	statx(fd, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_TYPE, &st);
	close(fd);
	if (S_ISBLK(st.stx_mode))
		*number = makedev(st.stx_rdev_major, st.stx_rdev_minor);
	return !S_ISREG(st.stx_mode);
}

/* A loop device of size 0 has no cache. The reservation fencer holds paths with such devices.
 */
static int add_loop_device(struct rf_loop_devices *loops, const char *name,
			   const struct rf_mounts *mounts)
{
	struct rf_loop_device *l;
	struct rf_block disk;
	dev_t lower = 0; /* This guess remains if the loop device answers no query. */
	char file[PATH_MAX];

	if (!rf_sysfs_read_line(file, sizeof(file), "/sys/block/%s/loop/backing_file", name))
		return errno == EMFILE || errno == ENFILE || errno == ENOMEM ? -errno : 0;
	if ((!may_be_device_node(file, &lower) && !mounts) ||
	    rf_block_find_by_name(&disk, "/sys", name) || rf_block_matches(&disk, "size", "0"))
		return 0;
	l = reallocarray(loops->loop, loops->count + 1, sizeof(*l));
	if (!l)
		return -ENOMEM;
	loops->loop = l;
	l += loops->count;
	*l = (struct rf_loop_device){.number = rf_block_number(&disk),
				     .file = strdup(file),
				     .lower = lower,
				     .is_on_fuse = mounts && has_path_on(file, mounts, 0)};
	snprintf(l->path, sizeof(l->path), "/dev/%.20s", name);
	loops->count += !!l->file;
	return l->file ? 0 : -ENOMEM;
}

/* Runs in a child. Takes the next loop device from `next` until none is left. */
[[noreturn]] static void answer_loop_queries(const struct rf_loop_devices *loops,
					     atomic_size_t *next)
{
	struct loop_reply r = {.pid = getpid()};

	do {
		struct loop_info64 info = {0};

		r.index = (*next)++;
		if (r.index < loops->count && loops->loop[r.index].is_on_fuse)
			continue;
		if (r.index < loops->count) {
			const int fd = open(loops->loop[r.index].path, O_RDONLY | O_CLOEXEC);

			r.error = fd < 0 || ioctl(fd, LOOP_GET_STATUS64, &info) ? errno : 0;
			r.lower = info.lo_rdevice ?: info.lo_device;
			close(fd);
		}
		if (write(0, &r, sizeof(r)) < 0)
			_exit(EXIT_FAILURE);
	} while (r.index < loops->count);
	_exit(EXIT_SUCCESS);
}

static int start_loop_queries(const struct rf_loop_devices *loops, atomic_size_t *next,
			      int reply_fd)
{
	const pid_t pid = rf_fork(&(struct rf_child){
		.death_signal = SIGKILL, .fds = RF_FDS(reply_fd), .closes_other_fds = true});

	if (!pid)
		answer_loop_queries(loops, next);
	return pid < 0 ? -errno : 0;
}

static void store_loop_reply(struct rf_loop_device *l, const struct loop_reply *r)
{
	/* btrfs and the filesystems without a block device have anonymous numbers. */
	if (major(r->lower))
		l->lower = r->lower;
	else /* nbdfuse(1) can mount a single file, whose path is "/" after a lazy unmount. */
		l->is_on_fuse = r->error == ENOTCONN || !strcmp(l->file, "/");
}

/*
 * The ioctl reads the attributes of the backing file (loop_get_status() in
 * drivers/block/loop.c). That blocks if an NFS or FUSE server hangs, so a child makes the
 * queries. Each stall doubles the number of children. One child for each device would overload
 * a host that stops many volumes at once.
 */
static int collect_loop_replies(struct rf_loop_devices *loops, atomic_size_t *next,
				const int replies[2])
{
	int rc = start_loop_queries(loops, next, replies[1]);
	struct loop_reply r;

	for (size_t children = !rc, silent_ms = 0; children && silent_ms < QUERY_TIMEOUT_MS;) {
		if (poll(&(struct pollfd){.fd = replies[0], .events = POLLIN}, 1, STALL_MS) >
			    0 &&
		    read(replies[0], &r, sizeof(r)) == sizeof(r)) {
			silent_ms = 0;
			if (r.index < loops->count) {
				store_loop_reply(&loops->loop[r.index], &r);
			} else {
				waitpid(r.pid, NULL, 0);
				children--;
			}
		} else if (!rc && *next < loops->count && children < loops->count) {
			for (size_t n = MIN(children, loops->count - children); n && !rc; n--) {
				rc = start_loop_queries(loops, next, replies[1]);
				children += !rc;
			}
		} else {
			silent_ms += STALL_MS;
		}
	}
	return rc;
}

static int query_loop_devices(struct rf_loop_devices *loops)
{
	atomic_size_t *next;
	int replies[2], rc;

	if (!loops->count)
		return 0;
	if (pipe2(replies, O_CLOEXEC))
		return -errno;
	next = mmap(NULL, sizeof(*next), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1,
		    0);
	rc = next == MAP_FAILED ? -errno : collect_loop_replies(loops, next, replies);
	if (next != MAP_FAILED)
		munmap(next, sizeof(*next));
	close(replies[0]);
	close(replies[1]);
	return rc;
}

/* Each release of a lock runs this function, so it resolves no link of an unused device. */
int rf_loop_devices_load(struct rf_loop_devices *loops, const struct rf_mounts *mounts)
{
	DIR *disks = opendir("/sys/block");
	const struct dirent *e;
	int rc = 0;

	*loops = (struct rf_loop_devices){0};
	if (!disks)
		return errno == ENOENT ? 0 : -errno;
	while (!rc && (e = readdir(disks)))
		if (!strncmp(e->d_name, "loop", 4))
			rc = add_loop_device(loops, e->d_name, mounts);
	closedir(disks);
	return query_loop_devices(loops) ?: rc;
}

void rf_loop_devices_free(struct rf_loop_devices *loops)
{
	rf_each_loop_device (loops, l)
		free(l->file);
	free(loops->loop);
	*loops = (struct rf_loop_devices){0};
}
