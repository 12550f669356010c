/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Adds a volume or pool to the hosts of a running cluster. See add_section.h. */
#include "add_section.h"

#include <stdio.h>
#include <string.h>

#include "daemon/lib/area/multipath.h"
#include "daemon/lib/area/volume_table.h"
#include "daemon/lib/config/address.h"
#include "daemon/lib/format/obstacle.h"
#include "daemon/lib/sys/clock.h"
#include "tools/cli/lib/cluster/join_data.h"
#include "tools/cli/lib/disk/default_disks.h"
#include "tools/cli/lib/format/site.h"
#include "tools/cli/output.h"
#include "tools/cli/lib/service/all_hosts.h"
#include "tools/cli/lib/status/handover.h"

#define REPORT_WAIT_MS 3000
#define POLL_MS 20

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

bool add_section_is_area(const struct init_plan *p, const struct rf_config_area *area)
{
	uint32_t found = 0;

	for (unsigned i = 0; i < p->quorum_disks; i++)
		for (uint32_t d = 0; d < area->disks; d++)
			if (rf_block_device_number(area->disk[d]) ==
			    rf_block_device_number(p->quorum[i].disk.path))
				found |= 1u << d;
	return p->quorum_disks == area->disks && found == (1u << area->disks) - 1;
}

static bool is_data_device_of(const struct rf_config *c, const struct rf_config_volume *v,
			      const char *path)
{
	for (uint32_t i = 0; i < v->devices; i++)
		if (rf_block_device_number(rf_config_device(c, v, i)) ==
		    rf_block_device_number(path))
			return true;
	return false;
}

int add_section_find_area(struct init_plan *p)
{
	const struct rf_config *c = p->existing;
	const struct rf_config_volume *user = NULL;
	const char *path = NULL;

	for (unsigned i = 0; !user && i < p->quorum_disks; i++)
		user = disk_find_user(c, path = p->quorum[i].disk.path);
	if (!user)
		return 0;
	if (p->is_pool || user->is_pool || is_data_device_of(c, user, path))
		return fail(
			RF_EXIT_UNSAFE,
			"%s already belongs to %s %s, and only volumes can share a separate "
			"quorum disk. Nothing was changed. Specify an unused LUN.",
			path, rf_config_section(user), user->name);
	if (!add_section_is_area(p, &c->area[user->area]))
		return fail(
			RF_EXIT_USAGE,
			"%s is a quorum disk of volume %s, which has %u. Nothing was changed. "
			"Give --quorum-disk for exactly these disks, or only for unused LUNs.",
			path, user->name, c->area[user->area].disks);
	p->shared_area = &c->area[user->area];
	return 0;
}

/* Returns true if the shared area has the volume, because an earlier `init` was interrupted. */
static bool has_added_volume(const struct init_plan *p, const struct disk_set *set)
{
	static struct rf_volume_table table;
	uint32_t number;

	return !rf_volume_table_find(&table, &set->area, p->volume, &number);
}

int add_section_read_area(struct init_plan *p)
{
	const uint32_t area = (uint32_t)(p->shared_area - p->existing->area);
	struct disk_set set;
	int rc = cluster_open_area(&set, p->existing, area);

	if (rc)
		return rc;
	p->format.super = set.area.super;
	p->has_volume_record = has_added_volume(p, &set);
	disk_set_close(&set);
	return 0;
}

int add_section_check_timeouts(const struct init_plan *p)
{
	const uint32_t area =
		p->config.volume[rf_config_find_volume(&p->config, p->volume)].area;
	const uint32_t needed_ms = site_derive_inflight_ms(&p->config, area);
	const uint32_t inflight_ms = p->format.super.timing.inflight_ms;

	/* The user may have chosen a shorter time, which covers a LUN with the same timeouts.
	 */
	if (needed_ms <= inflight_ms ||
	    needed_ms <= site_derive_inflight_ms(
				 p->existing, (uint32_t)(p->shared_area - p->existing->area)))
		return 0;
	return fail(
		RF_EXIT_UNSAFE,
		"%s has longer storage timeouts than the other LUNs, so its writes can outlast "
		"the in-flight time of %u ms. Nothing was changed. Give all LUNs the same "
		"multipath settings, or run `ringfence change --in-flight %ums %s`.",
		p->data.disk.path, inflight_ms, needed_ms, p->shared_area->disk[0]);
}

int add_section_extend_area(const struct init_plan *p)
{
	const char *argv[8 + RF_DISKS_MAX] = {
		"ringfence", "change",
		"--json",    "--volume-add",
		p->volume,   install.dry_run ? "--dry-run" : "--yes",
		"--"};
	const struct host_command change = {
		.argv = argv, .timeout_ms = HOST_STEP_MS, .captures_errors = true};
	struct host_output output;
	int status;

	/* An interrupted command may also have left its change of the area incomplete. */
	if (p->has_volume_record)
		memcpy(argv + 3, (const char *[]){"--finish", "--quiet"}, 2 * sizeof(*argv));
	for (uint32_t i = 0; i < p->shared_area->disks; i++)
		argv[7 + i] = p->shared_area->disk[i];
	install_record_change("area");
	status = host_run(hosts_local(), &change, &output);
	if (status)
		fputs(output.errors, stderr);
	host_output_free(&output);
	if (status)
		return fail(
			status < 0 ? RF_EXIT_TIMED_OUT : status,
			"Failed to add %s to the quorum area. Correct the cause, and run this "
			"command again.",
			p->volume);
	if (!install.dry_run)
		install_print("Added %s to the quorum area.", p->volume);
	return 0;
}

int add_section_check_hosts(const struct init_plan *p)
{
	int rc = check_lun_on_hosts(p, &p->data);

	for (unsigned i = 0;
	     !rc && !p->shared_area && p->quorum != &p->data && i < p->quorum_disks; i++)
		rc = check_lun_on_hosts(p, &p->quorum[i]);
	return rc;
}

/* Waits for a host's first report about the volume, so that a move can follow at once. */
static void await_volume_report(const struct init_plan *p, const char *host)
{
	struct handover_check check = {.node = rf_config_find_host(p->existing, host)};
	const long long until_ms = rf_boot_ms() + REPORT_WAIT_MS;

	while (!p->is_pool && !install.no_start && handover_check(p->volume, &check) &&
	       check.obstacles & 1ull << RF_OBSTACLE_NO_VOLUME && rf_boot_ms() < until_ms)
		tool_sleep_ms(POLL_MS);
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
		if (!rc && out_has_changed())
			await_volume_report(p, host.name);
	}
	json_object_put(doc);
	return rc;
}
