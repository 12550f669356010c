/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Monitors the paths of the data devices and quorum disks in the helper ringfence-paths. */
#ifndef RF_DAEMON_FAULTS_PATH_MONITOR_H
#define RF_DAEMON_FAULTS_PATH_MONITOR_H

#include "daemon/lib/area/path_count.h"
#include "ringfence/limits.h"

struct daemon;
struct volume_state;

enum rf_lun_use { RF_LUN_DATA, RF_LUN_QUORUM, RF_LUN_USES };

/* The paths of the data devices of one volume, or of the quorum disks of one area. */
struct rf_path_state {
	struct rf_path_count sum;
	/*
	 * The highest number of paths that each device has had working at once. A path that
	 * the kernel removes from a map therefore counts as lost until the daemon restarts.
	 * The array has one entry for each device.
	 */
	uint16_t *most_working;
	/* A device that has lost one of several paths, or NULL, and that device's paths. */
	const char *degraded_device;
	struct rf_path_count degraded;
	uint32_t unreachable_devices; /* Number of devices that have lost all their paths. */
	/* Number of devices for which the kernel has given up every path. */
	uint32_t failed_devices;
	const char *stalled_lun; /* A LUN of a pool that completes no I/O, or NULL. */
	bool is_impaired;        /* The last report to the core was that the storage is lost. */
};

/* Update `state` from the current counts of the devices with the given names. */
void rf_path_state_update(struct rf_path_state *state, const struct rf_path_count *count,
			  const char *const *name, uint32_t devices);
const struct rf_path_state *rf_path_monitor_get(const struct volume_state *volume,
						enum rf_lun_use use);

/* Fork the helper process. Return 0 or -errno. */
int rf_path_monitor_start(struct daemon *daemon);
void rf_path_monitor_attach(struct daemon *daemon);
void rf_path_monitor_stop(void);

#endif
