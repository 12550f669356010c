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
	_Atomic bool has_locked;
	/* Holds rf_lun_get_stall_mark() of each LUN from before the session's first lock. */
	_Atomic uint64_t stall_mark[RF_DEVICES_MAX];
	/*
	 * Holds a descriptor of each LUN plus 1, or 0. It was opened before the buffered
	 * writes, so it reports their errors even if another process has flushed the LUN.
	 */
	_Atomic int error_watch[RF_DEVICES_MAX];
	bool runs_command; /* The holder is a command, which can exit with writes in flight. */
	bool was_killed;   /* A signal has ended that command. */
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

#endif
