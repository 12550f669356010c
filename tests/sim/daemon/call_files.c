/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Simulates the daemon's file system calls. Every absolute path is mapped below the machine's
 * root directory, so that no daemon touches the files of the real host. Quorum disks and the
 * watchdog device are empty files in that directory, and the simulator serves their I/O.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <linux/watchdog.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/uio.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "calls.h"

#define DISK_PREFIX "/dev/quorum"
#define WATCHDOG_PATH "/dev/watchdog0"
#define DISK_MAJOR 8

const char *path_inside(const struct machine *m, const char *path, char out[PATH_BYTES])
{
	if (*path != '/')
		return path;
	if (snprintf(out, PATH_BYTES, "%s%s", m->root, path) >= (int)PATH_BYTES)
		abort();
	return out;
}

static bool disk_lost(const struct machine *m, uint32_t disk)
{
	return m->host->path[disk].lost_until > test_env->now ||
	       test_env->disk[disk].path.lost_until > test_env->now;
}

static int open_inside(const char *path, int flags, mode_t mode)
{
	bool disk = !strncmp(path, DISK_PREFIX, strlen(DISK_PREFIX));
	uint32_t number = disk ? (uint32_t)atoi(path + strlen(DISK_PREFIX)) : 0;
	char inside[PATH_BYTES];
	int fd;

	if (disk && number < test_env->super.disk_count && disk_lost(running, number)) {
		errno = ENXIO;
		return -1;
	}
	fd = open(path_inside(running, path, inside), flags & ~O_DIRECT, mode);
	if (fd < 0)
		return -1;
	descriptor_register(running, fd,
			    disk                          ? KIND_DISK
			    : strcmp(path, WATCHDOG_PATH) ? KIND_OTHER
							  : KIND_WATCHDOG);
	descriptor_of(fd)->index = number;
	descriptor_of(fd)->lost = running->lost[number];
	return fd;
}

CALL(int, open, const char *path, int flags, ...)
{
	mode_t mode = 0;
	va_list ap;

	va_start(ap, flags);
	if (flags & O_CREAT)
		mode = (mode_t)va_arg(ap, int);
	va_end(ap);
	return open_inside(path, flags, mode);
}

CALL(int, __open_2, const char *path, int flags)
{
	return open_inside(path, flags, 0);
}

CALL(FILE *, fopen, const char *path, const char *mode)
{
	char inside[PATH_BYTES];

	return fopen(path_inside(running, path, inside), mode);
}

CALL(int, stat, const char *path, struct stat *st)
{
	char inside[PATH_BYTES];

	return stat(path_inside(running, path, inside), st);
}

CALL(int, lstat, const char *path, struct stat *st)
{
	char inside[PATH_BYTES];

	return lstat(path_inside(running, path, inside), st);
}

CALL(int, access, const char *path, int mode)
{
	char inside[PATH_BYTES];

	return access(path_inside(running, path, inside), mode);
}

CALL(int, unlink, const char *path)
{
	char inside[PATH_BYTES];

	return unlink(path_inside(running, path, inside));
}

CALL(int, rename, const char *from, const char *to)
{
	char from_inside[PATH_BYTES], to_inside[PATH_BYTES];

	return rename(path_inside(running, from, from_inside),
		      path_inside(running, to, to_inside));
}

/* fsync() does nothing, because no simulated file outlives the run. */
CALL(int, fsync, int fd)
{
	(void)fd;
	return 0;
}

/* Reports a persistent file system, wherever the files of the run are stored. */
CALL(int, fstatfs, int fd, struct statfs *fs)
{
	(void)fd;
	*fs = (struct statfs){.f_type = EXT4_SUPER_MAGIC};
	return 0;
}

CALL(int, rmdir, const char *path)
{
	char inside[PATH_BYTES];

	return rmdir(path_inside(running, path, inside));
}

CALL(int, mkdir, const char *path, mode_t mode)
{
	char inside[PATH_BYTES];

	return mkdir(path_inside(running, path, inside), mode);
}

CALL(int, chmod, const char *path, mode_t mode)
{
	char inside[PATH_BYTES];

	return chmod(path_inside(running, path, inside), mode);
}

/* chown() does nothing, because all files belong to the user who runs the simulator. */
CALL(int, chown, const char *path, uid_t uid, gid_t gid)
{
	(void)path;
	(void)uid;
	(void)gid;
	return 0;
}

CALL(DIR *, opendir, const char *path)
{
	char inside[PATH_BYTES];

	return opendir(path_inside(running, path, inside));
}

CALL(int, scandir, const char *path, struct dirent ***list,
     int (*wanted)(const struct dirent *),
     int (*order)(const struct dirent **, const struct dirent **))
{
	char inside[PATH_BYTES];

	return scandir(path_inside(running, path, inside), list, wanted, order);
}

CALL(ssize_t, readlink, const char *path, char *out, size_t bytes)
{
	char inside[PATH_BYTES];

	return readlink(path_inside(running, path, inside), out, bytes);
}

