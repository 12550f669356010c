/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Implements the libringfence functions that acquire, monitor and release a leadership. The API
 * is documented in ringfence/ringfence.h.
 */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "internal.h"
#include "ringfence/drivers.h"
#include "ringfence/error.h"

#define MS_NS 1000000u
#define QUERY_INTERVAL_MIN_NS (20 * MS_NS)
/*
 * The grace period is the period between the expiry of a lease and the start of the next
 * leader. An application may use the first quarter of it to stop. The rest is reserved for the
 * application's in-flight writes to complete.
 */
#define STOP_SHARE 4u
/*
 * Limits the events that one ringfence_check() call reads. The file descriptor stays readable
 * if more events are queued.
 */
#define EVENTS_PER_CHECK 64
#define RECONNECT_MS 100
/*
 * Forked processes share the timer, but not a connection that one of them opens later. That
 * process can exit at any time, so the timer then wakes the others at this interval.
 */
#define SHARED_CHECK_NS (1000ull * MS_NS)
#define HOST_LEASE_ENDED "The host was evicted or is leaving the pool, or its lease has expired"

int rfl_fail(struct ringfence *r, int error, const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	vsnprintf(r->error, sizeof(r->error), format, ap);
	va_end(ap);
	return error;
}

/*
 * Stores a message for a control socket error in r->error. Returns the errno value that the
 * public API documents for that error.
 */
static int record_socket_error(struct ringfence *r, int error)
{
	r->socket_error = error;
	rf_ctl_format_error(r->error, sizeof(r->error), r->path, error);
	return error == -ECONNREFUSED ? -ENOENT : error == -EAGAIN ? -ETIMEDOUT : error;
}

int rfl_exit_code_to_errno(uint32_t code)
{
	static const struct {
		uint32_t code;
		int error;
	} table[] = {
		{RF_EXIT_YES, 0},
		{RF_EXIT_NO, -ENOENT},
		{RF_EXIT_BAD_VALUE, -EINVAL},
		{RF_EXIT_BAD_DATA, -EBADMSG},
		{RF_EXIT_AGAIN, -EAGAIN},
		{RF_EXIT_PERMISSION, -EACCES},
		{RF_EXIT_NO_SUCH, -ENOENT},
		{RF_EXIT_LEASE_LOST, -ESTALE},
		{RF_EXIT_TIMED_OUT, -ETIMEDOUT},
	};

	for (size_t i = 0; i < sizeof(table) / sizeof(*table); i++)
		if (table[i].code == code)
			return table[i].error;
	return -EIO;
}

/* Returns `limit_ms`, or the time until the deadline of the query if that is shorter. */
static long long clamp_query_timeout(long long limit_ms, const struct rfl_query *query)
{
	uint64_t now = rf_ctl_now_ns(), until_ns = query->until_ns;
	long long ms = until_ns > now ? (long long)((until_ns - now) / MS_NS) + 1 : 0;

	return until_ns && ms < limit_ms ? ms : limit_ms;
}

static int query_on_connection(struct ringfence *r, int fd, struct rf_ctl_request *q,
			       const struct rfl_query *query)
{
	long long limit_ms =
		query->no_timeout ? -1 : q->timeout_ms + (long long)RF_CTL_REPLY_TIMEOUT_MS;
	struct rf_ctl_done done;
	int rc;

	memcpy(q->volume, r->volume, sizeof(q->volume));
	rc = rf_ctl_send(fd, q, query->data, query->bytes);
	if (!rc)
		rc = rf_ctl_read_reply(fd, clamp_query_timeout(limit_ms, query), query->row,
				       query->arg, &done);
	if (rc)
		return record_socket_error(r, rc);
	r->exit_code = done.code;
	return rfl_fail(r, rfl_exit_code_to_errno(done.code), "%s", done.text);
}

