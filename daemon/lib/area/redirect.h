/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the current disks of a quorum area that `ringfence change` has moved, starting from any
 * current or former disk. The command leaves a pointer to the new area on each disk, the change
 * record (ringfence/notice.h). An incompatible feature bit in the superblock indicates that the
 * record must be read.
 */
#ifndef RF_DAEMON_LIB_AREA_REDIRECT_H
#define RF_DAEMON_LIB_AREA_REDIRECT_H

#include "area.h"

/*
 * An administrator can create links in this directory if this host names the quorum disks
 * differently. A link replaces the path with the same base name that `ringfence change` stored
 * on disk.
 */
#define RF_DISK_LINKS "/etc/ringfence/disks"

struct rf_redirect {
	/*
	 * `ringfence change` writes a record with the old and new location of the quorum area
	 * to each quorum disk. This is the newest such record on the disks that were read.
	 */
	struct rf_change_record record;
	/*
	 * The quorum areas before and after the change, each with the disks that this host
	 * could open.
	 */
	struct rf_area old_area, new_area;
	/*
	 * How far `ringfence change` has progressed in moving the cluster to the new quorum
	 * area.
	 */
	enum rf_migrate_progress progress;
};

#define RF_REDIRECT_WRITE 0x1u /* Open the disks for writing. */
/*
 * Open only the devices that the caller listed. Do not open the additional devices whose names
 * `ringfence change` stored on disk.
 */
#define RF_REDIRECT_LOCAL 0x2u

/*
 * Search the devices in `paths` for the newest record of a move of the quorum area by
 * `ringfence change`, and open both the old and the new area. Return false if no device has
 * such a record. Call rf_redirect_close() in either case.
 */
bool rf_redirect_find(struct rf_redirect *r, const char *const *paths, unsigned count,
		      unsigned flags);
bool rf_redirect_find_listed(struct rf_redirect *r, const struct rf_config_area *paths,
			     unsigned flags);
void rf_redirect_close(struct rf_redirect *r);

/*
 * Update *loc, a result of rf_locate_area(), if `ringfence change` has moved the area to
 * another offset of the same device. Return false if the area has moved to other devices. Those
 * are not opened, because a command that inspects an image must not switch to the live disks.
 */
bool rf_redirect_follow_on_device(const struct rf_blockdev *dev, const char *path,
				  struct rf_location *loc);

/*
 * Read the newest change record from the disks of an open area. Its sequence number is 0 if
 * there is none. Return the mask of the disks that could be read.
 */
uint32_t rf_redirect_read_record(const struct rf_area *area, struct rf_change_record *newest);

/*
 * Return the quorum area to use during or after `ringfence change`. This is the old area until
 * all epochs and committed states have been copied, and the new area from then on. A caller can
 * select the new area earlier by passing the rf_uuid_short() of its ID in `new_area`.
 */
static inline struct rf_area *rf_redirect_current_area(struct rf_redirect *r, uint64_t new_area)
{
	return r->progress != RF_PROGRESS_COPIED || new_area == rf_uuid_short(r->record.to.area)
		       ? &r->new_area
		       : &r->old_area;
}

#endif
