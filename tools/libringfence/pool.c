/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Implements the sessions and locks of a pool. The API is documented in ringfence/ringfence.h.
 */
#include <errno.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/random.h>
#include <unistd.h>

#include "pool.h"
#include "ringfence/drivers.h"
#include "ringfence/error.h"

/* These bound the interval between the attempts of a request that the daemon does not queue. */
#define RETRY_MIN_MS 8
#define RETRY_MAX_MS 512
/* A request that has waited for this time detaches its session. */
#define DETACH_MS 20
#define ATTACH_RETRY_MS 1000

static_assert(RINGFENCE_LOCK_PERSISTENT == RF_CTL_LOCK_PERSISTENT &&
		      RINGFENCE_LOCK_ORPHAN == RF_CTL_LOCK_ORPHAN &&
		      RINGFENCE_LOCK_WAIT == RF_CTL_LOCK_WAIT &&
		      RINGFENCE_SHARED == RF_MODE_SHARED &&
		      RINGFENCE_EXCLUSIVE == RF_MODE_EXCLUSIVE &&
		      RINGFENCE_LOCK_NAME_MAX + 1 == RF_LOCK_NAME_BYTES,
	      "the API and the control protocol must use the same values");

/* Limits how often a request is sent if the daemon exits before it replies. */
#define RFL_RESTARTS_MAX 16
#define RFL_NO_MEMORY_TEXT "Failed to query ringfenced: Cannot allocate memory."

/* Holds one request for a pool, and the rows of its reply. */
struct rfl_pool_call {
	const char *socket;
	struct rf_ctl_request request;
	struct rf_ctl_lock_arg lock;
	uint64_t until_ns; /* Holds the deadline for the reply, or UINT64_MAX. */
	/* Holds the time until which the daemon may queue a LOCK request; 0 = do not wait. */
	uint64_t queue_until_ns;
	struct rf_ctl_result result;
	/* Holds the time that each report of a running flush leaves for the reply. */
	long long reply_ms;
	struct ringfence_pool *session; /* Holds the session of a LOCK request. */
	bool has_pin;                   /* The call counts in session->pins. */
	int sent_fd, received_fd;       /* Only a JOB request uses these descriptors. */
	/* Each reply appends its rows to this array. The caller frees it. */
	union rfl_pool_row {
		struct rf_ctl_head h;
		struct rf_ctl_pool pool;
		struct rf_ctl_device device;
		struct rf_ctl_host host;
		struct rf_ctl_holder holder;
	} *row;
	size_t rows, capacity;
	bool is_out_of_memory;
};

/*
 * Sends the requests of the pool API. Each request has a connection of its own, so threads
 * share no state and a slow request does not delay the others.
 */

/* Stores a message in `failure` unless that is NULL, and returns `error`. */
__attribute__((format(printf, 3, 4))) static int set_failure(struct ringfence_failure *failure,
							     int error, const char *format, ...)
{
	va_list ap;

	if (!failure)
		return error;
	memset(failure, 0, sizeof(*failure));
	va_start(ap, format);
	vsnprintf(failure->text, sizeof(failure->text), format, ap);
	va_end(ap);
	return error;
}

/* Describes an error of client.h, and returns the errno that the pool API documents for it. */
static int fail_with_socket_error(struct ringfence_failure *failure, const char *socket,
				  int error)
{
	char text[sizeof(failure->text)];

	if (error == -ETIMEDOUT || error == -EAGAIN)
		return set_failure(
			failure, -ETIMEDOUT,
			"%s: Timed out waiting for ringfenced. Run `ringfence status` to check "
			"the daemon, the quorum disks and the other hosts.",
			socket);
	rf_ctl_format_error(text, sizeof(text), socket, error);
	if (error == -ENOENT || error == -EPIPE)
		error = -ECONNREFUSED;
	return set_failure(failure, error == -ENAMETOOLONG ? -EINVAL : error, "%s", text);
}

uint64_t rfl_deadline_after(long long timeout_ms)
{
	return timeout_ms < 0 ? UINT64_MAX : rf_ctl_now_ns() + (uint64_t)timeout_ms * 1000000u;
}

