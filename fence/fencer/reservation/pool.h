/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the pool mode of the reservation driver. All hosts of a pool are registered at once,
 * each with the key of its own host lease, under a reservation of the type "write exclusive,
 * all registrants".
 *
 * A host runs one fencer for each host lease. Only the fencer of its own lease changes the
 * host's registrations (pool_lease.c, pool_paths.c). The other fencers use these registrations
 * to evict a host (pool_evict.c), and send no command without a request.
 */
#ifndef RF_FENCE_FENCER_RESERVATION_POOL_H
#define RF_FENCE_FENCER_RESERVATION_POOL_H

#include "sessions.h"

/* Return true if this fencer serves the host lease of another node. */
static inline bool rf_pr_is_foreign_lease(const struct rf_pr *p)
{
	return p->pool.host && p->pool.host != p->node;
}

/* Execute a request (enum rf_fence_verb) for a host lease, and store the result in `a`. */
void rf_pr_pool_serve(struct rf_pr *p, uint32_t verb, uint64_t epoch, struct rf_pr_result *a);
/*
 * Check this host's key and register new paths. Call this periodically. Return true, with the
 * reason in `a`, if the host has lost its registration.
 */
bool rf_pr_pool_monitor(struct rf_pr *p, struct rf_pr_result *a);

enum rf_pr_progress {
	RF_PR_FINISHED, /* The result is final. It may be a failure. */
	RF_PR_CONTINUE, /* The next step can follow at once. */
	RF_PR_RETRY,    /* The next step needs a pause. The result states the reason. */
};

/* Return a key that the eviction must remove, or 0. */
uint64_t rf_pr_find_victim(const struct rf_pr *p, const struct rf_pr_state *state);
/*
 * Take one step to remove the keys that the lease's host registered before
 * p->pool.eviction.epoch, and to end their writes. The caller has just read the keys.
 */
enum rf_pr_progress rf_pr_advance_eviction(struct rf_pr *p, struct rf_pr_result *a);

/* Record that the lease's host can start no write under an epoch before `epoch`. */
void rf_pr_set_host_quiet(struct rf_pr *p, uint64_t epoch);

/* Register p->held_key on an identified path, unless this host has been evicted. */
void rf_pr_add_path(struct rf_pr *p, unsigned path);
/*
 * Unregister an identified path and register it again, unless that could release the
 * reservation. Return false if a command has failed.
 */
bool rf_pr_renew_path(struct rf_pr *p, unsigned path);
/* Unregister this host if that is safe. The caller reads the keys before and afterwards. */
void rf_pr_drop_paths(struct rf_pr *p);
/* Clear the unsettled flag that an interrupted change has left in a key of this host. */
void rf_pr_settle_paths(struct rf_pr *p);

#endif
