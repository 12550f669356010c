/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Completes a service from the profiles of its units, and states what will be watched. */
#include <stdio.h>
#include <string.h>

#include "daemon/lib/sys/text.h"
#include "daemon/service/checks/check.h"
#include "setup.h"
#include "tools/cli/lib/service/data_use.h"

#define LIST_BYTES 2048

static struct rf_profiles profiles;

static int load_profiles(const struct setup *s)
{
	char error[RF_SERVICE_ERROR_BYTES];

	return rf_profiles_load(&profiles, &s->wanted, error)
		       ? fail(RF_EXIT_CONFIG, "%s", error)
		       : 0;
}

/* Stores the words of the first ExecStart= of a unit. */
static void read_command(struct rf_bus_object *o, char command[PATH_MAX])
{
	sd_bus_message *reply = rf_bus_get_array(o, "Service.ExecStart", "a(sasbttttuii)");
	char **words = NULL;

	*command = 0;
	if (reply && sd_bus_message_enter_container(reply, 'r', NULL) > 0 &&
	    sd_bus_message_skip(reply, "s") >= 0)
		sd_bus_message_read_strv(reply, &words);
	for (char **word = words; word && *word; word++)
		rf_append(command, PATH_MAX, "%s%s", *command ? " " : "", *word);
	rf_bus_free_list(words);
	sd_bus_message_unref(reply);
}

static int select_profile_by_command(struct setup *s)
{
	char command[PATH_MAX], name[RF_NAME_BYTES];
	int rc = 0;

	for (unsigned i = 0; !rc && !*s->wanted.profile && i < s->wanted.units; i++) {
		struct rf_bus_object o = systemd_open_unit(s->wanted.unit[i]);

		read_command(&o, command);
		rc = systemd_close_unit(&o, s->wanted.unit[i]);
		if (!rc && *command && rf_profile_match_command(command, name))
			rc = setup_set_key(s, "profile", name);
	}
	return rc;
}

/* Adds the units that a profile needs, if this host has them. They start first. */
static int add_profile_units(struct setup *s, char *lines)
{
	struct rf_service *w = &s->wanted;
	int rc = 0;

	for (char *unit; !rc && (unit = strsep(&lines, "\n"));) {
		const unsigned count = w->units;

		rc = *unit ? setup_add_unit(s, unit) : 0;
		if (w->units > count) {
			const char *added = strdupa(w->unit[count]);

			memmove(w->unit[1], w->unit[0], count * sizeof(*w->unit));
			strcpy(memset(w->unit[0], 0, sizeof(*w->unit)), added);
		}
	}
	return rc;
}

static bool contains_all(const char *directory, struct json_object *paths)
{
	struct json_object *path;

	for (size_t i = 0; (path = json_row_item(paths, NULL, i)); i++)
		if (!rf_path_is_within(json_object_get_string(path), directory))
			return false;
	return *directory;
}

static int select_mount_point(struct setup *s, struct json_object *paths)
{
	struct json_object *path;
	char list[LIST_BYTES];

	for (unsigned i = 0; i < profiles.count; i++)
		if (contains_all(profiles.profile[i].mount, paths))
			return setup_set_key(s, "mount", profiles.profile[i].mount);
	for (size_t i = 0; (path = json_row_item(paths, NULL, i)); i++)
		if (contains_all(json_object_get_string(path), paths))
			return setup_set_key(s, "mount", json_object_get_string(path));
	return fail(RF_EXIT_USAGE,
		    "Service %s keeps data in several directories: %s. Specify their common "
		    "parent with --mount, or one with --mount and the others with --bind.",
		    s->name, out_value(paths, OUT_LIST, list, sizeof(list)));
}

static int add_default_mount(struct setup *s)
{
	struct json_object *paths = check_alloc(json_object_new_array());
	int rc = service_list_data_directories(&s->wanted, paths);

	if (!rc && json_object_array_length(paths))
		rc = select_mount_point(s, paths);
	json_object_put(paths);
	return rc;
}

/* A new bind mount would hide the state of an installed server that works without it. */
static int add_profile_binds(struct setup *s, const struct rf_server_profile *p)
{
	const bool is_new = !s->is_installed || !setup_has_unit(&s->installed, p->unit);
	int rc = 0;

	for (char *lines = strdupa(p->add_bind), *bind; !rc && (bind = strsep(&lines, "\n"));) {
		const char *colon = strchr(bind, ':');

		if (colon && !service_covers_path(&s->wanted, colon + 1) &&
		    (is_new || setup_has_directory(&s->installed, colon + 1)))
			rc = setup_set_key(s, "bind", bind);
	}
	return rc;
}

