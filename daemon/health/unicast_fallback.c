/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Falls back to unicast when multicast stops working. See unicast_fallback.h. */
#include <string.h>

#include "daemon/lib/format/timing.h"
#include "daemon/faults/faults.h"
#include "daemon/node/daemon.h"
#include "key_mismatch.h"
#include "unicast_fallback.h"

#define REAPPLY_NS 16000000000ull
/*
 * After this time on unicast, the node tests whether multicast works again. The time doubles
 * after each failed test, up to MULTICAST_RETRY_MAX_NS.
 */
#define MULTICAST_RETRY_NS 10000000000ull
#define MULTICAST_RETRY_MAX_NS 600000000000ull

static struct fallback_peer {
	/* Source address of the peer's last datagram. The family is 0 if none has arrived. */
	union rf_net_addr address;
	/*
	 * These fields detect whether the peer is running. They hold the daemon run ID
	 * (incarnation) and heartbeat sequence number last read from its slot on the quorum
	 * disk, and the time of their last change.
	 */
	uint64_t incarnation, seq, slot_changed_ns;
	/*
	 * True if the peer has received datagrams from this node since the last restart or
	 * stall of either daemon.
	 */
	bool is_stable;
	/* Time since which the peer reports that it receives nothing from this node, or 0. */
	uint64_t not_receiving_ns;
	bool unicast, reported;
	/* True if the peer received datagrams again after the switch to unicast. */
	bool has_unicast_helped;
	/* True if the running peer received nothing by unicast either. */
	bool has_unicast_failed;
	/*
	 * While this node sends unicast to a peer that missed its multicast, this is the time
	 * at which it tries multicast alone again. During that trial, this is the time at which
	 * the trial ends.
	 */
	uint64_t until_ns;
	uint64_t backoff_ns;
} fallback_peers[RF_AREAS_MAX][RF_NODES_MAX + 1];

/* Return true unless the configuration, which a reload can change, lists unicast peers. */
static bool is_fallback_enabled(const struct daemon *d)
{
	return !d->config.net.peers;
}

void rf_unicast_fallback_on_datagram(const struct daemon *d, uint32_t area, uint32_t node)
{
	const struct sockaddr *from = rf_loop_sender(d->loop);
	union rf_net_addr *at = &fallback_peers[area][node].address;

	if (from)
		memcpy(at, from,
		       from->sa_family == AF_INET6 ? sizeof(at->in6) : sizeof(at->in));
}

/*
 * Check whether a peer is alive but does not receive this node's datagrams, in which case it
 * may need unicast instead of multicast. Both facts come from the peer's heartbeat record on
 * the quorum disk.
 */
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
	if (q->unicast && hears && is_alive)
		q->has_unicast_helped = true;
	else if (!q->reported || !is_alive || (q->unicast && now_ns >= q->until_ns))
		q->has_unicast_helped = false;
	q->incarnation = view.incarnation;
	q->seq = view.seq;
	q->slot_changed_ns = view.disk_ns;
	if (!is_alive || hears || rf_key_mismatch_is_recent(p, node))
		q->not_receiving_ns = 0;
	else if (!q->not_receiving_ns)
		q->not_receiving_ns = now_ns;
}

/*
 * Return how long it takes this node to learn that a peer no longer receives its datagrams. The
 * peer notices the loss after the suspect timeout and records it in its slot on the quorum
 * disk. Writing and reading the slot take two heartbeat intervals.
 */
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
	       RF_LOSS_THRESHOLD_NS + p->area.super.timing.heartbeat_ms * RF_MS_NS;
}

const union rf_net_addr *rf_unicast_fallback_get_address(const struct area_state *p,
							 uint32_t node)
{
	const struct fallback_peer *q = &fallback_peers[p->index][node];

	return q->reported && is_fallback_enabled(p->daemon) ? &q->address : NULL;
}

bool rf_unicast_fallback_has_helped(const struct area_state *p, uint32_t node)
{
	return fallback_peers[p->index][node].has_unicast_helped;
}

static void reset_fallback_peer(struct fallback_peer *q)
{
	const union rf_net_addr address = q->address;

	*q = (struct fallback_peer){.address = address};
}

/*
 * Start or stop sending unicast to one peer that does not receive this node's multicast.
 * Returns true if the caller must pass the list of unicast peers to the network layer again.
 */
static bool update_peer_fallback(const struct area_state *p, uint32_t node, uint64_t now_ns)
{
	struct fallback_peer *q = &fallback_peers[p->index][node];

	/* The end of a complete outage does not show that multicast is broken. */
	if (q->has_unicast_failed && !q->not_receiving_ns) {
		reset_fallback_peer(q);
		return true;
	}
	if (q->unicast && q->not_receiving_ns && !q->has_unicast_helped &&
	    now_ns >= q->until_ns - q->backoff_ns + loss_report_delay_ns(p) +
			      RF_LOSS_THRESHOLD_NS)
		q->has_unicast_failed = true;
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
		/*
		 * The peer receives nothing even by unicast. Pass the list of unicast peers to
		 * the network layer again, because a configuration reload may have reset that
		 * list.
		 */
		return true;
	}
	if (q->unicast && now_ns >= q->until_ns) {
		q->unicast = false;
		/*
		 * Stop sending unicast to the peer for a trial period, to test whether
		 * multicast works again. If the peer keeps receiving datagrams, the multicast
		 * fault is cleared.
		 */
		q->until_ns = now_ns + loss_report_delay_ns(p) + RF_LOSS_THRESHOLD_NS;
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
	/*
	 * Datagrams can now arrive twice, by multicast and by unicast. Do not count the second
	 * copy as a replay attack.
	 */
	rf_aead_expect_duplicates(d->aead, true);
}

void rf_unicast_fallback_poll(struct daemon *d, uint64_t now_ns)
{
	static uint64_t last_poll_ns;
	bool changed = false;

	if (!is_fallback_enabled(d))
		return;
	for (uint32_t a = 0; a < d->areas; a++) {
		const struct area_state *p = d->area_state[a];

		for (uint32_t n = 1; n <= p->area.super.id.nodes && p->joined; n++) {
			if (n == d->config.node)
				continue;
			update_peer_reception(p, n, now_ns - last_poll_ns, now_ns);
			changed |= update_peer_fallback(p, n, now_ns);
		}
	}
	if (changed)
		apply_unicast_peers(d);
	last_poll_ns = now_ns;
}

bool rf_unicast_fallback_is_idle(const struct daemon *d)
{
	for (uint32_t a = 0; a < d->areas && is_fallback_enabled(d); a++)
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

void rf_unicast_fallback_reset(const struct area_state *p)
{
	for (uint32_t n = 1; n <= p->area.super.id.nodes; n++)
		reset_fallback_peer(&fallback_peers[p->index][n]);
	if (is_fallback_enabled(p->daemon))
		apply_unicast_peers(p->daemon);
}