static bool is_lock_name_valid(const char *name)
{
	size_t n = 0;

	while ((unsigned char)name[n] >= ' ' && name[n] != 0x7f)
		n++;
	return n && n <= RINGFENCE_LOCK_NAME_MAX && !name[n];
}

/* Stores the names of the pool and the lock (or NULL) in a request. Returns 0 or -EINVAL. */
static int set_names(struct rfl_pool_call *c, const char *pool, const char *lock,
		     struct ringfence_failure *failure)
{
	if (strlen(pool) >= sizeof(c->request.volume))
		return set_failure(failure, -EINVAL,
				   "Invalid pool name. The name is too long.");
	if (lock && !is_lock_name_valid(lock))
		return set_failure(
			failure, -EINVAL,
			"%s: Invalid lock name. Use 1 to %u bytes without control characters.",
			pool, RINGFENCE_LOCK_NAME_MAX);
	snprintf(c->request.volume, sizeof(c->request.volume), "%s", pool);
	snprintf(c->lock.name, sizeof(c->lock.name), "%s", lock ? lock : "");
	return 0;
}

/* A session that a child shares must stay open, so the library counts the forks. */
static _Atomic unsigned fork_count;

static void count_fork(void)
{
	fork_count++;
}

static void start_counting_forks(void)
{
	pthread_atfork(count_fork, NULL, NULL);
}

static void detach_if_only_waiting(struct ringfence_pool *s)
{
	pthread_mutex_lock(&s->mutex);
	if (!s->pins && !s->is_detached && s->forks == fork_count) {
		s->is_detached = true;
		rfl_session_detach(s->lease);
	}
	pthread_mutex_unlock(&s->mutex);
}

/* Opens a detached session again. The caller holds the mutex. Returns false on failure. */
static bool attach_session(struct ringfence_pool *s)
{
	const int rc = !s->is_detached ? 0
		       : *s->is_lost   ? -ESTALE
				       : rfl_session_attach(s->lease);

	s->is_detached = rc != 0;
	if (rc == -ESTALE) {
		*s->is_lost = true;
		rfl_mark_lease_lost(s->lease, "Its lease has ended");
	} else if (rc) {
		rfl_arm_timer(s->lease, rfl_deadline_after(ATTACH_RETRY_MS));
	}
	return !rc;
}

/* Keeps the session open in the daemon. Returns false if it cannot be opened. */
static bool pin_session(struct rfl_pool_call *c)
{
	pthread_mutex_lock(&c->session->mutex);
	if (!c->has_pin && attach_session(c->session)) {
		c->session->pins++;
		c->has_pin = true;
	}
	pthread_mutex_unlock(&c->session->mutex);
	return c->has_pin;
}

/* Call this only if the request has certainly not acquired its lock. */
static void unpin_session(struct rfl_pool_call *c)
{
	pthread_mutex_lock(&c->session->mutex);
	c->session->pins -= c->has_pin;
	c->has_pin = false;
	pthread_mutex_unlock(&c->session->mutex);
}

static void collect_pool_row(struct rfl_pool_call *c, const union rf_ctl_packet *p)
{
	if (c->rows == c->capacity) {
		size_t capacity = 2 * c->capacity + 4;
		void *grown = reallocarray(c->row, capacity, sizeof(*c->row));

		c->is_out_of_memory |= !grown;
		if (!grown)
			return;
		c->row = grown;
		c->capacity = capacity;
	}
	memcpy(&c->row[c->rows++], p, sizeof(*c->row));
}

