/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the members of a service: the units of --unit, the units that do their work, those that
 * can activate them, and those that cannot run without them or without the mounts.
 * org.freedesktop.systemd1(5) describes the properties.
 */
#include <argz.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "setup.h"

static bool is_timer(const char *unit)
{
	return !fnmatch("*.timer", unit, 0);
}

int setup_add_unit(struct setup *s, const char *unit)
{
	return setup_has_unit(&s->wanted, unit)
		       ? 0
		       : setup_set_key(s, is_timer(unit) ? "job" : "unit", unit);
}

/* Adds a unit, and explains that unless the installed service has it already. */
static int add_related_unit(struct setup *s, const char *unit, const char *subject,
			    const char *relation, const char *object)
{
	if (!s->is_step && !setup_has_unit(&s->installed, unit))
		note("%s %s %s, so %s runs only on the leader.", subject, relation, object,
		     unit);
	return setup_add_unit(s, unit);
}

static bool has_value(struct rf_bus_object *o, const char *property, const char *value)
{
	char text[PATH_MAX];

	return !strcmp(rf_bus_get_text(o, property, text), value);
}

static bool has_relation(struct rf_bus_object *o, const char *property, const char *unit)
{
	char **list = rf_bus_get_list(o, property);
	const bool has_unit = rf_bus_list_has(list, unit);

	rf_bus_free_list(list);
	return has_unit;
}

/* Returns true if a unit is enabled or active, or if it is inactive only as a member. */
static bool is_unit_in_use(const struct setup *s, struct rf_bus_object *o, const char *unit)
{
	return rf_bus_has_items(o, "Unit.WantedBy", "as") ||
	       rf_bus_has_items(o, "Unit.RequiredBy", "as") ||
	       has_value(o, "Unit.ActiveState", "active") ||
	       setup_has_unit(&s->installed, unit);
}

/* Returns the first directory of the service that any setting of a unit names, or NULL. */
static const char *find_named_directory(const struct setup *s, struct rf_bus_object *o)
{
	const char *directory;

	for (unsigned i = 0; (directory = rf_service_directory(&s->wanted, i)); i++)
		if (rf_bus_refers_to_directory(o, directory))
			break;
	return directory;
}

/* ---- The units that a member starts or is activated by ---- */

static bool belongs_to(const struct setup *s, struct rf_bus_object *owner, const char *unit,
		       struct rf_bus_object *o)
{
	if (rf_unit_is_activator(unit))
		return is_unit_in_use(s, o, unit);
	if (has_relation(owner, "Unit.ConsistsOf", unit) ||
	    has_relation(owner, "Unit.BoundBy", unit) || find_named_directory(s, o))
		return true;
	return rf_bus_is_umbrella(owner) && !rf_bus_has_items(owner, "Unit.ConsistsOf", "as");
}

static int examine_related_unit(struct setup *s, const char *name, struct rf_bus_object *owner,
				const char *unit, bool warns)
{
	struct rf_bus_object o = systemd_open_unit(unit);
	const bool is_activator = rf_unit_is_activator(unit);
	/* A service unit without default dependencies is a part of the early boot. */
	const bool can_move =
		has_value(&o, "Unit.LoadState", "loaded") &&
		(is_activator || rf_bus_get_number(&o, "Unit.DefaultDependencies", 'b'));
	const bool moves = can_move && belongs_to(s, owner, unit, &o);
	const int rc = systemd_close_unit(&o, unit);

	if (rc || owner->has_failed || !can_move)
		return rc;
	if (moves)
		return add_related_unit(s, unit, name,
					is_activator ? "is activated by" : "starts", unit);
	if (!is_activator && warns)
		note("%s also starts %s, which does not move. If that unit uses the volume, "
		     "add --unit %s.",
		     name, unit, unit);
	return 0;
}

/* Checks an umbrella unit that starts no member. */
static int examine_idle_unit(const char *name, const char *file)
{
	char template[PATH_MAX];

	snprintf(template, sizeof(template), "%.*s@.service",
		 (int)(strlen(file) - strlen(".service")), file);
	if (access(template, F_OK))
		return 0;
	return fail(RF_EXIT_BAD_VALUE,
		    "%s runs no program and starts no other unit. Specify an instance of %s "
		    "with --unit.",
		    name, basename(template));
}

static void add_unit_ids(struct setup *s, struct rf_bus_object *o)
{
	char text[PATH_MAX];

	for (int is_group = 0; is_group <= 1; is_group++)
		if (!rf_bus_get_number(o, "Service.DynamicUser", 'b') &&
		    *rf_bus_get_text(o, is_group ? "Service.Group" : "Service.User", text))
			setup_add_id(&s->local_ids, is_group, text);
}

