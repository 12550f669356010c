/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Datagrams of another key, see key_mismatch.h. */
#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#include "daemon/lib/format/timing.h"
#include "daemon/lib/log/log.h"
#include "key_mismatch.h"

#define OVER_NS 60000000000ull     /* without one for so long, it is over */
#define LASTS_NS 3000000000ull     /* hosts reload one after the other when keys are changed */
#define NAMELESS_NS 15000000000ull /* its slot may not have been read yet */
#define AGAIN_NS 600000000000ull   /* between two lines about one node, however it changes */

enum kind {
	FOREIGN,     /* that node has a good key, and is heard: they come from elsewhere */
	OTHER,       /* another key under the same id */
	HERE_LACKS,  /* it sealed with a key that this host lacks, and hears this host */
	NONE,        /* neither has a key of the other */
	THERE_LACKS, /* the other way round: it lacks the key that this host seals with */
	KINDS
};

static struct sender {
	uint64_t count, first_ns, last_ns; /* refused here; boot clock, 0 = never */
	uint64_t both_ns;        /* since when the node itself is heard, too; 0 = it is not */
	uint64_t there_lacks_ns; /* since when it lacks our key; 0 = it does not */
	uint64_t said_ns[KINDS];
	uint32_t why;
	uint8_t key_id;
	char from[RF_CTL_ADDRESS_BYTES];
} sender[RF_AREAS_MAX][RF_NODES_MAX + 1];

static void address(char text[RF_CTL_ADDRESS_BYTES], const struct sockaddr *a)
{
	const union rf_net_addr *n = (const void *)a;

	if (!a || !inet_ntop(a->sa_family,
			     a->sa_family == AF_INET6 ? (const void *)&n->in6.sin6_addr
						      : (const void *)&n->in.sin_addr,
			     text, RF_CTL_ADDRESS_BYTES))
		snprintf(text, RF_CTL_ADDRESS_BYTES, "unknown");
}

static bool heard(const struct member *p, uint32_t node)
{
	struct rf_core_peer peer;

	rf_core_peer(rf_node_core(p->node), node, &peer);
	return peer.net_ns &&
	       rf_loop_clock_ns() - peer.net_ns < p->area.super.timing.suspect_ms * RF_MS_NS;
}

/* ---- what to copy where ---- */

/* Nodes that this one hears, itself included, as a slot counts them. */
static uint32_t heard_here(const struct member *p)
{
	uint32_t n = 1;

	for (uint32_t j = 1; j <= p->area.super.id.nodes; j++)
		n += j != p->daemon->config.node && heard(p, j);
	return n;
}

/* Whoever hears fewer of the others has the key that they have not. */
static void copy_where(char *text, size_t bytes, const struct member *p, uint32_t theirs)
{
	const char *file = p->daemon->config.key_file;
	uint32_t ours = heard_here(p);

	if (ours > theirs)
		snprintf(text, bytes,
			 "copy %s from here to there, and `ringfence reload` there", file);
	else if (ours < theirs)
		snprintf(text, bytes, "copy its key file to %s here, and `ringfence reload`",
			 file);
	else
		snprintf(text, bytes,
			 "copy %s from one to the other, and `ringfence reload` there", file);
}

static enum kind kind_of(const struct member *p, uint32_t node, const struct sender *s)
{
	struct rf_core_peer peer;

	rf_core_peer(rf_node_core(p->node), node, &peer);
	if (s->there_lacks_ns)
		return THERE_LACKS;
	if (s->both_ns && s->last_ns - s->both_ns >= LASTS_NS)
		return FOREIGN;
	if (rf_keys_find(p->daemon->keys, s->key_id))
		return OTHER;
	/* what a slot says that never moved is of a copy, or of yesterday */
	return peer.disk_ns && rf_bit_get(peer.hears, p->daemon->config.node - 1) ? HERE_LACKS
										  : NONE;
}

static void explain(char text[RF_CTL_KEY_TEXT_BYTES], const struct member *p, uint32_t node,
		    const struct sender *s)
{
	const struct rf_keys *keys = p->daemon->keys;
	char print[RF_KEY_PRINT_BYTES], where[RF_CTL_KEY_TEXT_BYTES - 64];
	const char *file = p->daemon->config.key_file;
	const size_t bytes = RF_CTL_KEY_TEXT_BYTES;
	struct rf_core_peer peer;

	rf_core_peer(rf_node_core(p->node), node, &peer);
	copy_where(where, sizeof(where), p, rf_map_count(peer.hears, p->area.super.id.nodes));
	switch (kind_of(p, node, s)) {
	case FOREIGN:
		snprintf(text, bytes,
			 "not of that node, which is heard: another host sends in its name, "
			 "with another key %u: is a copy of this cluster in the same network?",
			 s->key_id);
		break;
	case OTHER:
		rf_key_print(print, rf_keys_find(keys, s->key_id));
		snprintf(text, bytes, "its key %u is not the one of here (%s): %s", s->key_id,
			 print, where);
		break;
	case HERE_LACKS:
		snprintf(text, bytes,
			 "a change of keys is half done: append its line of key %u to %s here, "
			 "and `ringfence reload`",
			 s->key_id, file);
		break;
	case THERE_LACKS:
		snprintf(text, bytes,
			 "by that node: a change of keys is half done: append the line of key "
			 "%u of %s here to the file there, and `ringfence reload` there",
			 keys->key[0].id, file);
		break;
	default:
		snprintf(text, bytes, "it has no key of this host, which has no key %u: %s",
			 s->key_id, where);
	}
}

