/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Follows the dependencies that propagate a stop (systemd.unit(5)). See unit_list.h. */
#include <ctype.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <glob.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>

#include "daemon/service/local_request.h"
#include "unit_list.h"

#define MOUNT_NOTICE_MS 2000
#define MOUNT_POLL_MS 20
/* This limit ends the search in an ordering cycle. */
#define MOUNT_DEPTH_MAX 4u
/* The system bus limits the calls that await a reply (max_replies_per_connection in
 * dbus-daemon(1)). */
#define BATCH_UNITS 16u

static struct rf_bound_unit *find_bound_unit(const struct rf_unit_list *l, const char *name)
{
	rf_each_unit (l, u)
		if (!strcmp(u->name, name))
			return u;
	return NULL;
}

static enum rf_unit_kind classify_unit(const char *name)
{
	const char *type = strrchr(name, '.') ?: "";

	if (!strcmp(type, ".target") ||
	    !fnmatch("ringfence-*-@(announce|cutoff|teardown).service", name, FNM_EXTMATCH))
		return RF_UNIT_OTHER;
	return !strcmp(type, ".mount") || !strcmp(type, ".automount") || !strcmp(type, ".swap")
		       ? RF_UNIT_STORAGE
		       : RF_UNIT_PROGRAM;
}

static bool add_bound_unit(struct rf_unit_list *l, const char *name)
{
	struct rf_bound_unit *u;

	if (find_bound_unit(l, name))
		return true;
	u = reallocarray(l->unit, l->count + 1, sizeof(*u));
	if (!u)
		return false;
	l->unit = u;
	u += l->count;
	*u = (struct rf_bound_unit){.kind = classify_unit(name)};
	snprintf(u->name, sizeof(u->name), "%s", name);
	if (sd_bus_path_encode(RF_SYSTEMD_PATH "/unit", name, &u->path) < 0)
		return false;
	l->count++;
	return true;
}

/* Reads the order of the units from `first` to `end`, and appends their dependents. */
static bool add_dependent_units(struct rf_unit_list *l, sd_bus *bus, unsigned first,
				unsigned end)
{
	static const char *const properties[] = {"After", "BoundBy", "RequiredBy",
						 "ConsistsOf"};
	const size_t each = sizeof(properties) / sizeof(*properties),
		     count = (end - first) * each;
	struct rf_bus_list_query *q = calloc(count, sizeof(*q));
	bool is_complete;

	if (!q)
		return false;
	for (size_t i = 0; i < count; i++)
		q[i] = (struct rf_bus_list_query){.path = l->unit[first + i / each].path,
						  .name = properties[i % each]};
	is_complete = rf_bus_get_lists(bus, q, count);
	for (size_t i = 0; i < count; i++) {
		char **unused = q[i].list;

		if (i % each) {
			for (char **name = q[i].list; name && *name; name++)
				is_complete &= add_bound_unit(l, *name);
		} else {
			unused = l->unit[first + i / each].after;
			l->unit[first + i / each].after = q[i].list;
		}
		rf_bus_free_list(unused);
	}
	free(q);
	return is_complete;
}

struct mount_user_search {
	struct rf_unit_list *list;
	sd_bus *bus;
	const char *volume;
	bool has_failed;
};

/*
 * systemd reads the mount table at most five times per second (mount_enumerate() in its
 * mount.c), and orders no service after a mount that it has not seen yet.
 */
static void await_mount_unit(struct rf_bus_object *mount, const char *directory)
{
	char state[PATH_MAX];
	struct statx st;

	if (statx(AT_FDCWD, directory, AT_STATX_DONT_SYNC, 0, &st) ||
	    !(st.stx_attributes & STATX_ATTR_MOUNT_ROOT))
		return;
	for (int ms = 0; ms < MOUNT_NOTICE_MS; ms += MOUNT_POLL_MS) {
		if (!strcmp(rf_bus_get_text(mount, "Unit.LoadState", state), "loaded") ||
		    mount->has_failed)
			return;
		poll(NULL, 0, MOUNT_POLL_MS);
	}
}

/*
 * RequiresMountsFor= and WorkingDirectory= only order a service after a mount that has no unit
 * file (unit_add_mount_dependencies() in systemd's unit.c), so no stop propagates to it.
 */
static void add_services_after_unit(struct mount_user_search *q, const char *path,
				    unsigned depth)
{
	struct rf_bus_object o = {.bus = q->bus, .path = path};
	char **users = rf_bus_get_list(&o, "Unit.Before"), *upper;

	for (char **user = users; user && *user; user++) {
		if (!fnmatch("*.service", *user, 0))
			o.has_failed |= !add_bound_unit(q->list, *user);
		/* A bind mount or a mounted image is ordered after the mount of its source. */
		if (fnmatch("*.mount", *user, 0) || depth == MOUNT_DEPTH_MAX ||
		    sd_bus_path_encode(RF_SYSTEMD_PATH "/unit", *user, &upper) < 0)
			continue;
		add_services_after_unit(q, upper, depth + 1);
		free(upper);
	}
	q->has_failed |= o.has_failed;
	rf_bus_free_list(users);
}

