/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Records the control groups that run under an epoch or a lock, so that a guard finds them even
 * if every process that has started them is dead. Each record is a symbolic link in the
 * directory SOCKET.guards. The process that supervises a group holds a shared flock(2) on its
 * directory.
 */
#ifndef RF_DAEMON_LIB_SYS_JOB_RECORD_H
#define RF_DAEMON_LIB_SYS_JOB_RECORD_H

#include "process_tree.h"

/* The record of a volume's job is named VOLUME@INODE@GROUP, after its control group. */
#define RF_JOB_SEPARATOR '@'

/* Opens SOCKET.guards with O_PATH. Returns a descriptor or -1. */
int rf_job_open_directory(const char *socket);
/* Records the control group that is open as `group`. Returns 0 or -errno. */
[[nodiscard]] int rf_job_save_group(int directory, const char *record, int group);
/*
 * Opens a recorded control group. Returns a descriptor, -ENOENT if there is no such record,
 * -ESTALE if the group has been removed, or another -errno.
 */
[[nodiscard]] int rf_job_open_group(int directory, const char *record);

/* Is zeroed while no job is recorded. */
struct rf_volume_job {
	char record[160];
	const char *socket;
	int group;
};

/*
 * Records the control group of `tree` for a volume, with the caller as its supervisor. Does
 * nothing without a group, or without the permission to write beside the control socket.
 */
void rf_volume_job_begin(struct rf_volume_job *job, const char *socket, const char *volume,
			 const struct rf_tree *tree);
/* Deletes the record. Call this only when the group is empty. */
void rf_volume_job_end(struct rf_volume_job *job);

#endif
