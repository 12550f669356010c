/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads the status export of the NBD server and explains why the server rejected a request. See
 * target.h.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/lib/device_label.h"
#include "fence/fencer/driver.h"
#include "target.h"

#define STAT_BYTES 4096u
#define SPARE_MAX_AGE_MS 500u

void rf_target_make_export_name(struct target *t, const struct rf_conn *c,
				char name[RF_CONN_NAME_BYTES])
{
	char err[256], first[RF_CONN_NAME_BYTES];

	if (!rf_keys_load(&t->keys[1], t->key_path, err, sizeof(err)))
		t->keys[0] = t->keys[1];
	rf_conn_name(first, c, t->keys);
	/*
	 * For a volume with several devices, request the export of the last device. The NBD
	 * server fences all devices before it opens that export, so one request covers the
	 * volume.
	 */
	rf_numbered_device_name(name, RF_CONN_NAME_BYTES, first,
				c->kind == RF_CONN_DATA ? t->devices : 1);
}

struct rf_conn rf_target_make_conn(const struct target *t, enum rf_conn_kind kind,
				   uint64_t incarnation, uint64_t epoch)
{
	struct rf_conn c = {.kind = kind,
			    .volume = t->volume,
			    .node = t->node,
			    .incarnation = incarnation,
			    .epoch = epoch};

	memcpy(c.area, t->area, RF_UUID_BYTES);
	return c;
}

/*
 * Parse one refused_* line of the NBD server's status (fence/nbdkit/reject_log.c), and add the
 * count to the matching category of refusals. I/O that was refused because its connection had
 * been fenced belongs to the category "stale".
 */
static void parse_refused_counter(struct stat_report *r, const char *line)
{
	static const struct {
		const char *word;
		enum rf_fence_refusal as;
	} counters[] = {
		{"refused_stale=", RF_FENCE_REFUSED_STALE},
		{"refused_disk_behind=", RF_FENCE_REFUSED_STALE},
		{"refused_write=", RF_FENCE_REFUSED_STALE},
		{"refused_zero=", RF_FENCE_REFUSED_STALE},
		{"refused_trim=", RF_FENCE_REFUSED_STALE},
		{"refused_flush=", RF_FENCE_REFUSED_STALE},
		{"refused_read=", RF_FENCE_REFUSED_STALE},
		{"refused_replaced=", RF_FENCE_REFUSED_STALE},
		{"refused_superseded=", RF_FENCE_REFUSED_SUPERSEDED},
		{"refused_ended=", RF_FENCE_REFUSED_REVOKED},
		{"refused_released=", RF_FENCE_REFUSED_REVOKED},
		{"refused_closed=", RF_FENCE_REFUSED_CLOSED},
	};

	for (size_t i = 0; i < sizeof(counters) / sizeof(*counters); i++)
		if (!strncmp(line, counters[i].word, strlen(counters[i].word)))
			r->refused_by[counters[i].as] +=
				strtoull(line + strlen(counters[i].word), NULL, 10);
}

static void parse_stat_line(struct stat_report *r, const char *line)
{
	parse_refused_counter(r, line);
	sscanf(line, "state=%15[a-z]", r->state);
	sscanf(line, "epoch=%" SCNu64, &r->epoch);
	sscanf(line, "node=%" SCNu32, &r->node);
	sscanf(line, "devices=%" SCNu32, &r->devices);
	sscanf(line, "server=%" SCNx64, &r->server);
	sscanf(line, "reaches=%" SCNu32, &r->can_reach_area);
	sscanf(line, "incarnation=%" SCNx64, &r->incarnation);
	sscanf(line, "lost_writes=%47[^\n]", r->write_loss);
	sscanf(line, "unsafe=%159[^\n]", r->unsafe_reason);
	sscanf(line, "disk_says=%15[a-z]", r->disk_verdict);
	sscanf(line, "disk_decided=%" SCNu64, &r->disk_decided);
	r->disk_known |= sscanf(line, "disk_epoch=%" SCNu64, &r->disk_epoch) == 1;
	sscanf(line, "disk_node=%" SCNu32, &r->disk_node);
	sscanf(line, "disk_incarnation=%" SCNx64, &r->disk_incarnation);
	sscanf(line, "admitted=%" SCNu64, &r->admitted);
	sscanf(line, "refused=%" SCNu64, &r->refused);
}

static bool parse_stat_report(struct stat_report *r, char *text)
{
	char *line, *save = NULL;

	memset(r, 0, sizeof(*r));
	for (line = strtok_r(text, "\n", &save); line; line = strtok_r(NULL, "\n", &save))
		parse_stat_line(r, line);
	return *r->state && r->devices;
}

/*
 * Record the ID of the NBD server that answered. If the URI now leads to a different server
 * than before, return false and end this node's leadership. The other nodes may still reach the
 * original server, and fencing this node there would not stop its writes through the new
 * server.
 */