/* Reads a reply, and acts on the rows that precede its result. Returns 0 or -errno. */
static int read_pool_reply(struct rfl_pool_call *c, int fd, struct rf_ctl_done *done)
{
	int *passed = c->request.verb == RF_CTL_JOB ? &c->received_fd : NULL;
	uint64_t detach_ns = UINT64_MAX;

	for (union rf_ctl_packet p;;) {
		const int rc = rf_ctl_receive_fd(
			fd, &p, rfl_ms_until(MIN(c->until_ns, detach_ns)), passed);

		if (rc < 0 || (!rc && detach_ns == UINT64_MAX))
			return rc ?: -ETIMEDOUT;
		if (!rc) {
			detach_if_only_waiting(c->session);
			detach_ns = UINT64_MAX;
		} else if (p.h.kind == RF_CTL_DONE) {
			*done = p.done;
			/* A request that the daemon displaces has only probes, and no result.
			 */
			if (done->code == RF_EXIT_AGAIN && c->result.error == EAGAIN)
				c->result.error = 0;
			return 0;
		} else if (p.h.kind != RF_CTL_ROW_RESULT) {
			collect_pool_row(c, &p);
		} else if (c->session && p.result.error == ENOTCONN) {
			detach_ns = rfl_deadline_after(DETACH_MS);
		} else if (c->session && p.result.error == EINPROGRESS) {
			pin_session(c);
		} else if (c->session && p.result.error == EALREADY) {
			c->until_ns = MAX(c->until_ns, rfl_deadline_after(c->reply_ms));
		} else {
			c->result = p.result;
		}
	}
}

static int exchange_packets(struct rfl_pool_call *c, struct rf_ctl_done *done)
{
	const uint16_t verb = c->request.verb;
	long long left_ms = rfl_ms_until(c->until_ns);
	int fd = rf_ctl_connect_within(c->socket, left_ms < 0 ? INT32_MAX : left_ms), rc;

	if (fd < 0)
		return fd;
	if (verb == RF_CTL_LOCK)
		c->lock.wait_ms = (uint32_t)rfl_ms_until(c->queue_until_ns);
	rc = rf_ctl_send_fd(fd, &c->request, &c->lock,
			    verb == RF_CTL_LOCK || verb == RF_CTL_HOLDERS ? sizeof(c->lock) : 0,
			    verb == RF_CTL_JOB ? c->sent_fd : -1)
		     ?: read_pool_reply(c, fd, done);
	close(fd);
	return rc;
}

/* Sends a request, and repeats it if the daemon restarts. Returns 0 or -errno. */
static int call_daemon(struct rfl_pool_call *c, struct ringfence_failure *failure)
{
	const size_t earlier_rows = c->rows;
	struct rf_ctl_done done = {0};
	int rc = -EPIPE;

	c->socket = c->socket ? c->socket : RF_CTL_PATH;
	for (int i = 0; i < RFL_RESTARTS_MAX && rc == -EPIPE; i++) {
		c->rows = earlier_rows;
		c->result = (struct rf_ctl_result){0};
		rc = exchange_packets(c, &done);
	}
	if (rc)
		return fail_with_socket_error(failure, c->socket, rc);
	if (c->is_out_of_memory)
		return set_failure(failure, -ENOMEM, RFL_NO_MEMORY_TEXT);
	if (done.code == RF_EXIT_NO_SUCH)
		rc = -ENODEV;
	else
		rc = done.code == RF_EXIT_AGAIN ? -EBUSY : rfl_exit_code_to_errno(done.code);
	return set_failure(failure, -(int)c->result.error ?: rc, "%s", done.text);
}

/* Implements the libringfence functions that list pools and the holders of their locks. */

/* Limits the wait for one part of a list that the daemon reads from the quorum disks. */
#define HOLDERS_TIMEOUT_MS 60000

/* Converts a POOL row and the rows that belong to it. Returns false if memory ran out. */
static bool convert_pool(struct ringfence_pool_info *p, const union rfl_pool_row *row,
			 size_t rows)
{
	const struct rf_driver_facts *driver = rf_driver_facts(row->pool.fence);

	*p = (struct ringfence_pool_info){.epoch = row->pool.epoch,
					  .node = row->pool.node,
					  .nodes = row->pool.nodes,
					  .is_enforced =
						  driver && driver->can & RF_FENCE_AT_ANY,
					  .device = calloc(rows, sizeof(*p->device)),
					  .host = calloc(rows, sizeof(*p->host))};
	if (!p->device || !p->host)
		return false;
	memcpy(p->name, row->pool.name, sizeof(p->name));
	memcpy(p->uuid, row->pool.uuid, sizeof(p->uuid));
	memcpy(p->fence, row->pool.fence, sizeof(p->fence));
	for (size_t i = 1; i < rows && row[i].h.kind != RF_CTL_ROW_POOL; i++)
		if (row[i].h.kind == RF_CTL_ROW_DEVICE) {
			memcpy(p->device[p->devices++], row[i].device.path, sizeof(*p->device));
		} else if (row[i].h.kind == RF_CTL_ROW_HOST) {
			struct ringfence_host *h = &p->host[p->hosts++];

			memcpy(h->name, row[i].host.name, sizeof(h->name));
			h->epoch = row[i].host.epoch;
			h->node = row[i].host.node;
			h->is_alive = row[i].host.is_alive;
		}
	return true;
}

