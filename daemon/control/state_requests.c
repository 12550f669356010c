/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Serves control requests for a volume's committed state and its list of unfinished work.
 *
 * A change is answered after it is committed. A read may have to wait for the quorum disks.
 * Each volume has at most one change and one read in progress. Further requests stay unread in
 * their sockets. The server therefore needs no request queue, and a reply never contains data
 * that was read before the request was made.
 */
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include "client.h"

/*
 * Stop or resume polling a client's socket for requests. EPOLLOUT is not needed, because only
 * `ringfence run` clients have unsent events, and their requests are never deferred.
 */
static void set_client_deferred(struct rf_control *c, struct client *k, bool on)
{
	struct epoll_event e = {.events = on ? 0 : EPOLLIN,
				.data.u32 = (uint32_t)(k - c->client)};

	k->is_deferred = on;
	epoll_ctl(c->epoll, EPOLL_CTL_MOD, k->fd, &e);
}

bool rf_client_must_defer(struct rf_control *c, struct client *k)
{
	struct rf_ctl_request q;
	ssize_t n = recv(k->fd, &q, sizeof(q), MSG_DONTWAIT | MSG_PEEK);
	int v;

	if (n != sizeof(q) || q.magic != RF_CTL_MAGIC || q.version != RF_CTL_VERSION ||
	    k->watch || k->run || k->waiting_verb || !rf_verb_uses_state(q.verb) ||
	    (!k->is_root && q.verb != RF_CTL_WORK_LIST) ||
	    !memchr(q.volume, 0, sizeof(q.volume)))
		return false; /* Only a valid, permitted request for a volume's stored state can
				 be deferred. */
	v = c->ops.find_volume(c->ops.ctx, q.volume);
	if (v < 0 || (uint32_t)v >= RF_CONTROL_VOLUMES_MAX ||
	    !(rf_verb_modifies_state(q.verb) ? c->volume[v].pending : c->volume[v].reading))
		return false;
	k->deferred_volume = (uint32_t)v;
	set_client_deferred(c, k, true);
	return true;
}

static void serve_state_change(struct rf_control *c, struct client *k,
			       const struct rf_ctl_request *q, uint32_t v, size_t data_bytes)
{
	char text[RF_CTL_TEXT_BYTES] = "";
	uint32_t code;

	if (q->verb != RF_CTL_STATE_PUT && data_bytes != sizeof(struct rf_ctl_work_arg)) {
		rf_client_send_done(
			k, RF_EXIT_BAD_VALUE,
			"Invalid request: the work item is missing or has the wrong size.");
		return;
	}
	/*
	 * Register the pending request first, because the change_state callback can complete
	 * the commit before it returns.
	 */
	rf_client_start_wait(c, k, q, (int)v);
	c->volume[v].pending = true;
	code = c->ops.change_state(c->ops.ctx, q, v, c->request.data, data_bytes, text);
	if (code == RF_CONTROL_PENDING)
		return;
	c->volume[v].pending = false;
	k->waiting_verb = 0;
	rf_control_arm_timer(c);
	rf_client_send_done(k, code, "%s", text);
}

void rf_client_serve_state_request(struct rf_control *c, struct client *k,
				   const struct rf_ctl_request *q, size_t data_bytes)
{
	char text[RF_CTL_TEXT_BYTES] = "";
	int v = rf_client_find_volume(c, k, q);
	uint32_t code;

	if (v < 0)
		return;
	if (rf_verb_modifies_state(q->verb)) {
		serve_state_change(c, k, q, (uint32_t)v, data_bytes);
		return;
	}
	code = c->ops.read_state(c->ops.ctx, q, (uint32_t)v, rf_client_send_row, k, text);
	if (code == RF_CONTROL_PENDING) {
		c->volume[v].reading = true;
		rf_client_start_wait(c, k, q, v);
	} else if (!k->is_disconnected) {
		rf_client_send_done(k, code, "%s", text);
	}
}

/*
 * Resume reading requests from the clients that had to wait until a read or commit of this
 * volume's state on the quorum disks had finished.
 */
static void resume_deferred_clients(struct rf_control *c, uint32_t volume)
{
	for (uint32_t i = 0; i < c->end; i++) {
		struct client *k = &c->client[i];

		if (k->fd >= 0 && k->is_deferred && k->deferred_volume == volume)
			set_client_deferred(c, k, false);
	}
	rf_control_arm_timer(c);
	/*
	 * Wake the server, so that it closes the connections on which a reply could not be
	 * sent.
	 */
	rf_control_wake(c);
}

void rf_control_finish_read(struct rf_control *c, uint32_t volume)
{
	c->volume[volume].reading = false;
	for (uint32_t i = 0; i < c->end; i++) {
		struct client *k = &c->client[i];
		struct rf_ctl_request q = {.verb = (uint16_t)k->waiting_verb};
		char text[RF_CTL_TEXT_BYTES] = "";
		uint32_t code;

		if (k->fd < 0 || k->wait_volume != volume ||
		    !rf_verb_uses_state(k->waiting_verb) ||
		    rf_verb_modifies_state(k->waiting_verb))
			continue;
		k->waiting_verb = 0;
		code = c->ops.read_state(c->ops.ctx, &q, volume, rf_client_send_row, k, text);
		if (!k->is_disconnected)
			rf_client_send_done(k, code, "%s", text);
	}
	resume_deferred_clients(c, volume);
}

void rf_control_finish_commit(struct rf_control *c, uint32_t volume, uint32_t code,
			      const char *text)
{
	c->volume[volume].pending = false;
	for (uint32_t i = 0; i < c->end; i++) {
		struct client *k = &c->client[i];

		if (k->fd < 0 || !k->waiting_verb || k->wait_volume != volume ||
		    !rf_verb_modifies_state(k->waiting_verb))
			continue;
		k->waiting_verb = 0;
		rf_client_send_done(k, code, "%s", text);
	}
	resume_deferred_clients(c, volume);
}
