/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the part of the core's interface that only pools use.
 *
 * The core locks on behalf of its host. The caller arbitrates between the programs of that
 * host. It submits each request with RF_EV_LOCK, and receives exactly one final RF_DO_LOCK in
 * reply unless the core halts. All locks are lost when the host's own lease leaves
 * RF_ROLE_ACTIVE.
 */
#ifndef RF_DAEMON_CORE_POOL_H
#define RF_DAEMON_CORE_POOL_H

#include "daemon/lib/format/lock_record.h"

struct rf_core;

/*
 * Maximum number of unanswered lock requests. No two of them may name the same lock. The number
 * exceeds that of the control connections, so a request never waits for a free entry.
 */
#define RF_CORE_LOCK_REQUESTS 336u
/* Maximum number of reads, and of writes, of lock records that are in flight on one disk. */
#define RF_CORE_LOCK_IO_MAX 16u

struct rf_core_lock_request {
	uint64_t id;      /* Chosen by the caller, and copied into the reply. */
	const char *name; /* It needs to stay valid only during rf_core_step(). */
	/* The mode that this host should hold afterwards. RF_MODE_NONE releases the lock. */
	uint32_t mode;
	/* Wait in the lock's queue instead of failing with a conflict or a timeout. */
	bool waits;
	bool cancels; /* End the request `id` if it has reported that it waits. */
	/*
	 * Only publish the place of program `id`, which waits for other local programs.
	 * RF_MODE_NONE removes the place. No reply follows.
	 */
	bool sets_place;
	/* The host already holds `mode`, and one more program wants to share the lock. */
	bool joins;
	bool spares_readers; /* Rule EVICT_SHARED does not apply to the lock. */
	/* Time for which the program has waited. It keeps its place after a cancelled request.
	 */
	uint64_t waited_ms;
};

/*
 * After a failed acquisition, the host holds the mode that it held before. A release or a
 * conversion to a weaker mode takes effect at once. Its result only shows whether the other
 * hosts can already see it, and the core continues to write it after a timeout.
 */
enum rf_core_lock_result {
	RF_CORE_LOCK_OK = 0,
	RF_CORE_LOCK_CONFLICT, /* The live host `node` holds the lock in `mode`. */
	RF_CORE_LOCK_NO_LEASE, /* This host's own lease is not active. */
	RF_CORE_LOCK_CORRUPT,  /* The lock record of `node` is unreadable. */
	/* The holder `node` does not respond, and could not be fenced in time. */
	RF_CORE_LOCK_UNFENCED,
	RF_CORE_LOCK_TIMEOUT,    /* The quorum disks did not respond in time. */
	RF_CORE_LOCK_FULL,       /* This host's record for the lock's bucket is full. */
	RF_CORE_LOCK_NOT_SHARED, /* Another host serves the pool from other quorum disks. */
	RF_CORE_LOCK_BUSY,       /* The request violates the limits of RF_CORE_LOCK_REQUESTS. */
};

struct rf_core_lock_reply {
	uint64_t id;
	enum rf_core_lock_result result;
	uint32_t node, mode; /* The host that prevented the lock, and its mode; 0 = none. */
	bool is_waiter;      /* That host does not hold the lock, but is ahead in its queue. */
	bool is_interim;     /* The request continues to wait, and a further reply follows. */
};

/* Return the size of rf_core_config.lock_table, which is 0 unless the area is a pool. */
size_t rf_core_lock_table_bytes(const struct rf_super *super);
/*
 * Return this host's record for a bucket, for use with rf_lock_record_next(). The result is
 * NULL if the host has not used the bucket under its active lease.
 */
const void *rf_core_lock_record(const struct rf_core *core, uint32_t bucket);
/* Return true if overdue I/O of lock records leaves no majority of the disks. */
bool rf_core_is_lock_io_hung(const struct rf_core *core);

#endif