int rfl_query_daemon(struct ringfence *r, struct rf_ctl_request *q,
		     const struct rfl_query *query)
{
	int fd = rf_ctl_connect_within(r->path,
				       clamp_query_timeout(RF_CTL_REPLY_TIMEOUT_MS, query)),
	    rc;

	if (fd < 0)
		return record_socket_error(r, fd);
	rc = query_on_connection(r, fd, q, query);
	close(fd);
	return rc;
}

void rfl_arm_timer(struct ringfence *r, uint64_t at_ns)
{
	struct itimerspec t = {0};

	if (r->reconnect_ns && r->held)
		at_ns = MIN(at_ns ?: UINT64_MAX, rf_ctl_now_ns() + SHARED_CHECK_NS);
	t.it_value =
		(struct timespec){(time_t)(at_ns / 1000000000u), (long)(at_ns % 1000000000u)};
	timerfd_settime(r->timer, TFD_TIMER_ABSTIME, &t, NULL);
}

/*
 * Schedules the next request to the daemon for the current lease deadline. The request is due
 * when half of the remaining lease time has passed, and at the latest when the lease expires.
 */
static void schedule_lease_query(struct ringfence *r)
{
	uint64_t now = rf_ctl_now_ns();
	uint64_t left = r->deadline_ns > now ? r->deadline_ns - now : 0;

	r->next_query_ns =
		now + (left / 2 > QUERY_INTERVAL_MIN_NS ? left / 2 : QUERY_INTERVAL_MIN_NS);
	if (left && r->next_query_ns > r->deadline_ns)
		r->next_query_ns = r->deadline_ns;
	if (!r->lost && !r->never_expires)
		rfl_arm_timer(r, r->next_query_ns);
}

int rfl_mark_lease_lost(struct ringfence *r, const char *why)
{
	if (!r->lost && r->session)
		rfl_fail(r, 0, "%s: This host has lost its locks. %s", r->volume, why);
	else if (!r->lost)
		rfl_fail(r, 0, "%s: %s", r->volume, why);
	/* The array fences such a host, and a new daemon waits one lease time before it joins.
	 */
	if (!r->lost && r->never_expires) {
		r->is_enforced = true;
		r->deadline_ns = rf_ctl_now_ns() + r->longest_lease_ns / 2;
	}
	r->lost = true;
	/*
	 * Make the timerfd expire immediately. This keeps ringfence_fd() readable, so that the
	 * application's poll() wakes up and notices the lost leadership.
	 */
	rfl_arm_timer(r, 1);
	return 0;
}

static void copy_volume_row(void *row, const union rf_ctl_packet *p)
{
	if (p->h.kind == RF_CTL_ROW_VOLUME)
		*(struct rf_ctl_lease *)row = p->volume;
}

/*
 * Returns how long to wait for the daemon when asking it for the lease deadline. The result is
 * an absolute CLOCK_BOOTTIME time, or 0 to use the normal timeout.
 * - If a fence rejects stale writes, the normal timeout is safe.
 * - Otherwise the wait ends when the lease expires, so that the application can stop in time
 *   even if the daemon hangs.
 * - If the application calls the library late, the cached lease deadline may have passed
 *   although the daemon has renewed the lease. The wait then lasts as long as the delay. For
 *   example, a query that is 2 s overdue waits up to 2 s.
 */
static uint64_t get_reply_deadline_ns(const struct ringfence *r, uint64_t now)
{
	uint64_t limit_ns = now + (now > r->next_query_ns ? now - r->next_query_ns : 0);

	if (r->is_enforced)
		return 0;
	return limit_ns > r->deadline_ns ? limit_ns : r->deadline_ns;
}

/*
 * The daemon has measured the remaining time at some moment since `asked_ns`, so that time
 * gives a lower bound. A request can wait in the socket during a restart of the daemon, and the
 * bound is then too early by that wait. The known deadline therefore stays if the reply agrees
 * with it.
 */
