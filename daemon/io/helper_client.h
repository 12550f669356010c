/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The daemon's side of a helper process: requests, replies, retries and timeouts.
 *
 * - Each request has a key, a small index, and at most one request per key is pending.
 * - The client sends a request when it is due and the socket has space.
 * - The helper answers in order, so a reply belongs to the oldest request that was sent.
 * - A request is never sent twice to one process. After a timeout it stays pending, for the
 *   helper that is still working on it or for its replacement.
 * - The client allocates no memory. It runs on the event loop after rf_helper_client_attach(),
 *   or in rf_helper_client_poll() while the daemon has no loop.
 * - Only rf_helper_client_poll() and rf_helper_client_stop_and_wait() block.
 */
#ifndef RF_DAEMON_IO_HELPER_CLIENT_H
#define RF_DAEMON_IO_HELPER_CLIENT_H

#include <poll.h>

#include "daemon/lib/sys/helper.h"
#include "loop.h"

struct rf_helper_ops {
	/*
	 * Handles a packet from the helper process, which is in the client's reply buffer.
	 * `request` is the request that it answers, or NULL if there is none. fd[] holds the
	 * received descriptors, which are closed afterwards. To keep one, set its entry to -1.
	 */
	void (*on_reply)(void *ctx, const struct rf_helper_request *request,
			 int fd[RF_HELPER_FDS]);
	/*
	 * Optional. Called once when the helper has exited, and all pending requests are
	 * dropped. Without this callback, the client restarts the helper and repeats the
	 * pending requests.
	 */
	void (*on_exit)(void *ctx, bool had_pending);
	/* Optional. Returns true if more packets for the same request follow this one. */
	bool (*is_partial)(const void *reply);
	/*
	 * Optional. Called once if a request is still unanswered timeout_ns after it was sent.
	 */
	void (*on_timeout)(void *ctx, const struct rf_helper_request *request);
	uint64_t timeout_ns;
	/*
	 * Instead of calling on_timeout, kill a helper that has owed a reply and sent none for
	 * timeout_ns. It is then restarted as after an exit.
	 */
	bool is_replaced_at_timeout;
};

/*
 * One entry in the table of requests to a helper process. The sender of a request chooses its
 * table index (the request's `key`). The fields are private to helper_client.c.
 */
struct rf_helper_slot {
	struct rf_helper_request request;
	enum { RF_HELPER_IDLE, RF_HELPER_QUEUED, RF_HELPER_SENT } state;
	/*
	 * For a queued request, the time at which to send it. For a sent request, the time at
	 * which it times out, or UINT64_MAX for never.
	 */
	uint64_t due_ns;
	uint64_t sequence; /* The position of a sent request in the order of sending. */
};

struct rf_helper_client {
	/*
	 * A module that sends requests to a helper process must set the following fields, and
	 * must zero the rest of this struct.
	 */
	const struct rf_helper_ops *ops;
	void *ctx;
	/* Buffer that receives each reply packet. Packets that are too short are ignored. */
	void *reply;
	size_t reply_bytes;
	/* The table of requests, indexed by request key. It must initially be zeroed. */
	struct rf_helper_slot *slot;
	/*
	 * Number of entries in the request table, or 0 if the helper only sends unsolicited
	 * reports.
	 */
	uint32_t slots;

	/* The remaining fields are private to the client. */
	struct rf_helper process;
	/* The arguments of rf_helper_client_start(), for a restart. */
	const char *name;
	void (*work)(void *arg, int socket);
	void *arg;
	uint64_t restart_ns; /* Time of the next attempt to restart the helper; 0 = none. */
	bool is_connected;
	uint64_t sent; /* Number of requests sent so far. */
	/*
	 * Earliest time at which the daemon tries again to send a request to the helper
	 * process, after a send failed because the socket was full.
	 */
	uint64_t retry_ns;
	/* Time of the next attempt to reap a helper that has closed its socket. */
	uint64_t reap_ns;
	struct rf_loop *loop;
	struct rf_op op;
	struct rf_timer timer;
};

typedef void rf_helper_observer_fn(void *ctx, const char *name, bool is_running);
/* Sets the function that is called at each exit and restart of a helper without on_exit. */
void rf_helper_client_observe(rf_helper_observer_fn *observer, void *ctx);

/* Forks the helper as rf_helper_start() does. Returns 0, -EBUSY if the previous helper of this
 * client has not exited yet, or -errno. */
int rf_helper_client_start(struct rf_helper_client *client, const char *name,
			   void (*work)(void *arg, int socket), void *arg);
/*
 * Connects `client` to a helper process that is already running, such as one started before the
 * daemon restarted. `socket` is an open connection to that process. Does nothing if `socket` is
 * -1.
 */
void rf_helper_client_adopt(struct rf_helper_client *client, int socket);
/*
 * Registers the connection to a helper process with the event loop, which then handles its
 * replies and timeouts. Call this once, before or after the process is started.
 */
void rf_helper_client_attach(struct rf_helper_client *client, struct rf_loop *loop);

/*
 * Queues a request that is sent to the helper process after delay_ns. It replaces a queued
 * request with the same key. Returns 0, -EBUSY if a request with this key awaits its reply,
 * -EPIPE if the helper has exited permanently, or -EINVAL if the key is out of range.
 */
int rf_helper_client_submit(struct rf_helper_client *client, struct rf_helper_request request,
			    uint64_t delay_ns);
/* Returns true if a request with this key is queued or awaits its reply. */
bool rf_helper_client_is_pending(const struct rf_helper_client *client, uint32_t key);

static inline bool rf_helper_client_is_running(const struct rf_helper_client *client)
{
	return client->is_connected;
}

/*
 * Sends requests and handles replies once, for a caller without an event loop. Blocks until
 * there is something to send or receive, a descriptor in `fds` is ready, or CLOCK_BOOTTIME
 * reaches until_ns. The caller must leave fds[0] free for this function.
 */
void rf_helper_client_poll(struct rf_helper_client *client, struct pollfd *fds, nfds_t count,
			   uint64_t until_ns);

/*
 * Kills the helper process. Does not wait for it, because it may be blocked in the kernel. If
 * the client is attached to an event loop, that loop must not run afterwards.
 */
void rf_helper_client_stop(struct rf_helper_client *client);
/*
 * Kills the helper process that `client` is connected to. Waits for the process to exit, unless
 * it still has an unanswered request and so may be blocked in the kernel.
 */
void rf_helper_client_stop_and_wait(struct rf_helper_client *client);

#endif
