/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Sends requests to a helper process, dispatches its replies and detects its exit. */
#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "helper_client.h"

#define NEVER UINT64_MAX
#define NS_PER_MS 1000000ull
#define SEND_RETRY_NS (250 * NS_PER_MS)
#define REAP_RETRY_NS (100 * NS_PER_MS)
#define RESTART_DELAY_NS (1000 * NS_PER_MS)

static rf_helper_observer_fn *helper_observer;
static void *helper_observer_ctx;

void rf_helper_client_observe(rf_helper_observer_fn *observer, void *ctx)
{
	helper_observer = observer;
	helper_observer_ctx = ctx;
}

static void notify_helper_observer(const struct rf_helper_client *c)
{
	if (helper_observer)
		helper_observer(helper_observer_ctx, c->name, c->is_connected);
}

/* Returns the next time at which the client must send, time out or reap something, or NEVER. */
static uint64_t get_next_due_ns(const struct rf_helper_client *c)
{
	uint64_t next_ns = !c->is_connected && c->process.pid > 0 ? c->reap_ns : NEVER;

	if (c->restart_ns)
		return c->restart_ns;
	for (struct rf_helper_slot *s = c->slot; s && s < c->slot + c->slots; s++) {
		bool is_deferred = s->state == RF_HELPER_QUEUED && s->due_ns < c->retry_ns;
		uint64_t due_ns = is_deferred ? c->retry_ns : s->due_ns;

		if (s->state != RF_HELPER_IDLE && due_ns < next_ns)
			next_ns = due_ns;
	}
	return next_ns;
}

static void arm_client_timer(struct rf_helper_client *c)
{
	uint64_t next_ns = get_next_due_ns(c);

	if (c->loop)
		rf_loop_set_timer(c->loop, &c->timer, next_ns == NEVER ? 0 : next_ns);
}

/* Reaps the helper process if it has exited. Returns false if it is still running. */
static bool reap_helper(struct rf_helper_client *c)
{
	if (c->process.pid > 0 && waitpid(c->process.pid, NULL, WNOHANG) == 0) {
		c->reap_ns = rf_loop_clock_ns() + REAP_RETRY_NS;
		return false;
	}
	c->process.pid = 0;
	return true;
}

/* Sends a queued request if it is due. Returns 0, or -errno if the send failed. */
static int send_if_due(struct rf_helper_client *c, struct rf_helper_slot *s, uint64_t now_ns)
{
	int rc;

	if (!c->is_connected || s->state != RF_HELPER_QUEUED || s->due_ns > now_ns ||
	    c->retry_ns > now_ns)
		return 0;
	rc = rf_packet_try_send(c->process.fd, &s->request, sizeof(s->request));
	if (rc) {
		c->retry_ns = now_ns + SEND_RETRY_NS;
		return rc;
	}
	s->state = RF_HELPER_SENT;
	s->sequence = c->sent++;
	s->due_ns = c->ops->timeout_ns ? now_ns + c->ops->timeout_ns : NEVER;
	return 0;
}

static void restart_helper(struct rf_helper_client *c, uint64_t now_ns)
{
	c->restart_ns = now_ns + RESTART_DELAY_NS;
	if (rf_helper_client_start(c, c->name, c->work, c->arg) == 0)
		notify_helper_observer(c);
}

static void handle_request_timeout(struct rf_helper_client *c, const struct rf_helper_slot *s)
{
	if (!c->ops->is_replaced_at_timeout) {
		c->ops->on_timeout(c->ctx, &s->request);
		return;
	}
	if (c->process.pid > 0)
		kill(c->process.pid, SIGKILL);
	/* A helper in uninterruptible sleep would keep its end of the socket open. */
	shutdown(c->process.fd, SHUT_RDWR);
}

static void run_due_work(struct rf_helper_client *c)
{
	uint64_t now_ns = rf_loop_clock_ns();

	if (!c->is_connected)
		reap_helper(c);
	if (c->restart_ns && c->restart_ns <= now_ns)
		restart_helper(c, now_ns);
	for (struct rf_helper_slot *s = c->slot; s && s < c->slot + c->slots; s++) {
		if (s->state == RF_HELPER_SENT && s->due_ns <= now_ns) {
			s->due_ns = NEVER;
			handle_request_timeout(c, s);
		}
		send_if_due(c, s, now_ns);
	}
	arm_client_timer(c);
}

