/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Find the path devices below a device through sysfs, and detect new ones from uevents.
 *
 * Reservation commands are never sent through device-mapper, because it drops the abort of
 * PREEMPT AND ABORT and does not report on which path a registration was made.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>

#include "daemon/lib/sys/block.h"
#include "daemon/lib/sys/uevents.h"
#include "paths.h"

#define TEXT_BYTES 512u

struct path_search {
	const char *sysfs;
	dev_t map;
	struct rf_pr_blockdev *node;
	int count;
	char *err;
	size_t err_bytes;
};

static int report_path_error(struct path_search *f, int error, const char *problem,
			     const struct rf_block *block)
{
	snprintf(f->err, f->err_bytes, "%s: %s", rf_block_name(block), problem);
	return error;
}

static int collect_paths(struct path_search *f, const struct rf_block *block);

/*
 * Collect the paths below a dm device. The device must be a multipath map or have exactly one
 * lower device.
 */
static int collect_dm_paths(struct path_search *f, const struct rf_block *map)
{
	bool is_multipath = rf_block_is_multipath(map);
	struct rf_block_iter slaves;
	int r = 0, list_rc;

	if (is_multipath)
		f->map = rf_block_number(map);
	rf_block_iter_begin(&slaves, map, RF_BLOCK_SLAVES);
	while (!r && rf_block_iter_next(&slaves))
		r = collect_paths(f, &slaves.block);
	list_rc = rf_block_iter_end(&slaves);
	if (list_rc == -ELOOP)
		return report_path_error(
			f, list_rc, "Too many device-mapper devices are stacked on each other",
			map);
	if (list_rc)
		return report_path_error(f, list_rc,
					 "Failed to list the underlying devices in sysfs", map);
	if (!r && slaves.count > 1 && !is_multipath)
		return report_path_error(f, -EINVAL,
					 "The device spans several LUNs, but a reservation "
					 "covers only one LUN. List the LUNs in `device =`",
					 map);
	return r;
}

/*
 * Return the number of commands that have completed with an error (scsi_complete() in
 * drivers/scsi/scsi_lib.c). It includes rejected writes and the unit attention of a new
 * session. A command that times out bypasses that function, and only recent kernels count it
 * (scsi_timeout() in drivers/scsi/scsi_error.c).
 */
static uint32_t read_error_count(const struct rf_block *disk)
{
	char text[32];
	uint32_t count;

	if (!rf_block_read(disk, "device/ioerr_cnt", text, sizeof(text)))
		return RF_PR_ERRORS_UNKNOWN;
	count = (uint32_t)strtoul(text, NULL, 16);
	if (rf_block_read(disk, "device/iotmo_cnt", text, sizeof(text)))
		count += (uint32_t)strtoul(text, NULL, 16);
	return count;
}

static uint32_t count_nvme_paths(const char *sysfs, const struct rf_block *disk)
{
	struct rf_block_iter paths;
	uint32_t count = 0;

	rf_block_iter_begin_nvme_paths(&paths, sysfs, disk);
	while (rf_block_iter_next(&paths))
		count += rf_block_read_path_state(&paths.block) == RF_BLOCK_PATH_WORKING;
	rf_block_iter_end(&paths);
	return count;
}

