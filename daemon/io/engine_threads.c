/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The loop without io_uring, see loop_engine.h: readiness by epoll, and threads for what may
 * block. They take work of any device, but only so much of one: a disk that hangs holds up no
 * other. Started when they are needed, and kept.
 *
 * (The kernel's asynchronous I/O would do without them. But io_submit(2) blocks for as long as
 * a device's queue is full: on a path that hangs, for ever.)
 */
#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <unistd.h>

#include "loop_engine.h"
#include "ringfence/limits.h"

#define OF_ONE_FILE 8u
/* Every disk, beside it the descriptor that it had before it was opened anew; the log. */
#define THREADS_MAX ((2 * RF_AREAS_MAX * RF_DISKS_MAX + 1) * OF_ONE_FILE)
/* Locked with all the rest. Less than the least is refused, which is 128 KiB on arm64. */
#define STACK_BYTES ((size_t)MAX(65536, PTHREAD_STACK_MIN))
#define EVENTS 32
#define AT_ONCE 64 /* datagrams of one socket before anything else has its turn */

enum kind { READ, WRITE, LOG };

struct list {
	struct rf_op *first, **last;
};

struct threads {
	int epoll, event;
	struct list ready;    /* of the loop's own thread */
	pthread_mutex_t lock; /* for all below */
	pthread_cond_t work;
	struct list asked, ended;
	unsigned count;
	unsigned needed; /* one for each operation that runs or may begin */
	bool stop;
	struct {
		pthread_t id;
		int fd; /* it works on; -1: on none */
	} thread[THREADS_MAX];
};

/* ---- lists ---- */

static void list_init(struct list *l)
{
	*l = (struct list){.last = &l->first};
}

static void append(struct list *l, struct rf_op *op)
{
	op->job.next = NULL;
	*l->last = op;
	l->last = &op->job.next;
}

static struct rf_op *take(struct list *l, struct rf_op **at)
{
	struct rf_op *op = *at;

	if (l->last == &op->job.next)
		l->last = at;
	*at = op->job.next;
	return op;
}

/* ---- the threads ---- */

static int result(ssize_t n)
{
	return n < 0 ? -errno : (int)n;
}

static int do_it(const struct rf_job *j)
{
	switch ((enum kind)j->kind) {
	case READ:
		return result(preadv2(j->fd, &j->data, 1, (off_t)j->offset, 0));
	case WRITE:
		return result(pwritev2(j->fd, &j->data, 1, (off_t)j->offset, RWF_DSYNC));
	case LOG:
	default:
		return result(write(j->fd, j->data.iov_base, j->data.iov_len));
	}
}

static unsigned busy_with(const struct threads *t, int fd)
{
	unsigned n = 0;

	for (unsigned i = 0; i < t->count; i++)
		n += t->thread[i].fd == fd;
	return n;
}

/* Whether it has work for all the threads that one file gets. */
static bool saturated(const struct threads *t, int fd)
{
	unsigned n = busy_with(t, fd);

	for (const struct rf_op *op = t->asked.first; op && n < OF_ONE_FILE; op = op->job.next)
		n += op->job.fd == fd;
	return n >= OF_ONE_FILE;
}

/* The oldest that may begin. NULL: none. */
static struct rf_op *next_work(struct threads *t)
{
	for (struct rf_op **at = &t->asked.first; *at; at = &(*at)->job.next)
		if (busy_with(t, (*at)->job.fd) < OF_ONE_FILE)
			return take(&t->asked, at);
	return NULL;
}

static void end(struct threads *t, struct rf_op *op, int res)
{
	static const uint64_t one = 1;

	op->job.res = res;
	append(&t->ended, op);
	(void)!write(t->event, &one, sizeof(one)); /* full: it is readable */
}

/* Rule WRITE_THEN_READ: the read behind a write, when that was whole. */
static struct rf_op *done(struct threads *t, struct rf_op *op, int res)
{
	struct rf_op *then = op->job.then;
	bool whole = res == (int)op->job.data.iov_len;

	end(t, op, res); /* it may be used again from here on */
	if (then && !whole)
		end(t, then, -ECANCELED);
	return whole ? then : NULL;
}

static void *work(void *arg)
{
	struct threads *t = arg;
	struct rf_op *op = NULL;
	unsigned me;

	pthread_mutex_lock(&t->lock);
	for (me = 0; !pthread_equal(t->thread[me].id, pthread_self());)
		me++;
	while (!t->stop) {
		int res, fd;

		op = op ? op : next_work(t);
		if (!op) {
			pthread_cond_wait(&t->work, &t->lock);
			continue;
		}
		t->thread[me].fd = fd = op->job.fd;
		pthread_mutex_unlock(&t->lock);
		res = do_it(&op->job);
		pthread_mutex_lock(&t->lock);
		t->thread[me].fd = -1;
		op = done(t, op, res);
		if (!op && !saturated(t, fd))
			t->needed--;
	}
	pthread_mutex_unlock(&t->lock);
	return NULL;
}

/* They hear no signal, and have the priority of who starts them (main.c). */
static int start_thread(struct threads *t)
{
	struct sched_param priority;
	int policy = sched_getscheduler(0), rc;
	pthread_attr_t small;
	sigset_t all, before;
	pthread_t id;

	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	pthread_attr_init(&small);
	pthread_attr_setstacksize(&small, STACK_BYTES);
	rc = pthread_create(&id, &small, work, t);
	pthread_attr_destroy(&small);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	if (rc)
		return -rc;
	t->thread[t->count].id = id;
	t->thread[t->count++].fd = -1;
	if (policy > 0 && sched_getparam(0, &priority) == 0)
		pthread_setschedparam(id, policy & ~SCHED_RESET_ON_FORK, &priority);
	return 0;
}

/* One that cannot be started is done without: others are there, since the loop was opened. */
static void ask(struct threads *t, struct rf_op *op)
{
	pthread_mutex_lock(&t->lock);
	if (!saturated(t, op->job.fd))
		t->needed++;
	append(&t->asked, op);
	if (t->count < t->needed && t->count < THREADS_MAX)
		start_thread(t);
	pthread_cond_signal(&t->work);
	pthread_mutex_unlock(&t->lock);
}

/* ---- opening ---- */

static bool stop_threads(struct threads *t)
{
	bool hang = false;
	unsigned count;

	pthread_mutex_lock(&t->lock);
	t->stop = true;
	count = t->count;
	for (unsigned i = 0; i < count; i++)
		hang |= t->thread[i].fd >= 0;
	pthread_cond_broadcast(&t->work);
	pthread_mutex_unlock(&t->lock);
	for (unsigned i = 0; i < count && !hang; i++)
		pthread_join(t->thread[i].id, NULL);
	return !hang;
}

/* What a disk does not let go of keeps its thread, and what that needs, until the process
 * ends. */
static void threads_close(struct rf_loop *l)
{
	struct threads *t = l->state;

	if (!stop_threads(t))
		return;
	close(t->event);
	close(t->epoll);
	free(t);
}

static int threads_open(struct rf_loop *l, unsigned entries)
{
	struct threads *t = calloc(1, sizeof(*t));
	struct epoll_event ended = {.events = EPOLLIN};
	int rc;

	l->queue_max = 8 * entries;
	l->queue = calloc(l->queue_max, sizeof(*l->queue));
	if (!t || !l->queue) {
		free(l->queue);
		free(t);
		return -ENOMEM;
	}
	l->state = t;
	list_init(&t->ready);
	list_init(&t->asked);
	list_init(&t->ended);
	pthread_mutex_init(&t->lock, NULL);
	pthread_cond_init(&t->work, NULL);
	t->epoll = epoll_create1(EPOLL_CLOEXEC);
	t->event = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	rc = epoll_ctl(t->epoll, EPOLL_CTL_ADD, t->event, &ended) != 0 ? -errno : 0;
	pthread_mutex_lock(&t->lock);
	rc = rc ? rc : start_thread(t);
	pthread_mutex_unlock(&t->lock);
	if (rc) {
		threads_close(l);
		free(l->queue);
	}
	return rc;
}

/* ---- starting operations ---- */

static struct rf_op *part(int fd, const struct rf_disk_part *p, enum kind kind)
{
	p->op->job = (struct rf_job){
		.kind = (int)kind, .fd = fd, .data = {p->data, p->bytes}, .offset = p->offset};
	return p->op;
}

static void threads_chain(struct rf_loop *l, int fd, unsigned memory,
			  const struct rf_disk_part *write, const struct rf_disk_part *read)
{
	struct rf_op *second = read ? part(fd, read, READ) : NULL;
	struct rf_op *first = write ? part(fd, write, WRITE) : second;

	(void)memory;
	if (write)
		first->job.then = second;
	ask(l->state, first);
}

static void end_now(struct rf_loop *l, struct rf_op *op, int res)
{
	op->job.res = res;
	append(&((struct threads *)l->state)->ready, op);
}

/* Once: a descriptor stays known to epoll, and is armed again. */
static void threads_poll(struct rf_loop *l, struct rf_op *op, int fd)
{
	struct epoll_event e = {.events = EPOLLIN | EPOLLONESHOT, .data.ptr = op};
	int epoll = ((struct threads *)l->state)->epoll;

	if (epoll_ctl(epoll, EPOLL_CTL_MOD, fd, &e) == 0 ||
	    (errno == ENOENT && epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &e) == 0))
		return;
	end_now(l, op, errno == EPERM ? POLLIN : -errno); /* a regular file is always ready */
}

