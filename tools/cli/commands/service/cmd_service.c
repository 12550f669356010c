/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements `ringfence service`, which lists, prints and changes the files of the services. A
 * changed file takes the same checks and the same way to the hosts as with `ringfence setup`.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/lib/sys/process.h"
#include "daemon/service/definition_keys.h"
#include "setup.h"

#define EDIT_COMMAND "${VISUAL:-${EDITOR:-$(command -v editor || echo vi)}} "

static struct setup setup = {.config_path = RF_CONFIG_PATH};

static const struct opt opts[] = {
	{"restart", NULL, "Allow a change that interrupts the running service", OPT_FLAG,
	 &setup.may_restart, NULL},
	{"drop-mount", NULL,
	 "Let the units use local files in place of a mount that is removed", OPT_FLAG,
	 &setup.drops_mount, NULL},
	{"replace-local", NULL,
	 "Stop new units if they run, and hide the local files in new mount points", OPT_FLAG,
	 &setup.replaces_local, NULL},
	{"force", NULL, "Overrule the checks that offer this option", OPT_FLAG,
	 &setup.is_forced, NULL},
	{"check", NULL, "Check the change on the hosts without making it", OPT_DRY_RUN,
	 &setup.is_check_only, NULL},
	{OPT_ALSO("dry-run")},
	{"local", NULL, "Change only this host, even if the configuration lists other hosts",
	 OPT_FLAG, &setup.is_local, NULL},
	{HOSTS_OPT_SSH},
	{"config", "FILE", "Read the node configuration from FILE", OPT_CONFIG,
	 &setup.config_path, NULL},
	{0},
};

static int fail_loading(int rc, const char *error)
{
	return fail(rc == -ENOENT   ? RF_EXIT_NO_SUCH
		    : rc == -EACCES ? RF_EXIT_PERMISSION
		    : rc == -EINVAL ? RF_EXIT_CONFIG
				    : RF_EXIT_IO,
		    "%s", error);
}

/* Adds each key with its value in force. A list is an array, and a key without a value is null.
 */
static void add_settings(struct json_object *row, const struct rf_service *s)
{
	char value[SERVICE_VALUE_BYTES], name[32];

	for (const struct service_key *k = service_keys; k->name; k++) {
		const bool has_default =
			k->type == &service_type_switch || k->type == &service_type_failover;
		struct json_object *list;

		snprintf(name, sizeof(name), "%s", k->name);
		for (char *dash; (dash = strchr(name, '-'));)
			*dash = '_';
		list = k->capacity ? out_array(row, name) : NULL;
		for (unsigned i = 0; list && i < service_key_count(k, s); i++) {
			service_key_format(k, s, i, value);
			json_object_array_add(list, json_object_new_string(value));
		}
		if (list)
			continue;
		service_key_format(k, s, 0, value);
		out_text(row, name,
			 *value && (has_default || !k->min || *value != '0') ? value : NULL);
	}
}

static void describe_service(struct json_object *row, const struct rf_service_entry *e)
{
	out_text(row, "service", e->service.name);
	out_text(row, "problem", *e->problem ? e->problem : NULL);
	if (e->is_usable)
		out_format(row, "digest", "%016" PRIx64, rf_service_digest(&e->service));
	else
		out_null(row, "digest");
	add_settings(row, &e->service);
}

static int list_services(const struct rf_service_list *list)
{
	static const struct out_col cols[] = {
		{"SERVICE", "service", 0, 0},     {"VOLUME", "volume", 0, 0},
		{"MOUNTS", "mount", OUT_LIST, 0}, {"ADDRESSES", "address", OUT_LIST, 0},
		{"UNITS", "unit", OUT_LIST, 0},
	};
	struct json_object *doc = out_doc(), *rows = out_array(doc, "services");

	for (unsigned i = 0; i < list->count; i++)
		describe_service(out_row(rows), &list->entry[i]);
	if (!tool.json && list->count)
		out_table(rows, cols, OUT_COLUMN_COUNT(cols));
	else if (!tool.json)
		note("No service is defined. Create one with `ringfence setup service`.");
	fflush(stdout);
	for (unsigned i = 0; !tool.json && i < list->count; i++)
		if (*list->entry[i].problem)
			note("%s", list->entry[i].problem);
	out_end(doc);
	return 0;
}

/* Returns the file, or the last valid version if the file is missing or `needs_valid` rules it
 * out. */
static char *read_text(const struct rf_service_entry *e, bool needs_valid)
{
	char error[RF_SERVICE_ERROR_BYTES], *text = NULL;

	if (!needs_valid || !*e->problem)
		rf_service_read(e->service.name, &text, error);
	return text ?: e->is_usable ? rf_service_format(&e->service) : NULL;
}

