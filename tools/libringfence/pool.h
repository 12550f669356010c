/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Defines the session of a pool and its internal functions. This header is not installed. */
#ifndef RF_TOOLS_LIBRINGFENCE_POOL_H
#define RF_TOOLS_LIBRINGFENCE_POOL_H

#include <pthread.h>

#include "internal.h"

struct ringfence_pool {
	/* Follows this host's lease. Its path, name, epoch and session ID never change. */
	struct ringfence *lease;
	pthread_mutex_t mutex; /* Protects the other fields of `lease`. */
	struct ringfence_pool_info
		*at_open;         /* Describes the pool when the session was opened. */
	_Atomic bool is_buffered; /* A request had the flag RINGFENCE_LOCK_BUFFERED. */
	/*
	 * A waiter is not a holder, so a session that only waits is closed in the daemon until
	 * a lock is offered. `mutex` protects the next three fields.
	 */
	bool is_detached;
	unsigned waiters;   /* Counts the calls that can wait while the session is detached. */
	unsigned pins;      /* Counts the calls that need the session or may have got a lock. */
	unsigned forks;     /* Holds the process's count of forks from before the session. */
	bool awaits_writes; /* The next release has the flag RF_CTL_AWAIT_WRITES. */
	/* Forked processes share this flag, because only one of them receives an event. */
	_Atomic bool *is_lost;
};

/* Returns the CLOCK_BOOTTIME time at which a timeout expires, or UINT64_MAX if it is negative.
 */
uint64_t rfl_deadline_after(long long timeout_ms);
/* Stores a list with one pool, which the caller also frees after an error. Returns 0 or -errno.
 */
int rfl_pool_find(const char *socket, const char *name, struct ringfence_pool_info **pool,
		  struct ringfence_failure *failure);
/*
 * Makes the session last until a new control group is empty. `own_group` is a descriptor of the
 * caller's group, or -1. Returns a descriptor of the new group, or -errno.
 */
int rfl_pool_start_job(struct ringfence_pool *s, int own_group,
		       struct ringfence_failure *failure);
/* Makes the listings name the caller as the session's process, if the daemon answers. */
void rfl_pool_rename_job(struct ringfence_pool *s);
/* Waits until the daemon has written back the data of a session, which keeps its locks. Returns
 * 0 or -errno. */
int rfl_pool_write_back(struct ringfence_pool *s, struct ringfence_failure *failure);
/* Finds a pool by its identity. Returns false if the daemon lacks it or does not answer at
 * once. */
bool rfl_pool_identify(const char *socket, const uint8_t *uuid, struct rf_ctl_pool *pool);
/* Lists the processes of this host, each with an rf_ctl_state. See ringfence_pool_holders(). */
int rfl_pool_list_processes(const char *socket, const char *pool, const char *name,
			    struct ringfence_holder **rows, struct ringfence_failure *failure);

#endif
