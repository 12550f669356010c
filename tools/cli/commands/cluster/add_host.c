/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Gives a node ID to a new host. See add_host.h. */
#include <stdio.h>

#include "add_host.h"
#include "tools/cli/lib/cluster/host_entry.h"
#include "tools/cli/output.h"
#include "tools/cli/lib/service/all_hosts.h"

/* `ringfence retire` also prepares an unused ID, and enlarges the quorum area if necessary. */
static int claim_node_id(uint32_t node, const char *operand)
{
	char id[12];
	const struct host_command command = {
		.argv = HOST_ARGV("ringfence", "retire", "--json", id, "--replace-with",
				  operand, install.dry_run ? "--dry-run" : "--yes"),
		.timeout_ms = HOST_STEP_MS};

	snprintf(id, sizeof(id), "%u", node);
	return service_relay_step(hosts_local(), "prepare the node ID", &command, NULL);
}

int add_host_to_members(const char *operand)
{
	static struct rf_config config;
	struct disk_set area;
	struct member added;
	bool is_configured, has_slot;
	uint32_t node;
	int rc = install_load_config(&config, &is_configured);

	if (rc)
		return rc;
	if (!is_configured || !config.hosts)
		return fail(RF_EXIT_CONFIG, "--add must run on a member of a cluster that "
					    "lists its members in [cluster] hosts.");
	rc = members_resolve_other(&added, "--add", operand, hosts_local()->name, config.net.peers)
		?: membership_begin_operation(&config) ?: cluster_open_area(&area, &config, 0);
	if (rc)
		return rc;
	/* A host that is listed already keeps its ID, so that the command can be repeated. */
	node = rf_config_find_host(&config, added.name);
	has_slot = node && node <= area.area.super.id.nodes;
	node = node ?: cluster_find_spare_node(&config, &area);
	disk_set_close(&area);
	out_text(install.doc, "cluster", config.cluster);
	out_text(install.doc, "host", added.name);
	out_int(install.doc, "node", node);
	rc = host_entry_check_hosts(&config, node);
	if (rc)
		return rc;
	context_set(CONTEXT_COVERED, "1");
	context_set(CONTEXT_SSH, hosts_ssh_option ?: context_get(CONTEXT_SSH));
	if (!install.dry_run)
		operation_detach();
	if (has_slot && *added.address && !members_is_peer(&config.net, added.address)) {
		note("Warning: %s is already a member. Its heartbeat address changes to %s.",
		     added.name, added.address);
		out_note_change(install.dry_run);
	}
	if (!has_slot)
		rc = claim_node_id(node, operand);
	else if (!install.dry_run)
		rc = host_entry_update_hosts(&config, node, &added, false);
	if (out_has_changed() || (!rc && !has_slot))
		install_record_change("members");
	if (!rc)
		install_print("%s %s node %u of cluster '%s'.", added.name,
			      install.dry_run ? "would be" : "is", node, config.cluster);
	return rc;
}

bool add_host_find_self(const struct rf_net_config *net, struct member *self)
{
	*self = (struct member){0};
	snprintf(self->name, sizeof(self->name), "%.*s", (int)sizeof(self->name) - 1,
		 hosts_local()->name);
	/* Without a route to a numeric peer, the member resolves the name of this host. */
	for (uint32_t i = 0; i < net->peers && !*self->address; i++)
		members_find_own_address(self, &net->peer[i]);
	return !*self->address || members_is_peer(net, self->address);
}

int add_host_request(const struct join_data *data, char **errors)
{
	const struct host member = {.name = data->source};
	char option[sizeof(struct member) + 16];
	const struct host_command command = {
		.argv = HOST_ARGV("ringfence", "join", "--json", option,
				  install.dry_run ? "--dry-run" : NULL),
		.timeout_ms = HOST_STEP_MS,
		.captures_errors = true};
	struct host_output output;
	struct member self;
	int status;

	add_host_find_self(&data->config.net, &self);
	snprintf(option, sizeof(option), "--add=%s%s%s", self.name, *self.address ? "=" : "",
		 self.address);
	install_print("%s this host to the configuration of all members.",
		      install.dry_run ? "Would add" : "Adding");
	status = host_run(&member, &command, &output);
	*errors = output.errors;
	output.errors = NULL;
	host_output_free(&output);
	return status;
}
