/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Defines the interface between the event loop (loop.c) and its two engines: engine_uring.c,
 * and engine_threads.c for hosts that forbid io_uring.
 */
#ifndef RF_DAEMON_IO_LOOP_ENGINE_H
#define RF_DAEMON_IO_LOOP_ENGINE_H

#include <netinet/in.h>
#include <time.h>

#include "loop.h"

#define RF_RECEIVE_BUFFER_BYTES 2048u
#define RF_RECEIVERS_MAX 4u

/* A socket on which the loop continuously receives datagrams. */
struct rf_receiver {
	struct rf_op op;
	struct rf_loop *loop;
	struct rf_timer retry_timer;
	int fd;
	void (*on_datagram)(void *owner, const uint8_t *data, size_t len);
	void *owner;
	struct msghdr msg;
	struct iovec iov;
	/* The sender's address. The field is large enough for IPv4 and IPv6. */
	struct sockaddr_in6 from;
	uint8_t buffer[RF_RECEIVE_BUFFER_BYTES];
};

struct rf_loop_engine {
	const char *name;
	/* Initializes the loop's engine state and completion queue. Returns 0 or -errno. */
	int (*open)(struct rf_loop *l, unsigned entries);
	void (*close)(struct rf_loop *l);
	int (*register_memory)(struct rf_loop *l, const struct iovec *memory, unsigned count);
	/*
	 * Keeps a file open until all I/O has completed, even after the process exits. NULL if
	 * the engine's I/O cannot outlive the process.
	 */
	int (*hold_files)(struct rf_loop *l, const int *fd, unsigned count);
	void (*submit_chain)(struct rf_loop *l, int fd, unsigned memory,
			     const struct rf_disk_part *write, const struct rf_disk_part *read);
	void (*poll)(struct rf_loop *l, struct rf_op *op, int fd);
	void (*write)(struct rf_loop *l, struct rf_op *op, int fd, const void *data,
		      size_t len);
	/*
	 * Starts receiving on the socket. The engine handles the completions of r->op itself.
	 */
	void (*receive)(struct rf_receiver *r);
	/*
	 * Submits the queued operations, waits until one completes or `limit` has passed, and
	 * passes the completions to rf_loop_queue_completion(). A NULL limit waits
	 * indefinitely. Returns 0 or -errno.
	 */
	int (*wait)(struct rf_loop *l, const struct timespec *limit);
};

extern const struct rf_loop_engine rf_engine_uring, rf_engine_threads;

struct rf_loop {
	const struct rf_loop_engine *engine;
	/* Private state of the event loop's I/O backend (io_uring or worker threads). */
	void *state;
	struct rf_timer *timers; /* The armed timers, sorted by expiry time. */
	struct rf_completion {
		struct rf_op *op;
		int res;
		/*
		 * Holds RF_COMPLETION_MORE if a multishot operation remains armed. The other
		 * bits are private to the I/O engine.
		 */
		uint32_t flags;
	} *queue;
	unsigned queue_max, queued;
	bool running;
	uint32_t max_delay_us;
	struct rf_histogram delays;
	/*
	 * Start of the event loop's current round. Timers that expire later wait for the next
	 * round.
	 */
	uint64_t round_ns;
	void (*after_round)(void *owner);
	void *after_round_owner;
	struct rf_receiver receiver[RF_RECEIVERS_MAX];
	unsigned receivers;
	/* Source address of the datagram that is being delivered, or NULL. */
	const struct sockaddr *sender;
};

/*
 * Appends a completion to the loop's queue. Returns false if the queue is full, and the engine
 * must then retry later.
 */
bool rf_loop_queue_completion(struct rf_loop *l, struct rf_op *op, int res, uint32_t flags);
void rf_loop_deliver_datagram(struct rf_receiver *r, const struct sockaddr *from,
			      const void *data, size_t len);
/*
 * Restarts receiving after a short delay. This avoids a busy loop on a socket error, for
 * example while an interface is down.
 */
void rf_loop_retry_receive(struct rf_receiver *r);

#endif