/* Works like ringfence_pool_list(), but lists only the pool `name` unless that is NULL. */
static int list_pools(const char *socket, const char *name, struct ringfence_pool_info **pools,
		      struct ringfence_failure *failure)
{
	struct rfl_pool_call c = {.socket = socket,
				  .request.verb = RF_CTL_POOLS,
				  .until_ns = rfl_deadline_after(RFL_RESTART_TIMEOUT_MS)};
	int rc = call_daemon(&c, failure), count = 0;
	struct ringfence_pool_info *list = rc ? NULL : calloc(c.rows + 1, sizeof(*list));
	bool is_complete = list != NULL;

	for (size_t i = 0; is_complete && i < c.rows; i++)
		if (c.row[i].h.kind == RF_CTL_ROW_POOL &&
		    (!name || !strcmp(c.row[i].pool.name, name)))
			is_complete = convert_pool(&list[count++], c.row + i, c.rows - i);
	free(c.row);
	*pools = is_complete ? list : NULL;
	if (is_complete)
		return count;
	ringfence_pool_list_free(list, count);
	return rc ? rc : set_failure(failure, -ENOMEM, RFL_NO_MEMORY_TEXT);
}

int ringfence_pool_list(const char *socket, struct ringfence_pool_info **pools,
			struct ringfence_failure *failure)
{
	return list_pools(socket, NULL, pools, failure);
}

int rfl_pool_find(const char *socket, const char *name, struct ringfence_pool_info **pool,
		  struct ringfence_failure *failure)
{
	int count = list_pools(socket, name, pool, failure);

	if (count)
		return count < 0 ? count : 0;
	return set_failure(failure, -ENODEV,
			   "Pool \"%s\" is not configured on this host. Run `ringfence "
			   "status` to list the pools.",
			   name);
}

bool rfl_pool_identify(const char *socket, const uint8_t *uuid, struct rf_ctl_pool *pool)
{
	struct rfl_pool_call c = {.socket = socket,
				  .request.verb = RF_CTL_POOLS,
				  .until_ns = rfl_deadline_after(RF_CTL_REPLY_TIMEOUT_MS)};
	const int rc = call_daemon(&c, NULL);
	bool is_found = false;

	for (size_t i = 0; !rc && !is_found && i < c.rows; i++) {
		*pool = c.row[i].pool;
		is_found = pool->h.kind == RF_CTL_ROW_POOL &&
			   !memcmp(pool->uuid, uuid, sizeof(pool->uuid));
	}
	free(c.row);
	return is_found;
}

void ringfence_pool_list_free(struct ringfence_pool_info *pools, int count)
{
	for (int i = 0; pools && i < count; i++) {
		free(pools[i].device);
		free(pools[i].host);
	}
	free(pools);
}

static struct ringfence_holder convert_holder(const struct rf_ctl_holder *row)
{
	struct ringfence_holder h = {.epoch = row->epoch,
				     .node = row->node,
				     .mode = row->mode,
				     .flags = row->flags,
				     .pid = row->pid};

	memcpy(h.name, row->name, sizeof(h.name));
	memcpy(h.host, row->host, sizeof(h.host));
	return h;
}

static int list_holders(const char *socket, const char *pool, const char *name, uint16_t flags,
			struct ringfence_holder **holders, struct ringfence_failure *failure)
{
	struct rfl_pool_call c = {
		.socket = socket, .request.verb = RF_CTL_HOLDERS, .lock.flags = flags};
	int rc = set_names(&c, pool, name, failure), count = 0;

