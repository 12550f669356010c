/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Detects and describes the faults of the heartbeat network. See network_faults.h. */
#include <stdio.h>
#include <string.h>

#include "daemon/faults/faults.h"
#include "daemon/faults/reports.h"
#include "daemon/lib/config/address.h"
#include "daemon/lib/format/timing.h"
#include "daemon/node/daemon.h"
#include "daemon/reload/peer_names.h"
#include "key_mismatch.h"
#include "network_faults.h"
#include "network_probe.h"
#include "unicast_fallback.h"

#define LABEL_BYTES 112u

/* A running node and its connection to this node. */
struct peer_link {
	uint32_t node;
	struct rf_core_peer view;
	bool is_incoming_lost, is_outgoing_lost;
};

static struct {
	/* Time since which heartbeats to or from a running node are lost, or 0. */
	uint64_t loss_ns[RF_AREAS_MAX][RF_NODES_MAX + 1];
	uint64_t finding_ns; /* Time since which the check of this host reports RF_NET_UNUSABLE,
				or 0. */
	uint64_t poll_ns;
	bool has_loss;
} network;

/* Return false if `node` is this node or is not running, so that no heartbeats are expected. */
static bool get_peer_link(struct peer_link *l, const struct area_state *p, uint32_t node)
{
	uint32_t self = p->daemon->config.node;
	struct rf_core_peer own;

	if (!p->joined || node == self)
		return false;
	l->node = node;
	rf_core_peer(rf_node_core(p->node), node, &l->view);
	if (l->view.state != RF_SLOT_JOINED || !l->view.disk_ns ||
	    network.poll_ns >= l->view.disk_ns + p->area.super.timing.suspect_ms * RF_MS_NS)
		return false;
	rf_core_peer(rf_node_core(p->node), self, &own);
	l->is_incoming_lost =
		network.poll_ns >= l->view.net_ns + p->area.super.timing.suspect_ms * RF_MS_NS;
	l->is_outgoing_lost = !rf_bit_get(l->view.hears, self - 1);
	return !((l->view.health | own.health) &
		 (RF_HEALTH_DIED | RF_HEALTH_RESTARTING | RF_HEALTH_STOPPED));
}

/* Return true if the peer has found the cause on its own host. */
static bool has_peer_local_fault(const struct area_state *p, const struct peer_link *l)
{
	struct rf_condition c;

	for (uint32_t v = 0; v < p->area.super.volumes; v++)
		if (rf_reports_get(&c, p, l->node, v) &&
		    !strcmp(c.fault, rf_fault_types[RF_FAULT_LOCAL_NETWORK].cause))
			return true;
	return l->view.health & RF_HEALTH_NO_LINK;
}

/* Return the advice for a broken link. Links to third nodes show which end works. */
static const char *locate_loss(const struct area_state *p, const struct peer_link *l)
{
	bool is_self_connected = false, is_peer_connected = false;
	struct peer_link third;

	for (uint32_t n = 1; n <= p->area.super.id.nodes; n++) {
		if (n == l->node || !get_peer_link(&third, p, n))
			continue;
		is_self_connected |= !third.is_incoming_lost && !third.is_outgoing_lost;
		is_peer_connected |= rf_bit_get(third.view.hears, l->node - 1) &&
				     rf_bit_get(l->view.hears, n - 1);
	}
	if (has_peer_local_fault(p, l) || (is_self_connected && !is_peer_connected))
		return "The cause is at that host or its connection. Run `ringfence doctor` "
		       "there.";
	if (is_peer_connected && !is_self_connected)
		return "The cause is at this host or its connection, because the other hosts "
		       "reach each other. Check the firewall and [network], and run `ringfence "
		       "doctor`.";
	if (p->daemon->config.net.peers)
		return "Run `ringfence doctor` on that host. Then check `peers` on the sender, "
		       "and `port` and the firewall on both hosts.";
	if (l->is_incoming_lost && l->is_outgoing_lost)
		return "Run `ringfence doctor` on both hosts. If the network does not forward "
		       "multicast, as in most clouds, set `peers` in [network] on all hosts.";
	return "Run `ringfence doctor` on both hosts to check their interfaces and firewalls.";
}

static void format_peer_label(char label[LABEL_BYTES], const struct area_state *p,
			      const struct peer_link *l)
{
	const union rf_net_addr *a = rf_unicast_fallback_get_address(p, l->node);
	char text[INET6_ADDRSTRLEN];

	snprintf(label, LABEL_BYTES, "Node %u (%.40s)%s%s", l->node, l->view.host,
		 a ? " at " : "", a ? rf_address_format(a, text) : "");
}

static void describe_loss(char text[RF_CTL_TROUBLE_BYTES], const struct area_state *p,
			  const struct peer_link *l)
{
	char label[LABEL_BYTES];
	size_t used;

	format_peer_label(label, p, l);
	used = (size_t)snprintf(
		text, RF_CTL_TROUBLE_BYTES, "%s %s. ", label,
		!l->is_incoming_lost ? "receives no network heartbeats from this host"
		: l->is_outgoing_lost
			? "receives no network heartbeats from this host, and vice versa"
			: "is running, but its network heartbeats do not reach this host");
	snprintf(text + used, RF_CTL_TROUBLE_BYTES - used, "%s", locate_loss(p, l));
}

