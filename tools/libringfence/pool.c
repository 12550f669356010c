/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Implements the sessions and locks of a pool. The API is documented in ringfence/ringfence.h.
 */
#include <errno.h>
#include <fcntl.h>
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

#include "daemon/lib/cache/lun_cache.h"
#include "daemon/lib/cache/page_cache.h"
#include "pool.h"
#include "ringfence/drivers.h"
#include "ringfence/error.h"
#include "ringfence/rule.h"

/* These bound the interval between the attempts of a request that the daemon does not queue. */
#define RETRY_MIN_MS 8
#define RETRY_MAX_MS 512
#define FLUSH_RETRY_MS 100
/* This in-flight time, that of the profile "multipath", applies if the real one is unknown. */
#define ASSUMED_INFLIGHT_MS 120000u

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
	/* When the daemon offers the lock, the LUNs of this optional session are prepared. */
	struct ringfence_pool *to_prepare;
	bool is_prepared;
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

static int flush_luns(struct ringfence_pool *s, const struct rf_lun_release *release,
		      struct ringfence_failure *failure);

/*
 * Sends the requests of the pool API. Each request has a connection of its own, so threads
 * share no state and a slow request does not delay the others.
 */

/* A request is repeated after 20 days, before its probes exceed the row limit of client.c. */
#define QUEUE_MAX_MS (20 * 24 * 3600 * 1000)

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

