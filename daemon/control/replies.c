/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Sends asynchronous messages to clients of the control socket: events, the requests to start
 * (BEGIN) and stop (END) the command of `ringfence run`, and replies that had to wait.
 */
#include <fcntl.h>
#include <linux/sockios.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>

#include "client.h"
#include "daemon/lib/sys/clock.h"

static void fill_event_header(struct rf_control *c, struct rf_ctl_event *e)
{
	e->h = (struct rf_ctl_head){RF_CTL_MAGIC, RF_CTL_VERSION, RF_CTL_EVENT};
	e->sequence = ++c->sequence;
	if (c->ops.checkpoint)
		c->ops.checkpoint->sequence = c->sequence;
	e->unix_ns = rf_unix_ns();
	e->lost = 0;
}

static void send_begin_event(struct rf_control *c, struct client *k,
			     const struct rf_control_role_info *now, const char *name)
{
	struct rf_ctl_event *e = &k->slot->pending_event;

	/*
	 * A client starts its command at most once per epoch, so do not repeat the start event
	 * (BEGIN) after the command has stopped.
	 */
	if (k->begun || k->epoch == now->epoch)
		return;
	memset(e, 0, sizeof(*e));
	e->event = RF_CTL_EV_BEGIN;
	e->role = RF_ROLE_ACTIVE;
	e->prev_role = RF_ROLE_FOLLOWER;
	e->node = now->node;
	e->cause = now->cause;
	e->epoch = now->epoch;
	e->prev_epoch = now->prev_epoch;
	e->prev_node = now->prev_node;
	e->incarnation = now->incarnation;
	e->deadline_ns = now->deadline_ns;
	snprintf(e->volume, sizeof(e->volume), "%s", name);
	fill_event_header(c, e);
	k->begun = true;
	k->epoch = now->epoch;
	k->has_pending_event = true;
	rf_client_flush_pending(c, k);
}

/* A packet counts against its sender until it is read (unix_outq_len() in net/unix/af_unix.c).
 */
bool rf_control_has_unread_rows(const struct rf_control *c, uint32_t client)
{
	int bytes = 0;

	return ioctl(c->client[client].fd, SIOCOUTQ, &bytes) == 0 && bytes > 0;
}

void rf_client_begin_if_leader(struct rf_control *c, struct client *k)
{
	struct rf_control_role_info now = {0};

	c->ops.get_role(c->ops.ctx, (uint32_t)k->volume, &now);
	if (now.role == RF_ROLE_ACTIVE && !now.is_stopping && !k->is_disconnected)
		send_begin_event(c, k, &now,
				 c->ops.volume_name(c->ops.ctx, (uint32_t)k->volume));
}

void rf_control_on_resumed(struct rf_control *c)
{
	for (uint32_t i = 0; i < c->end; i++)
		if (c->client[i].fd >= 0 && c->client[i].run)
			rf_client_begin_if_leader(c, &c->client[i]);
}

static void send_end_event(struct rf_control *c, struct client *k, uint64_t deadline_ns)
{
	struct rf_ctl_event *e = &k->slot->pending_event;

	/*
	 * If the start event (BEGIN) is still unsent, the client has not started its command.
	 * Drop that event instead of sending a stop event (END).
	 */
	if (k->has_pending_event && e->event == RF_CTL_EV_BEGIN) {
		k->has_pending_event = k->begun = false;
		rf_client_flush_pending(c, k);
		return;
	}
	e->event = RF_CTL_EV_END;
	e->role = deadline_ns ? RF_ROLE_ACTIVE : RF_ROLE_CLOSING;
	e->deadline_ns = deadline_ns;
	fill_event_header(c, e);
	k->has_pending_event = true;
	rf_client_flush_pending(c, k);
}

/* Returns true if the client works on the volume, and the last cancellation applies to it. */
static bool is_running_client(const struct rf_control *c, const struct client *k,
			      uint32_t volume)
{
	return k->fd >= 0 && k->run && k->begun && (uint32_t)k->volume == volume &&
	       !(k->is_guard && c->volume[volume].spares_guards);
}

static bool has_running_client(const struct rf_control *c, uint32_t volume)
{
	for (uint32_t i = 0; i < c->end; i++)
		if (is_running_client(c, &c->client[i], volume))
			return true;
	return false;
}

