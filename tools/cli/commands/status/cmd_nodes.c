/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `ringfence nodes` lists the nodes with the age of their last network and disk heartbeats. */
#include <string.h>

#include "area_table.h"
#include "daemon/lib/status/fault_table.h"
#include "tools/cli/output.h"
#include "tools/cli/lib/status/status_json.h"
#include "tools/common/tool.h"

static bool show_all;

static const struct opt opts[] = {
	{"all", NULL, "Also list unused node IDs", OPT_FLAG, &show_all, NULL},
	{0},
};

static const struct out_col cols[] = {
	{"NODE", "node", 0, true},
	{"HOST", "host", 0, 0},
	{"STATE", "state", 0, 0},
	{"HEARD", "net_age_ms", OUT_MS, true},
	{"SEEN", "disk_age_ms", OUT_MS, true},
	{"RTT", "rtt_us", OUT_US, true},
	{"PRIORITY", "priority", 0, true},
	{"GATES-OPEN", "gates_open", 0, true},
	{"HEARS", "hears", 0, true},
	{"HEALTH", "health", 0, 0},
};

static bool should_list_node(const struct status_node *n)
{
	return show_all || n->net_age_ms >= 0 || n->disk_age_ms >= 0 ||
	       (n->state && n->state != RF_SLOT_FREE);
}

/*
 * Return true if heartbeats carry this problem as a health flag. The table then shows only the
 * flag, because handovers depend on it, and a status report can arrive earlier or later.
 */
static bool is_heartbeat_flag(const char *problem)
{
	for (uint32_t flag = RF_HEALTH_PAUSED; flag <= RF_HEALTH_MAINTENANCE; flag <<= 1)
		if (!strcmp(rf_health_flag_name(flag) ?: "", problem))
			return true;
	return false;
}

/* Show a node's problem in the table, because its slot and its health flags can be outdated. */
static void merge_problem_into_row(struct json_object *o, const char *problem, bool has_flags)
{
	const char *health = json_row_text(o, "health");
	const char *pool_state =
		json_object_get_string(json_object_object_get(o, "pool_state"));

	if (json_row_flag(o, "silent"))
		out_text(o, "state", "joined,silent");
	if (pool_state && !strcmp(pool_state, "evicted"))
		out_text(o, "state", pool_state);
	if (!strcmp(problem, "joining"))
		out_text(o, "state", problem);
	if (!is_heartbeat_flag(problem) && !strstr(health, problem))
		out_format(o, "health", "%s%s%s", problem, has_flags ? "," : "",
			   has_flags ? health : "");
}

static void add_node_row(struct json_object *list, const struct control_status *s,
			 const struct status_node *n)
{
	struct json_object *o = out_row(list);
	const char *problem;

	json_node(o, s, n);
	problem = json_row_text(o, "problem");
	if (!should_list_node(n) && strcmp(problem, "joining"))
		json_object_array_del_idx(list, json_object_array_length(list) - 1, 1);
	else if (!tool.json)
		merge_problem_into_row(o, problem, n->health);
}

static int run_nodes(int argc, char **argv)
{
	struct json_object *doc, *a;
	struct control_status s;
	unsigned i;
	int rc = control_get_status(&s);

	(void)argc;
	(void)argv;
	if (rc)
		return rc;
	doc = out_doc();
	a = out_array(doc, "nodes");
	for (i = 0; i < s.nodes; i++)
		add_node_row(a, &s, &s.node[i]);
	if (tool.json) {
		out_print(doc);
	} else {
		area_table_print(&s, a, cols, OUT_COLUMN_COUNT(cols));
		print_key_notes(&s);
		json_object_put(doc);
	}
	control_status_free(&s);
	return 0;
}

const struct command_handler cmd_nodes = {.opts = opts, .run = run_nodes};
