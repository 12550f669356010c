/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs a step of `ringfence setup service` on this host, and makes the checks of that host. */
#include <fcntl.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "daemon/lib/sys/clock.h"
#include "daemon/service/local_request.h"
#include "daemon/service/steps/steps.h"
#include "daemon/service/systemd/sync.h"
#include "originals.h"
#include "tools/cli/json_input.h"
#include "tools/cli/lib/hosts/operation.h"
#include "tools/cli/lib/service/await.h"
#include "tools/cli/lib/service/request.h"
#include "tools/common/control_client.h"

#define FLAG(name) {#name, offsetof(struct setup, name)}

static const struct {
	const char *key;
	size_t offset;
} flags[] = {FLAG(copies),      FLAG(copies_links), FLAG(replaces_local),
	     FLAG(may_restart), FLAG(drops_mount),  FLAG(skips_start),
	     FLAG(is_forced),   FLAG(is_removal),   FLAG(is_verbatim)};

struct json_object *setup_write_request(const struct setup *s, const char *previous)
{
	struct json_object *request = out_doc();

	for (size_t i = 0; i < sizeof(flags) / sizeof(*flags); i++)
		out_bool(request, flags[i].key, *((const bool *)s + flags[i].offset));
	out_text(request, "text", s->text);
	out_text(request, "previous", previous);
	out_text(request, "mkfs", s->mkfs);
	out_text(request, "former_volume", s->former_volume);
	out_int(request, "oldest_kernel", s->oldest_kernel);
	json_object_object_add(request, "owners", json_object_get(s->owners));
	return request;
}

/*
 * Lets one step at a time change a service. A check waits too, because the step of an
 * interrupted command may still restore the previous definition. The lock lasts until the
 * process exits.
 */
static int lock_service(const struct setup *s)
{
	char path[PATH_MAX];
	static int fd;

	snprintf(path, sizeof(path), RF_SERVICES_RUN_DIR "-%s.lock", s->name);
	fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (fd < 0 || flock(fd, s->is_check_only ? LOCK_SH : LOCK_EX))
		return fail(RF_EXIT_IO, "%s: Failed to create and lock the file: %m.", path);
	return 0;
}

/*
 * Reports the version in force, which must not change between the check and the change. The
 * leader is changed first, so it decides between two commands that run on different hosts.
 */
static int compare_with_check(const struct setup *s, struct json_object *request,
			      struct json_object *doc)
{
	char *text = s->is_installed ? rf_service_format(&s->installed) : nullptr;

	out_text(doc, "previous", text);
	out_text(doc, "previous_volume", s->installed.volume);
	free(text);
	if (s->is_check_only ||
	    !strcmp(json_row_text(doc, "previous"), json_row_text(request, "previous")) ||
	    (s->installed_text && !strcmp(s->installed_text, s->text)))
		return 0;
	return fail(RF_EXIT_AGAIN, "Another command has changed service %s since its check.",
		    s->name);
}

static int read_request(struct setup *s, struct json_object *doc)
{
	static struct json_object *request; /* The fields of `s` point into it. */
	char error[RF_SERVICE_ERROR_BYTES];
	int rc = json_input_read(STDIN_FILENO, "Standard input", &request);

	if (rc)
		return rc;
	if (!json_object_is_type(request, json_type_object))
		return fail(RF_EXIT_USAGE, "The option --step is internal. Omit it.");
	for (size_t i = 0; i < sizeof(flags) / sizeof(*flags); i++)
		*((bool *)s + flags[i].offset) = json_row_flag(request, flags[i].key);
	s->text = check_alloc(strdup(json_row_text(request, "text")));
	s->mkfs = *json_row_text(request, "mkfs") ? json_row_text(request, "mkfs") : NULL;
	if (*json_row_text(request, "former_volume")) {
		s->former_volume = json_row_text(request, "former_volume");
		return 0;
	}
	s->oldest_kernel = (unsigned)json_row_number(request, "oldest_kernel");
	s->owners = json_object_object_get(request, "owners");
	rc = lock_service(s) ?: setup_load_installed(s) ?: compare_with_check(s, request, doc);
	if (rc || s->is_removal)
		return rc;
	if (rf_service_parse(&s->wanted, s->text, strlen(s->text), s->name, error))
		return fail(RF_EXIT_BAD_VALUE, "%s", error);
	if (rf_service_check(&s->wanted, s->name, s->text, "--", error))
		return fail(RF_EXIT_UNSAFE, "%s", error + (strncmp(error, "--: ", 4) ? 0 : 4));
	return hosts_load_config(&s->config, s->config_path) ?: setup_resolve_volume(s);
}

bool setup_has_run_file(const struct setup *s, const char *name)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), RF_SERVICES_RUN_DIR "/%s/%s", s->name, name);
	return !access(path, F_OK);
}

