/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements `ringfence remove`. Each step completes on all hosts before the next one starts.
 * This host's configuration is deleted last, so the command can be repeated after any failure.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lifecycle.h"
#include "tools/cli/output.h"

static struct removal removal = {.config_path = RF_CONFIG_PATH};
/* The hosts that the command works on. This host is the last one. */
static struct host_list hosts;
static bool yes, dry_run, local_only;
static const char *step_name;

static const struct opt opts[] = {
	{"yes", NULL, "Do not ask for confirmation", OPT_FLAG, &yes, NULL},
	{"dry-run", NULL, "Run the checks and show the plan without changing anything",
	 OPT_DRY_RUN, &dry_run, NULL},
	{"local", NULL, "Remove only this host, and leave the shared storage unchanged",
	 OPT_FLAG, &local_only, NULL},
	{"down", "HOST", "Skip a host that is powered off or already removed; may be repeated",
	 OPT_LIST, &removal.down, NULL},
	{HOSTS_OPT_SSH},
	{"config", "FILE", "Read the node configuration from FILE; default " RF_CONFIG_PATH,
	 OPT_CONFIG, &removal.config_path, NULL},
	{"step", "NAME", "Run one step on this host; the command uses this option through ssh",
	 OPT_TEXT, &step_name, NULL},
	{0},
};

enum { STEP_CHECK, STEP_PAUSE, STEP_SERVICES, STEP_STOP, STEP_DELETE, STEP_COUNT };

static const struct removal_step {
	const char *name, *action;
	const char *progress; /* The message before the step, or NULL. */
	int (*run)(const struct removal *r);
} steps[STEP_COUNT] = {
	[STEP_CHECK] = {"check", "check the host", NULL, remove_check_host},
	[STEP_PAUSE] = {"pause", "pause the node", NULL, remove_pause_node},
	[STEP_SERVICES] = {"services", "stop the services", "Stopping the services.",
			   remove_stop_services},
	[STEP_STOP] = {"stop", "stop the node",
		       "Stopping the daemon, and removing the units and gates.",
		       remove_stop_host},
	[STEP_DELETE] = {"delete", "delete the files",
			 "Deleting the key and the configuration.", remove_delete_files},
};

static int run_named_step(void)
{
	for (const struct removal_step *s = steps; yes && !dry_run && s < steps + STEP_COUNT;
	     s++)
		if (!strcmp(s->name, step_name))
			return s->run(&removal);
	return fail(RF_EXIT_USAGE, "Invalid use of --step. See ringfence-remove(8).");
}

static int run_step_on_hosts(const struct removal_step *s)
{
	int rc = 0;

	for (const struct host *h = hosts.host; !rc && h < hosts.host + hosts.count; h++) {
		if (s->progress)
			note("%s: %s", h->name, s->progress);
		rc = h->is_local
			     ? s->run(&removal)
			     : host_run_step(h, s->action,
					     HOST_ARGV("ringfence", "remove", "--yes", "--step",
						       s->name, "--config", removal.config_path,
						       "--", removal.config.cluster));
		if (rc == RF_EXIT_UNREACHABLE && !h->is_local)
			note("If %s is powered off, add `--down %s`.", h->name, h->name);
	}
	return rc;
}

static void select_removal_hosts(void)
{
	struct host_list all;

	hosts_list(&removal.config, &all);
	for (const struct host *h = all.host; h < all.host + all.count; h++)
		if (!h->is_local && !local_only && !remove_is_down(&removal, h->node, NULL))
			hosts.host[hosts.count++] = *h;
	for (const struct host *h = all.host; h < all.host + all.count; h++)
		if (h->is_local)
			hosts.host[hosts.count++] = *h;
}

static void print_storage_plan(const struct rf_config *c)
{
	for (const struct rf_config_volume *v = c->volume; v < c->volume + c->volumes; v++)
		for (uint32_t i = 0; i < v->devices; i++)
			if (rf_config_find_fence(v, RF_CAP_RESERVES_DEVICE))
				printf("  Release the reservation of %s.\n",
				       rf_config_device(c, v, i));
	for (const struct rf_config_area *a = c->area; a < c->area + c->areas; a++)
		for (uint32_t i = 0; i < a->disks; i++)
			printf("  Erase the quorum area on %s.\n", a->disk[i]);
}

