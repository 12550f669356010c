/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the `ringfence doctor` checks of the network, without sending any packets. Each
 * running node writes to the quorum disks a list of the nodes whose network heartbeats it
 * receives. Comparing these lists shows whether a connection works in each direction.
 */
#include <net/if.h>
#include <stdio.h>
#include <string.h>

#include "doctor.h"
#include "daemon/lib/config/address.h"
#include "daemon/lib/config/net_check.h"
#include "tools/cli/lib/fence/mailbox.h"
#include "tools/common/tool.h"

/* The findings that were printed, because several destinations can share an interface. */
struct printed_findings {
	uint32_t count;
	struct rf_net_finding finding[RF_NET_INTERFACES_MAX + RF_NET_PEERS_MAX];
};

static void check_interface_mtu(const struct rf_netif *n)
{
	if (n->mtu < RF_WIRE_PACKET_BYTES)
		doctor_report(DOCTOR_WARN, "mtu", n->name,
			      "Raise the MTU on every node and switch.",
			      "The MTU is %u bytes, but ringfenced sends packets of up to %zu "
			      "bytes. Packets above the MTU are fragmented, and one lost "
			      "fragment causes the loss of the whole packet.",
			      n->mtu, RF_WIRE_PACKET_BYTES);
	else
		doctor_report(DOCTOR_PASS, "mtu", n->name, NULL,
			      "The MTU is %u bytes, and %zu bytes are needed.", n->mtu,
			      RF_WIRE_PACKET_BYTES);
}

static void print_net_finding(void *arg, const struct rf_net_finding *f)
{
	struct printed_findings *printed = arg;

	for (uint32_t i = 0; i < printed->count; i++)
		if (printed->finding[i].netif.index == f->netif.index &&
		    printed->finding[i].state >= f->state &&
		    !strcmp(printed->finding[i].text, f->text))
			return;
	printed->finding[printed->count++] = *f;
	doctor_report(f->state == RF_NET_UNUSABLE ? DOCTOR_FAIL
		      : f->state                  ? DOCTOR_WARN
						  : DOCTOR_PASS,
		      "interface", *f->netif.name ? f->netif.name : NULL,
		      f->state ? f->advice : NULL, "%s", f->text);
	if (f->netif.index)
		check_interface_mtu(&f->netif);
}

static void check_interfaces(const struct doctor *d)
{
	static struct printed_findings printed;
	static struct rf_net_config net;

	printed.count = 0;
	net = d->config.net;
	for (uint32_t i = 0; i < net.peers; i++)
		if (net.peer[i].sa.sa_family == AF_UNSPEC &&
		    !rf_address_resolve(net.peer_name[i], AF_UNSPEC, &net.peer[i]))
			net.peer_name[i][0] = 0;
	rf_net_check(&net, print_net_finding, &printed);
	if (!d->config.net.interfaces && !d->config.net.peers)
		doctor_report(DOCTOR_WARN, "interface", NULL,
			      "Set `interface` in the [network] section of the configuration.",
			      "No network interface is configured, so the routing table "
			      "selects the interface for multicast heartbeats.");
}

#define READ_TRIES 3u

struct connectivity_sample {
	struct rf_slot own_slot, first[RF_NODES_MAX + 1];
	bool known[RF_NODES_MAX + 1];
};

static bool has_heartbeat_advanced(const struct rf_slot *before, const struct rf_slot *now)
{
	return now->state == RF_SLOT_JOINED && now->seq != before->seq;
}

/*
 * Returns true if a node has only just joined the cluster, which is detected by comparing two
 * reads of its record (slot) on the quorum disks. Such a node may not have received any network
 * heartbeat yet.
 */
static bool has_joined_since(const struct rf_slot *before, const struct rf_slot *now)
{
	return before->state != RF_SLOT_JOINED || before->incarnation != now->incarnation;
}

/*
 * Returns true if the local daemon receives datagrams from `node` but rejects them because of
 * their key.
 */
static bool has_key_mismatch(const struct doctor *d, uint32_t node)
{
	for (unsigned i = 0; i < d->status.keys; i++)
		if (d->status.key[i].node == node)
			return true;
	return false;
}