/* A simulated machine has no symbolic links, so an existing path is already canonical. */
CALL(char *, realpath, const char *path, char *out)
{
	char inside[PATH_BYTES];

	if (access(path_inside(running, path, inside), F_OK) != 0)
		return NULL;
	return out ? strcpy(out, path) : strdup(path);
}

CALL(char *, __realpath_chk, const char *path, char *out, size_t bytes)
{
	if (bytes < PATH_MAX)
		abort();
	return __wrap_realpath(path, out);
}

static const struct descriptor *disk_of(int fd)
{
	const struct descriptor *d = descriptor_of(fd);

	return d->kind == KIND_DISK ? d : NULL;
}

CALL(int, fstat, int fd, struct stat *st)
{
	const struct descriptor *d = disk_of(fd);
	int rc = fstat(fd, st);

	if (d) {
		st->st_mode = S_IFBLK | 0660;
		st->st_rdev = makedev(DISK_MAJOR, 16 * d->index);
	}
	return rc;
}

static int watchdog_ioctl(struct machine *m, unsigned long request, void *arg)
{
	const struct watchdog_info info = {.options = WDIOF_SETTIMEOUT | WDIOF_KEEPALIVEPING |
						      WDIOF_MAGICCLOSE,
					   .identity = "simulated hardware"};
	int seconds = (int)(m->watchdog_timeout_ns / SECOND_NS);

	switch (request) {
	case WDIOC_GETSUPPORT:
		memcpy(arg, &info, sizeof(info));
		return 0;
	case WDIOC_SETTIMEOUT:
		memcpy(&seconds, arg, sizeof(seconds));
		m->watchdog_timeout_ns = (uint64_t)seconds * SECOND_NS;
		m->watchdog_petted = test_env->now;
		return 0;
	case WDIOC_GETTIMEOUT:
		memcpy(arg, &seconds, sizeof(seconds));
		return 0;
	case WDIOC_KEEPALIVE:
		m->watchdog_petted = test_env->now;
		return 0;
	default:
		errno = ENOTTY;
		return -1;
	}
}

CALL(int, ioctl, int fd, unsigned long request, void *arg)
{
	const struct descriptor *d = descriptor_of(fd);
	const uint64_t bytes = (uint64_t)test_env->strides * test_env->super.id.stride_bytes;
	const int sector = 512;

	if (d->kind == KIND_WATCHDOG)
		return watchdog_ioctl(running, request, arg);
	if (d->kind == KIND_DISK && request == BLKGETSIZE64) {
		memcpy(arg, &bytes, sizeof(bytes));
		return 0;
	}
	if (d->kind == KIND_DISK && request == BLKSSZGET) {
		memcpy(arg, &sector, sizeof(sector));
		return 0;
	}
	errno = ENOTTY;
	return -1;
}

/* Writing "V" to the watchdog device disarms it. */
CALL(ssize_t, write, int fd, const void *data, size_t bytes)
{
	if (descriptor_of(fd)->kind == KIND_WATCHDOG && bytes == 1 &&
	    *(const char *)data == 'V') {
		running->watchdog_timeout_ns = 0;
		return 1;
	}
	running->needs_poll = true; /* The write may have signalled an eventfd. */
	return write(fd, data, bytes);
}

/*
 * Returns the disk data for I/O that bypasses io_uring, at startup or in a helper process.
 * Returns NULL if that I/O must fail.
 */
static uint8_t *cells_at(int fd, off_t at, size_t bytes)
{
	const struct descriptor *d = disk_of(fd);
	const uint32_t stride = test_env->super.id.stride_bytes;

	if (!d || disk_lost(running, d->index) || d->lost != running->lost[d->index])
		return NULL;
	if (at < 0 || (uint64_t)at + bytes > (uint64_t)test_env->strides * stride)
		return NULL;
	if (test_env->disk[d->index].bad[(uint64_t)at / stride])
		return NULL;
	return test_env->disk[d->index].cells + at;
}

CALL(ssize_t, pread, int fd, void *data, size_t bytes, off_t at)
{
	const uint8_t *cells = cells_at(fd, at, bytes);

	if (!disk_of(fd))
		return pread(fd, data, bytes, at);
	if (!cells) {
		errno = EIO;
		return -1;
	}
	memcpy(data, cells, bytes);
	return (ssize_t)bytes;
}

CALL(ssize_t, pwrite, int fd, const void *data, size_t bytes, off_t at)
{
	uint8_t *cells = cells_at(fd, at, bytes);

	if (!disk_of(fd))
		return pwrite(fd, data, bytes, at);
	if (!cells) {
		errno = EIO;
		return -1;
	}
	memcpy(cells, data, bytes);
	return (ssize_t)bytes;
}

CALL(ssize_t, pwritev2, int fd, const struct iovec *iov, int count, off_t at, int flags)
{
	(void)flags;
	if (count != 1) {
		errno = EINVAL;
		return -1;
	}
	return __wrap_pwrite(fd, iov->iov_base, iov->iov_len, at);
}

/* Only the copy of the last valid configuration needs this, and the daemon runs without one. */
CALL(FILE *, open_memstream, char **text, size_t *bytes)
{
	(void)text;
	(void)bytes;
	errno = ENOMEM;
	return nullptr;
}