static void print_removal_plan(const struct rf_config *c)
{
	printf("Plan for removing cluster %s from", c->cluster);
	for (uint32_t i = 0; i < hosts.count; i++)
		printf("%s %s", i ? "," : "", hosts.host[i].name);
	printf(":\n  Stop the services and ringfenced, and remove their units and gates.\n");
	if (!local_only)
		print_storage_plan(c);
	printf("  Delete %s.\n", c->key_file);
	for (uint32_t i = 0; i < c->files; i++)
		printf("  Delete %s.\n", c->file[i]);
	puts(local_only
		     ? "The data is kept. If this host is the leader, another host takes over."
		     : "The data is kept. Afterwards, nothing prevents two hosts from writing "
		       "to it.");
	fflush(stdout);
}

static int execute_removal(void)
{
	int rc;

	operation_detach();
	out_note_change(true);
	/*
	 * All nodes are paused first, so that none takes over. The services stop before any
	 * daemon, because a leader that has lost its voters could no longer let them write
	 * their data.
	 */
	rc = run_step_on_hosts(&steps[STEP_PAUSE]) ?: run_step_on_hosts(&steps[STEP_SERVICES]) ?: run_step_on_hosts(&steps[STEP_STOP]);
	if (!rc && !local_only)
		rc = remove_clear_storage(&removal, &hosts);
	rc = rc ?: run_step_on_hosts(&steps[STEP_DELETE]);
	if (rc)
		fail(rc, "The removal is incomplete, and the nodes may be paused or stopped. "
			 "Correct the error and run the same command again.");
	return rc;
}

static void print_removal_result(const char *cluster)
{
	struct json_object *doc = out_doc(), *names;

	out_text(doc, "cluster", cluster);
	out_note_change(hosts.count);
	names = out_array(doc, "hosts");
	for (uint32_t i = 0; i < hosts.count; i++)
		json_object_array_add(names, json_object_new_string(hosts.host[i].name));
	out_end(doc);
	if (tool.json || tool.quiet)
		return;
	if (!hosts.count)
		printf("There is nothing to remove on this host, because %s does not exist.\n",
		       removal.config_path);
	else if (!dry_run)
		printf("Cluster %s was removed%s. The data was kept.\n", cluster,
		       local_only ? " from this host" : "");
}

/*
 * A former member must not touch the cluster. An erased area belongs to an interrupted removal.
 */
static int limit_to_this_host_unless_member(void)
{
	const struct rf_config *c = &removal.config;
	const char *denial = NULL;
	struct disk_set area;
	int rc = remove_open_remaining_disks(c->area, &area);

	if (rc)
		return fail(rc, "Nothing was changed. To remove only this host, add --local.");
	if (area.count && !area.disk[0].area_moved &&
	    !strcmp(area.area.super.cluster_name, c->cluster))
		denial = membership_find_denial(c, &area);
	if (area.count)
		disk_set_close(&area);
	if (denial)
		fail(0,
		     "Only this host is cleaned up. It is not a member of cluster '%s', "
		     "because %s.",
		     c->cluster, denial);
	local_only = denial;
	if (c->is_node_derived)
		context_set_remote(CONTEXT_CALLER, c->host[c->node - 1]);
	return 0;
}

static int remove_configured_cluster(const char *cluster)
{
	int rc = hosts_load_config(&removal.config, removal.config_path);

	if (rc)
		return rc;
	if (strcmp(cluster, removal.config.cluster))
		return fail(RF_EXIT_BAD_VALUE,
			    "%s belongs to cluster '%s', not '%s'. Nothing was changed.",
			    hosts_local()->name, removal.config.cluster, cluster);
	if (step_name)
		return run_named_step();
	rc = local_only ? 0 : limit_to_this_host_unless_member();
	if (rc)
		return rc;
	select_removal_hosts();
	rc = run_step_on_hosts(&steps[STEP_CHECK]);
	if (!rc && !local_only)
		rc = remove_check_storage(&removal, &hosts);
	if (!rc && !tool.json && (!tool.quiet || !yes))
		print_removal_plan(&removal.config);
	if (rc || dry_run)
		return rc;
	return prompt_for_confirmation(yes, "Remove the cluster?") ?: execute_removal();
}

static int run_remove(int argc, char **argv)
{
	int rc = step_name ? 0 : operation_lock();

	(void)argc;
	if (!rc && access(removal.config_path, F_OK) && errno == ENOENT)
		rc = remove_check_no_daemon(&removal);
	else if (!rc)
		rc = remove_configured_cluster(argv[0]);
	if (!rc && !step_name)
		print_removal_result(argv[0]);
	return rc;
}

const struct command_handler cmd_remove = {
	.opts = opts, .run = run_remove, .is_operation = true};
