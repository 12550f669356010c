/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the driver `target`, which fences at an NBD server that runs the plugin of
 * fence/nbdkit. The driver sends each request as an NBD handshake, with the request encoded in
 * the export name:
 * - EVICT asks for the data export of the new epoch. The server then blocks all writes of older
 *   epochs.
 * - REVOKE asks for the special export `shut` of the current epoch. The server then blocks all
 *   writes of that epoch.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "daemon/lib/sys/secret.h"
#include "fence/fencer/driver.h"
#include "fence/fencer/params.h"
#include "target.h"

#define TIMEOUT_MS 5000u
#define STOP_MS 2000u

static int parse_target_params(struct target *t, char *const *params, char *err,
			       size_t err_bytes)
{
	struct rf_param table[] = {
		{.key = "uri", .text = &t->uri, .required = true},
		{.key = "key-file", .text = &t->key_path, .required = true},
		RF_PARAMS_VOLUME_ID(t->area, &t->volume, &t->node),
		{.key = "devices", .number = &t->devices, .min = 1, .max = RF_DEVICES_MAX},
		{.key = "first", .number = &t->is_first_fencer, .max = 1},
		{.key = "timeout-ms", .number = &t->timeout_ms, .min = 10, .max = 600000},
		{.key = NULL},
	};

	return rf_params_parse("target", table, t, params, err, err_bytes);
}

static void free_target(struct target *t)
{
	rf_link_close(&(struct rf_link){.nbd = t->spare});
	if (t->keys)
		rf_secret_free(t->keys, TARGET_KEYS_BYTES);
	free(t);
}

static int target_start(void **state, char *const *params, char *err, size_t err_bytes)
{
	struct target *t = calloc(1, sizeof(*t));
	int rc;

	if (!t)
		return -ENOMEM;
	t->timeout_ms = TIMEOUT_MS;
	rc = parse_target_params(t, params, err, err_bytes);
	t->keys = rf_secret_new(TARGET_KEYS_BYTES);
	if (!rc && !t->keys) {
		snprintf(err, err_bytes,
			 "Failed to allocate protected memory for the cluster keys");
		rc = -ENOMEM;
	}
	if (!rc)
		rc = rf_keys_load(t->keys, t->key_path, err, err_bytes);
	t->timer_fd = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK);
	if (rc)
		free_target(t);
	else
		*state = t;
	return rc;
}

static bool is_granted_epoch(const struct target *t, const struct rf_fence_request *request)
{
	return t->granted.epoch == request->epoch &&
	       t->granted.incarnation == request->incarnation;
}

/*
 * Make the NBD server switch to the epoch of a GRANT or EVICT request. A GRANT right after a
 * successful EVICT succeeds without contacting the server, which has already switched.
 */
static void switch_target_epoch(struct target *t, const struct rf_fence_request *request,
				struct rf_fence_reply *reply)
{
	struct rf_conn c =
		rf_target_make_conn(t, RF_CONN_DATA, request->incarnation, request->epoch);
	bool is_already_switched =
		t->evicted && request->verb == RF_FENCE_GRANT && is_granted_epoch(t, request);
	char name[RF_CONN_NAME_BYTES];
	enum rf_link_result rc;
	struct rf_link l;

	t->evicted = false;
	if (is_already_switched) {
		reply->result = RF_FENCE_OK;
		return;
	}
	rf_target_init_link(t, &l, true);
	rc = rf_target_connect(t, &l);
	if (rc == RF_LINK_OK) {
		rf_target_make_export_name(t, &c, name);
		/*
		 * Record the epoch as possibly open before sending the request, because the NBD
		 * server may switch to the epoch even if its reply is lost.
		 */
		t->granted = c;
		t->newest_epoch = c.epoch > t->newest_epoch ? c.epoch : t->newest_epoch;
		rc = rf_link_probe_export(&l, name);
	}
	if (rc == RF_LINK_REFUSED) {
		rf_target_explain_refusal(t, &l, &c, reply);
	} else if (rc != RF_LINK_OK) {
		rf_target_report_link_error(reply, &l, rc);
	} else if (!rf_target_record_server(t, rf_link_server_identity(&l))) {
		rc = RF_LINK_REFUSED;
		reply->error = EREMCHG;
		rf_reply_set_text(reply, RF_TARGET_REPLACED_TEXT, t->uri);
	}
	rf_link_close(&l);
	if (rc != RF_LINK_OK)
		return;
	t->evicted = request->verb == RF_FENCE_EVICT;
	reply->result = RF_FENCE_OK;
	rf_reply_set_text(reply, "The NBD server accepts writes for epoch %" PRIu64,
			  (uint64_t)request->epoch);
}

