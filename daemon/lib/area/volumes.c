/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Looks up the configured volumes in a quorum area, and checks their data devices. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/lib/format/lock_record.h"
#include "daemon/lib/sys/errmsg.h"
#include "device_id.h"
#include "ringfence/error.h"
#include "volume_table.h"
#include "volumes.h"

/*
 * Returns true if `path` is another link or another SAN path to the LUN that `fd` refers to.
 * `path` is opened only with O_PATH, because it may be a quorum disk that hangs.
 */
static bool is_same_lun(int fd, const char *path)
{
	char id[RF_DEVICE_ID_BYTES] = "", other_id[RF_DEVICE_ID_BYTES] = "";
	int other = open(path, O_PATH | O_CLOEXEC);
	struct stat a, b;
	bool same;

	if (other < 0)
		return false;
	same = !fstat(fd, &a) && !fstat(other, &b) && S_ISBLK(a.st_mode) &&
	       S_ISBLK(b.st_mode) && a.st_rdev == b.st_rdev;
	rf_device_id(id, fd);
	rf_device_id(other_id, other);
	close(other);
	return same || (*id && *other_id && rf_device_has_id(fd, id, other_id));
}

/* Identifies a data device. All fields are zero if the device is missing. */
struct lun_name {
	dev_t number;
	char name[RF_DEVICE_ID_BYTES]; /* Is empty if the device has no ID. */
};

static void read_lun_name(struct lun_name *lun, int fd)
{
	char id[RF_DEVICE_ID_BYTES];
	struct stat st;

	lun->number = fstat(fd, &st) ? 0 : st.st_rdev;
	rf_device_id(id, fd);
	if (*id)
		rf_device_canonical_name(lun->name, id);
}

/*
 * Returns false if two devices are known to differ, which saves reading sysfs for every pair of
 * a long list. One LUN can have several names, but they differ in type or length.
 */
static bool may_be_same_lun(const struct lun_name *a, const struct lun_name *b)
{
	if (!*a->name || !*b->name)
		return a->number && a->number == b->number;
	return a->number == b->number || strlen(a->name) != strlen(b->name) ||
	       strncmp(a->name, b->name, strlen("naa.6")) || !strcmp(a->name, b->name);
}

/*
 * Checks whether data device `i` of a volume is the same LUN as a quorum disk, or as a device
 * that precedes it in the volume's device list. Returns the path of the duplicate, or NULL if
 * there is none.
 */
static const char *find_duplicate_device(const struct rf_config *c,
					 const struct rf_config_volume *v,
					 const struct lun_name *lun, uint32_t i, int fd)
{
	for (uint32_t k = 0; k < i; k++)
		if (may_be_same_lun(&lun[i], &lun[k]) &&
		    is_same_lun(fd, rf_config_device(c, v, k)))
			return rf_config_device(c, v, k);
	for (uint32_t a = 0; a < c->areas; a++)
		for (uint32_t k = 0; k < c->area[a].disks; k++)
			if (is_same_lun(fd, c->area[a].disk[k]))
				return c->area[a].disk[k];
	return NULL;
}

/* Returns the quorum disk that has the device ID `wanted`, or NULL. It sends no I/O to the
 * disks. */
static const char *find_quorum_disk_by_id(const struct rf_config_area *area, const char *wanted)
{
	for (uint32_t i = 0; i < area->disks; i++) {
		int fd = open(area->disk[i], O_PATH | O_CLOEXEC);
		char id[RF_DEVICE_ID_BYTES] = "";
		bool matches;

		if (fd < 0)
			continue;
		rf_device_id(id, fd);
		matches = *id && rf_device_has_id(fd, id, wanted);
		close(fd);
		if (matches)
			return area->disk[i];
	}
	return NULL;
}

int rf_area_check_data_device_id(const struct rf_config *c, const struct rf_config_volume *v,
				 const struct rf_volume_desc *desc, int fd, char *err,
				 size_t err_bytes)
{
	char id[RF_DEVICE_ID_BYTES] = "";
	const char *shared;

	rf_device_id(id, fd);
	if (rf_device_has_id(fd, id, desc->device_id))
		return 0;
	shared = find_quorum_disk_by_id(&c->area[v->area], desc->device_id);
	if (shared)
		return rf_errmsg(err, err_bytes, -EMEDIUMTYPE,
				 "volume %s: The quorum disk %s was formatted to hold the data "
				 "too, but `device` names another LUN. If the quorum disk "
				 "holds no data, repeat `ringfence format` with `--reserve "
				 "whole --force`. Otherwise correct `device`",
				 v->name, shared);
	return rf_errmsg(
		err, err_bytes, -EMEDIUMTYPE,
		"volume %s: %s has the device ID '%s', but the volume was formatted on '%s'. "
		"This may be a snapshot, a clone or the wrong LUN. If it permanently replaces "
		"the original, run `ringfence repair --accept-identity`",
		v->name, v->device, id, desc->device_id);
}