static void threads_write(struct rf_loop *l, struct rf_op *op, int fd, const void *data,
			  size_t len)
{
	op->job = (struct rf_job){.kind = LOG, .fd = fd, .data = {(void *)data, len}};
	ask(l->state, op);
}

/* ---- receiving datagrams ---- */

static void threads_receive(struct rf_receiver *r);

static void readable(struct rf_op *op, int res, bool more)
{
	struct rf_receiver *r = op->owner;

	(void)more;
	for (int i = 0; i < AT_ONCE && res >= 0; i++) {
		socklen_t len = sizeof(r->from);
		ssize_t n = recvfrom(r->fd, r->single, sizeof(r->single), MSG_DONTWAIT,
				     (struct sockaddr *)&r->from, &len);

		if (n < 0 && errno != EAGAIN && errno != EINTR)
			res = -errno;
		if (n < 0)
			break;
		rf_loop_give(r, len ? (struct sockaddr *)&r->from : NULL, r->single, (size_t)n);
	}
	if (res < 0)
		rf_loop_receive_later(r);
	else
		threads_receive(r);
}

static void threads_receive(struct rf_receiver *r)
{
	r->op = (struct rf_op){.done = readable, .owner = r};
	threads_poll(r->loop, &r->op, r->fd);
}

/* ---- waiting ---- */