void rf_control_report_quiet(struct rf_control *c)
{
	for (uint32_t v = 0; v < RF_CONTROL_VOLUMES_MAX; v++) {
		if (!c->volume[v].cancelled || has_running_client(c, v))
			continue;
		c->volume[v].cancelled = false;
		c->ops.on_quiet(c->ops.ctx, v, c->volume[v].epoch);
	}
}

static void end_running_clients(struct rf_control *c, uint32_t volume, uint64_t epoch,
				uint64_t deadline_ns)
{
	c->volume[volume].cancelled = true;
	c->volume[volume].spares_guards = deadline_ns != 0;
	c->volume[volume].epoch = epoch;
	for (uint32_t i = 0; i < c->end; i++)
		if (is_running_client(c, &c->client[i], volume))
			send_end_event(c, &c->client[i], deadline_ns);
	rf_control_wake(c);
}

void rf_control_cancel(struct rf_control *c, uint32_t volume, uint64_t epoch)
{
	end_running_clients(c, volume, epoch, 0);
}

void rf_control_request_stop(struct rf_control *c, uint32_t volume, uint64_t deadline_ns)
{
	end_running_clients(c, volume, 0, deadline_ns);
}

void rf_control_kill_clients(struct rf_control *c, uint32_t volume)
{
	for (const struct client *k = c->client; k < c->client + c->end; k++) {
		const pid_t pid = is_running_client(c, k, volume) ? fcntl(k->fd, F_GETOWN) : 0;

		if (pid > 1)
			kill(pid, SIGKILL);
	}
}

void rf_control_finish_map(struct rf_control *c, uint32_t volume, uint32_t code,
			   const char *text)
{
	c->volume[volume].is_mapping = false;
	for (struct client *k = c->client; k < c->client + c->end; k++) {
		if (k->fd < 0 || k->waiting_verb != RF_CTL_MAP || k->wait_volume != volume)
			continue;
		k->waiting_verb = 0;
		rf_client_send_done(k, code, "%s", text);
	}
	rf_control_wake(c);
}

void rf_control_send_reload_row(struct rf_control *c, const struct rf_ctl_change *row)
{
	struct rf_ctl_change r = *row;

	r.h.kind = RF_CTL_ROW_CHANGE;
	for (uint32_t i = 0; i < c->end; i++)
		if (c->client[i].fd >= 0 && c->client[i].waiting_verb == RF_CTL_RELOAD)
			rf_client_send_row(&c->client[i], &r, sizeof(r));
	rf_control_wake(c);
}

void rf_control_finish_reload(struct rf_control *c, uint32_t code, const char *text)
{
	for (uint32_t i = 0; i < c->end; i++) {
		struct client *k = &c->client[i];

		if (k->fd < 0 || k->waiting_verb != RF_CTL_RELOAD)
			continue;
		k->waiting_verb = 0;
		rf_client_send_done(k, code, "%s", text);
	}
	rf_control_arm_timer(c);
	rf_control_wake(c);
}

void rf_control_broadcast_event(struct rf_control *c, struct rf_ctl_event *e)
{
	fill_event_header(c, e);
	for (uint32_t i = 0; i < c->end; i++) {
		struct client *k = &c->client[i];

		if (k->fd < 0 || !k->watch || k->is_disconnected)
			continue;
		if (k->volume >= 0 &&
		    strcmp(c->ops.volume_name(c->ops.ctx, (uint32_t)k->volume), e->volume))
			continue;
		e->lost = k->lost_events;
		if (!rf_client_send(k, e, sizeof(*e)))
			k->lost_events = 0;
		else
			k->lost_events += k->lost_events < UINT32_MAX;
	}
}

bool rf_role_holds_epoch(enum rf_role role)
{
	return role >= RF_ROLE_EXCLUDING && role <= RF_ROLE_CLOSING;
}

void rf_control_on_closing(struct rf_control *c, uint32_t volume)
{
	for (struct client *k = c->client; k < c->client + c->end; k++) {
		if (k->fd < 0 || k->wait_volume != volume || !k->closing_timeout_ms ||
		    (k->waiting_verb != RF_CTL_RESIGN && k->waiting_verb != RF_CTL_HANDOVER))
			continue;
		k->wait_deadline_ns = rf_boot_ns() + k->closing_timeout_ms * 1000000ull;
		k->closing_timeout_ms = 0;
	}
	rf_control_arm_timer(c);
}