static int show_service(const struct rf_service_entry *e)
{
	struct json_object *doc = out_doc();
	char *text = read_text(e, true);

	describe_service(doc, e);
	out_text(doc, "text", text);
	if (!tool.json && text)
		printf("%s%s", text, strchr(text, 0)[-1] == '\n' ? "" : "\n");
	fflush(stdout);
	free(text);
	out_end(doc);
	if (!*e->problem)
		return 0;
	return fail(RF_EXIT_CONFIG, "%s%s", e->problem,
		    e->is_usable
			    ? " The output is the last valid version, which stays in force."
			    : "");
}

/* Holds the operands of `set`. */
static struct {
	int count;
	char **item;
} assignments;

/* An absent entry is no error, because an interrupted command may have removed it here. */
static int apply_assignments(char **text, bool warns, char error[RF_SERVICE_ERROR_BYTES])
{
	for (int i = 0; i < assignments.count; i++) {
		const int rc = rf_service_edit(text, assignments.item[i], error);

		if (rc < 0)
			return rc;
		if (rc && warns)
			note("Warning: %s", error);
	}
	return 0;
}

/* Returns true if the file `text` is valid and has the settings of `s`. */
static bool has_settings(const char *text, const struct rf_service *s)
{
	char error[RF_SERVICE_ERROR_BYTES];
	struct rf_service parsed;

	return !rf_service_parse(&parsed, text, strlen(text), "", error) &&
	       rf_service_digest(&parsed) == rf_service_digest(s);
}

/* Holds the version from which `set` or `edit` has derived the new one. */
static const struct rf_service *base;

/*
 * A change to an outdated copy would silently undo what this host has missed. After an
 * interrupted `set`, the assignments give the same result on all hosts.
 */
static int check_other_copy(const struct setup *s, const struct host *host,
			    const char *previous)
{
	char error[RF_SERVICE_ERROR_BYTES], *text = check_alloc(strdup(previous));
	const bool is_compatible =
		has_settings(text, base) || has_settings(text, &s->wanted) ||
		(!apply_assignments(&text, false, error) && has_settings(text, &s->wanted));

	free(text);
	return is_compatible ? 0 : setup_fail_other_version(s, host, nullptr);
}

static int parse_text(struct rf_service *s, const char *text, const char *origin)
{
	char error[RF_SERVICE_ERROR_BYTES];

	return rf_service_check(s, setup.name, text, origin, error)
		       ? fail(RF_EXIT_BAD_VALUE, "%s", error)
		       : 0;
}

static int change_service(const struct rf_service_entry *e, const char *text,
			  const char *origin)
{
	struct rf_service wanted;

	base = &e->service;
	setup.check_previous = e->is_usable ? check_other_copy : nullptr;
	return parse_text(&wanted, text, origin) ?: setup_apply_text(&setup, text);
}

static int set_keys(const struct rf_service_entry *e)
{
	char error[RF_SERVICE_ERROR_BYTES], origin[PATH_MAX], *text = read_text(e, false);
	int rc = text ? 0 : fail(RF_EXIT_CONFIG, "%s", e->problem);

	if (!rc && apply_assignments(&text, true, error))
		rc = fail(RF_EXIT_BAD_VALUE, "%s", error);
	snprintf(origin, sizeof(origin), "%s.conf", setup.name);
	rc = rc ?: change_service(e, text, origin);
	free(text);
	return rc;
}

/* Reads a file that a user has named, or standard input for "-". The text may contain NUL. */
static int read_input(const char *path, char **text, size_t *bytes)
{
	FILE *f = strcmp(path, "-") ? fopen(path, "re") : stdin;
	int rc = 0;

	*text = check_alloc(calloc(1, RF_SERVICE_FILE_BYTES + 2));
	*bytes = f ? fread(*text, 1, RF_SERVICE_FILE_BYTES + 1, f) : 0;
	if (!f || ferror(f))
		rc = fail(errno == ENOENT   ? RF_EXIT_NO_SUCH
			  : errno == EACCES ? RF_EXIT_PERMISSION
					    : RF_EXIT_IO,
			  "%s: Failed to read the file: %m.", path);
	if (f && f != stdin)
		fclose(f);
	return rc;
}

static int load_input(const char *path, char **text, struct rf_service *s)
{
	char error[RF_SERVICE_ERROR_BYTES];
	size_t bytes;
	int rc = read_input(path, text, &bytes);

	if (!rc && rf_service_parse(s, *text, bytes, path, error))
		rc = fail(RF_EXIT_BAD_VALUE, "%s", error);
	return rc;
}

