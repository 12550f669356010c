/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The epoch lock of a volume records which epoch may write and enforces that decision.
 *
 * Every write, zero, trim and flush holds the read lock from before the epoch check until its
 * system call returns, and takes no other epoch lock. An epoch switch takes the write lock.
 * While the switch holds that lock, no older write is in flight, and any later write of the old
 * epoch is refused (rule SWITCH). The states are:
 *
 * - IDLE: No epoch has been served since the start. `epoch` is the lowest acceptable epoch.
 * - SERVING: The owner may write.
 * - ENDED: The owner may never write in this epoch again.
 *
 * Epochs only increase. The server never serves an epoch again after ending it.
 */
#ifndef RF_FENCE_NBDKIT_EPOCH_LOCK_H
#define RF_FENCE_NBDKIT_EPOCH_LOCK_H

#include <pthread.h>
#include <stdatomic.h>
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
	/*
	 * The volume's current epoch, the node that owns it, and whether that node may write.
	 * Changing this field requires `lock` to be held for writing.
	 */
	struct rf_epoch_lock_view current;
	/*
	 * True if the epoch has ended and all its writes have been synced, so the next epoch
	 * switch needs no sync. Changing the flag requires the write lock.
	 */
	bool synced;
	pthread_mutex_t view_lock;
	/*
	 * A copy of `current` (the volume's epoch, its owner and its state). Threads read this
	 * copy if they must not block behind writes in flight.
	 */
	struct rf_epoch_lock_view view;
	/* The number of epoch switches that are waiting for writes to complete. */
	atomic_uint waiting;
};

enum rf_epoch_lock_verdict {
	/* The requesting client owns the epoch that the server currently serves. */
	RF_EPOCH_LOCK_SAME,
	/*
	 * The client requests a newer epoch than the NBD server's current one. The server must
	 * first verify the new epoch on the quorum disks.
	 */
	RF_EPOCH_LOCK_NEWER,
	RF_EPOCH_LOCK_STALE, /* The requested epoch is older than the current epoch. */
	/*
	 * The requested epoch belongs to another node, or to another run of the daemon
	 * (incarnation).
	 */
	RF_EPOCH_LOCK_OTHER_OWNER,
	/* The requester owned the epoch, but the epoch has ended. */
	RF_EPOCH_LOCK_ALREADY_ENDED,
};

int rf_epoch_lock_init(struct rf_epoch_lock *l);
/*
 * Sets the initial epoch, owner and state in the epoch lock, which controls who may write to a
 * volume. Call this only at startup, before any client connects.
 */
void rf_epoch_lock_set(struct rf_epoch_lock *l, const struct rf_epoch_lock_view *v);

bool rf_owner_equal(const struct rf_owner *a, const struct rf_owner *b);
enum rf_epoch_lock_verdict rf_epoch_lock_compare(const struct rf_epoch_lock_view *v,
						 const struct rf_owner *o);

/*
 * Admits a write request of owner `o`. Returns true if the request may proceed. The epoch then
 * cannot change until rf_epoch_lock_leave() is called.
 */
bool rf_epoch_lock_enter(struct rf_epoch_lock *l, const struct rf_owner *o);
void rf_epoch_lock_leave(struct rf_epoch_lock *l);

/* Wait until all requests that were admitted before this call have completed. */
void rf_epoch_lock_drain(struct rf_epoch_lock *l);

/*
 * Returns a copy of the volume's current epoch, the node that owns it, and whether that node
 * may write. Does not wait for writes in flight.
 */
struct rf_epoch_lock_view rf_epoch_lock_get_view(struct rf_epoch_lock *l);

/*
 * Waits for all writes in flight, syncs them, and then switches the volume to owner `o`. `to`
 * is SERVING to let `o` write, or ENDED to end its epoch. If `o` has a newer epoch, the caller
 * must have verified it on the quorum disks.
 *
 * Returns RF_EPOCH_LOCK_SAME on success, after which no older write can reach the device.
 * Ending an epoch that a newer epoch has already replaced also succeeds. Any other result means
 * that the switch was refused and nothing changed.
 *
 * The caller must also check *error, which is -errno if the device has lost writes, in this
 * sync or earlier. In that case the current epoch ends and no new owner is accepted (sync.h).
 */
enum rf_epoch_lock_verdict rf_epoch_lock_switch(struct rf_epoch_lock *l,
						const struct rf_owner *o,
						enum rf_epoch_lock_state to, struct rf_sync *d,
						int *error);

#endif