static void update_deadline(struct ringfence *r, uint64_t asked_ns,
			    const struct rf_ctl_lease *v)
{
	const uint64_t left_ns = (uint64_t)(v->lease_left_ms * MS_NS);
	/* The daemon rounds down to milliseconds. */
	const uint64_t latest_ns = rf_ctl_now_ns() + left_ns + MS_NS;

	if (v->role != RF_ROLE_ACTIVE || r->deadline_ns < asked_ns + left_ns ||
	    r->deadline_ns > latest_ns)
		r->deadline_ns = asked_ns + left_ns;
}

/*
 * Asks the daemon for the current lease deadline and stores it. Returns this node's role
 * (RF_ROLE_*) in the epoch that the application acquired, or -errno.
 */
static int refresh_lease(struct ringfence *r)
{
	uint64_t now = rf_ctl_now_ns();
	struct rf_ctl_request q = {.verb = RF_CTL_VOLUME};
	struct rf_ctl_lease v = {.role = RF_ROLE_FOLLOWER};
	struct rfl_query query = {
		.row = copy_volume_row, .arg = &v, .until_ns = get_reply_deadline_ns(r, now)};
	int rc = rfl_query_daemon(r, &q, &query);
	const struct rf_driver_facts *driver = rf_driver_facts(v.driver);

	if (rc)
		return rc;
	if (v.epoch != r->epoch)
		return RF_ROLE_FOLLOWER;
	if (v.role == RF_ROLE_ACTIVE || (v.role == RF_ROLE_CLOSING && v.lease_left_ms > 0))
		update_deadline(r, now, &v);
	if (v.role != RF_ROLE_ACTIVE)
		return v.role;
	r->grace_ns = v.grace_ms * MS_NS;
	if (r->deadline_ns > now + r->longest_lease_ns)
		r->longest_lease_ns = r->deadline_ns - now;
	if (driver) {
		r->is_enforced = driver->can & RF_FENCE_AT_ANY;
		r->is_drained = (driver->can | v.can) & RF_FENCE_CAN_DRAIN;
	}
	return v.role;
}

/*
 * Asks the daemon whether the lease is still valid. Waiting for an event from the daemon is not
 * enough, because a hung daemon lets the lease expire without sending any event.
 */
int rfl_check_now(struct ringfence *r)
{
	int role = refresh_lease(r);
	bool has_expired = rf_ctl_now_ns() >= r->deadline_ns;

	schedule_lease_query(r);
	if (role >= 0 && role != RF_ROLE_ACTIVE)
		return rfl_mark_lease_lost(r, r->session ? HOST_LEASE_ENDED
							 : "This host is no longer the leader");
	r->is_final = has_expired && !r->is_enforced;
	if (has_expired && role < 0)
		return rfl_mark_lease_lost(
			r, "The lease has expired and the daemon does not answer");
	if (has_expired && !r->is_enforced)
		return rfl_mark_lease_lost(r, "The lease has expired");
	*r->error = 0;
	return 1;
}

/*
 * Closes the connection on which the daemon reports leadership changes. close() alone is not
 * enough if a forked process still holds the file descriptor: the daemon would not notice, and
 * epoll would keep reporting the socket. See "Questions and answers" in epoll(7).
 */
static void close_run_connection(struct ringfence *r)
{
	epoll_ctl(r->epoll, EPOLL_CTL_DEL, r->run_fd, NULL);
	shutdown(r->run_fd, SHUT_RDWR);
	close(r->run_fd);
	r->run_fd = -1;
}

/* Reads the connection's packets. Returns 0, or -errno if the connection is unusable. */
static int read_lease_events(struct ringfence *r, int timeout_ms)
{
	union rf_ctl_packet p;

	for (int i = 0; i < EVENTS_PER_CHECK; i++) {
		int rc = r->run_fd < 0 ? -EPIPE
				       : rf_ctl_receive(r->run_fd, &p, i ? 0 : timeout_ms);

		if (rc <= 0)
			return rc;
		if (p.h.kind == RF_CTL_DONE && p.done.code == RF_EXIT_AGAIN)
			return -EAGAIN;
		if (p.h.kind == RF_CTL_EVENT && p.event.event == RF_CTL_EV_END &&
		    p.event.role == RF_ROLE_ACTIVE)
			r->stop_ns = p.event.deadline_ns;
		if (p.h.kind == RF_CTL_DONE
			    ? p.done.code != RF_EXIT_YES
			    : p.h.kind == RF_CTL_EVENT && p.event.event == RF_CTL_EV_END)
			return rfl_mark_lease_lost(r, r->session ? HOST_LEASE_ENDED
								 : "The leadership has ended");
	}
	return 0;
}

