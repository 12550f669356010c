/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * ringfence setup service: from the files that a service has to those that it is to have, which
 * are none with --remove. Everything is checked before anything changes.
 */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "daemon/lib/sys/clock.h"
#include "spec.h"
#include "tools/cli/output.h"

#define SYSTEMCTL_TIMEOUT_S 30

static struct service_spec spec = {.config_path = RF_CONFIG_PATH, .stop_ms = 30000};
static bool dry_run, removing, force;

static const struct opt opts[] = {
	{"volume", "VOLUME", "the service runs where this is led; default: the only one",
	 OPT_TEXT, &spec.volume, NULL},
	{"vg", "GROUP", "LVM volume group on the volume's devices", OPT_TEXT, &spec.group,
	 NULL},
	{"mount", "PATH", "where to mount; of several each as LV:PATH or DEVICE-NUMBER:PATH",
	 OPT_LIST, &spec.mounts, NULL},
	{"mount-options", "LIST", "as for mount -o", OPT_TEXT, &spec.mount_options, NULL},
	{"address", "ADDRESS", "of the service, with its prefix; may be repeated", OPT_LIST,
	 &spec.addresses, NULL},
	{"interface", "NAME", "for the addresses; default: the one in their network", OPT_TEXT,
	 &spec.interface, NULL},
	{"unit", "UNIT", "systemd service to run; may be repeated", OPT_LIST, &spec.units,
	 NULL},
	{"stop-timeout", "TIME", "then a unit that does not stop is killed; default 30s",
	 OPT_SEC, &spec.stop_ms, NULL},
	{"config", "FILE", "configuration of this node", OPT_TEXT, &spec.config_path, NULL},
	{"dry-run", NULL, "print the files, change nothing", OPT_FLAG, &dry_run, NULL},
	{"remove", NULL, "take the service's files away; the data stays", OPT_FLAG, &removing,
	 NULL},
	{"force", NULL, "also replace or remove files that were edited", OPT_FLAG, &force,
	 NULL},
	{0},
};

enum file_action { FILE_ACTION_KEEP, FILE_ACTION_WRITE, FILE_ACTION_REMOVE };

static const char *const action_names[] = {"keep", "write", "remove"};

static struct service installed, wanted;
static struct file_change {
	const struct service_file *file;
	enum file_action action;
	char unit_to_stop[UNIT_NAME_BYTES]; /* a unit of ours that has to stop first */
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
}

/* ---- checks ---- */

static bool is_generated_unit(const char *unit)
{
	char path[sizeof(UNITS_DIR) + UNIT_NAME_BYTES];

	snprintf(path, sizeof(path), UNITS_DIR "/%s", unit);
	return service_has_file(&installed, path) || service_has_file(&wanted, path);
}

/* These stop by what they find, not by their command line: they may change while they run. */
static bool is_volume_unit(const char *unit, const char *volume)
{
	char prefix[UNIT_NAME_BYTES];
	size_t n = (size_t)snprintf(prefix, sizeof(prefix), "ringfence-%s-", volume);

	return !strncmp(unit, prefix, n) &&
	       (!strncmp(unit + n, "vg-", 3) || !strcmp(unit + n, "device.service") ||
		!strcmp(unit + n, "cutoff.service"));
}

/* `systemctl stop` of a target returns before its parts have stopped. */
static bool await_unit_job(struct unit_state *u)
{
	long long end = rf_boot_ms() + SYSTEMCTL_TIMEOUT_S * 1000;

	for (bool first = true; systemctl_show(u, 1, SYSTEMCTL_TIMEOUT_S); first = false) {
		if (!u->has_job || rf_boot_ms() > end)
			return true;
		if (first)
			note("waiting for %s", u->name);
		tool_sleep_ms(100);
	}
	return false;
}

static int check_unit_can_change(struct file_change *c)
{
	struct unit_state u = {0};

	if (!service_file_unit(c->file, u.name))
		return 0;
	if (!await_unit_job(&u))
		return fail(RF_EXIT_UNREACHABLE, "`systemctl show %s` fails", u.name);
	if (c->action == FILE_ACTION_WRITE && !is_generated_unit(u.name) &&
	    strcmp(u.load, "loaded"))
		return fail(RF_EXIT_NO_SUCH, "unit %s: %s; see systemctl list-unit-files",
			    u.name, u.load);
	if (!strcmp(u.active, "inactive") || !strcmp(u.active, "failed"))
		return 0;
	if (is_volume_unit(u.name, installed.volume) || is_volume_unit(u.name, wanted.volume)) {
		if (c->action == FILE_ACTION_REMOVE && !strstr(c->file->path, ".d/"))
			strcpy(c->unit_to_stop, u.name);
		return 0;
	}
	if (!service_has_file(&installed, c->file->path))
		return fail(RF_EXIT_NO,
			    "%s runs outside the service: first `systemctl stop %s`", u.name,
			    u.name);
	return fail(RF_EXIT_NO,
		    "%s is %s: first hand %s over, or `systemctl stop ringfence-%s.target`",
		    u.name, u.active, installed.volume, installed.name);
}

