/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Makes this host's kernel use the new size of a LUN on its paths and its multipath map. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "daemon/lib/area/multipath.h"
#include "daemon/lib/sys/block.h"
#include "lifecycle.h"
#include "ringfence/error.h"

static uint64_t read_sysfs_size(const struct rf_block *block)
{
	return rf_block_read_u64(block, "size") * 512;
}

uint64_t grow_get_device_bytes(const char *path)
{
	struct rf_block block;

	return rf_block_find(&block, "/sys", rf_block_device_number(path))
		       ? 0
		       : read_sysfs_size(&block);
}

/*
 * Rereads the capacity of a SCSI disk (store_rescan_field() in drivers/scsi/scsi_sysfs.c). NVMe
 * and virtio disks lack this attribute. Their drivers update the size when the device reports
 * it.
 */
static int rescan_scsi_disk(const struct rf_block *disk, const char *name)
{
	const bool had_discards = rf_block_read_u64(disk, "queue/discard_max_bytes");
	char path[PATH_MAX + 16], state[32];
	int fd, rc = 0;

	snprintf(path, sizeof(path), "%s/device/rescan", disk->dir);
	if (access(path, F_OK))
		return 0;
	if (rf_block_read_path_state(disk) != RF_BLOCK_PATH_WORKING &&
	    rf_block_read(disk, "device/state", state, sizeof(state)))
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
	/* Before Linux 6.9, a rescan enables discards that the array may not fence. */
	if (!rc && !had_discards && rf_block_read_u64(disk, "queue/discard_max_bytes") &&
	    rf_block_write(disk, "queue/discard_max_bytes", "0"))
		rc = fail(
			RF_EXIT_IO,
			"%s: Failed to disable discards on %s after its rescan. Set "
			"queue/discard_max_bytes of that disk to 0, and run the command again.",
			hosts_local()->name, name);
	return rc;
}

/* Rescans the paths of a multipath map, and stores their common size in `bytes`. */
static int rescan_map_paths(const struct rf_block *block, const char *device, uint64_t *bytes)
{
	struct rf_block_iter paths;
	bool sizes_differ = false;
	int rc = 0, list_rc;

	rf_block_iter_begin(&paths, block, RF_BLOCK_SLAVES);
	while (!rc && rf_block_iter_next(&paths)) {
		uint64_t previous_bytes = *bytes;

		rc = rescan_scsi_disk(&paths.block, rf_block_name(&paths.block));
		*bytes = read_sysfs_size(&paths.block);
		sizes_differ |= paths.count > 1 && *bytes != previous_bytes;
	}
	list_rc = rf_block_iter_end(&paths);
	if (rc)
		return rc;
	if (list_rc)
		return fail(RF_EXIT_IO, "%s: Failed to list the paths of %s: %s.",
			    hosts_local()->name, device, rf_error_text(-list_rc));
	if (!paths.count)
		return fail(RF_EXIT_AGAIN, "%s: %s has no paths. Check `multipath -ll`.",
			    hosts_local()->name, device);
	if (sizes_differ)
		return fail(RF_EXIT_AGAIN,
			    "%s: The paths of %s report different sizes. Check them with "
			    "`lsblk -s %s`.",
			    hosts_local()->name, device, device);
	return 0;
}

/*
 * multipathd uses the size of the first path without further checks (cli_resize() in
 * multipathd/cli_handlers.c), so this function compares the sizes before and afterwards.
 */
static int resize_multipath_map(const struct rf_block *block, const char *device,
				const char *map)
{
	uint64_t bytes = 0, old_bytes = read_sysfs_size(block);
	int rc = rescan_map_paths(block, device, &bytes);

	if (rc || bytes == old_bytes)
		return rc;
	if (bytes < old_bytes)
		return fail(RF_EXIT_UNSAFE,
			    "%s: Refusing to shrink %s from %" PRIu64 " to %" PRIu64
			    " bytes. Check the size of the LUN on the array.",
			    hosts_local()->name, device, old_bytes, bytes);
	rc = host_run_step(hosts_local(), "resize the multipath map",
			   HOST_ARGV("multipathd", "resize", "map", map));
	if (read_sysfs_size(block) != bytes)
		return fail(rc ?: RF_EXIT_IO,
			    "%s: %s still has its old size. Check `journalctl -u multipathd`.",
			    hosts_local()->name, device);
	return 0;
}

int grow_rescan_device(const char *path)
{
	struct rf_block block;
	char map[160];

	if (rf_block_find(&block, "/sys", rf_block_device_number(path)))
		return fail(
			RF_EXIT_IO,
			"%s: %s is missing or is not a block device. Run `ringfence doctor`.",
			hosts_local()->name, path);
	if (rf_block_is_multipath(&block) && rf_block_read(&block, "dm/name", map, sizeof(map)))
		return resize_multipath_map(&block, path, map);
	return rescan_scsi_disk(&block, path);
}
