/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Serves client requests to read or change the data that a volume's leader stores on the quorum
 * disks for the next leader. That data is an application-defined state and a list of unfinished
 * work. The protocol core writes the changes to the disks.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "daemon/lib/format/timing.h"
#include "daemon/lib/sys/errmsg.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/hooks/client.h"
#include "daemon/lib/log/log.h"
#include "daemon/node/daemon.h"
#include "leader_state.h"

#define answer(text, code, ...) rf_errmsg(text, RF_CTL_TEXT_BYTES, code, __VA_ARGS__)

#define ANNEX_RETRY_NS (500 * RF_MS_NS)

/* This call can invoke rf_leader_state_finish_commit() before it returns. */
static void dispatch_commit(struct volume_state *m, const uint8_t *payload, uint32_t bytes)
{
	const struct rf_leader_state *k = m->state;
	struct rf_event e = {.kind = RF_EV_ADMIN,
			     .admin = {.verb = RF_ADMIN_STATE_PUT,
				       .volume = m->number,
				       .data = payload,
				       .len = bytes,
				       .annex = k->annex.data,
				       .annex_len = k->annex.bytes}};

	rf_area_dispatch(m->area_state, &e);
}

/* The core accepts one commit at a time. A client's change goes before one of the annex. */
static void on_commit_timer(struct rf_timer *t, uint64_t now_ns)
{
	struct volume_state *m = t->owner;
	const struct daemon *d = m->area_state->daemon;
	struct rf_leader_state *k = m->state;

	(void)now_ns;
	if (k->is_saving_annex)
		return;
	if (k->is_queued) {
		k->is_queued = false;
		dispatch_commit(m, k->next, k->next_bytes);
	} else if (!k->is_committing && k->annex_commits < k->annex_commits_due &&
		   k->committed_bytes <= k->capacity &&
		   rf_leader_state_is_loaded(d, (uint32_t)(m - d->volume_state))) {
		k->is_saving_annex = true;
		dispatch_commit(m, k->committed, k->committed_bytes);
	}
}

uint64_t rf_leader_state_save_annex(struct daemon *d, uint32_t volume, uint32_t times)
{
	struct rf_leader_state *k = d->volume_state[volume].state;

	k->annex_commits_due =
		MAX(k->annex_commits_due, k->annex_commits + k->is_saving_annex + times);
	rf_loop_set_timer(d->loop, &k->timer, rf_loop_clock_ns());
	return k->annex_commits_due;
}

int rf_leader_state_open(struct volume_state *m, const struct rf_super *super)
{
	struct rf_leader_state *k = m->state;

	k->timer = (struct rf_timer){.fire = on_commit_timer, .owner = m};
	k->annex.capacity = rf_annex_capacity(super);
	k->annex.data = calloc(1, k->annex.capacity);
	k->capacity = MIN(rf_geo_payload_bytes(super), (uint32_t)RF_BLOB_MAX);
	k->committed = calloc(1, k->capacity);
	k->next = calloc(1, k->capacity);
	return k->annex.data && k->committed && k->next ? 0 : -ENOMEM;
}

static void decode_committed_state(struct daemon *d, uint32_t volume, uint32_t bytes)
{
	struct rf_leader_state *k = d->volume_state[volume].state;

	k->committed_bytes = bytes;
	k->decode_error =
		bytes > k->capacity ? -EBADMSG : rf_blob_decode(&k->blob, k->committed, bytes);
	if (k->decode_error)
		memset(&k->blob, 0, sizeof(k->blob));
	k->needs_hook_update = true;
	/*
	 * Send the volume's newly committed application state and work list to the process that
	 * runs the hook scripts. If sending fails, it is retried before the next hook runs.
	 */
	rf_leader_state_sync_hooks(d, volume);
}

int rf_leader_state_sync_hooks(struct daemon *d, uint32_t volume)
{
	struct rf_leader_state *k = d->volume_state[volume].state;
	const void *user = k->blob.user_bytes ? (const void *)k->blob.user : "";
	char lines[RF_WORK_LINES_BYTES];
	int rc;

	if (!k->needs_hook_update)
		return 0;
	rc = rf_hooks_set_state(d->hooks, volume, k->decode_error ? NULL : user,
				k->blob.user_bytes, lines,
				(uint32_t)rf_work_format_lines(&k->blob, lines, sizeof(lines)));
	k->needs_hook_update = rc != 0;
	return rc;
}

