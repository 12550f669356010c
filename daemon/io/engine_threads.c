/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The event loop engine for hosts without io_uring. It uses epoll for readiness, and threads
 * for I/O that can block. Threads are started on demand and kept. The number of threads per
 * device is limited, so a hung disk does not delay the other disks.
 *
 * Linux AIO would need no threads, but io_submit(2) blocks while the device's queue is full,
 * which is indefinitely on a hung path.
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

#define THREADS_PER_FILE 8u
/*
 * Maximum number of I/O threads. It allows THREADS_PER_FILE threads for the log and for each
 * descriptor of a quorum disk. A disk that was reopened can have two descriptors.
 */
#define THREADS_MAX ((2 * RF_AREAS_MAX * RF_DISKS_MAX + 1) * THREADS_PER_FILE)
/*
 * Thread stacks are small because they are locked in memory. They cannot be below
 * PTHREAD_STACK_MIN, which is 128 KiB on arm64.
 */
#define STACK_BYTES ((size_t)MAX(65536, PTHREAD_STACK_MIN))
#define EPOLL_EVENTS_MAX 32
/* Maximum number of datagrams read from one socket before other work runs. */
#define RECEIVE_BATCH 64

enum job_kind { JOB_READ, JOB_WRITE, JOB_LOG };

struct op_list {
	struct rf_op *first, **last;
};

struct thread_pool {
	int epoll, event;
	/* Operations that completed immediately. Only the loop's thread uses this list. */
	struct op_list ready;
	pthread_mutex_t lock; /* Protects all fields below. */
	pthread_cond_t work_available;
	struct op_list pending, completed;
	unsigned count;
	/*
	 * Number of worker threads that are needed for the running and the runnable operations.
	 */
	unsigned needed;
	bool stop;
	struct {
		pthread_t id;
		/*
		 * The file descriptor on which this worker thread is performing blocking I/O,
		 * or -1 if the thread is idle.
		 */
		int fd;
	} thread[THREADS_MAX];
};

static void list_init(struct op_list *l)
{
	*l = (struct op_list){.last = &l->first};
}

static void list_append(struct op_list *l, struct rf_op *op)
{
	op->job.next = NULL;
	*l->last = op;
	l->last = &op->job.next;
}

static struct rf_op *list_remove(struct op_list *l, struct rf_op **at)
{
	struct rf_op *op = *at;

	if (l->last == &op->job.next)
		l->last = at;
	*at = op->job.next;
	return op;
}

static int result_or_errno(ssize_t n)
{
	return n < 0 ? -errno : (int)n;
}

static int run_job(const struct rf_job *j)
{
	switch ((enum job_kind)j->kind) {
	case JOB_READ:
		return result_or_errno(preadv2(j->fd, &j->data, 1, (off_t)j->offset, 0));
	case JOB_WRITE:
		return result_or_errno(
			pwritev2(j->fd, &j->data, 1, (off_t)j->offset, RWF_DSYNC));
	case JOB_LOG:
	default:
		return result_or_errno(write(j->fd, j->data.iov_base, j->data.iov_len));
	}
}

static unsigned count_threads_on_fd(const struct thread_pool *t, int fd)
{
	unsigned n = 0;

	for (unsigned i = 0; i < t->count; i++)
		n += t->thread[i].fd == fd;
	return n;
}

/*
 * Returns true if at least THREADS_PER_FILE I/O operations on the file descriptor `fd` are
 * running in worker threads or are waiting for a thread.
 */
static bool is_fd_saturated(const struct thread_pool *t, int fd)
{
	unsigned n = count_threads_on_fd(t, fd);

	for (const struct rf_op *op = t->pending.first; op && n < THREADS_PER_FILE;
	     op = op->job.next)
		n += op->job.fd == fd;
	return n >= THREADS_PER_FILE;
}

/*
 * Removes and returns the oldest queued I/O operation that may start, or returns NULL. An
 * operation may start if fewer than THREADS_PER_FILE worker threads are busy with its file
 * descriptor.
 */
static struct rf_op *dequeue_job(struct thread_pool *t)
{
	for (struct rf_op **at = &t->pending.first; *at; at = &(*at)->job.next)
		if (count_threads_on_fd(t, (*at)->job.fd) < THREADS_PER_FILE)
			return list_remove(&t->pending, at);
	return NULL;
}

