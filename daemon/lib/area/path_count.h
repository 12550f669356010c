/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Counts the storage paths below a block device, without any I/O to the device. */
#ifndef RF_DAEMON_LIB_AREA_PATH_COUNT_H
#define RF_DAEMON_LIB_AREA_PATH_COUNT_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

struct rf_path_count {
	/* Both numbers are 0 for a device without visible paths, such as a virtio disk. */
	uint16_t working, total;
	bool has_one_path_map; /* A dm-multipath map contains only one path. */
	/* Number of paths that do not work, but that the kernel has not given up yet. */
	uint16_t recovering;
};

/* Store the status line of a dm-multipath map in `text`. Return false if it is unavailable. */
typedef bool (*rf_map_status_fn)(dev_t map, char *text, size_t bytes);
bool rf_read_map_status(dev_t map, char *text, size_t bytes);

/*
 * Count the SCSI and NVMe paths of all LUNs below `device`. sysfs is mounted at `sys`. The
 * function can block on kernel locks, so the event loop must not call it.
 */
struct rf_path_count rf_count_paths(const char *sys, dev_t device,
				    rf_map_status_fn read_status);

#endif
