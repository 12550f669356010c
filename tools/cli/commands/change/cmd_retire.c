/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements `ringfence retire`, which frees a node ID in every quorum area and in the
 * configuration of every host.
 */
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "change.h"
#include "tools/cli/lib/cluster/host_entry.h"
#include "tools/cli/lib/cluster/install.h"
#include "tools/cli/lib/disk/default_disks.h"
#include "tools/cli/lib/fence/mailbox.h"
#include "tools/cli/lib/fence/stop_request.h"
#include "tools/cli/node_arg.h"
#include "tools/cli/output.h"

static struct retirement retirement;
static struct change_request request = {.retire = &retirement, .yes = true};
static const char *replace_with;
static struct member replacement;
static bool is_powered_off, dry_run, yes, is_local;
static char node_id[12];

static const struct opt opts[] = {
	{"replace-with", "HOST",
	 "Give the node ID and a vote to a new host; write HOST=ADDRESS to set its heartbeat "
	 "address",
	 OPT_TEXT, &replace_with, NULL},
	{"force", NULL, "Confirm that a node that has not left cleanly is powered off",
	 OPT_FLAG, &is_powered_off, NULL},
	{"quorum", "RULE", "Also set the rule for electing a leader: majority or survivors",
	 OPT_TEXT, &request.quorum, NULL},
	{"offline", NULL, "Retire the node while all daemons are stopped", OPT_FLAG,
	 &request.offline, NULL},
	{"local", NULL, "Only update the configuration of this host", OPT_FLAG, &is_local,
	 NULL},
	{HOSTS_OPT_SSH},
	{OPT_DISK_CONFIG},
	{"dry-run", NULL, "Show the plan without changing anything", OPT_DRY_RUN, &dry_run,
	 NULL},
	{"yes", NULL, "Do not ask for confirmation", OPT_FLAG, &yes, NULL},
	{0},
};

static bool is_listed_in_hosts(void)
{
	const struct rf_config *c = retirement.config;

	return c && (is_local || retirement.node <= c->hosts || (c->hosts && replace_with));
}

/* Checks --replace-with by the rules of `ringfence init --hosts`, and finds the address. */
static int resolve_replacement(const struct rf_config *config)
{
	int rc;

	if (!replace_with || !is_listed_in_hosts())
		return 0;
	rc = members_resolve_other(&replacement, "--replace-with", replace_with,
				   hosts_local()->name, config->net.peers);
	for (uint32_t n = 1; n <= config->hosts; n++)
		if (n != retirement.node && *replacement.name &&
		    rf_host_similarity(config->host[n - 1], replacement.name))
			return fail(RF_EXIT_BAD_VALUE,
				    "Invalid --replace-with: %s is already node %u.",
				    replacement.name, n);
	return rc;
}

/* A pool keeps the slot of a host that has left, so the mailbox records the retirement. */
static int mark_pool_retirement(int disks, char **paths)
{
	struct stop_request s = {.node = retirement.node, .is_confirmed_off = true};
	int rc;

	if (!retirement.is_in_pool)
		return 0;
	rc = mailbox_open(&s.set, (unsigned)disks, (const char *const *)paths);
	if (rc)
		return rc;
	if (mailbox_read_slot(&s.set, s.node, &s.slot) && s.slot.state == RF_SLOT_FREE &&
	    s.slot.incarnation)
		rc = stop_request_write(&s, RF_ORDER_STOP, s.slot.incarnation);
	disk_set_close(&s.set);
	return rc;
}

static int retire_in_area(int disks, char **paths)
{
	const char *argv[9 + RF_DISKS_MAX] = {"ringfence", "confirm-fenced", "--json",
					      "--force",   "--timeout",      "9min",
					      "--",        node_id};

	memcpy(argv + 8, paths, (size_t)disks * sizeof(*paths));
	if (is_powered_off && !request.dry_run &&
	    host_run_step(hosts_local(), "record that the node is powered off", argv))
		return RF_EXIT_UNSAFE;
	return change_run(&request, disks, paths)
		       ?: request.dry_run ? 0
					  : mark_pool_retirement(disks, paths);
}

/*
 * Plans or makes the change on the given disks, or in all configured areas if there are none.
 */
static int retire_in_areas(int disks, char **paths, bool is_plan)
{
	const struct rf_config *config = retirement.config;
	int rc = 0;

	request.dry_run = is_plan;
	request.hides_plan = !is_plan || tool.json;
	retirement.assumes_off = is_plan && is_powered_off;
	if (disks)
		return retire_in_area(disks, paths);
	for (const struct rf_config_area *a = config->area;
	     a < config->area + config->areas && !rc; a++) {
		char *configured[RF_DISKS_MAX] = {0};

		for (uint32_t i = 0; i < a->disks; i++)
			configured[i] = (char *)a->disk[i];
		rc = retire_in_area((int)a->disks, configured);
	}
	return rc;
}

static int resolve_listed_node(const struct rf_config *config)
{
	struct rf_host_match match = {.wanted = retirement.name};

	if (!config->hosts)
		return fail(RF_EXIT_CONFIG, "%s: --local requires the key [cluster] hosts.",
			    config->file[0]);
	for (uint32_t n = 1; n <= config->hosts; n++)
		rf_host_match_add(&match, n, config->host[n - 1]);
	return retirement.node ? 0 : node_arg_resolve(&match, config->hosts, &retirement.node);
}

