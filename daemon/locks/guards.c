/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Sends the work of each session to its guard (guard.h), and acts on the replies. A guard has
 * one request at a time. A request that is not complete is repeated, also to a new guard, so no
 * failure of a guard can release a lock.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "daemon/lib/format/timing.h"
#include "daemon/lib/log/log.h"
#include "ringfence/error.h"
#include "ringfence/rule.h"
#include "service.h"

static_assert(RF_GUARD_PATH_BYTES >= RF_CONFIG_PATH_BYTES, "a request holds each path");

static struct rf_lock_session *get_guard_session(const struct rf_locks *l,
						 const struct rf_guard *g)
{
	return &l->arbiter.owners->session[g - l->guards.guard];
}

static const struct rf_config_volume *get_pool_config(const struct rf_locks *l)
{
	return &l->area->daemon->config.volume[l->lease];
}

static void schedule_guard_check(struct rf_locks *l)
{
	if (!l->guards.timer.at_ns)
		rf_loop_set_timer(l->area->daemon->loop, &l->guards.timer,
				  rf_loop_clock_ns() + RF_GUARD_CHECK_NS);
}

static void retry_later(struct rf_locks *l, struct rf_guard *g)
{
	g->retry_ns = rf_loop_clock_ns() + RF_GUARD_CHECK_NS;
	schedule_guard_check(l);
}

/* Publishes the start of the oldest unfinished work, from which the status derives a fault. */
static void set_guard_busy(struct rf_locks *l, struct rf_guard *g, bool is_busy)
{
	uint64_t oldest_ns = 0;

	if (is_busy == !!g->busy_ns)
		return;
	g->busy_ns = is_busy ? rf_loop_clock_ns() : 0;
	for (g = l->guards.guard; g < l->guards.guard + RF_CONTROL_SLOTS; g++)
		if (g->busy_ns && (!oldest_ns || g->busy_ns < oldest_ns))
			oldest_ns = g->busy_ns;
	l->area->writeback_since_ns = oldest_ns;
}

/* Logs only the first of a series of failures. */
static void log_guard_failure(const struct rf_locks *l, struct rf_guard *g, const char *text)
{
	if (!g->has_logged)
		rf_log(RF_LOG_ERR,
		       "pool %s: %s The locks of process %u do not change until that succeeds.",
		       l->name, text, get_guard_session(l, g)->pid);
	g->has_logged = true;
}

/* Completes the JOB request of a client. `fd` is the control group, or -1. */
static void finish_job_request(struct rf_locks *l, uint32_t client, int error, int fd,
			       const char *text)
{
	struct rf_ctl_result row = {.h.kind = RF_CTL_ROW_RESULT, .error = (uint32_t)error};
	struct rf_control *c = l->area->daemon->control;

	if (fd >= 0)
		rf_control_send_fd(c, client, &row, sizeof(row), fd);
	else
		rf_control_send_row(c, client, &row, sizeof(row));
	rf_control_finish_request(c, client, error ? RF_EXIT_AGAIN : RF_EXIT_YES, "%s", text);
}

static void disconnect_guard(struct rf_locks *l, struct rf_guard *g)
{
	if (g->link.fd < 0)
		return;
	rf_guard_link_close(&g->link, l->guards.epoll);
	if (g->client && g->is_job_request)
		finish_job_request(l, g->client - 1, EBUSY, -1,
				   "The process " RF_GUARD_NAME " has exited. Try again.");
	g->client = 0;
	if (!g->is_closing)
		set_guard_busy(l, g, false);
}

