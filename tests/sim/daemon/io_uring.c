/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Simulates the parts of io_uring that daemon/io/loop.c uses. The rings are plain memory on
 * which liburing's inline functions operate. The ring indices start just before they wrap.
 */
#include <errno.h>
#include <liburing.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "calls.h"

#define FIRST_INDEX (UINT32_MAX - 10000u)
/* More loop iterations than this without blocking count as a busy loop. */
#define TURNS_MAX 100000u

static void *alloc_array(size_t count, size_t bytes)
{
	void *p = calloc(count, bytes);

	if (!p)
		abort();
	return p;
}

CALL(int, io_uring_queue_init_params, unsigned entries, struct io_uring *u,
     struct io_uring_params *p)
{
	struct ring *r = &running->ring;

	memset(u, 0, sizeof(*u));
	*r = (struct ring){.user = u, .entries = entries, .cq_entries = p->cq_entries};
	r->sqes = alloc_array(entries, sizeof(*r->sqes));
	r->cqes = alloc_array(r->cq_entries, sizeof(*r->cqes));
	r->sq_head = r->sq_tail = r->cq_head = r->cq_tail = FIRST_INDEX;
	u->sq.khead = &r->sq_head;
	u->sq.ktail = &r->sq_tail;
	u->sq.kflags = &r->flags;
	u->sq.sqes = r->sqes;
	u->sq.sqe_head = u->sq.sqe_tail = FIRST_INDEX;
	u->sq.ring_entries = entries;
	u->sq.ring_mask = entries - 1;
	u->cq.khead = &r->cq_head;
	u->cq.ktail = &r->cq_tail;
	u->cq.cqes = r->cqes;
	u->cq.ring_entries = r->cq_entries;
	u->cq.ring_mask = r->cq_entries - 1;
	p->features = IORING_FEAT_EXT_ARG | IORING_FEAT_NODROP;
	u->features = p->features;
	return 0;
}

/* The simulated ring has no mappings that a child could inherit. */
CALL(int, io_uring_ring_dontfork, struct io_uring *u)
{
	(void)u;
	return 0;
}

CALL(void, io_uring_queue_exit, struct io_uring *u)
{
	(void)u;
	ring_free(running);
}

void ring_free(struct machine *m)
{
	free(m->ring.sqes);
	free(m->ring.cqes);
	memset(&m->ring, 0, sizeof(m->ring));
}

CALL(int, io_uring_register_buffers, struct io_uring *u, const struct iovec *memory,
     unsigned count)
{
	(void)u;
	(void)memory;
	(void)count;
	return 0;
}

CALL(int, io_uring_register_buf_ring, struct io_uring *u, struct io_uring_buf_reg *reg,
     unsigned flags)
{
	(void)u;
	(void)flags;
	running->ring.buffers = (struct io_uring_buf_ring *)(uintptr_t)reg->ring_addr;
	running->ring.buffer_count = (uint16_t)reg->ring_entries;
	return 0;
}

static void post_completion(struct machine *m, uint64_t data, int res, unsigned flags)
{
	struct ring *r = &m->ring;

	if (r->cq_tail - r->cq_head == r->cq_entries) {
		report_violation(test_env, "ring", "n%u does not take its completions",
				 m->host->id);
		return;
	}
	r->cqes[r->cq_tail++ & (r->cq_entries - 1)] =
		(struct io_uring_cqe){.user_data = data, .res = res, .flags = flags};
}

bool ring_ready(const struct machine *m)
{
	return m->ring.cq_tail != m->ring.cq_head;
}

void ring_poll(struct machine *m)
{
	struct ring *r = &m->ring;
	struct pollfd fds[ARMED];
	uint32_t left = 0;

	m->needs_poll = false;
	for (uint32_t i = 0; i < r->arms; i++)
		fds[i] = (struct pollfd){.fd = r->armed[i].fd, .events = POLLIN};
	if (!r->arms || poll(fds, r->arms, 0) <= 0)
		return;
	for (uint32_t i = 0; i < r->arms; i++) {
		if (fds[i].revents)
			post_completion(m, r->armed[i].data, fds[i].revents, 0);
		else
			r->armed[left++] = r->armed[i];
	}
	r->arms = left;
}

/* Submits a linked write and read as one disk operation of tests/sim/core. */
static void disk_chain(struct machine *m, const struct io_uring_sqe *write,
		       const struct io_uring_sqe *read)
{
	const struct descriptor *d = descriptor_of(write ? write->fd : read->fd);
	struct rf_effect e = {.kind = RF_DO_IO};
	struct ring *r = &m->ring;
	struct disk_wait *wait;

	/* The device was removed. */
	if (d->kind != KIND_DISK || d->lost != m->lost[d->index]) {
		if (write)
			post_completion(m, write->user_data, -EIO, 0);
		if (read)
			post_completion(m, read->user_data, write ? -ECANCELED : -EIO, 0);
		return;
	}
	while (r->disk[r->hint % DISK_OPS].used)
		r->hint++;
	e.io.op = r->hint++ % DISK_OPS;
	wait = &r->disk[e.io.op];
	*wait = (struct disk_wait){.used = true};
	e.io.disk = d->index;
	e.io.deadline_ns = NEVER; /* daemon/io/disk.c enforces its own timeout. */
	if (write) {
		wait->write = write->user_data;
		e.io.data = (const uint8_t *)(uintptr_t)write->addr;
		e.io.data_len = e.io.write_len = wait->write_len = write->len;
		e.io.write_offset = write->off;
	}
	if (read) {
		wait->read = read->user_data;
		wait->buffer = (void *)(uintptr_t)read->addr;
		e.io.read_len = wait->read_len = read->len;
		e.io.read_offset = read->off;
	}
	disk_submit(test_env, m->host, &e);
}

