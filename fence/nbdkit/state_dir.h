/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The NBD server keeps the state that must survive a restart in the directory that its
 * state-dir parameter names. Each volume has several small files there. A file name consists of
 * the quorum area's ID, the volume number and one of these suffixes:
 *
 * - .shut holds the last epoch that was ended on request.
 * - .served holds the newest epoch that was allowed to write, and whether all writes of that
 *   epoch have been synced to the device.
 * - .writers holds the serial numbers of the newest client and of each device's writer, as of
 *   the last clean shutdown.
 * - .name holds the volume= parameter under which the volume was last served.
 * - .failed marks that writes were lost. It remains until an administrator removes it.
 */
#ifndef RF_FENCE_NBDKIT_STATE_DIR_H
#define RF_FENCE_NBDKIT_STATE_DIR_H

#include "epoch_lock.h"

struct rf_target;
struct rf_volume;

enum rf_state_dir_file {
	RF_STATE_DIR_CLOSED = 0,
	RF_STATE_DIR_SERVED,
	RF_STATE_DIR_FAILED,
	RF_STATE_DIR_WRITERS,
};

/*
 * This value in the `error` field of a `.served` file means that the epoch may have unsynced
 * writes. After a clean shutdown, the field is 0.
 */
#define RF_SERVED_UNSYNCED (-1)

#define RF_STATE_DIR_PATH_BYTES 4096u

/*
 * Creates state-dir if it does not exist, because the server must be able to record the end of
 * an epoch there. Returns 0, or -errno with a message in `err`.
 */
int rf_state_dir_open(const struct rf_target *t, char *err, size_t err_bytes);
/*
 * Builds the path of a state file. Returns false if state-dir is not set or the path is too
 * long.
 */
bool rf_state_dir_get_path(const struct rf_target *t, const struct rf_volume *v,
			   enum rf_state_dir_file kind, char path[RF_STATE_DIR_PATH_BYTES]);
/*
 * Writes a state file durably, unless it already holds a later epoch. `error` is the -errno to
 * store in a `.failed` file. Returns 0, also if state-dir is not set, or -errno.
 */
int rf_state_dir_write(const struct rf_target *t, const struct rf_volume *v,
		       enum rf_state_dir_file kind, const struct rf_owner *o, int error);
/*
 * Reads a state file. Returns 1 on success, 0 if the file does not exist, -EINVAL if it is
 * corrupt, or another -errno.
 */
int rf_state_dir_read(const struct rf_target *t, const struct rf_volume *v,
		      enum rf_state_dir_file kind, struct rf_owner *o, int *error);
/*
 * Restores the serial numbers of `v` from its `.writers` file. Without that file, no earlier
 * client can write. Returns 0 or -errno.
 */
int rf_state_dir_load_writers(const struct rf_target *t, struct rf_volume *v);

/*
 * Record in state-dir which volume number the volume= parameter of `v` refers to, so that the
 * volume is found again after a rename. Returns 0 or -errno.
 */
int rf_state_dir_bind(const struct rf_target *t, const struct rf_volume *v);
/*
 * Returns true if an earlier run of the NBD server served volume `number` under the name that
 * `v` has in its volume= parameter. The answer comes from the volume's `.name` file.
 */
bool rf_state_dir_is_bound(const struct rf_target *t, const struct rf_volume *v,
			   uint32_t number);

#endif
