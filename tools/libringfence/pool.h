/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Defines the session of a pool and its internal functions. This header is not installed. */
#ifndef RF_TOOLS_LIBRINGFENCE_POOL_H
#define RF_TOOLS_LIBRINGFENCE_POOL_H

#include <pthread.h>

#include "daemon/lib/cache/lun_cache.h"
#include "internal.h"

/* Limits how often a request is sent if the daemon exits before it replies. */
#define RFL_RESTARTS_MAX 16
#define RFL_NO_MEMORY_TEXT "Failed to query ringfenced: Cannot allocate memory."

/* Holds one request for a pool, and the rows of its reply. */
struct rfl_pool_call {
	const char *socket;
	struct rf_ctl_request request;
	struct rf_ctl_lock_arg lock;
	uint64_t until_ns; /* Holds the deadline for the reply, or UINT64_MAX. */
	/* Holds the time until which the daemon may queue a LOCK request; 0 = do not wait. */
	uint64_t queue_until_ns;
	struct rf_ctl_result result;
	/* This optional function runs when the daemon offers the lock, and sets `is_prepared`.
	 */
	bool (*prepare)(struct ringfence_pool *session);
	struct ringfence_pool *session;
	bool is_prepared;
	/* Each reply appends its rows to this array. The caller frees it. */
	union rfl_pool_row {
		struct rf_ctl_head h;
		struct rf_ctl_pool pool;
		struct rf_ctl_device device;
		struct rf_ctl_host host;
		struct rf_ctl_holder holder;
	} * row;
	size_t rows, capacity;
	bool is_out_of_memory;
};

struct ringfence_pool {
	/* Follows this host's lease. Its path, name, epoch and session ID never change. */
	struct ringfence *lease;
	pthread_mutex_t mutex; /* Protects the other fields of `lease`. */
	struct ringfence_pool_info
		*at_open;         /* Describes the pool when the session was opened. */
	_Atomic bool is_buffered; /* A request had the flag RINGFENCE_LOCK_BUFFERED. */
	_Atomic bool has_locked;
	/* Holds rf_lun_get_stall_mark() of each LUN from before the session's first lock. */
	_Atomic uint64_t stall_mark[RF_DEVICES_MAX];
	bool runs_command; /* The holder is a command, which can exit with writes in flight. */
	bool was_killed;   /* A signal has ended that command. */
	/* Forked processes share this flag, because only one of them receives an event. */
	_Atomic bool *is_lost;
};

/* Stores a message in `failure` unless that is NULL, and returns `error`. */
__attribute__((format(printf, 3, 4))) int rfl_pool_fail(struct ringfence_failure *failure,
							int error, const char *format, ...);
/* Describes an error of client.h, and returns the errno that the pool API documents for it. */
int rfl_pool_fail_socket(struct ringfence_failure *failure, const char *socket, int error);
/* Returns the CLOCK_BOOTTIME time at which a timeout expires, or UINT64_MAX if it is negative.
 */
uint64_t rfl_deadline_after(long long timeout_ms);
/* Stores the names of the pool and the lock (or NULL) in a request. Returns 0 or -EINVAL. */
int rfl_pool_set_names(struct rfl_pool_call *call, const char *pool, const char *lock,
		       struct ringfence_failure *failure);
/* Sends a request, and repeats it if the daemon restarts. Returns 0 or -errno. */
int rfl_pool_call(struct rfl_pool_call *call, struct ringfence_failure *failure);
/* Stores a list with one pool, which the caller also frees after an error. Returns 0 or -errno.
 */
int rfl_pool_find(const char *socket, const char *name, struct ringfence_pool_info **pool,
		  struct ringfence_failure *failure);
struct ringfence_holder rfl_convert_holder(const struct rf_ctl_holder *row);

#endif
