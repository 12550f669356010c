/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finding the superblock of an area on a device. */
#ifndef RF_NBD_SUPERBLOCK_H
#define RF_NBD_SUPERBLOCK_H

#include "area.h"

/*
 * The area starts at byte 0, or ends with the device or where that ended before it grew; then
 * its copy is found. buf: an rf_area_buffer() of RF_STRIDE_MIN. size: of the device. needs:
 * what the area at byte 0 asks of a device that is shorter. 0 or -ENODATA.
 */
int rf_superblock_find(int fd, uint64_t *size, struct rf_disk_superblock *buf, uint64_t *needs);
/* What a good superblock says of its area; the disks are not touched. */
void rf_superblock_geometry(const struct rf_disk_superblock *sb, struct rf_area *a);

#endif
