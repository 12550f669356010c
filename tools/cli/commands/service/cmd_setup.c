/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements `ringfence setup service`. The command generates the files that the service needs,
 * compares them with the installed files, and writes or removes the files that differ. With
 * --remove, it removes the installed files. All checks run before the first change.
 */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "tools/cli/lib/service/all_hosts.h"
#include "tools/cli/lib/service/await.h"
#include "tools/cli/lib/service/copy.h"
#include "daemon/lib/sys/clock.h"
#include "originals.h"
#include "setup_lvm.h"
#include "tools/cli/lib/service/survey.h"
#include "tools/cli/output.h"
#include "tools/common/control_client.h"

#define LEADER_TIMEOUT_MS 180000

static struct service_spec spec = {.config_path = RF_CONFIG_PATH, .stop_ms = 30000};
static const char *lvm_pool;
static bool force, copies_links, drops_mount;
static bool dry_run, removing, is_local, is_check_only, skips_start, yes;
/* Describes what the command did on this host. */
static struct {
	bool has_changed, is_leader, is_running, is_restarted;
} outcome;

static const struct opt opts[] = {
	{"volume", "VOLUME",
	 "Run the service on the leader of VOLUME (required if there are several volumes); "
	 "default the only configured volume",
	 OPT_TEXT, &spec.volume, NULL},
	{"vg", "GROUP", "Activate this LVM volume group on the volume's devices", OPT_TEXT,
	 &spec.group, NULL},
	{"mount", "PATH",
	 "Mount a filesystem on PATH; may be repeated. Use LV:PATH to select a logical volume, "
	 "or NUMBER:PATH to select one of the volume's devices, counted from 1",
	 OPT_LIST, &spec.mounts, NULL},
	{"mount-options", "LIST", "Pass these options to mount -o", OPT_TEXT,
	 &spec.mount_options, NULL},
	{"mkfs", "TYPE",
	 "Create an xfs or ext4 filesystem for each --mount whose device is blank", OPT_TEXT,
	 &spec.mkfs, NULL},
	{"copy", NULL,
	 "Stop the units on all hosts, and copy this host's files in each mount point to the "
	 "volume",
	 OPT_FLAG, &spec.copies, NULL},
	{"replace-local", NULL,
	 "Stop the units if they run, and use the volume instead of the files in the mount "
	 "points",
	 OPT_FLAG, &spec.replaces_local, NULL},
	{"id", "NAME", "Require user:NAME:ID or group:NAME:ID on each host; may be repeated",
	 OPT_LIST, &spec.ids, NULL},
	{"address", "ADDRESS",
	 "Add this service IP address, with its prefix length; may be repeated", OPT_LIST,
	 &spec.addresses, NULL},
	{"interface", "NAME",
	 "Add the service IP addresses to this network interface; default the interface that "
	 "already has an address in their subnet",
	 OPT_TEXT, &spec.interface, NULL},
	{"unit", "UNIT", "Run this systemd service; may be repeated", OPT_LIST, &spec.units,
	 NULL},
	{"stop-timeout", "TIME",
	 "Kill a unit that has not stopped after TIME; default the unit's own timeout, or 30s "
	 "after a failover",
	 OPT_SEC, &spec.stop_ms, &spec.has_stop_timeout},
	{"failover", "FAULTS",
	 "Fail over after these faults: unit, network, all or none (a new service uses all)",
	 OPT_TEXT, &spec.failover, NULL},
	{"gateway", "ADDRESS",
	 "Test the network with this address instead of the interface's gateway", OPT_TEXT,
	 &spec.gateway, NULL},
	{"no-start", NULL, "Install the service without starting it", OPT_FLAG, &skips_start,
	 NULL},
	{"restart", NULL, "Stop the service if a running unit must change, and start it again",
	 OPT_FLAG, &spec.may_restart, NULL},
	{"pool", "POOL", "Create the shared volume group in POOL; default the only pool",
	 OPT_TEXT, &lvm_pool, NULL},
	{"local", NULL, "Change only this host, even if the configuration lists other hosts",
	 OPT_FLAG, &is_local, NULL},
	{HOSTS_OPT_SSH},
	{"check", NULL, "Check the hosts without changing anything", OPT_DRY_RUN,
	 &is_check_only, NULL},
	{"config", "FILE", "Read the node configuration from FILE", OPT_CONFIG,
	 &spec.config_path, NULL},
	{"dry-run", NULL,
	 "Print the systemd units and other files that would be generated, without changing "
	 "anything",
	 OPT_DRY_RUN, &dry_run, NULL},
	{"remove", NULL, "Remove the files of the service, but keep its data", OPT_FLAG,
	 &removing, NULL},
	{"force", NULL, "Replace or remove edited files", OPT_FLAG, &force, NULL},
	{"copy-links", NULL, "Copy links that lead to directories outside the volume", OPT_FLAG,
	 &copies_links, NULL},
	{"drop-mount", NULL,
	 "Let the units use local files in place of a mount that is no longer given", OPT_FLAG,
	 &drops_mount, NULL},
	{"yes", NULL, "Accept this option for scripts; the command asks no question", OPT_FLAG,
	 &yes, NULL},
	{0},
};

