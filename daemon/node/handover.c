/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks and chooses the target node of a handover. See handover.h. */
#include <stdio.h>

#include "daemon/lib/format/fence_verdict.h"
#include "daemon/lib/format/timing.h"
#include "daemon.h"
#include "handover.h"

static const char *volume_name(const struct volume_state *m)
{
	return m->area_state->daemon->config.volume[m->area_state->config_index[m->number]]
		.name;
}

/*
 * This check prevents a handover to a failed node, after which the volume would have no leader
 * until a normal election. It uses only the state that this node already has about the peer.
 */
const char *rf_handover_ineligible_reason(const struct area_state *p, uint32_t node)
{
	uint64_t now = rf_loop_clock_ns(), last;
	struct rf_core_peer peer;

	rf_core_peer(rf_node_core(p->node), node, &peer);
	last = peer.net_ns > peer.disk_ns ? peer.net_ns : peer.disk_ns;
	if (peer.state != RF_SLOT_JOINED)
		return "has not joined the cluster";
	if (peer.health & RF_HEALTH_DIED)
		return "is unavailable because its daemon crashed";
	if (!last || (now > last && now - last >= p->area.super.timing.suspect_ms * RF_MS_NS))
		return "is not responding";
	if (peer.health & RF_HEALTH_RESTARTING)
		return "is restarting its daemon";
	if (peer.health & RF_HEALTH_STOPPED)
		return "was ordered to stop by `ringfence fence` (restart ringfenced on that "
		       "node)";
	if (peer.health & RF_HEALTH_PAUSED)
		return "is paused (run `ringfence resume` on that node)";
	if (peer.health & RF_HEALTH_BARRED)
		return "is failing its health check";
	if (peer.health & RF_HEALTH_WRITE_FAILING)
		return "cannot write to the quorum disk";
	return NULL;
}

uint32_t rf_handover_check_target(void *ctx, uint32_t volume, uint32_t node,
				  char text[RF_CTL_TEXT_BYTES])
{
	const struct volume_state *m = &((struct daemon *)ctx)->volume_state[volume];
	const struct area_state *p = m->area_state;
	struct rf_core_volume v;
	const char *why;

	rf_volume_core_view(m, &v);
	if (v.unreadable) {
		snprintf(text, RF_CTL_TEXT_BYTES,
			 "Cannot release %s: one of its election records is unreadable, so no "
			 "other node could take over. Run `ringfence verify`.",
			 volume_name(m));
		return RF_EXIT_AGAIN;
	}
	if (!node)
		return RF_EXIT_YES;
	if (node > p->area.super.id.nodes || node == p->daemon->config.node) {
		snprintf(text, RF_CTL_TEXT_BYTES,
			 "Cannot hand over %s: node %u %s. Run `ringfence nodes` to list the "
			 "nodes.",
			 volume_name(m), node,
			 node == p->daemon->config.node ? "is this node" : "does not exist");
		return RF_EXIT_NO_SUCH;
	}
	why = rf_handover_ineligible_reason(p, node);
	if (!why)
		return RF_EXIT_YES;
	snprintf(text, RF_CTL_TEXT_BYTES, "Cannot hand over %s: node %u %s.", volume_name(m),
		 node, why);
	return RF_EXIT_AGAIN;
}

/* Return the number of volumes in this area whose last reported leader is `node`. */
static uint32_t count_volumes_led_by(const struct area_state *p, uint32_t node)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < p->daemon->config.volumes; i++)
		n += p->daemon->volume_state[i].area_state == p &&
		     p->daemon->volume_state[i].leader == node;
	return n;
}

/*
 * Candidates for a handover are ranked by these criteria, the most important first:
 * 1. A node that has announced a fence for the volume is preferred. A node without one runs an
 *    older daemon or does not use the volume.
 * 2. A node with a higher priority is preferred.
 * 3. A healthy node is preferred.
 * 4. A node that leads fewer volumes is preferred, which spreads the load.
 */
bool rf_handover_is_better(const struct volume_state *m, uint32_t node, uint32_t other)
{
	const struct rf_core *core = rf_node_core(m->area_state->node);
	struct rf_core_peer a, b;
	bool serves;

	rf_core_peer(core, node, &a);
	rf_core_peer(core, other, &b);
	serves = rf_fence_has(rf_fence_kinds_get(a.fenced, m->number), RF_CAP_DECLARED);
	if (serves != rf_fence_has(rf_fence_kinds_get(b.fenced, m->number), RF_CAP_DECLARED))
		return serves;
	if (a.priority != b.priority)
		return a.priority > b.priority;
	if (!a.health != !b.health)
		return !a.health;
	return count_volumes_led_by(m->area_state, node) <
	       count_volumes_led_by(m->area_state, other);
}

/*
 * Append the reason why one node cannot take over, unless the reason does not fit into the
 * buffer.
 */
static void append_reason(char text[RF_CTL_TEXT_BYTES], size_t *n, uint32_t node,
			  const char *why)
{
	int more = snprintf(text + *n, RF_CTL_TEXT_BYTES - *n, " Node %u %s.", node, why);

	if (more > 0 && *n + (size_t)more < RF_CTL_TEXT_BYTES)
		*n += (size_t)more;
	else
		text[*n] = 0;
}

uint32_t rf_handover_pick_target(void *ctx, uint32_t volume, uint32_t *node,
				 char text[RF_CTL_TEXT_BYTES])
{
	const struct volume_state *m = &((struct daemon *)ctx)->volume_state[volume];
	const struct rf_core *core = rf_node_core(m->area_state->node);
	uint32_t nodes = m->area_state->area.super.id.nodes;
	uint32_t code = rf_handover_check_target(ctx, volume, 0, text);
	struct rf_core_peer peer;
	size_t n;

	*node = 0;
	if (code)
		return code;
	n = (size_t)snprintf(text, RF_CTL_TEXT_BYTES,
			     "Cannot hand over %s: no other node can take over.",
			     volume_name(m));
	for (uint32_t i = 1; i <= nodes; i++) {
		const char *why = rf_handover_ineligible_reason(m->area_state, i);

		rf_core_peer(core, i, &peer);
		if (i == m->area_state->daemon->config.node ||
		    (peer.state == RF_SLOT_FREE && !peer.incarnation))
			continue; /* No host has used this node ID. */
		if (!why && !peer.priority)
			why = "has priority = 0";
		if (why)
			append_reason(text, &n, i, why);
		else if (!*node || rf_handover_is_better(m, i, *node))
			*node = i;
	}
	if (!*node)
		return RF_EXIT_AGAIN;
	rf_core_peer(core, *node, &peer);
	snprintf(text, RF_CTL_TEXT_BYTES, "node %u%s%.64s%s", *node, peer.host[0] ? " (" : "",
		 peer.host, peer.host[0] ? ")" : "");
	return RF_EXIT_YES;
}
