/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads the relations of the units (org.freedesktop.systemd1(5)). See members.h. */
#include <errno.h>
#include <fnmatch.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/service/local_request.h"
#include "daemon/service/systemd_bus.h"
#include "members.h"

#define GUARD_DIRECTORY "/etc/systemd/system/"

struct member_search {
	sd_bus *bus;
	bool has_failed, has_too_many;
	unsigned count;
	struct candidate {
		struct member member;
		bool is_listed, is_placed;
		char **after, **binds_to, **wanted_by, **triggered_by;
	} candidate[MEMBERS_MAX];
};

static struct candidate *find_candidate(struct member_search *q, const char *name)
{
	for (struct candidate *c = q->candidate; c < q->candidate + q->count; c++)
		if (!strcmp(c->member.name, name))
			return c;
	return NULL;
}

static void describe_candidate(struct candidate *c, struct rf_bus_object *o)
{
	const char *name = c->member.name;
	char type[PATH_MAX];

	c->member.role = !fnmatch("*.timer", name, 0) ? MEMBER_TIMER
			 : rf_unit_is_activator(name) ? MEMBER_ACTIVATOR
						      : MEMBER_MAIN;
	c->member.is_oneshot = !fnmatch("*.service", name, 0) &&
			       !strcmp(rf_bus_get_text(o, "Service.Type", type), "oneshot");
	c->after = rf_bus_get_list(o, "Unit.After");
	c->binds_to = rf_bus_get_list(o, "Unit.BindsTo");
	c->wanted_by = rf_bus_get_list(o, "Unit.WantedBy");
	c->triggered_by = rf_bus_get_list(o, "Unit.TriggeredBy");
}

/* systemd sends the signals of a unit only under its primary name. */
static void add_candidate(struct member_search *q, const char *name, bool is_listed)
{
	struct rf_bus_object o = {.bus = q->bus, .has_failed = q->has_failed};
	char *path = NULL, id[PATH_MAX];

	o.has_failed |= sd_bus_path_encode(RF_SYSTEMD_PATH "/unit", name, &path) < 0;
	o.path = path;
	if (*rf_bus_get_text(&o, "Unit.Id", id) && !find_candidate(q, id) &&
	    !(q->has_too_many |= q->count == MEMBERS_MAX)) {
		struct candidate *c = &q->candidate[q->count++];

		snprintf(c->member.name, sizeof(c->member.name), "%.255s", id);
		c->is_listed = is_listed;
		describe_candidate(c, &o);
	}
	q->has_failed |= o.has_failed;
	free(path);
}

static void add_guarded_units(struct member_search *q, const char *service)
{
	char pattern[PATH_MAX];
	glob_t files = {0};

	snprintf(pattern, sizeof(pattern), GUARD_DIRECTORY "*.d/ringfence-%s.conf", service);
	glob(pattern, 0, NULL, &files);
	for (size_t i = 0; i < files.gl_pathc; i++) {
		char *name = files.gl_pathv[i] + strlen(GUARD_DIRECTORY);

		strrchr(name, '/')[-2] = 0;
		if (!strstr(name, "@.") && fnmatch("*.target", name, 0))
			add_candidate(q, name, false);
	}
	globfree(&files);
}

/*
 * A service that the file lists must run even if it has a socket or a timer, unless it is a
 * oneshot job. One that the file does not list runs only when it is triggered.
 */
static void classify_candidate(struct member_search *q, struct candidate *c)
{
	for (const struct candidate *other = q->candidate; other < q->candidate + q->count;
	     other++) {
		const char *name = other->member.name;

		c->member.is_optional |= rf_bus_list_has(c->wanted_by, name);
		if (rf_bus_list_has(c->triggered_by, name) &&
		    (c->member.is_oneshot || (!c->is_listed && other->is_listed)))
			c->member.role = MEMBER_TRIGGERED;
	}
}