enum file_action { FILE_ACTION_KEEP, FILE_ACTION_WRITE, FILE_ACTION_REMOVE };

static const char *const action_names[] = {"keep", "write", "remove"};

static struct service installed, wanted;
static char target_unit[UNIT_NAME_BYTES];
static bool is_installed;
static struct file_change {
	const struct service_file *file;
	enum file_action action;
	/*
	 * Holds the name of a systemd unit that must be stopped before this file is
	 * changed. The string is empty if no unit has to be stopped.
	 */
	char unit_to_stop[UNIT_NAME_BYTES];
} change[2 * SERVICE_FILES_MAX];
static unsigned changes;

static void plan_file_changes(void)
{
	for (unsigned i = 0; i < wanted.files; i++) {
		const struct service_file *f = &wanted.file[i];

		change[changes++] = (struct file_change){f,
							 service_file_state(f) == FILE_SAME
								 ? FILE_ACTION_KEEP
								 : FILE_ACTION_WRITE,
							 ""};
	}
	for (unsigned i = installed.files; i--;) {
		const struct service_file *f = &installed.file[i];

		if (!service_has_file(&wanted, f->path) &&
		    !service_file_is_shared(f, installed.name))
			change[changes++] = (struct file_change){f, FILE_ACTION_REMOVE, ""};
	}
	outcome.has_changed = installed.failover != wanted.failover ||
			      installed.ids != wanted.ids ||
			      memcmp(installed.gateway, wanted.gateway, sizeof(wanted.gateway));
	for (unsigned i = 0; i < wanted.ids; i++)
		outcome.has_changed |= !service_has_id(&installed, &wanted.id[i]);
	for (unsigned i = 0; i < changes; i++)
		outcome.has_changed |= change[i].action != FILE_ACTION_KEEP;
}

static bool is_generated_unit(const char *unit)
{
	char path[sizeof(UNITS_DIR) + UNIT_NAME_BYTES];

	snprintf(path, sizeof(path), UNITS_DIR "/%s", unit);
	return service_has_file(&installed, path) || service_has_file(&wanted, path);
}

/*
 * Returns true if `unit` is one of the systemd units that all services on a volume share. These
 * units provide the devices, activate the LVM volume group, and cut off I/O when the leadership
 * ends. Their unit files can safely be replaced while they run, because their stop scripts use
 * state that was saved at the start, not arguments from the unit file.
 */
static bool is_volume_unit(const char *unit, const char *volume)
{
	char prefix[UNIT_NAME_BYTES];
	size_t n = (size_t)snprintf(prefix, sizeof(prefix), "ringfence-%s-", volume);

	return !strncmp(unit, prefix, n) &&
	       (!strncmp(unit + n, "vg-", 3) || !strcmp(unit + n, "device.service") ||
		!strcmp(unit + n, "cutoff.service"));
}

/*
 * Waits until a unit has no pending systemd job, because `systemctl stop` of a target returns
 * before the target's units have stopped. Returns false if the query fails.
 */
