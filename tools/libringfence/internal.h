/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Defines the handle of libringfence and its internal functions. This header is not installed.
 */
#ifndef RF_TOOLS_LIBRINGFENCE_INTERNAL_H
#define RF_TOOLS_LIBRINGFENCE_INTERNAL_H

#include <sys/un.h>

#include "client.h"
#include "ringfence/ringfence.h"

/* Sets how long the pool API waits for a reply that a restart of the daemon may delay. */
#define RFL_RESTART_TIMEOUT_MS 10000

struct ringfence {
	char path[sizeof(((struct sockaddr_un *)NULL)->sun_path)];
	char volume[RF_NAME_BYTES];
	/*
	 * Holds the socket on which the daemon reports that a leadership begins or ends, or -1
	 * if not connected.
	 */
	int run_fd;
	/* Holds the ID of a session in a pool, or 0 for an ordinary volume. */
	uint64_t session;
	/* Holds the file in which a session has locked its byte (RF_CTL_SESSIONS_SUFFIX), or
	 * -1. */
	int presence_fd;
	uint64_t reconnect_ns; /* Holds the earliest time of the next attempt to reconnect. */
	/* Is true for a host lease that only the daemon or the isolation timeout can end. */
	bool never_expires;
	struct rfl_isolation {
		/*
		 * Queries the daemon if that is due, and returns why the timeout has expired or
		 * NULL. The pointer is NULL if there is no timeout.
		 */
		const char *(*check)(struct ringfence *r);
		uint64_t timeout_ns; /* 0 = three lease times. */
		/* Holds the last time at which the host would have noticed an eviction. */
		uint64_t contact_ns;
		uint32_t heartbeat_ms; /* Holds the current interval of the pool. */
	} isolation;
	int timer, epoll;
	bool held, lost;
	/*
	 * Is true if a fence refuses stale writes. It is false until the daemon has answered.
	 */
	bool is_enforced;
	/*
	 * Is true if the fence rejects the writes of an old epoch even when this same host has
	 * become the leader again in a newer epoch.
	 */
	bool is_drained;
	bool is_final; /* Is true if the lease deadline can no longer be extended. */
	/*
	 * Holds the daemon's event that announced that this host became the leader, as received
	 * by the latest ringfence_acquire().
	 */
	struct rf_ctl_event begin_event;
	uint64_t epoch, incarnation;
	/*
	 * Hold the lease deadline and the grace period that the daemon last reported. Both
	 * values remain set after the lease is lost.
	 */
	uint64_t deadline_ns, grace_ns;
	uint64_t stop_ns; /* The time limit of an orderly stop, or UINT64_MAX. */
	/*
	 * Holds the largest remaining lease time seen in any reply of the daemon. It serves as
	 * an estimate of the full lease time.
	 */
	uint64_t longest_lease_ns;
	/*
	 * Holds the CLOCK_BOOTTIME time at which the library next asks the daemon for the lease
	 * deadline.
	 */
	uint64_t next_query_ns;
	/* Holds -errno of the last failed exchange with the daemon, or 0. */
	int socket_error;
	uint32_t exit_code; /* Holds the RF_EXIT_* code of the daemon's last reply. */
	char error[RF_CTL_TEXT_BYTES + 256];
};

struct rfl_query {
	const void *data; /* Points to a payload that is sent after the request, or is NULL. */
	size_t bytes;
	/*
	 * If true, the query waits indefinitely for the daemon's reply. Otherwise it waits for
	 * the timeout that the request specifies, plus RF_CTL_REPLY_TIMEOUT_MS.
	 */
	bool no_timeout;
	/* Holds an absolute deadline for the query on CLOCK_BOOTTIME, or 0 if there is none. */
	uint64_t until_ns;
	rf_ctl_row row;
	void *arg;
};

/* Stores a message for ringfence_error() in the handle, and returns `error`. */
__attribute__((format(printf, 3, 4))) int rfl_fail(struct ringfence *r, int error,
						   const char *format, ...);
/*
 * Sends a request on a new connection. Returns 0 or -errno, and stores the daemon's reply text
 * in r->error.
 */
int rfl_query_daemon(struct ringfence *r, struct rf_ctl_request *q,
		     const struct rfl_query *query);
/* Works like ringfence_open(). If `session` is not 0, it opens a session with that ID. */
int rfl_open(struct ringfence **handle, const char *volume, const char *path, uint64_t session);
int rfl_exit_code_to_errno(uint32_t code);
/* Returns the milliseconds until a CLOCK_BOOTTIME time, or -1 for UINT64_MAX. */
long long rfl_ms_until(uint64_t end_ns);
/* Records the loss and its first cause, and makes ringfence_fd() readable. Returns 0. */
int rfl_mark_lease_lost(struct ringfence *r, const char *why);
/* Works like ringfence_check(), but always queries the daemon. */
int rfl_check_now(struct ringfence *r);
/* Makes ringfence_fd() readable at a CLOCK_BOOTTIME time; 0 = never. */
void rfl_arm_timer(struct ringfence *r, uint64_t at_ns);

/* Ends a session that owns no lock in the daemon, but keeps its handle. */
void rfl_session_detach(struct ringfence *r);
/* Opens that session again. Returns 0, -ESTALE if its epoch has ended, or another -errno. */
int rfl_session_attach(struct ringfence *r);

/* Implements ringfence_pool_set_isolation_timeout() for a lease that never expires. */
void rfl_isolation_set_timeout(struct ringfence *r, int timeout_ms);

/* Locks the session's byte, which shows a later daemon that the session exists. */
void rfl_session_announce(struct ringfence *r);
/* Unlocks that byte, also for the processes that have inherited the descriptor. */
void rfl_session_withdraw(struct ringfence *r);
/* Sends the request to continue a session that has no connection, if a daemon listens. */
void rfl_session_reconnect(struct ringfence *r);

/* Returns true if a session keeps its locks when it loses its connection. */
static inline bool rfl_can_reconnect(const struct ringfence *r)
{
	return r->presence_fd >= 0 && r->never_expires;
}

#endif
