/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Replaces device-mapper for daemon/lib/sys/linear_map.c on hosts that share a kernel. Load
 * this library with LD_PRELOAD into the daemon and the supervisor.
 *
 * The loop device RF_MAP_DEVICE stands for the newest map, and the file RF_MAP_STATE holds the
 * maps of the host. While that path with the suffix ".stuck" exists, I/O seems to be in flight.
 *
 * A closed map must reject all I/O, because the next leader may mount the filesystem before
 * this host has unmounted it. An offset beyond the end of the file gives the device a size of 0
 * (lo_calculate_size() in drivers/block/loop.c).
 */
#undef _FORTIFY_SOURCE /* It would define the replaced functions inline. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/dm-ioctl.h>
#include <linux/fs.h>
#include <linux/loop.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#define EXPORTED __attribute__((visibility("default")))
#define MAPS_MAX 16
#define CLOSED_OFFSET (1ull << 40)
#define STUCK_POLL_US 10000

struct table {
	struct dm_target_spec spec; /* The length is 0 if there is no table. */
	char parameters[64];
};

struct map {
	char name[DM_NAME_LEN], uuid[DM_UUID_LEN]; /* The name is empty in an unused entry. */
	struct table live, inactive;
};

struct host {
	struct map map[MAPS_MAX];
	long newest; /* The index of the map that has the loop device. */
};

EXPORTED int open(const char *name, int flags, ...)
{
	const bool has_mode = flags & O_CREAT || (flags & O_TMPFILE) == O_TMPFILE;
	unsigned mode;
	va_list ap;

	va_start(ap, flags);
	mode = has_mode ? va_arg(ap, unsigned) : 0;
	va_end(ap);
	/* libdevmapper does not use this flag. */
	if (!strcmp(name, "/dev/mapper/control") && flags & O_CLOEXEC)
		name = "/dev/null";
	return openat(AT_FDCWD, name, flags, mode);
}

EXPORTED int open64(const char *name, int flags, ...) __attribute__((alias("open")));

/* This function and the following ones return 0 or an errno value. */
static int set_offset(unsigned long long offset)
{
	const int fd = open(getenv("RF_MAP_DEVICE"), O_RDWR | O_CLOEXEC);
	struct loop_info64 info;
	int error = fd < 0 || syscall(SYS_ioctl, fd, LOOP_GET_STATUS64, &info) ? errno : 0;

	info.lo_offset = offset;
	if (!error && syscall(SYS_ioctl, fd, LOOP_SET_STATUS64, &info))
		error = errno;
	/* A new map has no page cache, but blkid(8) of another lab may have filled this one. */
	if (!error && !offset && syscall(SYS_ioctl, fd, BLKFLSBUF, 0))
		error = errno;
	close(fd);
	return error;
}

static int activate_table(struct host *h, struct map *m)
{
	const bool is_closed = !strcmp(m->inactive.spec.target_type, "error");
	int error = 0;

	if (!m->inactive.spec.length)
		return 0;
	if (m - h->map == h->newest)
		error = set_offset(is_closed ? CLOSED_OFFSET : 0);
	if (!error)
		m->live = m->inactive;
	m->inactive = (struct table){0};
	return error;
}

static int report_table(const struct map *m, struct dm_ioctl *io)
{
	struct stat st;

	if (stat(getenv("RF_MAP_DEVICE"), &st))
		return errno;
	io->dev = st.st_rdev;
	io->target_count = m->live.spec.length != 0;
	io->flags = io->target_count ? DM_ACTIVE_PRESENT_FLAG : 0;
	strcpy(io->uuid, m->uuid);
	memcpy(io + 1, &m->live, sizeof(m->live));
	return 0;
}

static struct map *find_map(struct host *h, const char *name, const char *uuid)
{
	for (struct map *m = h->map; m < h->map + MAPS_MAX; m++)
		if (*uuid ? !strcmp(m->uuid, uuid) : !strcmp(m->name, name))
			return m;
	return NULL;
}

static int create_map(struct host *h, const struct dm_ioctl *io)
{
	struct map *m = find_map(h, "", "");

	if (!m || find_map(h, io->name, ""))
		return EBUSY;
	strcpy(m->name, io->name);
	strcpy(m->uuid, io->uuid);
	h->newest = m - h->map;
	return 0;
}

static int serve_request(struct host *h, unsigned long request, struct dm_ioctl *io)
{
	struct map *m = find_map(h, io->name, io->uuid);

	if (request == DM_DEV_CREATE)
		return create_map(h, io);
	if (!m || !*m->name)
		return ENXIO;
	switch (request) {
	case DM_TABLE_STATUS:
		return report_table(m, io);
	case DM_TABLE_LOAD:
		memcpy(&m->inactive, io + 1, sizeof(m->inactive));
		return 0;
	case DM_DEV_SUSPEND:
		return activate_table(h, m);
	case DM_DEV_REMOVE:
		*m = (struct map){0};
		return 0;
	default:
		return ENOTTY;
	}
}

static int serve_locked(unsigned long request, struct dm_ioctl *io)
{
	const char *state = getenv("RF_MAP_STATE");
	char stuck[PATH_MAX];
	struct host h = {0};
	int fd, error;

	snprintf(stuck, sizeof(stuck), "%s.stuck", state);
	while (request == DM_DEV_SUSPEND && !access(stuck, F_OK))
		usleep(STUCK_POLL_US);
	fd = open(state, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (fd < 0)
		return errno;
	error = flock(fd, LOCK_EX) || pread(fd, &h, sizeof(h), 0) < 0
			? errno
			: serve_request(&h, request, io);
	if (!error && request != DM_TABLE_STATUS && pwrite(fd, &h, sizeof(h), 0) < 0)
		error = errno;
	close(fd);
	return error;
}

EXPORTED int ioctl(int fd, unsigned long request, ...)
{
	struct stat st;
	void *argument;
	va_list ap;

	va_start(ap, request);
	argument = va_arg(ap, void *);
	va_end(ap);
	if (_IOC_TYPE(request) != DM_IOCTL || fstat(fd, &st) || st.st_rdev != makedev(1, 3))
		return (int)syscall(SYS_ioctl, fd, request, argument);
	errno = serve_locked(request, argument);
	return errno ? -1 : 0;
}