bool rf_target_record_server(struct target *t, uint64_t server)
{
	bool is_same = !server || !t->reported_server || server == t->reported_server;

	t->server = server;
	if (!is_same && t->granted.epoch)
		snprintf(t->end_reason, sizeof(t->end_reason), RF_TARGET_REPLACED_TEXT, t->uri);
	return is_same;
}

/*
 * Read the NBD server's status into `r`, and close the connection `l`. The connection must
 * still be in the NBD negotiation phase. If `subject` is not NULL, the server also reports
 * whether the quorum disks confirm the epoch in `subject`.
 */
static enum rf_link_result read_stat_export(struct target *t, struct rf_link *l,
					    const struct rf_conn *subject,
					    struct stat_report *r)
{
	struct rf_conn c =
		rf_target_make_conn(t, RF_CONN_STAT, subject ? subject->incarnation : 0,
				    subject ? subject->epoch : 0);
	char text[STAT_BYTES + 1];
	char name[RF_CONN_NAME_BYTES];
	enum rf_link_result rc;

	rf_target_make_export_name(t, &c, name);
	rc = rf_link_read_description(l, name, text, sizeof(text));
	if (rc == RF_LINK_OK && !parse_stat_report(r, text)) {
		snprintf(l->text, sizeof(l->text),
			 "The NBD server sent no valid status report. Upgrade ringfence on the "
			 "server");
		l->error = EPROTO;
		rc = RF_LINK_NO_REPLY;
	}
	if (rc == RF_LINK_OK) {
		snprintf(t->write_loss, sizeof(t->write_loss), "%s", r->write_loss);
		rf_target_record_server(t, r->server);
		memcpy(t->unsafe_reason, r->unsafe_reason, sizeof(t->unsafe_reason));
		*t->unreachable_reason = 0;
		t->was_probed = true;
	}
	if (rc == RF_LINK_OK && r->devices < t->devices)
		snprintf(t->unreachable_reason, sizeof(t->unreachable_reason),
			 "%.60s serves only %u of the %u devices. List all in the server's "
			 "volume parameter",
			 t->uri, r->devices, t->devices);
	rf_link_close(l);
	return rc;
}

void rf_target_init_link(const struct target *t, struct rf_link *l, bool can_yield)
{
	memset(l, 0, sizeof(*l));
	l->yields_to_revoke = can_yield;
	l->deadline_ms = rf_fencer_now_ms() + t->timeout_ms;
}

/*
 * Record why the NBD server is unusable. An operation that was cancelled for another request is
 * ignored.
 */
static void record_reachability(struct target *t, const struct rf_link *l,
				enum rf_link_result rc)
{
	if (rc == RF_LINK_OK || l->error == EINTR)
		return;
	t->was_probed = true;
	if (rc == RF_LINK_REFUSED)
		snprintf(t->unreachable_reason, sizeof(t->unreachable_reason),
			 "%.60s rejects this node because the key, quorum area or volume does "
			 "not match. Check the server's log",
			 t->uri);
	else
		snprintf(t->unreachable_reason, sizeof(t->unreachable_reason),
			 "Cannot reach %.60s: %.84s", t->uri, l->text);
}

/*
 * Move the spare connection to the NBD server, which was opened in advance, into `l`. Return
 * false if there is no usable spare. A spare that is too old is closed, because the server may
 * have failed unnoticed.
 */
static bool take_spare_connection(struct target *t, struct rf_link *l)
{
	l->nbd = t->spare;
	t->spare = NULL;
	if (l->nbd &&
	    (rf_fencer_now_ms() - t->spare_ms > SPARE_MAX_AGE_MS || !rf_link_is_connected(l)))
		rf_link_close(l);
	return l->nbd;
}

enum rf_link_result rf_target_connect(struct target *t, struct rf_link *l)
{
	enum rf_link_result rc =
		take_spare_connection(t, l) ? RF_LINK_OK : rf_link_connect(l, t->uri);

	record_reachability(t, l, rc);
	return rc;
}

/*
 * Open a spare connection to the NBD server to speed up an expected takeover. If this node does
 * not become leader, the next periodic probe uses the connection and closes it.
 */
void rf_target_preconnect(void *state, const struct rf_fence_request *request)
{
	struct target *t = state;
	struct rf_link l;

	(void)request;
	if (rf_fencer_has_request())
		return;
	rf_target_init_link(t, &l, true);
	if (!take_spare_connection(t, &l) && rf_link_connect(&l, t->uri) == RF_LINK_OK)
		t->spare_ms = rf_fencer_now_ms();
	t->spare = l.nbd;
}

enum rf_link_result rf_target_read_stat(struct target *t, struct stat_report *r,
					struct rf_link *l)
{
	enum rf_link_result rc = rf_target_connect(t, l);

	if (rc != RF_LINK_OK)
		return rc;
	rc = read_stat_export(t, l, NULL, r);
	record_reachability(t, l, rc);
	return rc;
}

enum rf_link_result rf_target_fetch_stat(struct target *t, bool can_yield,
					 struct stat_report *r, struct rf_link *l)
{
	rf_target_init_link(t, l, can_yield);
	return rf_target_read_stat(t, r, l);
}

