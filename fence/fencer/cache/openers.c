/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Lists the mounts, devices and processes that have a device open, using /proc and /sys. */
#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "daemon/lib/sys/block.h"
#include "daemon/lib/sys/mount_table.h"
#include "daemon/lib/sys/text.h"
#include "openers.h"

struct mount_list {
	dev_t device;
	char *text;
	size_t bytes;
	bool has_mount;
};

static int list_mount(void *list, struct libmnt_fs *fs)
{
	struct mount_list *l = list;

	if (mnt_fs_get_devno(fs) == l->device) {
		rf_append(l->text, l->bytes, " mount %.255s", mnt_fs_get_target(fs));
		l->has_mount = true;
	}
	return 0;
}

/*
 * Append the mount points of the device to `text`. Return 1 if the device is mounted, or 0
 * otherwise. Several mounts count as one user, because a filesystem opens its device only once.
 */
static int add_mounts(dev_t device, char *text, size_t bytes)
{
	struct mount_list list = {device, text, bytes, false};

	rf_mount_table_visit(RF_OWN_MOUNTS, list_mount, &list);
	return list.has_mount;
}

bool rf_has_mount(dev_t device)
{
	char unused[1] = "";

	return add_mounts(device, unused, sizeof(unused));
}

static int add_holders(dev_t device, char *text, size_t bytes)
{
	struct rf_block_iter holders;
	struct rf_block block;

	if (rf_block_find(&block, "/sys", device))
		return 0;
	rf_block_iter_begin(&holders, &block, RF_BLOCK_HOLDERS);
	while (rf_block_iter_next(&holders))
		rf_append(text, bytes, " device %.32s", rf_block_name(&holders.block));
	rf_block_iter_end(&holders);
	return (int)holders.count;
}

/*
 * A loop device does not open its backing device exclusively, so sysfs does not list it in
 * holders/.
 */
static int add_loop_devices(dev_t device, char *text, size_t bytes)
{
	struct rf_block_iter loops;
	char file[PATH_MAX];
	struct stat st;
	int found = 0;

	rf_block_iter_begin_disks(&loops, "/sys", "loop");
	while (rf_block_iter_next(&loops))
		if (rf_block_read(&loops.block, "loop/backing_file", file, sizeof(file)) &&
		    !strncmp(file, "/dev/", 5) && !stat(file, &st) && S_ISBLK(st.st_mode) &&
		    st.st_rdev == device) {
			rf_append(text, bytes, " device %.32s", rf_block_name(&loops.block));
			found++;
		}
	rf_block_iter_end(&loops);
	return found;
}

bool rf_has_loop_device(dev_t device)
{
	char unused[1] = "";

	return add_loop_devices(device, unused, sizeof(unused)) > 0;
}

static bool has_device_open(const char *pid, dev_t dev)
{
	char path[320];
	struct dirent *e;
	struct stat st;
	bool is_open = false;
	DIR *d;

	snprintf(path, sizeof(path), "/proc/%.16s/fd", pid);
	d = opendir(path);
	while (d && !is_open && (e = readdir(d)))
		is_open = e->d_name[0] != '.' && !fstatat(dirfd(d), e->d_name, &st, 0) &&
			  S_ISBLK(st.st_mode) && st.st_rdev == dev;
	if (d)
		closedir(d);
	return is_open;
}

static void add_processes(dev_t device, char *text, size_t bytes)
{
	DIR *d = opendir("/proc");
	struct dirent *e;
	char path[64], name[32];

	while (d && strlen(text) + 1 < bytes && (e = readdir(d))) {
		FILE *f;

		if (e->d_name[0] < '0' || e->d_name[0] > '9' ||
		    !has_device_open(e->d_name, device))
			continue;
		snprintf(path, sizeof(path), "/proc/%.16s/comm", e->d_name);
		f = fopen(path, "re");
		if (!f || fscanf(f, "%31s", name) != 1)
			snprintf(name, sizeof(name), "?");
		if (f)
			fclose(f);
		rf_append(text, bytes, " process %s (%s)", e->d_name, name);
	}
	if (d)
		closedir(d);
}

void rf_describe_openers(dev_t device, int open_count, char *text, size_t bytes)
{
	int found;

	text[0] = 0;
	found = add_mounts(device, text, bytes);
	found += add_holders(device, text, bytes);
	found += add_loop_devices(device, text, bytes);
	/*
	 * Scan /proc only if mounts and stacked devices do not explain the device's open count.
	 * The scan is slow and delays the failover.
	 */
	if (found < open_count)
		add_processes(device, text, bytes);
	if (!text[0])
		rf_append(text, bytes,
			  " a memory mapping, or a process or mount in another namespace");
}
