/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads a file in sysfs or procfs. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "sysfs.h"

ssize_t rf_sysfs_read(const char *path, void *data, size_t bytes)
{
	int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	ssize_t n;

	if (fd < 0)
		return -errno;
	n = read(fd, data, bytes);
	if (n < 0)
		n = -errno;
	close(fd);
	return n;
}

bool rf_sysfs_read_line(char *out, size_t bytes, const char *format, ...)
{
	char path[PATH_MAX];
	va_list ap;
	ssize_t n;

	va_start(ap, format);
	n = vsnprintf(path, sizeof(path), format, ap);
	va_end(ap);
	n = (size_t)n < sizeof(path) ? rf_sysfs_read(path, out, bytes - 1) : -ENAMETOOLONG;
	if (n < 0) {
		errno = (int)-n;
		return false;
	}
	out[n] = 0;
	out[strcspn(out, "\n")] = 0;
	return true;
}
