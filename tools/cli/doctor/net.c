/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * doctor: interfaces, and who hears whom. Nothing is sent: every living node says in
 * its slot on the disk whom it hears, so both directions can be read there.
 */
#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "doctor.h"
#include "daemon/lib/sys/sysfs.h"
#include "tools/cli/fence/mailbox.h"
#include "tools/common/tool.h"

#define UDP4_BYTES 28u /* headers of IP and UDP */
#define UDP6_BYTES 48u

/* ---- interfaces ---- */

static void check_interface_mtu(const char *name)
{
	unsigned need = RF_DATAGRAM_BYTES + UDP6_BYTES, have;
	char text[32];

	if (!rf_sysfs_read_line(text, sizeof(text), "/sys/class/net/%s/mtu", name))
		return;
	have = (unsigned)strtoul(text, NULL, 10);
	if (have < need)
		doctor_report(
			DOCTOR_WARN, "mtu", name, "raise it on every node and switch",
			"%u bytes; datagrams of up to %u are fragmented, and one lost piece "
			"loses all",
			have, RF_DATAGRAM_BYTES + UDP4_BYTES);
	else
		doctor_report(DOCTOR_PASS, "mtu", name, NULL, "%u bytes, %u needed", have,
			      need);
}

static void check_interface(const struct doctor *d, const char *name)
{
	char text[32];
	unsigned flags;

	if (!rf_sysfs_read_line(text, sizeof(text), "/sys/class/net/%s/flags", name)) {
		doctor_report(DOCTOR_FAIL, "interface", name, "correct [network] interface",
			      "there is none of this name");
		return;
	}
	flags = (unsigned)strtoul(text, NULL, 16);
	if (!(flags & IFF_UP))
		doctor_report(DOCTOR_FAIL, "interface", name, "ip link set up", "is down");
	else if (d->config.net.groups && !(flags & IFF_MULTICAST))
		doctor_report(DOCTOR_FAIL, "interface", name,
			      "another one, or peers = ADDRESS...", "does no multicast");
	else if (rf_sysfs_read_line(text, sizeof(text), "/sys/class/net/%s/carrier", name) &&
		 !strcmp(text, "0"))
		doctor_report(DOCTOR_FAIL, "interface", name,
			      "look at the cable and the switch", "has no carrier");
	else
		doctor_report(DOCTOR_PASS, "interface", name, NULL, "up");
	check_interface_mtu(name);
}

static void check_interfaces(const struct doctor *d)
{
	for (uint32_t i = 0; i < d->config.net.interfaces; i++)
		check_interface(d, d->config.net.interface[i]);
	if (!d->config.net.interfaces)
		doctor_report(DOCTOR_WARN, "interface", NULL, "[network] interface = NAME",
			      "none is named: the routing table chooses where multicast goes");
}

/* ---- who hears whom ---- */

#define READ_TRIES 3u

struct connectivity_sample {
	struct rf_slot own_slot, first[RF_NODES_MAX + 1];
	bool known[RF_NODES_MAX + 1];
};

static bool has_heartbeat_advanced(const struct rf_slot *before, const struct rf_slot *now)
{
	return now->state == RF_SLOT_JOINED && now->seq != before->seq;
}

/* A node that joined during the test has not had enough time to receive heartbeats. */
static bool has_joined_since(const struct rf_slot *before, const struct rf_slot *now)
{
	return before->state != RF_SLOT_JOINED || before->incarnation != now->incarnation;
}

/* The daemon of this host hears it, and refuses what it hears. */
static bool has_key_mismatch(const struct doctor *d, uint32_t node)
{
	for (unsigned i = 0; i < d->status.keys; i++)
		if (d->status.key[i].node == node)
			return true;
	return false;
}

static void check_peer_connectivity(const struct doctor *d, uint32_t j,
				    const struct rf_slot *self, const struct rf_slot *peer)
{
	const char *advice =
		has_key_mismatch(d, j)
			? "another key: see the line about it"
			: "a bridge or switch that snoops IGMP without a querier, a firewall "
			  "for UDP, another key (`ringfence doctor` there says so), or "
			  "[network] peers";
	uint32_t i = d->config.node;
	bool receives_peer = rf_bit_get(self->hears, j - 1),
	     peer_receives = rf_bit_get(peer->hears, i - 1);
	char subject[RF_HOST_BYTES + 24];

	snprintf(subject, sizeof(subject), "node %u (%s)", j, peer->host);
	if (receives_peer && peer_receives)
		doctor_report(DOCTOR_PASS, "multicast", subject, NULL, "heard both ways");
	else if (receives_peer)
		doctor_report(
			DOCTOR_FAIL, "multicast", subject, advice,
			"from here to there nothing arrives: node %u does not hear node %u, "
			"which hears it",
			j, i);
	else if (peer_receives)
		doctor_report(
			DOCTOR_FAIL, "multicast", subject, advice,
			"from there to here nothing arrives: node %u does not hear node %u, "
			"which hears it",
			i, j);
	else
		doctor_report(DOCTOR_FAIL, "multicast", subject, advice,
			      "nothing arrives in either direction, and both are alive");
}

static void report_late_join(uint32_t late_node, uint32_t peer)
{
	doctor_report(DOCTOR_SKIP, "multicast", NULL, NULL,
		      "node %u joined during the test: run `ringfence doctor` again to test "
		      "the connection to node %u",
		      late_node, peer);
}

static bool read_slot_with_retry(const struct disk_set *set, uint32_t node, struct rf_slot *s)
{
	for (unsigned n = 0; n < READ_TRIES; n++)
		if (mailbox_read_slot(set, node, s))
			return true;
	return false;
}

static void check_peers_connectivity(const struct doctor *d, const struct disk_set *set,
				     struct connectivity_sample *h)
{
	const struct rf_super *s = &set->area.super;
	uint32_t self = d->config.node, alive_count = 0;
	struct rf_slot now;

	for (uint32_t j = 1; j <= s->id.nodes; j++)
		h->known[j] = read_slot_with_retry(set, j, &h->first[j]);
	/* long enough for every living slot to move, and for what is not heard to show */
	tool_sleep_ms(s->timing.suspect_ms + 2 * s->timing.heartbeat_ms);
	if (!h->known[self] || !read_slot_with_retry(set, self, &h->own_slot) ||
	    !has_heartbeat_advanced(&h->first[self], &h->own_slot)) {
		doctor_report(
			DOCTOR_SKIP, "multicast", NULL, NULL,
			"this node does not beat on the disk: start ringfenced to have it "
			"tested");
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
		doctor_report(DOCTOR_SKIP, "multicast", NULL, NULL, "no other node is alive");
}

void doctor_check_network(struct doctor *d)
{
	static struct connectivity_sample h; /* too large for the stack */

	check_interfaces(d);
	for (uint32_t a = 0; a < d->config.areas; a++)
		if (d->area[a].is_usable &&
		    d->config.node <= d->area[a].set.area.super.id.nodes)
			check_peers_connectivity(d, &d->area[a].set, &h);
}
