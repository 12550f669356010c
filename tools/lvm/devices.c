/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "devices.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <linux/dm-ioctl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "daemon/lib/sys/sysfs.h"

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
	size_t skip = offset % LVM_BLOCK_BYTES;
	size_t span = (skip + bytes + LVM_BLOCK_BYTES - 1) / LVM_BLOCK_BYTES * LVM_BLOCK_BYTES;
	int rc = 0, fd = open(path, O_RDONLY | O_DIRECT | O_CLOEXEC);
	char *buffer;
	ssize_t got;

	if (fd < 0)
		return -errno;
	buffer = aligned_alloc(LVM_BLOCK_BYTES, span);
	if (!buffer)
		rc = -ENOMEM;
	else if ((got = pread(fd, buffer, span, (off_t)(offset - skip))) < 0)
		rc = -errno;
	else if ((size_t)got < skip + bytes)
		rc = -EMSGSIZE;
	else
		memcpy(out, buffer + skip, bytes);
	free(buffer);
	close(fd);
	return rc;
}

/*
 * Identifies the LV with the given sysfs directory. Its device-mapper UUID consists of "LVM-",
 * the VG's UUID, the LV's UUID and an optional layer; see build_dm_uuid() in lvm2.
 */
static bool identify_device(const char *directory, struct lvm_device *device)
{
	char uuid[DM_UUID_LEN + 1], number[32];
	unsigned index;

	if (!rf_sysfs_read_line(uuid, sizeof(uuid), "%s/dm/uuid", directory) ||
	    strncmp(uuid, "LVM-", 4) || !lvm_id_parse(uuid + 4, &device->vg) ||
	    !lvm_id_parse(uuid + 4 + LVM_ID_CHARS, &device->lv) ||
	    !rf_sysfs_read_line(number, sizeof(number), "%s/dev", directory) ||
	    sscanf(number, "%*u:%u", &index) != 1)
		return false;
	snprintf(device->node, sizeof(device->node), "dm-%u", index);
	return rf_sysfs_read_line(device->name, sizeof(device->name), "%s/dm/name", directory);
}

/* Formats the number of a block device as sysfs does. Returns false for any other path. */
static bool format_device_number(const char *path, char number[32])
{
	struct stat st;

	if (stat(path, &st) || !S_ISBLK(st.st_mode))
		return false;
	snprintf(number, 32, "%u:%u", major(st.st_rdev), minor(st.st_rdev));
	return true;
}

bool lvm_device_find(const char *path, struct lvm_device *device)
{
	char number[32], directory[64];

	if (!format_device_number(path, number))
		return false;
	snprintf(directory, sizeof(directory), "/sys/dev/block/%s", number);
	return identify_device(directory, device);
}

int lvm_device_list(struct lvm_device **devices)
{
	glob_t found;
	int count = 0, rc = glob("/sys/block/dm-*", GLOB_ERR | GLOB_NOSORT, NULL, &found);

	*devices = NULL;
	if (rc)
		return rc == GLOB_NOMATCH ? 0 : -EIO;
	*devices = calloc(found.gl_pathc, sizeof(**devices));
	for (size_t i = 0; *devices && count >= 0 && i < found.gl_pathc; i++) {
		errno = 0;
		if (identify_device(found.gl_pathv[i], *devices + count))
			count++;
		else if (errno == EMFILE || errno == ENFILE || errno == ENOMEM)
			count = -errno; /* The LV must not appear to be inactive. */
	}
	globfree(&found);
	return *devices ? count : -ENOMEM;
}

/* Lists the "slaves" or "holders" of a device. Returns false if it has none. */
static bool list_neighbours(const struct lvm_device *device, const char *kind, glob_t *found)
{
	char pattern[64];

	snprintf(pattern, sizeof(pattern), "/sys/block/%s/%s/*", device->node, kind);
	return !glob(pattern, GLOB_NOSORT, NULL, found);
}

static bool is_pool_lun(const char *directory, const struct ringfence_pool_info *pool)
{
	char number[32], lun[32];

	if (!rf_sysfs_read_line(number, sizeof(number), "%s/dev", directory))
		return false;
	for (uint32_t i = 0; i < pool->devices; i++)
		if (format_device_number(pool->device[i], lun) && !strcmp(lun, number))
			return true;
	return false;
}

bool lvm_device_is_in_pool(const struct lvm_device *device,
			   const struct ringfence_pool_info *pool)
{
	bool is_inside = true;
	glob_t below;

	if (!list_neighbours(device, "slaves", &below))
		return false;
	for (size_t i = 0; is_inside && i < below.gl_pathc; i++)
		is_inside = is_pool_lun(below.gl_pathv[i], pool);
	globfree(&below);
	return is_inside;
}

bool lvm_device_is_lower_layer(const struct lvm_device *device)
{
	struct lvm_device holder;
	bool is_lower = false;
	glob_t above;

	if (!list_neighbours(device, "holders", &above))
		return false;
	for (size_t i = 0; !is_lower && i < above.gl_pathc; i++)
		is_lower = identify_device(above.gl_pathv[i], &holder) &&
			   lvm_ids_are_equal(&holder.vg, &device->vg);
	globfree(&above);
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

bool lvm_devices_contain_lv(const struct lvm_device *devices, int count,
			    const struct lvm_id *vg, const struct lvm_id *lv)
{
	for (int i = 0; i < count; i++)
		if (lvm_ids_are_equal(&devices[i].lv, lv) &&
		    lvm_ids_are_equal(&devices[i].vg, vg))
			return true;
	return false;
}
