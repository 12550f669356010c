/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Makes the loop devices of a lab appear as SCSI disks and multipath devices to unchanged
 * programs of any release.
 * Load this library with LD_PRELOAD, and set RF_LAB_HOST to the directory of a host (host.py).
 *
 * An ioctl travels through FUSE. Like a SCSI command, it therefore keeps a killed process and
 * its descriptors until the response (request_wait_answer() in fs/fuse/dev.c).
 */
#undef _FORTIFY_SOURCE /* It would define the replaced functions inline. */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/dm-ioctl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "request.h"

#define NEXT(function) ((typeof(function) *)dlsym(RTLD_NEXT, #function))

/* Store the path of a file of the host, and return true if that file exists. */
static bool find_host_file(char path[PATH_MAX], const char *name)
{
	const char *host = getenv("RF_LAB_HOST");

	return host && snprintf(path, PATH_MAX, "%s%s", host, name) < PATH_MAX &&
	       !access(path, F_OK);
}

/*
 * Return true for a writable loop device in /sys/block. A fencer queries each of them, and
 * would wait for one that another test has stalled. A hold is read-only.
 */
static bool is_writable_loop(const char *name)
{
	char path[PATH_MAX], flag = 0;
	int fd;

	if (strncmp(name, "/sys/block/loop", 15))
		return false;
	snprintf(path, sizeof(path), "%s/ro", name);
	fd = openat(AT_FDCWD, path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return false;
	(void)!read(fd, &flag, 1);
	close(fd);
	return flag == '0';
}

/* The product finds the sysfs directory of each block device with this function (block.c). */
EXPORTED char *realpath(const char *name, char *resolved)
{
	char mock[PATH_MAX];
	const bool is_mocked = (!strncmp(name, "/sys/", 5) && find_host_file(mock, name)) ||
			       (is_writable_loop(name) && find_host_file(mock, "/sys/hidden"));

	return NEXT(realpath)(is_mocked ? mock : name, resolved);
}

EXPORTED char *__realpath_chk(const char *name, char *resolved, size_t bytes);
EXPORTED char *__realpath_chk(const char *name, char *resolved, size_t bytes)
{
	(void)bytes;
	return realpath(name, resolved);
}

static int send_to_array(const char *file, unsigned long request, void *argument)
{
	int rc, error, fd = open(file, O_RDONLY | O_CLOEXEC);

	if (fd < 0)
		return -1;
	rc = NEXT(ioctl)(fd, request, argument);
	error = errno;
	close(fd);
	errno = error;
	return rc;
}

static int send_sg_io(const char *file, struct sg_io_hdr *io)
{
	struct scsi_request q = {.io = *io};

	memcpy(q.cdb, io->cmdp, MIN(io->cmd_len, sizeof(q.cdb)));
	if (io->dxfer_direction == SG_DXFER_TO_DEV)
		memcpy(q.data, io->dxferp, MIN(io->dxfer_len, sizeof(q.data)));
	if (send_to_array(file, SCSI_REQUEST, &q))
		return -1;
	if (io->dxfer_direction == SG_DXFER_FROM_DEV)
		memcpy(io->dxferp, q.data, io->dxfer_len - (unsigned)q.io.resid);
	if (q.io.sb_len_wr)
		memcpy(io->sbp, q.sense, q.io.sb_len_wr);
	q.io.cmdp = io->cmdp;
	q.io.sbp = io->sbp;
	q.io.dxferp = io->dxferp;
	*io = q.io;
	return 0;
}

/* Store the FUSE file behind a device. Return false unless the device belongs to this host. */
static bool find_device_file(char path[PATH_MAX], dev_t device)
{
	char name[64];

	snprintf(name, sizeof(name), "/files/%u:%u", major(device), minor(device));
	return find_host_file(path, name);
}

static bool find_disk_file(char path[PATH_MAX], int fd)
{
	struct stat st;

	return !fstat(fd, &st) && S_ISBLK(st.st_mode) && find_device_file(path, st.st_rdev);
}

static bool has_multipath(void)
{
	char path[PATH_MAX];

	return find_host_file(path, "/has-multipath");
}

/* The kernel may lack device-mapper, so ioctl() serves its control device. */
EXPORTED int open(const char *name, int flags, ...)
{
	const bool has_mode = flags & O_CREAT || (flags & O_TMPFILE) == O_TMPFILE;
	unsigned mode;
	va_list ap;

	va_start(ap, flags);
	mode = has_mode ? va_arg(ap, unsigned) : 0;
	va_end(ap);
	if (!strcmp(name, "/dev/mapper/control") && has_multipath())
		name = "/dev/null";
	return openat(AT_FDCWD, name, flags, mode);
}

EXPORTED int open64(const char *name, int flags, ...) __attribute__((alias("open")));

/* A request must select its device by number. */
static int send_dm_ioctl(unsigned long request, struct dm_ioctl *io)
{
	struct dm_request q = {.command = _IOC_NR(request)};
	const size_t bytes = MIN(io->data_size, sizeof(q.buffer));
	char file[PATH_MAX];

	io->version[1] = DM_VERSION_MINOR;
	if (request == DM_VERSION)
		return 0;
	if (!find_device_file(file, io->dev)) {
		errno = ENXIO;
		return -1;
	}
	memcpy(q.buffer, io, bytes);
	if (send_to_array(file, DM_REQUEST, &q))
		return -1;
	memcpy(io, q.buffer, bytes);
	return 0;
}

/* Return true for a request that the library of loop_map.c serves, which is loaded next. */
static bool names_linear_map(const struct dm_ioctl *io)
{
	return getenv("RF_MAP_DEVICE") && (*io->name || *io->uuid);
}

EXPORTED int ioctl(int fd, unsigned long request, ...)
{
	char file[PATH_MAX];
	void *argument;
	va_list ap;

	va_start(ap, request);
	argument = va_arg(ap, void *);
	va_end(ap);
	if (_IOC_TYPE(request) == DM_IOCTL && has_multipath() && !names_linear_map(argument))
		return send_dm_ioctl(request, argument);
	if (request == SG_IO && find_disk_file(file, fd))
		return send_sg_io(file, argument);
	if (request == SG_SCSI_RESET && find_disk_file(file, fd))
		return send_to_array(file, SCSI_REQUEST, &(struct scsi_request){.is_reset = 1});
	return NEXT(ioctl)(fd, request, argument);
}
