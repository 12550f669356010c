/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Makes this host's kernel use the new size of a LUN on its paths and its multipath map. */
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "daemon/lib/area/multipath.h"
#include "daemon/lib/sys/sysfs.h"
#include "lifecycle.h"

#define SYSFS_DIR_BYTES 64u

static void format_sysfs_dir(char dir[SYSFS_DIR_BYTES], const char *path)
{
	dev_t number = rf_block_device_number(path);

	snprintf(dir, SYSFS_DIR_BYTES, "/sys/dev/block/%u:%u", major(number), minor(number));
}

static uint64_t read_sysfs_size(const char *dir)
{
	char line[32];

	return rf_sysfs_read_line(line, sizeof(line), "%s/size", dir)
		       ? strtoull(line, NULL, 10) * 512
		       : 0;
}

uint64_t grow_get_device_bytes(const char *path)
{
	char dir[SYSFS_DIR_BYTES];

	format_sysfs_dir(dir, path);
	return read_sysfs_size(dir);
}

/*
 * Rereads the capacity of a SCSI disk (store_rescan_field() in drivers/scsi/scsi_sysfs.c). NVMe
 * and virtio disks lack this attribute. Their drivers update the size when the device reports
 * it.
 */
static int rescan_scsi_disk(const char *dir, const char *name)
{
	char path[PATH_MAX], state[32];
	int fd, rc = 0;

	snprintf(path, sizeof(path), "%s/device/rescan", dir);
	if (access(path, F_OK))
		return 0;
	if (rf_sysfs_read_line(state, sizeof(state), "%s/device/state", dir) &&
	    strcmp(state, "running"))
		return fail(RF_EXIT_AGAIN,
			    "%s: Cannot read the size of path %s, because its state is '%s'. "
			    "Restore the path first.",
			    hosts_local()->name, name, state);
	fd = open(path, O_WRONLY | O_CLOEXEC);
	if (fd < 0 || write(fd, "1", 1) != 1)
		rc = fail(errno == EACCES ? RF_EXIT_PERMISSION : RF_EXIT_IO,
			  "%s: Failed to rescan %s: %m.", hosts_local()->name, name);
	if (fd >= 0)
		close(fd);
	return rc;
}

/* Rescans the paths of a multipath map, and stores their common size in `bytes`. */
static int rescan_map_paths(const char *dir, const char *device, uint64_t *bytes)
{
	char pattern[SYSFS_DIR_BYTES + 16];
	glob_t paths;
	int rc = 0;

	snprintf(pattern, sizeof(pattern), "%s/slaves/*", dir);
	if (glob(pattern, 0, NULL, &paths))
		return fail(RF_EXIT_AGAIN, "%s: %s has no paths. Check `multipath -ll`.",
			    hosts_local()->name, device);
	for (size_t i = 0; !rc && i < paths.gl_pathc; i++)
		rc = rescan_scsi_disk(paths.gl_pathv[i], strrchr(paths.gl_pathv[i], '/') + 1);
	*bytes = read_sysfs_size(paths.gl_pathv[0]);
	for (size_t i = 1; !rc && i < paths.gl_pathc; i++)
		if (read_sysfs_size(paths.gl_pathv[i]) != *bytes)
			rc = fail(RF_EXIT_AGAIN,
				  "%s: The paths of %s report different sizes. Check them with "
				  "`lsblk -s %s`.",
				  hosts_local()->name, device, device);
	globfree(&paths);
	return rc;
}

/*
 * multipathd uses the size of the first path without further checks (cli_resize() in
 * multipathd/cli_handlers.c), so this function compares the sizes before and afterwards.
 */
static int resize_multipath_map(const char *dir, const char *device, const char *map)
{
	uint64_t bytes = 0, old_bytes = read_sysfs_size(dir);
	int rc = rescan_map_paths(dir, device, &bytes);

	if (rc || bytes == old_bytes)
		return rc;
	if (bytes < old_bytes)
		return fail(RF_EXIT_UNSAFE,
			    "%s: Refusing to shrink %s from %" PRIu64 " to %" PRIu64
			    " bytes. Check the size of the LUN on the array.",
			    hosts_local()->name, device, old_bytes, bytes);
	rc = lifecycle_run(hosts_local(), "resize the multipath map",
			   HOST_ARGV("multipathd", "resize", "map", map));
	if (read_sysfs_size(dir) != bytes)
		return fail(rc ?: RF_EXIT_IO,
			    "%s: %s still has its old size. Check `journalctl -u multipathd`.",
			    hosts_local()->name, device);
	return 0;
}

int grow_rescan_device(const char *path)
{
	char dir[SYSFS_DIR_BYTES], uuid[160], map[160];

	if (!rf_block_device_number(path))
		return fail(
			RF_EXIT_IO,
			"%s: %s is missing or is not a block device. Run `ringfence doctor`.",
			hosts_local()->name, path);
	format_sysfs_dir(dir, path);
	if (rf_sysfs_read_line(uuid, sizeof(uuid), "%s/dm/uuid", dir) &&
	    !strncmp(uuid, "mpath-", 6) &&
	    rf_sysfs_read_line(map, sizeof(map), "%s/dm/name", dir))
		return resize_multipath_map(dir, path, map);
	return rescan_scsi_disk(dir, path);
}
