/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Lists the possible NBD clients of this host. See nbd_clients.h. */
#include <glob.h>
#include <stdio.h>
#include <sys/stat.h>

#include "daemon/lib/sys/block.h"
#include "nbd_clients.h"

static bool is_linked_device(const glob_t *links, dev_t number)
{
	struct stat st;

	for (size_t i = 0; i < links->gl_pathc; i++)
		if (!stat(links->gl_pathv[i], &st) && st.st_rdev == number)
			return true;
	return false;
}

static bool is_local_loop_device(const struct rf_mounts *mounts, const struct rf_loop_device *l)
{
	for (const struct rf_mount *m = mounts->mount; m < mounts->mount + mounts->count; m++)
		if (m->is_local &&
		    (m->device ? m->device == l->number : rf_mount_contains(m, l->file)))
			return true;
	return false;
}

void rf_list_nbd_clients(const struct rf_mounts *mounts, const struct rf_loop_devices *loops,
			 rf_nbd_client_fn *visit, void *ctx)
{
	char path[NAME_MAX + sizeof("/dev/")];
	struct rf_block_iter disks;
	glob_t links = {0};

	glob("/dev/ringfence/*/*", 0, NULL, &links);
	rf_block_iter_begin_disks(&disks, "/sys", "nbd");
	while (rf_block_iter_next(&disks)) {
		snprintf(path, sizeof(path), "/dev/%s", rf_block_name(&disks.block));
		if (rf_block_has(&disks.block, "pid") &&
		    !is_linked_device(&links, rf_block_number(&disks.block)))
			visit(ctx, path, true);
	}
	rf_block_iter_end(&disks);
	rf_each_loop_device (loops, l)
		if (l->is_on_fuse && !is_linked_device(&links, l->number))
			visit(ctx, l->path, is_local_loop_device(mounts, l));
	globfree(&links);
}
