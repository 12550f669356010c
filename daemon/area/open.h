/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Opening the quorum disks of an area at start: find, read, believe nothing. */
#ifndef RF_AREA_OPEN_H
#define RF_AREA_OPEN_H

#include "daemon/config/config.h"
#include "daemon/format/codec.h"

struct rf_area {
	struct rf_super super;         /* of any good disk; disk_index means nothing here */
	int fd[RF_DISKS_MAX];          /* by disk index; -1 = that disk is missing */
	uint64_t offset[RF_DISKS_MAX]; /* bytes: stride 0 on that device */
	uint32_t path[RF_DISKS_MAX];   /* which of the configured ones; UINT32_MAX */
	/* Number in the area of each volume of the configuration that names this
	 * area, by index in rf_config.volume; UINT32_MAX = another area's. */
	uint32_t number[RF_CONFIG_VOLUMES_MAX];
	struct rf_volume_desc desc[RF_CONFIG_VOLUMES_MAX];
};

/*
 * Opens area `index` of the configuration. 0, or -errno and one line in err that
 * names device, what was found there and what was expected: -EBADMSG (no readable
 * superblock), -EMEDIUMTYPE (another cluster, area or device than expected), -ESRCH (no
 * such volume), -EINVAL (timings, ids); else what kept a disk from being opened or read.
 */
int rf_area_open(struct rf_area *area, const struct rf_config *config, uint32_t index,
		 char *err, size_t err_bytes);
void rf_area_close(struct rf_area *area);
/* Such an answer may be another one later, without anybody changing what the devices hold or
 * what the configuration says. */
bool rf_area_may_come(int rc);

/*
 * Looks at the disk at `path` (an index) of area `index`: does it belong to `area`, which is
 * open or was? newest: the highest sequence of a superblock that another disk of it shows, 0 =
 * not known. 0, or -errno and one line in err as above. Besides: -ENOMEDIUM (blank), -ENOSPC
 * (it is shorter than its area), -ESTALE (it was replaced by another one).
 */
struct rf_area_disk {
	bool use; /* in: it is opened for use, else only looked at */
	int fd;   /* -1: not opened */
	uint32_t disk;
	uint64_t offset, seq;
};
int rf_area_find(const struct rf_area *area, const struct rf_config *config, uint32_t index,
		 uint32_t path, uint64_t newest, struct rf_area_disk *disk, char *err,
		 size_t err_bytes);

#endif
