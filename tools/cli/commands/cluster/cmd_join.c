/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements `ringfence join`, which adds this host to a running cluster. */
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "add_host.h"
#include "tools/cli/lib/cluster/config_edit.h"
#include "tools/cli/lib/cluster/fence_choice.h"
#include "heartbeats.h"
#include "tools/cli/lib/cluster/host_entry.h"
#include "tools/cli/lib/cluster/initiators.h"
#include "tools/cli/lib/cluster/join_data.h"
#include "tools/cli/lib/disk/luns.h"
#include "tools/cli/lib/disk/output_file.h"
#include "tools/cli/json_input.h"
#include "tools/cli/output.h"
#include "tools/cli/lib/service/all_hosts.h"
#include "tools/cli/lib/service/copy.h"

#define FETCH_MS 120000u

static const char *join_file, *added_host;
static bool is_export, lists_initiators;

static const struct opt opts[] = {
	{"file", "FILE",
	 "Read the key and the configuration from FILE instead of a host; - is standard input",
	 OPT_PATH, &join_file, NULL},
	{"export", NULL, "Print the join file of this host's cluster, including the key",
	 OPT_FLAG, &is_export, NULL},
	{"initiators", NULL, "Print the iSCSI and NVMe identities of this member as JSON",
	 OPT_FLAG, &lists_initiators, NULL},
	{"add", "HOST", "Give a node ID to HOST or HOST=ADDRESS; run this on a member",
	 OPT_TEXT, &added_host, NULL},
	{HOSTS_OPT_SSH},
	INSTALL_OPTIONS,
	{0},
};

struct join {
	struct join_data data;
	/*
	 * The existing configuration of this host if is_configured is set, or else the new one.
	 */
	struct rf_config config;
	bool is_configured;
	/* True for each volume of the join data that the existing configuration lacks. */
	bool is_added[RF_CONFIG_VOLUMES_MAX];
	bool has_added;
	struct disk_set area;
	bool is_live[RF_NODES_MAX + 1];
};

static int print_join_data(void)
{
	struct json_object *doc;
	int rc;

	if (isatty(STDOUT_FILENO))
		return fail(RF_EXIT_USAGE,
			    "The join data contains the cluster key and is not printed on a "
			    "terminal. Redirect the output to a file.");
	doc = out_doc();
	rc = output_file_make_private(STDOUT_FILENO, "Standard output")
		     ?: join_data_export(doc);
	if (rc)
		json_object_put(doc);
	else
		out_print(doc);
	return rc;
}

static int fetch_join_data(struct join_data *data, const char *name)
{
	const struct host_command command = {.argv = HOST_ARGV("ringfence", "join", "--export"),
					     .timeout_ms = FETCH_MS};
	const struct host host = {.name = name};
	int rc, status = host_run_json(&host, &command, &data->doc);

	data->source = name;
	if (!status && data->doc)
		return join_data_parse(data);
	rc = status ? host_report_failure(&host, status, "fetch the key and the configuration")
		    : join_data_parse(data);
	/* ringfence itself exits with none of these statuses unless it prints the join data. */
	if (status <= 0 || status > 128)
		note("To join without ssh, repeat `ringfence init` on %s with --join-file "
		     "FILE, copy the file to this host, and run `ringfence join --file FILE`.",
		     name);
	return rc;
}

static int read_join_file(struct join_data *data)
{
	const bool is_stdin = !strcmp(join_file, "-");
	const int fd = is_stdin ? STDIN_FILENO : open(join_file, O_RDONLY | O_CLOEXEC);
	int rc;

	data->source = is_stdin ? "standard input" : join_file;
	if (fd < 0)
		return fail(RF_EXIT_IO, "%s: Failed to read the join file: %m", join_file);
	rc = json_input_read(fd, data->source, &data->doc);
	/* The copy to this host may have lost the mode. A read-only medium is still usable. */
	if (!install.dry_run && *json_row_text(data->doc, "keys"))
		output_file_make_private(fd, data->source);
	if (!is_stdin)
		close(fd);
	return rc ?: join_data_parse(data);
}

