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
#include "daemon/lib/sys/sysfs.h"
#include "daemon/lib/sys/uevents.h"
#include "reservation.h"

#define TEXT_BYTES 512u

struct path_search {
	bool is_multipath;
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

	f->is_multipath |= is_multipath;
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

/* Return the number in a sysfs file, or 0 if it cannot be read. */
static unsigned long read_sysfs_number(const char *dir, const char *name)
{
	char text[32];

	return rf_sysfs_read_line(text, sizeof(text), "%s/%s", dir, name)
		       ? strtoul(text, NULL, 10)
		       : 0;
}

/* Return the size of the largest write that an iSCSI session sends together with its command.
 */
static unsigned long get_immediate_bytes(const char *sysfs, unsigned session)
{
	unsigned long burst, segment;
	char dir[TEXT_BYTES];

	snprintf(dir, sizeof(dir), "%s/class/iscsi_connection/connection%u:0", sysfs, session);
	segment = read_sysfs_number(dir, "max_xmit_dlength");
	snprintf(dir, sizeof(dir), "%s/class/iscsi_session/session%u", sysfs, session);
	burst = read_sysfs_number(dir, "immediate_data")
			? read_sysfs_number(dir, "first_burst_len")
			: 0;
	return burst < segment ? burst : segment;
}

/*
 * A reset is usable only on a known transport, because a hypervisor's adapter may report
 * success without forwarding it.
 *
 * With iSCSI, all writes must also fit in immediate data. If a reset aborts a write that waits
 * for Data-Out PDUs, the target of Linux 6.12.95 never completes the write or the reset
 * (__iscsit_check_dataout_hdr() in drivers/target/iscsi/iscsi_target.c).
 */
void rf_pr_read_attachment(const char *sysfs, const struct rf_pr_blockdev *node,
			   struct rf_pr_caps *caps)
{
	struct rf_block disk;
	const char *parent;
	unsigned session;

	if (rf_block_find(&disk, sysfs, makedev(node->major, node->minor)))
		return;
	if (rf_block_matches(&disk, "device/vendor", "LIO-ORG*"))
		caps->may_abort_by_holder = true;
	parent = strstr(disk.dir, "/session");
	if (parent && sscanf(parent, "/session%u", &session) == 1) {
		uint64_t write_kb = rf_block_read_u64(&disk, "queue/max_sectors_kb");

		caps->immediate_kb = (unsigned)(get_immediate_bytes(sysfs, session) / 1024);
		caps->can_reset = write_kb && write_kb <= caps->immediate_kb;
	} else {
		caps->can_reset =
			strstr(disk.dir, "/rport-") || strstr(disk.dir, "/end_device-");
	}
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
	node->is_multipath = f->is_multipath;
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
	struct path_search f = {.node = node, .err = err, .err_bytes = err_bytes};
	struct rf_block block;
	int r;

	if (rf_block_find(&block, sysfs, makedev(major, minor)))
		return report_path_error(&f, -ENODEV, "The device is missing in sysfs", &block);
	r = collect_paths(&f, &block);
	if (!r && !f.count)
		r = report_path_error(&f, -ENODEV, "The device has no paths", &block);
	return r ? r : f.count;
}

/*
 * Read the WWID of a disk (VPD page 0x83), which is identical on all paths to a LUN. Return
 * false if the disk has none.
 */
static bool read_wwid(char *wwid, const char *sysfs, const char *disk)
{
	return rf_sysfs_read_line(wwid, TEXT_BYTES, "%s/block/%s/device/wwid", sysfs, disk) &&
	       *wwid;
}

static bool is_path_listed(const struct path_search *f, const char *disk)
{
	for (int i = 0; i < f->count; i++)
		if (!strcmp(f->node[i].name, disk))
			return true;
	return false;
}

int rf_pr_find_same_wwid(const char *sysfs, struct rf_pr_blockdev node[RF_PR_PATHS_MAX],
			 int count)
{
	char err[TEXT_BYTES], wwid[TEXT_BYTES], other[TEXT_BYTES];
	struct path_search f = {.is_multipath = true,
				.node = node,
				.count = count,
				.err = err,
				.err_bytes = sizeof(err)};
	struct rf_block_iter disks;

	if (count < 1 || !node->is_multipath || !read_wwid(wwid, sysfs, node->name))
		return count;
	rf_block_iter_begin_disks(&disks, sysfs, "sd");
	while (rf_block_iter_next(&disks)) {
		const char *name = rf_block_name(&disks.block);

		/* Paths beyond RF_PR_PATHS_MAX are ignored. */
		if (!is_path_listed(&f, name) && read_wwid(other, sysfs, name) &&
		    !strcmp(wwid, other))
			add_leaf_path(&f, &disks.block);
	}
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
