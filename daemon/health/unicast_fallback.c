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

#define LOSS_THRESHOLD_NS 3000000000ull /* deaf for so long is no start and no standstill */
#define REAPPLY_NS 16000000000ull
#define MULTICAST_RETRY_NS 10000000000ull      /* then multicast alone is tried again, ... */
#define MULTICAST_RETRY_MAX_NS 600000000000ull /* ... each time after twice as long */

static struct fallback_peer {
	union rf_net_addr address; /* where it was heard last; family 0 = never */
	uint64_t incarnation, seq, slot_changed_ns; /* of its slot, at the last look */
	bool is_stable;            /* it heard this node, and both have been running since */
	uint64_t not_receiving_ns; /* since then it says that it does not; 0 = it does */
	bool unicast, reported;
	uint64_t until_ns; /* of the unicast, or of the trial after it */
	uint64_t backoff_ns;
} fallback_peers[RF_AREAS_MAX][RF_NODES_MAX + 1];
static bool is_enabled; /* not where the user has seen to unicast */

void rf_unicast_fallback_on_datagram(const struct daemon *d, uint32_t area, uint32_t node)
{
	const struct sockaddr *from = rf_loop_sender(d->loop);
	union rf_net_addr *at = &fallback_peers[area][node].address;

	if (from)
		memcpy(at, from,
		       from->sa_family == AF_INET6 ? sizeof(at->in6) : sizeof(at->in));
}

/* Does it live, and say that it hears nothing from here? */
static void update_peer_reception(const struct area_state *p, uint32_t node,
				  uint64_t poll_gap_ns, uint64_t now_ns)
{
	uint64_t heartbeat_ns = p->area.super.timing.heartbeat_ms * RF_MS_NS;
	uint64_t suspect_ns = p->area.super.timing.suspect_ms * RF_MS_NS;
	struct fallback_peer *q = &fallback_peers[p->index][node];
	struct rf_core_peer view;
	bool is_alive, hears, was_stalled;

	rf_core_peer(rf_node_core(p->node), node, &view);
	is_alive = view.state == RF_SLOT_JOINED && view.disk_ns &&
		   now_ns < view.disk_ns + suspect_ns;
	hears = rf_bit_get(view.hears, p->daemon->config.node - 1);
	was_stalled = view.disk_ns - q->slot_changed_ns >
		      (view.seq - q->seq) * heartbeat_ns + suspect_ns / 2;
	if (view.incarnation != q->incarnation || was_stalled ||
	    poll_gap_ns > rf_faults_report_delay_ms(p) * RF_MS_NS / 2)
		q->is_stable = false;
	else if (hears && view.seq != q->seq)
		q->is_stable = true;
	q->incarnation = view.incarnation;
	q->seq = view.seq;
	q->slot_changed_ns = view.disk_ns;
	if (!is_alive || hears || rf_key_mismatch_is_recent(p, node))
		q->not_receiving_ns = 0;
	else if (!q->not_receiving_ns)
		q->not_receiving_ns = now_ns;
}

/* When a node says so it has waited for the suspect time, and the news has taken two beats. */
static uint64_t loss_report_delay_ns(const struct area_state *p)
{
	const struct rf_timing *t = &p->area.super.timing;

	return (t->suspect_ms + 2 * t->heartbeat_ms) * RF_MS_NS;
}

static bool is_peer_not_receiving(const struct area_state *p, const struct fallback_peer *q,
				  uint64_t now_ns)
{
	if (!q->not_receiving_ns)
		return false;
	if (q->is_stable)
		return now_ns - q->not_receiving_ns + loss_report_delay_ns(p) >=
		       rf_faults_report_delay_ms(p) * RF_MS_NS;
	return now_ns - q->not_receiving_ns >=
	       LOSS_THRESHOLD_NS + p->area.super.timing.heartbeat_ms * RF_MS_NS;
}

