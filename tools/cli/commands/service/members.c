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

static bool is_bound(const struct service *s, const char *unit)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), UNITS_DIR "/%s.d/ringfence-%s.conf", unit, s->name);
	return service_has_file(s, path);
}

/* Returns true for a unit that runs nothing itself, like Debian's postgresql.service. */
static bool is_umbrella(const char *properties)
{
	const char *start = unit_property(properties, "ExecStart");

	return !strstr(start, "\nExecStart=") &&
	       !fnmatch("{ path=?(/usr)?(/bin/)@(true|echo) *", start, FNM_EXTMATCH);
}

/* Decides whether a unit that the member `owner` pulls in or is activated by is a member too.
 */
static bool belongs_to(const struct service_spec *r, const char *owner, const char *unit,
		       const char *properties)
{
	if (is_activator_unit(unit))
		return unit_property_has(properties, "WantedBy", NULL) ||
		       unit_property_has(properties, "RequiredBy", NULL) ||
		       unit_property_has(properties, "ActiveState", "active");
	if (unit_property_has(owner, "ConsistsOf", unit) ||
	    unit_property_has(owner, "BoundBy", unit))
		return true;
	for (unsigned i = 0; i < r->mounts.count; i++)
		for (const char *at = properties; (at = strstr(at + 1, r->mount[i].directory));)
			if (strchr("= ", at[-1]) &&
			    strchr("/ \n", at[strlen(r->mount[i].directory)]))
				return true;
	return is_umbrella(owner) && !unit_property_has(owner, "ConsistsOf", NULL);
}

static int examine_related_unit(struct service_spec *r, const char *name, const char *owner,
				const char *unit)
{
	char *properties = systemctl_read_properties(unit);
	const bool is_activator = is_activator_unit(unit);
	int rc = properties ? 0 : RF_EXIT_UNREACHABLE;

	/* A service unit without default dependencies is a part of the early boot. */
	if (!rc && unit_property_has(properties, "LoadState", "loaded") &&
	    (is_activator || unit_property_has(properties, "DefaultDependencies", "yes"))) {
		if (belongs_to(r, owner, unit, properties)) {
			note("%s %s %s, so both units run only on the leader.", name,
			     is_activator ? "is activated by" : "starts", unit);
			rc = add_member(r, unit);
		} else if (!is_activator) {
			note("%s also starts %s, which does not move. If that unit uses the "
			     "volume, add --unit %s.",
			     name, unit, unit);
		}
	}
	free(properties);
	return rc;
}

static int examine_service_unit(struct service_spec *r, const char *name,
				const char *properties, struct service *s)
{
	static const char *const relations[] = {"TriggeredBy", "Wants", "Requires", "BindsTo",
						"Upholds"};
	char word[UNIT_NAME_BYTES], template[PATH_MAX];
	const char *list;
	bool has_worker = false;
	int rc = 0;

	for (size_t i = 0; i < sizeof(relations) / sizeof(*relations); i++)
		for (list = unit_property(properties, relations[i]);
		     !rc && unit_next_word(&list, word);) {
			if (!is_member(r, word) && !is_infrastructure_unit(word) &&
			    (i ? !fnmatch("*.service", word, 0) : is_activator_unit(word)))
				rc = examine_related_unit(r, name, properties, word);
			has_worker |= i && is_member(r, word);
		}
	for (int is_group = 0; is_group <= 1; is_group++) {
		list = unit_property(properties, is_group ? "Group" : "User");
		if (unit_next_word(&list, word) &&
		    !unit_property_has(properties, "DynamicUser", "yes"))
			service_add_id(s, is_group, word);
	}
	list = unit_property(properties, "FragmentPath");
	if (rc || has_worker || !is_umbrella(properties) || !unit_next_word(&list, word))
		return rc;
	snprintf(template, sizeof(template), "%.*s@", (int)(strlen(word) - strlen(".service")),
		 word);
	if (!access(strcat(template, ".service"), F_OK))
		return fail(RF_EXIT_BAD_VALUE,
			    "%s runs no program and starts no other unit. Specify an instance "
			    "of %s with --unit.",
			    name, basename(template));
	note("Warning: %s runs no program, so its state does not show that the service works.",
	     name);
	return 0;
}

/* Adds a unit of --unit under its primary name, unless an earlier release has bound its alias.
 */
static int add_named_unit(struct service_spec *r, const struct service *installed,
			  const char *unit)
{
	char name[UNIT_NAME_BYTES], *properties;
	const char *id;

	if (!systemd_is_running() || is_bound(installed, unit))
		return add_member(r, unit);
	properties = systemctl_read_properties(unit);
	if (!properties)
		return RF_EXIT_UNREACHABLE;
	id = unit_property(properties, "Id");
	unit = unit_next_word(&id, name) ? name : unit;
	free(properties);
	return add_member(r, unit);
}

static int compare_unit_names(const void *a, const void *b)
{
	return strcmp(a, b);
}

int spec_examine_units(struct service_spec *r, const struct service *installed,
		       struct service *s)
{
	int rc = 0;

	for (unsigned i = 0; !rc && i < r->units.count; i++)
		rc = add_named_unit(r, installed, r->unit[i]);
	for (unsigned i = 0; !rc && i < r->members && systemd_is_running(); i++) {
		char *properties = systemctl_read_properties(r->member[i]),
		     service[UNIT_NAME_BYTES];
		const char *list = unit_property(properties ?: "", "Triggers");

		if (!properties)
			rc = RF_EXIT_UNREACHABLE;
		else if (!is_activator_unit(r->member[i]))
			rc = examine_service_unit(r, r->member[i], properties, s);
		else if (unit_property_has(properties, "Accept", "yes"))
			rc = fail(RF_EXIT_BAD_VALUE,
				  "--unit %s starts a unit for each connection, which is not "
				  "supported. Specify a .service unit.",
				  r->member[i]);
		else if (i < r->units.count && unit_next_word(&list, service) &&
			 !is_member(r, service))
			rc = fail(RF_EXIT_BAD_VALUE,
				  "%s only activates another unit. Add --unit %s.",
				  r->member[i], service);
		free(properties);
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
