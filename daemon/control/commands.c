/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Validates and serves the requests that arrive on the control socket. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "client.h"
#include "ringfence/error.h"

/* Gives a subscriber its slot. Returns false after sending an error. */
static bool admit_subscriber(struct rf_control *c, struct client *k, bool is_session)
{
	if (rf_client_take_slot(c, k, is_session))
		return rf_client_admit(c, k);
	rf_client_send_done(
		k, RF_EXIT_AGAIN,
		"ringfenced already has the maximum of %u %s. Stop some of them and "
		"try again.",
		is_session ? RF_CONTROL_SESSIONS_MAX : RF_CONTROL_SLOTS,
		is_session ? "programs that hold locks"
			   : "subscribed clients, such as `ringfence events`, "
			     "`ringfence run` and `ringfence lock`");
	return false;
}

static void serve_watch(struct rf_control *c, struct client *k, const struct rf_ctl_request *q)
{
	k->volume = *q->volume ? rf_client_find_volume(c, k, q) : -1;
	if ((*q->volume && k->volume < 0) || !admit_subscriber(c, k, false))
		return;
	k->watch = true;
	rf_client_save_checkpoint(c, k);
	rf_client_send_done(k, RF_EXIT_YES, "%s", "");
}

static pid_t get_client_process(const struct rf_control *c, const struct client *k)
{
	return (pid_t)rf_control_get_pid(c, (uint32_t)(k - c->client));
}

/*
 * Makes the client's process the owner of the daemon's socket, for rf_control_kill_clients().
 * Unlike a stored ID, the owner survives a restart of the daemon, and is 0 after the process
 * has exited (f_getown() in fs/fcntl.c). The socket does not have O_ASYNC, so it sends no
 * signal.
 */
static void record_client_process(const struct rf_control *c, const struct client *k)
{
	fcntl(k->fd, F_SETOWN, get_client_process(c, k));
}

static void serve_run(struct rf_control *c, struct client *k, const struct rf_ctl_request *q)
{
	k->volume = rf_client_find_volume(c, k, q);
	if (k->volume < 0 || !admit_subscriber(c, k, q->verb == RF_CTL_SESSION))
		return;
	if (q->verb == RF_CTL_SESSION && !rf_client_open_session(c, k, q->epoch)) {
		rf_client_release_slot(c, k);
		return;
	}
	k->run = true;
	k->is_guard = q->verb == RF_CTL_RUN && q->node == RF_CTL_RUN_GUARD;
	if (q->verb == RF_CTL_RUN)
		record_client_process(c, k);
	rf_client_save_checkpoint(c, k);
	rf_client_send_done(k, RF_EXIT_YES, "%s", "");
	rf_client_begin_if_leader(c, k);
}

static void serve_quiet(struct rf_control *c, struct client *k, const struct rf_ctl_request *q)
{
	if (!k->run || q->epoch != k->epoch) {
		rf_client_send_done(k, RF_EXIT_BAD_VALUE,
				    "Invalid request: a `ringfence run` client reported that "
				    "its program for epoch %llu has stopped, but ringfenced "
				    "never asked the client to start that program.",
				    (unsigned long long)q->epoch);
		return;
	}
	k->begun = false;
	rf_client_save_checkpoint(c, k);
	rf_client_send_done(k, RF_EXIT_YES, "%s", "");
	rf_control_wake(c);
}

static void send_obstacles(struct rf_control *c, struct client *k, uint32_t volume,
			   uint32_t node)
{
	struct rf_ctl_obstacles row = {.h.kind = RF_CTL_ROW_OBSTACLES,
				       .node = node,
				       .obstacles =
					       c->ops.get_obstacles(c->ops.ctx, volume, node)};

	rf_client_send_row(k, &row, sizeof(row));
}

