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

#define ANSWER_SECONDS 30

static struct recipe recipe = {.config_path = RF_CONFIG_PATH, .stop_ms = 30000};
static bool dry_run, removing, force;

static const struct opt opts[] = {
	{"volume", "VOLUME", "the service runs where this is led; default: the only one",
	 OPT_TEXT, &recipe.volume, NULL},
	{"vg", "GROUP", "LVM volume group on the volume's devices", OPT_TEXT, &recipe.group,
	 NULL},
	{"mount", "PATH", "where to mount; of several each as LV:PATH or DEVICE-NUMBER:PATH",
	 OPT_LIST, &recipe.mounts, NULL},
	{"mount-options", "LIST", "as for mount -o", OPT_TEXT, &recipe.mount_options, NULL},
	{"address", "ADDRESS", "of the service, with its prefix; may be repeated", OPT_LIST,
	 &recipe.addresses, NULL},
	{"interface", "NAME", "for the addresses; default: the one in their network", OPT_TEXT,
	 &recipe.interface, NULL},
	{"unit", "UNIT", "systemd service to run; may be repeated", OPT_LIST, &recipe.units,
	 NULL},
	{"stop-timeout", "TIME", "then a unit that does not stop is killed; default 30s",
	 OPT_SEC, &recipe.stop_ms, NULL},
	{"config", "FILE", "configuration of this node", OPT_TEXT, &recipe.config_path, NULL},
	{"dry-run", NULL, "print the files, change nothing", OPT_FLAG, &dry_run, NULL},
	{"remove", NULL, "take the service's files away; the data stays", OPT_FLAG, &removing,
	 NULL},
	{"force", NULL, "also replace or remove files that were edited", OPT_FLAG, &force,
	 NULL},
	{0},
};

enum action { KEEP, WRITE, REMOVE };

static const char *const action_words[] = {"keep", "write", "remove"};

static struct service was, wanted;
static struct change {
	const struct service_file *file;
	enum action action;
	char stop[UNIT_NAME_BYTES]; /* a unit of ours that has to stop first */
} change[2 * SERVICE_FILES_MAX];
static unsigned changes;

static void plan(void)
{
	for (unsigned i = 0; i < wanted.files; i++) {
		const struct service_file *f = &wanted.file[i];

		change[changes++] = (struct change){
			f, service_file_state(f) == FILE_SAME ? KEEP : WRITE, ""};
	}
	for (unsigned i = was.files; i--;) {
		const struct service_file *f = &was.file[i];

		if (!service_lists(&wanted, f->path) && !service_file_shared(f, was.name))
			change[changes++] = (struct change){f, REMOVE, ""};
	}
}

/* ---- checks ---- */

static bool is_ours(const char *unit)
{
	char path[sizeof(UNITS_DIR) + UNIT_NAME_BYTES];

	snprintf(path, sizeof(path), UNITS_DIR "/%s", unit);
	return service_lists(&was, path) || service_lists(&wanted, path);
}

/* These stop by what they find, not by their command line: they may change while they run. */
static bool is_of_volume(const char *unit, const char *volume)
{
	char prefix[UNIT_NAME_BYTES];
	size_t n = (size_t)snprintf(prefix, sizeof(prefix), "ringfence-%s-", volume);

	return !strncmp(unit, prefix, n) &&
	       (!strncmp(unit + n, "vg-", 3) || !strcmp(unit + n, "device.service") ||
		!strcmp(unit + n, "cutoff.service"));
}

/* `systemctl stop` of a target returns before its parts have stopped. */
static bool show_settled(struct unit_state *u)
{
	long long end = rf_boot_ms() + ANSWER_SECONDS * 1000;

	for (bool first = true; systemctl_show(u, 1, ANSWER_SECONDS); first = false) {
		if (!u->job || rf_boot_ms() > end)
			return true;
		if (first)
			note("waiting for %s", u->name);
		rest_ms(100);
	}
	return false;
}

static int check_unit(struct change *c)
{
	struct unit_state u = {0};

	if (!service_file_unit(c->file, u.name))
		return 0;
	if (!show_settled(&u))
		return fail(RF_EXIT_UNREACHABLE, "`systemctl show %s` fails", u.name);
	if (c->action == WRITE && !is_ours(u.name) && strcmp(u.load, "loaded"))
		return fail(RF_EXIT_NO_SUCH, "unit %s: %s; see systemctl list-unit-files",
			    u.name, u.load);
	if (!strcmp(u.active, "inactive") || !strcmp(u.active, "failed"))
		return 0;
	if (is_of_volume(u.name, was.volume) || is_of_volume(u.name, wanted.volume)) {
		if (c->action == REMOVE && !strstr(c->file->path, ".d/"))
			strcpy(c->stop, u.name);
		return 0;
	}
	if (!service_lists(&was, c->file->path))
		return fail(RF_EXIT_NO,
			    "%s runs outside the service: first `systemctl stop %s`", u.name,
			    u.name);
	return fail(RF_EXIT_NO,
		    "%s is %s: first hand %s over, or `systemctl stop ringfence-%s.target`",
		    u.name, u.active, was.volume, was.name);
}