/* systemd orders only the jobs that are queued, so they must be requested in order. */
static void place_candidate(struct member_search *q, struct candidate *c, struct members *list)
{
	if (!c || c->is_placed)
		return;
	c->is_placed = true;
	for (char **name = c->after; name && *name; name++)
		place_candidate(q, find_candidate(q, *name), list);
	list->member[list->count++] = c->member;
}

static void add_bindings(struct member_search *q, const struct candidate *c,
			 struct members *list)
{
	for (char **name = c->binds_to; name && *name && list->bindings < BINDINGS_MAX; name++)
		if (!fnmatch("*.service", *name, 0) && !find_candidate(q, *name))
			snprintf(list->binding[list->bindings++], sizeof(*list->binding), "%s",
				 *name);
}

static void note_running_unit(const struct rf_bus_unit *u, void *is_running)
{
	*(bool *)is_running = strcmp(u->active, "inactive") && strcmp(u->active, "failed");
}

/* A unit that has a guard belongs to a service, which then decides whether it runs. */
static void add_former_unit(struct member_search *q, char *name)
{
	const unsigned count = q->count;
	char pattern[PATH_MAX];
	bool is_running = false;
	glob_t guards = {0};

	snprintf(pattern, sizeof(pattern), GUARD_DIRECTORY "%.255s.d/ringfence-*.conf", name);
	if (!q->has_failed && !find_candidate(q, name) &&
	    glob(pattern, GLOB_NOESCAPE, NULL, &guards))
		q->has_failed = rf_bus_list_units(q->bus, (char *[]){name, NULL}, false,
						  note_running_unit, &is_running);
	globfree(&guards);
	if (is_running)
		add_candidate(q, name, false);
	if (q->count > count)
		q->candidate[count].member.role = MEMBER_FORMER;
}

/* The list in /run also has the units that have left while no supervisor ran. */
static void add_former_units(struct member_search *q, const char *service)
{
	char line[PATH_MAX];
	FILE *f;

	snprintf(line, sizeof(line), RF_SERVICES_RUN_DIR "/%s/" RF_SERVICE_UNITS_FILE, service);
	f = fopen(line, "re");
	for (bool is_first = true; f && fgets(line, sizeof(line), f); is_first = false) {
		line[strcspn(line, "\n")] = 0;
		if (!is_first && !strchr("/ ", *line))
			add_former_unit(q, line);
	}
	if (f)
		fclose(f);
}

int members_find(const struct rf_service *s, bool keeps_former, struct members *list,
		 char error[RF_SERVICE_ERROR_BYTES])
{
	struct member_search q = {0};

	memset(list, 0, sizeof(*list));
	q.has_failed = !rf_bus_connect(&q.bus, RF_BUS_DIRECT, TASK_BUS_TIMEOUT_MS);
	for (unsigned i = 0; i < s->units; i++)
		add_candidate(&q, s->unit[i], true);
	for (unsigned i = 0; i < s->jobs; i++)
		add_candidate(&q, s->job[i], true);
	add_guarded_units(&q, s->name);
	for (struct candidate *c = q.candidate; c < q.candidate + q.count; c++)
		classify_candidate(&q, c);
	if (keeps_former)
		add_former_units(&q, s->name);
	rf_bus_close(&q.bus);
	for (struct candidate *c = q.candidate; c < q.candidate + q.count; c++) {
		place_candidate(&q, c, list);
		add_bindings(&q, c, list);
	}
	for (struct candidate *c = q.candidate; c < q.candidate + q.count; c++) {
		rf_bus_free_list(c->after);
		rf_bus_free_list(c->binds_to);
		rf_bus_free_list(c->wanted_by);
		rf_bus_free_list(c->triggered_by);
	}
	if (q.has_too_many)
		snprintf(error, RF_SERVICE_ERROR_BYTES,
			 "The service has more than %u units. Split it into several services.",
			 MEMBERS_MAX);
	else if (q.has_failed)
		strcpy(error, "Failed to query the units of the service from systemd.");
	return q.has_too_many ? -E2BIG : q.has_failed ? -EIO : 0;
}