static struct rf_helper_slot *find_oldest_sent(const struct rf_helper_client *c)
{
	struct rf_helper_slot *oldest = NULL;

	for (struct rf_helper_slot *s = c->slot; s && s < c->slot + c->slots; s++)
		if (s->state == RF_HELPER_SENT && (!oldest || s->sequence < oldest->sequence))
			oldest = s;
	return oldest;
}

/*
 * Passes a reply from a helper process to the on_reply callback. The request's entry in the
 * request table is freed first, so that the callback can reuse the entry for a new request.
 */
static void dispatch_reply(struct rf_helper_client *c, int fd[RF_HELPER_FDS])
{
	struct rf_helper_slot *s = find_oldest_sent(c);
	const struct rf_helper_request request = s ? s->request : (struct rf_helper_request){0};

	if (s && !(c->ops->is_partial && c->ops->is_partial(c->reply)))
		s->state = RF_HELPER_IDLE;
	/* A helper that works through a backlog does not hang. */
	for (uint32_t i = 0; c->ops->is_replaced_at_timeout && i < c->slots; i++)
		if (c->slot[i].state == RF_HELPER_SENT)
			c->slot[i].due_ns = rf_loop_clock_ns() + c->ops->timeout_ns;
	/*
	 * A reply shows that the helper process has read a request. The socket that carries the
	 * requests may have space again, so cancel any delay before the next send.
	 */
	c->retry_ns = 0;
	c->ops->on_reply(c->ctx, s ? &request : NULL, fd);
}

static void close_helper_socket(struct rf_helper_client *c)
{
	close(c->process.fd);
	c->process.fd = -1;
	c->is_connected = false;
}

static void schedule_helper_restart(struct rf_helper_client *c)
{
	close_helper_socket(c);
	for (struct rf_helper_slot *s = c->slot; s && s < c->slot + c->slots; s++)
		if (s->state == RF_HELPER_SENT)
			*s = (struct rf_helper_slot){.request = s->request,
						     .state = RF_HELPER_QUEUED};
	c->restart_ns = rf_loop_clock_ns() + RESTART_DELAY_NS;
	notify_helper_observer(c);
}

/*
 * Closes the daemon's socket to a helper process, and drops all queued and unanswered requests
 * to that process. Returns true if any request was dropped.
 */
static bool disconnect_helper(struct rf_helper_client *c)
{
	bool had_pending = false;

	close_helper_socket(c);
	for (struct rf_helper_slot *s = c->slot; s && s < c->slot + c->slots; s++) {
		had_pending |= s->state != RF_HELPER_IDLE;
		s->state = RF_HELPER_IDLE;
	}
	return had_pending;
}

/* Dispatches all packets that have arrived. Returns false at the end of the stream. */
static bool receive_replies(struct rf_helper_client *c)
{
	int fd[RF_HELPER_FDS];
	ssize_t n;

	while ((n = rf_packet_try_receive(c->process.fd, c->reply, c->reply_bytes, fd,
					  RF_HELPER_FDS)) > 0) {
		if (n == (ssize_t)c->reply_bytes)
			dispatch_reply(c, fd);
		for (unsigned i = 0; i < RF_HELPER_FDS; i++)
			if (fd[i] >= 0)
				close(fd[i]);
	}
	/*
	 * If the helper has died, ECONNRESET is reported once before its queued replies, so
	 * keep reading.
	 */
	return n != 0;
}

static void handle_helper_input(struct rf_helper_client *c)
{
	if (receive_replies(c)) {
		if (c->loop)
			rf_loop_poll(c->loop, &c->op, c->process.fd);
	} else if (c->ops->on_exit) {
		c->ops->on_exit(c->ctx, disconnect_helper(c));
	} else {
		schedule_helper_restart(c);
	}
}

