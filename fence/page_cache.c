/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Dropping the page cache of a block device; see page_cache.h. */
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "page_cache.h"

int rf_page_cache_drop(const char *path)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC), rc;

	if (fd < 0)
		return -errno;
	rc = ioctl(fd, BLKFLSBUF) ? -errno : 0;
	close(fd);
	return rc;
}