static int apply_file(const char *path)
{
	static struct rf_service given;
	struct rf_service wanted;
	char *text;
	int rc = load_input(path, &text, &given);

	setup.name = given.name;
	rc = rc ?: parse_text(&wanted, text, path) ?: setup_apply_text(&setup, text);
	free(text);
	return rc;
}

/* Returns true if a shell command succeeds. The keys that send signals belong to the command.
 */
static bool run_interactively(const char *command)
{
	sighandler_t on_interrupt, on_quit;
	int status = -1;
	pid_t pid;

	if (rf_spawn((char *const *)HOST_ARGV("sh", "-c", command), RF_INHERIT, &pid))
		return false;
	on_interrupt = signal(SIGINT, SIG_IGN);
	on_quit = signal(SIGQUIT, SIG_IGN);
	while (waitpid(pid, &status, 0) < 0 && errno == EINTR)
		continue;
	signal(SIGINT, on_interrupt);
	signal(SIGQUIT, on_quit);
	return !status;
}

/* Runs the editor until the file is valid or the user gives up. `path` needs no quotes. */
static int run_editor(const char *path, char **text)
{
	char command[sizeof(EDIT_COMMAND) + PATH_MAX];
	struct rf_service s;
	int rc;

	snprintf(command, sizeof(command), EDIT_COMMAND "%s", path);
	do {
		if (!run_interactively(command))
			return fail(
				RF_EXIT_NO,
				"The editor has failed. Select one with the variable EDITOR.");
		free(*text);
		rc = load_input(path, text, &s) ?: parse_text(&s, *text, path);
	} while (rc && should_prompt(false) &&
		 !prompt_for_confirmation(false, "Edit the file again?"));
	return rc;
}

static int edit_service(const struct rf_service_entry *e)
{
	char path[] = "/tmp/ringfence-XXXXXX.conf", *before = read_text(e, false), *text = NULL,
	     *now;
	const int fd = before ? mkostemps(path, 5, O_CLOEXEC) : -1;
	int rc = 0;

	if (!before)
		return fail(RF_EXIT_CONFIG, "%s", e->problem);
	if (fd < 0 || dprintf(fd, "%s", before) < 0 || close(fd))
		rc = fail(RF_EXIT_IO, "%s: Failed to write the file: %m.", path);
	rc = rc ?: run_editor(path, &text);
	now = read_text(e, false);
	if (!rc && (!now || strcmp(now, before)))
		rc = fail(RF_EXIT_AGAIN,
			  "Service %s was changed while the editor ran. No host was changed.",
			  setup.name);
	rc = rc ?: change_service(e, text, path);
	if (text && strcmp(text, before) && (rc || setup.is_check_only))
		note("Your version is in %s. Install it with `ringfence service apply %s`.",
		     path, path);
	else
		unlink(path);
	free(now);
	free(text);
	free(before);
	return rc;
}

static int run_on_service(const struct rf_service_list *list, int argc, char **argv)
{
	const struct rf_service_entry *e = rf_service_find(list, setup.name = argv[1]);

	if (!e)
		return fail(RF_EXIT_NO_SUCH,
			    "Service '%s' is not defined on this host. `ringfence service "
			    "list` shows the services.",
			    argv[1]);
	if (!strcmp(*argv, "show"))
		return show_service(e);
	if (geteuid())
		return fail(RF_EXIT_PERMISSION, "This command must run as root.");
	assignments.count = argc - 2;
	assignments.item = argv + 2;
	return assignments.count ? set_keys(e) : edit_service(e);
}

static int run_service(int argc, char **argv)
{
	const char *action = argc ? *argv : "list";
	const bool is_list = !strcmp(action, "list"), is_show = !strcmp(action, "show"),
		   is_apply = !strcmp(action, "apply");
	char error[RF_SERVICE_ERROR_BYTES];
	struct rf_service_list list;
	int rc;

	if (is_list ? argc > 1
	    : !strcmp(action, "set")
		    ? argc < 3
		    : argc != 2 || !(is_show || is_apply || !strcmp(action, "edit")))
		return fail(RF_EXIT_USAGE, "Invalid arguments. Use list, show NAME, set NAME "
					   "KEY=VALUE..., edit NAME or apply FILE.");
	if (is_apply)
		return apply_file(argv[1]);
	if (is_list || is_show)
		out_discard_report();
	rc = rf_service_load_all(&list, 0, error);
	if (rc)
		return fail_loading(rc, error);
	rc = is_list ? list_services(&list) : run_on_service(&list, argc, argv);
	rf_service_list_free(&list);
	return rc;
}

const struct command_handler cmd_service = {
	.opts = opts, .run = run_service, .is_operation = true};
