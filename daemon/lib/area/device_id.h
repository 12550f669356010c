/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Identifies a block device by its WWID, UUID or serial number from sysfs. */
#ifndef RF_DAEMON_LIB_AREA_DEVICE_ID_H
#define RF_DAEMON_LIB_AREA_DEVICE_ID_H

#include <stddef.h>
#include <stdint.h>

#include "daemon/lib/format/codec.h"

/*
 * Write the ID of an open block device, as printable characters without spaces. The ID of a
 * partition includes its number. The ID is empty if the device has none, as for loop devices
 * and files.
 */
void rf_device_id(char id[RF_DEVICE_ID_BYTES], int fd);

/*
 * Return true if the open device `fd`, whose ID is `id`, is the device that was recorded as
 * `expected_id`. Also return true if either ID is empty.
 *
 * One device can have several IDs. The kernel selects one name from VPD page 0x83, while udev
 * and multipath may select another name or format the same name differently.
 */
bool rf_device_has_id(int fd, const char *id, const char *expected_id);
/* Return true if two device IDs are equal apart from their format. No device is read. */
bool rf_device_ids_equal(const char *a, const char *b);
/* Write `id` in the form "NAME/PARTITION". All formats of one ID produce the same string. */
void rf_device_canonical_name(char name[RF_DEVICE_ID_BYTES], const char *id);

/*
 * Store the ID of the whole disk in `disk`, by removing the partition number from
 * `expected_id`. Return false if `id` and `expected_id` have different partition numbers.
 */
bool rf_device_whole_disk_id(char disk[RF_DEVICE_ID_BYTES], const char *expected_id,
			     const char *id);

/*
 * Return true if VPD page 0x83 of a SCSI device lists `expected_id`. `model` is the device's
 * vendor and product string.
 */
bool rf_device_page83_has_id(const uint8_t *page, size_t bytes, const char *model,
			     const char *expected_id);

/*
 * Add a device ID from rf_device_id() to the checksum (digest) that hosts compare to verify
 * that they use the same devices. A device whose ID may differ between hosts is counted, but
 * its ID is left out of the checksum.
 */
void rf_device_list_add(struct rf_fence_identity *list, const char *id);
/* Bind position `index` of a list to a device ID. An ID that is not global is ignored. */
void rf_device_numbers_set(struct rf_device_numbers *numbers, uint32_t index, const char *id);
/* Store the ID of the device at `path`, or "". This reads sysfs, so it may block. */
void rf_device_id_of_path(char id[RF_DEVICE_ID_BYTES], const char *path);

#endif