/*
 * Resolves a new ID for a replacement, and the name of a node that this command has retired
 * before.
 */
static void resolve_unlisted_node(const struct rf_config *config)
{
	char *last = hosts_read_file(OPERATION_RETIRE_FILE), name[RF_HOST_BYTES];
	uint32_t node;
	uint64_t id;

	if (replace_with && parse_u64(retirement.name, 10, &id) && id <= RF_NODES_MAX &&
	    (is_local || id <= config->hosts + 1))
		retirement.node = (uint32_t)id;
	else if (last && sscanf(last, "%u %63s", &node, name) == 2 &&
		 node - 1 < config->hosts && rf_host_similarity(name, retirement.name) &&
		 !rf_config_find_host(config, name) &&
		 (!*config->host[node - 1] ||
		  (replace_with &&
		   !strncmp(replace_with, config->host[node - 1], strcspn(replace_with, "=")))))
		retirement.node = node;
	free(last);
}

static int note_retired_name(const struct rf_config *config)
{
	char text[RF_HOST_BYTES + 16];

	if (!is_listed_in_hosts() || !*config->host[retirement.node - 1] ||
	    strcmp(config->file[0], RF_CONFIG_PATH))
		return 0;
	snprintf(text, sizeof(text), "%u %s\n", retirement.node,
		 config->host[retirement.node - 1]);
	return install_file(OPERATION_RETIRE_FILE, text, 0644, NULL);
}

static int confirm_retirement(void)
{
	if (is_listed_in_hosts())
		install_print("Entry %s of [cluster] hosts becomes '%s' on %s.", node_id,
			      replace_with ? replacement.name : "-",
			      is_local ? "this host" : "all hosts");
	if (is_powered_off)
		install_print("Node %s must be powered off. If it is only disconnected, it can "
			      "corrupt the data.",
			      node_id);
	return dry_run ? 0 : prompt_for_confirmation(yes, "Retire the node?");
}

static void print_retirement(void)
{
	struct json_object *doc = out_doc();

	out_int(doc, "node", retirement.node);
	out_text(doc, "replacement", *replacement.name ? replacement.name : replace_with);
	out_end(doc);
	if (dry_run || is_local)
		return;
	if (!retirement.is_unused)
		install_print("Node %s is retired. If that host still exists, run `ringfence "
			      "remove %s --local` on it.",
			      node_id,
			      retirement.config ? retirement.config->cluster : "CLUSTER");
	if (!replace_with && is_listed_in_hosts())
		install_print("The next host that joins gets this ID.");
	else if (!replace_with)
		install_print("To reuse the ID, run `ringfence retire %s --replace-with HOST`.",
			      node_id);
	else if (is_listed_in_hosts())
		install_print("Next, run `ringfence join %s` on %s.", hosts_local()->name,
			      replacement.name);
	else
		install_print("Next, copy the configuration and the key to the new host, set "
			      "node-id = %s there, update any `peers`, and start ringfenced.",
			      node_id);
}

static int run_retire(int argc, char **argv)
{
	bool needs_config =
		argc == 1 || is_local || disk_config_path || !access(RF_CONFIG_PATH, F_OK);
	int rc = is_local ? 0 : operation_lock();

	if (!rc && needs_config)
		rc = disk_require_config();
	if (!rc && needs_config && !is_local)
		rc = membership_begin_operation(disk_config());
	if (rc)
		return rc;
	retirement = (struct retirement){
		.name = argv[0], .config = disk_config(), .is_replaced = replace_with};
	for (int i = 1; i < argc; i++)
		operation_make_absolute((const char **)&argv[i]);
	if (retirement.config && retirement.config->hosts)
		resolve_unlisted_node(retirement.config);
	/* An interrupted change must be complete before the next one can be planned. */
	request.finishes_interrupted = !dry_run;
	rc = is_local ? resolve_listed_node(retirement.config)
		      : retire_in_areas(argc - 1, argv + 1, true);
	snprintf(node_id, sizeof(node_id), "%u", retirement.node);
	rc = rc ?: resolve_replacement(retirement.config);
	if (!rc && !is_local && is_listed_in_hosts())
		rc = host_entry_check_hosts(retirement.config, retirement.node);
	rc = rc ?: confirm_retirement();
	if (!rc && dry_run && is_listed_in_hosts())
		out_note_change(
			strcmp(retirement.config->host[retirement.node - 1], replacement.name));
	if (!rc && !dry_run && !is_local) {
		operation_detach();
		rc = note_retired_name(retirement.config)
			     ?: retire_in_areas(argc - 1, argv + 1, false);
	}
	if (!rc && !dry_run && is_listed_in_hosts())
		rc = host_entry_update_hosts(retirement.config, retirement.node, &replacement,
					     is_local);
	if (!rc)
		print_retirement();
	return rc;
}

const struct command_handler cmd_retire = {
	.opts = opts, .run = run_retire, .is_operation = true};
