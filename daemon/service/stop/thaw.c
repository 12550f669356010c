/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Ends a freeze as `fsfreeze --unfreeze` does. See thaw.h. */
#include <fcntl.h>
#include <linux/fs.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "daemon/lib/sys/process.h"
#include "daemon/service/service_parts.h"
#include "thaw.h"

/* The directory belongs to another filesystem if the part is unmounted or hidden. */
static void thaw_part(const struct service_part *part)
{
	const int fd = open(part->directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	struct service_mount mount;
	char number[sizeof(mount.number)];
	struct stat st = {0};

	if (fd < 0)
		return;
	fstat(fd, &st);
	snprintf(number, sizeof(number), "%u:%u", major(st.st_dev), minor(st.st_dev));
	if (service_part_get_mount(part, &mount) && !strcmp(mount.number, number))
		ioctl(fd, FITHAW, 0);
	close(fd);
}

static void thaw_service(const struct service *s, void *volume)
{
	struct service_part part;

	for (unsigned i = 0; i < s->files && !strcmp(s->volume, volume); i++) {
		service_part_load(&s->file[i], &part);
		if (part.kind == PART_FILESYSTEM)
			thaw_part(&part);
	}
}

/* FITHAW waits for any sync of the filesystem, because both take the lock s_umount. */
void rf_thaw_filesystems(const char *volume)
{
	if (rf_fork(&(struct rf_child){.closes_other_fds = true}))
		return;
	service_for_each(thaw_service, (void *)volume);
	_exit(0);
}