static int add_leaf_path(struct path_search *f, const struct rf_block *disk)
{
	struct rf_pr_blockdev *node = &f->node[f->count];
	dev_t number = rf_block_number(disk);
	char text[TEXT_BYTES] = "";
	char *name;

	if (f->count == (int)RF_PR_PATHS_MAX)
		return report_path_error(f, -E2BIG, "The device has too many paths", disk);
	memset(node, 0, sizeof(*node));
	if (!number)
		return report_path_error(f, -ENODEV,
					 "Failed to read the device number from sysfs", disk);
	node->major = major(number);
	node->minor = minor(number);
	node->diskseq = rf_block_read_u64(disk, "diskseq");
	if (rf_block_read_raw(disk, "uevent", text, sizeof(text) - 1) < 0 ||
	    !(name = strstr(text, "DEVNAME=")))
		return report_path_error(f, -ENODEV,
					 "Failed to read the device name from sysfs", disk);
	name += 8;
	name[strcspn(name, "\n")] = 0;
	if (!*name || strlen(name) >= sizeof(node->name) || strstr(name, ".."))
		return report_path_error(f, -ENODEV, "The device name in sysfs is invalid",
					 disk);
	strcpy(node->name, name);
	node->is_nvme = !strncmp(name, "nvme", 4);
	/*
	 * A recovering path is not used either. It blocks commands until the transport timeout
	 * expires, which can take minutes.
	 */
	node->is_offline = rf_block_read_path_state(disk) != RF_BLOCK_PATH_WORKING;
	node->map = f->map;
	/* An NVMe registration belongs to the host, so no error can mean that a path lost it.
	 */
	node->errors = node->is_nvme ? 0 : read_error_count(disk);
	node->nvme_paths = count_nvme_paths(f->sysfs, disk);
	node->is_passive = rf_block_matches(disk, "device/access_state", "standby") ||
			   rf_block_matches(disk, "device/access_state", "unavailable");
	f->count++;
	return 0;
}

static int collect_paths(struct path_search *f, const struct rf_block *block)
{
	if (rf_block_has(block, "partition"))
		return report_path_error(
			f, -EINVAL,
			"The device is a partition, but a reservation covers the whole LUN",
			block);
	return rf_block_has(block, "dm/uuid") ? collect_dm_paths(f, block)
					      : add_leaf_path(f, block);
}

int rf_pr_find_blockdevs(const char *sysfs, uint32_t major, uint32_t minor,
			 struct rf_pr_blockdev node[RF_PR_PATHS_MAX], char *err,
			 size_t err_bytes)
{
	struct path_search f = {
		.sysfs = sysfs, .node = node, .err = err, .err_bytes = err_bytes};
	struct rf_block block;
	int r;

	if (rf_block_find(&block, sysfs, makedev(major, minor)))
		return report_path_error(&f, -ENODEV, "The device is missing in sysfs", &block);
	r = collect_paths(&f, &block);
	if (!r && !f.count)
		r = report_path_error(&f, -ENODEV, "The device has no paths", &block);
	return r ? r : f.count;
}

static bool is_path_listed(const struct path_search *f, const char *disk)
{
	for (int i = 0; i < f->count; i++)
		if (!strcmp(f->node[i].name, disk))
			return true;
	return false;
}

int rf_pr_find_same_wwid(const char *sysfs, const char *wwid,
			 struct rf_pr_blockdev node[RF_PR_PATHS_MAX], int count)
{
	char err[TEXT_BYTES], other[TEXT_BYTES];
	struct path_search f = {.sysfs = sysfs,
				.node = node,
				.count = count,
				.err = err,
				.err_bytes = sizeof(err)};
	struct rf_block_iter disks;

	rf_block_iter_begin_disks(&disks, sysfs, "sd");
	/* Paths beyond RF_PR_PATHS_MAX are ignored. */
	while (*wwid && rf_block_iter_next(&disks))
		if (!is_path_listed(&f, rf_block_name(&disks.block)) &&
		    rf_block_read(&disks.block, "device/wwid", other, sizeof(other)) &&
		    !strcmp(wwid, other) &&
		    !rf_block_matches(&disks.block, "holders/dm-*/dm/uuid",
				      RF_MULTIPATH_UUID_PREFIX "*"))
			add_leaf_path(&f, &disks.block);
	rf_block_iter_end(&disks);
	return f.count;
}

bool rf_pr_is_new_disk_event(const char *event, size_t bytes)
{
	return rf_uevent_contains(event, bytes, "ACTION=add", true) &&
	       rf_uevent_contains(event, bytes, "SUBSYSTEM=block", true) &&
	       rf_uevent_contains(event, bytes, "DEVTYPE=disk", true) &&
	       rf_uevent_contains(event, bytes, "DEVNAME=sd", false);
}

bool rf_pr_has_new_disk(int fd)
{
	/*
	 * Also return true if uevents were lost, because one of them may have announced a new
	 * disk.
	 */
	return rf_uevents_drain(fd, rf_pr_is_new_disk_event, true);
}
