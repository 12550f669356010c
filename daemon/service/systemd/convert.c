/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Converts the services of release 0.4.0 while they run. No unit is stopped. The generated
 * units have the names of the old ones, so a reload only replaces the commands of the active
 * units, and the old stop commands never run. The services of a host share units and scripts,
 * so they are converted together:
 *
 * 1. Write each definition, and detach the old units from ringfence-leader@.target.
 * 2. Wait until no old script runs.
 * 3. Replace the drop-ins with guards, remove the old units, and reload systemd.
 * 4. Remove the scripts, and finally the manifests.
 *
 * Each step can be repeated after an interruption. A unit always has a drop-in that keeps it
 * from starting without its storage.
 */
#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "daemon/lib/sys/errmsg.h"
#include "daemon/service/local_request.h"
#include "daemon/service/text_file.h"
#include "guards.h"
#include "manager.h"
#include "old_service.h"
#include "sync.h"

#define START_PATTERN RF_UNITS_DIR "/ringfence-leader@*"

struct conversion {
	struct rf_manager manager;
	unsigned count;
	struct old_service *old;
	char *error;
};

typedef int step_fn(struct conversion *c, const struct old_service *old);

/* Describes the old units of one service. */
struct activity {
	bool is_leader, is_wanted, has_failed, lacks_part;
	char busy[RF_SERVICE_UNIT_BYTES]; /* Names a unit whose script may run. */
};

bool rf_service_awaits_conversion(const char *name)
{
	struct old_service old;
	const bool exists = old_service_load(&old, name);

	free(old.manifest);
	return exists;
}

static void load_old_services(struct conversion *c)
{
	struct dirent **names = NULL;
	char path[PATH_MAX];
	int n = scandir(rf_service_path(path, RF_SERVICES_DIR), &names, NULL, alphasort);

	c->old = calloc(n > 0 ? (size_t)n : 1, sizeof(*c->old));
	if (!c->old)
		abort();
	for (int i = 0; i < n; i++) {
		if (old_service_load(&c->old[c->count], names[i]->d_name))
			c->count++;
		else
			free(c->old[c->count].manifest);
		free(names[i]);
	}
	free(names);
}

static void observe_unit(const struct rf_bus_unit *u, void *ctx)
{
	const bool is_active = !strcmp(u->active, "active"),
		   has_failed = !strcmp(u->active, "failed");
	const bool is_changing =
		u->job_id || !(is_active || has_failed || !strcmp(u->active, "inactive"));
	struct activity *a = ctx;

	if (!fnmatch("ringfence-leader@*.target", u->name, 0)) {
		a->is_leader = is_active;
	} else if (!rf_unit_is_infrastructure(u->name)) {
		a->is_wanted |= is_active || is_changing;
		a->has_failed |= has_failed;
	} else if (fnmatch("*-announce.service", u->name, 0)) {
		a->lacks_part |= !is_active;
		a->has_failed |= has_failed;
		if (is_changing)
			snprintf(a->busy, sizeof(a->busy), "%s", u->name);
	}
}

static int observe(struct conversion *c, const struct old_service *old, struct activity *a)
{
	char unit[OLD_FILES_MAX][RF_SERVICE_UNIT_BYTES + 2], *names[OLD_FILES_MAX + 1] = {0};
	unsigned n = 0;

	*a = (struct activity){.lacks_part = !c->manager.bus};
	for (unsigned i = 0; i < old->lines && n < OLD_FILES_MAX; i++) {
		if (sscanf(old->line[i], RF_UNITS_DIR "/%257[^/]", unit[n]) != 1 ||
		    !fnmatch("@(shutdown|multi-user).target.d", unit[n], FNM_EXTMATCH))
			continue;
		if (!fnmatch("*.d", unit[n], 0))
			*strrchr(unit[n], '.') = 0;
		names[n] = unit[n];
		n++;
	}
	if (c->manager.bus && n &&
	    rf_bus_list_units(c->manager.bus, names, false, observe_unit, a))
		return rf_errmsg(c->error, RF_SERVICE_ERROR_BYTES, -EIO,
				 "systemd did not list the units.");
	if (*a->busy)
		return rf_errmsg(c->error, RF_SERVICE_ERROR_BYTES, -EAGAIN,
				 "%s is starting or stopping.", a->busy);
	return 0;
}

static int create_run_file(struct conversion *c, const struct old_service *old,
			   const char *name)
{
	char path[PATH_MAX];
	int rc = rf_text_file_write(
		rf_service_path(path, RF_SERVICES_RUN_DIR "/%s/%s", old->name, name), "",
		c->error);

	return rc < 0 ? rc : 0;
}

/* A file that exists is from an interrupted conversion, or from the administrator. */
static int find_definition(struct conversion *c, const struct old_service *old,
			   struct rf_service *s)
{
	char path[PATH_MAX];

	if (!access(rf_service_path(path, RF_SERVICES_DIR "/%s.conf", old->name), F_OK))
		return rf_service_load(s, old->name, c->error);
	return old_service_translate(old, c->manager.bus, s, c->error);
}

static int check_service(struct conversion *c, const struct old_service *old)
{
	struct activity activity;
	struct rf_service s;

	return find_definition(c, old, &s) ?: observe(c, old, &activity);
}

/*
 * Release 0.4.0 allowed nested mounts in two services. As last valid versions, both stay in
 * force, and the status reports the conflict.
 */
static int write_definition(struct conversion *c, const struct old_service *old)
{
	char path[PATH_MAX], *text;
	struct rf_service s;
	int rc = find_definition(c, old, &s);

	if (rc)
		return rc;
	text = rf_service_format(&s);
	rc = rf_text_file_write_private(
		rf_service_path(path, RF_SERVICES_VALID_DIR "/%s.conf", s.name), text,
		c->error);
	if (rc >= 0 && access(rf_service_path(path, RF_SERVICES_DIR "/%s.conf", s.name), F_OK))
		rc = rf_text_file_write_private(path, text, c->error);
	free(text);
	return rc < 0 ? rc : 0;
}

