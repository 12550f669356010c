/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Writes and replaces the drop-ins of the units of each service. See guards.h. */
#include <errno.h>
#include <fnmatch.h>
#include <glob.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "daemon/lib/sys/errmsg.h"
#include "daemon/service/checks/profile.h"
#include "daemon/service/copy_marker.h"
#include "daemon/service/local_request.h"
#include "daemon/service/stop/units.h"
#include "daemon/service/text_file.h"
#include "guards.h"

#define HEADER "# ringfence maintains this file. Put your own settings into another drop-in.\n"
/* A filesystem can be unmounted at any time, also while no supervisor runs. */
#define MOUNT_SETTING "\nConditionPathIsMountPoint="
#define REMOVAL_NAME "after-ringfence.conf"
#define MEMBERS_MAX 128u

struct member {
	char unit[RF_SERVICE_UNIT_BYTES];
	bool is_job;          /* A timer starts this unit. */
	bool precedes_daemon; /* systemd orders this unit before ringfenced.service. */
};

/* Holds the units that one service guards. */
struct members {
	bool is_complete;
	unsigned count;
	struct member member[MEMBERS_MAX];
};

struct update {
	const struct rf_service_list *list;
	struct members *members; /* Has one element for each entry of the list. */
	sd_bus *bus;
	char *error;
	int rc;
};

bool rf_is_guard(const char *text)
{
	return text && !strncmp(text, HEADER, strlen(HEADER));
}

static bool has_member(const struct members *m, const char *unit)
{
	for (unsigned i = 0; i < m->count; i++)
		if (!strcmp(m->member[i].unit, unit))
			return true;
	return false;
}

/* Returns a list property of a unit, or with `property` NULL the units behind it. */
static char **query_related_units(sd_bus *bus, struct members *m, const char *unit,
				  const char *property)
{
	char *path = NULL, **related = NULL;
	struct rf_bus_object o = {.bus = bus};

	o.has_failed = sd_bus_path_encode(RF_SYSTEMD_PATH "/unit", unit, &path) < 0;
	o.path = path;
	if (path)
		related = property ? rf_bus_get_list(&o, property) : rf_bus_get_members(&o);
	m->is_complete &= !o.has_failed;
	free(path);
	return related;
}

/*
 * Ordering such a unit after the daemon would form a cycle, which systemd breaks at each boot
 * by deleting any of its jobs (transaction_verify_order_one() in its transaction.c).
 */
static bool precedes_daemon(sd_bus *bus, struct members *m, const char *unit)
{
	const int rc = rf_bus_precedes_daemon(bus, unit);

	m->is_complete &= rc >= 0;
	return rc > 0;
}

/* A unit that precedes the daemon serves the host, so it belongs to a service only if listed.
 */
static void add_member(sd_bus *bus, struct members *m, const char *unit, bool is_job,
		       bool is_listed)
{
	struct member new = {.is_job = is_job};

	if (has_member(m, unit) || rf_unit_is_infrastructure(unit))
		return;
	new.precedes_daemon =
		bus && !rf_unit_is_activator(unit) && precedes_daemon(bus, m, unit);
	if (new.precedes_daemon && !is_listed)
		return;
	if (m->count == MEMBERS_MAX) {
		m->is_complete = false;
		return;
	}
	snprintf(new.unit, sizeof(new.unit), "%s", unit);
	m->member[m->count++] = new;
}

/* A unit whose condition fails still starts the units that it wants, so they need a guard too.
 */
static void add_related_units(sd_bus *bus, struct members *m, const struct member *owner)
{
	const bool is_job = owner->is_job || !fnmatch("*.timer", owner->unit, 0);
	char **related =
		query_related_units(bus, m, owner->unit,
				    rf_unit_is_activator(owner->unit) ? "Unit.Triggers" : NULL);

	for (char **unit = related; unit && *unit; unit++)
		if (!fnmatch("*.service", *unit, 0))
			add_member(bus, m, *unit, is_job, false);
	rf_bus_free_list(related);
}