/* The quorum disks can hold a stop even for a service that is new on this host. */
static bool is_stop_recorded(const struct control_status *status, const char *name)
{
	const struct status_service *service = control_find_service(status, name);

	return service && service->wanted > RF_WANTED_RUNNING;
}

/* Finds out whether this host leads, and what it does with the installed service. */
static int observe_host(struct setup *s, struct setup_outcome *outcome)
{
	const char *volume = s->is_removal ? s->installed.volume : s->wanted.volume;
	char text[RF_STEP_TEXT_BYTES];
	struct control_status status;
	struct status_volume row = {0};
	bool is_halted = false;
	int rc = 0;

	if (!s->is_check_only && (s->mkfs || s->copies))
		rc = service_await_leader(volume, rf_boot_ms() + SETUP_LEADER_TIMEOUT_MS, &row);
	else
		control_get_volume_quiet(volume, &row);
	outcome->is_leader = row.role == RF_ROLE_ACTIVE;
	s->is_mounted = s->installed.mounts &&
			rf_filesystems_observe(&s->installed, text) != RF_PART_ABSENT;
	if (s->is_installed && !control_get_status_quiet(&status)) {
		const struct status_service *service = control_find_service(&status, s->name);

		outcome->is_stopped = is_stop_recorded(&status, s->name);
		is_halted = service && service->problem == RF_PROBLEM_HALTED;
		outcome->is_running =
			outcome->is_leader && service && service->state == RF_RUN_RUNNING;
		control_status_free(&status);
	}
	s->is_running = s->is_installed && setup_has_run_file(s, RF_SERVICE_READY_FILE) &&
			!outcome->is_stopped;
	/* A restore may be running in place of a unit that was stopped with systemctl. */
	outcome->is_stopped |= is_halted;
	return rc;
}

/* Describes what this host would add to the service. s->wanted stays as it is. */
static int write_survey(struct setup *s, struct json_object *survey)
{
	static struct rf_service wanted;
	struct json_object *units = out_array(survey, "units"), *ids = out_array(survey, "ids");
	const char *unit;
	char text[128];
	int rc;

	wanted = s->wanted;
	for (unsigned i = 0; s->is_mounted && i < s->installed.ids; i++)
		setup_add_id(&s->local_ids, s->installed.id[i].is_group,
			     s->installed.id[i].name);
	rc = setup_add_members(s, false) ?: setup_survey_data(s, survey);
	for (unsigned i = 0; (unit = setup_get_unit(&s->wanted, i)); i++)
		json_object_array_add(units, json_object_new_string(unit));
	s->wanted = wanted;
	for (const struct rf_service_id *id = s->local_ids.id;
	     id < s->local_ids.id + s->local_ids.ids; id++) {
		snprintf(text, sizeof(text), "%s:%s:%u", id->is_group ? "group" : "user",
			 id->name, id->id);
		json_object_array_add(ids, json_object_new_string(text));
	}
	out_bool(survey, "in_use", s->is_mounted);
	out_int(survey, "kernel", setup_get_kernel());
	return rc;
}

static void note_shared_unit(const struct setup *s, const struct rf_service_list *all,
			     const char *unit, bool *is_shared)
{
	for (const struct rf_service_entry *e = all->entry; e < all->entry + all->count; e++)
		if (strcmp(e->service.name, s->name) && setup_has_unit(&e->service, unit)) {
			note("Warning: %s also belongs to service %s. The unit runs only while "
			     "both services run on the same host.",
			     unit, e->service.name);
			*is_shared = true;
		}
}

static int check_new_unit(const struct setup *s, const struct rf_service_list *all,
			  const char *name)
{
	struct unit_state u = {0};
	bool is_shared = false;

	strcpy(u.name, name);
	if (!systemd_query_units(&u, 1, SYSTEMCTL_QUERY_S))
		return systemd_fail_query(name);
	if (strcmp(u.load, "loaded"))
		return fail(RF_EXIT_NO_SUCH,
			    "Unit %s cannot be used, because its load state is %s. Check the "
			    "name with `systemctl list-unit-files`, and configure the hosts "
			    "alike.",
			    name, u.load);
	note_shared_unit(s, all, name, &is_shared);
	/* An activator that has started nothing yet can be stopped without harm. */
	if (!strcmp(u.active, "inactive") || !strcmp(u.active, "failed") ||
	    rf_unit_is_activator(name))
		return 0;
	if (!is_shared &&
	    (s->copies || s->replaces_local || (s->is_installed && s->may_restart))) {
		note("%s runs with the data of this host, and must be stopped by the setup.",
		     name);
		return 0;
	}
	return fail(RF_EXIT_NO,
		    "%s is already running outside the control of service %s. Stop it first "
		    "with `systemctl stop %s`%s.",
		    name, s->name, name,
		    s->is_installed ? ", or add --restart"
		    : s->mkfs       ? ", or add --copy to move its data"
				    : ", or add --replace-local");
}