int setup_apply_profiles(struct setup *s, bool may_add_mount)
{
	const bool is_new = !s->is_installed;
	int rc = (is_new && systemd_is_running() ? select_profile_by_command(s) : 0)
			 ?: load_profiles(s);

	for (unsigned i = 0; !rc && i < profiles.count; i++)
		rc = add_profile_units(s, strdupa(profiles.profile[i].add_unit));
	if (!rc && !s->wanted.mounts && may_add_mount &&
	    (is_new || s->installed.mounts || s->mkfs || s->copies))
		rc = add_default_mount(s);
	for (unsigned i = 0; !rc && s->wanted.mounts && i < profiles.count; i++)
		rc = add_profile_binds(s, &profiles.profile[i]);
	return rc;
}

bool setup_is_profile_bind(const struct setup *s, const char *path)
{
	char error[RF_SERVICE_ERROR_BYTES];

	rf_profiles_load(&profiles, &s->wanted, error);
	for (unsigned i = 0; i < profiles.count; i++)
		for (char *lines = strdupa(profiles.profile[i].add_bind), *bind;
		     (bind = strsep(&lines, "\n"));)
			if (strchr(bind, ':') && !strcmp(strchr(bind, ':') + 1, path))
				return true;
	return false;
}

/* ---- What is watched ---- */

struct watch {
	char watched[LIST_BYTES]; /* Lists the units whose exit systemd notices. */
	/* List the units that stay active without a process: with Type=oneshot, and others. */
	char detached[LIST_BYTES], forking[LIST_BYTES];
};

static int classify_unit(struct watch *w, const char *unit)
{
	struct rf_bus_object o = systemd_open_unit(unit);
	char type[PATH_MAX], *list;

	rf_bus_get_text(&o, "Service.Type", type);
	list = !strcmp(type, "oneshot")                                ? w->detached
	       : rf_bus_get_number(&o, "Service.RemainAfterExit", 'b') ? w->forking
								       : w->watched;
	if (*type && !(rf_bus_is_umbrella(&o) && rf_bus_has_items(&o, "Unit.ConsistsOf", "as")))
		rf_append(list, LIST_BYTES, "%s%s", *list ? ", " : "", unit);
	return systemd_close_unit(&o, unit);
}

static void print_watch(const struct rf_service *service, const struct watch *w,
			const char *check)
{
	note("ringfence watches:");
	if (*w->watched)
		note("  - the start and the main process of %s", w->watched);
	if (*w->forking)
		note("  - the start of %s, and its processes if they stay in its cgroup",
		     w->forking);
	if (*w->detached)
		note("  - only the start of %s, which has Type=oneshot", w->detached);
	if (*check)
		note("  - %s, every %g s", check, service->check_interval_ms / 1000.0);
	for (unsigned i = 0; i < service->mounts; i++)
		note("  - that %s stays mounted and usable", service->mount[i].path);
	for (unsigned i = 0; i < service->addresses; i++)
		note("  - that the address %s belongs to the leader", service->address[i].text);
	for (unsigned i = 0;
	     service->failover & RF_SERVICE_FAILOVER_NETWORK && i < service->gateways; i++)
		note("  - that the gateway %s replies", service->gateway[i].text);
	if (!service->mounts && !service->addresses && !service->units)
		note("  - the devices of volume %s", service->volume);
	for (unsigned i = 0; i < service->jobs; i++)
		note("%s runs only on the leader. A failed job moves nothing.",
		     service->job[i]);
	if (service->units && service->failover & RF_SERVICE_FAILOVER_UNIT)
		note("After a failure, the service is restarted up to %u times, and then moves "
		     "to another host.",
		     service->restarts);
}

int setup_plan_watch(const struct setup *s)
{
	static struct rf_check check;
	const struct rf_service *service = &s->wanted;
	const char *advice = s->is_verbatim
				     ? "Set the key check-port or check"
				     : "Add --check-port PORT or --check-command COMMAND";
	char description[RF_SERVICE_ERROR_BYTES];
	struct watch w = {0};
	int rc = 0;

	for (unsigned i = 0; !rc && systemd_is_running() && i < service->units; i++)
		rc = classify_unit(&w, service->unit[i]);
	if (rc)
		return rc;
	rf_check_init(&check, service);
	rf_check_describe(&check, description);
	print_watch(service, &w, description);
	for (unsigned i = 0; i < check.profiles.count; i++)
		if (*check.profiles.profile[i].note)
			note("%s", check.profiles.profile[i].note);
	if (check.profiles.count && !service->mounts)
		note("Warning: The service has no mount, so each host serves its own files.");
	if (rf_check_exists(&check) || !strcmp(service->check, RF_SERVICE_NONE) ||
	    !service->units)
		return 0;
	if (*w.detached && !*w.watched && !*w.forking && setup_has_new_unit(s) && !s->is_forced)
		return fail(RF_EXIT_USAGE,
			    "Nothing would show that service %s has failed, because %s has "
			    "Type=oneshot and leaves no process to watch. %s. To run it "
			    "unwatched, use the command none.",
			    s->name, w.detached, advice);
	note("%s %s to test it as a client.",
	     *w.watched ? "A server that hangs counts as running."
			: "Warning: A server that has left its cgroup counts as running, even "
			  "after a crash.",
	     advice);
	return 0;
}