	for (bool has_more = true; !rc && has_more; has_more = c.lock.cursor != 0) {
		c.until_ns = rfl_deadline_after(flags & RF_CTL_LOCK_PROCESSES
							? RF_CTL_REPLY_TIMEOUT_MS
							: HOLDERS_TIMEOUT_MS);
		rc = call_daemon(&c, failure);
		c.lock.cursor = c.result.cursor;
	}
	*holders = rc ? NULL : calloc(c.rows + 1, sizeof(**holders));
	for (size_t i = 0; *holders && i < c.rows; i++)
		if (c.row[i].h.kind == RF_CTL_ROW_HOLDER)
			(*holders)[count++] = convert_holder(&c.row[i].holder);
	free(c.row);
	return *holders ? count : rc ?: set_failure(failure, -ENOMEM, RFL_NO_MEMORY_TEXT);
}

int ringfence_pool_holders(const char *socket, const char *pool, const char *name,
			   unsigned flags, struct ringfence_holder **holders,
			   struct ringfence_failure *failure)
{
	*holders = NULL;
	if (flags & ~RINGFENCE_HOLDERS_LOCAL)
		return set_failure(failure, -EINVAL, "Invalid flags for the list of holders.");
	return list_holders(socket, pool, name, flags ? RF_CTL_LOCK_LOCAL : 0, holders,
			    failure);
}

int rfl_pool_list_processes(const char *socket, const char *pool, const char *name,
			    struct ringfence_holder **rows, struct ringfence_failure *failure)
{
	return list_holders(socket, pool, name, RF_CTL_LOCK_LOCAL | RF_CTL_LOCK_PROCESSES, rows,
			    failure);
}

/* ---- Sessions and locks ---- */

/* Sleeps before a further attempt, but not beyond `until_ns`. Returns the next delay. */
static int back_off(int delay_ms, uint64_t until_ns)
{
	/* The jitter keeps the waiting programs from retrying at the same moment. */
	const int ms = delay_ms - (int)(rf_ctl_now_ns() / 1000 % (unsigned)(delay_ms / 2));

	poll(NULL, 0, (int)rfl_ms_until(MIN(until_ns, rfl_deadline_after(ms - 1))));
	return MIN(2 * delay_ms, RETRY_MAX_MS);
}

static int fail_without_lease(const char *pool, struct ringfence_failure *failure)
{
	return set_failure(failure, -ESTALE,
			   "%s: Cannot use locks, because this host's lease in the pool is not "
			   "active. Run `ringfence status` to see why.",
			   pool);
}

/* Connects a session if this host's lease is active. Returns 0 or -errno. */
static int connect_session(struct ringfence_pool *s, const char *volume, const char *socket,
			   struct ringfence_failure *failure)
{
	int rc = -EPIPE;

	for (int i = 0; i < RFL_RESTARTS_MAX && rc == -EPIPE; i++) {
		uint64_t id;

		if (getrandom(&id, sizeof(id), 0) != sizeof(id))
			return set_failure(failure, -errno,
					   "Failed to create a session ID: %s.",
					   rf_error_text(errno));
		ringfence_close(s->lease);
		rc = rfl_open(&s->lease, volume, socket, id | 1);
	}
	if (!rc) {
		/* Even an active lease is reported in a separate packet, which a restart can
		 * delay. */
		s->lease->never_expires = s->at_open->is_enforced;
		rc = ringfence_acquire(s->lease, RFL_RESTART_TIMEOUT_MS);
		if (rc == -ETIMEDOUT)
			return fail_without_lease(volume, failure);
	}
	if (rc && s->lease && s->lease->socket_error)
		return fail_with_socket_error(failure, s->lease->path, s->lease->socket_error);
	return rc ? set_failure(failure, rc == -EAGAIN ? -EBUSY : rc, "%s",
				ringfence_error(s->lease))
		  : 0;
}