/*
 * Return true if the reply proves that the NBD server admits no more writes of the revoked
 * epoch.
 */
static bool is_revoke_complete(const struct rf_fence_reply *reply)
{
	return reply->result == RF_FENCE_OK || reply->result == RF_FENCE_STALE;
}

static void close_target_epoch(struct target *t, const struct rf_conn *c,
			       struct rf_fence_reply *reply)
{
	char name[RF_CONN_NAME_BYTES];
	struct rf_link l;
	enum rf_link_result rc;

	t->evicted = false;
	rf_target_init_link(t, &l, false);
	rc = rf_target_connect(t, &l);
	if (rc == RF_LINK_OK) {
		rf_target_make_export_name(t, c, name);
		rc = rf_link_probe_export(&l, name);
	}
	if (rc == RF_LINK_OK) {
		reply->result = RF_FENCE_OK;
		rf_reply_set_text(reply,
				  "The NBD server has completed pending writes and rejects new "
				  "ones for epoch %" PRIu64,
				  (uint64_t)c->epoch);
	} else if (rc == RF_LINK_REFUSED) {
		rf_target_explain_refusal(t, &l, c, reply);
	} else {
		rf_target_report_link_error(reply, &l, rc);
	}
	if (is_revoke_complete(reply) && t->granted.epoch <= c->epoch)
		memset(&t->granted, 0, sizeof(t->granted));
	rf_link_close(&l);
}

/*
 * Close any epoch that an earlier run of this node's daemon left open on the NBD server. This
 * includes an epoch that a restarted server would reopen from the quorum disks. The daemon
 * requests this when it joins the cluster.
 */
static void close_earlier_epochs(struct target *t, struct rf_fence_reply *reply)
{
	struct rf_link l;
	struct stat_report r;
	struct rf_conn c;
	enum rf_link_result rc = rf_target_fetch_stat(t, false, &r, &l);

	if (rc != RF_LINK_OK) {
		rf_target_report_link_error(reply, &l, rc);
		return;
	}
	c = rf_target_make_conn(t, RF_CONN_SHUT, r.incarnation, r.epoch);
	if (!strcmp(r.state, "idle")) {
		if (!r.disk_known) {
			reply->error = EAGAIN;
			rf_reply_set_text(reply, "The NBD server has served no leader since it "
						 "started and cannot read the last epoch from "
						 "the quorum disks. Check its log");
			return;
		}
		r.node = r.disk_node;
		c = rf_target_make_conn(t, RF_CONN_SHUT, r.disk_incarnation, r.disk_epoch);
	}
	reply->epoch = c.epoch;
	if (r.node == t->node && c.epoch && strcmp(r.state, "ended")) {
		close_target_epoch(t, &c, reply);
		return;
	}
	reply->result = RF_FENCE_OK;
	rf_reply_set_text(reply, "The NBD server already accepts no writes from node %" PRIu32,
			  t->node);
}

/*
 * Return true if this node is certain that it never asked the NBD server to open the epoch.
 * Revoking the epoch then needs no connection to the server. A restarted fencer always returns
 * false, because it does not know what the previous process requested.
 */
static bool was_never_admitted(const struct target *t, const struct rf_fence_request *request)
{
	return t->is_first_fencer && request->epoch > t->newest_epoch;
}

static void revoke_target_epoch(struct target *t, const struct rf_fence_request *request,
				struct rf_fence_reply *reply)
{
	struct rf_conn c =
		rf_target_make_conn(t, RF_CONN_SHUT, request->incarnation, request->epoch);

	if (!request->epoch) {
		close_earlier_epochs(t, reply);
	} else if (was_never_admitted(t, request)) {
		reply->result = RF_FENCE_OK;
		rf_reply_set_text(reply,
				  "Epoch %" PRIu64 " never had write access on the NBD server, "
				  "so there is nothing to revoke",
				  (uint64_t)request->epoch);
	} else {
		close_target_epoch(t, &c, reply);
	}
}

static uint64_t update_counter(struct monotonic_counter *c, uint64_t now)
{
	if (now < c->last)
		c->base += c->last;
	c->last = now;
	return c->base + now;
}

static void copy_target_counters(struct target *t, const struct stat_report *r,
				 struct rf_fence_reply *reply)
{
	reply->admitted = update_counter(&t->admitted, r->admitted);
	reply->refused = update_counter(&t->refused, r->refused);
	for (unsigned i = 0; i < RF_FENCE_REFUSED_COUNT; i++)
		reply->refused_by[i] = update_counter(&t->refused_by[i], r->refused_by[i]);
}