/* ---- one datagram ---- */

/* It lasts: once for each kind, and again when it has lasted for long. */
static void say(struct member *p, uint32_t node, struct sender *s, uint64_t since_ns)
{
	uint64_t now = rf_loop_clock_ns(), *said_ns = &s->said_ns[kind_of(p, node, s)];
	char text[RF_CTL_KEY_TEXT_BYTES];
	struct rf_core_peer peer;

	if (now - since_ns < LASTS_NS)
		return;
	p->other_key_until_ns = now + 2 * p->area.super.timing.suspect_ms * RF_MS_NS;
	rf_core_peer(rf_node_core(p->node), node, &peer);
	if ((*said_ns && now - *said_ns < AGAIN_NS) ||
	    (!peer.host[0] && now - since_ns < NAMELESS_NS))
		return;
	*said_ns = now;
	explain(text, p, node, s);
	rf_log(RF_LOG_WARNING,
	       "datagrams-refused node=%u host=\"%s\" from=%s key=%u msg=\"%s%s\"", node,
	       peer.host, s->from, s->key_id, text,
	       kind_of(p, node, s) == FOREIGN
		       ? ""
		       : ". It takes part through the quorum disks all the same");
}

void rf_refused_note(struct daemon *d, const struct rf_unsealed *u, enum rf_reject why)
{
	struct sender *s = &sender[u->area][u->from];
	struct member *p = d->member[u->area];
	uint64_t now = rf_loop_clock_ns();

	if (!s->last_ns || now - s->last_ns > OVER_NS) {
		s->count = 0;
		s->first_ns = now;
	}
	s->count++;
	s->last_ns = now;
	s->why = why;
	s->key_id = u->key_id;
	address(s->from, rf_loop_sender(d->loop));
	if (!heard(p, u->from))
		s->both_ns = s->there_lacks_ns = 0;
	else if (!s->both_ns)
		s->both_ns = now;
	say(p, u->from, s, s->first_ns);
}

void rf_refused_heard(struct daemon *d, const struct rf_unsealed *u)
{
	struct sender *s = &sender[u->area][u->from];
	struct member *p = d->member[u->area];
	uint64_t now = rf_loop_clock_ns();
	struct rf_core_peer peer;

	rf_core_peer(rf_node_core(p->node), u->from, &peer);
	if (now - s->last_ns > p->area.super.timing.suspect_ms * RF_MS_NS)
		s->last_ns = 0; /* mended */
	if (u->key_id == d->keys->key[0].id || rf_bit_get(peer.hears, d->config.node - 1)) {
		s->there_lacks_ns = 0;
		return;
	}
	if (!s->there_lacks_ns)
		s->there_lacks_ns = now;
	s->key_id = u->key_id;
	address(s->from, rf_loop_sender(d->loop));
	say(p, u->from, s, s->there_lacks_ns);
}

bool rf_refused_lately(const struct member *p, uint32_t node)
{
	const struct sender *s = &sender[p->index][node];

	if (s->there_lacks_ns)
		return true;
	/* anybody can send in the name of one that is heard */
	return s->last_ns && rf_loop_clock_ns() - s->last_ns < OVER_NS && !heard(p, node);
}

/* ---- rows ---- */

static bool own_keys(const struct daemon *d, rf_control_row row, void *client)
{
	for (unsigned i = 0; i < d->keys->count; i++) {
		struct rf_ctl_key r = {.h = {RF_CTL_MAGIC, RF_CTL_VERSION, RF_CTL_ROW_KEY},
				       .id = d->keys->key[i].id};

		rf_key_print(r.print, &d->keys->key[i]);
		if (!row(client, &r, sizeof(r)))
			return false;
	}
	return true;
}

/* Not what is over, or mended. */
static bool lasts(const struct member *p, uint32_t node, const struct sender *s)
{
	uint64_t now = rf_loop_clock_ns();
	enum kind kind = kind_of(p, node, s);

	if (kind == THERE_LACKS)
		return heard(p, node) && now - s->there_lacks_ns >= LASTS_NS;
	return s->last_ns && now - s->last_ns <= OVER_NS &&
	       (kind == FOREIGN || !heard(p, node));
}

void rf_refused_rows(void *daemon, rf_control_row row, void *client)
{
	const struct daemon *d = daemon;
	uint64_t now = rf_loop_clock_ns();

	if (!own_keys(d, row, client))
		return;
	for (uint32_t a = 0; a < d->members; a++)
		for (uint32_t n = 1; n <= d->member[a]->area.super.id.nodes; n++) {
			const struct sender *s = &sender[a][n];
			struct rf_ctl_key r = {
				.h = {RF_CTL_MAGIC, RF_CTL_VERSION, RF_CTL_ROW_KEY},
				.area = a,
				.node = n,
				.id = s->key_id,
				.why = s->why,
				.refused = s->count,
				.age_ms = s->last_ns ? (now - s->last_ns) / RF_MS_NS : 0};

			if (!lasts(d->member[a], n, s))
				continue;
			memcpy(r.from, s->from, sizeof(r.from));
			explain(r.text, d->member[a], n, s);
			if (!row(client, &r, sizeof(r)))
				return;
		}
}