void rf_leader_state_load(struct daemon *d, uint32_t volume, uint64_t epoch)
{
	struct volume_state *m = &d->volume_state[volume];
	struct rf_leader_state *k = m->state;
	struct rf_core_volume v;

	rf_volume_core_view(m, &v);
	if (v.state_bytes <= k->capacity)
		memcpy(k->committed, v.state, v.state_bytes);
	decode_committed_state(d, volume, v.state_bytes);
	k->epoch = epoch;
	memcpy(k->annex.data, v.annex, v.annex_bytes);
	k->annex.bytes = v.annex_bytes;
	k->annex_commits_due = k->annex_commits;
	if (k->decode_error)
		rf_log(RF_LOG_ERR,
		       "state volume=%s epoch=%" PRIu64
		       ": Failed to decode the volume's committed state (%u bytes). Hooks "
		       "cannot read it, and this node does not overwrite the stored "
		       "state. %s",
		       d->config.volume[volume].name, epoch, v.state_bytes,
		       k->decode_error == -EPROTONOSUPPORT
			       ? "The stored state was written by a newer version of "
				 "ringfence. "
				 "Upgrade ringfence on this node."
			       : "The stored state has an invalid format. Inspect it with "
				 "`ringfence dump --record state`.");
}

static bool is_state_leader(const struct daemon *d, uint32_t volume, struct rf_core_volume *v)
{
	const struct volume_state *m = &d->volume_state[volume];

	rf_volume_core_view(m, v);
	return v->role >= RF_ROLE_RECONCILING && v->role <= RF_ROLE_ACTIVE &&
	       m->state->epoch == v->epoch;
}

bool rf_leader_state_is_loaded(const struct daemon *d, uint32_t volume)
{
	struct rf_core_volume v;

	return is_state_leader(d, volume, &v);
}

/*
 * Check that this node leads the volume with a valid lease, and that it could decode the
 * application state stored for the volume. A non-zero `epoch` must be the current epoch.
 * Returns 0, or an exit code with the reason in `text`.
 */
static uint32_t check_state_access(struct daemon *d, uint32_t volume, uint64_t epoch,
				   char text[RF_CTL_TEXT_BYTES])
{
	struct volume_state *m = &d->volume_state[volume];
	const char *name = d->config.volume[volume].name;
	struct rf_core_volume v;

	if (!is_state_leader(d, volume, &v))
		return answer(
			text, RF_EXIT_LEASE_LOST,
			"This node does not lead %s. Run the command on the leader (see "
			"`ringfence leader`), or read from the quorum disk with --device.",
			name);
	if (epoch && epoch != v.epoch)
		return answer(text, RF_EXIT_LEASE_LOST,
			      "Epoch %" PRIu64 " of %s has ended. This node now leads in epoch "
			      "%" PRIu64 ".",
			      epoch, name, v.epoch);
	if (v.lease_ns <= rf_loop_clock_ns())
		return answer(text, RF_EXIT_LEASE_LOST,
			      "The lease on %s has expired and has not been renewed yet. Check "
			      "the quorum disks for slow I/O.",
			      name);
	if (m->state->decode_error)
		return answer(text, RF_EXIT_BAD_DATA,
			      "This version of ringfenced cannot decode the committed state of "
			      "%s. See the log for details.",
			      name);
	return RF_EXIT_YES;
}

const struct rf_blob *rf_leader_state_get_loaded(const struct daemon *d, uint32_t volume,
						 const struct rf_core_volume *v)
{
	const struct rf_leader_state *k = d->volume_state[volume].state;
	const bool is_loaded = v->role >= RF_ROLE_RECONCILING && v->role <= RF_ROLE_ACTIVE &&
			       k->epoch == v->epoch && !k->decode_error;

	return is_loaded ? &k->blob : NULL;
}

static void send_state_rows(const struct rf_blob *b, rf_control_row_fn row, void *client)
{
	struct rf_ctl_data r = {.h.kind = RF_CTL_ROW_DATA};

	while (r.offset < b->user_bytes) {
		uint32_t left = b->user_bytes - r.offset;

		r.length = left < RF_CTL_DATA_BYTES ? left : RF_CTL_DATA_BYTES;
		memcpy(r.bytes, b->user + r.offset, r.length);
		memset(r.bytes + r.length, 0, RF_CTL_DATA_BYTES - r.length);
		if (!row(client, &r, sizeof(r)))
			return;
		r.offset += r.length;
	}
}

static void send_work_rows(const struct rf_blob *b, rf_control_row_fn row, void *client)
{
	for (uint32_t i = 0; i < b->work_count; i++) {
		const struct rf_work *w = &b->work[i];
		struct rf_ctl_work r = {.h.kind = RF_CTL_ROW_WORK,
					.epoch = w->epoch,
					.unix_ns = w->unix_ns,
					.node = w->node,
					.times = w->attempts};

		memcpy(r.id, w->id, sizeof(r.id));
		memcpy(r.text, w->text, sizeof(r.text));
		if (!row(client, &r, sizeof(r)))
			return;
	}
}