static void finish_lock_work(struct rf_locks *l, struct rf_guard *g, uint32_t client,
			     const struct rf_guard_reply *r)
{
	struct rf_ctl_result row = {.h.kind = RF_CTL_ROW_RESULT, .error = EREMOTEIO};
	struct rf_control *c = l->area->daemon->control;

	if (r->error == EBUSY)
		return;
	rf_arbiter_on_synced(&l->arbiter, client, r->error);
	if (!r->error)
		return;
	log_guard_failure(l, g, r->text);
	l->counters.failures += !(g->link.work & RF_GUARD_SETTLE);
	g->is_error_seen = g->link.work & RF_GUARD_SETTLE && r->error == EREMOTEIO;
	rf_control_send_row(c, client, &row, sizeof(row));
	rf_control_finish_request(
		c, client, RF_EXIT_IO, "%s%s%s", r->text,
		r->error == EREMOTEIO ? " Check the device and its paths." : "",
		g->link.work & RF_GUARD_SETTLE ? " Buffered writes may be lost." : "");
}

/* The kernel discards a page whose write has failed, so the next attempt can succeed. */
static void finish_closing_work(struct rf_locks *l, struct rf_guard *g,
				const struct rf_guard_reply *r)
{
	if (*r->text)
		log_guard_failure(l, g, r->text);
	g->is_error_seen = r->error == EREMOTEIO;
	g->closing_done |= r->error ? 0 : g->link.work;
	if (!r->error)
		rf_control_wake(l->area->daemon->control);
}

static void on_guard_reply(struct rf_locks *l, struct rf_guard *g,
			   const struct rf_guard_reply *r, int fd)
{
	if (r->error == ENOTSUP && g->link.is_new && !g->link.pid)
		log_guard_failure(l, g, r->text);
	if (g->link.work & RF_GUARD_CHECK_JOB)
		g->job_pid = r->pid;
	if (rf_leftovers_on_reply(l, g, r)) {
		set_guard_busy(l, g, false);
		g->link.work = g->client = 0;
		rf_locks_wake(l);
		return;
	}
	if (g->client && g->is_job_request) {
		g->is_error_seen = r->error == EREMOTEIO;
		finish_job_request(l, g->client - 1, (int)r->error, fd, r->text);
	} else if (g->client) {
		finish_lock_work(l, g, g->client - 1, r);
	} else if (g->is_closing) {
		finish_closing_work(l, g, r);
	}
	g->has_logged &= r->error != 0;
	if (r->error == EBUSY || (r->error && g->is_closing))
		retry_later(l, g);
	set_guard_busy(l, g, g->is_closing && r->error && r->error != EBUSY);
	g->link.work = g->client = 0;
	rf_locks_wake(l);
}

static void read_guard_replies(struct rf_locks *l, struct rf_guard *g)
{
	struct rf_guard_reply r;
	int fd, rc;

	while ((rc = rf_guard_link_receive(&g->link, l->area->daemon->guard_forker, &r, &fd)) >
	       0) {
		on_guard_reply(l, g, &r, fd);
		if (fd >= 0)
			close(fd);
	}
	if (!rc)
		return;
	log_guard_failure(l, g,
			  "The process " RF_GUARD_NAME " has exited, and must be replaced.");
	disconnect_guard(l, g);
	retry_later(l, g);
}

static void on_guards_readable(struct rf_op *op, int res, bool more)
{
	struct rf_locks *l = op->owner;
	struct epoll_event e[32];
	const int n = epoll_wait(l->guards.epoll, e, 32, 0);

	(void)res;
	(void)more;
	for (int i = 0; i < n; i++)
		read_guard_replies(l, &l->guards.guard[e[i].data.u32]);
	rf_loop_poll(l->area->daemon->loop, op, l->guards.epoll);
}

