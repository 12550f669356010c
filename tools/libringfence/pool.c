/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Implements the sessions and locks of a pool. The API is documented in ringfence/ringfence.h.
 */
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/random.h>

#include "pool.h"
#include "ringfence/error.h"
#include "ringfence/rule.h"

/* These bound the interval between the attempts of a request that the daemon does not queue. */
#define RETRY_MIN_MS 8
#define RETRY_MAX_MS 512
#define FLUSH_RETRY_MS 100
/* This in-flight time, that of the profile "multipath", applies if the real one is unknown. */
#define ASSUMED_INFLIGHT_MS 120000u

_Static_assert(RINGFENCE_LOCK_PERSISTENT == RF_CTL_LOCK_PERSISTENT &&
		       RINGFENCE_LOCK_ORPHAN == RF_CTL_LOCK_ORPHAN &&
		       RINGFENCE_LOCK_WAIT == RF_CTL_LOCK_WAIT &&
		       RINGFENCE_SHARED == RF_MODE_SHARED &&
		       RINGFENCE_EXCLUSIVE == RF_MODE_EXCLUSIVE &&
		       RINGFENCE_LOCK_NAME_MAX + 1 == RF_LOCK_NAME_BYTES,
	       "the API and the control protocol must use the same values");

static int fail_with_lease_error(const struct ringfence *lease, int rc,
				 struct ringfence_failure *failure)
{
	if (lease && lease->socket_error)
		return rfl_pool_fail_socket(failure, lease->path, lease->socket_error);
	return rfl_pool_fail(failure, rc == -EAGAIN ? -EBUSY : rc, "%s",
			     ringfence_error(lease));
}

static int connect_session(struct ringfence_pool *s, const char *volume, const char *socket,
			   struct ringfence_failure *failure)
{
	int rc = -EPIPE;

	for (int i = 0; i < RFL_RESTARTS_MAX && rc == -EPIPE; i++) {
		uint64_t id;

		if (getrandom(&id, sizeof(id), 0) != sizeof(id))
			return rfl_pool_fail(failure, -errno,
					     "Failed to create a session ID: %s.",
					     rf_error_text(errno));
		ringfence_close(s->lease);
		rc = rfl_open(&s->lease, volume, socket, id | 1);
	}
	return rc ? fail_with_lease_error(s->lease, rc, failure) : 0;
}

static int await_host_lease(struct ringfence_pool *s, int timeout_ms,
			    struct ringfence_failure *failure)
{
	int rc;

	/* Even an active lease is reported in a separate packet, which a restart can delay. */
	if (s->at_open->epoch && timeout_ms >= 0 && timeout_ms < RFL_RESTART_TIMEOUT_MS)
		timeout_ms = RFL_RESTART_TIMEOUT_MS;
	s->lease->never_expires = s->at_open->is_enforced;
	rc = ringfence_acquire(s->lease, timeout_ms);
	if (rc == -ETIMEDOUT)
		return rfl_pool_fail(failure, -ESTALE,
				     "%s: Cannot use locks, because this host's lease in the "
				     "pool is not active. Run `ringfence status` to see why.",
				     s->lease->volume);
	return rc ? fail_with_lease_error(s->lease, rc, failure) : 0;
}

int ringfence_pool_open(struct ringfence_pool **session, const char *name, const char *socket,
			int timeout_ms, struct ringfence_failure *failure)
{
	struct ringfence_pool *s = calloc(1, sizeof(*s));
	int rc;

	*session = NULL;
	if (!s)
		return rfl_pool_fail(failure, -ENOMEM, RFL_NO_MEMORY_TEXT);
	pthread_mutex_init(&s->mutex, NULL);
	s->is_lost = mmap(NULL, sizeof(*s->is_lost), PROT_READ | PROT_WRITE,
			  MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	rc = s->is_lost == MAP_FAILED ? rfl_pool_fail(failure, -ENOMEM, RFL_NO_MEMORY_TEXT)
				      : rfl_pool_find(socket, name, &s->at_open, failure);
	rc = rc ?: connect_session(s, name, socket, failure) ?: await_host_lease(s, timeout_ms, failure);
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
	is_valid = ringfence_check(s->lease) && !*s->is_lost;
	if (!is_valid) {
		/* The shared timer wakes the other processes, so the flag is set first. */
		*s->is_lost = true;
		rfl_mark_lease_lost(s->lease,
				    "Another process of the session has noticed that");
		rfl_pool_fail(failure, 0, "%s.", ringfence_error(s->lease));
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

		return is_unaffected ? 0 : rf_lun_settle(path, *release);
	}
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
			rc = rfl_pool_fail(
				failure, -EREMOTEIO,
				"%s: Failed to flush the page cache: %s. Buffered writes "
				"may be lost. Check the device and its paths.",
				pool->device[i], rf_error_text(-error));
	}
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
 * whose control socket is nearly full refuses that, and a daemon of an earlier release reports
 * the conflict at once. The request is then repeated.
 */
static int call_until_free(struct ringfence_pool *s, struct rfl_pool_call *c, bool waits,
			   uint64_t until_ns, struct ringfence_failure *cause)
{
	c->queue_until_ns = waits ? until_ns : 0;
	for (int delay_ms = RETRY_MIN_MS;; delay_ms *= delay_ms < RETRY_MAX_MS ? 2 : 1) {
		int rc = rfl_pool_call(c, cause);
		long long left_ms = rfl_ms_until(until_ns);
		/* The jitter keeps the waiting hosts from retrying at the same moment. */
		int ms = delay_ms - (int)(rf_ctl_now_ns() / 1000 % (unsigned)(delay_ms / 2));
		const bool retries = waits && (rc == -EAGAIN || rc == -EHOSTDOWN || rc == -EIO);
		const bool is_unavailable = is_daemon_unavailable(s, rc);

		/* A cache that is merely slow to drop must not cost each offer. */
		if (rc == -EBUSY && c->is_prepared)
			c->prepare = NULL;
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

/* If a LUN hangs meanwhile, the daemon passes the lock on (rule LOCK_OFFER). */
static bool prepare_devices(struct ringfence_pool *s)
{
	return flush_luns(s, NULL, NULL) == 0;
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
		.prepare = prepares ? prepare_devices : NULL,
		.session = s,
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
	int rc = rfl_pool_set_names(&c, s->lease->volume, name, failure);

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
		rfl_pool_fail(failure, rc, "%s: Failed to %s \"%s\": %s", s->lease->volume,
			      mode == RINGFENCE_UNLOCKED ? "unlock" : "lock", name, cause.text);
	if (rc && failure && c.rows && c.row->h.kind == RF_CTL_ROW_HOLDER)
		failure->holder = rfl_convert_holder(&c.row->holder);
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
		return rfl_pool_fail(failure, -EINVAL, "%s: Invalid lock mode or flags.",
				     s->lease->volume);
	return set_lock_mode(s, name, mode, flags, timeout_ms, failure);
}

int ringfence_unlock(struct ringfence_pool *s, const char *name, int timeout_ms,
		     struct ringfence_failure *failure)
{
	return set_lock_mode(s, name, RINGFENCE_UNLOCKED, 0, timeout_ms, failure);
}
