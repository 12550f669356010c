/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The identity of a block device: its WWID, UUID or serial number from sysfs. */
#ifndef RF_DAEMON_LIB_AREA_DEVICE_ID_H
#define RF_DAEMON_LIB_AREA_DEVICE_ID_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "daemon/lib/format/codec.h"

/* Of an open block device; "" when it says nothing (loop devices, files). A
 * partition is told from its disk. Printable, no spaces. */
void rf_device_id(char id[RF_DEVICE_ID_BYTES], int fd);

/*
 * One device has several names: the kernel takes one of its page 0x83, udev and with it
 * multipath another, or the same in other words. Is the open device, which says id, the one
 * that was called `expected_id`? True also when either says nothing.
 */
bool rf_device_has_id(int fd, const char *id, const char *expected_id);
/* The same of two names alone. */
bool rf_device_ids_equal(const char *a, const char *b);
/* Write `id` as "NAME/PARTITION", in a form that is equal for all names that are the same. */
void rf_device_canonical_name(char name[RF_DEVICE_ID_BYTES], const char *id);

/* The disk that `expected_id` is a partition of, or itself. False: `id` is another partition.
 */
bool rf_device_whole_disk_id(char disk[RF_DEVICE_ID_BYTES], const char *expected_id,
			     const char *id);

/* Is one of the names in page 0x83 of a SCSI device `expected_id`? model: vendor and product.
 */
bool rf_device_page83_has_id(const uint8_t *page, size_t bytes, const char *model,
			     const char *expected_id);

/* Add a device by its result of rf_device_id(). One without a global name is only counted. */
void rf_device_list_add(struct rf_fence_identity *list, const char *id);
/* Add the device at `path`. Reads sysfs, so it may block. */
void rf_device_list_add_path(struct rf_fence_identity *list, const char *path);

#endif