void rf_target_report_link_error(struct rf_fence_reply *reply, const struct rf_link *l,
				 enum rf_link_result rc)
{
	reply->result = rc == RF_LINK_NO_REPLY ? RF_FENCE_UNCERTAIN : RF_FENCE_FAILED;
	reply->error = l->error;
	rf_reply_set_text(reply, "%s", l->text);
}

/*
 * Check whether this node's epoch is outdated according to the NBD server's status `r`. If so,
 * set `reply` to STALE and return true.
 *
 * If the server has served a newer epoch than the quorum disks show, the disks were rolled
 * back, and later elections on them cannot be trusted.
 *
 * An election for a newer epoch makes this node's epoch stale even before it completes.
 * However, the reply includes the newer epoch's number only if the election is complete,
 * because the daemon then waits for that number to appear on the quorum disks.
 */
static bool explain_stale(const struct stat_report *r, const struct rf_conn *c,
			  struct rf_fence_reply *reply)
{
	bool is_owned = !strcmp(r->disk_verdict, "owned"),
	     is_superseded = !strcmp(r->disk_verdict, "superseded");
	uint64_t disk = r->disk_decided > r->disk_epoch ? r->disk_decided : r->disk_epoch;
	uint64_t current_epoch = r->epoch > disk ? r->epoch : disk;
	/* Node 0 means that the epoch has no owner yet. */
	bool has_other_owner = is_owned && r->epoch == c->epoch && r->node &&
			       (r->node != c->node || r->incarnation != c->incarnation);

	if (current_epoch <= c->epoch && !has_other_owner && !is_superseded)
		return false;
	reply->result = RF_FENCE_STALE;
	reply->epoch = current_epoch > c->epoch ? current_epoch : c->epoch;
	reply->error = ESTALE;
	if (is_owned)
		rf_reply_set_text(reply,
				  "The NBD server has served epoch %" PRIu64
				  "%s, but the quorum disk has epoch %" PRIu64
				  ". The disk was rolled back or holds another quorum area",
				  current_epoch, has_other_owner ? " for another leader" : "",
				  (uint64_t)c->epoch);
	else if (current_epoch <= c->epoch)
		rf_reply_set_text(reply,
				  "The NBD server found that epoch %" PRIu64
				  " is superseded by a newer election on the quorum disk",
				  (uint64_t)c->epoch);
	else
		rf_reply_set_text(reply,
				  "The NBD server is at epoch %" PRIu64 ", so epoch %" PRIu64
				  " is stale",
				  current_epoch, (uint64_t)c->epoch);
	return true;
}

void rf_target_explain_refusal(struct target *t, struct rf_link *l, const struct rf_conn *c,
			       struct rf_fence_reply *reply)
{
	struct stat_report r;
	enum rf_link_result rc = read_stat_export(t, l, c, &r);

	reply->result = RF_FENCE_FAILED;
	reply->error = EACCES;
	if (rc != RF_LINK_OK) {
		rf_reply_set_text(reply,
				  "The NBD server rejected epoch %" PRIu64
				  " and the status query. Check that the server and this node "
				  "use the same cluster key, quorum area and volume",
				  (uint64_t)c->epoch);
	} else if (explain_stale(&r, c, reply)) {
		return;
	} else if (*r.write_loss) {
		reply->error = EIO;
		rf_reply_set_text(reply, RF_TARGET_WRITE_LOSS_TEXT, r.write_loss);
	} else if (!strcmp(r.disk_verdict, "unreadable")) {
		reply->error = EAGAIN;
		rf_reply_set_text(reply,
				  "The NBD server failed to read the election records on the "
				  "quorum disks to check epoch %" PRIu64
				  ". If this persists, run `ringfence verify`",
				  (uint64_t)c->epoch);
	} else {
		rf_reply_set_text(reply,
				  "The NBD server rejected epoch %" PRIu64
				  " (its state: %s, epoch %" PRIu64 " of node %" PRIu32
				  "). Check the server's log for the reason",
				  (uint64_t)c->epoch, r.state, r.epoch, r.node);
	}
}

void rf_target_check_area(struct target *t, uint64_t area, struct rf_fence_reply *reply)
{
	const struct rf_conn subject = {.incarnation = area};
	enum rf_link_result rc;
	struct rf_link l;
	struct stat_report r;

	rf_target_init_link(t, &l, true);
	rc = rf_target_connect(t, &l);
	if (rc == RF_LINK_OK)
		rc = read_stat_export(t, &l, &subject, &r);
	if (rc != RF_LINK_OK)
		rf_target_report_link_error(reply, &l, rc);
	else if (r.can_reach_area)
		reply->result = RF_FENCE_OK;
	else
		rf_reply_set_text(
			reply, "The NBD server cannot open the new quorum disks, or its plugin "
			       "is too old to switch to a new area. Check the server's log");
	rf_link_close(&l);
}
