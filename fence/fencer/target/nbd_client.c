/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Drives libnbd with poll(2), so that every operation has a deadline. See nbd_client.h. */
#include <errno.h>
#include <inttypes.h>
#include <libnbd.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fence/fencer/driver.h"
#include "nbd_client.h"
#include "ringfence/error.h"

/* Holds the result of an asynchronous libnbd command. */
struct nbd_completion {
	bool done;
	int error;
};

static int on_nbd_completion(void *data, int *error)
{
	struct nbd_completion *o = data;

	o->done = true;
	o->error = *error;
	return 1;
}

static void set_link_error(struct rf_link *l, int error, const char *context)
{
	l->error = error;
	snprintf(l->text, sizeof(l->text), "%s: %s", context, rf_error_text(error));
}

void rf_link_store_nbd_error(struct rf_link *l)
{
	const char *text = nbd_get_error();

	l->error = nbd_get_errno() ? nbd_get_errno() : EIO;
	snprintf(l->text, sizeof(l->text), "%s",
		 text ? text : "libnbd reported an unknown error");
}

bool rf_link_should_abort(struct rf_link *l)
{
	if ((l->yields_to_revoke && rf_fencer_has_urgent_request()) ||
	    (l->yields_to_any && rf_fencer_has_request())) {
		set_link_error(l, EINTR,
			       "The NBD operation was cancelled because ringfenced sent a more "
			       "urgent fence request");
		return true;
	}
	if (rf_fencer_now_ms() < l->deadline_ms)
		return false;
	set_link_error(l, ETIMEDOUT, "The NBD server is not responding");
	return true;
}

int rf_link_remaining_ms(const struct rf_link *l)
{
	uint64_t now = rf_fencer_now_ms();

	/*
	 * The remaining milliseconds fit in an int, because timeout-ms is at most ten minutes.
	 */
	return now < l->deadline_ms ? (int)(l->deadline_ms - now) : 0;
}

struct pollfd rf_link_pollfd(struct nbd_handle *nbd)
{
	struct pollfd p = {.fd = nbd_aio_get_fd(nbd)};
	unsigned direction = nbd_aio_get_direction(nbd);

	if (direction & LIBNBD_AIO_DIRECTION_READ)
		p.events |= POLLIN;
	if (direction & LIBNBD_AIO_DIRECTION_WRITE)
		p.events |= POLLOUT;
	return p;
}

static bool check_disconnected(struct rf_link *l, struct nbd_handle *nbd)
{
	if (!nbd_aio_is_dead(nbd) && !nbd_aio_is_closed(nbd))
		return false;
	set_link_error(l, ECONNRESET, "The NBD server closed the connection");
	return true;
}

int rf_link_handle_events(struct rf_link *l, struct nbd_handle *nbd, short revents)
{
	unsigned direction = nbd_aio_get_direction(nbd);
	int rc = 0;

	if ((direction & LIBNBD_AIO_DIRECTION_READ) && revents & (POLLIN | POLLHUP | POLLERR))
		rc = nbd_aio_notify_read(nbd);
	else if ((direction & LIBNBD_AIO_DIRECTION_WRITE) && revents)
		rc = nbd_aio_notify_write(nbd);
	if (rc >= 0)
		return check_disconnected(l, nbd) ? -1 : 0;
	rf_link_store_nbd_error(l);
	return -1;
}

/* Advance the NBD connection by one step. Return 0, or -1 with the error stored in `l`. */
static int poll_link(struct rf_link *l)
{
	struct pollfd fds[2] = {rf_link_pollfd(l->nbd), {.fd = RF_FENCE_FD, .events = POLLIN}};

	if (rf_link_should_abort(l))
		return -1;
	if (poll(fds, l->yields_to_revoke ? 2 : 1, rf_link_remaining_ms(l)) <= 0)
		return 0; /* A poll timeout needs no handling, because the next call of this
			     function detects the expired deadline. */
	return rf_link_handle_events(l, l->nbd, fds[0].revents);
}

/*
 * Wait for an NBD command. Return false if the deadline passes or the connection fails first.
 */
static bool wait_for_nbd_completion(struct rf_link *l, const struct nbd_completion *o)
{
	while (!o->done)
		if (check_disconnected(l, l->nbd) || poll_link(l))
			return o->done;
	return true;
}

/*
 * Use NBD_OPT_INFO, for which nbdkit opens the export as for NBD_OPT_GO
 * (finish_newstyle_options() in server/protocol-handshake-newstyle.c). This avoids the request
 * threads that nbdkit starts for each connection, 16 by default.
 */
enum rf_link_result rf_link_probe_export(struct rf_link *l, const char *name)
{
	/*
	 * The completion record is static, because libnbd may still run the callback after this
	 * function has returned, when the connection is closed. One record is enough, because
	 * the fencer runs one request at a time.
	 */
	static struct nbd_completion o;
	nbd_completion_callback cb = {.callback = on_nbd_completion, .user_data = &o};

	memset(&o, 0, sizeof(o));
	/* Ask for the NBD export description, in which the server sends its status text. */
	nbd_set_full_info(l->nbd, true);
	if (nbd_set_export_name(l->nbd, name) || nbd_aio_opt_info(l->nbd, cb)) {
		rf_link_store_nbd_error(l);
		rf_link_close(l);
		return RF_LINK_UNREACHABLE;
	}
	if (!wait_for_nbd_completion(l, &o)) {
		rf_link_close(l);
		return RF_LINK_NO_REPLY;
	}
	if (!o.error && nbd_get_size(l->nbd) >= 0)
		return RF_LINK_OK;
	if (nbd_aio_is_negotiating(l->nbd)) {
		set_link_error(l, EACCES, "The NBD server rejected the export");
		return RF_LINK_REFUSED;
	}
	/*
	 * The server neither accepted nor properly rejected the export, so the result is
	 * unknown.
	 */
	set_link_error(l, ECONNRESET,
		       "The NBD server closed the connection during the handshake");
	rf_link_close(l);
	return RF_LINK_NO_REPLY;
}

enum rf_link_result rf_link_read_description(struct rf_link *l, const char *name, char *text,
					     size_t bytes)
{
	enum rf_link_result rc = rf_link_probe_export(l, name);
	char *description;

	if (rc != RF_LINK_OK)
		return rc;
	description = nbd_get_export_description(l->nbd);
	snprintf(text, bytes, "%s", description ? description : "");
	free(description);
	return RF_LINK_OK;
}

uint64_t rf_link_server_identity(const struct rf_link *l)
{
	char *description = nbd_get_export_description(l->nbd);
	uint64_t identity = 0;

	if (description)
		sscanf(description, "server=%" SCNx64, &identity);
	free(description);
	return identity;
}

bool rf_link_is_connected(const struct rf_link *l)
{
	struct pollfd p = {.fd = nbd_aio_get_fd(l->nbd), .events = POLLRDHUP};

	return poll(&p, 1, 0) == 0;
}

/*
 * Send NBD_OPT_ABORT before closing, because nbdkit logs an error if a client disconnects
 * during the negotiation.
 */
void rf_link_close(struct rf_link *l)
{
	if (l->nbd && nbd_aio_is_negotiating(l->nbd))
		nbd_aio_opt_abort(l->nbd);
	if (l->nbd)
		nbd_close(l->nbd);
	l->nbd = NULL;
}