void ring_wrote(struct machine *m, uint32_t op)
{
	struct disk_wait *wait = &m->ring.disk[op];

	if (wait->write)
		post_completion(m, wait->write, (int)wait->write_len, 0);
	wait->write = 0;
}

void ring_disk(struct machine *m, const struct rf_event *e)
{
	struct disk_wait *wait = &m->ring.disk[e->io.op];
	bool wrote = e->io.wrote || !wait->write;

	if (!wait->used)
		abort();
	if (plant_drops_completions(m))
		return;
	if (wait->write)
		post_completion(m, wait->write, wrote ? (int)wait->write_len : e->io.status, 0);
	if (wait->read) {
		if (!e->io.status)
			memcpy(wait->buffer, e->io.data, wait->read_len);
		post_completion(m, wait->read,
				!e->io.status ? (int)wait->read_len
				: wrote       ? e->io.status
					      : -ECANCELED,
				0);
	}
	wait->used = false;
}

void ring_datagram(struct machine *m, const uint8_t *data, size_t len)
{
	struct ring *r = &m->ring;
	const struct io_uring_buf *buffer;
	uint64_t receiver = r->receiver;
	struct io_uring_recvmsg_out *out;

	if (!receiver)
		return;
	/* No buffer is free, so the receive ends until the daemon arms it again. */
	if (r->buffer == r->buffers->tail) {
		r->receiver = 0;
		post_completion(m, receiver, -ENOBUFS, 0);
		return;
	}
	buffer = &r->buffers->bufs[r->buffer++ % r->buffer_count];
	/* The sender's address follows this header and is not filled in. */
	out = (void *)(uintptr_t)buffer->addr;
	if (len > buffer->len - sizeof(*out) - r->name_bytes)
		len = buffer->len - sizeof(*out) - r->name_bytes;
	*out = (struct io_uring_recvmsg_out){.payloadlen = (uint32_t)len};
	memcpy((uint8_t *)(out + 1) + r->name_bytes, data, len);
	post_completion(m, receiver, (int)(sizeof(*out) + r->name_bytes + len),
			IORING_CQE_F_MORE | IORING_CQE_F_BUFFER |
				(unsigned)buffer->bid << IORING_CQE_BUFFER_SHIFT);
}

static int write_log(struct machine *m, const struct io_uring_sqe *s)
{
	const char *text = (const char *)(uintptr_t)s->addr;
	ssize_t n = write(s->fd, text, s->len);

	for (uint32_t i = 0; i < s->len; i++)
		m->log_lines += text[i] == '\n';
	return n < 0 ? -errno : (int)n;
}

static void arm_poll(struct machine *m, const struct io_uring_sqe *s)
{
	struct ring *r = &m->ring;

	if (r->arms == ARMED)
		abort();
	r->armed[r->arms].fd = s->fd;
	r->armed[r->arms++].data = s->user_data;
	m->needs_poll = true;
}

static void submit_one(struct machine *m, const struct io_uring_sqe *s)
{
	switch (s->opcode) {
	case IORING_OP_READ_FIXED:
		disk_chain(m, NULL, s);
		break;
	case IORING_OP_WRITE_FIXED:
		disk_chain(m, s, NULL);
		break;
	case IORING_OP_POLL_ADD:
		arm_poll(m, s);
		break;
	case IORING_OP_WRITE:
		post_completion(m, s->user_data, write_log(m, s), 0);
		break;
	case IORING_OP_RECVMSG:
		m->ring.receiver = s->user_data;
		m->ring.name_bytes = ((const struct msghdr *)(uintptr_t)s->addr)->msg_namelen;
		break;
	default:
		fprintf(stderr, "rf-sim-daemon: io_uring operation %u is not simulated\n",
			s->opcode);
		exit(2);
	}
}

static int submit_queued_sqes(struct machine *m)
{
	struct ring *r = &m->ring;
	unsigned mask = r->entries - 1, first = r->sq_head;

	while (r->sq_head != r->user->sq.sqe_tail) {
		const struct io_uring_sqe *s = &r->sqes[r->sq_head++ & mask];

		process_kill_point(m);
		if (s->flags & IOSQE_IO_LINK && r->sq_head != r->user->sq.sqe_tail)
			disk_chain(m, s, &r->sqes[r->sq_head++ & mask]);
		else
			submit_one(m, s);
	}
	return (int)(r->sq_head - first);
}

CALL(int, io_uring_submit, struct io_uring *u)
{
	(void)u;
	return submit_queued_sqes(running);
}

/*
 * Submits the queued requests and blocks the daemon. A loop that never blocks would stop
 * virtual time.
 */
CALL(int, io_uring_submit_and_wait_timeout, struct io_uring *u, struct io_uring_cqe **cqe,
     unsigned count, struct __kernel_timespec *t, sigset_t *mask)
{
	struct machine *m = running;
	uint64_t until = NEVER;
	int n = submit_queued_sqes(m);

	(void)u;
	(void)cqe;
	(void)count;
	(void)mask;
	if (t)
		until = host_clock(test_env, m->host) + (uint64_t)t->tv_sec * SECOND_NS +
			(uint64_t)t->tv_nsec;
	if (m->needs_poll)
		ring_poll(m);
	if (++m->ring.idle_turns > TURNS_MAX)
		process_exit(m, "its loop turns without waiting");
	while (!ring_ready(m) && host_clock(test_env, m->host) < until) {
		m->ring.idle_turns = 0;
		process_wait(m, until);
		if (m->needs_poll)
			ring_poll(m);
	}
	return ring_ready(m) ? n : -ETIME;
}