/* Waits for the lease and for a free slot without occupying one. Returns 0 or -errno. */
static int open_when_active(struct ringfence_pool *s, const char *name, const char *socket,
			    uint64_t until_ns, struct ringfence_failure *failure)
{
	for (int delay_ms = RETRY_MIN_MS;; delay_ms = back_off(delay_ms, until_ns)) {
		int rc;

		ringfence_pool_list_free(s->at_open, 1);
		rc = rfl_pool_find(socket, name, &s->at_open, failure);
		if (rc)
			return rc;
		rc = s->at_open->epoch ? connect_session(s, name, socket, failure)
				       : fail_without_lease(name, failure);
		if ((rc != -ESTALE && rc != -EBUSY) || !rfl_ms_until(until_ns))
			return rc;
		ringfence_close(s->lease);
		s->lease = NULL;
	}
}

int ringfence_pool_open(struct ringfence_pool **session, const char *name, const char *socket,
			int timeout_ms, struct ringfence_failure *failure)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	struct ringfence_pool *s = calloc(1, sizeof(*s));
	int rc;

	*session = NULL;
	if (!s)
		return set_failure(failure, -ENOMEM, RFL_NO_MEMORY_TEXT);
	pthread_once(&once, start_counting_forks);
	s->forks = fork_count;
	pthread_mutex_init(&s->mutex, NULL);
	s->is_lost = mmap(NULL, sizeof(*s->is_lost), PROT_READ | PROT_WRITE,
			  MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	rc = s->is_lost == MAP_FAILED
		     ? set_failure(failure, -ENOMEM, RFL_NO_MEMORY_TEXT)
		     : open_when_active(s, name, socket, rfl_deadline_after(timeout_ms),
					failure);
	if (rc)
		ringfence_pool_close(s);
	else
		*session = s;
	return rc;
}

void ringfence_pool_close(struct ringfence_pool *s)
{
	if (!s)
		return;
	ringfence_close(s->lease);
	pthread_mutex_destroy(&s->mutex);
	munmap((void *)s->is_lost, sizeof(*s->is_lost));
	ringfence_pool_list_free(s->at_open, 1);
	free(s);
}

int ringfence_pool_fd(const struct ringfence_pool *s)
{
	return ringfence_fd(s->lease);
}

uint64_t ringfence_pool_epoch(const struct ringfence_pool *s)
{
	return ringfence_epoch(s->lease);
}

int ringfence_pool_check(struct ringfence_pool *s, struct ringfence_failure *failure)
{
	int is_valid;

	pthread_mutex_lock(&s->mutex);
	if (!s->waiters)
		attach_session(s);
	else if (s->is_detached && !*s->is_lost)
		rfl_arm_timer(s->lease, 0);
	is_valid = (s->is_detached || ringfence_check(s->lease)) && !*s->is_lost;
	if (!is_valid) {
		/* The shared timer wakes the other processes, so the flag is set first. */
		*s->is_lost = true;
		rfl_mark_lease_lost(s->lease,
				    "Another process of the session has noticed that");
		set_failure(failure, 0, "%s.", ringfence_error(s->lease));
	}
	pthread_mutex_unlock(&s->mutex);
	return is_valid;
}

void ringfence_pool_set_isolation_timeout(struct ringfence_pool *s, int timeout_ms)
{
	pthread_mutex_lock(&s->mutex);
	if (s->lease->never_expires)
		rfl_isolation_set_timeout(s->lease, timeout_ms);
	pthread_mutex_unlock(&s->mutex);
}

/* Returns true if a request may succeed later, because the daemon is busy or restarting. */
static bool is_daemon_unavailable(const struct ringfence_pool *s, int rc)
{
	return rc == -EBUSY || (rc == -ECONNREFUSED && s->lease->never_expires);
}

/* Sends a LOCK request once. Returns 0 or -errno. */
static int request_lock(struct rfl_pool_call *c, struct ringfence_failure *cause)
{
	const bool is_sent = c->request.node & RF_CTL_DETACHABLE || pin_session(c);
	const int rc = is_sent ? call_daemon(c, cause) : 0;

	if (!rc && (!is_sent || !pin_session(c)))
		return set_failure(cause, -EBUSY, "%s", "Failed to open the session again.");
	if (rc == -EAGAIN || (rc == -EBUSY && c->result.error))
		unpin_session(c);
	if (rc == -EBUSY && c->request.node & RF_CTL_DETACHABLE)
		detach_if_only_waiting(c->session);
	return rc;
}