static int check_file_changes(void)
{
	bool new_address = false;
	int rc;

	if (geteuid())
		return fail(RF_EXIT_PERMISSION, "needs root; --dry-run shows the files");
	rc = removing ? 0 : spec_check_programs(&spec);
	for (struct file_change *c = change; !rc && c < change + changes; c++) {
		if (c->action == FILE_ACTION_KEEP)
			continue;
		if (!force && service_file_state(c->file) == FILE_EDITED)
			return fail(RF_EXIT_UNSAFE,
				    "%s was edited or is not ours: nothing was changed; "
				    "--force %s it",
				    c->file->path,
				    c->action == FILE_ACTION_WRITE ? "replaces" : "removes");
		if (systemd_is_running())
			rc = check_unit_can_change(c);
		new_address |= c->action == FILE_ACTION_WRITE &&
			       strstr(c->file->path, "-address.service");
	}
	return rc || !new_address ? rc : spec_check_addresses(&spec);
}

/* ---- changes ---- */

/* At each moment the list has every file that is there: a setup that fails can be removed. */
static int apply_file_changes(void)
{
	int rc = 0;

	for (unsigned i = 0; !rc && i < changes; i++)
		if (change[i].unit_to_stop[0])
			rc = systemctl_run("stop", change[i].unit_to_stop);
	for (unsigned i = 0; !rc && i < changes; i++)
		if (change[i].action == FILE_ACTION_REMOVE)
			rc = service_file_remove(change[i].file->path);
	rc = rc ?: service_save(&wanted);
	for (unsigned i = 0; !rc && i < changes; i++)
		if (change[i].action == FILE_ACTION_WRITE)
			rc = service_file_write(change[i].file);
	return rc || !systemd_is_running() ? rc : systemctl_run("daemon-reload", NULL);
}

static void print_file_changes(void)
{
	struct json_object *doc = out_doc(), *files;

	out_text(doc, "service", wanted.name);
	out_bool(doc, "dry_run", dry_run);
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

static void print_setup_advice(void)
{
	char unit[UNIT_NAME_BYTES];

	for (const struct file_change *c = change; c < change + changes; c++)
		if (c->action == FILE_ACTION_REMOVE && service_file_unit(c->file, unit) &&
		    !is_generated_unit(unit))
			note("%s no longer waits for %s: see that it does not start at boot",
			     unit, installed.volume);
	if (!removing)
		note("do the same on every host. %s starts with the next leadership of %s, or "
		     "now on the leader: systemctl start ringfence-%s.target",
		     wanted.name, wanted.volume, wanted.name);
}

static int load_named_service(int argc, char **argv)
{
	int rc;

	if (argc == 2 ? strcmp(argv[0], "service") != 0 : !removing)
		return fail(RF_EXIT_USAGE, "wants `service NAME`: see ringfence-services(7)");
	spec.name = argv[argc - 1];
	if (!is_valid_name(spec.name))
		return fail(RF_EXIT_BAD_VALUE,
			    "service '%s': wants 1 to %u letters, digits and ._-", spec.name,
			    RF_NAME_BYTES - 1);
	strcpy(wanted.name, spec.name);
	rc = service_load(&installed, spec.name);
	if (rc == -ENOENT && removing)
		return fail(RF_EXIT_NO_SUCH, "no service '%s' in " SERVICES_DIR, spec.name);
	if (!rc || rc == -ENOENT)
		return 0;
	errno = -rc;
	return fail(rc == -EACCES ? RF_EXIT_PERMISSION : RF_EXIT_IO, SERVICES_DIR "/%s: %m",
		    spec.name);
}

static int run_setup(int argc, char **argv)
{
	int rc = load_named_service(argc, argv);

	if (!rc && !removing)
		rc = spec_resolve(&spec);
	if (rc)
		return rc;
	if (!removing)
		spec_generate_files(&spec, &wanted);
	plan_file_changes();
	if (!dry_run)
		rc = check_file_changes() ?: apply_file_changes();
	if (!rc)
		print_file_changes();
	if (!rc && !dry_run)
		print_setup_advice();
	service_free(&wanted);
	return rc;
}

const struct command_handler cmd_setup = {.opts = opts, .run = run_setup};
