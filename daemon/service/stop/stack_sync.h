/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Writes back the caches of one block device and of everything that is stacked on it. */
#ifndef RF_DAEMON_SERVICE_STOP_STACK_SYNC_H
#define RF_DAEMON_SERVICE_STOP_STACK_SYNC_H

#include "loops.h"
#include "progress.h"

/* Holds the state of a writeback, which another process may read at any time. */
struct rf_stack_sync {
	char name[32]; /* The kernel name of the device that is being written. */
	char error[RF_STOP_TEXT_BYTES]; /* The first failure, or "". */
	bool is_done;
};

/*
 * Writes back the filesystems, loop devices, partitions and mapped devices on `path` from the
 * top down, and then the device itself. Blocks for as long as the storage does.
 */
void rf_stack_sync_run(struct rf_stack_sync *sync, const struct rf_mounts *mounts,
		       const struct rf_loop_devices *loops, const char *path);

#endif
