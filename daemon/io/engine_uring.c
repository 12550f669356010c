/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The io_uring engine of the event loop. No other file of the loop uses liburing. */
#include <errno.h>
#include <liburing.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>

#include "loop_engine.h"

/* io_uring requires the number of receive buffers to be a power of two. */
#define RECEIVE_BUFFERS 64u
#define BUFFER_GROUP 1

static_assert(RF_COMPLETION_MORE == IORING_CQE_F_MORE,
	      "RF_COMPLETION_MORE must equal IORING_CQE_F_MORE, because the event loop uses "
	      "the flags of io_uring completions without converting them");

struct uring {
	struct io_uring ring;
	bool multishot;
	struct io_uring_buf_ring *buffers;
	uint8_t *buffer_memory;
};

static struct io_uring *get_ring(const struct rf_loop *l)
{
	return &((struct uring *)l->state)->ring;
}

static void recycle_buffer(struct uring *u, uint32_t id)
{
	io_uring_buf_ring_add(u->buffers,
			      u->buffer_memory + (size_t)id * RF_RECEIVE_BUFFER_BYTES,
			      RF_RECEIVE_BUFFER_BYTES, (unsigned short)id,
			      io_uring_buf_ring_mask(RECEIVE_BUFFERS), 0);
	io_uring_buf_ring_advance(u->buffers, 1);
}

/*
 * Registers a ring of provided buffers for receiving datagrams. Buffer rings need Linux 5.19,
 * and multishot receive needs Linux 6.0.
 */
static void setup_buffer_ring(struct uring *u)
{
	size_t bytes = RECEIVE_BUFFERS * sizeof(struct io_uring_buf);
	struct io_uring_buf_reg reg = {.ring_entries = RECEIVE_BUFFERS, .bgid = BUFFER_GROUP};
	void *ring = aligned_alloc(4096, (bytes + 4095) & ~(size_t)4095);

	if (!ring)
		return;
	memset(ring, 0, (bytes + 4095) & ~(size_t)4095);
	reg.ring_addr = (uint64_t)(uintptr_t)ring;
	if (io_uring_register_buf_ring(&u->ring, &reg, 0) != 0) {
		free(ring);
		return;
	}
	u->buffers = ring;
	io_uring_buf_ring_init(u->buffers);
	for (uint32_t i = 0; i < RECEIVE_BUFFERS; i++)
		recycle_buffer(u, i);
	u->multishot = true;
}

static void uring_close(struct rf_loop *l)
{
	struct uring *u = l->state;

	io_uring_queue_exit(&u->ring);
	free(u->buffers);
	free(u->buffer_memory);
	free(u);
}

/*
 * Creates the ring and returns 0 or -errno. It needs Linux 5.11, because
 * io_uring_submit_and_wait_timeout(3) relies on IORING_FEAT_EXT_ARG.
 */
static int uring_open(struct rf_loop *l, unsigned entries)
{
	struct io_uring_params p = {.flags = IORING_SETUP_CQSIZE | IORING_SETUP_CLAMP,
				    .cq_entries = 4 * entries};
	struct uring *u = calloc(1, sizeof(*u));
	int rc = u ? io_uring_queue_init_params(entries, &u->ring, &p) : -ENOMEM;

	if (rc < 0) {
		free(u);
		return rc;
	}
	l->state = u;
	l->queue_max = 2 * p.cq_entries;
	l->queue = calloc(l->queue_max, sizeof(*l->queue));
	u->buffer_memory = calloc(RECEIVE_BUFFERS, RF_RECEIVE_BUFFER_BYTES);
	if (!(p.features & IORING_FEAT_EXT_ARG) || !(p.features & IORING_FEAT_NODROP))
		rc = -ENOSYS;
	else if (!l->queue || !u->buffer_memory)
		rc = -ENOMEM;
	else
		/*
		 * A child that inherited the mappings would keep the ring alive after this
		 * process has exited, together with every socket on which a request is pending.
		 * A helper process would then never see its socket close. See
		 * io_uring_ring_dontfork() in liburing's src/setup.c.
		 */
		rc = io_uring_ring_dontfork(&u->ring);
	if (rc < 0) {
		free(l->queue);
		uring_close(l);
		return rc;
	}
	setup_buffer_ring(u);
	return 0;
}