static void serve_resign_or_handover(struct rf_control *c, struct client *k,
				     const struct rf_ctl_request *q)
{
	struct rf_control_role_info now = {0};
	char text[RF_CTL_TEXT_BYTES] = "";
	int v = rf_client_find_volume(c, k, q), r;
	uint32_t code = 0, node = q->node;
	const bool is_check = q->verb == RF_CTL_CHECK_HANDOVER;
	const bool picks_target = q->verb != RF_CTL_RESIGN && !node;

	if (v < 0)
		return;
	c->ops.get_role(c->ops.ctx, (uint32_t)v, &now);
	/* A daemon that waits for its quorum disks has no callbacks for the check. */
	if (!(is_check && c->ops.check_handover_target) && !rf_role_holds_epoch(now.role)) {
		rf_client_send_done(
			k, RF_EXIT_NO,
			"This node does not lead %s. Run the command on the leader.",
			q->volume);
		return;
	}
	if (picks_target)
		code = c->ops.pick_handover_target(c->ops.ctx, (uint32_t)v, &node, text);
	else
		code = c->ops.check_handover_target(c->ops.ctx, (uint32_t)v,
						    q->verb == RF_CTL_RESIGN ? 0 : node, text);
	if (is_check)
		send_obstacles(c, k, (uint32_t)v, node);
	if (code || is_check) {
		rf_client_send_done(k, code, "%s", text);
		return;
	}
	snprintf(k->target_name, sizeof(k->target_name), "%s%.*s", picks_target ? " to " : "",
		 picks_target ? (int)strcspn(text, ",") : 0, text);
	/*
	 * Mark the request as pending before calling ops.admin, because that callback may
	 * release the leadership and answer the request before it returns.
	 */
	if (q->timeout_ms)
		rf_client_start_wait(c, k, q, v);
	k->handover_target = node;
	k->closing_timeout_ms = (uint32_t)q->epoch;
	if (now.role == RF_ROLE_CLOSING)
		rf_control_on_closing(c, (uint32_t)v);
	r = c->ops.admin(c->ops.ctx, q->verb, (uint32_t)v, node);
	if (r < 0) {
		k->waiting_verb = 0;
		rf_client_send_done(k, RF_EXIT_AGAIN, "Failed to release the leadership: %s.",
				    rf_error_text(-r));
	} else if (!q->timeout_ms) {
		rf_client_send_done(k, RF_EXIT_YES, "%s%s",
				    picks_target ? "the leadership is being released" : "",
				    k->target_name);
	}
	rf_control_arm_timer(c);
}

static void serve_move(struct rf_control *c, struct client *k, const struct rf_ctl_request *q)
{
	char text[RF_CTL_TEXT_BYTES] = "ringfenced is waiting for its quorum disks.";
	const int v = rf_client_find_volume(c, k, q);
	uint32_t code;

	if (v < 0)
		return;
	code = c->ops.move ? c->ops.move(c->ops.ctx, (uint32_t)v, q, text) : RF_EXIT_AGAIN;
	rf_client_send_done(k, code, "%s", text);
}

static void serve_service_request(struct rf_control *c, struct client *k,
				  const struct rf_ctl_request *q, size_t data_bytes)
{
	char text[RF_CTL_TEXT_BYTES] = "ringfenced is waiting for its quorum disks.";
	const int v = rf_client_find_volume(c, k, q);
	struct rf_service_request request = {0};
	uint32_t code = RF_EXIT_AGAIN;

	if (v < 0)
		return;
	/* The callback rejects the empty request. */
	if (data_bytes == sizeof(request))
		memcpy(&request, c->request.data, sizeof(request));
	if (c->ops.request_service)
		code = c->ops.request_service(c->ops.ctx, (uint32_t)v, q->epoch, &request,
					      text);
	rf_client_send_done(k, code, "%s", text);
}

static void serve_supervisor(struct rf_control *c, struct client *k,
			     const struct rf_ctl_request *q, size_t data_bytes)
{
	char text[RF_CTL_TEXT_BYTES] = "";
	struct rf_service_report report = {0};
	struct rf_service_orders orders;
	uint32_t code = RF_EXIT_YES;
	const int v = data_bytes ? rf_client_find_volume(c, k, q) : 0;

	if (v < 0)
		return;
	/* The callback rejects the empty report. */
	if (data_bytes == sizeof(report))
		memcpy(&report, c->request.data, sizeof(report));
	if (!c->ops.supervise) {
		strcpy(text, "ringfenced is waiting for its quorum disks.");
		code = RF_EXIT_AGAIN;
	} else if (!data_bytes) {
		c->ops.end_round(c->ops.ctx);
	} else if (!(code = c->ops.supervise(c->ops.ctx, (uint32_t)v, &report, &orders,
					     text))) {
		rf_client_send_row(k, &orders, sizeof(orders));
	}
	rf_client_send_done(k, code, "%s", text);
}

/* A volume has one pending request at most, so that a reply cannot reach another client. */
static void serve_map(struct rf_control *c, struct client *k, const struct rf_ctl_request *q,
		      size_t data_bytes)
{
	char text[RF_CTL_TEXT_BYTES] = "ringfenced is starting, or is busy with another map.";
	const int v = rf_client_find_volume(c, k, q);
	uint32_t code = RF_EXIT_AGAIN;
	struct rf_fence_map map = {0};

	if (v < 0)
		return;
	/* The fencer rejects the empty request. */
	if (data_bytes == sizeof(map))
		memcpy(&map, c->request.data, sizeof(map));
	if (c->ops.request_map && !c->volume[v].is_mapping)
		code = c->ops.request_map(c->ops.ctx, (uint32_t)v, q->epoch, &map, text);
	if (code != RF_CONTROL_PENDING) {
		rf_client_send_done(k, code, "%s", text);
		return;
	}
	c->volume[v].is_mapping = true;
	rf_client_start_wait(c, k, &(struct rf_ctl_request){.verb = RF_CTL_MAP}, v);
}

