/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What a target must not forget of a volume over its own restart: one small file each
 * in state-dir, named AREA-NUMBER and
 *
 *   .shut    the last epoch that ended here by request
 *   .served  the newest epoch that was let write here, and whether it is synced
 *   .name    the volume= parameter under which the volume was last served
 *   .failed  writes of this epoch were lost; stands until the operator removes it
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
};

/* The `error` of a `.served` record whose epoch may have unsynced writes. Earlier releases
 * ignore this field and write 0. */
#define RF_SERVED_UNSYNCED (-1)

#define RF_STATE_DIR_PATH_BYTES 4096u

/* Makes the directory if it is not there: without it no epoch could be ended in order. 0, or
 * -errno with a line in err. */
int rf_state_dir_open(const struct rf_target *t, char *err, size_t err_bytes);
/* Make the entries of a directory durable. Returns 0 or -errno. */
int rf_sync_directory(const char *path);
/* false: no state-dir, or too long a path. */
bool rf_state_dir_get_path(const struct rf_target *t, const struct rf_volume *v,
			   enum rf_state_dir_file kind, char path[RF_STATE_DIR_PATH_BYTES]);
/* Durable on 0, this or a later epoch; also 0 without a state-dir. error: of FAILED, -errno. */
int rf_state_dir_write(const struct rf_target *t, const struct rf_volume *v,
		       enum rf_state_dir_file kind, const struct rf_owner *o, int error);
/* 1: there; 0: there is none; or -errno. -EINVAL: there, but damaged. */
int rf_state_dir_read(const struct rf_target *t, const struct rf_volume *v,
		      enum rf_state_dir_file kind, struct rf_owner *o, int *error);

/* Record that the volume= parameter of `v` selects v->number. Returns 0 or -errno. */
int rf_state_dir_bind(const struct rf_target *t, const struct rf_volume *v);
/* Return true if the volume= parameter of `v` selected this number at an earlier start. */
bool rf_state_dir_is_bound(const struct rf_target *t, const struct rf_volume *v,
			   uint32_t number);

#endif
