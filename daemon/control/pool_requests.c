/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Validates the control requests that concern a pool, and passes them to the lock service. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "client.h"
#include "daemon/lib/format/lock_record.h"
#include "daemon/lib/sys/helper.h"

bool rf_verb_uses_pool(uint32_t verb)
{
	return (verb >= RF_CTL_POOLS && verb <= RF_CTL_REWRITE_LOCKS) || verb == RF_CTL_JOB;
}

bool rf_verb_has_lock_arg(uint32_t verb)
{
	return verb == RF_CTL_LOCK || verb == RF_CTL_HOLDERS;
}

static bool check_lock_service(const struct rf_control *c, struct client *k)
{
	if (!c->ops.serve_pool_request)
		rf_client_send_done(k, RF_EXIT_AGAIN,
				    "ringfenced is waiting for its quorum disks. Run "
				    "`ringfence status` for details.");
	return c->ops.serve_pool_request != NULL;
}

uint32_t rf_control_get_pid(const struct rf_control *c, uint32_t client)
{
	struct ucred peer = {0};

	getsockopt(c->client[client].fd, SOL_SOCKET, SO_PEERCRED, &peer,
		   &(socklen_t){sizeof(peer)});
	return (uint32_t)peer.pid;
}

bool rf_client_open_session(struct rf_control *c, struct client *k, uint64_t id)
{
	if (!check_lock_service(c, k))
		return false;
	if (c->ops.open_session(c->ops.ctx, rf_client_get_slot(c, k), (uint32_t)k->volume, id,
				rf_control_get_pid(c, (uint32_t)(k - c->client))))
		return true;
	rf_client_send_done(k, RF_EXIT_BAD_VALUE,
			    "Invalid request: a session needs this host's lease in a pool and "
			    "an unused ID.");
	return false;
}

void rf_client_reattach_session(struct rf_control *c, struct client *k,
				const struct rf_ctl_request *q)
{
	int volume = check_lock_service(c, k) ? rf_client_find_volume(c, k, q) : -1, slot;
	struct rf_control_role_info now = {0};
	struct client *old;

	if (volume < 0)
		return;
	slot = c->ops.find_session(c->ops.ctx, (uint32_t)volume, q->epoch);
	old = slot < 0 ? NULL : c->slot[slot].client;
	c->ops.get_role(c->ops.ctx, (uint32_t)volume, &now);
	if (!old || now.role != RF_ROLE_ACTIVE || now.is_stopping || old->epoch != now.epoch)
		rf_client_send_done(k, RF_EXIT_LEASE_LOST, "The session has lost its locks.");
	else if (!old->is_disconnected)
		rf_client_send_done(k, RF_EXIT_AGAIN,
				    "Another process of the session has the connection.");
	else if (rf_client_move_connection(c, k, old))
		rf_client_send_done(old, RF_EXIT_YES, "%s", "");
}

/* Copy the payload of the current request to `lock`. Returns NULL or an error message. */
static const char *parse_lock_arg(const struct rf_control *c, size_t bytes,
				  struct rf_ctl_lock_arg *lock)
{
	const bool is_listing = c->request.q.verb == RF_CTL_HOLDERS;
	const uint32_t flags =
		RF_CTL_LOCK_WAIT | (is_listing ? RF_CTL_LOCK_LOCAL | RF_CTL_LOCK_PROCESSES
					       : RF_CTL_LOCK_PERSISTENT | RF_CTL_LOCK_ORPHAN |
							 RF_CTL_LOCK_GUARDED);

	if (bytes != sizeof(*lock))
		return "Invalid request: the lock is missing or has the wrong size.";
	memcpy(lock, c->request.data, sizeof(*lock));
	if (lock->mode > RF_MODE_EXCLUSIVE || lock->flags & ~flags)
		return "Invalid request: the lock mode or a flag is unknown.";
	if (!rf_lock_name_is_valid(lock->name) && (*lock->name || !is_listing))
		return "Invalid lock name. Use 1 to 127 bytes without control characters.";
	return NULL;
}

void rf_client_serve_pool_request(struct rf_control *c, struct client *k,
				  const struct rf_ctl_request *q, size_t data_bytes)
{
	struct rf_ctl_lock_arg lock = {0};
	const char *problem =
		rf_verb_has_lock_arg(q->verb) ? parse_lock_arg(c, data_bytes, &lock) : NULL;

	if (problem) {
		rf_client_send_done(k, RF_EXIT_BAD_VALUE, "%s", problem);
	} else if (check_lock_service(c, k)) {
		rf_client_start_wait(c, k, q, 0);
		c->ops.serve_pool_request(c->ops.ctx, (uint32_t)(k - c->client), q, &lock);
	}
}

void rf_client_leave_pool(struct rf_control *c, const struct client *k)
{
	if (c->ops.drop_pool_client && rf_verb_uses_pool(k->waiting_verb))
		c->ops.drop_pool_client(c->ops.ctx, (uint32_t)(k - c->client));
}

bool rf_control_is_run_client(const struct rf_control *c, uint32_t slot)
{
	return c->slot[slot].client && c->slot[slot].client->run;
}

bool rf_control_has_begun(const struct rf_control *c, uint32_t slot)
{
	return c->slot[slot].client && c->slot[slot].client->begun;
}

int rf_control_take_fd(struct rf_control *c)
{
	const int fd = c->request_fd;

	c->request_fd = -1;
	return fd;
}

void rf_control_send_fd(struct rf_control *c, uint32_t client, void *row, size_t bytes, int fd)
{
	struct client *k = &c->client[client];
	struct rf_ctl_head *h = row;

	*h = (struct rf_ctl_head){RF_CTL_MAGIC, RF_CTL_VERSION, h->kind};
	k->is_disconnected |= rf_packet_send(k->fd, row, bytes, &fd, 1) != 0;
	k->rows++;
}

void rf_control_send_row(struct rf_control *c, uint32_t client, void *row, size_t bytes)
{
	rf_client_send_row(&c->client[client], row, bytes);
}

void rf_control_finish_request(struct rf_control *c, uint32_t client, uint32_t code,
			       const char *format, ...)
{
	struct client *k = &c->client[client];
	char text[RF_CTL_TEXT_BYTES];
	va_list ap;

	va_start(ap, format);
	vsnprintf(text, sizeof(text), format, ap);
	va_end(ap);
	k->waiting_verb = 0;
	/* A reply that has lost a row must not appear to be complete. */
	if (!k->is_disconnected)
		rf_client_send_done(k, code, "%s", text);
	if (k->is_disconnected)
		rf_control_wake(c);
}
