/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Handles a volume whose device has lost acknowledged writes. The server refuses writes to the
 * volume until an administrator intervenes, and state-dir preserves this state across restarts.
 * The affected epoch ends permanently, because its owner relies on data that is not on the
 * device.
 */
#ifndef RF_FENCE_NBDKIT_WRITE_LOSS_H
#define RF_FENCE_NBDKIT_WRITE_LOSS_H

#include <pthread.h>

#include "epoch_lock.h"

struct rf_target;
struct rf_volume;

struct rf_write_loss {
	pthread_mutex_t lock;
	/*
	 * True if the NBD server has already logged that the device lost acknowledged writes,
	 * and has tried to record this in the volume's `.failed` file.
	 */
	bool logged;
	atomic_bool recorded; /* True if the volume's `.failed` file exists in state-dir. */
	/* The epoch and owner that were being served when the write loss was detected. */
	struct rf_owner owner;
};

/*
 * Loads an earlier write loss from state-dir. Call this before serving the volume. Returns 0,
 * or -errno if the state file cannot be read.
 */
int rf_write_loss_load(const struct rf_target *t, struct rf_volume *v);
/*
 * Records and logs a write loss once. Call this after a sync error, before reporting the error
 * to a client.
 */
void rf_write_loss_report(const struct rf_target *t, struct rf_volume *v);
/* Formats a one-line instruction for recovering from the write loss. */
void rf_write_loss_format_advice(const struct rf_target *t, const struct rf_volume *v,
				 char *text, size_t bytes);

#endif