static void find_members(struct update *u, const struct rf_service *s, struct members *m)
{
	m->is_complete = true;
	for (unsigned i = 0; i < s->units; i++)
		add_member(u->bus, m, s->unit[i], false, true);
	for (unsigned i = 0; i < s->jobs; i++)
		add_member(u->bus, m, s->job[i], true, true);
	for (unsigned i = 0; u->bus && m->is_complete && i < m->count; i++)
		add_related_units(u->bus, m, &m->member[i]);
	if (!m->is_complete)
		u->rc = rf_errmsg(u->error, RF_SERVICE_ERROR_BYTES, -EIO,
				  "Service %s: systemd did not list the units that belong to "
				  "it, or they are more than %u. Check `systemctl status`.",
				  s->name, MEMBERS_MAX);
}

/* Gives a file this text, or removes it if `text` is NULL. Returns false after a failure. */
static bool change_file(struct update *u, const char *path, const char *text)
{
	char marker[PATH_MAX], error[RF_SERVICE_ERROR_BYTES], *old;
	const bool is_absent = rf_text_file_read(path, &old, error) == -ENOENT;
	const bool is_same = text ? old && !strcmp(old, text) : is_absent;
	int rc;

	free(old);
	if (is_same)
		return true;
	rc = rf_text_file_write(rf_service_path(marker, RF_GUARDS_CHANGED), "", error);
	if (rc >= 0)
		rc = text ? rf_text_file_write(path, text, error)
			  : rf_text_file_remove(path, error);
	if (rc < 0)
		u->rc = rf_errmsg(u->error, RF_SERVICE_ERROR_BYTES, rc, "%s", error);
	return rc >= 0;
}

static void print_service_settings(FILE *f, const struct rf_service *s, const struct member *m,
				   const struct rf_profiles *profiles)
{
	if (!m->precedes_daemon)
		fputs("# At a shutdown, the unit stops while the daemon still provides the "
		      "storage.\n"
		      "After=ringfenced-services.target\n",
		      f);
	for (unsigned i = 0; i < s->mounts; i++)
		fprintf(f, "%s%s\n", &MOUNT_SETTING[1], s->mount[i].path);
	for (unsigned i = 0; i < s->binds; i++)
		fprintf(f, "%s%s\n", &MOUNT_SETTING[1], s->bind[i].path);
	fputs("\n[Service]\n# Processes that remain after the stop timeout are killed.\n"
	      "TimeoutStopFailureMode=kill\nSendSIGKILL=yes\n",
	      f);
	if (s->stop_timeout_ms)
		fprintf(f, "TimeoutStopSec=%ums\n", s->stop_timeout_ms);
	if (!m->is_job)
		fputs("# The supervisor ends a start that makes no "
		      "progress.\nTimeoutStartSec=infinity\n",
		      f);
	for (const struct rf_server_profile *p = profiles->profile;
	     p < profiles->profile + profiles->count; p++)
		if (*p->unit_setting && !strcmp(p->unit, m->unit))
			fprintf(f, "# These settings are from the profile %s.\n%s\n", p->name,
				p->unit_setting);
}

static void write_guard(struct update *u, const struct rf_service *s, const struct member *m,
			const struct rf_profiles *profiles)
{
	char path[PATH_MAX], *text;
	size_t bytes;
	FILE *f = open_memstream(&text, &bytes);

	if (!f)
		abort();
	fprintf(f,
		HEADER "# The unit belongs to service %1$s, and starts only on the leader of "
		       "volume %2$s.\n"
		       "[Unit]\nConditionPathExists=" RF_SERVICES_RUN_DIR
		       "/%1$s/" RF_SERVICE_READY_FILE "\n"
		       "ConditionPathExists=!" RF_UNITS_HOLD_PREFIX
		       "%2$s\nIgnoreOnIsolate=yes\n",
		s->name, s->volume);
	if (rf_unit_is_activator(m->unit))
		fputs("# At a shutdown, the unit would otherwise stop only after the daemon "
		      "that waits for it.\n"
		      "DefaultDependencies=no\n",
		      f);
	else
		print_service_settings(f, s, m, profiles);
	if (fclose(f))
		abort();
	if (change_file(u,
			rf_service_path(path, RF_UNITS_DIR "/%s.d/ringfence-%s.conf", m->unit,
					s->name),
			text))
		change_file(u,
			    rf_service_path(path, RF_UNITS_DIR "/%s.d/" REMOVAL_NAME, m->unit),
			    NULL);
	free(text);
}

