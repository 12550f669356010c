/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Makes a new or renamed file durable, which needs a flush of its directory (fsync(2)). */
#ifndef RF_DAEMON_LIB_SYS_DIRECTORY_H
#define RF_DAEMON_LIB_SYS_DIRECTORY_H

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <string.h>
#include <unistd.h>

/* Flushes the directory that contains `path`. Returns 0 or -errno, and also sets errno. */
static inline int rf_sync_parent_directory(const char *path)
{
	int fd = open(dirname(strdupa(path)), O_RDONLY | O_DIRECTORY | O_CLOEXEC), rc;

	if (fd < 0)
		return -errno;
	rc = fsync(fd) ? -errno : 0;
	close(fd);
	return rc;
}

#endif
