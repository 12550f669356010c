/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Adds a volume or pool to the hosts of a running cluster. See add_section.h. */
#include "add_section.h"

#include <stdio.h>
#include <string.h>

#include "daemon/lib/area/multipath.h"
#include "daemon/lib/config/address.h"
#include "tools/cli/lib/cluster/join_data.h"
#include "tools/cli/lib/disk/default_disks.h"
#include "tools/cli/output.h"
#include "tools/cli/lib/service/all_hosts.h"

/* Stores the heartbeat address of any other host, from which the plan derives the interface. */
static void find_peer_address(const struct rf_net_config *net, char address[INET6_ADDRSTRLEN])
{
	for (uint32_t i = 0; i < net->peers; i++) {
		struct member self = {0};

		rf_address_format(&net->peer[i], address);
		if (members_find_own_address(&self, &net->peer[i]) &&
		    strcmp(self.address, address))
			return;
	}
	strcpy(address, RF_WIRE_GROUP4_DEFAULT);
}

int add_section_begin(struct init_plan *p)
{
	static struct rf_config existing;
	struct member_list *m = &p->members;
	struct host_list hosts;

	existing = p->config;
	p->existing = &existing;
	hosts_list(&existing, &hosts);
	*m = (struct member_list){.count = 1};
	for (const struct host *h = hosts.host; h < hosts.host + hosts.count; h++)
		snprintf(m->member[h->is_local ? 0 : m->count++].name, RF_HOST_BYTES, "%s",
			 h->name);
	if (m->count < 2)
		return fail(
			RF_EXIT_CONFIG,
			"%s lists no other host in [cluster] hosts. Add a second host first.",
			RF_CONFIG_PATH);
	if (p->nodes && p->nodes < existing.hosts)
		return fail(RF_EXIT_BAD_VALUE,
			    "Invalid --nodes %u: The cluster already uses %u node IDs.",
			    p->nodes, existing.hosts);
	find_peer_address(&existing.net, m->member[1].address);
	return membership_begin_operation(&existing);
}

static int check_lun_on_hosts(const struct init_plan *p, const struct lun *lun)
{
	const struct rf_config_volume *user = disk_find_user(p->existing, lun->disk.path);
	const struct host_command test = {.argv = HOST_ARGV("test", "-b", lun->shared_path),
					  .timeout_ms = HOST_STEP_MS};

	if (user)
		return fail(RF_EXIT_UNSAFE,
			    "%s already belongs to %s %s. Nothing was changed. Specify an "
			    "unused LUN.",
			    lun->disk.path, rf_config_section(user), user->name);
	for (uint32_t i = 1; i < p->members.count; i++) {
		const struct host host = {.name = p->members.member[i].name};
		int status = host_run(&host, &test, NULL);

		if (status == 1)
			return fail(RF_EXIT_IO,
				    "%s: The LUN %s is missing. Nothing was changed. Map the "
				    "LUN to that host on the array, and rescan.",
				    host.name, lun->shared_path);
		if (status)
			return host_report_failure(&host, status, "look for the LUNs");
	}
	return 0;
}

int add_section_check_hosts(const struct init_plan *p)
{
	int rc = check_lun_on_hosts(p, &p->data);

	for (unsigned i = 0; !rc && p->quorum != &p->data && i < p->quorum_disks; i++)
		rc = check_lun_on_hosts(p, &p->quorum[i]);
	return rc;
}

int add_section_to_hosts(const struct init_plan *p)
{
	struct json_object *doc = out_doc();
	struct host_command join = {.argv = HOST_ARGV("ringfence", "join", "--json", "--quiet",
						      "--file", "-",
						      install.no_start ? "--no-start" : NULL),
				    .timeout_ms = HOST_STEP_MS,
				    .captures_errors = true};
	int rc = join_data_export(doc);

	join.input = json_object_to_json_string(doc);
	join.input_bytes = strlen(join.input);
	for (uint32_t i = 1; !rc && i < p->members.count; i++) {
		const struct host host = {.name = p->members.member[i].name};

		rc = service_relay_step(&host, "check or add the section", &join, NULL);
		if (rc)
			fail(rc,
			     "It is unknown whether %s uses %s. Correct the error, and run "
			     "this command again. It needs no --hosts.",
			     host.name, p->volume);
		else if (out_has_changed())
			install_print("%s has added %s.", host.name, p->volume);
	}
	json_object_put(doc);
	return rc;
}
