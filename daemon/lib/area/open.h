/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Opening the quorum disks of an area at start: find, read, believe nothing. */
#ifndef RF_AREA_OPEN_H
#define RF_AREA_OPEN_H

#include "daemon/lib/config/config.h"
#include "daemon/lib/format/codec.h"
#include "redirect.h"

struct rf_area {
	struct rf_config_area disks; /* as configured, or where a change has put it */
	bool elsewhere;              /* the latter */
	bool routed;                 /* it was found by way of a notice, */
	bool arriving;               /* which says that its predecessor still matters */
	struct rf_notice_site where;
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
/* The same; but its successor, founded or not, if that has this rf_uuid_short(). */
int rf_area_open_successor(struct rf_area *area, const struct rf_config *config, uint32_t index,
			   uint64_t successor, char *err, size_t err_bytes);
void rf_area_close(struct rf_area *area);

/* volumes.c. Sets `number` and `desc`. */
struct rf_area_message;
int rf_area_find_volumes(struct rf_area *area, const struct rf_config *config, uint32_t index,
			 struct rf_area_message *m);

/* moved.c. rf_route_find() from these disks. */
bool rf_area_route(struct rf_route *r, const struct rf_config_area *disks, unsigned flags);
/* Sets the first members of `area`. 0, also where there is no notice; else as above. */
int rf_area_follow(struct rf_area *area, uint64_t successor, char *err, size_t err_bytes);
/* Such an answer may be another one later, without anybody changing what the devices hold or
 * what the configuration says. */
bool rf_area_may_come(int rc);

/*
 * Looks at the disk at `path` (an index into area->disks): does it belong to `area`, which is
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
int rf_area_find(const struct rf_area *area, const struct rf_config *config, uint32_t path,
		 uint64_t newest, struct rf_area_disk *disk, char *err, size_t err_bytes);

#endif
