/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Simulates a network that loses, duplicates, reorders, delays and replays datagrams. Links can
 * fail in one or both directions.
 */
#include <stdlib.h>
#include <string.h>

#include "oracle.h"
#include "sim.h"

void net_reset(struct sim *w)
{
	w->packet_free = NULL;
	for (uint32_t i = w->packets; i-- > 0;) {
		w->packet[i]->uses = 0;
		w->packet[i]->next = w->packet_free;
		w->packet_free = w->packet[i];
	}
	w->replays = 0;
	w->cut = realloc(w->cut, (size_t)w->hosts * w->hosts);
	if (!w->cut)
		abort();
	memset(w->cut, 0, (size_t)w->hosts * w->hosts);
}

static struct packet *alloc_packet(struct sim *w)
{
	struct packet *p = w->packet_free;

	if (p) {
		w->packet_free = p->next;
		return p;
	}
	w->packet = realloc(w->packet, (w->packets + 1) * sizeof(*w->packet));
	p = calloc(1, sizeof(*p));
	if (!w->packet || !p)
		abort();
	p->index = w->packets;
	w->packet[w->packets++] = p;
	return p;
}

static void release_packet(struct sim *w, struct packet *p)
{
	if (--p->uses)
		return;
	p->next = w->packet_free;
	w->packet_free = p;
}

static void deliver_later(struct sim *w, struct packet *p, uint32_t host)
{
	const struct fault_mix *a = &w->mix;
	uint64_t delay = a->scripted ? a->net_ns : rng_range(&w->rng, a->net_ns / 4, a->net_ns);

	if (w->phase == PHASE_FAULTS && rng_ppm(&w->rng, a->reorder_ppm))
		delay += rng_scale(&w->rng, 1000, a->net_late_ns);
	p->uses++;
	schedule_event(w, w->now + delay, EV_PACKET, host, p->index, 0, 0);
}

static void transmit_packet(struct sim *w, struct packet *p, uint32_t from, uint32_t to)
{
	const struct fault_mix *a = &w->mix;
	bool faults = w->phase == PHASE_FAULTS;

	if (w->cut[from * w->hosts + to] || w->host[to].absent ||
	    (faults && rng_ppm(&w->rng, a->loss_ppm)))
		return;
	deliver_later(w, p, to);
	if (faults && rng_ppm(&w->rng, a->duplicate_ppm))
		deliver_later(w, p, to);
}

/* Creates the encryption context for a new incarnation. All hosts share one key. */
void net_init_host(struct sim *w, struct host *h)
{
	const struct rf_keys keys = {.count = 1, .key = {{.id = 7, .bytes = "the cluster's"}}};

	if (h->aead)
		rf_aead_free(h->aead);
	h->aead = NULL;
	if (rf_aead_create(&h->aead, h->incarnation, rng_next(&w->rng)) < 0)
		abort();
	rf_aead_set_keys(h->aead, &keys);
	rf_aead_expect_duplicates(h->aead, false);
	if (rf_aead_add_area(h->aead, w->super.id.area, h->id, w->super.id.nodes) < 0)
		abort();
}

/*
 * Samples datagrams for later replay. Half of the buffer keeps the earliest samples, and the
 * other half keeps the most recent ones.
 */
static void record_for_replay(struct sim *w, const struct packet *p)
{
	uint32_t half = REPLAYS / 2;

	if (rng_below(&w->rng, 16))
		return;
	w->replay[w->replays < REPLAYS ? w->replays : half + w->replays % half] = *p;
	w->replays++;
}

static struct packet *new_host_packet(struct sim *w, const struct host *h)
{
	struct packet *p = alloc_packet(w);

	w->counters.datagrams++;
	p->from = h->id;
	p->forged = false;
	p->uses = 1;
	return p;
}

