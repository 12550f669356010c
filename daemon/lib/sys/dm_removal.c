/* SPDX-License-Identifier: GPL-2.0-or-later */
/* sysfs does not show the mark. __dev_status() in drivers/md/dm-ioctl.c reports it. */
#include "dm_removal.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/dm-ioctl.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <unistd.h>

int rf_dm_query_deferred_removal(const char *name)
{
	struct dm_ioctl status = {.version = {DM_VERSION_MAJOR}, .data_size = sizeof(status)};
	int rc, fd = open("/dev/mapper/control", O_RDWR | O_CLOEXEC);

	if (fd < 0)
		return -errno;
	snprintf(status.name, sizeof(status.name), "%s", name);
	rc = ioctl(fd, DM_DEV_STATUS, &status) ? -errno : !!(status.flags & DM_DEFERRED_REMOVE);
	close(fd);
	return rc == -ENXIO ? 0 : rc;
}