static int check_units(const struct setup *s)
{
	char error[RF_SERVICE_ERROR_BYTES];
	struct rf_service_list all;
	const char *unit;
	int rc = rf_service_load_all(&all, 0, error) ? fail(RF_EXIT_IO, "%s", error) : 0;

	for (unsigned i = 0;
	     !rc && systemd_is_running() && (unit = setup_get_unit(&s->wanted, i)); i++)
		if (!setup_controls_unit(s, unit))
			rc = check_new_unit(s, &all, unit);
	rf_service_list_free(&all);
	return rc;
}

static int check_changes(const struct setup *s)
{
	const char *directory, *key = s->is_removal ? NULL : setup_find_disruption(s);

	for (unsigned i = 0; !s->is_removal && s->wanted.units && !s->drops_mount &&
			     (directory = rf_service_directory(&s->installed, i));
	     i++)
		if (!setup_has_directory(&s->wanted, directory))
			return fail(RF_EXIT_UNSAFE,
				    "%s would not be mounted, so the units could use old local "
				    "files. Keep that mount, or add --drop-mount.",
				    directory);
	/* The leaders of the two volumes would both run the service for a moment. */
	if (s->is_running && !s->is_removal && strcmp(s->installed.volume, s->wanted.volume))
		return fail(RF_EXIT_NO,
			    "Service %s is active, and cannot change its volume. Run "
			    "`ringfence stop "
			    "%s --unmount` first.",
			    s->name, s->name);
	if (!s->is_running || s->may_restart || (!key && !s->is_removal))
		return 0;
	return fail(RF_EXIT_NO,
		    "Service %s is active, and %s%s interrupts it. Add --restart, or first run "
		    "`ringfence stop %s`.",
		    s->name, key ? "the change of " : "its removal", key ?: "", s->name);
}

static int check_host(struct setup *s, struct json_object *doc)
{
	struct json_object *survey = check_alloc(json_object_new_object());
	int rc;

	if (s->is_removal) {
		json_object_put(survey);
		return s->is_installed || s->installed_text
			       ? check_changes(s)
			       : fail(RF_EXIT_NO_SUCH,
				      "Service '%s' does not exist in " RF_SERVICES_DIR ".",
				      s->name);
	}
	rc = write_survey(s, survey);
	json_object_object_add(doc, "survey", rc ? NULL : json_object_get(survey));
	rc = rc ?: setup_check_volume(s) ?: setup_check_local_data(s, survey) ?: setup_check_ids(s) ?: setup_check_network(s) ?: check_changes(s) ?: check_units(s);
	json_object_put(survey);
	return rc;
}

static bool would_change(const struct setup *s, const struct setup_outcome *outcome)
{
	const bool is_idle = outcome->is_leader && !outcome->is_stopped;

	if (s->is_removal || !s->installed_text || strcmp(s->installed_text, s->text) ||
	    originals_are_marked(s))
		return true;
	return is_idle && ((!s->skips_start && !s->is_running) ||
			   ((s->mkfs || s->copies) && !s->is_mounted));
}

static int change_this_host(struct setup *s, struct setup_outcome *outcome)
{
	struct control_status status;
	int rc;

	operation_detach();
	rc = s->is_removal ? setup_remove_service(s) : setup_install_service(s, outcome);
	if (outcome->is_running && !control_get_status_quiet(&status)) {
		outcome->is_running = !is_stop_recorded(&status, s->name);
		outcome->is_stopped |= !outcome->is_running;
		control_status_free(&status);
	}
	return rc;
}

static int check_or_change_host(struct setup *s, struct json_object *doc,
				struct setup_outcome *outcome)
{
	int rc = observe_host(s, outcome);

	if (!rc && s->is_check_only)
		rc = check_host(s, doc);
	out_note_change(!rc && would_change(s, outcome));
	return rc || s->is_check_only ? rc : change_this_host(s, outcome);
}

int setup_run_step(struct setup *s)
{
	struct json_object *doc = out_doc();
	struct setup_outcome outcome = {0};
	struct service_receipt receipt;
	int rc;

	if (geteuid())
		rc = fail(RF_EXIT_PERMISSION, "This command must run as root. Use --dry-run to "
					      "show the service file without root.");
	else if (rf_service_awaits_conversion(s->name))
		rc = fail(RF_EXIT_AGAIN,
			  "Service %s still has the units of release 0.4.0. Run `systemctl "
			  "restart ringfenced`, which converts it, and repeat the command.",
			  s->name);
	else
		rc = read_request(s, doc);
	if (!rc && s->former_volume)
		rc = service_request_record(s->former_volume, s->name, RF_ACTION_START,
					    "removed", &receipt);
	else if (!rc)
		rc = check_or_change_host(s, doc, &outcome);
	out_bool(doc, "leader", outcome.is_leader);
	out_bool(doc, "installed", outcome.is_installed);
	out_bool(doc, "running", outcome.is_running);
	out_bool(doc, "stopped", outcome.is_stopped);
	out_end(doc);
	return rc;
}