static void check_peer_connectivity(struct doctor *d, uint32_t j, const struct rf_slot *self,
				    const struct rf_slot *peer)
{
	const char *advice =
		has_key_mismatch(d, j)
			? "The two nodes use different cluster keys. See the result of the "
			  "\"key\" check in this report."
		: !d->config.net.groups
			? "Run `ringfence doctor` on both nodes. Check that `peers` on the "
			  "sender lists the current address of the receiver, that both use the "
			  "same port and cluster key, and that no firewall drops UDP."
			: "Run `ringfence doctor` on both nodes to check their interfaces, "
			  "firewalls and cluster keys. If those pass, check for a bridge or "
			  "switch that uses IGMP snooping without a querier. If the network "
			  "does not forward multicast, as in most clouds, set `peers` in the "
			  "[network] section.";
	uint32_t i = d->config.node;
	bool receives_peer = rf_bit_get(self->hears, j - 1),
	     peer_receives = rf_bit_get(peer->hears, i - 1);
	char subject[RF_HOST_BYTES + 24];

	snprintf(subject, sizeof(subject), "node %u (%s)", j, peer->host);
	if (receives_peer || has_key_mismatch(d, j))
		d->heard_node = j;
	else
		d->unheard_node = j;
	if (receives_peer && peer_receives)
		doctor_report(DOCTOR_PASS, "multicast", subject, NULL,
			      "Heartbeats arrive in both directions.");
	else if (receives_peer)
		doctor_report(
			DOCTOR_FAIL, "multicast", subject, advice,
			"Outgoing heartbeats are lost. Node %u does not receive heartbeats "
			"from node %u (this host), but the opposite direction works.",
			j, i);
	else if (peer_receives)
		doctor_report(
			DOCTOR_FAIL, "multicast", subject, advice,
			"Incoming heartbeats are lost. Node %u (this host) does not receive "
			"heartbeats from node %u, but the opposite direction works.",
			i, j);
	else
		doctor_report(DOCTOR_FAIL, "multicast", subject, advice,
			      "Network heartbeats are lost in both directions, although both "
			      "nodes are running.");
}

static void report_late_join(uint32_t late_node, uint32_t peer)
{
	doctor_report(DOCTOR_SKIP, "multicast", NULL, NULL,
		      "Node %u joined during the test. Run `ringfence doctor` again to test "
		      "the connection to node %u.",
		      late_node, peer);
}

static bool read_slot_with_retry(const struct disk_set *set, uint32_t node, struct rf_slot *s)
{
	for (unsigned n = 0; n < READ_TRIES; n++)
		if (mailbox_read_slot(set, node, s))
			return true;
	return false;
}

static void check_peers_connectivity(struct doctor *d, const struct disk_set *set,
				     struct connectivity_sample *h)
{
	const struct rf_super *s = &set->area.super;
	uint32_t self = d->config.node, alive_count = 0;
	struct rf_slot now;

	for (uint32_t j = 1; j <= s->id.nodes; j++)
		h->known[j] = read_slot_with_retry(set, j, &h->first[j]);
	/*
	 * Give every running node enough time to notice that network heartbeats are missing,
	 * and to write that information to the quorum disks.
	 */
	tool_sleep_ms(s->timing.suspect_ms + 2 * s->timing.heartbeat_ms);
	if (!h->known[self] || !read_slot_with_retry(set, self, &h->own_slot) ||
	    !has_heartbeat_advanced(&h->first[self], &h->own_slot)) {
		doctor_report(DOCTOR_SKIP, "multicast", NULL, NULL,
			      "The network test was skipped, because this node writes no "
			      "heartbeats to the quorum disks. Start ringfenced and run "
			      "`ringfence doctor` again.");
		return;
	}
	for (uint32_t j = 1; j <= s->id.nodes; j++)
		if (j != self && h->known[j] && read_slot_with_retry(set, j, &now) &&
		    has_heartbeat_advanced(&h->first[j], &now)) {
			alive_count++;
			if (has_joined_since(&h->first[self], &h->own_slot))
				report_late_join(self, j);
			else if (has_joined_since(&h->first[j], &now))
				report_late_join(j, j);
			else
				check_peer_connectivity(d, j, &h->own_slot, &now);
		}
	if (!alive_count)
		doctor_report(
			DOCTOR_SKIP, "multicast", NULL, NULL,
			"The network test was skipped, because no other node is running.");
}

void doctor_check_network(struct doctor *d)
{
	/*
	 * This copy of every node's heartbeat record is static because it is too large for the
	 * stack.
	 */
	static struct connectivity_sample h;

	check_interfaces(d);
	for (uint32_t a = 0; a < d->config.areas; a++)
		if (d->area[a].is_usable &&
		    d->config.node <= d->area[a].set.area.super.id.nodes)
			check_peers_connectivity(d, &d->area[a].set, &h);
}
