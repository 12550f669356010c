/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the connection of the daemon or the state holder to one guard. No function blocks.
 */
#ifndef RF_DAEMON_GUARD_LINK_H
#define RF_DAEMON_GUARD_LINK_H

#include "guard.h"

/* While a guard has work or is starting, its client calls the checks below at this interval. */
#define RF_GUARD_CHECK_NS 100000000ull

struct rf_guard_forker {
	struct rf_helper helper;
	/* The time of the first order since a new guard has greeted; 0 = none. */
	uint64_t ordered_ns;
};

struct rf_guard_link {
	int fd;                 /* The connection, or -1. */
	uint32_t pid;           /* The guard's process; 0 = unknown. */
	uint32_t work;          /* The RF_GUARD_* flags of the pending request; 0 = none. */
	uint32_t silent_checks; /* Counts the checks since the guard's last packet. */
	bool is_new;            /* The forker was asked for this guard. */
};

/* Connects to a guard, and adds the connection to `epoll` with `key`. Returns 0 or -errno. */
[[nodiscard]] int rf_guard_link_open(struct rf_guard_link *link, struct rf_guard_forker *forker,
				     const struct rf_guard_identity *identity, int epoll,
				     uint32_t key);
void rf_guard_link_close(struct rf_guard_link *link, int epoll);
/*
 * Returns 1 with the next packet that is not a heartbeat, 0 if there is none, or -1 if the
 * guard has exited. `fd` receives the packet's descriptor or -1.
 */
[[nodiscard]] int rf_guard_link_receive(struct rf_guard_link *link,
					struct rf_guard_forker *forker,
					struct rf_guard_reply *reply, int *fd);
/* Returns true if the guard has work, but has sent no heartbeat for too many of these calls. */
bool rf_guard_link_is_hung(struct rf_guard_link *link);
/* Kills the guard. Returns false if its process is unknown, as it is before the first greeting.
 */
bool rf_guard_link_kill(struct rf_guard_link *link);
/* Kills a forker that starts no guard. Returns true while it has an order. */
bool rf_guard_forker_check(struct rf_guard_forker *forker);

#endif
