/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements `ringfence rebalance`, which spreads the volumes of all areas over the hosts. It
 * plans once (balance.h), and then moves one volume at a time. Each host computes the same
 * plan, so the command may run on several hosts at once.
 */
#include <argz.h>
#include <stdio.h>
#include <stdlib.h>

#include "balance.h"
#include "daemon/service/definition.h"
#include "move_step.h"
#include "tools/cli/lib/hosts/hosts.h"
#include "tools/cli/lib/service/all_hosts.h"
#include "tools/cli/lib/status/handover.h"
#include "tools/cli/output.h"

static bool dry_run;
static uint32_t timeout_ms;
static const char *config_path = RF_CONFIG_PATH;

static const struct opt opts[] = {
	{"dry-run", NULL, "Show the planned moves without performing them", OPT_DRY_RUN,
	 &dry_run, NULL},
	{"timeout", "TIME", "Wait at most TIME for each step of a move, as `move` does",
	 OPT_SEC, &timeout_ms, NULL},
	{"config", "FILE", "Read the list of hosts from FILE", OPT_CONFIG, &config_path, NULL},
	{0},
};

static const struct out_col cols[] = {
	{"VOLUME", "volume", 0, 0},
	{"TO", "to_node", 0, true},
	{"HOST", "to_host", 0, 0},
	{"MOVED", "moved", OUT_YESNO, 0},
};

/* Returns the index of the first volume of a group, which represents that group. */
static unsigned find_item(const struct control_status *s, const struct status_volume *v)
{
	unsigned i = 0;

	while (!control_is_same_group(v, &s->volume[i]))
		i++;
	return i;
}

/* A volume stays if its only alternative is a node that the daemon accepts as a last resort. */
static void describe_item(struct balance_item *item, const struct control_status *s,
			  const struct status_volume *v)
{
	for (uint32_t n = 0; n <= RF_NODES_MAX; n++)
		item->priority[n] = -1;
	for (const struct status_node *n = s->node; n < s->node + s->nodes; n++) {
		struct handover_check check = {.node = n->node};

		if (n->area == v->area && n->state == RF_SLOT_JOINED &&
		    (n->node == v->owner ||
		     (!handover_check(v->name, &check) && !check.obstacles)))
			item->priority[n->node] = n->priority;
	}
}

static char *join_names(const char *first, size_t stride, unsigned count)
{
	char *list = NULL;
	size_t bytes = 0;

	for (unsigned i = 0; i < count; i++)
		if (argz_add(&list, &bytes, first + i * stride))
			check_alloc(NULL);
	argz_stringify(list, bytes, ' ');
	return list ?: check_alloc(strdup(""));
}

/* Returns the number of entries that it has stored in `placed`. */
static unsigned describe_services(struct rf_placed_service *placed,
				  const struct control_status *s,
				  const struct rf_service_list *list)
{
	unsigned count = 0;

	for (const struct rf_service_entry *e = list->entry; e < list->entry + list->count;
	     e++) {
		const struct rf_service *d = &e->service;
		const struct status_volume *v = control_find_volume(s, d->volume);

		if (v && !v->is_pool)
			placed[count++] = (struct rf_placed_service){
				d->name,
				join_names(d->prefer[0], sizeof(*d->prefer), d->prefers),
				join_names(d->apart[0], sizeof(*d->apart), d->aparts),
				find_item(s, v)};
	}
	return count;
}

static void name_hosts(struct rf_placement *p, const struct control_status *s)
{
	static struct rf_config config;

	service_load_hosts(&config, config_path);
	for (const struct status_node *n = s->node; n < s->node + s->nodes; n++)
		if (*n->host)
			p->host[n->node] = n->host;
	for (uint32_t i = 0; i < config.hosts; i++)
		if (*config.host[i])
			p->host[i + 1] = config.host[i];
}

/* Stores the planned leader at the index of each group's first volume. */
static void plan_leaders(struct balance *b, const struct control_status *s,
			 const struct rf_service_list *list)
{
	struct balance_item *item = check_alloc(calloc(s->volumes + 1, sizeof(*item)));
	struct rf_placed_service *placed =
		check_alloc(calloc(list->count + 1, sizeof(*placed)));

	for (const struct status_volume *v = s->volume; v < s->volume + s->volumes; v++) {
		const unsigned i = find_item(s, v);

		if (v->is_pool || !s->volume[i].has_leader || item[i].volumes++)
			continue;
		b->leader[i] = s->volume[i].owner;
		describe_item(&item[i], s, &s->volume[i]);
	}
	b->item = item;
	b->items = s->volumes;
	b->placement.service = placed;
	b->placement.services = describe_services(placed, s, list);
	name_hosts(&b->placement, s);
	balance_plan(b);
	for (unsigned i = 0; i < b->placement.services; i++) {
		free((char *)placed[i].prefer);
		free((char *)placed[i].apart);
	}
	free(placed);
	free(item);
}

/* If a move fails, the next one is tried. Returns 0 or the exit code of the last failure. */
static int execute_plan(const struct balance *b, const struct control_status *s,
			struct json_object *moves)
{
	int worst = 0;

	for (unsigned i = 0; i < s->volumes; i++) {
		const struct status_volume *v = &s->volume[i];
		const uint32_t to = b->leader[i];
		int rc;

		if (!to || to == v->owner)
			continue;
		rc = dry_run ? 0 : move_step_run(v->name, to, timeout_ms, "rebalance");
		worst = rc ?: worst;
		for (const struct status_volume *w = v; w < s->volume + s->volumes; w++) {
			struct json_object *row;

			if (!control_is_same_group(v, w))
				continue;
			row = out_row(moves);
			out_text(row, "volume", w->name);
			out_int(row, "to_node", to);
			out_text(row, "to_host", b->placement.host[to]);
			out_bool(row, "moved", !dry_run && !rc);
		}
	}
	return worst;
}

static int rebalance_volumes(const struct control_status *s, const struct rf_service_list *list)
{
	struct balance b = {.leader = check_alloc(calloc(s->volumes + 1, sizeof(*b.leader)))};
	struct json_object *doc = out_doc(), *moves = out_array(doc, "moves");
	int rc;

	plan_leaders(&b, s, list);
	rc = execute_plan(&b, s, moves);
	if (!tool.json && json_object_array_length(moves))
		out_table(moves, cols, OUT_COLUMN_COUNT(cols));
	else if (!tool.json)
		note("No volume moves, because no ready node is preferred or would even out "
		     "the "
		     "load. `ringfence status` shows whether the other hosts are ready.");
	out_end(doc);
	free(b.leader);
	return rc;
}

static int run_rebalance(int argc, char **argv)
{
	char error[RF_SERVICE_ERROR_BYTES];
	struct rf_service_list list = {0};
	struct control_status s = {0};
	int rc = control_get_status(&s);

	(void)argc;
	(void)argv;
	if (!rc && rf_service_load_all(&list, 0, error))
		rc = fail(RF_EXIT_CONFIG, "%s", error);
	rc = rc ?: rebalance_volumes(&s, &list);
	rf_service_list_free(&list);
	control_status_free(&s);
	return rc;
}

const struct command_handler cmd_rebalance = {
	.opts = opts, .run = run_rebalance, .can_change = true};
