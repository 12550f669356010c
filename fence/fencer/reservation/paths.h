/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finds the paths of a LUN in sysfs. */
#ifndef RF_FENCE_FENCER_RESERVATION_PATHS_H
#define RF_FENCE_FENCER_RESERVATION_PATHS_H

#include <stddef.h>
#include <sys/types.h>

#include "state.h"

#define RF_PR_ERRORS_UNKNOWN UINT32_MAX

struct rf_pr_blockdev {
	char name[64]; /* The device name is relative to /dev. */
	uint32_t major, minor;
	uint64_t diskseq; /* The kernel assigns a new sequence number when a disk reappears. */
	bool is_nvme;
	/*
	 * The kernel reports the path as down, so a command would block until the session times
	 * out.
	 */
	bool is_offline;
	bool is_deleted; /* The disk is gone, and only its hold remains. */
	dev_t map;       /* The multipath device to which the path belongs, or 0. */
	/* The number of failed commands, or RF_PR_ERRORS_UNKNOWN. It is 0 with NVMe. */
	uint32_t errors;
	uint32_t nvme_paths; /* The number of working paths below an NVMe namespace. */
	bool is_passive;     /* The target port is in an ALUA state that accepts no data. */
};

/*
 * Find the path devices below a block device. Return their number, or -errno with a message in
 * `err`.
 */
int rf_pr_find_blockdevs(const char *sysfs, uint32_t major, uint32_t minor,
			 struct rf_pr_blockdev node[RF_PR_PATHS_MAX], char *err,
			 size_t err_bytes);

/*
 * Add the SCSI disks that have this WWID (VPD page 0x83) but are not part of any multipath
 * device yet. Return the new number of paths.
 */
int rf_pr_find_same_wwid(const char *sysfs, const char *wwid,
			 struct rf_pr_blockdev node[RF_PR_PATHS_MAX], int count);

/* Return true if a SCSI disk has appeared since the last call. `fd` is from rf_uevents_open().
 * The kernel's event arrives before multipathd can add the disk to a device. */
bool rf_pr_has_new_disk(int fd);
/* Return true if the uevent announces a new SCSI disk. */
bool rf_pr_is_new_disk_event(const char *event, size_t bytes);

#endif