static void serve_leave(struct rf_control *c, struct client *k)
{
	rf_client_send_done(k, c->ops.leave ? c->ops.leave(c->ops.ctx) : RF_EXIT_YES, "%s", "");
}

static void serve_run_or_session(struct rf_control *c, struct client *k,
				 const struct rf_ctl_request *q)
{
	if (q->verb == RF_CTL_SESSION && q->node == RF_CTL_SESSION_REATTACH)
		rf_client_reattach_session(c, k, q);
	else
		serve_run(c, k, q);
}

static void serve_pause(struct rf_control *c, struct client *k, const struct rf_ctl_request *q)
{
	int r = c->ops.admin(c->ops.ctx, q->verb, 0, q->node);

	if (r == -EBUSY)
		rf_client_send_done(k, RF_EXIT_NO, "%s",
				    "This host stays paused, because it is drained. Run "
				    "`ringfence admit`.");
	else if (r < 0)
		rf_client_send_done(k, RF_EXIT_IO,
				    "This node is now %s, but the change will not survive a "
				    "daemon restart. Failed to update the pause file in the "
				    "control socket's directory: %s.",
				    q->verb == RF_CTL_PAUSE ? "paused" : "resumed",
				    rf_error_text(-r));
	else
		rf_client_send_done(k, RF_EXIT_YES, "%s", "");
}

static void serve_reload(struct rf_control *c, struct client *k, const struct rf_ctl_request *q)
{
	int r = c->ops.reload(c->ops.ctx);

	if (r < 0)
		rf_client_send_done(
			k, RF_EXIT_AGAIN, "%s",
			r == -EBUSY ? "Another configuration reload is in progress. Try again "
				      "later."
				    : "Cannot reload the configuration because the helper "
				      "process that reads it has exited. Restart ringfenced.");
	else
		rf_client_start_wait(c, k, q, 0);
}

static void serve_volume_rows(struct rf_control *c, struct client *k,
			      const struct rf_ctl_request *q, rf_control_volume_fn *rows)
{
	int v = rf_client_find_volume(c, k, q);

	if (v < 0)
		return;
	if (rows)
		rows(c->ops.ctx, (uint32_t)v, rf_client_send_row, k);
	if (!k->is_disconnected)
		rf_client_send_done(k, RF_EXIT_YES, "%s", "");
}

static void serve_status(struct rf_control *c, struct client *k, const struct rf_ctl_request *q)
{
	if (*q->volume)
		serve_volume_rows(c, k, q, c->ops.volume_status);
	else
		rf_client_start_stream(c, k, c->ops.status);
}

/* Returns true if the client's process has registered with RF_CTL_RUN on another connection. */
static bool is_run_process(const struct rf_control *c, const struct client *k)
{
	const pid_t pid = get_client_process(c, k);

	for (const struct client *o = c->client; o < c->client + c->end; o++)
		if (o->fd >= 0 && o->run && get_client_process(c, o) == pid)
			return true;
	return false;
}

/*
 * Returns true for a request with which a command of release 0.4.0 expects the whole status, so
 * that it would print the reserved fields of the rows. Its `ringfence run` sends such a request
 * when a standby becomes the leader, possibly long after an upgrade, but reads no reserved
 * field.
 */
static bool expects_status_rows(const struct rf_control *c, const struct client *k,
				const struct rf_ctl_request *q)
{
	return (q->verb == RF_CTL_CLUSTER || q->verb == RF_CTL_VOLUME) && q->epoch &&
	       !is_run_process(c, k);
}

static void reject_outdated_request(struct client *k)
{
	rf_client_send_done(
		k, RF_EXIT_BAD_VALUE,
		"This program is older than ringfenced, which no longer supports its "
		"request. Upgrade ringfence, and start the program again.");
}