static void set_multicast_fault(struct area_state *p, uint32_t node)
{
	const struct fallback_peer *q = &fallback_peers[p->index][node];
	char at[INET6_ADDRSTRLEN] = "?";
	struct rf_core_peer view;

	rf_core_peer(rf_node_core(p->node), node, &view);
	inet_ntop(q->address.sa.sa_family,
		  q->address.sa.sa_family == AF_INET6 ? (const void *)&q->address.in6.sin6_addr
						      : (const void *)&q->address.in.sin_addr,
		  at, sizeof(at));
	snprintf(p->multicast_fault, sizeof(p->multicast_fault),
		 "node %u (%s) at %s does not hear this host's multicast, which goes on by "
		 "unicast. Does a switch or bridge snoop IGMP without a querier, or a firewall "
		 "drop the group? See `ringfence doctor`",
		 node, view.host, at);
}

/* true: whom this node sends to has changed. */
static bool update_peer_fallback(const struct area_state *p, uint32_t node, uint64_t now_ns)
{
	struct fallback_peer *q = &fallback_peers[p->index][node];

	if (!q->unicast && is_peer_not_receiving(p, q, now_ns) && q->address.sa.sa_family) {
		q->unicast = true;
		q->backoff_ns = q->reported && q->backoff_ns < MULTICAST_RETRY_MAX_NS
					? 2 * q->backoff_ns
					: MULTICAST_RETRY_NS;
		q->until_ns = now_ns + q->backoff_ns;
		q->reported = true;
		return true;
	}
	if (q->unicast && q->not_receiving_ns && now_ns - q->not_receiving_ns >= REAPPLY_NS) {
		q->not_receiving_ns = now_ns;
		return true; /* a reload may have taken it off the list */
	}
	if (q->unicast && now_ns >= q->until_ns) {
		q->unicast = false;
		q->until_ns = now_ns + loss_report_delay_ns(p) +
			      LOSS_THRESHOLD_NS; /* heard for so long: it is over */
		return true;
	}
	if (q->reported && !q->unicast && !q->not_receiving_ns && now_ns >= q->until_ns)
		q->reported = false;
	return false;
}

static void apply_unicast_peers(struct daemon *d)
{
	union rf_net_addr to[RF_NET_PEERS_MAX];
	uint32_t count = 0;

	for (uint32_t a = 0; a < d->areas; a++)
		for (uint32_t n = 1; n <= d->area_state[a]->area.super.id.nodes; n++)
			if (fallback_peers[a][n].unicast && count < d->config.net.peers_max)
				to[count++] = fallback_peers[a][n].address;
	if (!rf_net_can_set_peers(&d->config.net, to, count))
		return;
	rf_net_set_peers(d->net, to, count);
	rf_aead_expect_duplicates(d->aead, true); /* what comes both ways is no replay */
}

void rf_unicast_fallback_poll(struct daemon *d, uint64_t now_ns)
{
	static uint64_t last_poll_ns;
	bool changed = false;

	if (!is_enabled)
		return;
	for (uint32_t a = 0; a < d->areas; a++) {
		struct area_state *p = d->area_state[a];

		p->multicast_fault[0] = 0;
		for (uint32_t n = 1; n <= p->area.super.id.nodes && p->joined; n++) {
			if (n == d->config.node)
				continue;
			update_peer_reception(p, n, now_ns - last_poll_ns, now_ns);
			changed |= update_peer_fallback(p, n, now_ns);
			if (fallback_peers[a][n].reported && !p->multicast_fault[0])
				set_multicast_fault(p, n);
		}
	}
	if (changed)
		apply_unicast_peers(d);
	last_poll_ns = now_ns;
}

bool rf_unicast_fallback_is_idle(const struct daemon *d)
{
	for (uint32_t a = 0; a < d->areas && is_enabled; a++)
		for (uint32_t n = 1; n <= d->area_state[a]->area.super.id.nodes; n++) {
			struct rf_core_peer view;

			rf_core_peer(rf_node_core(d->area_state[a]->node), n, &view);
			if (fallback_peers[a][n].reported ||
			    (view.state == RF_SLOT_JOINED && view.disk_ns && !view.lost &&
			     !rf_bit_get(view.hears, d->config.node - 1)))
				return false;
		}
	return true;
}

void rf_unicast_fallback_attach(struct daemon *d)
{
	is_enabled = d->config.net.groups && !d->config.net.peers;
}
