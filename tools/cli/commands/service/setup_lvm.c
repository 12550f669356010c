/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs the program lvm-setup on each host of a pool. That program belongs to the package
 * ringfence-lvm, and contains all steps that depend on LVM.
 */
#include "setup_lvm.h"

#include <stdio.h>
#include <string.h>

#include "tools/cli/lib/service/all_hosts.h"
#include "daemon/lib/sys/helper.h"
#include "daemon/service/definition.h"
#include "tools/cli/lib/disk/default_disks.h"
#include "tools/cli/output.h"
#include "tools/common/control_client.h"

static int run_lvm_helper(const struct lvm_request *r, const struct rf_config *c,
			  const struct rf_config_volume *pool, struct json_object *changes)
{
	const char *argv[RF_DEVICES_MAX + 4] = {rf_helper_path("lvm-setup"),
						r->is_plan ? "plan" : "apply", r->vg};
	const struct host_command command = {.argv = argv, .timeout_ms = HOST_STEP_MS};
	struct host_output output;
	struct status_volume lease;
	int rc = control_get_volume(pool->name, &lease);

	if (rc)
		return rc;
	if (lease.role != RF_ROLE_ACTIVE)
		return fail(RF_EXIT_AGAIN,
			    "This host is not active in pool %s. Run `ringfence status` to "
			    "find the cause.",
			    pool->name);
	if (!strchr(argv[0], '/'))
		return fail(RF_EXIT_UNREACHABLE,
			    "The program lvm-setup is missing. Install or upgrade the package "
			    "ringfence-lvm.");
	for (uint32_t i = 0; i < pool->devices; i++)
		argv[3 + i] = rf_config_device(c, pool, i);
	rc = host_run(hosts_local(), &command, &output);
	for (char *rest = output.text, *line; (line = strsep(&rest, "\n")) && *line;)
		json_object_array_add(changes, json_object_new_string(line));
	host_output_free(&output);
	return service_relay_failure(hosts_local(), rc, "set up LVM");
}

/* Runs the command with --local on a host, and adds that host's result to `rows`. */
static int setup_lvm_on_host(const struct lvm_request *r, const struct host *host, bool is_plan,
			     struct json_object *rows)
{
	const struct host_command command = {
		.argv = HOST_ARGV("ringfence", "setup", "--json", "--local", "--config",
				  r->config_path, "--pool", r->pool, "lvm", r->vg,
				  is_plan ? "--check" : NULL),
		.timeout_ms = HOST_STEP_MS,
		.captures_errors = true};
	struct json_object *result, *row;
	int rc = service_relay_step(host, "set up LVM", &command, &result);

	if (is_plan == r->is_plan && result && !json_pointer_get(result, "/hosts/0", &row))
		json_object_array_add(rows, json_object_get(row));
	json_object_put(result);
	return rc;
}

static int setup_lvm_on_all_hosts(const struct lvm_request *r, const struct rf_config *c,
				  struct json_object *rows)
{
	struct host_list hosts;
	int rc = membership_begin_operation(c);

	hosts_list(c, &hosts);
	for (uint32_t i = 0; !rc && i < hosts.count; i++)
		rc = setup_lvm_on_host(r, &hosts.host[i], true, rows);
	if (rc || r->is_plan)
		return rc ? fail(rc, "No host was changed.") : 0;
	operation_detach();
	for (uint32_t i = 0; !rc && i < hosts.count; i++)
		rc = setup_lvm_on_host(r, &hosts.host[i], false, rows);
	return rc ? fail(rc, "Correct the error, and run the command again.") : 0;
}

static void print_lvm_changes(const struct lvm_request *r, struct json_object *doc)
{
	for_each_row (row, doc, "hosts")
		for_each_row (change, row, "changes") {
			out_note_change(true);
			if (!tool.json && !tool.quiet)
				printf("%s: %s: %s\n", json_row_text(row, "host"),
				       r->is_plan ? "Planned" : "Done",
				       json_object_get_string(change));
		}
}

int setup_lvm(const struct lvm_request *request)
{
	struct lvm_request r = *request;
	const struct rf_config_volume *pool = NULL;
	struct json_object *doc, *rows, *row;
	static struct rf_service scratch; /* Its key `vg` has the rules for the name. */
	char error[RF_SERVICE_ERROR_BYTES];
	int rc;

	disk_config_path = r.config_path;
	if (rf_service_set(&scratch, "vg", r.vg, error))
		return fail(RF_EXIT_BAD_VALUE, "%s", error);
	rc = disk_find_pool(r.pool, &pool);
	if (!pool)
		return rc;
	if (!rf_config_has_only_reservation(pool))
		return fail(RF_EXIT_UNSAFE,
			    "Pool %s has `fence = %s`, which cannot stop the writes of a "
			    "failed host. LVM needs `fence = reservation`.",
			    pool->name, pool->fence);
	r.pool = pool->name;
	doc = out_doc();
	out_text(doc, "vg", r.vg);
	rows = out_array(doc, "hosts");
	if (r.is_local) {
		row = out_row(rows);
		out_text(row, "host", hosts_local()->name);
		rc = run_lvm_helper(&r, disk_config(), pool, out_array(row, "changes"));
	} else {
		rc = setup_lvm_on_all_hosts(&r, disk_config(), rows);
	}
	print_lvm_changes(&r, doc);
	out_end(doc);
	if (!rc && !r.is_plan && !r.is_local)
		note("The shared VG %s is started on %s.", r.vg,
		     disk_config()->hosts ? "all hosts"
					  : "this host. Run the command on each host");
	return rc;
}
