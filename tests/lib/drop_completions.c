/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests preload this library to hide I/O completions from the daemon. While the file named by
 * RF_SWALLOW exists, operations on registered buffers, which are the quorum disk operations,
 * are executed but never reported as complete. If the file has the suffix ".writes", only the
 * completions of writes are hidden.
 *
 * The library tags these operations at submission, and redirects a hidden completion to a
 * handler that does nothing.
 */
#include <dlfcn.h>
#include <liburing.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "daemon/io/loop.h"

/* READS and WRITES are tag bits that no user-space address contains. */
#define READS (1ull << 63)
#define WRITES (1ull << 62)

static void ignore_completion(struct rf_op *op, int res, bool more)
{
	(void)op;
	(void)res;
	(void)more;
}

static struct rf_op discarded_op = {.done = ignore_completion};

static bool trigger_file_exists(const char *suffix)
{
	const char *file = getenv("RF_SWALLOW");
	char path[512];

	snprintf(path, sizeof(path), "%s%s", file ? file : "", suffix);
	return file && access(path, F_OK) == 0;
}

static void mark_disk_sqes(struct io_uring *ring)
{
	const struct io_uring_sq *sq = &ring->sq;

	for (unsigned i = sq->sqe_head; i != sq->sqe_tail; i++) {
		struct io_uring_sqe *sqe = &sq->sqes[i & sq->ring_mask];

		if (sqe->opcode == IORING_OP_READ_FIXED)
			sqe->user_data |= READS;
		if (sqe->opcode == IORING_OP_WRITE_FIXED)
			sqe->user_data |= WRITES;
	}
}

static void filter_completions(struct io_uring *ring)
{
	unsigned long long swallow = trigger_file_exists("")          ? READS | WRITES
				     : trigger_file_exists(".writes") ? WRITES
								      : 0;
	struct io_uring_cqe *cqe;
	unsigned head;

	io_uring_for_each_cqe(ring, head, cqe)
	{
		if (cqe->user_data & swallow)
			cqe->user_data = (unsigned long)&discarded_op;
		cqe->user_data &= ~(READS | WRITES);
	}
}

__attribute__((visibility("default"))) int io_uring_submit_and_wait_timeout(
	struct io_uring *ring, struct io_uring_cqe **cqe, unsigned n,
	struct __kernel_timespec *limit, sigset_t *mask)
{
	static int (*next)(struct io_uring *, struct io_uring_cqe **, unsigned,
			   struct __kernel_timespec *, sigset_t *);
	int rc;

	if (!next)
		next = (__typeof__(next))dlsym(RTLD_NEXT, "io_uring_submit_and_wait_timeout");
	mark_disk_sqes(ring);
	rc = next(ring, cqe, n, limit, mask);
	filter_completions(ring);
	return rc;
}