static int examine_service_unit(struct setup *s, const char *name, struct rf_bus_object *o,
				bool warns)
{
	static const char *const relations[] = {"Unit.TriggeredBy", "Unit.Wants",
						"Unit.Requires", "Unit.BindsTo",
						"Unit.Upholds"};
	char text[PATH_MAX];
	bool has_worker = false;
	int rc = 0;

	for (size_t i = 0; i < sizeof(relations) / sizeof(*relations); i++) {
		char **list = rf_bus_get_list(o, relations[i]);

		for (char **unit = list; !rc && unit && *unit; unit++) {
			if (!setup_has_unit(&s->wanted, *unit) &&
			    !rf_unit_is_infrastructure(*unit) &&
			    (i ? !fnmatch("*.service", *unit, 0) : rf_unit_is_activator(*unit)))
				rc = examine_related_unit(s, name, o, *unit, warns);
			has_worker |= i && setup_has_unit(&s->wanted, *unit);
		}
		rf_bus_free_list(list);
	}
	add_unit_ids(s, o);
	if (rc || has_worker || !rf_bus_is_umbrella(o) ||
	    !has_value(o, "Unit.LoadState", "loaded") ||
	    !*rf_bus_get_text(o, "Unit.FragmentPath", text))
		return rc;
	return examine_idle_unit(name, text);
}

static int examine_activator_unit(struct setup *s, const char *name, struct rf_bus_object *o)
{
	char **services;
	int rc = 0;

	if (rf_bus_get_number(o, "Socket.Accept", 'b'))
		return fail(RF_EXIT_BAD_VALUE,
			    "--unit %s starts a unit for each connection, which is not "
			    "supported. Specify a .service unit.",
			    name);
	services = rf_bus_get_list(o, "Unit.Triggers");
	if (services && *services && !setup_has_unit(&s->wanted, *services))
		rc = fail(RF_EXIT_BAD_VALUE, "%s only activates another unit. Add --unit %s.",
			  name, *services);
	rf_bus_free_list(services);
	return rc;
}

/* ---- The units that depend on a member or on a mount ---- */

/* Holds for each member the units that systemd stops with it. */
static char **dependents[RF_SERVICE_UNITS_MAX][4];

static int load_dependents(const struct rf_service *w, unsigned member)
{
	static const char *const relations[] = {"Unit.RequiredBy", "Unit.BoundBy",
						"Unit.RequisiteOf", "Unit.ConsistsOf"};
	struct rf_bus_object o = systemd_open_unit(w->unit[member]);

	for (size_t i = 0; i < sizeof(relations) / sizeof(*relations); i++) {
		rf_bus_free_list(dependents[member][i]);
		dependents[member][i] = rf_bus_get_list(&o, relations[i]);
	}
	return systemd_close_unit(&o, w->unit[member]);
}

/* Returns one of the first `members` units, or a directory, without which a unit cannot run. */
static const char *find_requirement(const struct setup *s, unsigned members, const char *name,
				    struct rf_bus_object *o)
{
	const struct rf_service *w = &s->wanted;
	const char *found = NULL, *directory;
	char **list;

	for (unsigned k = 0; k < members; k++)
		for (size_t i = 0; i < sizeof(*dependents) / sizeof(**dependents); i++)
			if (rf_bus_list_has(dependents[k][i], name))
				return w->unit[k];
	list = w->mounts ? rf_bus_get_list(o, "Unit.RequiresMountsFor") : NULL;
	for (char **path = list; !found && path && *path; path++)
		for (unsigned k = 0; !found && (directory = rf_service_directory(w, k)); k++)
			found = rf_path_is_within(*path, directory) ? directory : NULL;
	rf_bus_free_list(list);
	return found;
}

/* Stores a timer that is in use and starts a unit, or "". */
static int find_timer(const struct setup *s, struct rf_bus_object *o, char timer[PATH_MAX])
{
	char **list = rf_bus_get_list(o, "Unit.TriggeredBy");
	int rc = 0;

	*timer = 0;
	for (char **unit = list; !rc && !*timer && unit && *unit; unit++) {
		struct rf_bus_object t;

		if (!is_timer(*unit))
			continue;
		t = systemd_open_unit(*unit);
		if (setup_has_unit(&s->wanted, *unit) || is_unit_in_use(s, &t, *unit))
			snprintf(timer, PATH_MAX, "%s", *unit);
		rc = systemd_close_unit(&t, *unit);
	}
	rf_bus_free_list(list);
	return rc;
}

static bool is_in_other_service(const struct setup *s, const struct rf_service_list *all,
				const char *unit)
{
	for (const struct rf_service_entry *e = all->entry; e < all->entry + all->count; e++)
		if (strcmp(e->service.name, s->name) && setup_has_unit(&e->service, unit))
			return true;
	return false;
}

/* systemd stops a unit with the units that it requires, and nothing would start it again. */
static int examine_outside_unit(struct setup *s, const struct rf_service_list *all,
				const char *name, struct rf_bus_object *o, const char *needed,
				bool warns)
{
	const char *unit;
	const char *named = needed || !warns ? NULL : find_named_directory(s, o);
	char timer[PATH_MAX];
	int rc;

	if ((!needed && !named) || rf_bus_get_number(o, "Unit.Transient", 'b') ||
	    !rf_bus_get_number(o, "Unit.DefaultDependencies", 'b'))
		return 0;
	rc = find_timer(s, o, timer);
	unit = *timer ? timer : name;
	if (rc || setup_has_unit(&s->wanted, unit) || (!*timer && !is_unit_in_use(s, o, name)))
		return rc;
	if (needed && !is_in_other_service(s, all, unit))
		return add_related_unit(s, unit, name, "requires", needed);
	if (warns)
		note("Warning: %s %s %s, but does not move with service %s. If it needs the "
		     "data, add --unit %s.",
		     name, needed ? "requires" : "names", needed ?: named, s->name, unit);
	return 0;
}

