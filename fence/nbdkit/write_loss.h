/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A volume whose device lost writes that had been answered: refused until the operator
 * has looked, also over a restart where there is a state-dir. The epoch under which they
 * were lost is over in any case: its owner goes on from data that are not there.
 */
#ifndef RF_FENCE_NBDKIT_WRITE_LOSS_H
#define RF_FENCE_NBDKIT_WRITE_LOSS_H

#include <pthread.h>
#include <stdbool.h>

#include "epoch_lock.h"

struct rf_target;
struct rf_volume;

struct rf_write_loss {
	pthread_mutex_t lock;
	bool logged;           /* in the log, and remembered where it can be */
	atomic_bool recorded;  /* a file stands in state-dir */
	struct rf_owner owner; /* under whose epoch it was noticed */
};

/* Before the volume is served. 0, or -errno: what state-dir says cannot be read. */
int rf_write_loss_load(const struct rf_target *t, struct rf_volume *v);
/* Whoever is told so by sync.h: remembered before anybody hears of it. */
void rf_write_loss_report(const struct rf_target *t, struct rf_volume *v);
/* One line, what to do now. */
void rf_write_loss_format_advice(const struct rf_target *t, const struct rf_volume *v,
				 char *text, size_t bytes);

#endif