static void post_completion(struct thread_pool *t, struct rf_op *op, int res)
{
	static const uint64_t one = 1;

	op->job.res = res;
	list_append(&t->completed, op);
	/*
	 * Wake up the event loop. An error can be ignored, because it means that the eventfd
	 * counter is at its maximum and the loop wakes up anyway.
	 */
	(void)!write(t->event, &one, sizeof(one));
}

/*
 * Passes the result of an I/O job to the event loop. If the job was a write that succeeded in
 * full, returns the read that must follow it (rule WRITE_THEN_READ). Otherwise returns NULL.
 */
static struct rf_op *complete_job(struct thread_pool *t, struct rf_op *op, int res)
{
	struct rf_op *linked = op->job.linked;
	bool is_complete = res == (int)op->job.data.iov_len;

	/* The event loop may reuse `op` once its completion is posted. */
	post_completion(t, op, res);
	if (linked && !is_complete)
		post_completion(t, linked, -ECANCELED);
	return is_complete ? linked : NULL;
}

static void *worker_thread_main(void *arg)
{
	struct thread_pool *t = arg;
	struct rf_op *op = NULL;
	unsigned self;

	pthread_mutex_lock(&t->lock);
	for (self = 0; !pthread_equal(t->thread[self].id, pthread_self());)
		self++;
	while (!t->stop) {
		int res, fd;

		op = op ? op : dequeue_job(t);
		if (!op) {
			pthread_cond_wait(&t->work_available, &t->lock);
			continue;
		}
		t->thread[self].fd = fd = op->job.fd;
		pthread_mutex_unlock(&t->lock);
		res = run_job(&op->job);
		pthread_mutex_lock(&t->lock);
		t->thread[self].fd = -1;
		op = complete_job(t, op, res);
		if (!op && !is_fd_saturated(t, fd))
			t->needed--;
	}
	pthread_mutex_unlock(&t->lock);
	return NULL;
}

/*
 * Starts a worker thread with all signals blocked and with the scheduling priority of the
 * caller. Returns 0 or -errno.
 */
static int start_thread(struct thread_pool *t)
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
	rc = pthread_create(&id, &small, worker_thread_main, t);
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

/*
 * Queues an I/O job and starts a worker thread if needed. A failure to start the thread is
 * ignored, because at least one worker always exists and will run the job.
 */
static void submit_job(struct thread_pool *t, struct rf_op *op)
{
	pthread_mutex_lock(&t->lock);
	if (!is_fd_saturated(t, op->job.fd))
		t->needed++;
	list_append(&t->pending, op);
	if (t->count < t->needed && t->count < THREADS_MAX)
		start_thread(t);
	pthread_cond_signal(&t->work_available);
	pthread_mutex_unlock(&t->lock);
}

static bool stop_threads(struct thread_pool *t)
{
	bool has_busy_thread = false;
	unsigned count;

	pthread_mutex_lock(&t->lock);
	t->stop = true;
	count = t->count;
	for (unsigned i = 0; i < count; i++)
		has_busy_thread |= t->thread[i].fd >= 0;
	pthread_cond_broadcast(&t->work_available);
	pthread_mutex_unlock(&t->lock);
	for (unsigned i = 0; i < count && !has_busy_thread; i++)
		pthread_join(t->thread[i].id, NULL);
	return !has_busy_thread;
}

/*
 * Frees the thread pool. If a thread is still blocked on a disk, the pool is left allocated
 * until the process exits.
 */
static void threads_close(struct rf_loop *l)
{
	struct thread_pool *t = l->state;

	if (!stop_threads(t))
		return;
	close(t->event);
	close(t->epoll);
	free(t);
}

static int threads_open(struct rf_loop *l, unsigned entries)
{
	struct thread_pool *t = calloc(1, sizeof(*t));
	struct epoll_event completion_event = {.events = EPOLLIN};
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
	list_init(&t->pending);
	list_init(&t->completed);
	pthread_mutex_init(&t->lock, NULL);
	pthread_cond_init(&t->work_available, NULL);
	t->epoll = epoll_create1(EPOLL_CLOEXEC);
	t->event = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	rc = epoll_ctl(t->epoll, EPOLL_CTL_ADD, t->event, &completion_event) != 0 ? -errno : 0;
	pthread_mutex_lock(&t->lock);
	rc = rc ? rc : start_thread(t);
	pthread_mutex_unlock(&t->lock);
	if (rc) {
		threads_close(l);
		free(l->queue);
	}
	return rc;
}

static struct rf_op *prepare_disk_job(int fd, const struct rf_disk_part *p, enum job_kind kind)
{
	p->op->job = (struct rf_job){
		.kind = (int)kind, .fd = fd, .data = {p->data, p->bytes}, .offset = p->offset};
	return p->op;
}