/* False: the queue is full, and the rest has its turn after it. */
static bool hand_on(struct rf_loop *l, struct list *from)
{
	while (from->first) {
		if (!rf_loop_ended(l, from->first, from->first->job.res, 0))
			return false;
		take(from, &from->first);
	}
	return true;
}

static int threads_wait(struct rf_loop *l, const struct timespec *limit)
{
	static const struct timespec now;
	struct threads *t = l->state;
	struct pollfd any = {.fd = t->epoll, .events = POLLIN};
	struct epoll_event event[EVENTS];
	uint64_t count;
	bool all;
	int n;

	if (ppoll(&any, 1, t->ready.first ? &now : limit, NULL) < 0 && errno != EINTR)
		return -errno;
	n = epoll_wait(t->epoll, event, EVENTS, 0);
	for (int i = 0; i < n; i++)
		if (event[i].data.ptr)
			rf_loop_ended(l, event[i].data.ptr, (int)event[i].events, 0);
	all = hand_on(l, &t->ready);
	pthread_mutex_lock(&t->lock);
	if (all && hand_on(l, &t->ended))
		(void)!read(t->event, &count, sizeof(count));
	pthread_mutex_unlock(&t->lock);
	return n < 0 && errno != EINTR ? -errno : 0;
}

const struct rf_loop_engine rf_engine_threads = {
	.name = "threads",
	.open = threads_open,
	.close = threads_close,
	.chain = threads_chain,
	.poll = threads_poll,
	.write = threads_write,
	.receive = threads_receive,
	.wait = threads_wait,
};
