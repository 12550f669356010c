/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements `ringfence setup`. See setup.h for the form `setup service`. */
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "setup.h"
#include "setup_lvm.h"
#include "tools/cli/lib/service/all_hosts.h"

static struct setup setup = {.config_path = RF_CONFIG_PATH};
/* Holds the options that set keys of the service file. */
static struct {
	const char *volume, *vg, *mount_options, *interface, *failover, *gateway;
	const char *profile, *check, *check_port;
	struct opt_list mounts, binds, addresses, units, ids, assignments;
	uint32_t stop_ms;
	bool has_stop_timeout;
} given;
static const char *lvm_pool;
static bool dry_run, yes;

static const struct opt opts[] = {
	{"volume", "VOLUME",
	 "Run the service on the leader of VOLUME (required if there are several volumes); "
	 "default the only configured volume",
	 OPT_TEXT, &given.volume, NULL},
	{"vg", "GROUP", "Activate this LVM volume group on the volume's devices", OPT_TEXT,
	 &given.vg, NULL},
	{"mount", "PATH",
	 "Mount a filesystem on PATH; may be repeated. Use LV:PATH to select a logical volume, "
	 "or NUMBER:PATH to select one of the volume's devices, counted from 1",
	 OPT_LIST, &given.mounts, NULL},
	{"mount-options", "LIST", "Pass these options to mount -o", OPT_TEXT,
	 &given.mount_options, NULL},
	{"bind", "SUBPATH:PATH",
	 "Also show this directory of the filesystem on PATH; may be repeated", OPT_LIST,
	 &given.binds, NULL},
	{"mkfs", "TYPE",
	 "Create an xfs or ext4 filesystem for each --mount whose device is blank", OPT_TEXT,
	 &setup.mkfs, NULL},
	{"copy", NULL,
	 "Stop the units on all hosts, and copy this host's files in each mount point to the "
	 "volume",
	 OPT_FLAG, &setup.copies, NULL},
	{"replace-local", NULL,
	 "Stop the units if they run, and use the volume instead of the files in the mount "
	 "points",
	 OPT_FLAG, &setup.replaces_local, NULL},
	{"id", "NAME", "Require user:NAME:ID or group:NAME:ID on each host; may be repeated",
	 OPT_LIST, &given.ids, NULL},
	{"address", "ADDRESS",
	 "Add this service IP address, with its prefix length; may be repeated", OPT_LIST,
	 &given.addresses, NULL},
	{"interface", "NAME",
	 "Add the service IP addresses to this network interface; default the interface that "
	 "already has an address in their subnet",
	 OPT_TEXT, &given.interface, NULL},
	{"unit", "UNIT", "Run this systemd service, or this timer as a job; may be repeated",
	 OPT_LIST, &given.units, NULL},
	{"profile", "NAME",
	 "Use this profile of a packaged server, or none; default the profiles of the units",
	 OPT_TEXT, &given.profile, NULL},
	{"check-command", "COMMAND", "Test the service with this shell command, or with none",
	 OPT_TEXT, &given.check, NULL},
	{"check-port", "PORT", "Test that the service accepts connections on this TCP port",
	 OPT_TEXT, &given.check_port, NULL},
	{"set", "KEY=VALUE", "Set any key of the service file; may be repeated", OPT_LIST,
	 &given.assignments, NULL},
	{"reset", NULL, "Return the keys that no option sets to their defaults", OPT_FLAG,
	 &setup.resets, NULL},
	{"stop-timeout", "TIME",
	 "Kill a unit that has not stopped after TIME; default the unit's own timeout, or 30s "
	 "after a failover",
	 OPT_SEC, &given.stop_ms, &given.has_stop_timeout},
	{"failover", "FAULTS",
	 "Fail over after these faults: unit, network, all or none (a new service uses all)",
	 OPT_TEXT, &given.failover, NULL},
	{"gateway", "ADDRESS",
	 "Test the network with this address instead of the interface's gateway", OPT_TEXT,
	 &given.gateway, NULL},
	{"no-start", NULL, "Install the service without starting it", OPT_FLAG,
	 &setup.skips_start, NULL},
	{"restart", NULL, "Allow a change that interrupts the running service", OPT_FLAG,
	 &setup.may_restart, NULL},
	{"pool", "POOL", "Create the shared volume group in POOL; default the only pool",
	 OPT_TEXT, &lvm_pool, NULL},
	{"local", NULL, "Change only this host, even if the configuration lists other hosts",
	 OPT_FLAG, &setup.is_local, NULL},
	{HOSTS_OPT_SSH},
	{"check", NULL, "Check the hosts without changing anything", OPT_DRY_RUN,
	 &setup.is_check_only, NULL},
	{"config", "FILE", "Read the node configuration from FILE", OPT_CONFIG,
	 &setup.config_path, NULL},
	{"dry-run", NULL, "Print the service file, without changing anything", OPT_DRY_RUN,
	 &dry_run, NULL},
	{"remove", NULL, "Remove the service, but keep its data", OPT_FLAG, &setup.is_removal,
	 NULL},
	{"force", NULL,
	 "Replace an invalid service file, and overrule the checks that offer this option",
	 OPT_FLAG, &setup.is_forced, NULL},
	{"copy-links", NULL, "Copy links that lead to directories outside the volume", OPT_FLAG,
	 &setup.copies_links, NULL},
	{"drop-mount", NULL,
	 "Let the units use local files in place of a mount or bind that is removed", OPT_FLAG,
	 &setup.drops_mount, NULL},
	{"step", NULL, "Run one step for another host (internal)", OPT_FLAG, &setup.is_step,
	 NULL},
	{"yes", NULL, "Accept this option for scripts; the command asks no question", OPT_FLAG,
	 &yes, NULL},
	{0},
};

