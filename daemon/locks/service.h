/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Defines the state and the internal functions of the lock service. */
#ifndef RF_DAEMON_LOCKS_SERVICE_H
#define RF_DAEMON_LOCKS_SERVICE_H

#include <string.h>

#include "arbiter.h"
#include "daemon/guard/link.h"
#include "locks.h"

struct rf_guards {
	/* The daemon's view of the guard of each session, by its slot. */
	struct rf_guard {
		struct rf_guard_link link;
		uint32_t
			client; /* The connection that awaits that request, plus 1; 0 = none. */
		uint32_t job_pid; /* A process of the job at the last check; 0 = none. */
		bool is_closing;  /* The session's program has exited, and its last work has
				     begun. */
		uint32_t closing_done; /* The steps of that work that have succeeded. */
		bool is_error_seen, has_logged, was_replaced;
		bool is_job_request; /* The client has sent JOB instead of LOCK. */
		bool needs_holders; /* The job has ended, and the guard has found a new user. */
		uint64_t
			leftover_ns; /* The time at which that user was first left; 0 = none. */
		char *leftover;      /* The allocated text of its fault, or NULL. */
		uint64_t busy_ns;    /* The first attempt of unfinished work; 0 = none. */
		uint64_t retry_ns;   /* The earliest time of the next request. */
	} guard[RF_CONTROL_SLOTS];
	int epoll; /* Covers all connections, or is -1 before the first. */
	struct rf_op op;
	struct rf_timer timer;
};

struct rf_locks {
	struct area_state *area;
	const char *name; /* Name of the pool. */
	uint32_t lease;   /* Configuration index of this host's lease. */
	struct rf_arbiter arbiter;
	struct rf_timer timer; /* Runs the arbiter outside the steps of the core. */
	struct rf_lock_counters counters;
	struct rf_lock_listing *listing;
	struct rf_guards guards;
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

/* A reply ends after about this many rows, so that it fits into the socket's buffer. */
#define RF_LISTING_PAGE_ROWS 512u

static inline bool rf_locks_is_queried(const struct rf_ctl_lock_arg *query, const char *name)
{
	return !*query->name || !strcmp(query->name, name);
}

/* ---- results.c ---- */

void rf_locks_get_host_name(const struct rf_locks *l, uint32_t node, char name[RF_HOST_BYTES]);
struct rf_ctl_holder rf_locks_describe_host(const struct rf_locks *l, uint32_t node,
					    const char *name, uint32_t mode);
/* Return the session's program, or a process of its job if that program has exited. */
uint32_t rf_locks_get_session_pid(const struct rf_locks *l, const struct rf_lock_session *s);
struct rf_ctl_holder rf_locks_describe_owner(const struct rf_locks *l,
					     const struct rf_lock_owner *owner);
/* Complete a LOCK or HOLDERS request. `holder` is the host that an error concerns. */
void rf_locks_send_result(const struct rf_locks *l, uint32_t client, int error, uint32_t cursor,
			  const struct rf_ctl_holder *holder);
/* Count, log and send the outcome of a LOCK request. */
void rf_locks_report_outcome(void *locks, uint32_t client, const struct rf_ctl_lock_arg *lock,
			     const struct rf_lock_outcome *outcome);

/* ---- guards.c ---- */

void rf_guards_init(struct rf_locks *l);
/* Connect each session that needs a guard to one. */
void rf_guards_check(struct rf_locks *l);
/* Implement rf_arbiter_ops.sync. */
bool rf_guards_sync(void *locks, uint32_t client, unsigned sync);
void rf_guards_serve_job(struct rf_locks *l, uint32_t client, const struct rf_ctl_request *q);
/* Discard the reply that a connection waits for. */
void rf_guards_drop_client(struct rf_locks *l, uint32_t client);
/*
 * Return true if the processes and the writes of a session whose program has exited have ended.
 * Otherwise start the next step of that wait. The caller repeats the call.
 */
bool rf_guards_may_close(struct rf_locks *l, uint32_t slot);
void rf_guards_close(struct rf_locks *l, uint32_t slot);

/* ---- leftovers.c ---- */

/* Add the facts that the search for users needs. Returns the length of the packet. */
size_t rf_leftovers_complete_request(const struct rf_locks *l, const struct rf_guard *g,
				     struct rf_guard_request *request);
/* Act on the result of that search. Returns true if it keeps the lock, and so ends the request.
 */
bool rf_leftovers_on_reply(struct rf_locks *l, struct rf_guard *g,
			   const struct rf_guard_reply *reply);
void rf_leftovers_clear(struct rf_locks *l, struct rf_guard *g);

/* ---- processes.c ---- */

/* Answer a HOLDERS request that has the flag RF_CTL_LOCK_LOCAL. */
void rf_processes_list(const struct rf_locks *l, uint32_t client,
		       const struct rf_ctl_lock_arg *query);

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