static void replace_connection(struct ringfence *r)
{
	const bool is_due = rf_ctl_now_ns() >= r->reconnect_ns;

	if (is_due)
		r->reconnect_ns = rf_ctl_now_ns() + RECONNECT_MS * MS_NS;
	rfl_arm_timer(r, r->reconnect_ns);
	if (r->run_fd >= 0)
		close_run_connection(r);
	if (!is_due)
		return;
	rfl_session_reconnect(r);
	if (r->run_fd >= 0 && read_lease_events(r, RECONNECT_MS) < 0)
		close_run_connection(r);
}

int ringfence_check(struct ringfence *r)
{
	const char *cause;
	int rc;

	if (!r->held || r->lost)
		return 0;
	rc = read_lease_events(r, 0);
	if (rc < 0 && rfl_can_reconnect(r)) {
		replace_connection(r);
		rc = 0;
	}
	if (r->lost)
		return 0;
	if (rc < 0) {
		r->is_final = true;
		return rfl_mark_lease_lost(r, "The connection to the daemon was lost");
	}
	cause = r->isolation.check ? r->isolation.check(r) : NULL;
	if (cause) {
		r->is_final = true;
		return rfl_mark_lease_lost(r, cause);
	}
	if (r->run_fd < 0)
		rfl_arm_timer(r, r->reconnect_ns);
	else if (r->reconnect_ns)
		rfl_arm_timer(r, r->isolation.check ? r->next_query_ns : 0);
	*r->error = 0;
	return r->never_expires || rf_ctl_now_ns() < r->next_query_ns ? 1 : rfl_check_now(r);
}

/*
 * Updates the deadline by which the application must stop after the leadership has ended. The
 * deadline can be extended in two cases:
 * - The node gives up the leadership voluntarily. The daemon then keeps renewing the lease
 *   until the application has stopped.
 * - The fence is a persistent reservation. The storage then rejects the application's writes
 *   until this host becomes leader again. A running daemon does not become leader before the
 *   application has stopped, and a restarted daemon first waits for one lease time. Each reply
 *   from the daemon therefore gives the application one more lease time.
 */
static void follow_stopping_lease(struct ringfence *r)
{
	uint64_t queried_ns = rf_ctl_now_ns();
	char reason[sizeof(r->error)];
	bool is_waiting;
	int role;

	memcpy(reason, r->error, sizeof(reason));
	role = refresh_lease(r);
	memcpy(r->error, reason, sizeof(reason));
	is_waiting = role == RF_ROLE_ACTIVE || role == RF_ROLE_CLOSING;
	if (r->is_enforced && is_waiting)
		r->deadline_ns = queried_ns + r->longest_lease_ns;
	r->is_final = (role >= 0 && !is_waiting) || rf_ctl_now_ns() >= r->deadline_ns;
	schedule_lease_query(r);
}

uint64_t ringfence_stop_deadline_ns(struct ringfence *r)
{
	uint64_t now = rf_ctl_now_ns();

	if (!r->held)
		return 0;
	if (r->is_drained)
		return r->stop_ns;
	if (r->lost && !r->is_final && (now >= r->next_query_ns || now >= r->deadline_ns))
		follow_stopping_lease(r);
	return MIN(r->stop_ns, r->deadline_ns + r->grace_ns / STOP_SHARE);
}

