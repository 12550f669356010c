/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Arbitrates the locks of a pool between the programs of this host, and queues their requests
 * for the protocol core. The arbiter performs no I/O.
 *
 * The core always holds a lock in at least the mode of its local owners. An acquisition
 * therefore changes the core first, and a release changes the table of owners first. If a
 * client or the daemon exits in between, the core holds a surplus lock. The arbiter finds and
 * releases such locks by comparing the two tables, so requests need not survive a restart.
 */
#ifndef RF_DAEMON_LOCKS_ARBITER_H
#define RF_DAEMON_LOCKS_ARBITER_H

#include <sys/queue.h>

#include "daemon/control/server.h"
#include "daemon/core/pool.h"

/*
 * Records which local session owns each of this host's locks in one pool.
 *
 * The table is part of the restart checkpoint. Each change takes effect with a single store,
 * so the table is valid whenever the daemon is killed. Zeroed memory is an empty table.
 */

/* The session ID of a persistent lock whose session has closed. */
#define RF_ORPHAN 0u

struct rf_lock_session {
	uint64_t id; /* 0 = the entry is unused. */
	uint32_t pid;
	uint8_t has_byte; /* The program has locked its byte of RF_CTL_SESSIONS_SUFFIX. */
	uint8_t was_cut;  /* A restart of the daemon has closed the connection. */
	uint16_t flags;   /* RF_SESSION_* */
};

#define RF_SESSION_BUFFERED 0x1u /* The session may have left dirty pages on the devices. */
#define RF_SESSION_JOB 0x2u      /* The session lasts until a control group is empty. */

struct rf_lock_owner {
	uint64_t session;
	uint32_t hash; /* Checksum of the name, which makes a search faster. */
	uint16_t mode; /* RF_MODE_NONE = the entry is unused. */
	uint16_t is_persistent;
};

struct rf_lock_owners {
	uint64_t epoch; /* Epoch of the lease that the locks depend on; 0 = no active lease. */
	uint32_t end;   /* All entries from this index on are unused. */
	uint32_t reserved;
	/* The index is the slot of the control connection, which a restart preserves. */
	struct rf_lock_session session[RF_CONTROL_SLOTS];
	struct rf_lock_owner owner[RF_HOST_LOCKS_MAX];
	char name[RF_HOST_LOCKS_MAX][RF_LOCK_NAME_BYTES];
};

static_assert(sizeof(struct rf_lock_owners) == 16 + 320 * 16 + 4096 * 144,
	      "a change of layout requires a new RF_CHECKPOINT_VERSION");

/* The entries for one lock, as seen by one session. A pointer is NULL if there is no entry. */
struct rf_lock_match {
	struct rf_lock_owner *own, *orphan;
	/* Any entry except `own`. All owners of a lock have the same mode. */
	struct rf_lock_owner *other;
	struct rf_lock_owner *unused;
};

struct rf_lock_match rf_owners_find(struct rf_lock_owners *table, const char *name,
				    uint64_t session);
/* Return the open session with this ID, or NULL. */
const struct rf_lock_session *rf_owners_find_session(const struct rf_lock_owners *table,
						     uint64_t id);
/* Return true if the session in a slot holds a lock. */
bool rf_owners_has_locks(const struct rf_lock_owners *t, uint32_t slot, bool counts_persistent);

struct rf_lock_outcome {
	int error; /* 0, or a positive errno as documented for ringfence_lock(). */
	/* The other host that prevented the lock, and its mode; 0 = none. */
	uint32_t node, mode;
	const struct rf_lock_owner *owner; /* The local owner that prevented it, or NULL. */
	/* An earlier request prevented the lock. It belongs to this host if `node` is 0. */
	bool is_waiter;
	bool is_interim; /* The request continues to wait, so the client gets no reply yet. */
};

/* The work on the LUNs that precedes a change of a lock (rule LOCK_WRITEBACK). */
#define RF_SYNC_PREPARE 0x1u /* Drop the page cache. */
#define RF_SYNC_SETTLE 0x2u  /* Wait for the session's processes and writes. */