/* Checks that this host has no configuration or key of another cluster. */
static int check_existing_files(struct join *j)
{
	const struct rf_config *wanted = &j->data.config;
	struct rf_keys keys;
	char err[512];
	int rc = install_load_config(&j->config, &j->is_configured);

	if (rc)
		return rc;
	if (!j->is_configured)
		j->config = *wanted;
	if (strcmp(j->config.cluster, wanted->cluster) || j->config.node != wanted->node ||
	    (j->is_configured && j->data.is_new_host))
		return fail(RF_EXIT_UNSAFE,
			    "%s: This host is already node %u of cluster '%s'%s. Nothing was "
			    "changed. If that configuration is obsolete, run `ringfence remove "
			    "%s --local`, and repeat the command.",
			    RF_CONFIG_PATH, j->config.node, j->config.cluster,
			    j->data.is_new_host ? ", which no longer lists it" : "",
			    j->config.cluster);
	/*
	 * The key of a member may be newer than that in a join file, because of `rotate-key`.
	 */
	if (j->is_configured || access(wanted->key_file, F_OK))
		return 0;
	if (rf_keys_load(&keys, wanted->key_file, err, sizeof(err)) ||
	    memcmp(keys.key, j->data.keys.key, sizeof(keys.key[0])))
		rc = fail(RF_EXIT_UNSAFE,
			  "%s: The file exists, but it is unusable or contains a different "
			  "key. Nothing was changed. If no cluster needs that key, remove the "
			  "file and run the command again.",
			  wanted->key_file);
	explicit_bzero(&keys, sizeof(keys));
	return rc;
}

/* Returns true if this host is about to use a volume of the area for the first time. */
static bool is_new_in_area(const struct join *j, uint32_t volume, uint32_t area)
{
	return j->data.config.volume[volume].area == area &&
	       (!j->is_configured || j->is_added[volume]);
}

static int check_area_devices(const struct join *j, uint32_t area, const struct rf_super *super)
{
	const struct rf_config *c = &j->data.config;
	int rc = 0;

	for (const struct rf_config_volume *v = c->volume; v < c->volume + c->volumes; v++)
		for (uint32_t i = 0; is_new_in_area(j, (uint32_t)(v - c->volume), area) &&
				     i < v->devices && !rc;
		     i++) {
			const char *device = rf_config_device(c, v, i);

			rc = lun_check_unused(device)
				     ?: fence_check_on_joining_host(v, device, super, c->node,
								    j->data.array_results);
		}
	return rc;
}

/* Finds the volumes and pools that were added to the cluster since this host has joined. */
static void find_added_sections(struct join *j)
{
	const struct rf_config *c = &j->data.config;
	bool shares_first_area = false;

	for (uint32_t i = 0; j->is_configured && i < c->volumes; i++) {
		j->is_added[i] = rf_config_find_volume(&j->config, c->volume[i].name) ==
				 j->config.volumes;
		shares_first_area |= !j->is_added[i] && !c->volume[i].area;
	}
	for (uint32_t i = 0; i < c->volumes; i++) {
		/* Without a common first area, the data would be that of another cluster. */
		j->is_added[i] &= c->volume[i].area || shares_first_area;
		j->has_added |= j->is_added[i];
	}
}

static int append_added_sections(struct join *j)
{
	const struct rf_config *c = &j->data.config;
	int rc = 0;

	for (const struct rf_config_volume *v = c->volume; !rc && v < c->volume + c->volumes;
	     v++)
		if (j->is_added[v - c->volume])
			rc = config_edit_append_section(j->data.config_text, v->name);
	return rc ?: install_load_config(&j->config, &j->is_configured);
}

/* Checks the devices that this host does not use yet. */
static int check_data_devices(const struct join *j)
{
	const struct rf_config *c = &j->data.config;
	int rc = 0;

	for (uint32_t a = 0; a < c->areas && !rc; a++) {
		struct disk_set set;
		bool has_new = false;

		for (uint32_t i = 0; i < c->volumes; i++)
			has_new |= is_new_in_area(j, i, a);
		if (!has_new)
			continue;
		rc = cluster_open_area(&set, c, a);
		if (rc)
			break;
		rc = check_area_devices(j, a, &set.area.super)
			     ?: join_data_compare_timeouts(&j->data, a, &set.area.super);
		disk_set_close(&set);
	}
	return rc;
}

/* Returns true unless all members list this host and its address, and the area has its slot. */
static bool needs_registration(const struct join *j)
{
	struct member self;

	return j->data.is_new_host || j->config.node > j->area.area.super.id.nodes ||
	       (!join_file && !j->is_configured &&
		(!access(OPERATION_JOIN_FILE, F_OK) ||
		 !add_host_find_self(&j->config.net, &self)));
}

