/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Defines the handle of libringfence and its internal functions. This header is not installed.
 */
#ifndef RF_TOOLS_LIBRINGFENCE_INTERNAL_H
#define RF_TOOLS_LIBRINGFENCE_INTERNAL_H

#include <stdbool.h>
#include <sys/un.h>

#include "client.h"
#include "ringfence/ringfence.h"

struct ringfence {
	char path[sizeof(((struct sockaddr_un *)NULL)->sun_path)];
	char volume[RF_NAME_BYTES];
	int run_fd; /* the connection that hears BEGIN and END, -1 = none */
	int timer, epoll;
	bool held, lost;
	bool is_enforced; /* a fence refuses late writes; false until the daemon has answered */
	bool is_drained;  /* the fence also separates the epochs of this host */
	bool is_final;    /* the deadline cannot move any more */
	struct rf_ctl_event begin_event; /* of the leadership that was acquired last */
	uint64_t epoch, incarnation;
	uint64_t deadline_ns, grace_ns; /* of the lease, as last reported; kept after a loss */
	uint64_t longest_lease_ns;      /* the longest remaining lease that was reported */
	uint64_t next_query_ns;         /* when to ask the daemon again */
	int socket_error;   /* -errno of the last exchange with the daemon that failed */
	uint32_t exit_code; /* RF_EXIT_* of the daemon's last answer */
	char error[RF_CTL_TEXT_BYTES + 128];
};

struct rfl_query {
	const void *data; /* behind the request */
	size_t bytes;
	bool no_timeout; /* waits as long as it takes, else the request's time and the daemon's
			  */
	uint64_t until_ns; /* give up at this time at the latest; 0 = no such limit */
	rf_ctl_row row;
	void *arg;
};

/* Keeps the line, returns the error. */
__attribute__((format(printf, 3, 4))) int rfl_fail(struct ringfence *r, int error,
						   const char *format, ...);
/* Asks on a connection of its own. The daemon's verdict as -errno, its text in r->error. */
int rfl_query_daemon(struct ringfence *r, struct rf_ctl_request *q,
		     const struct rfl_query *query);
/* As ringfence_check(), but ask the daemon now. */
int rfl_check_now(struct ringfence *r);

#endif
