/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Handing a volume over: who could take it? See handover.h. */
#include <stdio.h>

#include "daemon/lib/format/fence_verdict.h"
#include "daemon/lib/format/timing.h"
#include "daemon.h"
#include "handover.h"

static const char *name_of(const struct managed *m)
{
	return m->member->daemon->config.volume[m->member->config_of[m->number]].name;
}

/*
 * Why a node that exists could not take a volume over now, or NULL. Only what is known
 * here: a release to a node that is gone would leave the volume to whoever is next.
 */
const char *rf_handover_unfit(const struct member *p, uint32_t node)
{
	uint64_t now = rf_loop_clock_ns(), last;
	struct rf_core_peer peer;

	rf_core_peer(rf_node_core(p->node), node, &peer);
	last = peer.net_ns > peer.disk_ns ? peer.net_ns : peer.disk_ns;
	if (peer.state != RF_SLOT_JOINED)
		return "has not joined";
	if (peer.health & RF_HEALTH_DIED)
		return "is silent: its daemon died, and is not back yet";
	if (!last || (now > last && now - last >= p->area.super.timing.suspect_ms * RF_MS_NS))
		return "is silent: it is gone, or not back yet";
	if (peer.health & RF_HEALTH_RESTARTING)
		return "restarts its daemon just now";
	if (peer.health & RF_HEALTH_STOPPED)
		return "obeyed a stop order: restart its ringfenced";
	if (peer.health & RF_HEALTH_PAUSED)
		return "is paused: `ringfence resume` there";
	if (peer.health & RF_HEALTH_BARRED)
		return "is barred by its health check";
	if (peer.health & RF_HEALTH_WRITE_FAILING)
		return "cannot write to the quorum disk";
	return NULL;
}

uint32_t rf_handover_target(void *world, uint32_t volume, uint32_t node,
			    char text[RF_CTL_TEXT_BYTES])
{
	const struct managed *m = &((struct daemon *)world)->managed[volume];
	const struct member *p = m->member;
	struct rf_core_volume v;
	const char *why;

	rf_volume_now(m, &v);
	if (v.unreadable) {
		snprintf(text, RF_CTL_TEXT_BYTES,
			 "a record that every claim of %s needs cannot be read, so that nobody "
			 "could take it: it stays here; see `ringfence verify`",
			 name_of(m));
		return RF_EXIT_AGAIN;
	}
	if (!node)
		return RF_EXIT_YES;
	if (node > p->area.super.id.nodes || node == p->daemon->config.node) {
		snprintf(text, RF_CTL_TEXT_BYTES,
			 "node %u cannot take %s: see `ringfence nodes`", node, name_of(m));
		return RF_EXIT_NO_SUCH;
	}
	why = rf_handover_unfit(p, node);
	if (!why)
		return RF_EXIT_YES;
	snprintf(text, RF_CTL_TEXT_BYTES, "node %u %s; %s stays here", node, why, name_of(m));
	return RF_EXIT_AGAIN;
}

/* ---- the best one ---- */

/* Volumes of this area that a node leads, as it was told last. */
static uint32_t leads(const struct member *p, uint32_t node)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < p->daemon->config.volumes; i++)
		n += p->daemon->managed[i].member == p && p->daemon->managed[i].leader == node;
	return n;
}

/* Which of two that are fit? An older daemon, or one that does not serve the volume, says
 * nothing of its fence: only if there is no other. Several volumes go to several nodes. */
bool rf_handover_better(const struct managed *m, uint32_t node, uint32_t than)
{
	const struct rf_core *core = rf_node_core(m->member->node);
	struct rf_core_peer a, b;
	bool serves;

	rf_core_peer(core, node, &a);
	rf_core_peer(core, than, &b);
	serves = rf_fence_has(rf_fenced_get(a.fenced, m->number), RF_CAP_DECLARED);
	if (serves != rf_fence_has(rf_fenced_get(b.fenced, m->number), RF_CAP_DECLARED))
		return serves;
	if (a.priority != b.priority)
		return a.priority > b.priority;
	if (!a.health != !b.health)
		return !a.health;
	return leads(m->member, node) < leads(m->member, than);
}

/* One more reason, as long as there is room. */
static void add_reason(char text[RF_CTL_TEXT_BYTES], size_t *n, uint32_t node, const char *why)
{
	int more = snprintf(text + *n, RF_CTL_TEXT_BYTES - *n, "; node %u %s", node, why);

	if (more > 0 && *n + (size_t)more < RF_CTL_TEXT_BYTES)
		*n += (size_t)more;
	else
		text[*n] = 0;
}

uint32_t rf_handover_best(void *world, uint32_t volume, uint32_t *node,
			  char text[RF_CTL_TEXT_BYTES])
{
	const struct managed *m = &((struct daemon *)world)->managed[volume];
	const struct rf_core *core = rf_node_core(m->member->node);
	uint32_t nodes = m->member->area.super.id.nodes;
	uint32_t no = rf_handover_target(world, volume, 0, text);
	struct rf_core_peer peer;
	size_t n;

	*node = 0;
	if (no)
		return no;
	n = (size_t)snprintf(text, RF_CTL_TEXT_BYTES, "%s stays here, nobody else can lead it",
			     name_of(m));
	for (uint32_t i = 1; i <= nodes; i++) {
		const char *why = rf_handover_unfit(m->member, i);

		rf_core_peer(core, i, &peer);
		if (i == m->member->daemon->config.node ||
		    (peer.state == RF_SLOT_FREE && !peer.incarnation))
			continue; /* nobody has this id */
		if (!why && !peer.priority)
			why = "does not want to (priority = 0)";
		if (why)
			add_reason(text, &n, i, why);
		else if (!*node || rf_handover_better(m, i, *node))
			*node = i;
	}
	if (!*node)
		return RF_EXIT_AGAIN;
	rf_core_peer(core, *node, &peer);
	snprintf(text, RF_CTL_TEXT_BYTES, "node %u%s%.64s%s", *node, peer.host[0] ? " (" : "",
		 peer.host, peer.host[0] ? ")" : "");
	return RF_EXIT_YES;
}