static bool await_unit_job(struct unit_state *u)
{
	long long end = rf_boot_ms() + SYSTEMCTL_QUERY_S * 1000;

	for (bool first = true; systemd_query_units(u, 1, SYSTEMCTL_QUERY_S); first = false) {
		if (!u->job || rf_boot_ms() > end)
			return true;
		if (first)
			note("Waiting for %s to finish starting or stopping.", u->name);
		tool_sleep_ms(100);
	}
	return false;
}

/* Returns true if the command stops the units, which still use the data of this host. */
static bool stops_units(void)
{
	return (spec.copies || spec.replaces_local) && !spec.is_in_use && !removing &&
	       systemd_is_running();
}

static int check_unit_can_change(struct file_change *c)
{
	struct unit_state u = {0};

	if (!service_file_unit(c->file, u.name) && !service_file_activator(c->file, u.name))
		return 0;
	if (!await_unit_job(&u))
		return systemd_fail_query(u.name);
	if (c->action == FILE_ACTION_WRITE && !is_generated_unit(u.name) &&
	    strcmp(u.load, "loaded"))
		return fail(RF_EXIT_NO_SUCH,
			    "Unit %s cannot be used, because its load state is %s. Check the "
			    "name with `systemctl list-unit-files`.",
			    u.name, u.load);
	if (!strcmp(u.active, "inactive") || !strcmp(u.active, "failed"))
		return 0;
	if (c->action == FILE_ACTION_WRITE && service_file_has_same_settings(c->file))
		return 0;
	if (is_volume_unit(u.name, installed.volume) || is_volume_unit(u.name, wanted.volume)) {
		if (c->action == FILE_ACTION_REMOVE && !strstr(c->file->path, ".d/"))
			strcpy(c->unit_to_stop, u.name);
		return 0;
	}
	if (!service_has_file(&installed, c->file->path) && stops_units()) {
		note("%s runs with the data of this host, and %s be stopped.", u.name,
		     is_check_only ? "would" : "will");
		return 0;
	}
	if (!service_has_file(&installed, c->file->path))
		return fail(RF_EXIT_NO,
			    "%s is already running outside the control of ringfence. Stop it "
			    "first with `systemctl stop %s`%s.",
			    u.name, u.name,
			    spec.mkfs && !spec.is_in_use ? ", or add --copy to move its data"
							 : "");
	if (!spec.may_restart)
		return fail(RF_EXIT_NO,
			    "Cannot change the systemd unit %s while it is %s. Add --restart, "
			    "or first run `systemctl stop ringfence-%s.target` on %s.",
			    u.name, u.active, installed.name, hosts_local()->name);
	outcome.is_restarted = true;
	strcpy(c->unit_to_stop, u.name);
	return 0;
}

static int check_file_changes(void)
{
	bool new_address = false;
	int rc;

	if (geteuid())
		return fail(RF_EXIT_PERMISSION, "This command must run as root. Use --dry-run "
						"to show the files without root.");
	if (*spec.dropped_mount && spec.units.count && !drops_mount)
		return fail(RF_EXIT_UNSAFE,
			    "%s would not be mounted, so the units could use old local files. "
			    "Keep that mount, or add --drop-mount.",
			    spec.dropped_mount);
	rc = removing ? 0 : spec_check_programs(&spec) ?: spec_check_conflicts(&spec);
	if (!rc && !removing)
		rc = spec_check_mounts(&spec)
			     ?: spec_check_gateways(&spec, &installed, &wanted);
	if (!rc && !removing && !copies_links)
		rc = spec_check_links(&spec);
	for (struct file_change *c = change; !rc && c < change + changes; c++) {
		if (c->action == FILE_ACTION_KEEP)
			continue;
		if (!force && service_file_state(c->file) == FILE_EDITED)
			return fail(RF_EXIT_UNSAFE,
				    "%s was edited or was not created by `ringfence setup`. "
				    "Nothing was changed. Use --force to %s the file.",
				    c->file->path,
				    c->action == FILE_ACTION_WRITE ? "replace" : "remove");
		if (systemd_is_running())
			rc = check_unit_can_change(c);
		new_address |= c->action == FILE_ACTION_WRITE &&
			       strstr(c->file->path, "-address.service") &&
			       !service_file_has_same_settings(c->file);
	}
	if (rc || !new_address)
		return rc;
	return spec_check_addresses(&spec, outcome.is_restarted ? &installed : NULL);
}

