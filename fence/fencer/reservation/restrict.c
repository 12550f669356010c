/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps Linux from sending commands that an array does not fence, or that can hang it.
 *
 * WRITE SAME and UNMAP are disabled through the attributes of the SCSI disk driver
 * (drivers/scsi/sd.c). Linux then zeroes blocks with WRITE, and fails a discard as not
 * supported. A multipath device above the path fails such a request without sending it
 * (blk_insert_cloned_request() in block/blk-mq.c). At boot, 61-ringfence.rules sets the
 * attributes of each LUN that has a marker file.
 *
 * A rescan of a disk resets its provisioning_mode, so discards are also disabled in the block
 * layer. Since Linux 6.9, that setting survives a rescan (max_user_discard_sectors in
 * blk_validate_limits()). Older kernels reset it too, but not on the multipath device and the
 * gate, which therefore reject discards until the next check has disabled them on the path.
 */
#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "daemon/lib/sys/block.h"
#include "multipath.h"
#include "restrict.h"
#include "ringfence/gate.h"

#define DISK_ATTRIBUTE(name) "device/scsi_disk/*/" name

const char *rf_pr_restricted_dir = "/var/lib/ringfence/restricted";

static bool format_marker_path(char path[PATH_MAX], const struct rf_block *disk,
			       const char *command)
{
	char wwid[NAME_MAX / 2];

	if (!rf_block_read(disk, "device/wwid", wwid, sizeof(wwid)) ||
	    rf_block_matches(disk, "device/wwid", "*/*"))
		return false;
	snprintf(path, PATH_MAX, "%s/%s-%s", rf_pr_restricted_dir, command, wwid);
	return true;
}

/* Without a marker, the restriction still applies as soon as the daemon has started. */
static void create_marker(const struct rf_block *disk, const char *command)
{
	char path[PATH_MAX];

	if (format_marker_path(path, disk, command) && access(path, F_OK) &&
	    (!mkdir(rf_pr_restricted_dir, 0755) || errno == EEXIST))
		(void)mknod(path, S_IFREG | 0644, 0);
}

static void remove_marker(const struct rf_block *disk, const char *command)
{
	char path[PATH_MAX];

	if (!access(rf_pr_restricted_dir, F_OK) && format_marker_path(path, disk, command) &&
	    !unlink(path))
		rmdir(rf_pr_restricted_dir);
}

static int disable_attribute(const struct rf_block *disk, const char *attribute,
			     const char *value)
{
	return rf_block_matches(disk, attribute, value)
		       ? 0
		       : rf_block_write(disk, attribute, value);
}

/* A discard can be sent as either command (sd_init_command()). */
static bool must_avoid_discards(const struct rf_array *array)
{
	return rf_array_must_avoid(array, RF_ARRAY_WRITE_SAME) ||
	       rf_array_must_avoid(array, RF_ARRAY_UNMAP);
}

static int disable_discards(const struct rf_block *block)
{
	return disable_attribute(block, "queue/discard_max_bytes", "0");
}

int rf_pr_restrict_commands(const char *sysfs, const struct rf_array *array,
			    const struct rf_pr_blockdev *path)
{
	bool avoids_write_same = rf_array_must_avoid(array, RF_ARRAY_WRITE_SAME);
	struct rf_block disk;
	bool had_zeroing;
	int rc;

	/* A disk that has just been removed sends nothing. */
	if (rf_block_find(&disk, sysfs, makedev(path->major, path->minor)))
		return 0;
	if (!avoids_write_same)
		remove_marker(&disk, "write-same");
	if (!must_avoid_discards(array)) {
		remove_marker(&disk, "discard");
		return 0;
	}
	/*
	 * A path outside the map may still be in its probe, with which a write to a queue
	 * attribute deadlocks in Linux 6.12 (queue_attr_store() and sd_revalidate_disk()). udev
	 * does it later.
	 */
	rc = path->map ? disable_discards(&disk) : 0;
	if (rc || array->is_nvme)
		return rc;
	create_marker(&disk, "discard");
	rc = disable_attribute(&disk, DISK_ATTRIBUTE("provisioning_mode"), "disabled");
	if (rc || !avoids_write_same)
		return rc;
	create_marker(&disk, "write-same");
	had_zeroing = rf_block_read_u64(&disk, "queue/write_zeroes_max_bytes");
	rc = disable_attribute(&disk, DISK_ATTRIBUTE("max_write_same_blocks"), "0");
	/* dm-thin relies on the limit of the map, and has no fallback (dm_kcopyd_copy()). */
	if (had_zeroing && path->map &&
	    !rf_block_read_u64(&disk, "queue/write_zeroes_max_bytes"))
		rf_pr_multipath_reload(path->map);
	return rc;
}

/* A gate can consist of two devices. One that has just been removed rejects everything. */
static void disable_discards_of_gates(const struct rf_block *block)
{
	struct rf_block_iter holders;

	rf_block_iter_begin(&holders, block, RF_BLOCK_HOLDERS);
	while (rf_block_iter_next(&holders))
		if (rf_block_matches(&holders.block, "dm/uuid", RF_GATE_UUID_PREFIX "*")) {
			disable_discards(&holders.block);
			disable_discards_of_gates(&holders.block);
		}
	rf_block_iter_end(&holders);
}

static bool exceeds_request_size(const struct rf_block *block, unsigned kb)
{
	return rf_block_read_u64(block, "queue/max_sectors_kb") > kb;
}

static int set_request_size(const struct rf_block *block, unsigned kb)
{
	char text[16];

	snprintf(text, sizeof(text), "%u", kb);
	return rf_block_write(block, "queue/max_sectors_kb", text);
}

/*
 * The limit of the device takes effect at once. Its paths need the limit too, because a
 * reloaded map inherits it from them (dm_calculate_queue_limits()). A path fails a request of
 * the map that exceeds its own limit, so the paths follow at a later check that finds the map
 * idle.
 */
static int limit_request_size(const struct rf_block *device, unsigned kb)
{
	struct rf_block_iter paths;

	if (exceeds_request_size(device, kb))
		return set_request_size(device, kb);
	if (!rf_block_matches(device, "inflight", "* 0 * 0"))
		return 0;
	rf_block_iter_begin(&paths, device, RF_BLOCK_SLAVES);
	while (rf_block_iter_next(&paths))
		if (exceeds_request_size(&paths.block, kb))
			set_request_size(&paths.block, kb);
	rf_block_iter_end(&paths);
	return 0;
}

int rf_pr_restrict_device(const char *sysfs, const struct rf_array *array, dev_t number)
{
	const unsigned kb = rf_array_get_write_limit_kb(array);
	struct rf_block device;
	int rc;

	if (rf_block_find(&device, sysfs, number))
		return 0;
	rc = kb ? limit_request_size(&device, kb) : 0;
	if (!must_avoid_discards(array))
		return rc;
	/* A pool has no gate, but can have thousands of LVs. */
	if (!array->is_pool)
		disable_discards_of_gates(&device);
	return disable_discards(&device) ?: rc;
}

void rf_pr_forget_restriction(const char *sysfs, const struct rf_pr_blockdev *path)
{
	struct rf_block disk;

	if (rf_block_find(&disk, sysfs, makedev(path->major, path->minor)))
		return;
	remove_marker(&disk, "discard");
	remove_marker(&disk, "write-same");
}