static void add_value(struct json_object *options, const char *key, const char *value)
{
	if (value)
		json_object_array_add(json_object_object_get(options, key)
					      ?: out_array(options, key),
				      json_object_new_string(value));
}

static void add_values(struct json_object *options, const char *key,
		       const struct opt_list *list)
{
	for (unsigned i = 0; i < list->count; i++)
		add_value(options, key, list->item[i]);
}

/* Maps each key that an option sets to its values. Returns an exit code. */
static int collect_options(struct json_object *options)
{
	char time[16];

	snprintf(time, sizeof(time), "%ums", given.stop_ms);
	add_value(options, "volume", given.volume);
	add_value(options, "vg", given.vg);
	add_values(options, "mount", &given.mounts);
	add_value(options, "mount-options", given.mount_options);
	add_values(options, "bind", &given.binds);
	add_values(options, "address", &given.addresses);
	add_value(options, "interface", given.interface);
	add_value(options, "gateway", given.gateway);
	add_values(options, "id", &given.ids);
	add_value(options, "profile", given.profile);
	add_value(options, "check", given.check);
	add_value(options, "check-port", given.check_port);
	add_value(options, "stop-timeout", given.has_stop_timeout ? time : NULL);
	add_value(options, "failover", given.failover);
	for (unsigned i = 0; i < given.units.count; i++)
		add_value(options, fnmatch("*.timer", given.units.item[i], 0) ? "unit" : "job",
			  given.units.item[i]);
	for (unsigned i = 0; i < given.assignments.count; i++) {
		char *value = strdupa(given.assignments.item[i]), *key = strsep(&value, "=");

		if (!value)
			return fail(RF_EXIT_BAD_VALUE,
				    "--set %s: Invalid value. Use KEY=VALUE.", key);
		add_value(options, key, value);
	}
	return 0;
}

/* A host that has missed the setup of a service must not reset it on the others. */
static int load_installed(void)
{
	const int rc = setup_load_installed(&setup);

	if (rc || setup.is_installed || setup.installed_text || dry_run)
		return rc;
	return setup_fetch_installed(&setup);
}

/* Maps each key that an option sets to its values. */
static struct json_object *given_keys;

/* The draft keeps the keys of this host's copy, which would undo a change that it has missed.
 */
static int check_other_version(const struct setup *s, const struct host *host, const char *text)
{
	char error[RF_SERVICE_ERROR_BYTES];
	struct rf_service other;
	const char *key;

	if (rf_service_parse(&other, text, strlen(text), host->name, error))
		return setup_fail_other_version(s, host, nullptr);
	key = setup_find_missed_change(s, given_keys, &other);
	return key ? setup_fail_other_version(s, host, key) : 0;
}