static void reply_to_released(struct rf_control *c, const struct rf_control_role_change *ch)
{
	char cause[RF_CTL_TEXT_BYTES];
	const bool has_failed = c->ops.get_stop_result &&
				c->ops.get_stop_result(c->ops.ctx, ch->volume, ch->own_epoch,
						       cause) == RF_EXIT_IO;

	for (uint32_t i = 0; i < c->end; i++) {
		struct client *k = &c->client[i];

		if (k->fd < 0 || k->wait_volume != ch->volume)
			continue;
		if (has_failed &&
		    (k->waiting_verb == RF_CTL_HANDOVER || k->waiting_verb == RF_CTL_RESIGN)) {
			k->waiting_verb = 0;
			rf_client_send_done(
				k, RF_EXIT_IO,
				"%.130s The volume was released, and unsynced data may "
				"be lost.",
				cause);
		}
		if (k->waiting_verb == RF_CTL_HANDOVER && !k->released_epoch)
			k->released_epoch = ch->own_epoch;
		if (k->waiting_verb != RF_CTL_RESIGN)
			continue;
		k->waiting_verb = 0;
		rf_client_send_done(k, RF_EXIT_YES, "released epoch %llu",
				    (unsigned long long)ch->own_epoch);
	}
}

static bool is_awaiting_next_leader(const struct client *k, uint32_t volume)
{
	return k->fd >= 0 && k->waiting_verb == RF_CTL_HANDOVER && k->wait_volume == volume &&
	       k->released_epoch;
}

bool rf_control_awaits_next_leader(const struct rf_control *c, uint32_t volume)
{
	for (uint32_t i = 0; i < c->end; i++)
		if (is_awaiting_next_leader(&c->client[i], volume))
			return true;
	return false;
}

/*
 * Return true if the new leader `node` satisfies the client's handover request. It must be the
 * requested node, or any other node than this one if the client requested none.
 */
static bool is_requested_leader(const struct client *k, uint32_t node, uint32_t own_node)
{
	return node == k->handover_target || (*k->target_name && node != own_node);
}

void rf_control_on_next_leader(struct rf_control *c, uint32_t volume, uint32_t node,
			       uint64_t epoch)
{
	struct rf_control_role_info now = {0};

	c->ops.get_role(c->ops.ctx, volume, &now);
	for (uint32_t i = 0; i < c->end; i++) {
		struct client *k = &c->client[i];

		if (!is_awaiting_next_leader(k, volume) || epoch <= k->released_epoch)
			continue;
		k->waiting_verb = 0;
		if (node == k->handover_target)
			rf_client_send_done(k, RF_EXIT_YES, "released epoch %llu%s",
					    (unsigned long long)k->released_epoch,
					    k->target_name);
		else
			rf_client_send_done(k,
					    is_requested_leader(k, node, now.node)
						    ? RF_EXIT_YES
						    : RF_EXIT_AGAIN,
					    "This node released epoch %llu, but node %u became "
					    "the leader instead of node %u.",
					    (unsigned long long)k->released_epoch, node,
					    k->handover_target);
	}
	rf_control_arm_timer(c);
}

void rf_control_on_role_change(struct rf_control *c, const struct rf_control_role_change *ch)
{
	const char *name = c->ops.volume_name(c->ops.ctx, ch->volume);
	struct rf_ctl_event e = {
		.epoch = ch->epoch,
		.prev_epoch = ch->prev_epoch,
		.node = ch->node,
		.prev_node = ch->prev_node,
		.cause = ch->cause,
		.role = (uint8_t)ch->role,
		.prev_role = (uint8_t)ch->prev_role,
	};

	snprintf(e.volume, sizeof(e.volume), "%s", name);
	if (ch->role != ch->prev_role) {
		e.event = RF_CTL_EV_ROLE;
		rf_control_broadcast_event(c, &e);
	}
	if (ch->node != ch->prev_node) {
		e.event = RF_CTL_EV_LEADER;
		rf_control_broadcast_event(c, &e);
	}
	if (ch->role == RF_ROLE_CLOSING)
		rf_control_on_closing(c, ch->volume);
	if (rf_role_holds_epoch(ch->prev_role) && !rf_role_holds_epoch(ch->role))
		reply_to_released(c, ch);
	for (uint32_t i = 0; ch->role == RF_ROLE_ACTIVE && i < c->end; i++) {
		struct client *k = &c->client[i];

		if (k->fd >= 0 && k->run && (uint32_t)k->volume == ch->volume)
			rf_client_begin_if_leader(c, k);
	}
}