static int stop_service_unit(const char *unit)
{
	return host_run_step(hosts_local(), "stop the service",
			     HOST_ARGV("systemctl", "stop", "--", unit));
}

/* Returns true, and the name of the unit, if the file is the drop-in of a user's service unit.
 */
static bool is_user_drop_in(const struct service_file *f, char unit[UNIT_NAME_BYTES])
{
	return service_file_unit(f, unit) && !is_generated_unit(unit);
}

static int guard_leaving_units(void)
{
	char unit[UNIT_NAME_BYTES];
	int rc = 0;

	for (const struct file_change *c = change; !rc && c < change + changes; c++)
		if (c->action == FILE_ACTION_REMOVE && is_user_drop_in(c->file, unit))
			rc = originals_guard_unit(&installed, unit);
	if (!rc && removing)
		originals_forget_copies(&installed);
	return rc;
}

/*
 * Installs the files of a service and returns an exit code. The steps are: stop units, remove
 * obsolete files, save the list of the service's files, and write the new files. The list is
 * saved before the files are written, so that --remove finds every file even after a failure.
 */
static int apply_file_changes(void)
{
	int rc = outcome.is_restarted ? stop_service_unit(target_unit) : 0;
	char unit[UNIT_NAME_BYTES];

	out_note_change(outcome.has_changed);
	for (unsigned i = 0; !rc && i < changes; i++)
		if (change[i].unit_to_stop[0])
			rc = stop_service_unit(change[i].unit_to_stop);
	rc = rc ?: guard_leaving_units();
	for (unsigned i = 0; !rc && i < changes; i++)
		if (change[i].action == FILE_ACTION_REMOVE)
			rc = service_file_remove(change[i].file->path);
	rc = rc ?: service_save(&wanted);
	for (unsigned i = 0; !rc && i < changes; i++)
		if (change[i].action == FILE_ACTION_WRITE)
			rc = service_file_write(change[i].file);
	for (unsigned i = 0; !rc && i < wanted.files; i++)
		if (is_user_drop_in(&wanted.file[i], unit))
			rc = originals_release_unit(unit);
	if (!rc)
		outcome.has_changed |= spec_disable_units(&spec, true) > 0;
	return rc || !systemd_is_running() ? rc : systemctl_run("daemon-reload", NULL);
}

/* Loads the modules as the next boot will. If this fails, the first mount loads them. */
static void load_filesystem_modules(void)
{
	const struct host_command start = {.argv = HOST_ARGV("systemctl", "start", "--no-block",
							     EXT4_MODULE_UNIT, XFS_MODULE_UNIT),
					   .timeout_ms = SYSTEMCTL_QUERY_S * 1000,
					   .captures_errors = true};

	if (!removing && spec.mounts.count && systemd_is_running())
		host_run(hosts_local(), &start, NULL);
}

static void print_file_changes(void)
{
	struct json_object *doc = out_doc(), *files;

	out_text(doc, "service", wanted.name);
	out_note_change(outcome.has_changed);
	out_text(doc, "leader", outcome.is_leader ? hosts_local()->name : NULL);
	out_bool(doc, "running", outcome.is_running);
	out_array(doc, "hosts");
	if (is_check_only && !removing)
		survey_write(doc, &spec, &wanted, is_installed);
	files = out_array(doc, "files");
	for (const struct file_change *c = change; c < change + changes; c++) {
		struct json_object *row = out_row(files);

		out_text(row, "path", c->file->path);
		out_text(row, "action", action_names[c->action]);
		out_text(row, "text", c->file->text);
		if (tool.json)
			continue;
		if (dry_run && c->file->text)
			printf("==> %s <==\n%s\n", c->file->path, c->file->text);
		else if (dry_run || !tool.quiet)
			printf("%-6s %s\n", action_names[c->action], c->file->path);
	}
	out_end(doc);
	fflush(stdout);
}

