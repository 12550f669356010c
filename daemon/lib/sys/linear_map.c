/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements linear_map.h with the ioctls of drivers/md/dm-ioctl.c. */
#include <errno.h>
#include <fcntl.h>
#include <libdevmapper.h>
#include <linux/dm-ioctl.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "linear_map.h"

/* Without this flag, the rules of udev ignore an event (10-dm.rules of LVM). */
#define UDEV_COOKIE (DM_UDEV_PRIMARY_SOURCE_FLAG << DM_UDEV_FLAGS_SHIFT)
/* Another process can replace the inactive table, or make it live. */
#define CLOSE_ATTEMPTS 4u
#define PAST_NS 1u

struct map_request {
	struct dm_ioctl io;
	union {
		struct {
			struct dm_target_spec spec;
			char parameters[64];
		};
		char uuid[RF_MAP_ID_BYTES];
	};
};

int rf_map_open_control(void)
{
	const int fd = open("/dev/mapper/control", O_RDWR | O_CLOEXEC);

	if (fd >= 0)
		return fd;
	return errno == ENOENT || errno == ENXIO || errno == EACCES || errno == EPERM ? -ENODEV
										      : -errno;
}

/* The kernel takes either the name or the UUID, except for a new device (validate_params()). */
static int send_map_request(const struct rf_map *map, unsigned long command,
			    struct map_request *q)
{
	q->io.version[0] = DM_VERSION_MAJOR;
	q->io.data_start = sizeof(q->io);
	q->io.data_size = sizeof(*q);
	if (command != DM_DEV_RENAME)
		strcpy(q->io.uuid, map->uuid);
	if (command == DM_DEV_CREATE || !*q->io.uuid)
		strcpy(q->io.name, map->name);
	return ioctl(map->control, command, q) ? -errno : 0;
}

int rf_map_query(const struct rf_map *map, struct rf_map_info *info)
{
	struct map_request q = {.io.flags = DM_STATUS_TABLE_FLAG};
	const int rc = send_map_request(map, DM_TABLE_STATUS, &q);
	unsigned lun_major, lun_minor;

	*info = (struct rf_map_info){.state = RF_MAP_ABSENT};
	if (rc)
		return rc == -ENXIO ? 0 : rc;
	/* The kernel's encoding of a device number agrees with that of the C library. */
	info->number = q.io.dev;
	info->has_uuid = *q.io.uuid;
	info->state = RF_MAP_CLOSED;
	if (!(q.io.flags & DM_ACTIVE_PRESENT_FLAG))
		return 0;
	info->sectors = q.spec.length;
	if (q.io.target_count == 1 && !strcmp(q.spec.target_type, "error"))
		return 0;
	info->state = RF_MAP_OPEN;
	if (q.io.target_count == 1 && !strcmp(q.spec.target_type, "linear") &&
	    sscanf(q.parameters, "%u:%u", &lun_major, &lun_minor) == 2)
		info->lun = makedev(lun_major, lun_minor);
	return 0;
}

int rf_map_set_uuid(const struct rf_map *map)
{
	struct map_request q = {.io = {.flags = DM_UUID_FLAG, .event_nr = UDEV_COOKIE}};

	strcpy(q.uuid, map->uuid);
	return send_map_request(map, DM_DEV_RENAME, &q);
}

int rf_map_load(const struct rf_map *map, dev_t lun, uint64_t sectors)
{
	struct map_request q = {.io.target_count = 1,
				.spec = {.length = sectors, .target_type = "linear"}};

	snprintf(q.parameters, sizeof(q.parameters), "%u:%u 0", major(lun), minor(lun));
	return send_map_request(map, DM_TABLE_LOAD, &q);
}

/*
 * One ioctl suspends the device, swaps the table and resumes (do_resume()), so a killed caller
 * never leaves the device suspended.
 */
int rf_map_activate(const struct rf_map *map)
{
	struct map_request q = {.io = {.flags = DM_SKIP_LOCKFS_FLAG | DM_NOFLUSH_FLAG,
				       .event_nr = UDEV_COOKIE}};

	return send_map_request(map, DM_DEV_SUSPEND, &q);
}

int rf_map_create(const struct rf_map *map, dev_t lun, uint64_t sectors)
{
	int rc = send_map_request(map, DM_DEV_CREATE, &(struct map_request){0});

	if (rc)
		return rc;
	rc = rf_map_load(map, lun, sectors) ?: rf_map_activate(map);
	if (rc)
		(void)rf_map_remove(map);
	return rc;
}

/* The kernel swaps tables only when no I/O is in flight, so a live error table proves the
 * drain. */
int rf_map_close(const struct rf_map *map)
{
	int failure = 0;

	for (unsigned attempt = 0;; attempt++) {
		struct map_request q = {.io.target_count = 1, .spec.target_type = "error"};
		struct rf_map_info info;
		const int rc = rf_map_query(map, &info);

		if (rc || info.state != RF_MAP_OPEN)
			return rc;
		if (attempt == CLOSE_ATTEMPTS)
			return failure ?: -EAGAIN;
		q.spec.length = info.sectors;
		failure = send_map_request(map, DM_TABLE_LOAD, &q) ?: rf_map_activate(map);
	}
}

int rf_map_remove(const struct rf_map *map)
{
	const int rc = send_map_request(map, DM_DEV_REMOVE,
					&(struct map_request){.io.event_nr = UDEV_COOKIE});

	return rc == -ENXIO ? 0 : rc;
}

/* A read can overlap a write, so the value counts only when two reads agree. */
uint64_t rf_map_read_deadline(const char *path)
{
	const int fd = open(path, O_RDONLY | O_CLOEXEC);
	uint64_t deadline_ns = 0, previous_ns;
	ssize_t bytes = 0;

	if (fd < 0)
		return errno == ENOENT ? 0 : PAST_NS;
	do {
		previous_ns = deadline_ns;
		bytes = pread(fd, &deadline_ns, sizeof(deadline_ns), 0);
	} while (bytes == sizeof(deadline_ns) && deadline_ns != previous_ns);
	close(fd);
	return !bytes || bytes == sizeof(deadline_ns) ? deadline_ns : PAST_NS;
}
