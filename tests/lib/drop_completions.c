/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests preload this library to hide I/O completions from the daemon. While the file named by
 * RF_SWALLOW exists, operations on registered buffers, which are the quorum disk operations,
 * are executed but never reported as complete. If the file has the suffix ".writes", only the
 * completions of writes are hidden.
 *
 * The library redirects such an operation to a handler that does nothing. It does so at
 * submission, because the kernel can add a completion to the ring at any time.
 */
#include <dlfcn.h>
#include <liburing.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "daemon/io/loop.h"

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

static void redirect_disk_sqes(struct io_uring *ring)
{
	const struct io_uring_sq *sq = &ring->sq;
	const bool hides_reads = trigger_file_exists("");
	const bool hides_writes = hides_reads || trigger_file_exists(".writes");

	for (unsigned i = sq->sqe_head; i != sq->sqe_tail; i++) {
		struct io_uring_sqe *sqe = &sq->sqes[i & sq->ring_mask];

		if ((sqe->opcode == IORING_OP_READ_FIXED && hides_reads) ||
		    (sqe->opcode == IORING_OP_WRITE_FIXED && hides_writes))
			io_uring_sqe_set_data(sqe, &discarded_op);
	}
}

__attribute__((visibility("default"))) int io_uring_submit_and_wait_timeout(
	struct io_uring *ring, struct io_uring_cqe **cqe, unsigned n,
	struct __kernel_timespec *limit, sigset_t *mask)
{
	static int (*next)(struct io_uring *, struct io_uring_cqe **, unsigned,
			   struct __kernel_timespec *, sigset_t *);

	if (!next)
		next = (typeof(next))dlsym(RTLD_NEXT, "io_uring_submit_and_wait_timeout");
	redirect_disk_sqes(ring);
	return next(ring, cqe, n, limit, mask);
}
