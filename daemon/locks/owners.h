/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Records which local session owns each of this host's locks in one pool.
 *
 * The table is part of the restart checkpoint. Each change takes effect with a single store,
 * so the table is valid whenever the daemon is killed. Zeroed memory is an empty table.
 */
#ifndef RF_DAEMON_LOCKS_OWNERS_H
#define RF_DAEMON_LOCKS_OWNERS_H

#include "daemon/control/server.h"
#include "daemon/lib/format/lock_record.h"

/* The session ID of a persistent lock whose session has closed. */
#define RF_ORPHAN 0u

struct rf_lock_session {
	uint64_t id; /* 0 = the entry is unused. */
	uint32_t pid;
	uint8_t has_byte;     /* The program has locked its byte of RF_CTL_SESSIONS_SUFFIX. */
	uint8_t was_cut;      /* A restart of the daemon has closed the connection. */
	uint16_t is_buffered; /* The session may have left dirty pages on the devices. */
};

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
	/* The index is that of the control connection, which a restart preserves. */
	struct rf_lock_session session[RF_CONTROL_CLIENTS_MAX];
	struct rf_lock_owner owner[RF_HOST_LOCKS_MAX];
	char name[RF_HOST_LOCKS_MAX][RF_LOCK_NAME_BYTES];
};

_Static_assert(sizeof(struct rf_lock_owners) == 16 + 320 * 16 + 4096 * 144,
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
/* Set the mode in which a session owns a lock. Returns false if the table is full. */
bool rf_owners_set(struct rf_lock_owners *table, const struct rf_ctl_lock_arg *lock);
/* Remove all locks, and return their number. Sessions stay open. */
uint32_t rf_owners_reset(struct rf_lock_owners *table, uint64_t epoch);
/* Return the open session with this ID, or NULL. */
const struct rf_lock_session *rf_owners_find_session(const struct rf_lock_owners *table,
						     uint64_t id);
/*
 * Close the session of a control connection, if it has one. Its persistent locks become
 * orphans. Each other lock is removed and passed to `on_release`.
 */
void rf_owners_close_session(struct rf_lock_owners *table, uint32_t client,
			     void (*on_release)(void *ctx, const char *name), void *ctx);
/* Return true if the session of a control connection holds a lock. */
bool rf_owners_has_locks(const struct rf_lock_owners *t, uint32_t client,
			 bool counts_persistent);

#endif