static void print_failover_settings(void)
{
	if (wanted.failover & SERVICE_FAILOVER_UNIT &&
	    (outcome.is_leader || !spec.config.hosts))
		note("Service %s moves to another host if one of its units fails.",
		     wanted.name);
	for (unsigned i = 0; i < wanted.gateways; i++)
		if (wanted.gateway[i].address[0])
			note("Service %s leaves this host if the gateway %s stops replying on "
			     "%s.",
			     wanted.name, wanted.gateway[i].address,
			     wanted.gateway[i].interface);
}

static void print_setup_advice(void)
{
	char unit[UNIT_NAME_BYTES];

	for (const struct file_change *c = change; c < change + changes; c++)
		if (c->action == FILE_ACTION_REMOVE && is_user_drop_in(c->file, unit))
			note("%s no longer depends on this host being the leader of volume %s, "
			     "so nothing prevents it from running on several hosts at once. "
			     "Make sure that the unit does not start at boot.",
			     unit, installed.volume);
	if (!removing)
		print_failover_settings();
	if (spec.members && !spec.has_stop_timeout && (outcome.is_leader || !spec.config.hosts))
		note("A move kills a unit only after its own stop timeout. After a fault, the "
		     "unit gets %g s.",
		     spec.config.hooks.stop_ms / 1000.0);
	if (removing || spec.config.hosts)
		return;
	if (outcome.is_running)
		note("Service %s runs on this host. Run the same command on every other host.",
		     wanted.name);
	else if (spec.mkfs && !outcome.is_leader)
		note("Run the same command on every host. It creates the filesystem only on "
		     "the leader of %s.",
		     wanted.volume);
	else
		note("Run the same command on every host. Service %s starts when a host next "
		     "becomes the leader of %s. To start it now, run `systemctl start "
		     "ringfence-%s.target` on the leader.",
		     wanted.name, wanted.volume, wanted.name);
	note("Then prove that a failover works with `ringfence doctor --test-failover`.");
}

static int load_named_service(int argc, char **argv)
{
	int rc;

	if (argc == 2 ? strcmp(argv[0], "service") != 0 : !removing)
		return fail(RF_EXIT_USAGE, "Invalid arguments. Use `ringfence setup service "
					   "NAME` or `ringfence setup lvm VG`.");
	if (lvm_pool)
		return fail(RF_EXIT_USAGE, "--pool applies only to `ringfence setup lvm`.");
	spec.name = argv[argc - 1];
	if (!is_valid_name(spec.name))
		return fail_invalid_name("service name", spec.name);
	strcpy(wanted.name, spec.name);
	snprintf(target_unit, sizeof(target_unit), "ringfence-%s.target", spec.name);
	rc = service_load(&installed, spec.name);
	is_installed = !rc;
	if (!rc || rc == -ENOENT)
		return 0;
	errno = -rc;
	return fail(rc == -EACCES ? RF_EXIT_PERMISSION : RF_EXIT_IO,
		    SERVICES_DIR "/%s: Failed to read this file, which lists the files that "
				 "`ringfence setup` created for the service: %m.",
		    spec.name);
}

/* Returns true if the command creates filesystems or starts the service. */
static bool needs_leader(void)
{
	return !removing && !dry_run && !is_check_only &&
	       (spec.mkfs || spec.copies || outcome.is_restarted ||
		(spec.config.hosts && !skips_start && systemd_is_running()));
}

static int start_service_target(void)
{
	int rc = systemd_query_own_unit(spec.name, ".target", &outcome.is_running);

	outcome.has_changed |= !outcome.is_running;
	if (!rc)
		rc = host_run_step(hosts_local(), "start the service",
				   HOST_ARGV("systemctl", "start", "--no-block", target_unit));
	rc = rc ?: service_await_running(wanted.name, rf_boot_ms() + SERVICE_START_MS);
	outcome.is_running = !rc;
	if (!rc && !is_local)
		service_await_verdict(wanted.volume);
	return rc;
}

