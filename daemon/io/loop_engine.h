/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What differs between the two ways to the kernel: engine_uring.c, and engine_threads.c where
 * the host forbids io_uring. The rest of the loop stands once, in loop.c.
 */
#ifndef RF_DAEMON_IO_LOOP_ENGINE_H
#define RF_DAEMON_IO_LOOP_ENGINE_H

#include <netinet/in.h>
#include <time.h>

#include "loop.h"

#define RF_RECEIVE_BUFFER_BYTES 2048u
#define RF_RECEIVERS_MAX 4u

/* A socket that is received from for ever. */
struct rf_receiver {
	struct rf_op op;
	struct rf_loop *loop;
	struct rf_timer retry_timer;
	int fd;
	void (*on_datagram)(void *owner, const uint8_t *data, size_t len);
	void *owner;
	struct msghdr msg;
	struct iovec iov;
	struct sockaddr_in6 from; /* room for either family */
	uint8_t buffer[RF_RECEIVE_BUFFER_BYTES];
};

struct rf_loop_engine {
	const char *name;
	/* 0 or -errno; the loop begins with engine, state and queue as this leaves them. */
	int (*open)(struct rf_loop *l, unsigned entries);
	void (*close)(struct rf_loop *l);
	int (*register_memory)(struct rf_loop *l, const struct iovec *memory, unsigned count);
	int (*hold_file)(struct rf_loop *l, int fd); /* NULL: no I/O outlives the process */
	void (*submit_chain)(struct rf_loop *l, int fd, unsigned memory,
			     const struct rf_disk_part *write, const struct rf_disk_part *read);
	void (*poll)(struct rf_loop *l, struct rf_op *op, int fd);
	void (*write)(struct rf_loop *l, struct rf_op *op, int fd, const void *data,
		      size_t len);
	/* Arms r->op, whose end is the engine's own business. */
	void (*receive)(struct rf_receiver *r);
	/* Submits what was asked for, waits until something ended or `limit` has passed (NULL:
	 * for ever), and hands that to rf_loop_queue_completion(). 0 or -errno. */
	int (*wait)(struct rf_loop *l, const struct timespec *limit);
};

extern const struct rf_loop_engine rf_engine_uring, rf_engine_threads;

struct rf_loop {
	const struct rf_loop_engine *engine;
	void *state;             /* the engine's */
	struct rf_timer *timers; /* by time */
	struct rf_completion {
		struct rf_op *op;
		int res;
		uint32_t flags; /* the engine's, and RF_COMPLETION_MORE */
	} * queue;
	unsigned queue_max, queued;
	bool running;
	uint32_t max_delay_us;
	struct rf_histogram delays;
	uint64_t round_ns; /* what fires in this round was due before */
	void (*after_round)(void *owner);
	void *after_round_owner;
	struct rf_receiver receiver[RF_RECEIVERS_MAX];
	unsigned receivers;
	const struct sockaddr *sender; /* of the datagram that is being given */
};

/* ---- for the engines ---- */

/* False: no room, it must come again. */
bool rf_loop_queue_completion(struct rf_loop *l, struct rf_op *op, int res, uint32_t flags);
void rf_loop_deliver_datagram(struct rf_receiver *r, const struct sockaddr *from,
			      const void *data, size_t len);
/* It cannot be received from just now. */
void rf_loop_retry_receive(struct rf_receiver *r);

#endif
