/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the lock service, which connects the control socket to the protocol core of a pool.
 * The service has no periodic work, so a held lock costs no CPU time.
 */
#ifndef RF_DAEMON_LOCKS_LOCKS_H
#define RF_DAEMON_LOCKS_LOCKS_H

#include "daemon/control/server.h"
#include "daemon/node/daemon.h"

/* Return the size of the state that must survive a restart; 0 unless the area is a pool. */
size_t rf_locks_saved_bytes(const struct rf_super *super);
/*
 * Create the lock service if the area is a pool, and set cfg->lock_table. `saved` has
 * rf_locks_saved_bytes(), and is zeroed or holds the previous daemon's state. Returns 0 or
 * -ENOMEM.
 */
int rf_locks_open(struct area_state *area, void *saved, struct rf_core_config *cfg);
/* Follow the host leases. Call this after each event, unless the area is still resuming. */
void rf_locks_after_step(struct area_state *area);
/* Handle RF_DO_LOCK. */
void rf_locks_on_core_reply(void *area, const struct rf_core_lock_reply *reply);

/* These functions implement the pool callbacks of struct rf_control_ops. */
bool rf_locks_open_session(void *daemon, uint32_t slot, uint32_t volume, uint64_t id,
			   uint32_t pid);
void rf_locks_serve_request(void *daemon, uint32_t client, const struct rf_ctl_request *request,
			    const struct rf_ctl_lock_arg *lock);
int rf_locks_find_session(void *daemon, uint32_t volume, uint64_t id);
bool rf_locks_may_close_session(void *daemon, uint32_t slot, uint32_t volume);
void rf_locks_close_session(void *daemon, uint32_t slot, uint32_t volume);
void rf_locks_drop_client(void *daemon, uint32_t client);

/* Defines the counters that the lock service of a pool keeps for the status and the metrics. */
struct rf_lock_counters {
	/* Current number of local holders by mode, and how many of them are orphans. */
	uint32_t shared, exclusive, orphans;
	/* Results of the requests to acquire a lock since this daemon process started. */
	uint64_t acquired, conflicts, failures;
	uint64_t lost; /* Number of locks that were held when this host's lease ended. */
};

void rf_locks_get_counters(const struct rf_locks *locks, struct rf_lock_counters *out);

#endif
