/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A slow disk: loaded into the server before the plugin, it keeps every
 * pwritev2 inside the call for as long as the file $RF_SLOW_GATE exists, and
 * makes $RF_SLOW_GATE.held so that the test knows one is there. Reads of a file
 * whose name ends as $RF_SLOW_GATE.reads says hang as long as that file exists. An
 * fdatasync that failed does not return while $RF_SLOW_GATE.told exists. The sector of a
 * quorum disk that $RF_SLOW_GATE.bad names, as OFFSET ERRNO, cannot be read until it has
 * been written.
 * What is tested is the plugin as it ships.
 */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

typedef int fdatasync_fn(int);
typedef ssize_t pread_fn(int, void *, size_t, off_t);
typedef ssize_t pwritev2_fn(int, const struct iovec *, int, off_t, int);

static void create_held_marker(const char *gate)
{
	char path[512];
	int fd;

	snprintf(path, sizeof(path), "%s.held", gate);
	fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	if (fd >= 0)
		close(fd);
}

static const char *name_of(int fd, char name[512])
{
	char link[64];
	ssize_t n;

	snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
	n = readlink(link, name, 511);
	name[n > 0 ? n : 0] = 0;
	return name;
}

/* The errno of the bad sector, if the range touches it. */
static int bad_sector(int fd, off_t offset, size_t bytes, char path[512])
{
	const char *gate = getenv("RF_SLOW_GATE");
	long long at = -1;
	char name[512];
	int error = 0;
	FILE *f;

	snprintf(path, 512, "%s.bad", gate ? gate : "");
	f = fopen(path, "re");
	if (!f)
		return 0;
	if (fscanf(f, "%lld %d", &at, &error) != 2 || !strstr(name_of(fd, name), "/area") ||
	    at < offset || at >= offset + (long long)bytes)
		error = 0;
	fclose(f);
	return error;
}

__attribute__((visibility("default"))) ssize_t pwritev2(int fd, const struct iovec *iov,
							int count, off_t offset, int flags)
{
	const char *gate = getenv("RF_SLOW_GATE");
	pwritev2_fn *real = (pwritev2_fn *)dlsym(RTLD_NEXT, "pwritev2");
	struct timespec nap = {.tv_nsec = 1000000};
	char path[512];

	if (gate && !access(gate, F_OK)) {
		create_held_marker(gate);
		while (!access(gate, F_OK))
			nanosleep(&nap, NULL);
	}
	if (bad_sector(fd, offset, iov->iov_len, path))
		unlink(path);
	return real(fd, iov, count, offset, flags);
}

__attribute__((visibility("default"))) int fdatasync(int fd)
{
	const char *gate = getenv("RF_SLOW_GATE");
	fdatasync_fn *real = (fdatasync_fn *)dlsym(RTLD_NEXT, "fdatasync");
	struct timespec nap = {.tv_nsec = 1000000};
	int rc = real(fd), error = errno;
	char path[512];

	snprintf(path, sizeof(path), "%s.told", gate ? gate : "");
	if (rc && gate && !access(path, F_OK)) {
		create_held_marker(gate);
		while (!access(path, F_OK))
			nanosleep(&nap, NULL);
	}
	errno = error;
	return rc;
}

/* One letter: the last one of the names of files that hang. */
static bool should_read_hang(int fd, const char *path)
{
	char name[512], letter = 0;
	FILE *f = fopen(path, "re");

	if (!f)
		return false;
	letter = (char)fgetc(f);
	fclose(f);
	name_of(fd, name);
	return *name && name[strlen(name) - 1] == letter;
}

/* Named in the object only: the header's own pread is an inline function. */
__attribute__((visibility("default"))) ssize_t shim_pread(int fd, void *buf, size_t bytes,
							  off_t offset) __asm__("pread");

ssize_t shim_pread(int fd, void *buf, size_t bytes, off_t offset)
{
	const char *gate = getenv("RF_SLOW_GATE");
	pread_fn *real = (pread_fn *)dlsym(RTLD_NEXT, "pread");
	struct timespec nap = {.tv_nsec = 1000000};
	char path[512];

	snprintf(path, sizeof(path), "%s.reads", gate ? gate : "");
	while (gate && should_read_hang(fd, path))
		nanosleep(&nap, NULL);
	errno = bad_sector(fd, offset, bytes, path);
	if (errno)
		return -1;
	return real(fd, buf, bytes, offset);
}
