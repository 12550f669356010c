/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Implements the libringfence functions for the committed state and the list of unfinished
 * work.
 */
#include <errno.h>
#include <string.h>

#include "internal.h"

static_assert(RINGFENCE_STATE_MAX == RF_BLOB_USER_MAX,
	      "the public and on-disk state size limits must match");
static_assert(RINGFENCE_WORK_MAX == RF_WORK_MAX,
	      "the public and on-disk work item limits must match");

struct state_reader {
	uint8_t *bytes;
	size_t capacity, length;
	/*
	 * Is true if a part of the state data in the daemon's reply was missing or malformed.
	 */
	bool is_invalid;
};

static void on_state_chunk(void *arg, const union rf_ctl_packet *p)
{
	struct state_reader *g = arg;
	size_t n = p->data.length;

	g->is_invalid |= p->h.kind != RF_CTL_ROW_DATA || n > sizeof(p->data.bytes) ||
			 p->data.offset != g->length || n > RF_BLOB_USER_MAX - g->length;
	if (g->is_invalid)
		return;
	if (g->length < g->capacity)
		memcpy(g->bytes + g->length, p->data.bytes,
		       n < g->capacity - g->length ? n : g->capacity - g->length);
	g->length += n;
}

/*
 * Returns the epoch to send to the daemon when reading the state or the work list. If the
 * application has acquired the leadership, this is its epoch, and the read fails once that
 * leadership has ended. Otherwise it is 0, which lets the daemon answer even on a follower by
 * reading the quorum disks.
 */
static uint64_t get_held_epoch(const struct ringfence *r)
{
	return r->held ? r->epoch : 0;
}

int ringfence_state_get(struct ringfence *r, void *bytes, size_t capacity, size_t *length)
{
	struct rf_ctl_request q = {.verb = RF_CTL_STATE_GET, .epoch = get_held_epoch(r)};
	struct state_reader g = {.bytes = bytes, .capacity = capacity};
	struct rfl_query query = {.row = on_state_chunk, .arg = &g};
	int rc = rfl_query_daemon(r, &q, &query);

	if (!rc && g.is_invalid)
		rc = rfl_fail(r, -EPROTO,
			      "%s: Failed to read the application state, because the reply "
			      "from ringfenced is incomplete or invalid",
			      r->volume);
	*length = rc ? 0 : g.length;
	return rc;
}

/*
 * Sends an update of the stored application state or of the list of unfinished work to the
 * daemon. The request includes the epoch that the application acquired, so that the daemon can
 * reject updates from an earlier leadership. Returns 0 or -errno.
 */
static int send_state_update(struct ringfence *r, uint32_t verb, const void *data, size_t bytes,
			     int timeout_ms)
{
	struct rf_ctl_request q = {.verb = (uint16_t)verb, .epoch = r->epoch};
	struct rfl_query query = {.data = data, .bytes = bytes, .no_timeout = timeout_ms < 0};

	if (!r->held || r->lost)
		return rfl_fail(r, -ESTALE, "%s: This host is not the leader", r->volume);
	q.timeout_ms = timeout_ms < 0 ? 0 : timeout_ms ? (uint32_t)timeout_ms : 1;
	return rfl_query_daemon(r, &q, &query);
}

int ringfence_state_put(struct ringfence *r, const void *bytes, size_t length, int timeout_ms)
{
	if (length > RF_BLOB_USER_MAX)
		return rfl_fail(r, -EINVAL, "The state is too large. The limit is %u bytes",
				RF_BLOB_USER_MAX);
	return send_state_update(r, RF_CTL_STATE_PUT, bytes, length, timeout_ms);
}

static int send_work_update(struct ringfence *r, uint32_t verb, const char *id,
			    const char *text, int timeout_ms)
{
	struct rf_ctl_work_arg arg = {.id = ""};

	if (strlen(id) >= sizeof(arg.id) || strlen(text) >= sizeof(arg.text))
		return rfl_fail(r, -EINVAL,
				"The work item is too long. The limits are %zu bytes for the "
				"ID and %zu bytes for the text",
				sizeof(arg.id) - 1, sizeof(arg.text) - 1);
	memcpy(arg.id, id, strlen(id));
	memcpy(arg.text, text, strlen(text));
	return send_state_update(r, verb, &arg, sizeof(arg), timeout_ms);
}

int ringfence_work_begin(struct ringfence *r, const char *id, const char *text, int timeout_ms)
{
	int rc = send_work_update(r, RF_CTL_WORK_BEGIN, id, text, timeout_ms);

	if (rc)
		return rc;
	/*
	 * The strings compared below are status values that the daemon sends in its reply text.
	 * They are part of the control protocol and must not be reworded.
	 */
	rc = !strcmp(r->error, "repeated")       ? RINGFENCE_REPEATED
	     : !strcmp(r->error, "begun before") ? RINGFENCE_BEGUN_BEFORE
						 : RINGFENCE_BEGUN;
	*r->error = 0;
	return rc;
}

int ringfence_work_end(struct ringfence *r, const char *id, int timeout_ms)
{
	return send_work_update(r, RF_CTL_WORK_END, id, "", timeout_ms);
}

struct work_reader {
	struct ringfence_work *work;
	size_t capacity;
	int count;
};

static void on_work_item(void *arg, const union rf_ctl_packet *p)
{
	struct work_reader *l = arg;
	struct ringfence_work *w;

	if (p->h.kind != RF_CTL_ROW_WORK || l->count == RF_WORK_MAX)
		return;
	if ((size_t)l->count++ >= l->capacity)
		return;
	w = &l->work[l->count - 1];
	*w = (struct ringfence_work){.epoch = p->work.epoch,
				     .unix_ns = p->work.unix_ns,
				     .node = p->work.node,
				     .times = p->work.times};
	memcpy(w->id, p->work.id, sizeof(w->id) - 1);
	memcpy(w->text, p->work.text, sizeof(w->text) - 1);
}

int ringfence_work_list(struct ringfence *r, struct ringfence_work *work, size_t capacity)
{
	struct rf_ctl_request q = {.verb = RF_CTL_WORK_LIST, .epoch = get_held_epoch(r)};
	struct work_reader l = {.work = work, .capacity = capacity};
	struct rfl_query query = {.row = on_work_item, .arg = &l};
	int rc = rfl_query_daemon(r, &q, &query);

	return rc ? rc : l.count;
}