/* See "String Escaping for Inclusion in Unit Names" in systemd.unit(5). */
static void name_mount_unit(char *name, const char *directory)
{
	const unsigned char *const first = (const void *)(directory + 1);

	for (const unsigned char *c = first; *c; c++)
		if (*c == '/')
			*name++ = '-';
		else if (isalnum(*c) || *c == ':' || *c == '_' || (*c == '.' && c != first))
			*name++ = (char)*c;
		else
			name += sprintf(name, "\\x%02x", *c);
	strcpy(name, ".mount");
}

static void add_services_after_mount(struct mount_user_search *q, const char *directory)
{
	char name[4 * PATH_MAX + sizeof(".mount")], *path = NULL;
	struct rf_bus_object o = {.bus = q->bus};

	name_mount_unit(name, directory);
	if (strlen(name) >= RF_SERVICE_UNIT_BYTES ||
	    sd_bus_path_encode(RF_SYSTEMD_PATH "/unit", name, &path) < 0)
		return;
	o.path = path;
	await_mount_unit(&o, directory);
	q->has_failed |= o.has_failed;
	add_services_after_unit(q, path, 0);
	free(path);
}

static void add_service_line(struct mount_user_search *q, const char *line)
{
	char directory[PATH_MAX];

	if (*line == '/') {
		if (realpath(line, directory))
			add_services_after_mount(q, directory);
	} else if (!add_bound_unit(q->list, line + (*line == ' '))) {
		q->has_failed = true;
	} else if (*line == ' ') {
		find_bound_unit(q->list, line + 1)->kind = RF_UNIT_OTHER;
	}
}

/* The list outlives a supervisor that has died, so the units stop without one. */
static void add_service_units(struct mount_user_search *q, const char *path)
{
	FILE *f = fopen(path, "re");
	char line[PATH_MAX];

	for (bool is_first = true; f && fgets(line, sizeof(line), f); is_first = false) {
		line[strcspn(line, "\n")] = 0;
		if (is_first && strcmp(line, q->volume))
			break;
		q->list->has_service = true;
		if (!is_first)
			add_service_line(q, line);
	}
	if (f)
		fclose(f);
}

bool rf_unit_list_load(struct rf_unit_list *l, sd_bus *bus, const char *volume)
{
	char target[RF_SERVICE_UNIT_BYTES];
	struct mount_user_search search = {.list = l, .bus = bus, .volume = volume};
	glob_t files = {0};
	bool is_complete;

	glob(RF_SERVICES_RUN_DIR "/*/" RF_SERVICE_UNITS_FILE, 0, NULL, &files);
	for (size_t i = 0; i < files.gl_pathc; i++)
		add_service_units(&search, files.gl_pathv[i]);
	globfree(&files);
	snprintf(target, sizeof(target), "ringfence-leader@%.231s.target", volume);
	is_complete = add_bound_unit(l, target) && !search.has_failed;
	for (unsigned first = 0, end; is_complete && first < l->count; first = end) {
		end = MIN(l->count, first + BATCH_UNITS);
		is_complete = add_dependent_units(l, bus, first, end);
	}
	return is_complete;
}

static void store_unit_state(const struct rf_bus_unit *state, void *list)
{
	struct rf_bound_unit *u = find_bound_unit(list, state->name);

	if (!u)
		return;
	u->has_failed = !strcmp(state->active, "failed");
	u->is_stopping = !strcmp(state->job, "stop");
	u->is_deactivating = !strcmp(state->active, "deactivating");
	u->is_killed = strstr(state->sub, "sigkill");
	u->job_id = state->job_id;
	u->is_running = !u->is_abandoned &&
			(*state->job || (!u->has_failed && strcmp(state->active, "inactive")));
	u->was_running |= u->is_running;
	u->is_requested = false;
}

bool rf_unit_list_query(struct rf_unit_list *l, sd_bus *bus)
{
	char **names = calloc(l->count + 1, sizeof(*names));
	bool has_replied;

	for (unsigned i = 0; names && i < l->count; i++)
		names[i] = l->unit[i].name;
	has_replied = names && rf_bus_list_units(bus, names, false, store_unit_state, l) >= 0;
	free(names);
	return has_replied;
}

void rf_unit_list_free(struct rf_unit_list *l)
{
	rf_each_unit (l, u) {
		free(u->path);
		rf_bus_free_list(u->after);
	}
	free(l->unit);
	*l = (struct rf_unit_list){0};
}