/* Creates the filesystems and starts the service if this host leads. Returns an exit code. */
static int activate_on_leader(void)
{
	struct status_volume row;
	int rc = control_get_volume(wanted.volume, &row);

	/*
	 * Without --mkfs, a joining host need not wait, because a takeover starts the service.
	 */
	if (!rc && (spec.mkfs || row.role != RF_ROLE_JOINING))
		rc = service_await_leader(wanted.volume, rf_boot_ms() + LEADER_TIMEOUT_MS,
					  &row);
	if (rc || row.role != RF_ROLE_ACTIVE)
		return rc;
	outcome.is_leader = true;
	if (spec.mkfs && (!spec.copies || spec.is_in_use))
		rc = spec_create_filesystems(&spec, &wanted);
	return rc || skips_start ? rc : start_service_target();
}

static int examine_this_host(void)
{
	char last[32] = ".target";
	int rc;

	if (spec.mounts.count)
		snprintf(last, sizeof(last), "-mount%.0u.service",
			 spec.mounts.count > 1 ? spec.mounts.count : 0);
	rc = systemd_query_own_unit(spec.name, last, &spec.is_in_use);
	rc = rc ?: spec_examine_units(&spec, &wanted);
	rc = rc ?: spec_examine_mounts(&spec, &installed, &wanted);
	return rc ?: spec_plan_failover(&spec, &installed, &wanted);
}

/* Finds the changes that a check would make besides those of the files. Returns an exit code.
 */
static int predict_changes(void)
{
	char leader[UNIT_NAME_BYTES / 2];
	int rc;

	snprintf(leader, sizeof(leader), "leader@%s",
		 removing ? installed.volume : wanted.volume);
	rc = systemd_query_own_unit(leader, ".target", &outcome.is_leader)
		     ?: systemd_query_own_unit(spec.name, ".target", &outcome.is_running);
	outcome.has_changed |= spec_disable_units(&spec, false) ||
			       (outcome.is_leader && !outcome.is_running && !skips_start &&
				(spec.mkfs || spec.copies || spec.config.hosts));
	return rc;
}

/*
 * Creates, checks and marks the filesystems while the application still runs. That needs the
 * units of the volume, which are removed again if the volume is unsuitable.
 */
static int prepare_copy(void)
{
	bool is_added[SERVICE_FILES_MAX] = {false};
	char unit[UNIT_NAME_BYTES];
	struct status_volume row;
	int rc = service_await_leader(spec.volume, rf_boot_ms() + LEADER_TIMEOUT_MS, &row);

	if (!rc && row.role != RF_ROLE_ACTIVE)
		rc = fail(RF_EXIT_NO,
			  "--copy works only on the leader of %s. If this host has the data, "
			  "run `ringfence move %s --to %u` first. Otherwise use "
			  "--replace-local instead.",
			  spec.volume, spec.volume, spec.config.node);
	if (rc)
		return rc;
	for (unsigned i = 0; !rc && i < wanted.files; i++) {
		const struct service_file *f = &wanted.file[i];

		is_added[i] = service_file_state(f) == FILE_ABSENT &&
			      (service_file_unit(f, unit) ? is_volume_unit(unit, spec.volume)
							  : is_path_prefix(STEPS_DIR, f->path));
		rc = is_added[i] ? service_file_write(f) : 0;
	}
	rc = rc ?: systemctl_run("daemon-reload", NULL);
	rc = rc ?: spec_create_filesystems(&spec, &wanted);
	rc = rc ?: spec_run_copy_step(&spec, "check");
	rc = rc ?: spec_run_copy_step(&spec, "mark");
	if (!rc)
		return 0;
	for (unsigned i = wanted.files; i--;)
		if (is_added[i] && !strstr(wanted.file[i].path, ".d/") &&
		    service_file_unit(&wanted.file[i], unit))
			systemctl_run("stop", unit);
	for (unsigned i = 0; i < wanted.files; i++)
		if (is_added[i])
			service_file_remove(wanted.file[i].path);
	systemctl_run("daemon-reload", NULL);
	return fail(rc, "Nothing was copied, and no unit of the application was stopped.");
}