struct rf_arbiter_ops {
	/* Return the result of rf_core_lock_record(). */
	const void *(*get_record)(void *ctx, uint32_t bucket);
	/* Send RF_EV_LOCK. The callback may call rf_arbiter_on_reply(). */
	void (*submit)(void *ctx, const struct rf_core_lock_request *request);
	void (*reply)(void *ctx, uint32_t client, const struct rf_ctl_lock_arg *lock,
		      const struct rf_lock_outcome *outcome);
	/* Send a row of RF_CTL_PROBED with this errno value, and check whether rows are unread.
	 */
	void (*probe)(void *ctx, uint32_t client, int error);
	bool (*has_unread_rows)(void *ctx, uint32_t client);
	/*
	 * Start the RF_SYNC_* work of a request. Returns true if none is needed. Otherwise the
	 * arbiter repeats the call at each advance, until rf_arbiter_on_synced() is called.
	 */
	bool (*sync)(void *ctx, uint32_t client, unsigned work);
	bool (*has_stalled_lun)(void *ctx);
};

struct rf_lock_waiter {
	TAILQ_ENTRY(rf_lock_waiter) link;
	bool is_queued;
	uint32_t flags;   /* The flags in request.node, such as RF_CTL_PROBED. */
	uint32_t hash;    /* Checksum of the lock's name. */
	bool is_offered;  /* The host has acquired the lock, and the client must accept it. */
	bool needs_place; /* The request has had to wait for another local program. */
	bool is_synced;
	unsigned sync_work; /* The RF_SYNC_* work for which the request waits; 0 = none. */
	/* The times at which that wait began, and at which the client was last notified. */
	uint64_t sync_ns, progress_ns;
	uint32_t place;     /* The ID of the request's place in the core plus 1; 0 = none. */
	uint64_t probed_ns; /* Time of the last probe, or of the arrival; 0 = now. */
	int reported_error; /* The error of the last interim outcome; 0 = none. */
	uint64_t epoch;
	/* Times at which the wait begins and ends; 0 = the request has not been examined yet.
	 */
	uint64_t arrived_ns, until_ns;
	struct rf_ctl_lock_arg lock;
};

/* A request that the core has not answered yet. */
struct rf_lock_operation {
	char name[RF_LOCK_NAME_BYTES]; /* Empty if the entry is unused. */
	uint32_t mode;
	bool acquires, is_cancelled;
	struct rf_lock_outcome obstacle; /* The reason why the request waits; error 0 = none. */
	struct rf_lock_waiter *waiter;   /* NULL if no client waits for the result. */
};

struct rf_arbiter {
	const struct rf_arbiter_ops *ops;
	void *ctx;
	const struct rf_super *super;
	struct rf_lock_owners *owners;
	/* The caller initializes the fields above and zeroes the rest. */
	TAILQ_HEAD(rf_lock_queue, rf_lock_waiter) queue;
	struct rf_lock_waiter waiter[RF_CONTROL_CLIENTS_MAX];
	struct rf_lock_operation operation[RF_CORE_LOCK_REQUESTS];
	uint32_t operations;
	enum { RF_PLACE_FREE, RF_PLACE_USED, RF_PLACE_LEFT } place[RF_CORE_LOCK_REQUESTS];
	/* The end and the length of the last pause for a LUN that is still stalled; else 0. */
	uint64_t stalled_until_ns, stall_pause_ns;
	uint64_t now_ns; /* The time of the current rf_arbiter_advance(). */
	bool may_have_surplus[RF_LOCK_BUCKETS_MAX];
};

void rf_arbiter_init(struct rf_arbiter *arbiter);
/*
 * Start all work that is possible now. Call this after any other function of the arbiter, but
 * not while the core processes an event. No other function submits requests to the core.
 * Returns the time at which the next wait expires, or UINT64_MAX.
 */
uint64_t rf_arbiter_advance(struct rf_arbiter *arbiter, uint64_t now_ns);
/* Set the epoch of this host's active lease, or 0. Returns the number of lost locks. */
uint32_t rf_arbiter_set_epoch(struct rf_arbiter *arbiter, uint64_t epoch);
/* Queue a valid request of a control connection that has no other pending request. */
void rf_arbiter_enqueue(struct rf_arbiter *arbiter, uint32_t client,
			const struct rf_ctl_request *request,
			const struct rf_ctl_lock_arg *lock);
/* Cancel the pending request of a control connection. */
void rf_arbiter_drop_client(struct rf_arbiter *arbiter, uint32_t client);
/* Remove the locks of a session. Its persistent locks become orphans. */
void rf_arbiter_close_session(struct rf_arbiter *arbiter, uint32_t slot);
/* Report the end of the work of ops.sync. After a failure, the request changes no lock. */
void rf_arbiter_on_synced(struct rf_arbiter *arbiter, uint32_t client, bool has_failed);
void rf_arbiter_on_reply(struct rf_arbiter *arbiter, const struct rf_core_lock_reply *reply);

#endif
