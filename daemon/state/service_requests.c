/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Records the requests of administrators, here or on the leader. See service_requests.h. */
#include "service_requests.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "daemon/lib/format/codec_bytes.h"
#include "daemon/lib/format/utf8.h"
#include "daemon/lib/log/log.h"
#include "daemon/lib/sys/errmsg.h"
#include "daemon/node/request_clock.h"
#include "leader_state.h"
#include "service_records.h"

#define answer(text, code, ...) rf_errmsg(text, RF_CTL_TEXT_BYTES, code, __VA_ARGS__)

#define RECENT_MAX 64u
/* Each half of the state then holds the request, so one corrupt half cannot undo it. */
#define COMMITS_PER_REQUEST 2u

/* The recent requests that this node has recorded, or to which an owner has replied. */
static struct recent_request {
	uint64_t id, epoch;
	uint64_t commits; /* The request is durable when `annex_commits` has this value. */
	uint32_t code;
	char text[RF_CTL_TEXT_BYTES];
} recent[RECENT_MAX];

static struct recent_request *find_recent_request(const struct rf_service_request *q,
						  uint64_t epoch)
{
	for (struct recent_request *r = recent; r < recent + RECENT_MAX; r++)
		if (r->id == rf_get64(q->id) && r->epoch == epoch)
			return r;
	return NULL;
}

static struct recent_request *add_recent_request(const struct rf_service_request *q,
						 uint64_t epoch)
{
	static uint32_t count;
	struct recent_request *r = &recent[count++ % RECENT_MAX];

	*r = (struct recent_request){.id = rf_get64(q->id), .epoch = epoch};
	return r;
}

static bool is_service_request_valid(const struct rf_service_request *q)
{
	return q->id && q->action && q->action <= RF_ACTION_LAST &&
	       memchr(q->service, 0, sizeof(q->service)) &&
	       memchr(q->user, 0, sizeof(q->user)) && memchr(q->reason, 0, sizeof(q->reason)) &&
	       (*q->service || !rf_action_is_stop(q->action));
}

static uint32_t record_service_request(struct daemon *d, uint32_t volume, uint32_t node,
				       const struct rf_service_request *q,
				       char text[RF_CTL_TEXT_BYTES])
{
	const char *name = d->config.volume[volume].name;
	struct rf_service_event e = {.node = node, .action = q->action};
	int rc;

	rf_utf8_make_printable(strcpy(e.service, q->service));
	rf_utf8_make_printable(strcpy(e.user, q->user));
	rf_utf8_make_printable(strcpy(e.text, q->reason));
	rc = rf_service_records_add_request(d, volume, &e,
					    !*e.service || !strcmp(e.service, name));
	if (rc == -EALREADY) {
		struct rf_wanted_state wanted;

		rf_service_records_get(d, volume, e.service, &wanted);
		return answer(text, RF_EXIT_YES, "%" PRIu64 " unchanged", wanted.serial);
	}
	if (rc == -EPERM)
		return answer(text, RF_EXIT_NO,
			      "%s was stopped on purpose, so it is not restarted. `ringfence "
			      "status` shows why, and `ringfence start` starts it.",
			      e.service);
	if (rc == -ENOSPC)
		return answer(
			text, RF_EXIT_BAD_VALUE,
			"The list of stopped services of volume %s is full. Start another "
			"of its services first.",
			name);
	if (rc)
		return answer(
			text, RF_EXIT_BAD_DATA,
			"The list of stopped services is unreadable, so none of the volume "
			"runs. To start all of them, run `ringfence start %s`.",
			name);
	rf_log(RF_LOG_INFO,
	       "request volume=%s epoch=%" PRIu64 " service=%s action=%s user=%s node=%u: %s",
	       name, e.epoch, *e.service ? e.service : "-", rf_action_name(e.action), e.user,
	       node, *e.text ? e.text : "The user gave no reason.");
	return answer(text, RF_EXIT_YES, "%" PRIu64, e.unix_ns);
}

