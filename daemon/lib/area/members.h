/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Decides which of several devices are the current quorum disks of one area. */
#ifndef RF_DAEMON_LIB_AREA_MEMBERS_H
#define RF_DAEMON_LIB_AREA_MEMBERS_H

#include "area.h"

/* Only a device with the role DISK_MEMBER counts toward a majority. */
enum disk_role {
	DISK_UNUSED, /* The device has not been added to a quorum area. */
	DISK_MEMBER,
	DISK_FOREIGN, /* The device holds a different quorum area. */
	/*
	 * The settings in the device's superblock, such as the timings, differ from those of
	 * the other quorum disks.
	 */
	DISK_DIFFERENT,
	DISK_DUPLICATE, /* Another device has the same quorum disk index. */
	DISK_REPLACED,  /* `ringfence repair --replace` has replaced this disk. */
};

/* A device on which a valid superblock was found. */
struct rf_area_candidate {
	/* If disk.fd is negative, the superblock is compared, but the device is not added. */
	struct rf_area_disk disk;
	const char *name;
	/* rf_area_assemble() sets the members below. */
	enum disk_role role;
	const char *duplicate_of; /* For DISK_DUPLICATE, the name of the other device. */
};

/*
 * Add the current quorum disks among the candidates to `area`, which must have no open disk.
 * If the superblocks disagree, the one that most quorum disks match counts, and in a tie the
 * first. The area takes over the descriptors of its members. All others are closed.
 */
void rf_area_assemble(struct rf_area *area, struct rf_area_candidate *list, unsigned count);

/*
 * Return true if `ringfence repair --replace` has replaced this disk. `newest_seq` is the
 * highest superblock sequence number on the other disks, or 0 if it is unknown.
 */
bool rf_area_disk_is_replaced(const struct rf_area_disk *disk, uint64_t newest_seq);

#endif
