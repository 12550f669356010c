/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Defines the state and the internal functions of the lock service. */
#ifndef RF_DAEMON_LOCKS_SERVICE_H
#define RF_DAEMON_LOCKS_SERVICE_H

#include "arbiter.h"
#include "daemon/io/helper_client.h"
#include "locks.h"

struct rf_writeback {
	struct rf_helper_client helper;
	struct rf_writeback_reply {
		int32_t error;   /* The errno value of a failure; 0 = all devices are written
				    back. */
		uint32_t device; /* The index of the device that has failed. */
	} reply;
	/* The progress for each closed session, by the index of its control connection. */
	enum {
		RF_WRITEBACK_NONE,
		RF_WRITEBACK_NEEDED,
		RF_WRITEBACK_RUNNING,
		RF_WRITEBACK_DONE
	} state[RF_CONTROL_CLIENTS_MAX];
};

struct rf_locks {
	struct area_state *area;
	const char *name; /* Name of the pool. */
	uint32_t lease;   /* Configuration index of this host's lease. */
	struct rf_arbiter arbiter;
	struct rf_timer timer; /* Runs the arbiter outside the steps of the core. */
	struct rf_lock_counters counters;
	struct rf_lock_listing *listing;
	struct rf_writeback writeback;
	bool has_checked_sessions;
	struct rf_timer session_timer; /* Runs while a session exists without a connection. */
	/* For each control connection, the eviction that it waits for; node 0 = none. */
	struct rf_awaited_eviction {
		uint64_t epoch;
		uint32_t node;
	} eviction[RF_CONTROL_CLIENTS_MAX];
	bool may_await_eviction;
};

static inline struct rf_core_volume rf_locks_get_lease(const struct rf_locks *l, uint32_t node)
{
	struct rf_core_volume v;

	rf_core_volume(rf_node_core(l->area->node), rf_host_lease_of(node), &v);
	return v;
}

/* Return the epoch of this host's lease, or 0 if the lease is not active. */
static inline uint64_t rf_locks_get_epoch(const struct rf_locks *l)
{
	struct rf_core_volume v = rf_locks_get_lease(l, l->area->daemon->config.node);

	return v.role == RF_ROLE_ACTIVE ? v.epoch : 0;
}

static inline void rf_locks_wake(struct rf_locks *l)
{
	const uint64_t now_ns = rf_loop_clock_ns();

	if (!l->timer.at_ns || l->timer.at_ns > now_ns)
		rf_loop_set_timer(l->area->daemon->loop, &l->timer, now_ns);
}

/* ---- results.c ---- */

void rf_locks_get_host_name(const struct rf_locks *l, uint32_t node, char name[RF_HOST_BYTES]);
struct rf_ctl_holder rf_locks_describe_host(const struct rf_locks *l, uint32_t node,
					    const char *name, uint32_t mode);
struct rf_ctl_holder rf_locks_describe_owner(const struct rf_locks *l,
					     const struct rf_lock_owner *owner);
/* Complete a LOCK or HOLDERS request. `holder` is the host that an error concerns. */
void rf_locks_send_result(const struct rf_locks *l, uint32_t client, int error, uint32_t cursor,
			  const struct rf_ctl_holder *holder);
/* Count, log and send the outcome of a LOCK request. */
void rf_locks_report_outcome(void *locks, uint32_t client, const struct rf_ctl_lock_arg *lock,
			     const struct rf_lock_outcome *outcome);

/* ---- sessions.c ---- */

/* Restore the saved sessions whose connections did not survive the restart. */
void rf_sessions_restore(struct rf_locks *l);

/* ---- listing.c ---- */

/* Returns NULL if memory is exhausted. */
struct rf_lock_listing *rf_listing_create(struct rf_locks *l);
void rf_listing_request(struct rf_lock_listing *listing, uint32_t client,
			const struct rf_ctl_lock_arg *query);
void rf_listing_drop_client(struct rf_lock_listing *listing, uint32_t client);

#endif