/* Sends a packet to the node `to`, or to all nodes if `to` is 0. */
static void send_to_hosts(struct sim *w, struct host *h, struct packet *p, uint32_t to)
{
	for (uint32_t i = 0; i < w->hosts && p->len; i++)
		if (i != h->index && (!to || w->host[i].id == to))
			transmit_packet(w, p, h->index, i);
	if (w->mix.weight[F_REPLAY] || w->mix.weight[F_FORGE])
		record_for_replay(w, p);
	release_packet(w, p);
}

void net_send(struct sim *w, struct host *h, const struct rf_effect *e)
{
	struct packet *p = new_host_packet(w, h);

	p->len = (uint32_t)rf_aead_encrypt(h->aead, 0, p->data, e->send.data, e->send.len);
	oracle_sent(w, h, e);
	send_to_hosts(w, h, p, e->send.to);
}

void net_send_exit_message(struct sim *w, struct host *h, enum rf_exit_message which)
{
	if (h->exit_message_len[which])
		net_datagram(w, h, h->exit_message[which], h->exit_message_len[which]);
	h->exit_message_len[which] = 0;
}

/* Sends a datagram that the caller has already encrypted. */
void net_datagram(struct sim *w, struct host *h, const uint8_t *data, size_t len)
{
	struct packet *p = new_host_packet(w, h);

	if (len > sizeof(p->data))
		abort();
	memcpy(p->data, data, len);
	p->len = (uint32_t)len;
	send_to_hosts(w, h, p, 0);
}

/* Decrypts a packet and passes it to the core, as the daemon does. */
static void deliver_packet(struct sim *w, struct host *h, const struct packet *p)
{
	struct rf_event ev = {.kind = RF_EV_MESSAGE};
	struct rf_core_peer before = {0}, now;
	uint8_t message[RF_MESSAGE_BYTES];
	struct rf_datagram_info u;
	enum rf_reject why;

	if (w->program) {
		w->program->datagram(w, h, p->data, p->len);
		return;
	}
	if (rf_aead_decrypt(h->aead, p->data, p->len, message, &u, &why) != 0)
		return;
	if (p->forged)
		report_violation(w, "live", "n%u opens a forged datagram, as one of n%u", h->id,
				 u.from);
	rf_core_peer(rf_node_core(h->node), u.from, &before);
	ev.message.from = u.from;
	ev.message.incarnation = u.incarnation;
	ev.message.data = message;
	ev.message.len = u.len;
	host_event(w, h, &ev);
	oracle_received(w, h, u.from, u.incarnation, &before);
	if (!h->alive)
		return;
	rf_core_peer(rf_node_core(h->node), u.from, &now);
	rf_aead_set_incarnation(h->aead, 0, u.from, now.incarnation);
}

void net_event(struct sim *w, const struct sim_event *e)
{
	struct packet *p = w->packet[e->a];
	struct host *h = &w->host[e->host];
	struct packet copy;

	if (h->alive && h->paused_until > w->now && w->phase == PHASE_FAULTS &&
	    rng_below(&w->rng, 4)) {
		schedule_event(w, h->paused_until, EV_PACKET, e->host, e->a, 0, 0);
		/*
		 * A datagram for a paused daemon waits in the socket, or is dropped if the
		 * socket is full.
		 */
		return;
	}
	copy = *p;
	release_packet(w, p);
	if (h->alive && h->paused_until <= w->now)
		deliver_packet(w, h, &copy);
}

/* The following functions simulate a sender that does not have the cluster key. */

/* Returns a new packet that is a copy of the recorded packet at index `at`. */
static struct packet *copy_recorded_packet(struct sim *w, uint32_t at)
{
	struct packet *p = alloc_packet(w);
	struct packet *next = p->next;
	uint32_t index = p->index;

	*p = w->replay[at];
	p->next = next;
	p->index = index;
	p->uses = 1;
	return p;
}

static void deliver_to_all_hosts(struct sim *w, struct packet *p)
{
	for (uint32_t i = 0; i < w->hosts; i++)
		if (w->host[i].alive)
			deliver_later(w, p, i);
	release_packet(w, p);
}

