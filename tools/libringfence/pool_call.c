/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Sends the requests of the pool API. Each request has a connection of its own, so threads
 * share no state and a slow request does not delay the others.
 */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "pool.h"

/* A request is repeated after 20 days, before its probes exceed the row limit of client.c. */
#define QUEUE_MAX_MS (20 * 24 * 3600 * 1000)

int rfl_pool_fail(struct ringfence_failure *failure, int error, const char *format, ...)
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

int rfl_pool_fail_socket(struct ringfence_failure *failure, const char *socket, int error)
{
	char text[sizeof(failure->text)];

	if (error == -ETIMEDOUT || error == -EAGAIN)
		return rfl_pool_fail(
			failure, -ETIMEDOUT,
			"%s: Timed out waiting for ringfenced. Run `ringfence status` to check "
			"the daemon, the quorum disks and the other hosts.",
			socket);
	rf_ctl_format_error(text, sizeof(text), socket, error);
	if (error == -ENOENT || error == -EPIPE)
		error = -ECONNREFUSED;
	return rfl_pool_fail(failure, error == -ENAMETOOLONG ? -EINVAL : error, "%s", text);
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

int rfl_pool_set_names(struct rfl_pool_call *c, const char *pool, const char *lock,
		       struct ringfence_failure *failure)
{
	if (strlen(pool) >= sizeof(c->request.volume))
		return rfl_pool_fail(failure, -EINVAL,
				     "Invalid pool name. The name is too long.");
	if (lock && !is_lock_name_valid(lock))
		return rfl_pool_fail(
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
		if (c->result.error == EINPROGRESS && c->prepare)
			c->is_prepared = c->prepare(c->session);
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

static int get_reply_errno(const struct rfl_pool_call *c, uint32_t exit_code)
{
	if (c->result.error)
		return -(int)c->result.error;
	if (exit_code == RF_EXIT_NO_SUCH)
		return -ENODEV;
	return exit_code == RF_EXIT_AGAIN ? -EBUSY : rfl_exit_code_to_errno(exit_code);
}

int rfl_pool_call(struct rfl_pool_call *c, struct ringfence_failure *failure)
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
		return rfl_pool_fail_socket(failure, c->socket, rc);
	if (c->is_out_of_memory)
		return rfl_pool_fail(failure, -ENOMEM, RFL_NO_MEMORY_TEXT);
	return rfl_pool_fail(failure, get_reply_errno(c, done.code), "%s", done.text);
}