static int check(void)
{
	bool new_address = false;
	int rc;

	if (geteuid())
		return fail(RF_EXIT_PERMISSION, "needs root; --dry-run shows the files");
	rc = removing ? 0 : recipe_check_programs(&recipe);
	for (struct change *c = change; !rc && c < change + changes; c++) {
		if (c->action == KEEP)
			continue;
		if (!force && service_file_state(c->file) == FILE_EDITED)
			return fail(RF_EXIT_UNSAFE,
				    "%s was edited or is not ours: nothing was changed; "
				    "--force %s it",
				    c->file->path, c->action == WRITE ? "replaces" : "removes");
		if (systemd_runs())
			rc = check_unit(c);
		new_address |= c->action == WRITE && strstr(c->file->path, "-address.service");
	}
	return rc || !new_address ? rc : recipe_check_addresses(&recipe);
}

/* ---- changes ---- */

/* At each moment the list has every file that is there: a setup that fails can be removed. */
static int apply(void)
{
	int rc = 0;

	for (unsigned i = 0; !rc && i < changes; i++)
		if (change[i].stop[0])
			rc = systemctl("stop", change[i].stop);
	for (unsigned i = 0; !rc && i < changes; i++)
		if (change[i].action == REMOVE)
			rc = service_file_remove(change[i].file->path);
	rc = rc ?: service_save(&wanted);
	for (unsigned i = 0; !rc && i < changes; i++)
		if (change[i].action == WRITE)
			rc = service_file_write(change[i].file);
	return rc || !systemd_runs() ? rc : systemctl("daemon-reload", NULL);
}

static void show(void)
{
	struct json_object *doc = out_doc(), *files;

	out_text(doc, "service", wanted.name);
	out_bool(doc, "dry_run", dry_run);
	files = out_array(doc, "files");
	for (const struct change *c = change; c < change + changes; c++) {
		struct json_object *row = out_row(files);

		out_text(row, "path", c->file->path);
		out_text(row, "action", action_words[c->action]);
		out_text(row, "text", c->file->text);
		if (tool.json)
			continue;
		if (dry_run && c->file->text)
			printf("==> %s <==\n%s\n", c->file->path, c->file->text);
		else if (dry_run || !tool.quiet)
			printf("%-6s %s\n", action_words[c->action], c->file->path);
	}
	out_end(doc);
	fflush(stdout);
}

static void advise(void)
{
	char unit[UNIT_NAME_BYTES];

	for (const struct change *c = change; c < change + changes; c++)
		if (c->action == REMOVE && service_file_unit(c->file, unit) && !is_ours(unit))
			note("%s no longer waits for %s: see that it does not start at boot",
			     unit, was.volume);
	if (!removing)
		note("do the same on every host. %s starts with the next leadership of %s, or "
		     "now on the leader: systemctl start ringfence-%s.target",
		     wanted.name, wanted.volume, wanted.name);
}

static int take_name(int argc, char **argv)
{
	int rc;

	if (argc == 2 ? strcmp(argv[0], "service") != 0 : !removing)
		return fail(RF_EXIT_USAGE, "wants `service NAME`: see ringfence-services(7)");
	recipe.name = argv[argc - 1];
	if (!is_name(recipe.name))
		return fail(RF_EXIT_BAD_VALUE,
			    "service '%s': wants 1 to %u letters, digits and ._-", recipe.name,
			    RF_NAME_BYTES - 1);
	strcpy(wanted.name, recipe.name);
	rc = service_load(&was, recipe.name);
	if (rc == -ENOENT && removing)
		return fail(RF_EXIT_NO_SUCH, "no service '%s' in " SERVICES_DIR, recipe.name);
	if (!rc || rc == -ENOENT)
		return 0;
	errno = -rc;
	return fail(rc == -EACCES ? RF_EXIT_PERMISSION : RF_EXIT_IO, SERVICES_DIR "/%s: %m",
		    recipe.name);
}

static int run(int argc, char **argv)
{
	int rc = take_name(argc, argv);

	if (!rc && !removing)
		rc = recipe_resolve(&recipe);
	if (rc)
		return rc;
	if (!removing)
		recipe_files(&recipe, &wanted);
	plan();
	if (!dry_run)
		rc = check() ?: apply();
	if (!rc)
		show();
	if (!rc && !dry_run)
		advise();
	service_free(&wanted);
	return rc;
}

const struct handler cmd_setup = {.opts = opts, .run = run};
