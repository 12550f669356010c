/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the members of a service: the units of --unit, the units that do their work, and the
 * units that can activate them. org.freedesktop.systemd1(5) describes the properties.
 */
#include <fnmatch.h>
#include <glob.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tools/cli/lib/service/spec.h"
#include "tools/cli/lib/hosts/hosts.h"

static bool is_member(const struct service_spec *r, const char *unit)
{
	for (unsigned i = 0; i < r->members; i++)
		if (!strcmp(r->member[i], unit))
			return true;
	return false;
}

static int add_member(struct service_spec *r, const char *unit)
{
	if (is_member(r, unit))
		return 0;
	if (r->members == SPEC_UNITS_MAX)
		return fail(
			RF_EXIT_BAD_VALUE,
			"The service has more than %u units. Split it into several services.",
			SPEC_UNITS_MAX);
	strcpy(r->member[r->members++], unit);
	return 0;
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

/* Decides whether a unit that the member `owner` pulls in or is activated by is a member too.
 */
static bool belongs_to(const struct service_spec *r, struct rf_bus_object *owner,
		       const char *unit, struct rf_bus_object *o)
{
	if (is_activator_unit(unit))
		return rf_bus_has_items(o, "Unit.WantedBy", "as") ||
		       rf_bus_has_items(o, "Unit.RequiredBy", "as") ||
		       has_value(o, "Unit.ActiveState", "active");
	if (has_relation(owner, "Unit.ConsistsOf", unit) ||
	    has_relation(owner, "Unit.BoundBy", unit))
		return true;
	for (unsigned i = 0; i < r->mounts.count; i++)
		if (rf_bus_refers_to_directory(o, r->mount[i].directory))
			return true;
	return rf_bus_is_umbrella(owner) && !rf_bus_has_items(owner, "Unit.ConsistsOf", "as");
}

static int examine_related_unit(struct service_spec *r, const char *name,
				struct rf_bus_object *owner, const char *unit)
{
	struct rf_bus_object o = systemd_open_unit(unit);
	const bool is_activator = is_activator_unit(unit);
	/* A service unit without default dependencies is a part of the early boot. */
	const bool can_move =
		has_value(&o, "Unit.LoadState", "loaded") &&
		(is_activator || rf_bus_get_number(&o, "Unit.DefaultDependencies", 'b'));
	const bool moves = can_move && belongs_to(r, owner, unit, &o);
	const int rc = systemd_close_unit(&o, unit);

	if (rc || owner->has_failed || !can_move)
		return rc;
	if (moves) {
		note("%s %s %s, so both units run only on the leader.", name,
		     is_activator ? "is activated by" : "starts", unit);
		return add_member(r, unit);
	}
	if (!is_activator)
		note("%s also starts %s, which does not move. If that unit uses the volume, "
		     "add "
		     "--unit %s.",
		     name, unit, unit);
	return 0;
}

/* Checks an umbrella unit that starts no member. */
static int examine_idle_unit(const char *name, const char *file)
{
	char template[PATH_MAX];

	snprintf(template, sizeof(template), "%.*s@.service",
		 (int)(strlen(file) - strlen(".service")), file);
	if (!access(template, F_OK))
		return fail(RF_EXIT_BAD_VALUE,
			    "%s runs no program and starts no other unit. Specify an instance "
			    "of %s with --unit.",
			    name, basename(template));
	note("Warning: %s runs no program, so its state does not show that the service works.",
	     name);
	return 0;
}

static int examine_service_unit(struct service_spec *r, const char *name,
				struct rf_bus_object *o, struct service *s)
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
			if (!is_member(r, *unit) && !is_infrastructure_unit(*unit) &&
			    (i ? !fnmatch("*.service", *unit, 0) : is_activator_unit(*unit)))
				rc = examine_related_unit(r, name, o, *unit);
			has_worker |= i && is_member(r, *unit);
		}
		rf_bus_free_list(list);
	}
	for (int is_group = 0; is_group <= 1; is_group++)
		if (!rf_bus_get_number(o, "Service.DynamicUser", 'b') &&
		    *rf_bus_get_text(o, is_group ? "Service.Group" : "Service.User", text))
			service_add_id(s, is_group, text);
	if (rc || has_worker || !rf_bus_is_umbrella(o) ||
	    !has_value(o, "Unit.LoadState", "loaded") ||
	    !*rf_bus_get_text(o, "Unit.FragmentPath", text))
		return rc;
	return examine_idle_unit(name, text);
}

