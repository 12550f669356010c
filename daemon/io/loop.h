/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The loop: one thread, everything the daemon waits for. By io_uring, or by threads where the
 * host forbids it (loop_engine.h).
 *
 * An operation is a struct rf_op inside its owner's own struct. Completions are
 * copied to a queue first and called back afterwards: a callback may start new
 * operations, on the same op too, and never runs inside another one. Nothing is
 * allocated after rf_loop_open(); a full submission queue is submitted, never
 * dropped. Times are nanoseconds of CLOCK_BOOTTIME.
 */
#ifndef RF_DAEMON_IO_LOOP_H
#define RF_DAEMON_IO_LOOP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>
#include <sys/uio.h>

#include "daemon/lib/sys/histogram.h"

struct rf_loop;
struct rf_op;

/* res: >= 0 result, or -errno. more: a multishot op that stays armed. */
typedef void (*rf_op_done_fn)(struct rf_op *op, int res, bool more);

#define RF_COMPLETION_MORE 2u

struct rf_op {
	rf_op_done_fn done;
	void *owner;
	uint32_t flags; /* the engine's, as is all below */
	struct rf_job {
		struct rf_op *next, *linked; /* then: to be done when this one went well */
		int kind, fd, res;
		struct iovec data;
		uint64_t offset;
	} job;
};

struct rf_timer {
	void (*fire)(struct rf_timer *timer, uint64_t now_ns);
	void *owner;
	uint64_t at_ns; /* 0 = not armed */
	/* So much longer it may wait for a round that comes anyway: waking is dear. */
	uint64_t slack_ns;
	struct rf_timer *next;
};

/*
 * entries: operations in flight the loop should take without submitting early.
 * Return 0, or -errno with a message in err. After success, err is empty or states why
 * io_uring is unavailable (uring_probe.h).
 */
int rf_loop_open(struct rf_loop **loop, unsigned entries, char *err, size_t err_bytes);
void rf_loop_close(struct rf_loop *loop);
const char *rf_loop_engine_name(const struct rf_loop *loop); /* io_uring, threads */

/* Runs until rf_loop_stop(). 0 or -errno. */
int rf_loop_run(struct rf_loop *loop);
void rf_loop_stop(struct rf_loop *loop);
/* After the last run: waits for this one and calls it back, and no other. False: not in time.
 */
bool rf_loop_wait_for_op(struct rf_loop *loop, struct rf_op *op, uint64_t deadline_ns);

uint64_t rf_loop_clock_ns(void);
/* Worst lateness of a timer since the loop was opened. */
uint32_t rf_loop_max_delay_us(struct rf_loop *loop);
const struct rf_histogram *rf_loop_delay_histogram(const struct rf_loop *loop);

/* Arm or move a timer; at_ns 0 disarms, a time in the past is as soon as possible:
 * after the completions that are there by then, never within the present round. */
void rf_loop_set_timer(struct rf_loop *loop, struct rf_timer *timer, uint64_t at_ns);
/* Called after each round, before the loop sleeps. One a loop. */
void rf_loop_set_after_round(struct rf_loop *loop, void (*call)(void *owner), void *owner);

/* Register memory for disk operations: once, before the first. 0 or -errno (-ENOMEM:
 * more than may be locked, see RLIMIT_MEMLOCK). */
int rf_loop_register_memory(struct rf_loop *loop, const struct iovec *memory, unsigned count);

/* The file stays open until the kernel has completed all that this loop submitted, also when
 * the process is gone before that. Once. 0 or -errno. */
int rf_loop_hold_file(struct rf_loop *loop, int fd);

/* Gives all I/O threads this SCHED_RR priority, and checks for new threads every second. */
void rf_uring_set_worker_priority(struct rf_loop *loop, int priority);

/* One part of a disk chain; buffer lies in registered memory number `memory`. */
struct rf_disk_part {
	struct rf_op *op;
	void *data;
	uint32_t bytes;
	uint64_t offset;
};
/*
 * Write durably (RWF_DSYNC), then read; either may be NULL. With both, the read is
 * submitted only when the whole write completed; otherwise it ends with -ECANCELED.
 */
void rf_loop_submit_chain(struct rf_loop *loop, int fd, unsigned memory,
			  const struct rf_disk_part *write, const struct rf_disk_part *read);

/* Once, when fd is readable (res: poll events) or broken; arm it again in the callback. */
void rf_loop_poll(struct rf_loop *loop, struct rf_op *op, int fd);
void rf_loop_write(struct rf_loop *loop, struct rf_op *op, int fd, const void *data,
		   size_t len);

/*
 * Receive datagrams for ever into a ring of buffers: multishot where the kernel has
 * it, otherwise one at a time. `data` is valid until the callback returns.
 */
int rf_loop_receive(struct rf_loop *loop, int fd,
		    void (*on_datagram)(void *owner, const uint8_t *data, size_t len),
		    void *owner);
/* Within `on_datagram`: who sent it, as the packet says. NULL: not known. */
const struct sockaddr *rf_loop_sender(const struct rf_loop *loop);

#endif