/* Replays up to eight recorded datagrams to all hosts. */
void net_replay(struct sim *w)
{
	uint32_t known = w->replays < REPLAYS ? w->replays : REPLAYS;
	uint32_t first = (uint32_t)rng_below(&w->rng, known ? known : 1);

	for (uint32_t n = 0; n < 8 && n < known; n++)
		deliver_to_all_hosts(w, copy_recorded_packet(w, (first + n) % known));
}

/*
 * Alters the sender, incarnation, counter or key ID of a datagram. All of them are
 * authenticated.
 */
static void forge_envelope(struct sim *w, struct packet *p)
{
	struct rf_wire_envelope e;
	uint32_t nodes = w->super.id.nodes;

	memcpy(&e, p->data, sizeof(e));
	switch (rng_below(&w->rng, 4)) {
	case 0:
		e.sender = (uint16_t)(1 + (e.sender + rng_below(&w->rng, nodes - 1)) % nodes);
		break;
	case 1:
		e.incarnation ^= 1ull << rng_below(&w->rng, 64);
		break;
	case 2: /* A node that accepted this counter would reject all later datagrams. */
		e.counter |= 1ull << 63;
		break;
	default:
		e.key_id ^= 1;
	}
	memcpy(p->data, &e, sizeof(e));
}

/* Builds a well-formed datagram that is encrypted with the wrong key. */
static void forge_whole(struct sim *w, struct packet *p)
{
	const struct rf_keys keys = {.count = 1, .key = {{.id = 7, .bytes = "a guess"}}};
	struct rf_wire_envelope e;
	uint8_t message[RF_MESSAGE_BYTES] = {RF_WIRE_VOTE};
	struct rf_aead *aead = NULL;

	memcpy(&e, p->data, sizeof(e));
	if (rf_aead_create(&aead, e.incarnation, rng_next(&w->rng)) < 0)
		abort();
	rf_aead_set_keys(aead, &keys);
	if (rf_aead_add_area(aead, w->super.id.area, e.sender, w->super.id.nodes) < 0)
		abort();
	p->len = (uint32_t)rf_aead_encrypt(aead, 0, p->data, message,
					   rng_range(&w->rng, 1, sizeof(message)));
	rf_aead_free(aead);
}

void net_forge(struct sim *w)
{
	uint32_t known = w->replays < REPLAYS ? w->replays : REPLAYS;

	for (uint32_t n = 0; n < 8 && known; n++) {
		struct packet *p = copy_recorded_packet(w, (uint32_t)rng_below(&w->rng, known));

		p->forged = true;
		switch (rng_below(&w->rng, 4)) {
		case 0:
			p->data[rng_below(&w->rng, p->len)] ^= 1u << rng_below(&w->rng, 8);
			break;
		case 1:
			p->len = (uint32_t)rng_below(&w->rng, p->len);
			break;
		case 2:
			forge_envelope(w, p);
			break;
		default:
			forge_whole(w, p);
		}
		deliver_to_all_hosts(w, p);
	}
}

void net_cut(struct sim *w, uint32_t from, uint32_t to, bool on)
{
	trace(w, "net: %u -> %u %s", w->host[from].id, w->host[to].id, on ? "cut" : "whole");
	w->cut[from * w->hosts + to] = on;
}

static void link_event(struct sim *w, struct host *h, bool up)
{
	struct rf_event e = {.kind = RF_EV_LINK, .link.up = up};

	h->unplugged = !up;
	host_event(w, h, &e);
}

void net_unplug(struct sim *w, struct host *h)
{
	for (uint32_t i = 0; i < w->hosts; i++) {
		net_cut(w, h->index, i, true);
		net_cut(w, i, h->index, true);
	}
	link_event(w, h, false);
}

void net_heal(struct sim *w)
{
	memset(w->cut, 0, (size_t)w->hosts * w->hosts);
	for (uint32_t i = 0; i < w->hosts; i++)
		if (w->host[i].unplugged)
			link_event(w, &w->host[i], true);
}