static int examine_activator_unit(const struct service_spec *r, unsigned i,
				  struct rf_bus_object *o)
{
	char **services;
	int rc = 0;

	if (rf_bus_get_number(o, "Socket.Accept", 'b'))
		return fail(RF_EXIT_BAD_VALUE,
			    "--unit %s starts a unit for each connection, which is not "
			    "supported. Specify a .service unit.",
			    r->member[i]);
	services = i < r->units.count ? rf_bus_get_list(o, "Unit.Triggers") : NULL;
	if (services && *services && !is_member(r, *services))
		rc = fail(RF_EXIT_BAD_VALUE, "%s only activates another unit. Add --unit %s.",
			  r->member[i], *services);
	rf_bus_free_list(services);
	return rc;
}

/* Adds a unit of --unit under its primary name. */
static int add_named_unit(struct service_spec *r, const char *unit)
{
	struct rf_bus_object o;
	char id[PATH_MAX];

	if (!systemd_is_running())
		return add_member(r, unit);
	o = systemd_open_unit(unit);
	rf_bus_get_text(&o, "Unit.Id", id);
	return systemd_close_unit(&o, unit) ?: add_member(r, id);
}

static int compare_unit_names(const void *a, const void *b)
{
	return strcmp(a, b);
}

int spec_examine_units(struct service_spec *r, struct service *s)
{
	int rc = 0;

	for (unsigned i = 0; !rc && i < r->units.count; i++)
		rc = add_named_unit(r, r->unit[i]);
	for (unsigned i = 0; !rc && i < r->members && systemd_is_running(); i++) {
		struct rf_bus_object o = systemd_open_unit(r->member[i]);
		const int examined = is_activator_unit(r->member[i])
					     ? examine_activator_unit(r, i, &o)
					     : examine_service_unit(r, r->member[i], &o, s);

		rc = systemd_close_unit(&o, r->member[i]) ?: examined;
	}
	/* systemd lists dependencies in a random order, which must not change the generated
	 * files. */
	qsort(r->member, r->members, sizeof(*r->member), compare_unit_names);
	return rc;
}

/* `systemctl disable` would also remove the aliases of a unit, and its links from other
 * services. */
unsigned spec_disable_units(const struct service_spec *r, bool applies)
{
	char pattern[PATH_MAX];
	unsigned count = 0;
	glob_t links;

	for (unsigned i = 0; i < r->members; i++) {
		snprintf(pattern, sizeof(pattern),
			 UNITS_DIR "/{multi-user,graphical,default,sockets,timers,paths}."
				   "target.{wants,requires}/%s",
			 r->member[i]);
		if (glob(pattern, GLOB_BRACE | GLOB_NOESCAPE, NULL, &links))
			continue;
		for (size_t k = 0; k < links.gl_pathc; k++)
			count += !applies || !service_file_remove(links.gl_pathv[k]);
		note("%s %s disabled, because the leader starts it instead of the boot.",
		     r->member[i], applies ? "was" : "would be");
		globfree(&links);
	}
	return count;
}

int spec_stop_units(const struct service_spec *r)
{
	const char *argv[SPEC_UNITS_MAX + 4] = {"systemctl", "stop", "--quiet"};
	const struct host_command command = {.argv = argv, .timeout_ms = HOST_NO_TIMEOUT};
	int status;

	for (unsigned i = 0; i < r->members; i++)
		argv[3 + i] = r->member[i];
	status = r->members ? host_run(hosts_local(), &command, NULL) : 0;
	/* The daemon would treat an earlier failure as a reason to hand the volume over. */
	argv[1] = "reset-failed";
	if (r->members && !status)
		status = host_run(hosts_local(), &command, NULL);
	return status ? host_report_failure(hosts_local(), status, "stop the units") : 0;
}