/* Returns 0 or -errno. */
static int connect_guard(struct rf_locks *l, struct rf_guard *g)
{
	const struct rf_lock_session *s = get_guard_session(l, g);
	const uint32_t slot = (uint32_t)(g - l->guards.guard);
	struct rf_guard_identity id = {
		.session = s->id,
		.is_replacement = s->flags & RF_SESSION_BUFFERED &&
				  get_pool_config(l)->devices &&
				  rf_owners_has_locks(l->arbiter.owners, slot, true),
		.lease_ms = l->area->area.super.timing.lease_ms,
		.has_byte = s->has_byte};
	bool is_new;
	int rc;

	if (l->guards.epoll < 0) {
		l->guards.epoll = epoll_create1(EPOLL_CLOEXEC);
		if (l->guards.epoll < 0)
			return -errno;
		rf_loop_poll(l->area->daemon->loop, &l->guards.op, l->guards.epoll);
	}
	snprintf(id.name, sizeof(id.name), "%s", l->name);
	snprintf(id.socket, sizeof(id.socket), "%s", l->area->daemon->socket);
	rc = rf_guard_link_open(&g->link, l->area->daemon->guard_forker, &id, l->guards.epoll,
				slot);
	if (rc)
		return rc;
	is_new = g->link.is_new;
	/* A replacement starts with an error that no client has received (rule LOCK_WRITEBACK).
	 */
	g->is_error_seen &= !is_new;
	if (is_new && id.is_replacement && !g->was_replaced)
		rf_log(RF_LOG_WARNING,
		       "pool %s: Process %u gets a new " RF_GUARD_NAME
		       " process. Its next release "
		       "fails, because a write error may have gone unnoticed. Check the kernel "
		       "log for lost writes.",
		       l->name, s->pid);
	g->was_replaced |= is_new && id.is_replacement;
	schedule_guard_check(l);
	return 0;
}

/* Sends a request with the LUNs that the pool has now. Returns 0 or -errno. */
static int send_guard_request(const struct rf_locks *l, const struct rf_guard *g, uint32_t work,
			      bool was_killed, int fd)
{
	static struct rf_guard_request q;
	const struct rf_config_volume *v = get_pool_config(l);
	const struct rf_lock_session *s = get_guard_session(l, g);

	q.flags = work | (s->flags & RF_SESSION_BUFFERED ? RF_GUARD_BUFFERED : 0) |
		  (g->is_error_seen ? RF_GUARD_ERROR_SEEN : 0);
	q.pid = s->pid;
	q.inflight_ms = was_killed ? l->area->area.super.timing.inflight_ms : 0;
	q.devices = v->devices;
	for (uint32_t i = 0; i < v->devices; i++)
		strcpy(q.device[i], rf_config_device(&l->area->daemon->config, v, i));
	return rf_packet_send(g->link.fd, &q, rf_leftovers_complete_request(l, g, &q), &fd,
			      fd >= 0);
}

/* Returns false if the guard cannot take a request now. */
static bool start_guard_work(struct rf_locks *l, struct rf_guard *g, uint32_t work,
			     bool was_killed, int fd)
{
	char text[RF_CTL_TEXT_BYTES];
	int rc;

	if (g->link.work || rf_loop_clock_ns() < g->retry_ns)
		return false;
	rc = (g->link.fd < 0 ? connect_guard(l, g) : 0)
		     ?: send_guard_request(l, g, work, was_killed, fd);
	if (!rc) {
		g->link.work = work;
		g->is_error_seen = g->is_job_request = false;
		set_guard_busy(l, g, true);
		schedule_guard_check(l);
		return true;
	}
	snprintf(text, sizeof(text), "Failed to start the process " RF_GUARD_NAME ": %s.",
		 rf_error_text(-rc));
	log_guard_failure(l, g, text);
	disconnect_guard(l, g);
	set_guard_busy(l, g, true);
	retry_later(l, g);
	return false;
}

void rf_guards_check(struct rf_locks *l)
{
	for (struct rf_guard *g = l->guards.guard; g < l->guards.guard + RF_CONTROL_SLOTS;
	     g++) {
		const struct rf_lock_session *s = get_guard_session(l, g);

		if (s->id && s->flags && g->link.fd < 0 && !g->is_closing)
			start_guard_work(l, g,
					 s->flags & RF_SESSION_BUFFERED ? RF_GUARD_WATCH
									: RF_GUARD_CHECK_JOB,
					 false, -1);
		if (rf_loop_clock_ns() < g->retry_ns)
			schedule_guard_check(l);
	}
	if (rf_guard_forker_check(l->area->daemon->guard_forker))
		schedule_guard_check(l);
}