const char *rf_request_validate(const struct rf_ctl_request *q, ssize_t n)
{
	bool has_payload = n > (ssize_t)sizeof(*q) &&
			   n <= (ssize_t)(sizeof(*q) + RF_BLOB_USER_MAX) &&
			   (q->verb == RF_CTL_SERVICE || q->verb == RF_CTL_SUPERVISE ||
			    q->verb == RF_CTL_MAP || rf_verb_modifies_state(q->verb) ||
			    rf_verb_has_lock_arg(q->verb));

	if ((n != sizeof(*q) && !has_payload) || q->magic != RF_CTL_MAGIC)
		return "Invalid request: the packet does not use the ringfence control "
		       "protocol.";
	if (q->version != RF_CTL_VERSION)
		return "The client and ringfenced use different versions of the control "
		       "protocol. Install the same ringfence release for both, then restart "
		       "the program that you upgraded.";
	if (q->verb < 1 || q->verb > RF_CTL_VERB_LAST)
		return "This version of ringfenced does not support the request. Upgrade and "
		       "restart ringfenced.";
	if (!memchr(q->volume, 0, sizeof(q->volume)))
		return "Invalid request: the volume name is not NUL-terminated.";
	return NULL;
}

static bool is_read_only_verb(uint32_t verb)
{
	return verb == RF_CTL_STATUS || verb == RF_CTL_VOLUME || verb == RF_CTL_WATCH ||
	       verb == RF_CTL_WORK_LIST || verb == RF_CTL_METRICS || verb == RF_CTL_CLUSTER ||
	       verb == RF_CTL_DEVICES || verb == RF_CTL_POOLS || verb == RF_CTL_HOLDERS ||
	       verb == RF_CTL_CHECK_HANDOVER;
}

static void dispatch_request(struct rf_control *c, struct client *k,
			     const struct rf_ctl_request *q, size_t data_bytes)
{
	switch (q->verb) {
	case RF_CTL_STATUS:
		serve_status(c, k, q);
		break;
	case RF_CTL_CLUSTER:
		rf_client_start_stream(c, k, c->ops.cluster);
		break;
	case RF_CTL_METRICS:
		rf_client_start_stream(c, k, c->ops.metrics);
		break;
	case RF_CTL_VOLUME:
		serve_volume_rows(c, k, q, c->ops.lease);
		break;
	case RF_CTL_DEVICES:
		serve_volume_rows(c, k, q, c->ops.devices);
		break;
	case RF_CTL_WATCH:
		serve_watch(c, k, q);
		break;
	case RF_CTL_RESIGN:
	case RF_CTL_HANDOVER:
	case RF_CTL_CHECK_HANDOVER:
		serve_resign_or_handover(c, k, q);
		break;
	case RF_CTL_MOVE:
		serve_move(c, k, q);
		break;
	case RF_CTL_SERVICE:
		serve_service_request(c, k, q, data_bytes);
		break;
	case RF_CTL_SUPERVISE:
		serve_supervisor(c, k, q, data_bytes);
		break;
	case RF_CTL_MAP:
		serve_map(c, k, q, data_bytes);
		break;
	case RF_CTL_LEAVE:
		serve_leave(c, k);
		break;
	case RF_CTL_RUN:
	case RF_CTL_SESSION:
		serve_run_or_session(c, k, q);
		break;
	case RF_CTL_QUIET:
		serve_quiet(c, k, q);
		break;
	case RF_CTL_RELOAD:
		serve_reload(c, k, q);
		break;
	case RF_CTL_PAUSE:
	case RF_CTL_RESUME:
		serve_pause(c, k, q);
		break;
	default:
		if (!rf_verb_uses_pool(q->verb))
			reject_outdated_request(k);
		else if (q->verb == RF_CTL_POOLS || rf_client_admit(c, k))
			rf_client_serve_pool_request(c, k, q, data_bytes);
		break;
	}
}

void rf_request_serve(struct rf_control *c, struct client *k, const struct rf_ctl_request *q,
		      size_t data_bytes)
{
	if (!k->is_root && !is_read_only_verb(q->verb)) {
		rf_client_send_done(
			k, RF_EXIT_PERMISSION,
			"Permission denied: only root may run this command. Use sudo.");
		return;
	}
	if (k->waiting_verb || ((k->watch || k->run) && q->verb != RF_CTL_QUIET)) {
		rf_client_send_done(k, RF_EXIT_BAD_VALUE,
				    "This connection already has a pending request or a "
				    "subscription. Open another connection.");
		k->is_disconnected = true;
		return;
	}
	k->is_single_use = rf_verb_uses_pool(q->verb) || q->verb == RF_CTL_VOLUME;
	if (expects_status_rows(c, k, q))
		reject_outdated_request(k);
	else if (rf_verb_uses_state(q->verb))
		rf_client_serve_state_request(c, k, q, data_bytes);
	else
		dispatch_request(c, k, q, data_bytes);
}
