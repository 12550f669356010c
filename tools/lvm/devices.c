/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "devices.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/dm-ioctl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "daemon/lib/area/blockdev.h"
#include "daemon/lib/area/multipath.h"
#include "daemon/lib/sys/block.h"

bool lvm_id_parse(const char *text, struct lvm_id *id)
{
	size_t length = 0;

	for (; *text && length < LVM_ID_CHARS; text++)
		if (*text != '-')
			id->text[length++] = *text;
	id->text[length] = '\0';
	return length == LVM_ID_CHARS;
}

bool lvm_ids_are_equal(const struct lvm_id *a, const struct lvm_id *b)
{
	return !strcmp(a->text, b->text);
}

int lvm_read_direct(const char *path, uint64_t offset, void *out, size_t bytes)
{
	int fd = rf_blockdev_open(path, O_RDONLY, NULL);
	struct rf_blockdev device;
	ssize_t got;

	if (fd < 0)
		return fd;
	got = rf_blockdev_init(&device, fd) ?: rf_blockdev_read(&device, out, bytes, offset);
	close(fd);
	return got < 0 ? (int)got : (size_t)got < bytes ? -EMSGSIZE : 0;
}

/*
 * Identifies the LV that `block` maps. Its device-mapper UUID consists of "LVM-",
 * the VG's UUID, the LV's UUID and an optional layer; see build_dm_uuid() in lvm2.
 */
static bool identify_device(const struct rf_block *block, struct lvm_device *device)
{
	char uuid[DM_UUID_LEN + 1];

	if (!rf_block_read(block, "dm/uuid", uuid, sizeof(uuid)) || strncmp(uuid, "LVM-", 4) ||
	    !lvm_id_parse(uuid + 4, &device->vg) ||
	    !lvm_id_parse(uuid + 4 + LVM_ID_CHARS, &device->lv))
		return false;
	snprintf(device->node, sizeof(device->node), "%.15s", rf_block_name(block));
	return rf_block_read(block, "dm/name", device->name, sizeof(device->name));
}

bool lvm_device_find(const char *path, struct lvm_device *device)
{
	struct rf_block block;

	return !rf_block_find(&block, "/sys", rf_block_device_number(path)) &&
	       identify_device(&block, device);
}

int lvm_device_list(struct lvm_device **devices)
{
	struct rf_block_iter maps;
	int count = 0, rc;

	*devices = NULL;
	rf_block_iter_begin_disks(&maps, "/sys", "dm-");
	while (count >= 0 && rf_block_iter_next(&maps)) {
		struct lvm_device *grown =
			reallocarray(*devices, (size_t)count + 1, sizeof(*grown));

		if (!grown) {
			count = -ENOMEM;
			break;
		}
		*devices = grown;
		grown[count] = (struct lvm_device){0};
		errno = 0;
		if (identify_device(&maps.block, &grown[count]))
			count++;
		else if (errno == EMFILE || errno == ENFILE || errno == ENOMEM)
			count = -errno; /* The LV must not appear to be inactive. */
	}
	rc = rf_block_iter_end(&maps);
	return rc ?: count;
}

bool lvm_device_is_in_pool(const struct lvm_device *device,
			   const struct ringfence_pool_info *pool)
{
	struct rf_block_iter slaves;
	struct rf_block block;
	bool is_inside = true;

	if (rf_block_find_by_name(&block, "/sys", device->node))
		return false;
	rf_block_iter_begin(&slaves, &block, RF_BLOCK_SLAVES);
	while (is_inside && rf_block_iter_next(&slaves)) {
		const dev_t number = rf_block_number(&slaves.block);

		is_inside = false;
		for (uint32_t i = 0; number && !is_inside && i < pool->devices; i++)
			is_inside = rf_block_device_number(pool->device[i]) == number;
	}
	return !rf_block_iter_end(&slaves) && slaves.count && is_inside;
}

bool lvm_device_is_lower_layer(const struct lvm_device *device)
{
	struct rf_block_iter holders;
	struct lvm_device holder;
	struct rf_block block;
	bool is_lower = false;

	if (rf_block_find_by_name(&block, "/sys", device->node))
		return false;
	rf_block_iter_begin(&holders, &block, RF_BLOCK_HOLDERS);
	while (!is_lower && rf_block_iter_next(&holders))
		is_lower = identify_device(&holders.block, &holder) &&
			   lvm_ids_are_equal(&holder.vg, &device->vg);
	rf_block_iter_end(&holders);
	return is_lower;
}

bool lvm_device_is_lock_lv(const struct lvm_device *device, char vg[LVM_NAME_BYTES])
{
	const char *next = device->name;

	/* A single hyphen ends the VG's name, because hyphens within a name are doubled. */
	while (*next && (next[0] != '-' || next[1] == '-')) {
		*vg++ = *next;
		next += *next == '-' ? 2 : 1;
	}
	*vg = '\0';
	return !strcmp(next, "-lvmlock");
}