static int uring_register_memory(struct rf_loop *l, const struct iovec *memory, unsigned count)
{
	return io_uring_register_buffers(get_ring(l), memory, count);
}

/*
 * Registers files with io_uring, so that they stay open until all of the ring's I/O has
 * completed, even if the process exits. Another process can use this to wait for the I/O.
 * Waiting for the exit is not enough, because direct I/O can still be in flight then. See
 * io_ring_exit_work() and io_ring_ctx_free() in the kernel's io_uring/io_uring.c.
 */
static int uring_hold_files(struct rf_loop *l, const int *fd, unsigned count)
{
	return io_uring_register_files(get_ring(l), fd, count);
}

/* Copies the completions from the ring to the loop's queue without invoking their callbacks. */
static void reap_completions(struct rf_loop *l)
{
	struct io_uring_cqe *cqe;
	unsigned head, n = 0;

	io_uring_for_each_cqe(get_ring(l), head, cqe)
	{
		if (!rf_loop_queue_completion(l, io_uring_cqe_get_data(cqe), cqe->res,
					      cqe->flags))
			break;
		n++;
	}
	io_uring_cq_advance(get_ring(l), n);
}

/*
 * Makes space for `count` entries in the submission queue, so that linked entries are submitted
 * together. The submission is retried if the kernel lacks memory or its completion queue is
 * full.
 */
static void reserve_sqes(struct rf_loop *l, unsigned count)
{
	while (io_uring_sq_space_left(get_ring(l)) < count)
		if (io_uring_submit(get_ring(l)) < 0)
			reap_completions(l);
}

static struct io_uring_sqe *get_sqe(struct rf_loop *l, struct rf_op *op)
{
	struct io_uring_sqe *sqe;

	reserve_sqes(l, 1);
	sqe = io_uring_get_sqe(get_ring(l));
	io_uring_sqe_set_data(sqe, op);
	return sqe;
}

/*
 * Sets the user data of an entry. Call this after io_uring_prep_*(), which clears the user data
 * in newer liburing versions.
 */
static void set_sqe_op(struct io_uring_sqe *sqe, struct rf_op *op)
{
	io_uring_sqe_set_data(sqe, op);
}

static void uring_chain(struct rf_loop *l, int fd, unsigned memory,
			const struct rf_disk_part *write, const struct rf_disk_part *read)
{
	struct io_uring_sqe *sqe;

	reserve_sqes(l, 2);
	if (write) {
		sqe = get_sqe(l, write->op);
		io_uring_prep_write_fixed(sqe, fd, write->data, write->bytes, write->offset,
					  (int)memory);
		/* The write must be on stable storage when it completes (rule DURABLE). */
		sqe->rw_flags = RWF_DSYNC;
		set_sqe_op(sqe, write->op);
		/*
		 * The read may start only after the write has completed (rule WRITE_THEN_READ).
		 */
		if (read)
			io_uring_sqe_set_flags(sqe, IOSQE_IO_LINK);
	}
	if (read) {
		sqe = get_sqe(l, read->op);
		io_uring_prep_read_fixed(sqe, fd, read->data, read->bytes, read->offset,
					 (int)memory);
		set_sqe_op(sqe, read->op);
	}
}

static void uring_poll(struct rf_loop *l, struct rf_op *op, int fd)
{
	struct io_uring_sqe *sqe = get_sqe(l, op);

	/*
	 * Use a one-shot poll, because a multishot poll would not report data that the callback
	 * left unread.
	 */
	io_uring_prep_poll_add(sqe, fd, POLLIN);
	set_sqe_op(sqe, op);
}

static void uring_write(struct rf_loop *l, struct rf_op *op, int fd, const void *data,
			size_t len)
{
	struct io_uring_sqe *sqe = get_sqe(l, op);

	io_uring_prep_write(sqe, fd, data, (unsigned)len, (uint64_t)-1);
	set_sqe_op(sqe, op);
}

static void on_uring_receive(struct rf_op *op, int res, bool more);