static int save_if_edited(struct conversion *c, const char *file)
{
	char path[PATH_MAX], *text;
	int rc = 0;

	rf_text_file_read(rf_service_path(path, "%s", file), &text, c->error);
	if (text && !rf_is_guard(text) && old_file_is_edited(text))
		rc = rf_text_file_write_private(
			rf_service_path(path, RF_SERVICES_EDITED_DIR "%s", file), text,
			c->error);
	if (rc > 0)
		fprintf(stderr,
			"%s was edited by hand, and no longer applies. A copy is in %s. Move "
			"your settings to a drop-in.\n",
			file, path);
	free(text);
	return rc < 0 ? rc : 0;
}

static int save_edited_files(struct conversion *c, const struct old_service *old)
{
	int rc = 0;

	for (unsigned i = 0; !rc && i < old->lines; i++)
		if (*old->line[i] == '/')
			rc = save_if_edited(c, old->line[i]);
	return rc;
}

/* Removes the old files whose paths match, except for those that have become guards. */
static int remove_files(struct conversion *c, const struct old_service *old,
			const char *pattern)
{
	char path[PATH_MAX], *text;
	int rc = 0;

	for (unsigned i = 0; rc >= 0 && i < old->lines; i++) {
		if (fnmatch(pattern, old->line[i], 0))
			continue;
		rf_text_file_read(rf_service_path(path, "%s", old->line[i]), &text, c->error);
		if (!rf_is_guard(text))
			rc = rf_text_file_remove(path, c->error);
		free(text);
		if (!fnmatch(RF_UNITS_DIR "/*/*", old->line[i], 0) ||
		    !fnmatch("/etc/ringfence/steps/*", old->line[i], 0))
			rmdir(dirname(
				path)); /* The directory is removed only if it is empty. */
	}
	return rc < 0 ? rc : 0;
}

static bool is_attached(const struct old_service *old)
{
	char path[PATH_MAX];

	for (unsigned i = 0; i < old->lines; i++)
		if (!fnmatch(START_PATTERN, old->line[i], 0) &&
		    !access(rf_service_path(path, "%s", old->line[i]), F_OK))
			return true;
	return false;
}

/*
 * A service that was stopped on the leader stays stopped until the next leadership, as before.
 * Once it is detached, a stop on purpose looks like a leadership that has just begun.
 */
static int detach_service(struct conversion *c, const struct old_service *old)
{
	struct activity a;
	int rc = observe(c, old, &a);

	if (!rc && is_attached(old) && a.is_leader && !a.is_wanted && !a.has_failed)
		rc = create_run_file(c, old, RF_SERVICE_HOLD_FILE);
	return rc ?: remove_files(c, old, START_PATTERN);
}

/* Without this file, the guards would prevent the restart of a unit that runs. */
static int mark_ready(struct conversion *c, const struct old_service *old)
{
	struct activity a;

	return observe(c, old, &a)
		       ?: a.lacks_part ? 0
				       : create_run_file(c, old, RF_SERVICE_READY_FILE);
}

static int remove_units(struct conversion *c, const struct old_service *old)
{
	return remove_files(c, old, RF_UNITS_DIR "/*");
}

static int remove_rest(struct conversion *c, const struct old_service *old)
{
	char path[PATH_MAX];
	int rc = remove_files(c, old, "/*")
			 ?: rf_text_file_remove(
				    rf_service_path(path, RF_SERVICES_DIR "/%s", old->name),
				    c->error);

	if (rc > 0)
		fprintf(stderr,
			"Service %s was converted. " RF_SERVICES_DIR
			"/%s.conf now defines it.\n",
			old->name, old->name);
	return rc < 0 ? rc : 0;
}

static int run_step(struct conversion *c, step_fn *step)
{
	for (const struct old_service *old = c->old; old < c->old + c->count; old++) {
		const int rc = step(c, old);
		const char *cause;

		if (!rc)
			continue;
		cause = strdupa(c->error);
		return rf_errmsg(c->error, RF_SERVICE_ERROR_BYTES, rc,
				 "Service %s of release 0.4.0 is not converted yet: %.330s See "
				 "FROM 0.4.0 in ringfence-upgrade(7).",
				 old->name, cause);
	}
	return 0;
}

static int write_guards(struct conversion *c)
{
	struct rf_service_list list;
	int rc = rf_service_load_all(&list, 0, c->error)
			 ?: rf_guards_update(&list, c->manager.bus, c->error);

	rf_service_list_free(&list);
	return rc;
}

static int convert(struct conversion *c)
{
	int rc = run_step(c, check_service) ?: run_step(c, save_edited_files) ?: run_step(c, write_definition);

	rc = rc ?: run_step(c, detach_service) ?: rf_manager_reload(&c->manager, c->error);
	rc = rc ?: run_step(c, mark_ready) ?: write_guards(c);
	rc = rc ?: run_step(c, remove_units) ?: rf_manager_reload(&c->manager, c->error);
	return rc ?: run_step(c, remove_rest);
}

int rf_service_convert_all(char error[RF_SERVICE_ERROR_BYTES])
{
	struct conversion c = {.error = error};
	int rc = rf_manager_open(&c.manager, error);

	load_old_services(&c);
	if (!rc && c.count)
		rc = convert(&c);
	while (c.count)
		free(c.old[--c.count].manifest);
	free(c.old);
	rf_manager_close(&c.manager);
	return rc;
}