static int open_run_connection(struct ringfence *r)
{
	struct rf_ctl_request q = {.verb = RF_CTL_RUN};
	struct epoll_event e = {.events = EPOLLIN};
	int rc;

	if (r->session)
		q = (struct rf_ctl_request){.verb = RF_CTL_SESSION,
					    .epoch = r->session,
					    .timeout_ms = RFL_RESTART_TIMEOUT_MS};
	r->run_fd = rf_ctl_connect_within(r->path, q.timeout_ms + RF_CTL_REPLY_TIMEOUT_MS);
	if (r->run_fd < 0)
		return record_socket_error(r, r->run_fd);
	rc = query_on_connection(r, r->run_fd, &q, &(struct rfl_query){0});
	if (!rc && epoll_ctl(r->epoll, EPOLL_CTL_ADD, r->run_fd, &e) < 0)
		rc = rfl_fail(r, -errno,
			      "Failed to add the daemon connection to the epoll set: %s",
			      rf_error_text(errno));
	if (rc)
		close_run_connection(r);
	return rc;
}

static void begin_leadership(struct ringfence *r, const struct rf_ctl_event *e)
{
	r->held = true;
	r->lost = r->is_final = r->is_enforced = r->is_drained = false;
	r->begin_event = *e;
	r->deadline_ns = e->deadline_ns;
	r->grace_ns = r->longest_lease_ns = 0;
	r->stop_ns = UINT64_MAX;
	r->epoch = e->epoch;
	r->incarnation = e->incarnation;
	*r->error = 0;
	schedule_lease_query(r);
}

void rfl_session_detach(struct ringfence *r)
{
	union rf_ctl_packet p;

	rfl_session_withdraw(r);
	if (r->presence_fd >= 0)
		close(r->presence_fd);
	r->presence_fd = -1;
	r->reconnect_ns = 0;
	rfl_arm_timer(r, r->lost);
	if (r->run_fd < 0)
		return;
	/* The ID is free again when the daemon has closed its end. */
	shutdown(r->run_fd, SHUT_WR);
	while (rf_ctl_receive(r->run_fd, &p, RF_CTL_REPLY_TIMEOUT_MS) > 0)
		;
	close_run_connection(r);
}

int rfl_session_attach(struct ringfence *r)
{
	union rf_ctl_packet p;
	int rc;

	rfl_session_announce(r);
	rc = open_run_connection(r);
	/* The daemon sends this event at once if the lease is active. */
	if (!rc && (rc = rf_ctl_receive(r->run_fd, &p, RF_CTL_REPLY_TIMEOUT_MS)) >= 0)
		rc = rc && p.h.kind == RF_CTL_EVENT && p.event.event == RF_CTL_EV_BEGIN &&
				     p.event.epoch == r->epoch
			     ? 0
			     : -ESTALE;
	if (rc) {
		rfl_session_detach(r);
		return rc;
	}
	r->deadline_ns = p.event.deadline_ns;
	schedule_lease_query(r);
	if (r->isolation.check)
		rfl_arm_timer(r, r->next_query_ns = 1);
	return 0;
}

long long rfl_ms_until(uint64_t end_ns)
{
	uint64_t now = rf_ctl_now_ns();

	if (end_ns == UINT64_MAX)
		return -1;
	return now < end_ns ? (long long)((end_ns - now) / 1000000u) + 1 : 0;
}

int ringfence_acquire(struct ringfence *r, int timeout_ms)
{
	uint64_t end =
		timeout_ms < 0 ? UINT64_MAX : rf_ctl_now_ns() + (uint64_t)timeout_ms * 1000000u;
	union rf_ctl_packet p;
	int rc = 0;

	if (r->held)
		return rfl_fail(r, -EALREADY,
				"%s: This handle has already acquired the leadership. Call "
				"ringfence_release() before acquiring it again",
				r->volume);
	if (r->run_fd < 0)
		rc = open_run_connection(r);
	while (!rc) {
		int got = rf_ctl_receive(r->run_fd, &p, rfl_ms_until(end));

		if (got > 0 && p.h.kind == RF_CTL_EVENT && p.event.event == RF_CTL_EV_BEGIN) {
			begin_leadership(r, &p.event);
			return 0;
		}
		/*
		 * After an error, close the socket so that the next ringfence_acquire()
		 * reconnects.
		 */
		if (got < 0) {
			rc = record_socket_error(r, got);
			close_run_connection(r);
		} else if (rf_ctl_now_ns() >= end) {
			rc = rfl_fail(r, -ETIMEDOUT,
				      "%s: Timed out while waiting for this host to become the "
				      "leader",
				      r->volume);
		}
	}
	return rc;
}