/* Kills a guard that has no heartbeat, so that a new one repeats its work. */
static void replace_hung_guard(struct rf_locks *l, struct rf_guard *g)
{
	rf_log(RF_LOG_WARNING,
	       "pool %s: The process " RF_GUARD_NAME
	       " of process %u does not run, and is replaced.",
	       l->name, get_guard_session(l, g)->pid);
	if (!rf_guard_link_kill(&g->link)) {
		disconnect_guard(l, g);
		retry_later(l, g);
		rf_locks_wake(l);
	}
}

static void on_guard_timer(struct rf_timer *timer, uint64_t now_ns)
{
	struct rf_locks *l = timer->owner;

	(void)now_ns;
	for (struct rf_guard *g = l->guards.guard; g < l->guards.guard + RF_CONTROL_SLOTS;
	     g++) {
		if (!g->link.work)
			continue;
		if (rf_guard_link_is_hung(&g->link))
			replace_hung_guard(l, g);
		schedule_guard_check(l);
	}
	rf_guards_check(l);
}

void rf_guards_init(struct rf_locks *l)
{
	l->guards.epoll = -1;
	l->guards.op = (struct rf_op){.done = on_guards_readable, .owner = l};
	l->guards.timer = (struct rf_timer){.fire = on_guard_timer, .owner = l};
	for (uint32_t i = 0; i < RF_CONTROL_SLOTS; i++)
		l->guards.guard[i].link.fd = -1;
}

static struct rf_guard *find_guard(struct rf_locks *l, uint64_t session)
{
	const struct rf_lock_session *s = rf_owners_find_session(l->arbiter.owners, session);

	return s ? &l->guards.guard[s - l->arbiter.owners->session] : NULL;
}

/* After the end of the lease, the users of the LUNs keep the host from rejoining instead. */
static uint32_t get_search_work(const struct rf_locks *l)
{
	return RF_RULE(LOCK_LEFTOVER, get_pool_config(l)->devices && rf_locks_get_epoch(l))
		       ? RF_GUARD_FIND_USERS
		       : 0;
}

bool rf_guards_sync(void *locks, uint32_t client, unsigned sync)
{
	struct rf_locks *l = locks;
	const struct rf_lock_waiter *w = &l->arbiter.waiter[client];
	struct rf_guard *g = find_guard(l, w->lock.session);
	struct rf_lock_session *s = g ? get_guard_session(l, g) : NULL;
	uint32_t work = 0;

	if (!s || g->is_closing)
		return !s;
	/* An unlock also waits until the control group is empty (rule LOCK_JOB). */
	if (sync & RF_SYNC_SETTLE && s->flags & RF_SESSION_JOB)
		work |= RF_GUARD_CHECK_JOB | get_search_work(l);
	if (sync & RF_SYNC_SETTLE && (s->flags || w->flags & RF_CTL_AWAIT_WRITES) &&
	    get_pool_config(l)->devices)
		work |= RF_GUARD_SETTLE;
	if (sync & RF_SYNC_PREPARE && get_pool_config(l)->devices)
		work |= RF_GUARD_WATCH | RF_GUARD_DROP;
	if (!RF_RULE(LOCK_WRITEBACK, true))
		work &= RF_GUARD_CHECK_JOB | RF_GUARD_FIND_USERS;
	if (work & RF_GUARD_DROP && !s->flags &&
	    !rf_owners_has_locks(l->arbiter.owners, (uint32_t)(g - l->guards.guard), true))
		work |= RF_GUARD_FIRST_LOCK;
	if (work && !start_guard_work(l, g, work, w->flags & RF_CTL_AWAIT_WRITES, -1))
		return false;
	if (work)
		g->client = client + 1;
	/* The pool can get its first LUN while the lock is held. */
	if (sync & RF_SYNC_PREPARE)
		s->flags |= RF_SESSION_BUFFERED;
	return !work;
}

