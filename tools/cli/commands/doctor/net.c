/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the `ringfence doctor` checks of the network, without sending any packets. Each
 * running node writes to the quorum disks a list of the nodes whose network heartbeats it
 * receives. Comparing these lists shows whether a connection works in each direction.
 *
 * A node stays on a list for the suspect timeout after its last heartbeat. The test waits that
 * long, unless every node reports that it has heard its whole list since the checks began.
 */
#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "doctor.h"
#include "daemon/lib/config/address.h"
#include "daemon/lib/config/net_check.h"
#include "daemon/lib/format/timing.h"
#include "daemon/lib/sys/clock.h"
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
#define POLL_MS 10u

struct node_sample {
	bool is_known; /* True if `first` could be read. */
	/* True if `last` shows that all nodes in its list were heard during the checks. */
	bool is_fresh;
	struct rf_slot first, last;
	uint64_t read_ns; /* The time just before `last` was read. */
};

struct connectivity_sample {
	const struct disk_set *set; /* NULL = the area is not tested. */
	/* By this time, every running node has reported the heartbeats that it misses. */
	uint64_t until_ns;
	struct node_sample node[RF_NODES_MAX + 1];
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

static void begin_sample(struct connectivity_sample *h, const struct disk_set *set)
{
	const struct rf_timing *t = &set->area.super.timing;

	h->set = set;
	for (uint32_t j = 1; j <= set->area.super.id.nodes; j++) {
		struct node_sample *n = &h->node[j];

		n->read_ns = rf_boot_ns();
		n->is_known = read_slot_with_retry(set, j, &n->first);
		n->last = n->first;
	}
	h->until_ns = rf_boot_ns() + (t->suspect_ms + 2ull * t->heartbeat_ms) * RF_MS_NS;
}

/*
 * Reads a slot again. A new record was not on the disks at the preceding read, so it was built
 * at most one write latency before that read. The comparison needs no clock of the other host.
 */
static void update_node_sample(struct connectivity_sample *h, uint32_t j, uint64_t start_ns)
{
	const uint64_t step_ns =
		h->set->area.super.timing.heartbeat_ms * RF_MS_NS / RF_HEARD_AGE_STEPS;
	const uint64_t now_ns = rf_boot_ns();
	struct node_sample *n = &h->node[j];
	struct rf_slot now;

	if (!mailbox_read_slot(h->set, j, &now))
		return;
	if (has_heartbeat_advanced(&n->last, &now))
		n->is_fresh = now.heard_age && n->read_ns >= start_ns + now.write_us * 1000ull +
								     now.heard_age * step_ns;
	n->last = now;
	n->read_ns = now_ns;
}

static bool was_joined(const struct node_sample *n)
{
	return n->is_known && n->first.state == RF_SLOT_JOINED;
}

/* Returns true if a longer wait could not reveal a fault that existed at the start. */
static bool poll_sample(const struct doctor *d, struct connectivity_sample *h)
{
	const uint32_t self = d->config.node, nodes = h->set->area.super.id.nodes;
	const struct node_sample *own = &h->node[self];
	/* A node that is alone gives the others time to start. */
	bool has_peer = nodes == 1, is_proven = true;

	if (!was_joined(own) || rf_boot_ns() >= h->until_ns)
		return true;
	for (uint32_t j = 1; j <= nodes; j++)
		if (was_joined(&h->node[j]) && !h->node[j].is_fresh)
			update_node_sample(h, j, d->start_ns);
	for (uint32_t j = 1; j <= nodes; j++) {
		const struct node_sample *n = &h->node[j];

		if (!was_joined(n))
			continue;
		has_peer |= j != self;
		is_proven &= n->is_fresh && rf_bit_get(n->last.hears, self - 1) &&
			     rf_bit_get(own->last.hears, j - 1);
	}
	return has_peer && is_proven;
}

static void await_samples(const struct doctor *d, struct connectivity_sample *samples)
{
	for (;;) {
		bool is_complete = true;

		for (uint32_t a = 0; a < d->config.areas; a++)
			is_complete &= !samples[a].set || poll_sample(d, &samples[a]);
		if (is_complete)
			return;
		tool_sleep_ms(POLL_MS);
	}
}

static void check_peers_connectivity(struct doctor *d, const struct connectivity_sample *h)
{
	const uint32_t self = d->config.node;
	const struct node_sample *own = &h->node[self];
	uint32_t alive_count = 0;
	struct rf_slot own_slot, now;

	if (!own->is_known || !read_slot_with_retry(h->set, self, &own_slot) ||
	    !has_heartbeat_advanced(&own->first, &own_slot)) {
		doctor_report(DOCTOR_SKIP, "multicast", NULL, NULL,
			      "The network test was skipped, because this node writes no "
			      "heartbeats to the quorum disks. Start ringfenced and run "
			      "`ringfence doctor` again.");
		return;
	}
	for (uint32_t j = 1; j <= h->set->area.super.id.nodes; j++)
		if (j != self && h->node[j].is_known && read_slot_with_retry(h->set, j, &now) &&
		    has_heartbeat_advanced(&h->node[j].first, &now)) {
			alive_count++;
			if (has_joined_since(&own->first, &own_slot))
				report_late_join(self, j);
			else if (has_joined_since(&h->node[j].first, &now))
				report_late_join(j, j);
			else
				check_peer_connectivity(d, j, &own_slot, &now);
		}
	if (!alive_count)
		doctor_report(
			DOCTOR_SKIP, "multicast", NULL, NULL,
			"The network test was skipped, because no other node is running.");
}

void doctor_check_network(struct doctor *d)
{
	struct connectivity_sample *samples =
		check_alloc(calloc(RF_AREAS_MAX, sizeof(*samples)));

	check_interfaces(d);
	for (uint32_t a = 0; a < d->config.areas; a++)
		if (d->area[a].is_usable &&
		    d->config.node <= d->area[a].set.area.super.id.nodes)
			begin_sample(&samples[a], &d->area[a].set);
	await_samples(d, samples);
	for (uint32_t a = 0; a < d->config.areas; a++)
		if (samples[a].set)
			check_peers_connectivity(d, &samples[a]);
	free(samples);
}