/*
 * Has this host added to the members' configuration, and fetches the result. If the member
 * cannot log in on the other members, this host tries that itself.
 */
static int register_new_host(struct join *j)
{
	const struct host member = {.name = j->data.source};
	const bool is_first_attempt = !install.dry_run && access(OPERATION_JOIN_FILE, F_OK);
	struct member self;
	char *errors;
	int rc, status;

	if (join_file)
		return fail(RF_EXIT_CONFIG,
			    "The join file does not list this host. Run `ringfence join --add "
			    "%s=ADDRESS` on a member, and then create a new file there with "
			    "`ringfence join --export`.",
			    hosts_local()->name);
	rc = install_file(OPERATION_JOIN_FILE, "", 0644, NULL);
	if (rc)
		return rc;
	status = add_host_request(&j->data, &errors);
	if (status == RF_EXIT_UNREACHABLE &&
	    !host_entry_check_hosts(&j->config, j->config.node)) {
		free(errors);
		context_set_remote(CONTEXT_COVERED, "1");
		status = add_host_request(&j->data, &errors);
	}
	if (!install.dry_run) {
		json_object_put(j->data.doc);
		rc = fetch_join_data(&j->data, member.name) ?: check_existing_files(j);
		install_record_identity(&j->config);
	}
	if (!rc && status && (j->data.is_new_host || install.dry_run)) {
		service_relay_messages(&member, errors);
		rc = service_relay_failure(&member, status, "add this host");
	} else if (!rc && status) {
		add_host_find_self(&j->config.net, &self);
		rc = host_entry_update_hosts(&j->config, j->config.node, &self, false);
	} else if (!rc && j->data.is_new_host && !install.dry_run) {
		rc = fail(RF_EXIT_AGAIN,
			  "%s does not list this host, because another host was added at the "
			  "same time.",
			  member.name);
	}
	free(errors);
	/* The member has refused before its first change, so nothing is pending. */
	if (status == RF_EXIT_UNREACHABLE && j->data.is_new_host && !out_has_changed() &&
	    is_first_attempt)
		unlink(OPERATION_JOIN_FILE);
	else
		out_note_change(is_first_attempt);
	if (rc)
		return fail(rc, "This host has not joined. Correct the cause, and run this "
				"command again.");
	install_record_change("members");
	if (!install.dry_run)
		unlink(OPERATION_JOIN_FILE);
	disk_set_close(&j->area);
	return cluster_open_area(&j->area, &j->config, 0);
}

/*
 * Replaces the key of a member that has missed a rotation. A join file may be outdated itself.
 */
static int update_outdated_key(const struct join *j)
{
	const struct rf_key *active = j->data.keys.key, *found;
	struct rf_keys keys;
	char err[512];
	bool is_current;

	if (join_file || rf_keys_load(&keys, j->config.key_file, err, sizeof(err)))
		return 0;
	found = rf_keys_find(&keys, active->id);
	is_current = found && !memcmp(found->bytes, active->bytes, sizeof(found->bytes));
	explicit_bzero(&keys, sizeof(keys));
	if (is_current)
		return 0;
	return install_key_file(j->config.key_file, &j->data.keys)
		       ?: install.dry_run || !install_is_daemon_running()
			  ? 0
			  : host_run_step(hosts_local(), "load the key",
					  HOST_ARGV("ringfence", "reload"));
}

/*
 * Writes the missing files. The configuration comes last, because its presence lets the daemon
 * start at the next boot.
 */
static int install_join_files(struct join *j)
{
	char *text;
	int rc;

	if (access(j->config.key_file, F_OK))
		rc = install_key_file(j->config.key_file, &j->data.keys);
	else
		rc = update_outdated_key(j);
	if (!rc && (!j->is_configured || j->has_added) && !install.dry_run &&
	    j->data.array_results)
		rc = array_test_store_results(hosts_local(), j->data.array_results);
	if (rc || !j->is_configured)
		return rc
			       ?: install_file(RF_CONFIG_PATH, j->data.config_text, 0600,
					       "configuration");
	if (j->has_added)
		return append_added_sections(j);
	text = hosts_read_file(RF_CONFIG_PATH);
	if (text && strcmp(text, j->data.config_text))
		note("%s differs from the configuration from %s, and was not replaced.",
		     RF_CONFIG_PATH, j->data.source);
	free(text);
	return 0;
}