int ringfence_release(struct ringfence *r)
{
	struct rf_ctl_request q = {.verb = RF_CTL_QUIET, .epoch = r->epoch};

	if (!r->held)
		return rfl_fail(
			r, -EINVAL,
			"%s: Cannot release the leadership, because it was not acquired",
			r->volume);
	/* A timeout closes the connection, which would also release the locks of a session. */
	if (r->session && !r->lost)
		q.timeout_ms = RFL_RESTART_TIMEOUT_MS;
	if (r->lost)
		rfl_session_withdraw(r);
	r->held = r->lost = false;
	r->deadline_ns = 0;
	rfl_arm_timer(r, 0);
	if (query_on_connection(r, r->run_fd, &q, &(struct rfl_query){0}))
		close_run_connection(
			r); /* The release request failed, so close the connection. The daemon
			       treats that as a release of the leadership too. */
	return 0;
}

int rfl_open(struct ringfence **handle, const char *volume, const char *path, uint64_t session)
{
	struct ringfence *r = calloc(1, sizeof(*r));
	struct epoll_event e = {.events = EPOLLIN};

	*handle = r;
	if (!r)
		return -ENOMEM;
	r->session = session;
	r->run_fd = r->presence_fd = r->timer = -1;
	r->epoll = epoll_create1(EPOLL_CLOEXEC);
	path = path ? path : RF_CTL_PATH;
	if (strlen(volume) >= sizeof(r->volume))
		return rfl_fail(r, -EINVAL,
				"Invalid volume name. A volume name has at most %zu characters",
				sizeof(r->volume) - 1);
	if (strlen(path) >= sizeof(r->path))
		return rfl_fail(r, -EINVAL, "%s: The socket path is too long", path);
	memcpy(r->volume, volume, strlen(volume));
	memcpy(r->path, path, strlen(path));
	r->timer = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC | TFD_NONBLOCK);
	if (r->epoll < 0 || r->timer < 0 ||
	    epoll_ctl(r->epoll, EPOLL_CTL_ADD, r->timer, &e) < 0)
		return rfl_fail(r, -errno,
				"Failed to create the epoll and timer file descriptors: %s",
				rf_error_text(errno));
	if (session)
		rfl_session_announce(r);
	return open_run_connection(r);
}

int ringfence_open(struct ringfence **handle, const char *volume, const char *path)
{
	return rfl_open(handle, volume, path, 0);
}

void ringfence_close(struct ringfence *r)
{
	if (!r)
		return;
	/* The daemon tests this file when the connection closes. */
	if (r->presence_fd >= 0)
		close(r->presence_fd);
	if (r->run_fd >= 0)
		close(r->run_fd);
	if (r->timer >= 0)
		close(r->timer);
	if (r->epoll >= 0)
		close(r->epoll);
	free(r);
}

const char *ringfence_error(const struct ringfence *r)
{
	return r ? r->error : "out of memory";
}

int ringfence_fd(const struct ringfence *r)
{
	return r->epoll;
}

uint64_t ringfence_epoch(const struct ringfence *r)
{
	return r->epoch;
}

uint64_t ringfence_incarnation(const struct ringfence *r)
{
	return r->incarnation;
}

uint64_t ringfence_deadline_ns(const struct ringfence *r)
{
	return r->lost ? 0 : r->deadline_ns;
}
