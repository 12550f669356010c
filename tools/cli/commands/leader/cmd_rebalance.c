/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements `ringfence rebalance`, which evens out the number of volumes that each node leads
 * by handing volumes over from this host to other nodes.
 *
 * Volumes move one at a time. Each goes to a node with the highest priority, and among those to
 * the node that leads the fewest volumes. The cluster status is read again after each handover,
 * because other hosts may be rebalancing at the same time.
 */
#include <stdlib.h>

#include "tools/cli/lib/status/handover.h"
#include "tools/common/control_client.h"
#include "tools/cli/output.h"
#include "tools/common/tool.h"

static bool dry_run;
static struct handover_timeout timeout;

static const struct opt opts[] = {
	{"dry-run", NULL, "Show the planned handovers without performing them", OPT_DRY_RUN,
	 &dry_run, NULL},
	{"timeout", "TIME", "Wait at most TIME for each new leader; default 10s after the stop",
	 OPT_SEC, &timeout.ms, &timeout.is_given},
	{0},
};

static const struct out_col cols[] = {
	{"VOLUME", "volume", 0, 0},
	{"TO", "to_node", 0, true},
	{"HOST", "to_host", 0, 0},
	{"MOVED", "moved", OUT_YESNO, 0},
};

/* A volume stays if its only alternative is a node that the daemon accepts as a last resort. */
static bool is_ready_node(const struct status_node *n, const struct status_volume *v)
{
	struct handover_check check = {.node = n->node};

	return n->state == RF_SLOT_JOINED && !handover_check(v->name, &check) &&
	       !check.obstacles;
}

/*
 * Returns the number of volumes that node `n` leads. In a dry run, `planned` holds the planned
 * new leader of each volume, or 0 if the volume does not move.
 */
static unsigned count_led_volumes(const struct control_status *s, const uint32_t *planned,
				  const struct status_node *n)
{
	unsigned count = 0;

	for (unsigned i = 0; i < s->volumes; i++) {
		const struct status_volume *v = &s->volume[i];
		uint32_t owner = planned[i] ? planned[i] : v->has_leader ? v->owner : 0;

		count += v->area == n->area && owner == n->node;
	}
	return count;
}

/*
 * Returns the node that should take over a volume that this host leads, or NULL if the volume
 * should stay on this host.
 */
static const struct status_node *choose_rebalance_target(const struct control_status *s,
							 const uint32_t *planned,
							 const struct status_volume *v)
{
	const struct status_node *self = NULL, *best = NULL;
	unsigned least = 0, size = 0;

	for (unsigned i = 0; i < s->nodes; i++) {
		const struct status_node *n = &s->node[i];
		unsigned count;

		if (n->area != v->area)
			continue;
		if (n->node == s->area[n->area].node) {
			self = n;
			continue;
		}
		if (best && n->priority < best->priority)
			continue;
		count = count_led_volumes(s, planned, n);
		if ((!best || n->priority > best->priority || count < least) &&
		    is_ready_node(n, v)) {
			best = n;
			least = count;
		}
	}
	if (!self || !best || best->priority < self->priority)
		return NULL;
	for (unsigned i = 0; i < s->volumes; i++)
		size += control_is_same_group(v, &s->volume[i]);
	return best->priority > self->priority ||
			       count_led_volumes(s, planned, self) > least + size
		       ? best
		       : NULL;
}

static int request_handover(const struct status_volume *v, uint32_t node)
{
	struct rf_ctl_request request;
	int rc = control_init_request(&request, RF_CTL_HANDOVER, v->name);

	request.node = node;
	handover_set_timeout(&request, timeout);
	return rc ? rc : control_query(&request, NULL, NULL);
}

static void add_move_row(struct json_object *moves, const struct status_volume *v,
			 const struct status_node *to, bool moved)
{
	struct json_object *row = out_row(moves);

	out_text(row, "volume", v->name);
	out_int(row, "to_node", to->node);
	out_text(row, "to_host", to->host[0] ? to->host : NULL);
	out_bool(row, "moved", moved);
}

/*
 * Hands volumes over from this host to nodes that have a higher priority or lead fewer volumes,
 * and adds each move to `moves`. If a handover fails, the daemon's reason is printed and the
 * next volume is tried. Returns 0 or the exit code of the last failure.
 */
static int rebalance_volumes(struct control_status *s, uint32_t *planned,
			     struct json_object *moves)
{
	unsigned volumes = s->volumes;
	int worst = 0, rc;

	for (unsigned i = 0; i < volumes && i < s->volumes; i++) {
		const struct status_volume *v = &s->volume[i];
		const struct status_node *to =
			v->role == RF_ROLE_ACTIVE && !planned[i] && !v->is_pool
				? choose_rebalance_target(s, planned, v)
				: NULL;

		if (!to)
			continue;
		rc = dry_run ? 0 : request_handover(v, to->node);
		for (unsigned k = 0; k < volumes && k < s->volumes; k++)
			if (control_is_same_group(v, &s->volume[k])) {
				add_move_row(moves, &s->volume[k], to, !dry_run && !rc);
				planned[k] = dry_run ? to->node : 0;
			}
		out_note_change(handover_has_begun(rc));
		worst = rc ? rc : worst;
		if (dry_run)
			continue;
		control_status_free(s);
		rc = control_get_status(s);
		if (rc)
			return rc;
	}
	return worst;
}

static int run_rebalance(int argc, char **argv)
{
	struct json_object *doc, *moves;
	struct control_status s;
	uint32_t *planned;
	int rc = control_get_status(&s);

	(void)argc;
	(void)argv;
	if (rc)
		return rc;
	planned = check_alloc(calloc(s.volumes + 1, sizeof(*planned)));
	doc = out_doc();
	moves = out_array(doc, "moves");
	rc = rebalance_volumes(&s, planned, moves);
	if (!tool.json && json_object_array_length(moves))
		out_table(moves, cols, OUT_COLUMN_COUNT(cols));
	else if (!tool.json && !rc)
		note("No volume moves, because no ready node has a higher priority or would "
		     "even out the load. `ringfence status` shows whether the other nodes are "
		     "ready.");
	out_end(doc);
	free(planned);
	control_status_free(&s);
	return rc;
}

const struct command_handler cmd_rebalance = {
	.opts = opts, .run = run_rebalance, .can_change = true};
