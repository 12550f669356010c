/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Decrypts received datagrams and converts them into events for the protocol core. */
#include "daemon/faults/presence.h"
#include "daemon/faults/reports.h"
#include "daemon/health/key_mismatch.h"
#include "daemon/health/unicast_fallback.h"
#include "daemon/metrics/counters.h"
#include "daemon/state/service_requests.h"
#include "daemon/stop/move.h"
#include "ringfenced.h"

/*
 * Returns true if the message is a vote for another candidate. Votes are sent to all nodes and
 * make up most of the traffic during a failover in a large cluster, so the daemon drops these
 * early.
 */
static bool is_vote_for_other_node(const struct area_state *p, const uint8_t *message,
				   size_t len)
{
	const struct rf_super *s = &p->area.super;
	struct rf_msg m;

	return rf_msg_decode(message, len, s->id.nodes, s->volumes, &m) == 0 &&
	       m.kind == RF_WIRE_VOTE && m.vote.candidate != p->daemon->config.node;
}

/*
 * Returns true for a command that the replay window may not cover. A command is valid for a
 * whole epoch, but only the window of a sender whose heartbeat was accepted is never reset.
 * request_clock.h covers the datagrams that precede the start of this daemon.
 */
static bool is_unverified_command(const struct area_state *p, const struct rf_datagram_info *u,
				  const uint8_t *message)
{
	struct rf_core_peer peer;

	if (!u->len || (message[0] != RF_WIRE_MOVE && message[0] != RF_WIRE_SERVICE_REQUEST))
		return false;
	rf_core_peer(rf_node_core(p->node), u->from, &peer);
	return u->incarnation != peer.incarnation || !peer.has_sent_heartbeat;
}

static void dispatch_datagram(struct daemon *d, const struct rf_datagram_info *u,
			      const uint8_t *message)
{
	struct rf_event e = {.kind = RF_EV_MESSAGE};

	e.message.from = u->from;
	e.message.incarnation = u->incarnation;
	e.message.data = message;
	e.message.len = u->len;
	rf_area_dispatch(d->area_state[u->area], &e);
}

void rf_events_on_datagram(void *owner, const uint8_t *data, size_t len)
{
	struct daemon *d = owner;
	uint8_t message[RF_MESSAGE_BYTES];
	struct rf_core_peer peer;
	struct rf_datagram_info u = {0};
	enum rf_reject why;
	struct area_state *p;
	int rc;

	d->received++;
	rc = rf_aead_decrypt(d->aead, data, len, message, &u, &why);
	if ((!rc || (rc < 0 && why != RF_REJECT_REPLAY)) &&
	    rf_presence_on_message(d, &u, message, rf_effects_send_message))
		return;
	if (rc < 0)
		d->rejected[why]++;
	if (rc < 0 && (why == RF_REJECT_KEY || why == RF_REJECT_SEAL))
		rf_key_mismatch_on_rejected(d, &u, why);
	if (rc < 0 && why == RF_REJECT_LIFE && u.len && message[0] == RF_WIRE_HEARTBEAT)
		dispatch_datagram(
			d, &u, message); /* A clone may use this node ID (rule NOT_SHARED). */
	if (rc != 0)
		return;
	p = d->area_state[u.area];
	if (u.len && message[0] == RF_WIRE_REPORT) {
		if (!rf_reports_receive(p, &u, message))
			d->rejected[RF_REJECT_FORM]++;
		return;
	}
	if (is_unverified_command(p, &u, message))
		return;
	if (u.len && message[0] == RF_WIRE_MOVE) {
		if (!rf_move_receive(p, &u, message, rf_effects_send_message))
			d->rejected[RF_REJECT_FORM]++;
		return;
	}
	if (u.len && message[0] == RF_WIRE_SERVICE_REQUEST) {
		if (!rf_service_request_receive(p, &u, message, rf_effects_send_message))
			d->rejected[RF_REJECT_FORM]++;
		return;
	}
	rf_unicast_fallback_on_datagram(d, u.area, u.from);
	if (is_vote_for_other_node(p, message, u.len))
		return;
	dispatch_datagram(d, &u, message);
	rf_core_peer(rf_node_core(p->node), u.from, &peer);
	rf_aead_set_incarnation(d->aead, u.area, u.from, peer.incarnation);
	rf_key_mismatch_on_accepted(d, &u);
	rf_metrics_on_datagram(&d->metrics->area[p->index].peer[u.from], &peer);
	rf_metrics_on_message(&d->metrics->area[p->index], &p->area.super, d->config.node,
			      u.from, message, u.len, peer.rtt_us);
}