/*
 * Read the committed state from the quorum disks on a node that is not the leader. This
 * function is called twice per request. The first call starts the read and returns
 * RF_CONTROL_PENDING. The second call, after the read has completed, returns an exit code.
 */
static uint32_t read_state_as_follower(struct daemon *d, uint32_t volume,
				       char text[RF_CTL_TEXT_BYTES])
{
	const struct rf_leader_state *k = d->volume_state[volume].state;
	const char *name = d->config.volume[volume].name;
	const struct rf_state_reader *reader = d->volume_state[volume].area_state->state_reader;

	if (!k->is_replying) {
		rf_follower_state_read(d, volume);
		return RF_CONTROL_PENDING;
	}
	if (reader->error == -EIO)
		return answer(text, RF_EXIT_IO,
			      "%s: Failed to read the state from a majority of the quorum "
			      "disks. Check the disks and their paths.",
			      name);
	if (reader->error)
		return answer(text, RF_EXIT_BAD_DATA,
			      "%s: This version of ringfenced cannot decode the state on the "
			      "quorum disks.",
			      name);
	return answer(text, RF_EXIT_YES,
		      "This node does not lead %s, so the state was read from the quorum "
		      "disks. It may include a change that the leader has not committed yet.",
		      name);
}

uint32_t rf_leader_state_read(void *ctx, const struct rf_ctl_request *q, uint32_t volume,
			      rf_control_row_fn row, void *client, char text[RF_CTL_TEXT_BYTES])
{
	struct daemon *d = ctx;
	struct rf_leader_state *k = d->volume_state[volume].state;
	struct rf_core_volume v;
	bool as_leader = q->epoch || is_state_leader(d, volume, &v);
	const struct rf_blob *b =
		as_leader ? &k->blob : &d->volume_state[volume].area_state->state_reader->blob;
	uint32_t code = as_leader ? check_state_access(d, volume, q->epoch, text)
				  : read_state_as_follower(d, volume, text);

	if (code)
		return code;
	if (q->verb == RF_CTL_STATE_GET)
		send_state_rows(b, row, client);
	else
		send_work_rows(b, row, client);
	return RF_EXIT_YES;
}

static uint32_t commit_state(struct daemon *d, uint32_t volume, const struct rf_blob *b,
			     char text[RF_CTL_TEXT_BYTES])
{
	struct volume_state *m = &d->volume_state[volume];
	struct rf_leader_state *k = m->state;

	k->next_bytes = (uint32_t)rf_blob_encode(k->next, k->capacity, b);
	/*
	 * Encoding should never fail, because the callers have checked that the application
	 * state and the work list fit into the record on the quorum disks.
	 */
	if (!k->next_bytes)
		return answer(text, RF_EXIT_BAD_VALUE,
			      "Internal error: the volume's application state and work list do "
			      "not fit into their record on the quorum disks.");
	k->is_committing = true;
	k->is_queued = k->is_saving_annex;
	if (!k->is_queued)
		dispatch_commit(m, k->next, k->next_bytes);
	return RF_CONTROL_PENDING;
}

static uint32_t put_user_state(struct daemon *d, uint32_t volume, const void *data,
			       size_t bytes, char text[RF_CTL_TEXT_BYTES])
{
	struct volume_state *m = &d->volume_state[volume];
	struct rf_blob b = m->state->blob;
	uint32_t max_bytes = rf_blob_user_max(rf_geo_payload_bytes(&m->area_state->area.super));

	if (bytes > max_bytes)
		return answer(
			text, RF_EXIT_BAD_VALUE,
			"The state is too large: %zu bytes, but this quorum area allows at "
			"most %u bytes. Raise the limit with `ringfence change --state-bytes`.",
			bytes, max_bytes);
	b.user = data;
	b.user_bytes = (uint32_t)bytes;
	return commit_state(d, volume, &b, text);
}