/*
 * Sends a LOCK request. If `waits` is true, the daemon queues it until `until_ns`. A daemon
 * whose control socket is nearly full refuses that. The request is then repeated.
 */
static int call_until_free(struct rfl_pool_call *c, bool waits, uint64_t until_ns,
			   struct ringfence_failure *cause)
{
	c->queue_until_ns = waits ? until_ns : 0;
	for (int delay_ms = RETRY_MIN_MS;;) {
		const int rc = request_lock(c, cause);
		const bool retries = waits && (rc == -EAGAIN || rc == -EHOSTDOWN || rc == -EIO);
		const bool is_unavailable = is_daemon_unavailable(c->session, rc);

		/* The lock may be free, and a request that does not wait has priority. */
		if (rc == -EBUSY && c->queue_until_ns && !c->result.error) {
			c->queue_until_ns = 0;
			continue;
		}
		if (is_unavailable && !ringfence_pool_check(c->session, cause))
			return -ESTALE;
		if (!rfl_ms_until(until_ns) || (!retries && !is_unavailable))
			return rc;
		delay_ms = back_off(delay_ms, until_ns);
		c->queue_until_ns = waits ? until_ns : 0;
		c->lock.flags |= retries || c->result.error ? RF_CTL_LOCK_WAIT : 0;
		c->rows = 0;
	}
}

/* Returns RF_CTL_DETACHABLE if the session may be detached during the call, and otherwise 0. */
static uint32_t begin_waiting(struct ringfence_pool *s)
{
	bool is_detachable;

	pthread_mutex_lock(&s->mutex);
	is_detachable = !s->pins;
	s->waiters += is_detachable;
	pthread_mutex_unlock(&s->mutex);
	return is_detachable ? RF_CTL_DETACHABLE : 0;
}

static void end_waiting(struct ringfence_pool *s, int rc)
{
	pthread_mutex_lock(&s->mutex);
	s->waiters--;
	/* An unresponsive daemon must not delay the return, so the next check then attaches. */
	if (!s->waiters && (rc == -EAGAIN || rc == -ESTALE)) {
		*s->is_lost |= rc == -ESTALE && s->is_detached;
		attach_session(s);
	} else if (s->is_detached) {
		rfl_arm_timer(s->lease, 1);
	}
	pthread_mutex_unlock(&s->mutex);
}

static int set_lock_mode(struct ringfence_pool *s, const char *name, enum ringfence_mode mode,
			 unsigned flags, int timeout_ms, struct ringfence_failure *failure)
{
	const bool waits = flags & RINGFENCE_LOCK_WAIT,
		   is_buffered = flags & RINGFENCE_LOCK_BUFFERED;
	struct rfl_pool_call c = {
		.session = s,
		.socket = s->lease->path,
		.request = {.verb = RF_CTL_LOCK,
			    .node = (is_buffered ? RF_CTL_BUFFERED : 0) |
				    (waits ? RF_CTL_PROBED : 0) |
				    (s->awaits_writes ? RF_CTL_AWAIT_WRITES : 0),
			    .epoch = s->lease->epoch},
		.lock = {.session = s->lease->session,
			 .mode = (uint16_t)mode,
			 .flags = flags & (RINGFENCE_LOCK_PERSISTENT | RINGFENCE_LOCK_ORPHAN)},
		.reply_ms =
			timeout_ms < 0 ? -1 : (long long)timeout_ms + RF_CTL_REPLY_TIMEOUT_MS};
	struct ringfence_failure cause;
	int rc = set_names(&c, s->lease->volume, name, failure);

	if (rc)
		return rc;
	if (is_buffered)
		s->is_buffered = true;
	c.lock.flags |= s->is_buffered ? RF_CTL_LOCK_GUARDED : 0;
	c.request.node |= waits && !(flags & RINGFENCE_LOCK_ORPHAN) ? begin_waiting(s) : 0;
	c.until_ns = rfl_deadline_after(c.reply_ms);
	rc = call_until_free(&c, waits, rfl_deadline_after(timeout_ms), &cause);
	if (c.request.node & RF_CTL_DETACHABLE)
		end_waiting(s, rc);
	if (rc)
		set_failure(failure, rc, "%s: Failed to %s \"%s\": %s%s", s->lease->volume,
			    mode == RINGFENCE_UNLOCKED ? "unlock" : "lock", name, cause.text,
			    rc == -EINVAL ? " Restart ringfenced if it was upgraded." : "");
	if (rc && failure && c.rows && c.row->h.kind == RF_CTL_ROW_HOLDER)
		failure->holder = convert_holder(&c.row->holder);
	free(c.row);
	/* A reply can arrive late, so a grant counts only if the lease is still valid. */
	if (!rc && mode != RINGFENCE_UNLOCKED && !ringfence_pool_check(s, failure))
		return -ESTALE;
	return rc;
}

