/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Begins a handover for `ringfence move`, here or on the leader. See move.h. */
#include <stdio.h>
#include <string.h>

#include "daemon/lib/format/codec_bytes.h"
#include "daemon/lib/format/utf8.h"
#include "daemon/lib/sys/errmsg.h"
#include "daemon/node/handover.h"
#include "daemon/node/request_clock.h"
#include "move.h"
#include "stop.h"

/* Holds the request that was last forwarded for each volume, with its unread reply. */
static struct forwarded_move {
	uint64_t epoch;
	uint32_t owner;
	bool has_reply;
	uint32_t code;
	char text[RF_CTL_TEXT_BYTES];
} forwarded[RF_CONFIG_VOLUMES_MAX];

static uint32_t serve_move_as_owner(struct daemon *d, uint32_t volume, uint64_t epoch,
				    uint32_t to, char text[RF_CTL_TEXT_BYTES])
{
	struct volume_state *m = &d->volume_state[volume];
	uint32_t code = rf_stop_get_result(d, volume, epoch, text);
	struct rf_core_volume v;

	if (code != RF_EXIT_CANNOT_TELL)
		return code;
	rf_volume_core_view(m, &v);
	if (v.own_epoch != epoch || v.role < RF_ROLE_EXCLUDING || v.role > RF_ROLE_ACTIVE)
		return rf_errmsg(text, RF_CTL_TEXT_BYTES, RF_EXIT_IO,
				 "The leadership ended without an orderly stop.");
	code = rf_handover_check_target(d, volume, to, text);
	if (code)
		return code;
	rf_area_dispatch(m->area_state, &(struct rf_event){.kind = RF_EV_ADMIN,
							   .admin = {.verb = RF_ADMIN_HANDOVER,
								     .volume = m->number,
								     .node = to}});
	/* A node that has started no work needs no stop. */
	if (v.role < RF_ROLE_RECONCILING)
		return rf_errmsg(text, RF_CTL_TEXT_BYTES, RF_EXIT_YES, "%s", "");
	return rf_errmsg(text, RF_CTL_TEXT_BYTES, RF_EXIT_TIMED_OUT, "the stop to begin");
}

uint32_t rf_move_serve(struct daemon *d, uint32_t volume, const struct rf_ctl_request *q,
		       rf_report_send_fn send, char text[RF_CTL_TEXT_BYTES])
{
	struct volume_state *m = &d->volume_state[volume];
	struct forwarded_move *f = &forwarded[volume];
	struct rf_wire_move request = {.kind = RF_WIRE_MOVE,
				       .next_leader = (uint8_t)q->node,
				       .volume = put16((uint16_t)m->number),
				       .epoch = put64(q->epoch)};
	struct rf_core_volume v;

	if (!q->epoch || !q->node || q->node > m->area_state->area.super.id.nodes)
		return rf_errmsg(text, RF_CTL_TEXT_BYTES, RF_EXIT_BAD_VALUE,
				 "Invalid request: a move needs an epoch and a node ID.");
	rf_volume_core_view(m, &v);
	/* This host may have been elected again since its stop. */
	if (v.own_epoch == q->epoch ||
	    rf_stop_get_result(d, volume, q->epoch, text) != RF_EXIT_CANNOT_TELL)
		return serve_move_as_owner(d, volume, q->epoch, q->node, text);
	if (f->epoch != q->epoch && v.epoch != q->epoch && v.prev_epoch != q->epoch)
		return rf_errmsg(
			text, RF_CTL_TEXT_BYTES, RF_EXIT_CANNOT_TELL,
			"The leader has changed, and the result of its stop is unknown.");
	if (f->epoch != q->epoch)
		*f = (struct forwarded_move){.epoch = q->epoch,
					     .owner = v.epoch == q->epoch ? v.owner
									  : v.prev_owner};
	/* Each reply is used once, so that a later command does not get an old refusal. */
	if (f->has_reply && f->code != RF_EXIT_TIMED_OUT) {
		f->has_reply = false;
		return rf_errmsg(text, RF_CTL_TEXT_BYTES, f->code, "%s", f->text);
	}
	request.receiver = (uint8_t)f->owner;
	request.echo_ns = put64(rf_request_get_echo(m->area_state, f->owner));
	send(m->area_state, (const uint8_t *)&request, sizeof(request));
	strcpy(text, f->has_reply ? f->text : "");
	f->has_reply = false;
	return RF_EXIT_TIMED_OUT;
}

bool rf_move_receive(struct area_state *p, const struct rf_datagram_info *from,
		     const uint8_t *message, rf_report_send_fn send)
{
	struct forwarded_move *f;
	struct rf_wire_move w;
	uint32_t volume;

	if (from->len < sizeof(w))
		return false;
	memcpy(&w, message, sizeof(w));
	if (rf_is_pool(p) || rf_get16(w.volume) >= p->area.super.volumes || !w.next_leader)
		return false;
	volume =
		rf_request_find_volume(p, w.receiver, rf_get16(w.volume),
				       w.is_reply ? nullptr : &(uint64_t){rf_get64(w.echo_ns)});
	if (volume == UINT32_MAX)
		return true;
	if (!w.is_reply) {
		w.code = (uint8_t)serve_move_as_owner(p->daemon, volume, rf_get64(w.epoch),
						      w.next_leader, w.text);
		w.is_reply = 1;
		w.receiver = (uint8_t)from->from;
		send(p, (const uint8_t *)&w, sizeof(w));
		return true;
	}
	f = &forwarded[volume];
	if (f->epoch != rf_get64(w.epoch) || f->owner != from->from)
		return true;
	f->has_reply = true;
	f->code = w.code;
	snprintf(f->text, sizeof(f->text), "%.*s", (int)sizeof(w.text) - 1, w.text);
	rf_utf8_make_printable(f->text);
	return true;
}