static void collect_pool_row(void *call, const union rf_ctl_packet *p)
{
	struct rfl_pool_call *c = call;

	if (p->h.kind == RF_CTL_ROW_RESULT) {
		c->result = p->result;
		/* If a LUN hangs meanwhile, the daemon passes the lock on (rule LOCK_OFFER). */
		if (c->result.error == EINPROGRESS && c->to_prepare)
			c->is_prepared = !flush_luns(c->to_prepare, NULL, NULL);
		return;
	}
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

static int exchange_packets(struct rfl_pool_call *c, struct rf_ctl_done *done)
{
	long long left_ms = rfl_ms_until(c->until_ns);
	int fd = rf_ctl_connect_within(c->socket, left_ms < 0 ? INT32_MAX : left_ms), rc;

	if (fd < 0)
		return fd;
	if (c->request.verb == RF_CTL_LOCK)
		c->lock.wait_ms = (uint32_t)rfl_ms_until(
			MIN(c->queue_until_ns, rfl_deadline_after(QUEUE_MAX_MS)));
	rc = rf_ctl_send(fd, &c->request, &c->lock,
			 c->request.verb == RF_CTL_POOLS ? 0 : sizeof(c->lock));
	if (!rc)
		rc = rf_ctl_read_reply(fd, rfl_ms_until(c->until_ns), collect_pool_row, c,
				       done);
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
		c->is_prepared = false;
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

int ringfence_pool_holders(const char *socket, const char *pool, const char *name,
			   unsigned flags, struct ringfence_holder **holders,
			   struct ringfence_failure *failure)
{
	struct rfl_pool_call c = {.socket = socket,
				  .request.verb = RF_CTL_HOLDERS,
				  .lock.flags = flags ? RF_CTL_LOCK_LOCAL : 0};
	int rc = set_names(&c, pool, name, failure), count = 0;

	if (flags & ~RINGFENCE_HOLDERS_LOCAL)
		rc = set_failure(failure, -EINVAL, "Invalid flags for the list of holders.");
	for (bool has_more = true; !rc && has_more; has_more = c.lock.cursor != 0) {
		c.until_ns = rfl_deadline_after(HOLDERS_TIMEOUT_MS);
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

/* ---- Sessions and locks ---- */

/* Connects a session, and waits for this host's lease. Returns 0 or -errno. */
static int connect_session(struct ringfence_pool *s, const char *volume, const char *socket,
			   int timeout_ms, struct ringfence_failure *failure)
{
	int rc = -EPIPE;

	for (int i = 0; i < RFL_RESTARTS_MAX && rc == -EPIPE; i++) {
		uint64_t id;

		if (getrandom(&id, sizeof(id), 0) != sizeof(id))
			return set_failure(failure, -errno,
					   "Failed to create a session ID: %s.",
					   rf_error_text(errno));
		ringfence_close(s->lease);
		rc = rfl_open(&s->lease, volume, socket, id | 1, false);
	}
	if (!rc) {
		/* Even an active lease is reported in a separate packet, which a restart can
		 * delay. */
		if (s->at_open->epoch && timeout_ms >= 0 && timeout_ms < RFL_RESTART_TIMEOUT_MS)
			timeout_ms = RFL_RESTART_TIMEOUT_MS;
		s->lease->never_expires = s->at_open->is_enforced;
		rc = ringfence_acquire(s->lease, timeout_ms);
		if (rc == -ETIMEDOUT)
			return set_failure(
				failure, -ESTALE,
				"%s: Cannot use locks, because this host's lease in the "
				"pool is not active. Run `ringfence status` to see why.",
				s->lease->volume);
	}
	if (rc && s->lease && s->lease->socket_error)
		return fail_with_socket_error(failure, s->lease->path, s->lease->socket_error);
	return rc ? set_failure(failure, rc == -EAGAIN ? -EBUSY : rc, "%s",
				ringfence_error(s->lease))
		  : 0;
}

int ringfence_pool_open(struct ringfence_pool **session, const char *name, const char *socket,
			int timeout_ms, struct ringfence_failure *failure)
{
	struct ringfence_pool *s = calloc(1, sizeof(*s));
	int rc;

	*session = NULL;
	if (!s)
		return set_failure(failure, -ENOMEM, RFL_NO_MEMORY_TEXT);
	pthread_mutex_init(&s->mutex, NULL);
	s->is_lost = mmap(NULL, sizeof(*s->is_lost), PROT_READ | PROT_WRITE,
			  MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	rc = s->is_lost == MAP_FAILED ? set_failure(failure, -ENOMEM, RFL_NO_MEMORY_TEXT)
				      : rfl_pool_find(socket, name, &s->at_open, failure);
	rc = rc ?: connect_session(s, name, socket, timeout_ms, failure);
	if (rc)
		ringfence_pool_close(s);
	else
		*session = s;
	return rc;
}

/* Watches `path` for write errors, or nothing if it is NULL. Returns the previous error or 0.
 */
static int replace_error_watch(struct ringfence_pool *s, size_t index, const char *path)
{
	const int fd = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
	const int previous = atomic_exchange(&s->error_watch[index], fd + 1) - 1;
	int rc;

	if (previous < 0)
		return 0;
	rc = rf_page_cache_take_error(previous);
	close(previous);
	return rc;
}

void ringfence_pool_close(struct ringfence_pool *s)
{
	if (!s)
		return;
	for (size_t i = 0; i < RF_DEVICES_MAX; i++)
		replace_error_watch(s, i, NULL);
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
	is_valid = ringfence_check(s->lease) && !*s->is_lost;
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
	return rc == -EBUSY || (rc == -ECONNREFUSED && rfl_can_reconnect(s->lease));
}

static int flush_lun(struct ringfence_pool *s, size_t index, const char *path,
		     const struct rf_lun_release *release)
{
	const uint64_t mark = s->stall_mark[index];
	int rc;

	if (release) {
		const bool is_unaffected =
			mark && !release->inflight_ms && mark == rf_lun_get_stall_mark(path);
		const int settled = is_unaffected ? 0 : rf_lun_settle(path, *release);

		rc = release->is_buffered ? replace_error_watch(s, index, path) : 0;
		return settled ?: rc;
	}
	if (s->is_buffered && !s->error_watch[index])
		replace_error_watch(s, index, path);
	rc = s->is_buffered ? rf_lun_cache_drop(path) : 0;
	if (!s->has_locked)
		s->stall_mark[index] = rf_lun_get_stall_mark(path);
	return rc;
}

/*
 * Prepares the session's devices for a release, or for a new lock if `release` is NULL. Returns
 * 0, -EREMOTEIO if a device fails, or another -errno if the daemon does not answer. The daemon
 * is queried each time, because `ringfence reload` can add a LUN.
 */
static int flush_luns(struct ringfence_pool *s, const struct rf_lun_release *release,
		      struct ringfence_failure *failure)
{
	struct ringfence_pool_info *current;
	int rc = rfl_pool_find(s->lease->path, s->lease->volume, &current, failure);
	const struct ringfence_pool_info *pool = rc ? s->at_open : current;

	for (uint32_t i = 0; i < pool->devices; i++) {
		int error = flush_lun(s, i % RF_DEVICES_MAX, pool->device[i], release);

		if (error)
			rc = set_failure(
				failure, -EREMOTEIO,
				"%s: Failed to flush the page cache: %s. Buffered writes "
				"may be lost. Check the device and its paths.",
				pool->device[i], rf_error_text(-error));
	}
	for (uint32_t i = pool->devices; release && i < RF_DEVICES_MAX; i++)
		replace_error_watch(s, i, NULL); /* A removed LUN must not stay open. */
	ringfence_pool_list_free(current, 1);
	return rc;
}

/* Works like flush_luns(), but waits until `until_ns` for the daemon's list of devices. */
static int flush_devices(struct ringfence_pool *s, const struct rf_lun_release *release,
			 uint64_t until_ns, struct ringfence_failure *failure)
{
	for (;; poll(NULL, 0, FLUSH_RETRY_MS)) {
		int rc = flush_luns(s, release, failure);

		if ((rc != -ETIMEDOUT && !is_daemon_unavailable(s, rc)) ||
		    !rfl_ms_until(until_ns))
			return rc;
		if (!ringfence_pool_check(s, failure))
			return -ESTALE;
	}
}

/*
 * Sends a LOCK request. If `waits` is true, the daemon queues it until `until_ns`. A daemon
 * whose control socket is nearly full refuses that. The request is then repeated.
 */
static int call_until_free(struct ringfence_pool *s, struct rfl_pool_call *c, bool waits,
			   uint64_t until_ns, struct ringfence_failure *cause)
{
	c->queue_until_ns = waits ? until_ns : 0;
	for (int delay_ms = RETRY_MIN_MS;; delay_ms *= delay_ms < RETRY_MAX_MS ? 2 : 1) {
		int rc = call_daemon(c, cause);
		long long left_ms = rfl_ms_until(until_ns);
		/* The jitter keeps the waiting hosts from retrying at the same moment. */
		int ms = delay_ms - (int)(rf_ctl_now_ns() / 1000 % (unsigned)(delay_ms / 2));
		const bool retries = waits && (rc == -EAGAIN || rc == -EHOSTDOWN || rc == -EIO);
		const bool is_unavailable = is_daemon_unavailable(s, rc);

		/* A cache that is merely slow to drop must not cost each offer. */
		if (rc == -EBUSY && c->is_prepared)
			c->to_prepare = NULL;
		/* The lock may be free, and a request that does not wait has priority. */
		if (rc == -EBUSY && c->queue_until_ns) {
			c->queue_until_ns = 0;
			continue;
		}
		if (!left_ms || (!retries && !is_unavailable))
			return rc;
		if (is_unavailable && !ringfence_pool_check(s, cause))
			return -ESTALE;
		poll(NULL, 0, left_ms > 0 && left_ms < ms ? (int)left_ms : ms);
		c->queue_until_ns = waits ? until_ns : 0;
		c->lock.flags |= retries ? RF_CTL_LOCK_WAIT : 0;
		c->rows = 0;
	}
}

static int set_lock_mode(struct ringfence_pool *s, const char *name, enum ringfence_mode mode,
			 unsigned flags, int timeout_ms, struct ringfence_failure *failure)
{
	const bool is_buffered =
		RF_RULE(LOCK_WRITEBACK, flags & RINGFENCE_LOCK_BUFFERED && s->at_open->devices);
	const uint32_t inflight_ms = s->lease->isolation.inflight_ms ?: ASSUMED_INFLIGHT_MS;
	const long long reply_ms =
		timeout_ms < 0 ? -1 : (long long)timeout_ms + RF_CTL_REPLY_TIMEOUT_MS;
	const bool is_tracked = s->runs_command && s->at_open->devices;
	const bool prepares = mode != RINGFENCE_UNLOCKED && (is_buffered || is_tracked);
	const bool is_probed = prepares || flags & RINGFENCE_LOCK_WAIT;
	const struct rf_lun_release release = {s->is_buffered, s->was_killed ? inflight_ms : 0};
	struct rfl_pool_call c = {
		.to_prepare = prepares ? s : NULL,
		.socket = s->lease->path,
		.request = {.verb = RF_CTL_LOCK,
			    .node = (is_buffered ? RF_CTL_BUFFERED : 0) |
				    (is_probed ? RF_CTL_PROBED : 0),
			    .epoch = s->lease->epoch},
		.lock = {.session = s->lease->session,
			 .mode = (uint16_t)mode,
			 .flags = (uint16_t)(flags &
					     ~(RINGFENCE_LOCK_WAIT | RINGFENCE_LOCK_BUFFERED))},
		.until_ns = rfl_deadline_after(reply_ms)};
	struct ringfence_failure cause;
	int rc = set_names(&c, s->lease->volume, name, failure);

	if (!rc && (s->is_buffered || (is_tracked && s->has_locked)) &&
	    mode != RINGFENCE_EXCLUSIVE)
		rc = flush_devices(s, &release, c.until_ns, failure);
	if (rc)
		return rc;
	c.until_ns = rfl_deadline_after(reply_ms); /* The writes may have used up the time. */
	if (is_buffered)
		s->is_buffered = true;
	rc = call_until_free(s, &c, flags & RINGFENCE_LOCK_WAIT, rfl_deadline_after(timeout_ms),
			     &cause);
	if (rc)
		set_failure(failure, rc, "%s: Failed to %s \"%s\": %s", s->lease->volume,
			    mode == RINGFENCE_UNLOCKED ? "unlock" : "lock", name, cause.text);
	if (rc && failure && c.rows && c.row->h.kind == RF_CTL_ROW_HOLDER)
		failure->holder = convert_holder(&c.row->holder);
	free(c.row);
	if (!rc && prepares && !c.is_prepared)
		rc = flush_devices(s, NULL, c.until_ns, failure);
	s->has_locked = true;
	/* A reply can arrive late, so a grant counts only if the lease is still valid. */
	if (!rc && mode != RINGFENCE_UNLOCKED && !ringfence_pool_check(s, failure))
		return -ESTALE;
	return rc;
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
