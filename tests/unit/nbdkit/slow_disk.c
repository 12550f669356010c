/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Simulates a slow or faulty disk when preloaded into nbdkit, so that the plugin is tested
 * unmodified. Files control the faults:
 *
 * - While $RF_SLOW_GATE exists, every pwritev2() blocks. A blocked call creates
 *   $RF_SLOW_GATE.held to notify the test.
 * - While $RF_SLOW_GATE.reads exists, reads hang for each file whose name ends in the letter
 *   that it contains.
 * - While $RF_SLOW_GATE.patient exists, a wait of more than a second never times out. A server
 *   that needs its timeout to answer then hangs.
 * - While $RF_SLOW_GATE.told exists, a failed fdatasync() does not return.
 * - $RF_SLOW_GATE.bad contains "OFFSET ERRNO". That sector of a quorum disk is unreadable until
 *   it is written.
 */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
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

/* Returns the errno of the bad sector if the range includes that sector, and otherwise 0. */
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

__attribute__((visibility("default"))) int pthread_cond_timedwait(pthread_cond_t *cond,
								  pthread_mutex_t *mutex,
								  const struct timespec *until)
{
	/* A condition variable does not reveal its clock, but the size of the deadline does. */
	const clockid_t clock =
		until->tv_sec < time(NULL) / 2 ? CLOCK_MONOTONIC : CLOCK_REALTIME;
	const char *gate = getenv("RF_SLOW_GATE");
	struct timespec now;
	char path[512];

	snprintf(path, sizeof(path), "%s.patient", gate ? gate : "");
	clock_gettime(clock, &now);
	if (gate && until->tv_sec > now.tv_sec + 1 && !access(path, F_OK))
		return pthread_cond_wait(cond, mutex);
	return pthread_cond_clockwait(cond, mutex, clock, until);
}

/* Returns true if the file name of `fd` ends in the letter stored in the file `path`. */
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

/* An assembler label names this function pread, because the header defines pread() inline. */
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