static void write_guards(struct update *u, const struct rf_service *s, struct members *m)
{
	char ignored[RF_SERVICE_ERROR_BYTES];
	struct rf_profiles profiles;

	/* The rehearsal reports a profile that is invalid. */
	rf_profiles_load(&profiles, s, ignored);
	find_members(u, s, m);
	for (unsigned i = 0; i < m->count; i++)
		write_guard(u, s, &m->member[i], &profiles);
}

/* Lets a unit start only while the directories that its guard lists are mount points. */
static bool write_removal_guard(struct update *u, const char *unit, const char *guard)
{
	char path[PATH_MAX], *text;
	bool is_done = true, has_mount = false;
	size_t bytes;
	FILE *f = open_memstream(&text, &bytes);

	if (!f)
		abort();
	fputs("# The data of this unit is on a volume of ringfence, so any local files are "
	      "outdated.\n"
	      "# Mount the data, or restore it and delete this file.\n[Unit]\n",
	      f);
	while ((guard = strstr(guard, MOUNT_SETTING))) {
		guard += strlen(MOUNT_SETTING);
		snprintf(path, sizeof(path), "%.*s", (int)strcspn(guard, "\n"), guard);
		/* After an interrupted copy, the local files are still the only data. */
		if (rf_copy_get_state(path) == RF_COPY_NONE)
			has_mount = fprintf(f, "AssertPathIsMountPoint=%s\n", path);
	}
	if (fclose(f))
		abort();
	if (has_mount)
		is_done = change_file(
			u, rf_service_path(path, RF_UNITS_DIR "/%s.d/" REMOVAL_NAME, unit),
			text);
	if (has_mount && is_done)
		fprintf(stderr,
			"%s starts only while its data is mounted, because local files would "
			"be outdated. After you have restored the data locally, delete %s and "
			"run `systemctl daemon-reload`.\n",
			unit, path);
	free(text);
	return is_done;
}

static void release_guard(struct update *u, const char *path)
{
	char unit[RF_SERVICE_UNIT_BYTES + 2], name[RF_NAME_BYTES + 8],
		ignored[RF_SERVICE_ERROR_BYTES], *text;
	const struct rf_service_entry *e;
	bool has_other_service = false;

	if (sscanf(path + strlen(rf_service_root), RF_UNITS_DIR "/%257[^/]/ringfence-%71s",
		   unit, name) != 2 ||
	    !strchr(name, '.') || !strchr(unit, '.'))
		return;
	*strrchr(unit, '.') = 0;
	*strrchr(name, '.') = 0;
	e = rf_service_find(u->list, name);
	if (e && (!u->members[e - u->list->entry].is_complete ||
		  has_member(&u->members[e - u->list->entry], unit)))
		return;
	for (unsigned i = 0; i < u->list->count; i++)
		has_other_service |= has_member(&u->members[i], unit);
	rf_text_file_read(path, &text, ignored);
	if (rf_is_guard(text) && (has_other_service || write_removal_guard(u, unit, text)) &&
	    change_file(u, path, NULL))
		rmdir(dirname(
			strdupa(path))); /* The directory is removed only if it is empty. */
	free(text);
}

int rf_guards_update(const struct rf_service_list *list, sd_bus *bus, char *error)
{
	struct update u = {list, calloc(list->count + 1, sizeof(*u.members)), bus, error, 0};
	char pattern[PATH_MAX];
	glob_t guards;

	if (!u.members)
		abort();
	for (unsigned i = 0; i < list->count; i++)
		if (list->entry[i].is_usable)
			write_guards(&u, &list->entry[i].service, &u.members[i]);
	/* After a failure, a unit may lack the guard that would replace its old one. */
	if (!u.rc && !glob(rf_service_path(pattern, RF_UNITS_DIR "/*.d/ringfence-*.conf"), 0,
			   NULL, &guards)) {
		for (size_t i = 0; i < guards.gl_pathc; i++)
			release_guard(&u, guards.gl_pathv[i]);
		globfree(&guards);
	}
	free(u.members);
	return u.rc;
}