void rf_guards_serve_job(struct rf_locks *l, uint32_t client, const struct rf_ctl_request *q)
{
	struct rf_guard *g = find_guard(l, q->epoch);
	struct rf_lock_session *s = g ? get_guard_session(l, g) : NULL;
	const int fd = rf_control_take_fd(l->area->daemon->control);
	const bool writes_back = q->node == RF_CTL_JOB_WRITE_BACK;

	if (s && !writes_back)
		s->pid = rf_control_get_pid(l->area->daemon->control, client);
	if (!s) {
		finish_job_request(l, client, ESTALE, -1, "The session has lost its locks.");
	} else if (q->node == RF_CTL_JOB_RENAME) {
		finish_job_request(l, client, 0, -1, "");
	} else if (!g->is_closing &&
		   start_guard_work(l, g,
				    writes_back ? RF_GUARD_SETTLE
						: RF_GUARD_START_JOB | RF_GUARD_FIRST_LOCK,
				    false, fd)) {
		s->flags |= writes_back ? 0 : RF_SESSION_JOB;
		g->is_job_request = true;
		g->client = client + 1;
	} else {
		finish_job_request(l, client, EBUSY, -1,
				   "The process " RF_GUARD_NAME
				   " is not available. Try again.");
	}
	if (fd >= 0)
		close(fd);
}

void rf_guards_drop_client(struct rf_locks *l, uint32_t client)
{
	for (struct rf_guard *g = l->guards.guard; g < l->guards.guard + RF_CONTROL_SLOTS; g++)
		if (g->client == client + 1)
			g->client = 0;
}

static uint32_t get_job_flags(const struct rf_locks *l, uint32_t slot)
{
	const struct daemon *d = l->area->daemon;

	return (rf_control_has_begun(d->control, slot) ? RF_GUARD_UNSUPERVISED : 0) |
	       (rf_locks_get_lease(l, d->config.node).stop_cause ? RF_GUARD_STOPPING : 0) |
	       (rf_locks_get_epoch(l) ? 0 : RF_GUARD_LOST);
}

bool rf_guards_may_close(struct rf_locks *l, uint32_t slot)
{
	const struct rf_lock_owners *t = l->arbiter.owners;
	const uint16_t flags = t->session[slot].flags;
	struct rf_guard *g = &l->guards.guard[slot];
	uint32_t work;

	if (RF_RULE(LOCK_JOB, flags & RF_SESSION_JOB) &&
	    !(g->closing_done & RF_GUARD_CHECK_JOB))
		work = RF_GUARD_CHECK_JOB | get_job_flags(l, slot);
	else if (flags & RF_SESSION_JOB && !(g->closing_done & RF_GUARD_FIND_USERS) &&
		 get_search_work(l) && rf_owners_has_locks(t, slot, true))
		work = RF_GUARD_FIND_USERS | get_job_flags(l, slot);
	/* When the lease ends, the fencer waits for the writes. An orphan stays held. */
	else if (!(g->closing_done & RF_GUARD_SETTLE) && get_pool_config(l)->devices &&
		 rf_locks_get_epoch(l) &&
		 rf_owners_has_locks(t, slot, flags & RF_SESSION_BUFFERED))
		work = RF_GUARD_SETTLE;
	else
		return true;
	/* The reply to an earlier request would not cover the program's last writes. */
	g->is_closing |= start_guard_work(l, g, work, true, -1);
	return false;
}

void rf_guards_close(struct rf_locks *l, uint32_t slot)
{
	struct rf_guard *g = &l->guards.guard[slot];
	struct rf_lock_session *s = get_guard_session(l, g);
	const bool has_job = s->flags & RF_SESSION_JOB;

	s->flags = 0;
	rf_leftovers_clear(l, g);
	if (g->link.fd >= 0 || (has_job && !connect_guard(l, g)))
		send_guard_request(l, g, RF_GUARD_EXIT, false, -1);
	disconnect_guard(l, g);
	set_guard_busy(l, g, false);
	*g = (struct rf_guard){.link.fd = -1};
}