static int call_for_job(const struct ringfence_pool *s, uint32_t action, int own_group,
			int timeout_ms, struct ringfence_failure *failure)
{
	struct rfl_pool_call c = {
		.socket = s->lease->path,
		.request = {.verb = RF_CTL_JOB, .node = action, .epoch = s->lease->session},
		.until_ns = rfl_deadline_after(timeout_ms),
		.sent_fd = own_group,
		.received_fd = -1};
	const int rc =
		set_names(&c, s->lease->volume, NULL, failure) ?: call_daemon(&c, failure);

	free(c.row);
	if (rc || action)
		return rc;
	if (c.received_fd >= 0)
		return c.received_fd;
	return set_failure(failure, -EPROTO, "ringfenced has passed no control group.");
}

int rfl_pool_start_job(struct ringfence_pool *s, int own_group,
		       struct ringfence_failure *failure)
{
	const uint64_t until_ns = rfl_deadline_after(RFL_RESTART_TIMEOUT_MS);

	for (int delay_ms = RETRY_MIN_MS;; delay_ms = back_off(delay_ms, until_ns)) {
		const int rc = call_for_job(s, 0, own_group, RFL_RESTART_TIMEOUT_MS, failure);

		if (!is_daemon_unavailable(s, rc) || !rfl_ms_until(until_ns))
			return rc;
		if (!ringfence_pool_check(s, failure))
			return -ESTALE;
	}
}

void rfl_pool_rename_job(struct ringfence_pool *s)
{
	call_for_job(s, RF_CTL_JOB_RENAME, -1, RF_CTL_REPLY_TIMEOUT_MS, NULL);
}

int rfl_pool_write_back(struct ringfence_pool *s, struct ringfence_failure *failure)
{
	for (int delay_ms = RETRY_MIN_MS;;
	     delay_ms = back_off(delay_ms, rfl_deadline_after(-1))) {
		const int rc = call_for_job(s, RF_CTL_JOB_WRITE_BACK, -1, -1, failure);

		if (rc != -ECONNREFUSED && rc != -EBUSY)
			return rc;
		if (!ringfence_pool_check(s, failure))
			return -ESTALE;
	}
}

int ringfence_lock(struct ringfence_pool *s, const char *name, enum ringfence_mode mode,
		   unsigned flags, int timeout_ms, struct ringfence_failure *failure)
{
	if ((mode != RINGFENCE_SHARED && mode != RINGFENCE_EXCLUSIVE) ||
	    flags & ~(RINGFENCE_LOCK_PERSISTENT | RINGFENCE_LOCK_ORPHAN | RINGFENCE_LOCK_WAIT |
		      RINGFENCE_LOCK_BUFFERED))
		return set_failure(failure, -EINVAL, "%s: Invalid lock mode or flags.",
				   s->lease->volume);
	return set_lock_mode(s, name, mode, flags, timeout_ms, failure);
}

int ringfence_unlock(struct ringfence_pool *s, const char *name, int timeout_ms,
		     struct ringfence_failure *failure)
{
	return set_lock_mode(s, name, RINGFENCE_UNLOCKED, 0, timeout_ms, failure);
}