static void verify_target(struct target *t, const struct rf_fence_request *request,
			  struct rf_fence_reply *reply)
{
	struct rf_link l;
	struct stat_report r;
	enum rf_link_result rc = rf_target_fetch_stat(t, true, &r, &l);

	if (rc != RF_LINK_OK) {
		rf_target_report_link_error(reply, &l, rc);
		return;
	}
	copy_target_counters(t, &r, reply);
	reply->epoch = r.epoch;
	if (*r.write_loss)
		rf_reply_set_text(reply, RF_TARGET_WRITE_LOSS_TEXT, r.write_loss);
	else
		rf_reply_set_text(reply,
				  "NBD server state: %s, epoch %" PRIu64 " of node %" PRIu32,
				  r.state, r.epoch, r.node);
	if (request->verb == RF_FENCE_STATUS) {
		reply->result = RF_FENCE_OK;
		rf_target_check_epoch_end(t, &r);
	} else if (r.epoch > request->epoch) {
		reply->result = RF_FENCE_STALE;
		reply->error = ESTALE;
	} else if (r.epoch == request->epoch && r.node == t->node &&
		   r.incarnation == request->incarnation && !strcmp(r.state, "serving")) {
		reply->result = RF_FENCE_OK;
	} else {
		reply->error = ENOENT;
	}
}

static void target_serve(void *state, const struct rf_fence_request *request,
			 struct rf_fence_reply *reply)
{
	struct target *t = state;

	if (request->node != t->node || request->volume != t->volume) {
		reply->error = EINVAL;
		rf_reply_set_text(reply,
				  "Internal error: the request is for node %u, volume %u, but "
				  "this fencer serves node %u, volume %u",
				  request->node, request->volume, t->node, t->volume);
		return;
	}
	switch (request->verb) {
	case RF_FENCE_GRANT:
	case RF_FENCE_EVICT:
		switch_target_epoch(t, request, reply);
		break;
	case RF_FENCE_REVOKE:
		revoke_target_epoch(t, request, reply);
		break;
	case RF_FENCE_PREPARE:
	case RF_FENCE_MOVE:
		rf_target_check_area(t, request->incarnation, reply);
		break;
	case RF_FENCE_VERIFY:
	case RF_FENCE_STATUS:
		verify_target(t, request, reply);
		break;
	}
	rf_target_arm_monitor(t);
}

static void target_stop(void *state)
{
	struct target *t = state;
	struct rf_fence_reply reply = {0};
	struct rf_conn c = t->granted;

	t->timeout_ms = t->timeout_ms < STOP_MS ? t->timeout_ms : STOP_MS;
	if (c.epoch) {
		c.kind = RF_CONN_SHUT;
		close_target_epoch(t, &c, &reply);
	}
	free_target(t);
}

/*
 * Test whether the NBD server accepts an export name that is signed with the first key in the
 * key file.
 */
static int target_examine(char *const *params, struct rf_fence_reply *reply)
{
	struct target *t;
	struct rf_link l;
	struct stat_report r;
	void *state;
	int rc = target_start(&state, params, reply->text, sizeof(reply->text));

	if (rc)
		return rc;
	t = state;
	if (rf_target_fetch_stat(t, false, &r, &l) == RF_LINK_OK) {
		printf("PASS\t%s accepts key %u\t\n", t->uri, t->keys->key[0].id);
	} else {
		rf_reply_set_text(reply, "%s", t->unreachable_reason);
		rc = -EIO;
	}
	free_target(t);
	return rc;
}

const struct rf_driver rf_driver_target = {
	.name = "target",
	.help = "  target               Fence at an NBD server with the ringfence nbdkit "
		"plugin\n"
		"    uri=URI            Connect to this NBD server (omit the export name)\n"
		"    key-file=PATH      Read the cluster keys from this file\n"
		"    area=HEX           Set the ID of the quorum area (32 hexadecimal digits)\n"
		"    volume=N node=N    Set the volume number and the node ID\n"
		"    devices=N          Require the server to export this many devices\n"
		"    first=1            Mark this as the first fencer since the daemon "
		"started\n"
		"    timeout-ms=N       Limit the time for each request (default 5000)\n",
	.can = rf_can_target,
	.start = target_start,
	.begin = rf_target_schedule_probe,
	.get_identity = rf_target_get_identity,
	.expect = rf_target_preconnect,
	.serve = target_serve,
	.event_fd = rf_target_event_fd,
	.read_event = rf_target_read_event,
	.stop = target_stop,
	.examine = target_examine,
};
