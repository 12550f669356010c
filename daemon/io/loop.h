/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The daemon's single-threaded event loop. It uses io_uring, or worker threads if the host
 * forbids io_uring (loop_engine.h).
 *
 * Each operation is a struct rf_op that is embedded in its owner. Completions are queued before
 * their callbacks run, so callbacks never nest and may start new operations, even on the same
 * rf_op. The loop allocates no memory after rf_loop_open() and never drops an operation. All
 * times are nanoseconds of CLOCK_BOOTTIME.
 */
#ifndef RF_DAEMON_IO_LOOP_H
#define RF_DAEMON_IO_LOOP_H

#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>
#include <sys/uio.h>

#include "daemon/lib/sys/histogram.h"

struct rf_loop;
struct rf_op;

/*
 * Reports a completed operation. `res` is the result or -errno. `more` is true if a multishot
 * operation remains armed.
 */
typedef void (*rf_op_done_fn)(struct rf_op *op, int res, bool more);

#define RF_COMPLETION_MORE 2u

struct rf_op {
	rf_op_done_fn done;
	void *owner;
	/* `flags` and `job` are private to the event loop's backend (io_uring or threads). */
	uint32_t flags;
	struct rf_job {
		/* `linked` is the operation that runs after this one has succeeded. */
		struct rf_op *next, *linked;
		int kind, fd, res;
		struct iovec data;
		uint64_t offset;
	} job;
};

struct rf_timer {
	void (*fire)(struct rf_timer *timer, uint64_t now_ns);
	void *owner;
	uint64_t at_ns; /* The expiry time, or 0 if the timer is not armed. */
	/* The timer may fire this much later, so that it can share a wakeup with other work. */
	uint64_t slack_ns;
	struct rf_timer *next;
};

/*
 * Creates an event loop whose submission queue holds `entries` operations. Returns 0, or -errno
 * with a message in `err`. If the loop falls back from io_uring to threads, returns 0 with the
 * reason in `err` (uring_probe.h). Otherwise `err` is empty on success.
 */
int rf_loop_open(struct rf_loop **loop, unsigned entries, char *err, size_t err_bytes);
void rf_loop_close(struct rf_loop *loop);
/* Returns "io_uring" or "threads". */
const char *rf_loop_engine_name(const struct rf_loop *loop);

/* Runs the loop until rf_loop_stop() is called. Returns 0 or -errno. */
int rf_loop_run(struct rf_loop *loop);
void rf_loop_stop(struct rf_loop *loop);
/*
 * Waits for one operation after the loop has stopped, and invokes only that operation's
 * callback. Returns false if the deadline passes first.
 */
bool rf_loop_wait_for_op(struct rf_loop *loop, struct rf_op *op, uint64_t deadline_ns);

uint64_t rf_loop_clock_ns(void);
/* Returns the longest delay of any timer since the loop was opened, in microseconds. */
uint32_t rf_loop_max_delay_us(struct rf_loop *loop);
const struct rf_histogram *rf_loop_delay_histogram(const struct rf_loop *loop);

/*
 * Arms or moves a timer, or disarms it if at_ns is 0. A timer that is already due fires in the
 * next round, after that round's completions.
 */
void rf_loop_set_timer(struct rf_loop *loop, struct rf_timer *timer, uint64_t at_ns);
/*
 * Sets the callback that the event loop calls at the end of each iteration, before it sleeps.
 * There is only one such callback.
 */
void rf_loop_set_after_round(struct rf_loop *loop, void (*call)(void *owner), void *owner);

/*
 * Registers the buffers for disk I/O. Call this once, before the first disk operation. Returns
 * 0 or -errno, where -ENOMEM means that the buffers exceed RLIMIT_MEMLOCK.
 */
int rf_loop_register_memory(struct rf_loop *loop, const struct iovec *memory, unsigned count);

/*
 * Keeps `count` files open until the kernel has completed all I/O that the event loop
 * submitted, even if the process exits first. Call this at most once. Returns 0 or -errno.
 */
int rf_loop_hold_files(struct rf_loop *loop, const int *fd, unsigned count);

/* Gives all I/O threads this SCHED_RR priority, and checks for new threads every second. */
void rf_uring_set_worker_priority(struct rf_loop *loop, int priority);

/*
 * Describes one disk write or read. `data` must be within a buffer that was passed to
 * rf_loop_register_memory().
 */
struct rf_disk_part {
	struct rf_op *op;
	void *data;
	uint32_t bytes;
	uint64_t offset;
};
/*
 * Submits a durable write (RWF_DSYNC) followed by a read. Either may be NULL. If the write
 * fails or is short, the read completes with -ECANCELED. `memory` is the index of the
 * registered buffer.
 */
void rf_loop_submit_chain(struct rf_loop *loop, int fd, unsigned memory,
			  const struct rf_disk_part *write, const struct rf_disk_part *read);

/*
 * Invokes the callback once, with the poll events in `res`, when `fd` is readable or has an
 * error. The callback must rearm the poll if needed.
 */
void rf_loop_poll(struct rf_loop *loop, struct rf_op *op, int fd);
void rf_loop_write(struct rf_loop *loop, struct rf_op *op, int fd, const void *data,
		   size_t len);

/*
 * Receives datagrams on `fd` for the lifetime of the loop, with multishot receive if the kernel
 * supports it. `data` is valid until the callback returns. Returns 0, or -ENOSPC if the loop
 * has too many sockets.
 */
int rf_loop_receive(struct rf_loop *loop, int fd,
		    void (*on_datagram)(void *owner, const uint8_t *data, size_t len),
		    void *owner);
/*
 * Returns the unauthenticated source address of the current datagram, or NULL if it is unknown.
 * Valid only inside `on_datagram`.
 */
const struct sockaddr *rf_loop_sender(const struct rf_loop *loop);

#endif
