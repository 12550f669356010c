/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads mount tables with libmount. See mount_table.h. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "mount_table.h"

/* The table has no cache, so libmount resolves no mount point, which could block on storage. */
int rf_mount_table_visit(const char *path, rf_mount_visitor visit, void *ctx)
{
	struct libmnt_table *table = mnt_new_table();
	struct libmnt_iter *iter = mnt_new_iter(MNT_ITER_FORWARD);
	int rc = table && iter ? mnt_table_parse_file(table, path) : -ENOMEM;
	struct libmnt_fs *fs;

	while (!rc && !mnt_table_next_fs(table, iter, &fs))
		rc = visit(ctx, fs);
	mnt_free_iter(iter);
	mnt_unref_table(table);
	return rc;
}

dev_t rf_mount_get_device(struct libmnt_fs *fs)
{
	const char *source = mnt_fs_get_source(fs);
	const dev_t number = mnt_fs_get_devno(fs);
	struct stat st;

	if (major(number))
		return number;
	/* btrfs has an anonymous device number, so only its source names the device. */
	if (source && !strncmp(source, "/dev/", 5) && !stat(source, &st) && S_ISBLK(st.st_mode))
		return st.st_rdev;
	return 0;
}

bool rf_mount_has_option(struct libmnt_fs *fs, const char *name)
{
	const char *options = mnt_fs_get_options(fs);

	return options && !mnt_optstr_get_option(options, name, NULL, NULL);
}

struct mount_search {
	dev_t device;
	const char *option;
	struct rf_mount_point *found;
};

static int match_mount(void *ctx, struct libmnt_fs *fs)
{
	const struct mount_search *s = ctx;

	if (rf_mount_get_device(fs) != s->device ||
	    (s->option && !rf_mount_has_option(fs, s->option)))
		return 0;
	snprintf(s->found->directory, sizeof(s->found->directory), "%s", mnt_fs_get_target(fs));
	snprintf(s->found->type, sizeof(s->found->type), "%s", mnt_fs_get_fstype(fs));
	return 1;
}

int rf_mount_find(dev_t device, const char *option, struct rf_mount_point *found)
{
	struct mount_search search = {device, option, found};

	*found->directory = *found->type = 0;
	return device ? rf_mount_table_visit(RF_OWN_MOUNTS, match_mount, &search) : 0;
}