static int start_and_verify_standby(const struct join *j)
{
	int rc = install_start_daemon(&j->config);

	if (rc || install.dry_run)
		return rc;
	if (install.no_start && !install_is_daemon_running()) {
		install_print_next_step(
			"start the daemon, and repeat `ringfence join` to test the heartbeats",
			"ringfenced");
		return 0;
	}
	rc = install_wait_until_ready(&j->config, &j->area.area.super.timing);
	for (uint32_t node = 1; node <= RF_NODES_MAX && !rc; node++)
		if (j->is_live[node] && node != j->config.node)
			rc = heartbeats_verify(&j->area, &j->config, node);
	if (!rc && j->config.volume[0].is_pool)
		install_print_next_step(
			"set up LVM or use `ringfence lock`, as the guide describes",
			"man ringfence-pools");
	else if (!rc && !json_row_item(j->data.doc, "services", 0))
		install_print_next_step("set up a service on the leader. Omit --mkfs if the "
					"LUN has a filesystem",
					"ringfence setup service NAME --mkfs xfs --mount "
					"DIRECTORY --address ADDRESS/PREFIX --unit UNIT");
	return rc;
}

/*
 * Installs the services of the member. The daemon starts even if one of them cannot be
 * installed.
 */
static int install_services_and_start(const struct join *j)
{
	unsigned installed = 0;
	int service_rc = service_import_all(json_object_object_get(j->data.doc, "services"),
					    install.dry_run, &installed),
	    rc;

	if (installed) {
		install_record_change("services");
		install_print("%s %u service%s.",
			      install.dry_run ? "Would install" : "Installed", installed,
			      installed > 1 ? "s" : "");
	}
	if (!install.dry_run && access(HOSTS_SSH_FILE, F_OK) && !hosts_ssh_option)
		operation_store_ssh_command(json_object_get_string(json_object_object_get(
						    j->data.doc, "ssh_command")),
					    false);
	rc = start_and_verify_standby(j);
	if (rc || !service_rc)
		return rc;
	return fail(service_rc,
		    "This host has joined, but it cannot take over without the services. "
		    "Correct the error above, and run this command again.");
}

static int join_cluster(struct join *j)
{
	int rc = check_existing_files(j);

	install_record_identity(&j->data.config);
	rc = rc ?: install_check_startable(j->is_configured);
	rc = rc ?: join_data_compare_devices(&j->data);
	if (!rc)
		find_added_sections(j);
	rc = rc
		     ?: join_data_compare_areas(&j->data,
						j->has_added ? &j->data.config : &j->config);
	rc = rc ?: cluster_open_area(&j->area, &j->config, 0);
	if (rc)
		return rc;
	rc = heartbeats_find_live_nodes(&j->area, &j->config, j->is_live);
	rc = rc ?: initiators_compare(j->data.doc, &j->config, &j->area, !join_file);
	rc = rc ?: check_data_devices(j);
	if (!rc && !install.dry_run)
		operation_detach();
	if (!rc && needs_registration(j))
		rc = register_new_host(j);
	if (!rc)
		install_print("This host sees the LUNs of cluster '%s'. Its node ID is %u.",
			      j->config.cluster, j->config.node);
	rc = rc ?: install_join_files(j);
	rc = rc ?: install_services_and_start(j);
	disk_set_close(&j->area);
	return rc;
}

static int run_join(int argc, char **argv)
{
	static struct join j;
	int rc;

	if (argc + !!join_file + !!added_host + is_export + lists_initiators != 1)
		return fail(RF_EXIT_USAGE,
			    "Specify exactly one of HOST, --file, --add, --export and "
			    "--initiators. For example, "
			    "run `ringfence join a` if `ringfence init` ran on the host a.");
	if (is_export || lists_initiators)
		out_discard_report();
	if (is_export)
		return print_join_data();
	if (lists_initiators)
		return initiators_print();
	rc = install_begin();
	if (added_host)
		return install_end(rc ?: add_host_to_members(added_host));
	if (!rc)
		rc = argc ? fetch_join_data(&j.data, argv[0]) : read_join_file(&j.data);
	rc = rc ?: join_cluster(&j);
	json_object_put(j.data.doc);
	return install_end(rc);
}

const struct command_handler cmd_join = {.opts = opts, .run = run_join, .is_operation = true};
