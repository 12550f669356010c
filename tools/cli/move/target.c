/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Selects the host for a move. The daemon checks the host again at the handover, but by then
 * the services have stopped.
 */
#include <stdio.h>

#include "ringfence/format.h"
#include "steps.h"
#include "tools/cli/names.h"
#include "tools/cli/node_arg.h"
#include "tools/common/tool.h"

#define BLOCKING_FLAGS                                                                       \
	(RF_HEALTH_PAUSED | RF_HEALTH_BARRED | RF_HEALTH_WRITE_FAILING |                     \
	 RF_HEALTH_READ_FAILING | RF_HEALTH_STOPPED | RF_HEALTH_UNDRAINED | RF_HEALTH_DIED | \
	 RF_HEALTH_NO_LINK | RF_HEALTH_RESTARTING | RF_HEALTH_FENCE)

/* Returns why a node cannot take over, or NULL. The result is valid until the next call. */
static const char *find_move_obstacle(const struct control_status *s,
				      const struct rf_ctl_node *n)
{
	static char text[FLAG_NAMES_BYTES + 32];
	char flags[FLAG_NAMES_BYTES];

	if (n->state != RF_SLOT_JOINED)
		return "it has not joined the cluster";
	if (n->disk_age_ms < 0 || n->disk_age_ms >= s->area[n->area].suspect_ms)
		return "it sends no disk heartbeats";
	if (!n->priority)
		return "it has priority = 0";
	if (!(n->health & BLOCKING_FLAGS))
		return NULL;
	snprintf(text, sizeof(text), "it reports the state '%s'",
		 format_health_flags(flags, n->health & BLOCKING_FLAGS));
	return text;
}

static bool is_wanted_node(const struct rf_ctl_volume *v, const struct rf_ctl_node *n,
			   uint32_t wanted)
{

	if (n->area != v->area)
		return false;
	if (!wanted)
		return n->node != v->owner && n->incarnation;
	return n->node == wanted;
}

static bool is_better_target(const struct rf_ctl_node *n, const struct rf_ctl_node *other)
{
	return n->priority != other->priority ? n->priority > other->priority
					      : n->gates_open < other->gates_open;
}

int move_select_target(const struct control_status *s, const struct rf_ctl_volume *volume,
		       const char *wanted, const struct rf_ctl_node **target)
{
	uint32_t id = 0;
	int rc = wanted ? node_arg_from_status(s, volume->area, wanted, &id) : 0;

	*target = NULL;
	if (rc)
		return rc;
	for (const struct rf_ctl_node *n = s->node; n < s->node + s->nodes; n++) {
		const char *obstacle;

		if (!is_wanted_node(volume, n, id))
			continue;
		obstacle = n->node == volume->owner ? NULL : find_move_obstacle(s, n);
		if (obstacle)
			note("Node %u (%s) cannot take over, because %s.", n->node, n->host,
			     obstacle);
		else if (!*target || is_better_target(n, *target))
			*target = n;
	}
	if (!*target)
		return fail(RF_EXIT_AGAIN,
			    "Cannot move %s, because no standby is ready. Nothing was stopped. "
			    "Run `ringfence status`.",
			    volume->name);
	return 0;
}
