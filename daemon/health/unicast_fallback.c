/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Multicast that dies, see unicast_fallback.h. */
#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#include "daemon/lib/format/timing.h"
#include "daemon/faults/faults.h"
#include "daemon/node/daemon.h"
#include "daemon/reload/reload.h"
#include "key_mismatch.h"
#include "unicast_fallback.h"

#define DOUBT_NS 3000000000ull /* deaf for so long is no start and no standstill */
#define REPEAT_NS 16000000000ull
#define TRY_NS 10000000000ull       /* then multicast alone is tried again, ... */
#define TRY_MOST_NS 600000000000ull /* ... each time after twice as long */

static struct peer {
	union rf_net_addr at;                /* where it was heard last; family 0 = never */
	uint64_t incarnation, seq, moved_ns; /* of its slot, at the last look */
	bool steady;      /* it heard this node, and both have been running since */
	uint64_t deaf_ns; /* since then it says that it does not; 0 = it does */
	bool unicast, said;
	uint64_t until_ns; /* of the unicast, or of the trial after it */
	uint64_t wait_ns;
} peer[RF_AREAS_MAX][RF_NODES_MAX + 1];
static bool watched; /* not where the user has seen to unicast */

void rf_unheard_note(const struct daemon *d, uint32_t area, uint32_t node)
{
	const struct sockaddr *from = rf_loop_sender(d->loop);
	union rf_net_addr *at = &peer[area][node].at;

	if (from)
		memcpy(at, from,
		       from->sa_family == AF_INET6 ? sizeof(at->in6) : sizeof(at->in));
}

/* Does it live, and say that it hears nothing from here? */
static void observe(const struct member *p, uint32_t node, uint64_t away_ns, uint64_t now_ns)
{
	uint64_t beat_ns = p->area.super.timing.heartbeat_ms * RF_MS_NS;
	uint64_t suspect_ns = p->area.super.timing.suspect_ms * RF_MS_NS;
	struct peer *q = &peer[p->index][node];
	struct rf_core_peer is;
	bool lives, hears, stood_still;

	rf_core_peer(rf_node_core(p->node), node, &is);
	lives = is.state == RF_SLOT_JOINED && is.disk_ns && now_ns < is.disk_ns + suspect_ns;
	hears = rf_bit_get(is.hears, p->daemon->config.node - 1);
	stood_still = is.disk_ns - q->moved_ns > (is.seq - q->seq) * beat_ns + suspect_ns / 2;
	if (is.incarnation != q->incarnation || stood_still ||
	    away_ns > rf_faults_report_delay_ms(p) * RF_MS_NS / 2)
		q->steady = false;
	else if (hears && is.seq != q->seq)
		q->steady = true;
	q->incarnation = is.incarnation;
	q->seq = is.seq;
	q->moved_ns = is.disk_ns;
	if (!lives || hears || rf_refused_lately(p, node))
		q->deaf_ns = 0;
	else if (!q->deaf_ns)
		q->deaf_ns = now_ns;
}

/* When a node says so it has waited for the suspect time, and the news has taken two beats. */
static uint64_t news_ns(const struct member *p)
{
	const struct rf_timing *t = &p->area.super.timing;

	return (t->suspect_ms + 2 * t->heartbeat_ms) * RF_MS_NS;
}

static bool deaf(const struct member *p, const struct peer *q, uint64_t now_ns)
{
	if (!q->deaf_ns)
		return false;
	if (q->steady)
		return now_ns - q->deaf_ns + news_ns(p) >=
		       rf_faults_report_delay_ms(p) * RF_MS_NS;
	return now_ns - q->deaf_ns >= DOUBT_NS + p->area.super.timing.heartbeat_ms * RF_MS_NS;
}

static void describe(struct member *p, uint32_t node)
{
	const struct peer *q = &peer[p->index][node];
	char at[INET6_ADDRSTRLEN] = "?";
	struct rf_core_peer is;

	rf_core_peer(rf_node_core(p->node), node, &is);
	inet_ntop(q->at.sa.sa_family,
		  q->at.sa.sa_family == AF_INET6 ? (const void *)&q->at.in6.sin6_addr
						 : (const void *)&q->at.in.sin_addr,
		  at, sizeof(at));
	snprintf(p->unheard, sizeof(p->unheard),
		 "node %u (%s) at %s does not hear this host's multicast, which goes on by "
		 "unicast. Does a switch or bridge snoop IGMP without a querier, or a firewall "
		 "drop the group? See `ringfence doctor`",
		 node, is.host, at);
}

/* true: whom this node sends to has changed. */
static bool judge(const struct member *p, uint32_t node, uint64_t now_ns)
{
	struct peer *q = &peer[p->index][node];

	if (!q->unicast && deaf(p, q, now_ns) && q->at.sa.sa_family) {
		q->unicast = true;
		q->wait_ns = q->said && q->wait_ns < TRY_MOST_NS ? 2 * q->wait_ns : TRY_NS;
		q->until_ns = now_ns + q->wait_ns;
		q->said = true;
		return true;
	}
	if (q->unicast && q->deaf_ns && now_ns - q->deaf_ns >= REPEAT_NS) {
		q->deaf_ns = now_ns;
		return true; /* a reload may have taken it off the list */
	}
	if (q->unicast && now_ns >= q->until_ns) {
		q->unicast = false;
		q->until_ns =
			now_ns + news_ns(p) + DOUBT_NS; /* heard for so long: it is over */
		return true;
	}
	if (q->said && !q->unicast && !q->deaf_ns && now_ns >= q->until_ns)
		q->said = false;
	return false;
}

static void send_to_the_deaf(struct daemon *d)
{
	union rf_net_addr to[RF_NET_PEERS_MAX];
	uint32_t count = 0;

	for (uint32_t a = 0; a < d->members; a++)
		for (uint32_t n = 1; n <= d->member[a]->area.super.id.nodes; n++)
			if (peer[a][n].unicast && count < d->config.net.peers_max)
				to[count++] = peer[a][n].at;
	if (!rf_net_can(&d->config.net, to, count))
		return;
	rf_net_peers(d->net, to, count);
	rf_seal_copies(d->seal, true); /* what comes both ways is no replay */
}

void rf_unheard_look(struct daemon *d, uint64_t now_ns)
{
	static uint64_t looked_ns;
	bool changed = false;

	if (!watched)
		return;
	for (uint32_t a = 0; a < d->members; a++) {
		struct member *p = d->member[a];

		p->unheard[0] = 0;
		for (uint32_t n = 1; n <= p->area.super.id.nodes && p->joined; n++) {
			if (n == d->config.node)
				continue;
			observe(p, n, now_ns - looked_ns, now_ns);
			changed |= judge(p, n, now_ns);
			if (peer[a][n].said && !p->unheard[0])
				describe(p, n);
		}
	}
	if (changed)
		send_to_the_deaf(d);
	looked_ns = now_ns;
}

bool rf_heard_by_all(const struct daemon *d)
{
	for (uint32_t a = 0; a < d->members && watched; a++)
		for (uint32_t n = 1; n <= d->member[a]->area.super.id.nodes; n++) {
			struct rf_core_peer is;

			rf_core_peer(rf_node_core(d->member[a]->node), n, &is);
			if (peer[a][n].said ||
			    (is.state == RF_SLOT_JOINED && is.disk_ns && !is.lost &&
			     !rf_bit_get(is.hears, d->config.node - 1)))
				return false;
		}
	return true;
}

void rf_unheard_attach(struct daemon *d)
{
	watched = d->config.net.groups && !d->config.net.peers;
}
