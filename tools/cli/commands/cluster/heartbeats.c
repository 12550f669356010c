/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Verifies the heartbeats of a joining host. Each node lists in its slot the nodes whose
 * datagrams it receives, so the quorum disks show both directions without a login on the peer.
 */
#include "daemon/lib/sys/clock.h"
#include "heartbeats.h"
#include "tools/cli/lib/cluster/install.h"
#include "tools/cli/lib/fence/mailbox.h"
#include "tools/cli/lib/fence/node_alive.h"
#include "tools/common/control_client.h"

#define POLL_MS 100u

static long long get_heartbeat_deadline(const struct disk_set *set)
{
	return rf_boot_ms() +
	       (install.timeout_ms ?: 15000 + 2 * set->area.super.timing.suspect_ms);
}

int heartbeats_find_live_nodes(const struct disk_set *set, const struct rf_config *config,
			       bool is_live[RF_NODES_MAX + 1])
{
	long long deadline = get_heartbeat_deadline(set);
	struct progress progress = progress_begin(0);
	struct liveness_report seen;
	bool has_peer = false;

	do {
		progress_note(&progress, "the heartbeat of another host on %s",
			      set->disk[0].path);
		node_alive_watch_all(set, &seen);
		for (uint32_t node = 1; node <= seen.nodes; node++) {
			is_live[node] |= seen.liveness[node] == LIVENESS_ALIVE;
			has_peer |= node != config->node && is_live[node];
		}
	} while (!has_peer && rf_boot_ms() < deadline);
	if (is_live[config->node] && !install_is_daemon_running())
		return fail(RF_EXIT_UNSAFE,
			    "Another running host already uses node ID %u, which belongs to "
			    "the name %s. Give each host its own host name.",
			    config->node, hosts_local()->name);
	if (has_peer)
		return 0;
	return fail(RF_EXIT_UNREACHABLE,
		    "%s: No other host writes heartbeats to this quorum disk. Start ringfenced "
		    "on the other host. If it is running, this device is a snapshot or a "
		    "clone, so map the original LUN to this host.",
		    set->disk[0].path);
}

static bool is_key_rejected(uint32_t node)
{
	struct control_status s = {0};
	bool is_rejected = false;

	if (!control_get_status(&s))
		for (unsigned i = 0; i < s.keys; i++)
			is_rejected |= s.key[i].node == node;
	control_status_free(&s);
	return is_rejected;
}

static int report_lost_heartbeats(const struct rf_config *config, uint32_t node,
				  const char *peer, bool has_incoming, bool has_outgoing)
{
	if (is_key_rejected(node))
		return fail(RF_EXIT_CONFIG,
			    "This host and %s use different cluster keys. Run `ringfence join "
			    "%s` to fetch the current key.",
			    peer, peer);
	if (!has_incoming)
		fail(0, "Heartbeats from %s do not reach %s.", peer, hosts_local()->name);
	if (!has_outgoing)
		fail(0, "Heartbeats from %s do not reach %s.", hosts_local()->name, peer);
	return fail(RF_EXIT_UNREACHABLE,
		    "The daemon keeps running, but the network test failed. Allow UDP port %u "
		    "between the hosts, check the addresses under `peers` in %s on both hosts, "
		    "and run this command again.",
		    config->net.port, RF_CONFIG_PATH);
}

int heartbeats_verify(const struct disk_set *set, const struct rf_config *config, uint32_t node)
{
	long long deadline = get_heartbeat_deadline(set);
	struct progress progress = progress_begin(0);

	for (;; tool_sleep_ms(POLL_MS)) {
		struct rf_slot own, peer;
		bool is_read = mailbox_read_slot(set, config->node, &own) &&
			       mailbox_read_slot(set, node, &peer);
		bool has_incoming = is_read && rf_bit_get(own.hears, node - 1);
		bool has_outgoing = is_read && rf_bit_get(peer.hears, config->node - 1);

		if (has_incoming && has_outgoing) {
			install_print("Heartbeats pass in both directions between %s and %s.",
				      peer.host, own.host);
			return 0;
		}
		progress_note(&progress, "network heartbeats to and from node %u", node);
		if (rf_boot_ms() < deadline)
			continue;
		if (is_read)
			return report_lost_heartbeats(config, node, peer.host, has_incoming,
						      has_outgoing);
		return fail(RF_EXIT_IO,
			    "%s: Failed to read the heartbeat records. Run `ringfence doctor`.",
			    set->disk[0].path);
	}
}