static void threads_chain(struct rf_loop *l, int fd, unsigned memory,
			  const struct rf_disk_part *write, const struct rf_disk_part *read)
{
	struct rf_op *second = read ? prepare_disk_job(fd, read, JOB_READ) : NULL;
	struct rf_op *first = write ? prepare_disk_job(fd, write, JOB_WRITE) : second;

	(void)memory;
	if (write)
		first->job.linked = second;
	submit_job(l->state, first);
}

static void complete_immediately(struct rf_loop *l, struct rf_op *op, int res)
{
	op->job.res = res;
	list_append(&((struct thread_pool *)l->state)->ready, op);
}

/*
 * Arms a one-shot poll. The descriptor stays registered with epoll and is rearmed on later
 * calls.
 */
static void threads_poll(struct rf_loop *l, struct rf_op *op, int fd)
{
	struct epoll_event e = {.events = EPOLLIN | EPOLLONESHOT, .data.ptr = op};
	int epoll = ((struct thread_pool *)l->state)->epoll;

	if (epoll_ctl(epoll, EPOLL_CTL_MOD, fd, &e) == 0 ||
	    (errno == ENOENT && epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &e) == 0))
		return;
	/* epoll rejects regular files with EPERM, and they are always readable. */
	complete_immediately(l, op, errno == EPERM ? POLLIN : -errno);
}

static void threads_write(struct rf_loop *l, struct rf_op *op, int fd, const void *data,
			  size_t len)
{
	op->job = (struct rf_job){.kind = JOB_LOG, .fd = fd, .data = {(void *)data, len}};
	submit_job(l->state, op);
}

static void threads_receive(struct rf_receiver *r);

static void on_socket_readable(struct rf_op *op, int res, bool more)
{
	struct rf_receiver *r = op->owner;

	(void)more;
	for (int i = 0; i < RECEIVE_BATCH && res >= 0; i++) {
		socklen_t len = sizeof(r->from);
		ssize_t n = recvfrom(r->fd, r->buffer, sizeof(r->buffer), MSG_DONTWAIT,
				     (struct sockaddr *)&r->from, &len);

		if (n < 0 && errno != EAGAIN && errno != EINTR)
			res = -errno;
		if (n < 0)
			break;
		rf_loop_deliver_datagram(r, len ? (struct sockaddr *)&r->from : NULL, r->buffer,
					 (size_t)n);
	}
	if (res < 0)
		rf_loop_retry_receive(r);
	else
		threads_receive(r);
}

static void threads_receive(struct rf_receiver *r)
{
	r->op = (struct rf_op){.done = on_socket_readable, .owner = r};
	threads_poll(r->loop, &r->op, r->fd);
}

/*
 * Moves completed operations to the loop's queue. Returns false if the queue is full, and the
 * remaining operations then wait for the next round.
 */
static bool deliver_completions(struct rf_loop *l, struct op_list *from)
{
	while (from->first) {
		if (!rf_loop_queue_completion(l, from->first, from->first->job.res, 0))
			return false;
		list_remove(from, &from->first);
	}
	return true;
}

static int threads_wait(struct rf_loop *l, const struct timespec *limit)
{
	static const struct timespec now;
	struct thread_pool *t = l->state;
	struct pollfd any = {.fd = t->epoll, .events = POLLIN};
	struct epoll_event event[EPOLL_EVENTS_MAX];
	uint64_t count;
	bool all;
	int n;

	if (ppoll(&any, 1, t->ready.first ? &now : limit, NULL) < 0 && errno != EINTR)
		return -errno;
	n = epoll_wait(t->epoll, event, EPOLL_EVENTS_MAX, 0);
	for (int i = 0; i < n; i++)
		if (event[i].data.ptr)
			rf_loop_queue_completion(l, event[i].data.ptr, (int)event[i].events, 0);
	all = deliver_completions(l, &t->ready);
	pthread_mutex_lock(&t->lock);
	if (all && deliver_completions(l, &t->completed))
		(void)!read(t->event, &count, sizeof(count));
	pthread_mutex_unlock(&t->lock);
	return n < 0 && errno != EINTR ? -errno : 0;
}

const struct rf_loop_engine rf_engine_threads = {
	.name = "threads",
	.open = threads_open,
	.close = threads_close,
	.submit_chain = threads_chain,
	.poll = threads_poll,
	.write = threads_write,
	.receive = threads_receive,
	.wait = threads_wait,
};
