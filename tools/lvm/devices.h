/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Inspects the device-mapper devices of LVM and the LUNs below them. */
#ifndef RF_TOOLS_LVM_DEVICES_H
#define RF_TOOLS_LVM_DEVICES_H

#include <ringfence/ringfence.h>
#include <stdbool.h>

#define LVM_ID_CHARS 32
#define LVM_NAME_BYTES 128

/* The UUID of a PV, VG or LV, without hyphens. */
struct lvm_id {
	char text[LVM_ID_CHARS + 1];
};

struct lvm_device {
	char node[16];             /* The kernel's name, such as "dm-3". */
	char name[LVM_NAME_BYTES]; /* The name in /dev/mapper. */
	struct lvm_id vg, lv;
};

/* Parses the UUID at the start of `text`, skipping hyphens. Returns false if it is too short.
 */
bool lvm_id_parse(const char *text, struct lvm_id *id);
bool lvm_ids_are_equal(const struct lvm_id *a, const struct lvm_id *b);

/* Reads any byte range, bypassing the cache. Returns 0, -EMSGSIZE beyond the end, or -errno. */
int lvm_read_direct(const char *path, uint64_t offset, void *out, size_t bytes);

/* Identifies the LV at `path`. Returns false if the path is not an active LV. */
bool lvm_device_find(const char *path, struct lvm_device *device);
/* Stores an array of all active LVs, which the caller frees. Returns their number or -errno. */
int lvm_device_list(struct lvm_device **devices);
/* Returns true if the device is mapped directly onto LUNs of the pool, and onto nothing else.
 */
bool lvm_device_is_in_pool(const struct lvm_device *device,
			   const struct ringfence_pool_info *pool);
/* Returns true if another LV of the same VG is mapped onto the device. */
bool lvm_device_is_lower_layer(const struct lvm_device *device);
/* Returns true if the device is the lvmlock LV of a shared VG, and stores the VG's name. */
bool lvm_device_is_lock_lv(const struct lvm_device *device, char vg[LVM_NAME_BYTES]);

#endif