static void on_helper_readable(struct rf_op *op, int res, bool more)
{
	(void)res;
	(void)more;
	handle_helper_input(op->owner);
	run_due_work(op->owner);
}

static void on_client_timer(struct rf_timer *timer, uint64_t now_ns)
{
	(void)now_ns;
	run_due_work(timer->owner);
}

void rf_helper_client_adopt(struct rf_helper_client *c, int socket)
{
	c->process.fd = socket;
	c->is_connected = socket >= 0;
	c->retry_ns = c->restart_ns = 0;
	if (c->loop && c->is_connected)
		rf_loop_poll(c->loop, &c->op, socket);
}

int rf_helper_client_start(struct rf_helper_client *c, const char *name,
			   void (*work)(void *arg, int socket), void *arg)
{
	int rc;

	if (c->is_connected || !reap_helper(c))
		return -EBUSY;
	c->name = name;
	c->work = work;
	c->arg = arg;
	rc = rf_helper_start(&c->process, name, work, arg);
	if (!rc)
		rf_helper_client_adopt(c, c->process.fd);
	return rc;
}

void rf_helper_client_attach(struct rf_helper_client *c, struct rf_loop *loop)
{
	c->loop = loop;
	c->op = (struct rf_op){.done = on_helper_readable, .owner = c};
	c->timer = (struct rf_timer){.fire = on_client_timer, .owner = c};
	if (c->is_connected)
		rf_loop_poll(loop, &c->op, c->process.fd);
	arm_client_timer(c);
}

int rf_helper_client_submit(struct rf_helper_client *c, struct rf_helper_request request,
			    uint64_t delay_ns)
{
	uint64_t now_ns = rf_loop_clock_ns();
	struct rf_helper_slot *s;
	int rc;

	if (request.key >= c->slots)
		return -EINVAL;
	if (!c->is_connected && !c->restart_ns)
		return -EPIPE;
	s = &c->slot[request.key];
	if (s->state == RF_HELPER_SENT)
		return -EBUSY;
	*s = (struct rf_helper_slot){
		.request = request, .state = RF_HELPER_QUEUED, .due_ns = now_ns + delay_ns};
	rc = send_if_due(c, s, now_ns);
	if (c->ops->on_exit && (rc == -EPIPE || rc == -ECONNRESET))
		s->state = RF_HELPER_IDLE;
	arm_client_timer(c);
	return s->state == RF_HELPER_IDLE ? -EPIPE : 0;
}

bool rf_helper_client_is_pending(const struct rf_helper_client *c, uint32_t key)
{
	return key < c->slots && c->slot[key].state != RF_HELPER_IDLE;
}

void rf_helper_client_poll(struct rf_helper_client *c, struct pollfd *fds, nfds_t count,
			   uint64_t until_ns)
{
	uint64_t now_ns = rf_loop_clock_ns(), due_ns = get_next_due_ns(c);
	uint64_t wake_ns = due_ns < until_ns ? due_ns : until_ns;
	uint64_t ms = wake_ns > now_ns ? (wake_ns - now_ns) / NS_PER_MS + 1 : 0;

	fds[0] = (struct pollfd){.fd = c->is_connected ? c->process.fd : -1, .events = POLLIN};
	if (poll(fds, count, ms < INT_MAX ? (int)ms : INT_MAX) > 0 && fds[0].revents)
		handle_helper_input(c);
	run_due_work(c);
}

void rf_helper_client_stop(struct rf_helper_client *c)
{
	if (c->is_connected) {
		/* io_uring may hold a reference to the socket, so close() is not enough. */
		shutdown(c->process.fd, SHUT_RDWR);
		disconnect_helper(c);
	}
	c->restart_ns = 0;
	if (c->process.pid > 0)
		kill(c->process.pid, SIGKILL);
	reap_helper(c);
}

void rf_helper_client_stop_and_wait(struct rf_helper_client *c)
{
	bool may_be_blocked = find_oldest_sent(c) != NULL;

	rf_helper_client_stop(c);
	if (c->process.pid > 0 && !may_be_blocked) {
		waitpid(c->process.pid, NULL, 0);
		c->process.pid = 0;
	}
}