static void describe_fallback(struct area_state *p, const struct peer_link *l)
{
	char label[LABEL_BYTES];

	if (!rf_unicast_fallback_has_helped(p, l->node)) {
		describe_loss(p->multicast_fault, p, l);
		return;
	}
	format_peer_label(label, p, l);
	snprintf(p->multicast_fault, sizeof(p->multicast_fault),
		 "%s does not receive multicast from this host, so this host now uses unicast. "
		 "%.130s",
		 label,
		 has_peer_local_fault(p, l)
			 ? locate_loss(p, l)
			 : "Check for a firewall, or a switch or bridge that snoops IGMP "
			   "without a querier. Run `ringfence doctor`.");
}

/*
 * Return how long heartbeats must be lost before `no-network` is reported. This exceeds the
 * time that a starting node needs, and the time after which a peer falls back to unicast.
 */
static uint64_t get_loss_threshold_ns(const struct area_state *p)
{
	return RF_LOSS_THRESHOLD_NS +
	       (1000 + 4ull * p->area.super.timing.heartbeat_ms) * RF_MS_NS;
}

/* Describe the first broken link of each kind. Return true if any other node is running. */
static bool check_peer_links(struct area_state *p, bool restart_timers)
{
	bool has_peer = false;

	memset(p->unreachable_nodes, 0, sizeof(p->unreachable_nodes));
	for (uint32_t n = 1; n <= p->area.super.id.nodes; n++) {
		uint64_t *loss_ns = &network.loss_ns[p->index][n];
		const bool has_fallback = rf_unicast_fallback_get_address(p, n);
		struct peer_link l;
		bool persists;

		if (!get_peer_link(&l, p, n)) {
			*loss_ns = 0;
			continue;
		}
		has_peer = true;
		if (!(l.is_incoming_lost || l.is_outgoing_lost) ||
		    rf_key_mismatch_is_recent(p, n))
			*loss_ns = 0;
		else if (!*loss_ns || restart_timers)
			*loss_ns = network.poll_ns;
		network.has_loss |= *loss_ns != 0;
		persists = *loss_ns && network.poll_ns - *loss_ns >= get_loss_threshold_ns(p);
		if (l.is_outgoing_lost && (persists || has_fallback))
			rf_bit_set(p->unreachable_nodes, n - 1, true);
		if (!p->multicast_fault[0] && has_fallback)
			describe_fallback(p, &l);
		if (!p->network_fault[0] && persists)
			describe_loss(p->network_fault, p, &l);
	}
	return has_peer;
}

static void update_network_faults(struct area_state *p, const struct rf_net_finding *f,
				  uint64_t poll_gap_ns)
{
	uint64_t delay_ns = rf_faults_report_delay_ms(p) * RF_MS_NS;
	bool was_repaired = p->local_network_fault[0] && !f->state;
	bool was_stalled = poll_gap_ns > delay_ns && !p->network_fault[0];
	bool has_peer, is_lasting = f->state == RF_NET_UNUSABLE &&
				    network.poll_ns - network.finding_ns >= delay_ns;

	/* Losses during a local fault are no evidence against the rest of the network. */
	if (was_repaired)
		rf_unicast_fallback_reset(p);
	p->local_network_fault[0] = p->multicast_fault[0] = p->network_fault[0] = 0;
	has_peer = check_peer_links(p, was_repaired || was_stalled);
	if (f->state && has_peer &&
	    (is_lasting || p->multicast_fault[0] || p->network_fault[0])) {
		snprintf(p->local_network_fault, sizeof(p->local_network_fault), "%s %s",
			 f->text, f->advice);
		p->multicast_fault[0] = 0;
	}
	if (p->local_network_fault[0] || p->multicast_fault[0])
		p->network_fault[0] = 0;
}

void rf_network_faults_poll(struct daemon *d, uint64_t now_ns)
{
	const struct rf_net_finding *f = rf_network_probe_poll(d, network.has_loss, now_ns);
	uint64_t poll_gap_ns = now_ns - network.poll_ns;

	rf_peer_names_poll(d, network.has_loss, now_ns);
	rf_unicast_fallback_poll(d, now_ns);
	if (f->state != RF_NET_UNUSABLE)
		network.finding_ns = 0;
	else if (!network.finding_ns)
		network.finding_ns = now_ns;
	network.poll_ns = now_ns;
	network.has_loss = false;
	for (uint32_t a = 0; a < d->areas; a++)
		update_network_faults(d->area_state[a], f, poll_gap_ns);
}

bool rf_network_faults_is_idle(const struct daemon *d)
{
	return !network.has_loss && !network.finding_ns && rf_network_probe_is_current(d) &&
	       rf_unicast_fallback_is_idle(d);
}
