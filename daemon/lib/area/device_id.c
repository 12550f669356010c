/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Who a block device says it is, see device_id.h. */
#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "device_id.h"
#include "daemon/lib/sys/sysfs.h"

/* A line of sysfs about the device, without trailing blanks; false: none. */
static bool attribute(char *out, size_t bytes, dev_t dev, const char *file)
{
	size_t n;

	if (!rf_sysfs_line(out, bytes, "/sys/dev/block/%u:%u/%s", major(dev), minor(dev), file))
		return false;
	n = strlen(out);
	while (n > 0 && out[n - 1] == ' ')
		n--;
	out[n] = 0;
	return n > 0;
}

void rf_device_id(char id[RF_DEVICE_ID_BYTES], int fd)
{
	/* ".." is the disk of a partition */
	static const char *const files[] = {"wwid",    "device/wwid",    "dm/uuid",
					    "md/uuid", "device/serial",  "serial",
					    "../wwid", "../device/wwid", "../device/serial"};
	char text[RF_DEVICE_ID_BYTES - 16] = "", part[8];
	struct stat st;

	id[0] = 0;
	if (fstat(fd, &st) != 0 || !S_ISBLK(st.st_mode))
		return;
	for (size_t i = 0; i < sizeof(files) / sizeof(files[0]) && !text[0]; i++)
		if (!attribute(text, sizeof(text), st.st_rdev, files[i]))
			text[0] = 0;
	if (!text[0])
		return;
	for (char *c = text; *c; c++)
		if (*c < 0x21 || *c > 0x7e)
			*c = '_';
	if (attribute(part, sizeof(part), st.st_rdev, "partition"))
		snprintf(id, RF_DEVICE_ID_BYTES, "%s-p%s", text, part);
	else
		snprintf(id, RF_DEVICE_ID_BYTES, "%s", text);
}

/* ---- by another name? ---- */

#define PAGE_BYTES 4096u

/* What the disk itself says, beyond the one name that the kernel has chosen. */
static bool disk_is(const char *disk, const char *made)
{
	char path[300], vendor[32] = "", product[32] = "", model[80];
	uint8_t page[PAGE_BYTES];
	ssize_t n;
	int fd;

	snprintf(path, sizeof(path), "%s/device/vpd_pg83", disk);
	fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	if (fd < 0)
		return false;
	n = read(fd, page, sizeof(page));
	close(fd);
	rf_sysfs_line(vendor, sizeof(vendor), "%s/device/vendor", disk);
	rf_sysfs_line(product, sizeof(product), "%s/device/model", disk);
	snprintf(model, sizeof(model), "%-8s%-16s", vendor, product);
	return n > 0 && rf_device_page83(page, (size_t)n, model, made);
}

/* Paths of a multipath device are its disk, in the kernel's words. */
static bool path_is(const char *disk, const char *made)
{
	char text[RF_DEVICE_ID_BYTES];

	return ((rf_sysfs_line(text, sizeof(text), "%s/device/wwid", disk) ||
		 rf_sysfs_line(text, sizeof(text), "%s/wwid", disk)) &&
		rf_device_same(text, made)) ||
	       disk_is(disk, made);
}

static bool multipath_is(const char *device, const char *made, unsigned depth)
{
	char path[300], uuid[RF_DEVICE_ID_BYTES];
	struct dirent *e;
	bool is = false;
	DIR *dir;

	if (!depth || !rf_sysfs_line(uuid, sizeof(uuid), "%s/dm/uuid", device) ||
	    (strncmp(uuid, "mpath-", 6) && strncmp(uuid, "part", 4)))
		return false;
	snprintf(path, sizeof(path), "%s/slaves", device);
	dir = opendir(path);
	while (dir && !is && (e = readdir(dir))) {
		if (e->d_name[0] == '.')
			continue;
		snprintf(path, sizeof(path), "/sys/class/block/%.64s", e->d_name);
		is = path_is(path, made) || multipath_is(path, made, depth - 1);
	}
	if (dir)
		closedir(dir);
	return is;
}

bool rf_device_is(int fd, const char *id, const char *made)
{
	char device[64], whole[RF_DEVICE_ID_BYTES], part[8];
	struct stat st;

	if (!*id || !*made || rf_device_same(id, made))
		return true;
	if (fstat(fd, &st) != 0 || !S_ISBLK(st.st_mode) ||
	    !rf_device_whole(whole, made, id)) /* of another partition */
		return false;
	snprintf(device, sizeof(device), "/sys/dev/block/%u:%u%s", major(st.st_rdev),
		 minor(st.st_rdev),
		 attribute(part, sizeof(part), st.st_rdev, "partition") ? "/.." : "");
	return disk_is(device, whole) || multipath_is(device, whole, 2);
}
