/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Disables WRITE SAME and UNMAP through the attributes of the SCSI disk driver
 * (drivers/scsi/sd.c). Linux then zeroes blocks with WRITE, and fails a discard as not
 * supported. A multipath device above the path fails such a request without sending it
 * (blk_insert_cloned_request() in block/blk-mq.c).
 *
 * A rescan of the disk enables discards again, so the driver repeats this at each check. At
 * boot, 61-ringfence.rules sets the attributes of each LUN that has a marker file.
 */
#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "daemon/lib/sys/block.h"
#include "multipath.h"
#include "restrict.h"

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

static int disable_attribute(const struct rf_block *disk, const char *attribute,
			     const char *value)
{
	return rf_block_matches(disk, attribute, value)
		       ? 0
		       : rf_block_write(disk, attribute, value);
}

int rf_pr_restrict_commands(const char *sysfs, const struct rf_array *array,
			    const struct rf_pr_blockdev *path)
{
	bool avoids_write_same = rf_array_must_avoid(array, RF_ARRAY_WRITE_SAME);
	struct rf_block disk;
	bool had_zeroing;
	int rc;

	/* A disk that has just been removed sends nothing. */
	if ((!avoids_write_same && !rf_array_must_avoid(array, RF_ARRAY_UNMAP)) ||
	    rf_block_find(&disk, sysfs, makedev(path->major, path->minor)))
		return 0;
	/* A discard can be sent as either command (sd_init_command()). */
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

void rf_pr_forget_restriction(const char *sysfs, const struct rf_pr_blockdev *path)
{
	char marker[PATH_MAX];
	struct rf_block disk;

	if (rf_block_find(&disk, sysfs, makedev(path->major, path->minor)))
		return;
	if (format_marker_path(marker, &disk, "discard"))
		unlink(marker);
	if (format_marker_path(marker, &disk, "write-same"))
		unlink(marker);
	rmdir(rf_pr_restricted_dir);
}
