/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks and chooses the target node of a handover. See handover.h. */
#include <stdio.h>
#include <string.h>

#include "daemon.h"
#include "daemon/lib/sys/errmsg.h"
#include "handover.h"

/*
 * A datagram names the next leader (rule HANDOVER). A node that receives none must win an
 * election instead, which maintenance mode forbids, and in which a reachable standby is faster.
 */
static enum rf_obstacle get_obstacle(const struct volume_state *m, uint32_t node)
{
	const struct area_state *p = m->area_state;
	const struct rf_core *core = rf_node_core(p->node);
	const enum rf_obstacle o = rf_core_obstacle(core, m->number, node);
	struct rf_core_peer peer;

	if (rf_obstacles[o].effect >= RF_EFFECT_BLOCKS || m->role != RF_ROLE_ACTIVE ||
	    !rf_bit_get(p->unreachable_nodes, node - 1))
		return o;
	for (uint32_t i = 1; i <= p->area.super.id.nodes; i++)
		if (i != p->daemon->config.node && !rf_bit_get(p->unreachable_nodes, i - 1) &&
		    !rf_core_obstacle(core, m->number, i))
			return RF_OBSTACLE_UNREACHABLE;
	rf_core_peer(core, node, &peer);
	return peer.health & RF_HEALTH_MAINTENANCE ? RF_OBSTACLE_UNREACHABLE : o;
}

/* Append "Node N is ...", unless the sentence does not fit into the buffer. */
static void append_obstacle(char text[RF_CTL_TEXT_BYTES], const struct volume_state *m,
			    uint32_t node, bool has_remedy)
{
	const struct rf_obstacle_type *o = &rf_obstacles[get_obstacle(m, node)];
	const size_t n = strlen(text);
	struct rf_core_peer peer;

	rf_core_peer(rf_node_core(m->area_state->node), node, &peer);
	if ((size_t)snprintf(text + n, RF_CTL_TEXT_BYTES - n, " Node %u%s%s%s %s.", node,
			     *peer.host ? " (" : "", peer.host, *peer.host ? ")" : "",
			     o->text) >= RF_CTL_TEXT_BYTES - n)
		text[n] = 0;
	else if (has_remedy && *o->remedy &&
		 strlen(text) + 1 + strlen(o->remedy) < RF_CTL_TEXT_BYTES)
		strcat(strcat(text, " "), o->remedy);
}

static uint32_t accept_target(const struct volume_state *m, uint32_t node,
			      char text[RF_CTL_TEXT_BYTES])
{
	const enum rf_obstacle o = get_obstacle(m, node);
	struct rf_core_peer peer;

	rf_core_peer(rf_node_core(m->area_state->node), node, &peer);
	snprintf(text, RF_CTL_TEXT_BYTES, "node %u%s%s%s%s%s", node, *peer.host ? " (" : "",
		 peer.host, *peer.host ? ")" : "", o ? ", which " : "",
		 o ? rf_obstacles[o].text : "");
	return RF_EXIT_YES;
}

uint64_t rf_handover_get_obstacles(void *ctx, uint32_t volume, uint32_t node)
{
	const struct volume_state *m = &((struct daemon *)ctx)->volume_state[volume];
	struct rf_core_volume v;
	uint64_t obstacles = 0;

	static_assert(RF_OBSTACLE_COUNT <= 64, "Each obstacle needs a bit.");
	rf_volume_core_view(m, &v);
	for (uint32_t i = 1; i <= m->area_state->area.super.id.nodes; i++)
		if (i != v.owner && (!node || i == node) && get_obstacle(m, i))
			obstacles |= 1ull << get_obstacle(m, i);
	return obstacles;
}

uint32_t rf_handover_check_target(void *ctx, uint32_t volume, uint32_t node,
				  char text[RF_CTL_TEXT_BYTES])
{
	const struct volume_state *m = &((struct daemon *)ctx)->volume_state[volume];
	struct rf_core_volume v;

	rf_volume_core_view(m, &v);
	if (v.unreadable)
		return rf_errmsg(
			text, RF_CTL_TEXT_BYTES, RF_EXIT_AGAIN,
			"Cannot release %s: one of its election records is unreadable, so no "
			"other node could take over. Run `ringfence verify`.",
			rf_config_of(m)->name);
	if (!node)
		return RF_EXIT_YES;
	if (node > m->area_state->area.super.id.nodes || node == v.owner)
		return rf_errmsg(
			text, RF_CTL_TEXT_BYTES, RF_EXIT_NO_SUCH,
			"Cannot hand over %s: node %u %s. Run `ringfence nodes` to list the "
			"nodes.",
			rf_config_of(m)->name, node,
			node == m->area_state->daemon->config.node ? "is this node"
			: node == v.owner                          ? "is the leader"
								   : "does not exist");
	if (rf_obstacles[get_obstacle(m, node)].effect <= RF_EFFECT_LAST_RESORT)
		return accept_target(m, node, text);
	snprintf(text, RF_CTL_TEXT_BYTES, "Cannot hand over %s.", rf_config_of(m)->name);
	append_obstacle(text, m, node, true);
	return RF_EXIT_AGAIN;
}

uint32_t rf_handover_pick_target(void *ctx, uint32_t volume, uint32_t *node,
				 char text[RF_CTL_TEXT_BYTES])
{
	const struct volume_state *m = &((struct daemon *)ctx)->volume_state[volume];
	const struct rf_core *core = rf_node_core(m->area_state->node);
	uint32_t nodes = m->area_state->area.super.id.nodes;
	uint32_t code = rf_handover_check_target(ctx, volume, 0, text);
	struct rf_core_volume v;
	struct rf_core_peer peer;

	*node = 0;
	if (code)
		return code;
	rf_volume_core_view(m, &v);
	snprintf(text, RF_CTL_TEXT_BYTES, "Cannot hand over %s: no other node can take over.",
		 rf_config_of(m)->name);
	for (uint32_t i = 1; i <= nodes; i++) {
		rf_core_peer(core, i, &peer);
		if (i == v.owner || (peer.state == RF_SLOT_FREE && !peer.incarnation))
			continue; /* The node leads, or no host has used this node ID. */
		if (rf_obstacles[get_obstacle(m, i)].effect > RF_EFFECT_LAST_RESORT)
			append_obstacle(text, m, i, nodes == 2);
		else if (!*node || rf_core_is_better_target(core, m->number, i, *node))
			*node = i;
	}
	return *node ? accept_target(m, *node, text) : RF_EXIT_AGAIN;
}
