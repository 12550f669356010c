/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements cover.h. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>

#include "cover.h"
#include "daemon/service/step_records.h"

/* This prefix and the name of the service are the source of the mount. */
#define COVER_PREFIX "ringfence-absent:"

const char *step_get_cover_owner(struct libmnt_fs *fs)
{
	const char *source = mnt_fs_get_source(fs);

	return source && !strncmp(source, COVER_PREFIX, strlen(COVER_PREFIX))
		       ? source + strlen(COVER_PREFIX)
		       : nullptr;
}

static int is_cover_of(void *path, struct libmnt_fs *fs)
{
	return step_get_cover_owner(fs) && !strcmp(mnt_fs_get_target(fs), path);
}

bool step_is_covered(const char *path)
{
	return rf_mount_table_visit(RF_OWN_MOUNTS, is_cover_of, (void *)path) > 0;
}

int step_add_cover(const char *service, const char *path)
{
	char options[64];
	struct stat st;

	if (stat(path, &st))
		return -errno;
	snprintf(options, sizeof(options), "size=4k,uid=%u,gid=%u,mode=%o", st.st_uid,
		 st.st_gid, st.st_mode & 07777);
	return mount(rf_record_path(COVER_PREFIX "%s", service), path, "tmpfs",
		     MS_RDONLY | MS_NOSUID | MS_NODEV | MS_NOEXEC, options)
		       ? -errno
		       : 0;
}

static int is_mounted_on_cover(void *cover, struct libmnt_fs *fs)
{
	return mnt_fs_get_parent_id(fs) == mnt_fs_get_id(cover);
}

int step_remove_cover(struct libmnt_fs *fs)
{
	const int is_hidden = rf_mount_table_visit(RF_OWN_MOUNTS, is_mounted_on_cover, fs);
	struct stat st;

	if (is_hidden)
		return is_hidden < 0 ? is_hidden : 0;
	if (stat(mnt_fs_get_target(fs), &st) || st.st_dev != mnt_fs_get_devno(fs))
		return 0;
	return umount2(mnt_fs_get_target(fs), MNT_DETACH) ? -errno : 0;
}