int rf_area_check_volume_devices(const struct rf_config *c, const struct rf_config_volume *v,
				 const struct rf_volume_desc *desc, char *err, size_t err_bytes)
{
	/* Opening a dead disk can hang, so a volume that tolerates one only looks its devices
	 * up. */
	int mode = v->missing_devices ? O_PATH : O_RDONLY | O_NONBLOCK, rc = 0;
	struct lun_name lun[RF_DEVICES_MAX] = {0};
	uint32_t missing = 0;

	for (uint32_t i = 0; i < v->devices && !rc; i++) {
		const char *path = rf_config_device(c, v, i), *other;
		int fd = open(path, mode | O_CLOEXEC);

		if (fd < 0 && ++missing <= v->missing_devices)
			continue;
		if (fd < 0)
			return rf_errmsg(err, err_bytes, -errno,
					 "%s %s: Failed to open the data device %s: %s",
					 rf_config_section(v), v->name, path,
					 rf_error_text(errno));
		read_lun_name(&lun[i], fd);
		if (!i)
			rc = rf_area_check_data_device_id(c, v, desc, fd, err, err_bytes);
		else if ((other = find_duplicate_device(c, v, lun, i, fd)))
			rc = rf_errmsg(err, err_bytes, -EMEDIUMTYPE,
				       "%s %s: %s is the same device as %s. Remove it from "
				       "the volume's device list",
				       rf_config_section(v), v->name, path, other);
		close(fd);
	}
	return rc;
}

const char *rf_area_find_reserving_volume(const struct rf_config *c, int fd)
{
	for (const struct rf_config_volume *v = c->volume; v < c->volume + c->volumes; v++)
		for (uint32_t i = 0;
		     i < v->devices && rf_config_find_fence(v, RF_CAP_RESERVES_DEVICE); i++)
			if (is_same_lun(fd, rf_config_device(c, v, i)))
				return v->name;
	return NULL;
}

static int find_named_volume(struct rf_volume_table *table, const struct rf_area *a,
			     const char *name, uint32_t *number, char *err, size_t err_bytes)
{
	const int rc = rf_volume_table_find(table, a, name, number);
	const char *disk = a->disks.disk[0], *first = table->desc[0].name;

	if (!rc)
		return 0;
	if (rc == -ENODATA)
		return rf_errmsg(err, err_bytes, -ESRCH,
				 "%s: Volume '%s' was not found, but the record with the name "
				 "of volume %u is unreadable. If that is the same volume, "
				 "restore its name with `ringfence repair --name %u=%s %s`",
				 disk, name, *number, *number, name, disk);
	if (rf_super_is_pool(&a->super))
		return rf_errmsg(err, err_bytes, -ESRCH,
				 "%s: The quorum area belongs to the pool '%.*s'. Correct the "
				 "name of the [pool] section or its key \"area\"",
				 disk, (int)(strlen(first) - strlen(".1")), first);
	return rf_errmsg(err, err_bytes, -ESRCH,
			 "%s: The quorum area has no volume named '%s'. Run `ringfence dump` "
			 "to list its volumes",
			 disk, name);
}

/*
 * Returns -EMEDIUMTYPE if a data device is the wrong one, and otherwise 0. A device that cannot
 * be opened is not an error at this point. It may appear later, and with fence = target this
 * host does not need it.
 */
static int check_volume_devices(const struct rf_config *c, const struct rf_config_volume *v,
				const struct rf_volume_desc *desc, char *err, size_t err_bytes)
{
	if (!v->device[0] || (!desc->device_id[0] && v->devices == 1) ||
	    rf_area_check_volume_devices(c, v, desc, err, err_bytes) != -EMEDIUMTYPE)
		return 0;
	return -EMEDIUMTYPE;
}

int rf_area_find_volumes(const struct rf_area *a, struct rf_area_volumes *volumes,
			 const struct rf_config *c, uint32_t index, char *err, size_t err_bytes)
{
	struct rf_volume_table *table = calloc(1, sizeof(*table));
	int rc = table ? 0 : rf_errmsg(err, err_bytes, -ENOMEM, "Out of memory");

	for (uint32_t i = 0; i < c->volumes && !rc; i++) {
		char buffer[RF_NAME_BYTES];
		const char *name = rf_config_record_name(c, &c->volume[i], buffer);

		volumes->number[i] = UINT32_MAX;
		if (c->volume[i].area != index)
			continue;
		rc = find_named_volume(table, a, name, &volumes->number[i], err, err_bytes);
		if (rc)
			break;
		volumes->desc[i] = table->desc[volumes->number[i]];
		rc = check_volume_devices(c, &c->volume[i], &volumes->desc[i], err, err_bytes);
		for (uint32_t k = 0; k < i && !rc; k++)
			if (volumes->number[k] == volumes->number[i])
				rc = rf_errmsg(
					err, err_bytes, -EINVAL,
					"'%s' and '%s' are the old and new names of the same "
					"volume. Keep only '%s' in the configuration",
					c->volume[k].name, c->volume[i].name,
					volumes->desc[i].name);
	}
	free(table);
	return rc;
}