static uint32_t serve_request_as_owner(struct daemon *d, uint32_t volume, uint64_t epoch,
				       uint32_t node, const struct rf_service_request *q,
				       char text[RF_CTL_TEXT_BYTES])
{
	const struct rf_leader_state *k = d->volume_state[volume].state;
	struct recent_request *r = find_recent_request(q, epoch);

	if (k->epoch != epoch || !rf_leader_state_is_loaded(d, volume))
		return answer(text, RF_EXIT_LEASE_LOST, "The leader is changing.");
	if (!r) {
		r = add_recent_request(q, epoch);
		r->code = record_service_request(d, volume, node, q, r->text);
		if (!r->code)
			r->commits = rf_leader_state_save_annex(d, volume, COMMITS_PER_REQUEST);
	}
	if (k->annex_commits < r->commits)
		return answer(text, RF_EXIT_TIMED_OUT, "the quorum disks");
	return answer(text, r->code, "%s", r->text);
}

uint32_t rf_service_request_serve(struct daemon *d, uint32_t volume, uint64_t epoch,
				  const struct rf_service_request *q, rf_service_send_fn *send,
				  char text[RF_CTL_TEXT_BYTES])
{
	struct volume_state *m = &d->volume_state[volume];
	struct rf_wire_service_request w = {.kind = RF_WIRE_SERVICE_REQUEST,
					    .volume = put16((uint16_t)m->number),
					    .epoch = put64(epoch),
					    .request = *q};
	const struct recent_request *r = find_recent_request(q, epoch);
	struct rf_core_volume v;

	if (!is_service_request_valid(q) || rf_is_pool(m->area_state))
		return answer(text, RF_EXIT_BAD_VALUE,
			      "Invalid request: it does not name an action for a service.");
	rf_volume_core_view(m, &v);
	if (!epoch || v.epoch != epoch || !v.has_leader)
		return answer(text, RF_EXIT_LEASE_LOST, "The leader is changing.");
	if (v.owner == d->config.node)
		return serve_request_as_owner(d, volume, epoch, v.owner, q, text);
	if (r && r->code != RF_EXIT_TIMED_OUT && r->code != RF_EXIT_LEASE_LOST)
		return answer(text, r->code, "%s", r->text);
	w.receiver = (uint8_t)v.owner;
	w.echo_ns = put64(rf_request_get_echo(m->area_state, v.owner));
	send(m->area_state, (const uint8_t *)&w, sizeof(w));
	return answer(text, r ? r->code : RF_EXIT_TIMED_OUT, "%s", r ? r->text : "");
}

bool rf_service_request_receive(struct area_state *p, const struct rf_datagram_info *from,
				const uint8_t *message, rf_service_send_fn *send)
{
	struct rf_wire_service_request w;
	struct recent_request *r;
	uint32_t volume;

	if (from->len < sizeof(w))
		return false;
	memcpy(&w, message, sizeof(w));
	if (rf_is_pool(p) || rf_get16(w.volume) >= p->area.super.volumes ||
	    !is_service_request_valid(&w.request))
		return false;
	volume =
		rf_request_find_volume(p, w.receiver, rf_get16(w.volume),
				       w.is_reply ? nullptr : &(uint64_t){rf_get64(w.echo_ns)});
	if (volume == UINT32_MAX)
		return true;
	if (!w.is_reply) {
		w.code = (uint8_t)serve_request_as_owner(p->daemon, volume, rf_get64(w.epoch),
							 from->from, &w.request, w.text);
		w.is_reply = 1;
		w.receiver = (uint8_t)from->from;
		send(p, (const uint8_t *)&w, sizeof(w));
		return true;
	}
	r = find_recent_request(&w.request, rf_get64(w.epoch))
		    ?: add_recent_request(&w.request, rf_get64(w.epoch));
	r->code = w.code;
	snprintf(r->text, sizeof(r->text), "%.*s", (int)sizeof(w.text) - 1, w.text);
	rf_utf8_make_printable(r->text);
	return true;
}