static uint32_t begin_work_item(struct daemon *d, uint32_t volume,
				const struct rf_ctl_work_arg *arg, char text[RF_CTL_TEXT_BYTES])
{
	struct rf_leader_state *k = d->volume_state[volume].state;
	const char *problem = rf_work_validate_text(arg->text, sizeof(arg->text));
	struct rf_work w = {.epoch = k->epoch, .unix_ns = rf_unix_ns(), .node = d->config.node};
	struct rf_blob b = k->blob;

	if (problem)
		return answer(text, RF_EXIT_BAD_VALUE, "%s", problem);
	memcpy(w.id, arg->id, sizeof(w.id));
	memcpy(w.text, arg->text, sizeof(w.text));
	/*
	 * Do not change the reply texts "begun before" and "repeated", because libringfence
	 * matches them exactly.
	 */
	switch (rf_work_begin(&b, &w)) {
	case RF_WORK_FULL:
		return answer(text, RF_EXIT_AGAIN,
			      "Cannot begin another work item because the limit of %u "
			      "unfinished items is reached. List them with `ringfence work "
			      "list`, and close completed items with `ringfence work end`.",
			      RF_WORK_MAX);
	case RF_WORK_ALREADY_BEGUN:
		return answer(text, RF_EXIT_YES, "begun before");
	case RF_WORK_ID_IN_USE:
		return answer(
			text, RF_EXIT_BAD_VALUE,
			"%s: It has begun with the text \"%s\". End it, or use another ID.",
			w.id, rf_work_find(&b, w.id)->text);
	case RF_WORK_NEW:
		snprintf(k->reply_text, sizeof(k->reply_text), "begun");
		break;
	case RF_WORK_REPEATED:
		snprintf(k->reply_text, sizeof(k->reply_text), "repeated");
		rf_log(RF_LOG_WARNING,
		       "work-repeated volume=%s epoch=%" PRIu64
		       " id=%s: This work item was started again because a previous leader "
		       "left it unfinished.",
		       d->config.volume[volume].name, k->epoch, w.id);
		break;
	}
	return commit_state(d, volume, &b, text);
}

static uint32_t end_work_item(struct daemon *d, uint32_t volume,
			      const struct rf_ctl_work_arg *arg, char text[RF_CTL_TEXT_BYTES])
{
	struct rf_blob b = d->volume_state[volume].state->blob;

	if (!rf_work_end(&b, arg->id))
		return answer(text, RF_EXIT_NO,
			      "There is no unfinished work item \"%s\" on %s.", arg->id,
			      d->config.volume[volume].name);
	return commit_state(d, volume, &b, text);
}

uint32_t rf_leader_state_change(void *ctx, const struct rf_ctl_request *q, uint32_t volume,
				const void *data, size_t bytes, char text[RF_CTL_TEXT_BYTES])
{
	const struct rf_ctl_work_arg *arg = data;
	struct daemon *d = ctx;
	const char *problem = NULL;
	uint32_t code = check_state_access(d, volume, q->epoch, text);

	if (code)
		return code;
	*d->volume_state[volume].state->reply_text = 0;
	if (q->verb == RF_CTL_STATE_PUT)
		return put_user_state(d, volume, data, bytes, text);
	problem = rf_work_validate_id(arg->id, sizeof(arg->id));
	if (problem)
		return answer(text, RF_EXIT_BAD_VALUE, "%s", problem);
	return q->verb == RF_CTL_WORK_BEGIN ? begin_work_item(d, volume, arg, text)
					    : end_work_item(d, volume, arg, text);
}

/*
 * Return the exit code and message for a finished state commit. Success is reported to the
 * client only if this node's lease is still valid. After the lease has expired, another node
 * may already be the leader.
 */
static uint32_t commit_exit_code(struct daemon *d, uint32_t volume, bool committed,
				 char text[RF_CTL_TEXT_BYTES])
{
	struct rf_leader_state *k = d->volume_state[volume].state;
	uint32_t code = check_state_access(d, volume, k->epoch, text);

	if (committed && !code)
		return answer(text, RF_EXIT_YES, "%s", k->reply_text);
	if (code)
		return answer(text, RF_EXIT_LEASE_LOST,
			      "This node lost the leadership before the change was "
			      "acknowledged. The next leader may or may not see the change.");
	return answer(text, RF_EXIT_IO,
		      "Failed to write the state change to the quorum disks before the "
		      "timeout. The change is not committed, but it may have reached a disk, "
		      "so a later leader may still see it. Try again.");
}

void rf_leader_state_finish_commit(struct daemon *d, uint32_t volume, bool committed)
{
	struct rf_leader_state *k = d->volume_state[volume].state;
	char text[RF_CTL_TEXT_BYTES];
	uint32_t code;

	if (k->is_queued || k->annex_commits < k->annex_commits_due)
		rf_loop_set_timer(d->loop, &k->timer,
				  rf_loop_clock_ns() +
					  (committed || k->is_queued ? 0 : ANNEX_RETRY_NS));
	if (k->is_saving_annex) {
		k->is_saving_annex = false;
		k->annex_commits += committed;
		return;
	}
	if (!k->is_committing)
		return;
	k->is_committing = false;
	if (committed) {
		uint8_t *old = k->committed;

		k->committed = k->next;
		k->next = old;
		decode_committed_state(d, volume, k->next_bytes);
	}
	code = commit_exit_code(d, volume, committed, text);
	rf_control_finish_commit(d->control, volume, code, text);
}