static void uring_receive(struct rf_receiver *r)
{
	struct io_uring_sqe *sqe;

	r->op = (struct rf_op){.done = on_uring_receive, .owner = r};
	sqe = get_sqe(r->loop, &r->op);
	if (((struct uring *)r->loop->state)->multishot) {
		/*
		 * In multishot mode, the kernel stores the sender's address in the buffer,
		 * between a header and the datagram.
		 */
		r->msg = (struct msghdr){.msg_namelen = sizeof(r->from)};
		io_uring_prep_recvmsg_multishot(sqe, r->fd, &r->msg, 0);
		sqe->buf_group = BUFFER_GROUP;
		io_uring_sqe_set_flags(sqe, IOSQE_BUFFER_SELECT);
	} else {
		r->iov = (struct iovec){r->buffer, sizeof(r->buffer)};
		r->msg = (struct msghdr){.msg_name = &r->from,
					 .msg_namelen = sizeof(r->from),
					 .msg_iov = &r->iov,
					 .msg_iovlen = 1};
		io_uring_prep_recvmsg(sqe, r->fd, &r->msg, 0);
	}
	set_sqe_op(sqe, &r->op);
}

static void deliver_multishot_datagram(struct rf_receiver *r, void *buffer, int len)
{
	struct io_uring_recvmsg_out *o = io_uring_recvmsg_validate(buffer, len, &r->msg);

	if (o)
		rf_loop_deliver_datagram(r, o->namelen ? io_uring_recvmsg_name(o) : NULL,
					 io_uring_recvmsg_payload(o, &r->msg),
					 io_uring_recvmsg_payload_length(o, len, &r->msg));
}

static void on_uring_receive(struct rf_op *op, int res, bool more)
{
	struct rf_receiver *r = op->owner;
	struct uring *u = r->loop->state;

	if (op->flags & IORING_CQE_F_BUFFER) {
		uint32_t buffer = op->flags >> IORING_CQE_BUFFER_SHIFT;

		if (res >= 0)
			deliver_multishot_datagram(
				r, u->buffer_memory + (size_t)buffer * RF_RECEIVE_BUFFER_BYTES,
				res);
		recycle_buffer(u, buffer);
	} else if (res >= 0) {
		rf_loop_deliver_datagram(
			r, r->msg.msg_namelen ? (struct sockaddr *)&r->from : NULL, r->buffer,
			(size_t)res);
	}
	if (more)
		return;
	if (res == -EINVAL && u->multishot)
		u->multishot =
			false; /* Linux 5.19 has buffer rings but no multishot receive. */
	if (res >= 0 || res == -ENOBUFS || res == -EINVAL || res == -EINTR)
		uring_receive(r);
	else
		rf_loop_retry_receive(r);
}

static int uring_wait(struct rf_loop *l, const struct timespec *limit)
{
	struct __kernel_timespec ts = {.tv_sec = limit ? limit->tv_sec : 0,
				       .tv_nsec = limit ? limit->tv_nsec : 0};
	struct io_uring_cqe *cqe;
	int rc = io_uring_submit_and_wait_timeout(get_ring(l), &cqe, 1, limit ? &ts : NULL,
						  NULL);

	/*
	 * Sleep briefly if the kernel lacks memory or is busy. A busy loop at real-time
	 * priority could starve the tasks that free memory.
	 */
	if ((rc == -EAGAIN || rc == -EBUSY) && !io_uring_cq_ready(get_ring(l)))
		nanosleep(&(struct timespec){.tv_nsec = 1000000}, NULL);
	if (rc < 0 && rc != -ETIME && rc != -EINTR && rc != -EAGAIN && rc != -EBUSY)
		return rc;
	reap_completions(l);
	return 0;
}

const struct rf_loop_engine rf_engine_uring = {
	.name = "io_uring",
	.open = uring_open,
	.close = uring_close,
	.register_memory = uring_register_memory,
	.hold_files = uring_hold_files,
	.submit_chain = uring_chain,
	.poll = uring_poll,
	.write = uring_write,
	.receive = uring_receive,
	.wait = uring_wait,
};
