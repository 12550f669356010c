/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The latch of one volume: which epoch may write, and the lock that proves it.
 *
 * Every write, zero, trim and flush holds the reader side from before it looks
 * at the epoch until its system call has completed, and takes nothing else.
 * A change of epoch holds the writer side: when it has it, no older write is
 * in flight, and none that comes later finds its epoch (rule SWITCH).
 *
 *   IDLE     nothing was served since the start; `epoch` is the floor from disk
 *   SERVING  owner may write
 *   ENDED    owner may not write any more, and never again
 *
 * Epochs only grow. An epoch that ended here is not served here again.
 */
#ifndef RF_FENCE_NBDKIT_EPOCH_LOCK_H
#define RF_FENCE_NBDKIT_EPOCH_LOCK_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "sync.h"

struct rf_owner {
	uint64_t epoch, incarnation;
	uint32_t node;
};

enum rf_epoch_lock_state {
	RF_EPOCH_LOCK_IDLE = 0,
	RF_EPOCH_LOCK_SERVING,
	RF_EPOCH_LOCK_ENDED,
};

struct rf_epoch_lock_view {
	enum rf_epoch_lock_state state;
	struct rf_owner owner;
};

struct rf_epoch_lock {
	pthread_rwlock_t lock;
	struct rf_epoch_lock_view current; /* changed on the writer side only */
	bool synced; /* likewise: it ended here, and nothing was let in since the sync */
	pthread_mutex_t view_lock;
	struct rf_epoch_lock_view view; /* copy for those who must not wait for writes */
	atomic_uint waiting;            /* changes of epoch that wait for writes */
};

enum rf_epoch_lock_verdict {
	RF_EPOCH_LOCK_SAME,        /* exactly this owner is being served */
	RF_EPOCH_LOCK_NEWER,       /* newer than what is served: the disk must decide */
	RF_EPOCH_LOCK_STALE,       /* a newer epoch rules */
	RF_EPOCH_LOCK_OTHER_OWNER, /* this epoch belongs to another node or another incarnation
				    */
	RF_EPOCH_LOCK_ALREADY_ENDED, /* this epoch of this owner has ended */
};

int rf_epoch_lock_init(struct rf_epoch_lock *l);
void rf_epoch_lock_destroy(struct rf_epoch_lock *l);
/* At start only, before anybody connects. */
void rf_epoch_lock_set(struct rf_epoch_lock *l, const struct rf_epoch_lock_view *v);

bool rf_owner_equal(const struct rf_owner *a, const struct rf_owner *b);
enum rf_epoch_lock_verdict rf_epoch_lock_compare(const struct rf_epoch_lock_view *v,
						 const struct rf_owner *o);

/* The write path. true: admitted, and no change of epoch until rf_epoch_lock_leave. */
bool rf_epoch_lock_enter(struct rf_epoch_lock *l, const struct rf_owner *o);
void rf_epoch_lock_leave(struct rf_epoch_lock *l);

/* Wait until all requests that were admitted before this call have completed. */
void rf_epoch_lock_drain(struct rf_epoch_lock *l);

/* Never waits for a write. */
struct rf_epoch_lock_view rf_epoch_lock_get_view(struct rf_epoch_lock *l);

/*
 * Change to (o, SERVING) or (o, ENDED): waits for all writes in flight, makes them
 * durable, then changes. SAME: changed, or already so, or (ENDED, and a newer epoch
 * rules) nothing to do: in each case nothing older than promised can land.
 * STALE, OTHER, OVER: refused, nothing changed. *error: writes were lost, now or before;
 * what was served has ended then, but o was not taken, nor will be (sync.h).
 * The caller has checked the disk for o when it is newer.
 */
enum rf_epoch_lock_verdict rf_epoch_lock_switch(struct rf_epoch_lock *l,
						const struct rf_owner *o,
						enum rf_epoch_lock_state to, struct rf_sync *d,
						int *error);

#endif
