/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Ends a freeze as `fsfreeze --unfreeze` does. See thaw.h. */
#include <fcntl.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/lib/sys/process.h"
#include "daemon/service/step_records.h"
#include "thaw.h"

/* The directory belongs to another filesystem if the mount is gone or hidden. */
static void thaw_mount(const struct rf_mount_record *m)
{
	const int fd = open(m->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	struct stat st;

	if (fd < 0)
		return;
	if (!fstat(fd, &st) && st.st_dev == m->device)
		ioctl(fd, FITHAW, 0);
	close(fd);
}

static void thaw_service(void *unused, const char *volume, const char *service)
{
	struct rf_mount_records r;

	(void)unused;
	rf_mount_records_load(&r, volume, service);
	for (unsigned i = 0; i < r.count; i++)
		thaw_mount(&r.mount[i]);
}

/* FITHAW waits for any sync of the filesystem, because both take the lock s_umount. */
void rf_thaw_filesystems(const char *volume)
{
	if (rf_fork(&(struct rf_child){.closes_other_fds = true}))
		return;
	rf_records_visit(volume, "mounts", thaw_service, NULL);
	_exit(0);
}
