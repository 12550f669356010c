/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Operates the linear map through which a service writes to a LUN. A closed map has an error
 * table and never works again, so a filesystem that could not be unmounted cannot write its
 * stale cache in a later epoch.
 *
 * The functions send ioctls to device-mapper directly. Unlike libdevmapper, they allocate no
 * memory, do not wait for udev, and may run in several threads. Each returns -errno on failure.
 */
#ifndef RF_DAEMON_LIB_SYS_LINEAR_MAP_H
#define RF_DAEMON_LIB_SYS_LINEAR_MAP_H

#include <stdint.h>
#include <sys/types.h>

/* Formats the name of a map from the volume's name and the device's number, from 1. */
#define RF_MAP_NAME_FORMAT "ringfence-%s-%u"
#define RF_MAP_UUID_PREFIX "RFMAP-"
/* Formats the path of a deadline file from the control socket's path and the volume's name. */
#define RF_MAP_DEADLINE_FORMAT "%s.%s.deadline"
#define RF_MAP_ID_BYTES 128u

struct rf_map {
	int control; /* The result of rf_map_open_control(). */
	/* The UUID selects the map. If it is empty, the name does. */
	char name[RF_MAP_ID_BYTES], uuid[RF_MAP_ID_BYTES];
};

enum rf_map_state : int { RF_MAP_ABSENT, RF_MAP_CLOSED, RF_MAP_OPEN };

struct rf_map_info {
	enum rf_map_state state;
	dev_t number, lun; /* `lun` is 0 unless the map is open. */
	uint64_t sectors;
	bool has_uuid;
};

/* Returns a descriptor. After -ENODEV, this process cannot have or create a map. */
[[nodiscard]] int rf_map_open_control(void);
[[nodiscard]] int rf_map_query(const struct rf_map *map, struct rf_map_info *info);
/* Gives the UUID to the map of that name, which must not have one yet. */
[[nodiscard]] int rf_map_set_uuid(const struct rf_map *map);
[[nodiscard]] int rf_map_create(const struct rf_map *map, dev_t lun, uint64_t sectors);
/* Prepares a linear table. It takes effect with rf_map_activate(), unless a close comes first.
 */
[[nodiscard]] int rf_map_load(const struct rf_map *map, dev_t lun, uint64_t sectors);
/* Waits without a time limit for the I/O in flight, and holds new I/O back meanwhile. */
[[nodiscard]] int rf_map_activate(const struct rf_map *map);
/* Returns 0 once the map is closed or absent, and has no I/O in flight. Waits as above. */
[[nodiscard]] int rf_map_close(const struct rf_map *map);
/* Returns 0 if the map is absent afterwards, and -EBUSY if it is in use. */
[[nodiscard]] int rf_map_remove(const struct rf_map *map);

/*
 * With `fence = expiry`, the fencer keeps the deadline of its maps in a file, as a uint64_t of
 * nanoseconds on CLOCK_BOOTTIME. Returns that time, 0 if the file is absent or still empty, and
 * a time in the past if it is unreadable.
 */
[[nodiscard]] uint64_t rf_map_read_deadline(const char *path);

#endif