static int draft_service(struct json_object *options)
{
	struct setup *s = &setup;
	int rc = load_installed() ?: setup_begin_draft(s, options) ?: setup_resolve_volume(s);

	if (!rc && s->mkfs && strcmp(s->mkfs, "xfs") && strcmp(s->mkfs, "ext4"))
		rc = fail(RF_EXIT_BAD_VALUE,
			  "--mkfs %s: Invalid filesystem type. Use xfs or ext4.", s->mkfs);
	if (!rc && given.gateway && *given.gateway &&
	    !(s->wanted.failover & RF_SERVICE_FAILOVER_NETWORK))
		rc = fail(RF_EXIT_USAGE,
			  "--gateway requires --failover all or --failover network.");
	rc = rc ?: setup_resolve_units(s) ?: setup_add_members(s, false);
	/* The units behind an umbrella unit have profiles too, whose directories have users. */
	rc = rc ?: setup_apply_profiles(s, !json_object_object_get(options, "mount")) ?: setup_add_members(s, true);
	rc = rc ?: setup_end_draft(s);
	if (!rc && !json_object_object_get(options, "gateway"))
		rc = setup_add_gateways(s) ?: setup_end_draft(s);
	given_keys = options;
	s->check_previous = s->is_installed ? check_other_version : nullptr;
	/* Without `hosts`, the other hosts do not have the service yet. */
	s->skips_start |= !s->config.hosts && !s->mkfs && !s->copies && !s->may_restart;
	return rc;
}

/* A dry run must work without root and the other hosts, but its key `changed` covers them. */
static int print_service_file(bool keeps_ids)
{
	struct json_object *doc;

	if (setup.is_removal && !setup.is_installed && !setup.installed_text)
		return fail(RF_EXIT_NO_SUCH,
			    "Service '%s' does not exist in " RF_SERVICES_DIR ".", setup.name);
	setup.is_check_only = true;
	if (tool.json && !geteuid())
		setup_all_hosts(&setup, keeps_ids);
	doc = setup_begin_result(&setup);
	out_note_change(
		strcmp(json_row_text(json_row_item(doc, "files", 0), "action"), "keep"));
	if (!tool.json && setup.is_removal)
		printf("remove " RF_SERVICES_DIR "/%s.conf\n", setup.name);
	else if (!tool.json)
		printf("==> " RF_SERVICES_DIR "/%s.conf <==\n%s\n", setup.name, setup.text);
	fflush(stdout);
	out_end(doc);
	return tool.json || setup.is_removal ? 0 : setup_plan_watch(&setup);
}

static int run_setup_service(struct json_object *options, int argc, char **argv)
{
	const bool keeps_ids = json_object_object_get(options, "id");
	int rc = 0;

	if (argc == 2 ? strcmp(argv[0], "service") != 0 : !setup.is_removal)
		return fail(RF_EXIT_USAGE, "Invalid arguments. Use `ringfence setup service "
					   "NAME` or `ringfence setup lvm VG`.");
	if (lvm_pool)
		return fail(RF_EXIT_USAGE, "--pool applies only to `ringfence setup lvm`.");
	setup.name = argv[argc - 1];
	if (!is_valid_name(setup.name))
		return fail_invalid_name("service name", setup.name);
	if (setup.is_step)
		return setup_run_step(&setup);
	if (!setup.is_removal)
		rc = hosts_load_config(&setup.config, setup.config_path);
	else if (!setup.is_local)
		service_load_hosts(&setup.config, setup.config_path);
	if (!rc && !dry_run && setup.config.hosts && !setup.is_local)
		rc = membership_begin_operation(&setup.config);
	rc = rc ?: setup.is_removal ? setup_load_installed(&setup) : draft_service(options);
	return rc
		       ?: dry_run ? print_service_file(keeps_ids)
				  : setup_all_hosts(&setup, keeps_ids);
}

static int run_setup_lvm(struct json_object *options, const char *group)
{
	const struct setup *s = &setup;

	if (json_object_object_length(options) || s->is_removal || s->is_forced ||
	    s->copies_links || s->skips_start || s->mkfs || s->may_restart || s->copies ||
	    s->replaces_local || s->is_step || s->resets)
		return fail(RF_EXIT_USAGE, "`ringfence setup lvm` accepts only --pool, "
					   "--local, --ssh, --check, --dry-run and --config.");
	return setup_lvm(&(struct lvm_request){group, s->config_path, lvm_pool, s->is_local,
					       dry_run || s->is_check_only});
}

static int run_setup(int argc, char **argv)
{
	struct json_object *options = check_alloc(json_object_new_object());
	int rc = collect_options(options);

	if (!rc)
		rc = argc == 2 && !strcmp(argv[0], "lvm")
			     ? run_setup_lvm(options, argv[1])
			     : run_setup_service(options, argc, argv);
	json_object_put(options);
	return rc;
}

const struct command_handler cmd_setup = {.opts = opts, .run = run_setup, .is_operation = true};