/* The units are bound before they stop, so that they never run on the local data again. */
static int change_this_host(void)
{
	const bool is_copy = spec.copies && !spec.is_in_use && !removing;
	int rc;

	operation_detach();
	rc = is_copy ? prepare_copy() : 0;
	rc = rc ?: apply_file_changes();
	if (!rc && (stops_units() || outcome.is_restarted))
		rc = spec_stop_units(&spec);
	if (rc)
		return rc;
	rc = is_copy ? spec_run_copy_step(&spec, "copy") : 0;
	if (rc)
		return fail(
			rc,
			"The service stays stopped until the copy is complete. To return to "
			"the "
			"local data instead, run `ringfence setup --remove %s`, and enable and "
			"start your units.",
			spec.name);
	originals_forget_copies(&wanted);
	if (is_copy)
		originals_set_aside(&spec);
	return 0;
}

/* Undoes a failed restart. A failover may have begun, but one is not always possible. */
static void restore_service(struct json_object *options)
{
	note("Restoring the previous definition of service %s.", spec.name);
	spec.mkfs = NULL;
	service_free(&wanted);
	if (!service_import(spec.name, options, true) && !service_load(&wanted, spec.name))
		activate_on_leader();
}

static int setup_this_host(void)
{
	struct json_object *previous;
	bool applies = !dry_run && !is_check_only;
	int rc = removing ? 0 : examine_this_host();

	if (rc)
		return rc;
	if (removing && !is_installed)
		return fail(RF_EXIT_NO_SUCH, "Service '%s' does not exist in " SERVICES_DIR ".",
			    spec.name);
	if (!removing)
		spec_generate_files(&spec, &wanted);
	plan_file_changes();
	previous = service_export_options(&installed);
	if (!dry_run)
		rc = check_file_changes();
	if (!rc)
		rc = applies ? change_this_host() : predict_changes();
	if (!rc && applies)
		load_filesystem_modules();
	if (!rc && needs_leader())
		rc = activate_on_leader();
	if ((rc == RF_EXIT_NO || rc == RF_EXIT_TIMED_OUT) && spec.may_restart && is_installed &&
	    needs_leader() && out_has_changed())
		restore_service(previous);
	if (!rc)
		print_file_changes();
	if (!rc && applies)
		print_setup_advice();
	json_object_put(previous);
	service_free(&wanted);
	return rc;
}

static int run_setup_service(int argc, char **argv)
{
	struct status_volume row = {0};
	int rc = load_named_service(argc, argv);

	if (!rc && !removing)
		rc = spec_resolve(&spec);
	if (rc)
		return rc;
	if (removing && !is_local)
		service_load_hosts(&spec.config, spec.config_path);
	/* A dry run must work without the other hosts, but its key `changed` covers them. */
	if (spec.config.hosts && !is_local && dry_run && tool.json && !geteuid()) {
		const unsigned resolved_units = spec.units.count;

		setup_all_hosts(&(struct setup_request){&spec, opts, 0, removing, true});
		spec.units.count = resolved_units;
	}
	if (!spec.config.hosts || is_local || dry_run)
		return setup_this_host();
	rc = membership_begin_operation(&spec.config);
	if (!rc && needs_leader())
		rc = service_await_leader(spec.volume, rf_boot_ms() + LEADER_TIMEOUT_MS, &row);
	return rc
		       ?: setup_all_hosts(&(struct setup_request){&spec, opts, row.owner,
								  removing, is_check_only});
}

static int run_setup(int argc, char **argv)
{
	if (argc != 2 || strcmp(argv[0], "lvm"))
		return run_setup_service(argc, argv);
	if (removing || force || copies_links || drops_mount || skips_start || spec.volume ||
	    spec.group || spec.mkfs || spec.may_restart || spec.copies || spec.replaces_local ||
	    spec.ids.count || spec.mounts.count || spec.addresses.count || spec.units.count)
		return fail(RF_EXIT_USAGE, "`ringfence setup lvm` accepts only --pool, "
					   "--local, --ssh, --check, --dry-run and --config.");
	return setup_lvm(&(struct lvm_request){argv[1], spec.config_path, lvm_pool, is_local,
					       dry_run || is_check_only});
}

const struct command_handler cmd_setup = {.opts = opts, .run = run_setup, .is_operation = true};