struct unit_names {
	char *list; /* An argz(3) vector. */
	size_t bytes;
};

static void collect_unit_name(const struct rf_bus_unit *unit, void *ctx)
{
	struct unit_names *names = ctx;

	if (!strcmp(unit->load, "loaded") && fnmatch("ringfence-*", unit->name, 0) &&
	    !rf_unit_is_infrastructure(unit->name) &&
	    argz_add(&names->list, &names->bytes, unit->name))
		check_alloc(NULL);
}

/* systemd has loaded each unit that is enabled or active, or that such a timer starts. */
static int add_dependent_units(struct setup *s, bool warns)
{
	struct rf_bus_object o = systemd_open_unit("-.slice");
	const char *own_path = o.path;
	const unsigned members = s->wanted.units;
	char error[RF_SERVICE_ERROR_BYTES], *path;
	struct unit_names names = {0};
	struct rf_service_list all;
	int rc = rf_service_load_all(&all, 0, error) ? fail(RF_EXIT_IO, "%s", error) : 0;

	for (unsigned i = 0; !rc && i < members; i++)
		rc = load_dependents(&s->wanted, i);
	o.has_failed = o.has_failed || rf_bus_list_units(o.bus, (char *[]){"*.service", NULL},
							 true, collect_unit_name, &names) < 0;
	for (const char *name = NULL;
	     !rc && !o.has_failed && (name = argz_next(names.list, names.bytes, name));) {
		if (setup_has_unit(&s->wanted, name))
			continue;
		if (sd_bus_path_encode(RF_SYSTEMD_PATH "/unit", name, &path) < 0)
			check_alloc(NULL);
		o.path = path;
		rc = examine_outside_unit(s, &all, name, &o,
					  find_requirement(s, members, name, &o), warns);
		free(path);
	}
	o.path = own_path;
	free(names.list);
	rf_service_list_free(&all);
	return systemd_close_unit(&o, "*.service") ?: rc;
}

/* ---- The whole list ---- */

/*
 * Returns true if a timer of the service starts this unit, which then is a job. systemd unloads
 * an idle timer at once, so TriggeredBy= of the unit may omit it.
 */
static bool is_job_unit(const struct setup *s, const char *unit, struct rf_bus_object *o)
{
	bool is_triggered = false;

	for (unsigned i = 0; !is_triggered && i < s->wanted.jobs; i++) {
		struct rf_bus_object timer = systemd_open_unit(s->wanted.job[i]);

		is_triggered = has_relation(&timer, "Unit.Triggers", unit);
		o->has_failed |= systemd_close_unit(&timer, s->wanted.job[i]) != 0;
	}
	return is_triggered && !rf_bus_get_number(o, "Service.RemainAfterExit", 'b');
}

int setup_resolve_units(struct setup *s)
{
	const struct rf_service given = s->wanted;
	const char *unit;
	int rc = 0;

	s->wanted.units = s->wanted.jobs = 0;
	/* The timers come first, because they show which service units are jobs. */
	for (int pass = 0; pass < 2; pass++)
		for (unsigned i = 0; !rc && (unit = setup_get_unit(&given, i)); i++) {
			struct rf_bus_object o;
			char id[PATH_MAX];
			bool is_job;

			if (is_timer(unit) == pass)
				continue;
			if (!systemd_is_running()) {
				rc = setup_add_unit(s, unit);
				continue;
			}
			o = systemd_open_unit(unit);
			rf_bus_get_text(&o, "Unit.Id", id);
			is_job = is_job_unit(s, id, &o);
			rc = systemd_close_unit(&o, unit) ?: is_job ? 0 : setup_add_unit(s, id);
			if (is_job)
				note("%s is a job, so it runs only when its timer is due.",
				     unit);
		}
	return rc;
}

int setup_add_members(struct setup *s, bool warns)
{
	const struct rf_service *w = &s->wanted;
	unsigned examined = 0;
	int rc = 0;

	if (!systemd_is_running())
		return 0;
	do {
		for (; !rc && examined < w->units; examined++) {
			const char *name = w->unit[examined];
			struct rf_bus_object o = systemd_open_unit(name);

			rc = rf_unit_is_activator(name)
				     ? examine_activator_unit(s, name, &o)
				     : examine_service_unit(s, name, &o, warns);
			rc = systemd_close_unit(&o, name) ?: rc;
		}
		rc = rc ?: add_dependent_units(s, false);
	} while (!rc && examined < w->units);
	/* The search for a name reads all properties of all units, so it is not repeated. */
	return rc || !warns || s->installed.mounts ? rc : add_dependent_units(s, true);
}
