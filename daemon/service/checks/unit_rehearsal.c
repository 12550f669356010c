/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Rehearses the start of the units of a service. See unit_rehearsal.h.
 * org.freedesktop.systemd1(5) describes the properties, and PROCESS EXIT CODES in
 * systemd.exec(5) lists the settings that can make a start fail. Each rehearse_*() function
 * returns false after a failure.
 */
#include <argz.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <grp.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/lib/sys/errmsg.h"
#include "ringfence/error.h"
#include "unit_rehearsal.h"

#define GROUPS_MAX 1024
#define fail_rehearsal(r, ...) rf_errmsg((r)->why, sizeof((r)->why), false, __VA_ARGS__)

/* Holds the state of a walk through the units of one service and their requirements. */
struct unit_walk {
	struct unit_rehearsal *r;
	const struct rf_service *service;
	char *visited; /* An argz(3) vector of unit names. */
	size_t visited_bytes;
	bool is_member; /* The next unit belongs to the service. */
	bool has_failed;
};

struct rehearsed_unit {
	struct unit_walk *walk;
	struct unit_rehearsal *r;
	struct rf_bus_object object;
	bool is_own, is_active;
	/* An earlier command of the unit may have created what a later command tests. */
	bool has_side_effects;
};

/* Returns true if a path is absolute and must exist before the service starts. */
static bool is_checkable(const struct rehearsed_unit *u, const char *path)
{
	/* Without --mount, a unit or a hook may mount the volume on any data directory. */
	if (!u->walk->service->mounts &&
	    fnmatch("/@(bin|etc|lib|opt|sbin|usr)/*", path, FNM_EXTMATCH))
		return false;
	return *path == '/' && !late_paths_contain(&u->r->late, path);
}

static bool rehearse_path(struct rehearsed_unit *u, const char *what, const char *path,
			  int mode)
{
	return !is_checkable(u, path) || strpbrk(path, "*?[") || !access(path, mode) ||
	       fail_rehearsal(u->r, "%s%.120s is not accessible: %s. Restore it.", what, path,
			      rf_error_text(errno));
}

static bool rehearse_program(struct rehearsed_unit *u, const char *name)
{
	struct rf_program p;

	if (*name == '/' && !is_checkable(u, name))
		return true;
	if (!rf_program_examine(&p, name, u->r->why))
		return false;
	/* env(1) searches the PATH of the unit, which these settings can change. */
	if (p.uses_env && (rf_bus_has_items(&u->object, "Service.Environment", "as") ||
			   rf_bus_has_items(&u->object, "Service.EnvironmentFiles", "a(sb)")))
		return true;
	if (!p.uses_env && !is_checkable(u, p.interpreter))
		return true;
	return rf_program_examine(&(struct rf_program){0}, p.interpreter, u->r->why);
}

/* Runs test(1), which changes nothing, if its result does not depend on the takeover. */
static bool rehearse_test_command(struct rehearsed_unit *u, char **argv)
{
	const char *path = NULL;

	for (char **word = argv + 1; *word; word++) {
		if (**word != '-' && strcmp(*word, "!") &&
		    (strchr(*word, '$') || !is_checkable(u, *word)))
			return true;
		if (**word == '/')
			path = *word;
	}
	return !path || rf_program_succeeds(argv, NULL, u->r->why) ||
	       fail_rehearsal(
		       u->r, "The unit's test of %.120s fails. `systemctl cat` shows the test.",
		       path);
}

static bool rehearse_command(struct rehearsed_unit *u, const char *program, char **argv)
{
	const bool is_test = !fnmatch("?(/bin/|/usr/bin/)test", program, FNM_EXTMATCH);

	u->has_side_effects |= !is_test;
	if (!rehearse_program(u, program))
		return false;
	if (!argv || !argv[0] || !argv[1] || strcmp(program, argv[0]))
		return true;
	if (!u->has_side_effects && !u->is_active)
		return rehearse_test_command(u, argv);
	if (fnmatch("@(?(ba|da)sh|node|perl|php*|python*|ruby)", basename(program),
		    FNM_EXTMATCH))
		return true;
	return strchr(argv[1], '$') || rehearse_path(u, "The script ", argv[1], R_OK);
}

/*
 * Rehearses the commands of a setting such as ExecStart=. `is_daemon` means that the unit needs
 * the command even if systemd ignores its exit status.
 */
static bool rehearse_commands(struct rehearsed_unit *u, const char *property, bool is_daemon)
{
	sd_bus_message *m = rf_bus_get_array(&u->object, property, "a(sasasttttuii)");
	const uid_t user = getuid();
	bool has_passed = true;

	while (has_passed && m && sd_bus_message_enter_container(m, 'r', NULL) > 0) {
		char **argv = NULL, **flags = NULL;
		const char *program = "";

		sd_bus_message_read(m, "s", &program);
		sd_bus_message_read_strv(m, &argv);
		sd_bus_message_read_strv(m, &flags);
		sd_bus_message_skip(m, "ttttuii");
		sd_bus_message_exit_container(m);
		if (rf_bus_list_has(flags, "privileged") || rf_bus_list_has(flags, "no-setuid"))
			(void)!setreuid(geteuid(), -1);
		if (is_daemon || !rf_bus_list_has(flags, "ignore-failure"))
			has_passed = rehearse_command(u, program, argv);
		else
			u->has_side_effects = true;
		(void)!setreuid(user, -1);
		rf_bus_free_list(argv);
		rf_bus_free_list(flags);
	}
	sd_bus_message_unref(m);
	return has_passed;
}

/* Stores the ID of a user or a group. Returns false if the name does not resolve. */
static bool look_up_id(struct unit_rehearsal *r, bool is_group, const char *name, id_t *id)
{
	const struct group *group = is_group ? getgrnam(name) : NULL;
	const struct passwd *user = is_group ? NULL : getpwnam(name);
	char *end;

	*id = (id_t)strtoul(name, &end, 10);
	if (group || user)
		*id = group ? group->gr_gid : user->pw_uid;
	else if (*end)
		return fail_rehearsal(r,
				      "The %s %.60s is unknown. Create it with the ID that it "
				      "has on the other hosts, or repair the name service.",
				      is_group ? "group" : "user", name);
	return true;
}

/* Takes the unit's IDs as the real IDs of this process, so that access(2) applies them. */
static bool rehearse_credentials(struct rehearsed_unit *u)
{
	char user[PATH_MAX], group[PATH_MAX], **more;
	gid_t gid = 0, groups[GROUPS_MAX];
	const struct passwd *entry;
	bool has_passed = true;
	int count = GROUPS_MAX;
	uid_t uid = 0;

	if (rf_bus_get_number(&u->object, "Service.DynamicUser", 'b'))
		return true;
	if (!look_up_id(u->r, false, rf_bus_get_text(&u->object, "Service.User", user), &uid) ||
	    !look_up_id(u->r, true, rf_bus_get_text(&u->object, "Service.Group", group), &gid))
		return false;
	entry = uid ? getpwuid(uid) : NULL;
	if (entry && !*group)
		gid = entry->pw_gid;
	if (!entry || getgrouplist(entry->pw_name, gid, groups, &count) < 0)
		count = 0;
	more = rf_bus_get_list(&u->object, "Service.SupplementaryGroups");
	for (char **name = more; has_passed && name && *name && count < GROUPS_MAX; name++)
		has_passed = look_up_id(u->r, true, *name, &groups[count++]);
	rf_bus_free_list(more);
	if (has_passed && uid && !setgroups((size_t)count, groups) && !setregid(gid, -1))
		(void)!setreuid(uid, -1);
	return has_passed;
}

/* Checks the source paths in a property whose elements have one of three D-Bus types. */
static bool rehearse_sources(struct rehearsed_unit *u, const char *setting,
			     const char *property, const char *type)
{
	sd_bus_message *m = rf_bus_get_array(&u->object, property, type);
	bool has_passed = true;

	while (has_passed && m) {
		int is_optional = 0, rc;
		const char *path;

		if (!strcmp(type, "a(sb)"))
			rc = sd_bus_message_read(m, "(sb)", &path, &is_optional);
		else if (!strcmp(type, "a(ss)"))
			rc = sd_bus_message_read(m, "(ss)", NULL, &path);
		else
			rc = sd_bus_message_read(m, "(ssbt)", &path, NULL, &is_optional, NULL);
		if (rc <= 0)
			break;
		has_passed = is_optional || rehearse_path(u, setting, path, F_OK);
	}
	sd_bus_message_unref(m);
	return has_passed;
}

/* Stores the directory of the last output file that a unit file assigns to `setting`. */
static void read_output_directory(const char *file, const char *setting,
				  char directory[PATH_MAX])
{
	FILE *in = fopen(file, "re");
	char line[PATH_MAX];

	if (!in)
		return;
	while (fgets(line, sizeof(line), in))
		if (!strncmp(line, setting, strlen(setting)) && strstr(line, ":/")) {
			*strrchr(line, '/') = 0;
			strcpy(directory, strchr(line, '%') ? "" : strchr(line, ':') + 1);
		}
	fclose(in);
}

/* systemd reports that the output goes to a file, but only the unit files contain its path. */
static bool rehearse_output(struct rehearsed_unit *u, const char *property)
{
	const char *setting = strchr(property, '.') + 1;
	char text[PATH_MAX], directory[PATH_MAX] = "", **drop_ins;

	if (fnmatch("@(file|append|truncate)", rf_bus_get_text(&u->object, property, text),
		    FNM_EXTMATCH))
		return true;
	read_output_directory(rf_bus_get_text(&u->object, "Unit.FragmentPath", text), setting,
			      directory);
	drop_ins = rf_bus_get_list(&u->object, "Unit.DropInPaths");
	for (char **file = drop_ins; file && *file; file++)
		read_output_directory(*file, setting, directory);
	rf_bus_free_list(drop_ins);
	return rehearse_path(u, "The log directory ", directory, F_OK);
}

/* Checks the files that systemd opens as root, before it applies the unit's sandbox. */
static bool rehearse_files(struct rehearsed_unit *u)
{
	/* SetCredential= provides a fallback for a missing file. */
	if (!rf_bus_has_items(&u->object, "Service.SetCredential", "a(say)") &&
	    !rehearse_sources(u, "LoadCredential=", "Service.LoadCredential", "a(ss)"))
		return false;
	return rehearse_sources(u, "EnvironmentFile=", "Service.EnvironmentFiles", "a(sb)") &&
	       rehearse_sources(u, "BindPaths=", "Service.BindPaths", "a(ssbt)") &&
	       rehearse_sources(u, "BindReadOnlyPaths=", "Service.BindReadOnlyPaths",
				"a(ssbt)") &&
	       rehearse_output(u, "Service.StandardOutput") &&
	       rehearse_output(u, "Service.StandardError");
}

static bool rehearse_directories(struct rehearsed_unit *u)
{
	char path[PATH_MAX], **list;
	bool has_passed;

	/* systemd creates these directories, and the other settings may refer to them. */
	if (rf_bus_has_items(&u->object, "Service.StateDirectory", "as") ||
	    rf_bus_has_items(&u->object, "Service.CacheDirectory", "as") ||
	    rf_bus_has_items(&u->object, "Service.LogsDirectory", "as"))
		return true;
	/* An optional directory has a prefix, so it is not an absolute path. */
	has_passed = rehearse_path(
		u, "WorkingDirectory=",
		rf_bus_get_text(&u->object, "Service.WorkingDirectory", path), X_OK);
	list = rf_bus_get_list(&u->object, "Service.ReadWritePaths");
	for (char **item = list; has_passed && item && *item; item++)
		has_passed = rehearse_path(u, "ReadWritePaths=", *item, F_OK);
	rf_bus_free_list(list);
	return has_passed;
}

/* Returns true if the unit finds its programs in other places than this process would. */
static bool has_own_paths(struct rehearsed_unit *u)
{
	char root[PATH_MAX];

	return *rf_bus_get_text(&u->object, "Service.RootDirectory", root) ||
	       *rf_bus_get_text(&u->object, "Service.RootImage", root) ||
	       rf_bus_has_items(&u->object, "Service.ExecSearchPath", "as") ||
	       rf_bus_has_items(&u->object, "Service.BindPaths", "a(ssbt)") ||
	       rf_bus_has_items(&u->object, "Service.BindReadOnlyPaths", "a(ssbt)");
}

static bool rehearse_execution(struct rehearsed_unit *u)
{
	char type[PATH_MAX];
	bool has_passed;

	if (!rehearse_files(u))
		return false;
	if (has_own_paths(u))
		return true;
	/* PermissionsStartOnly= runs all commands except the main one as root. */
	has_passed = (!u->is_own || rehearse_commands(u, "Service.ExecConditionEx", false)) &&
		     rehearse_commands(u, "Service.ExecStartPreEx", false);
	u->has_side_effects = true;
	has_passed = has_passed && rehearse_commands(u, "Service.ExecStartPostEx", false) &&
		     rehearse_credentials(u) && rehearse_directories(u) &&
		     rehearse_commands(u, "Service.ExecStartEx",
				       strcmp(rf_bus_get_text(&u->object, "Service.Type", type),
					      "oneshot"));
	(void)!setreuid(geteuid(), -1);
	(void)!setregid(getegid(), -1);
	return has_passed;
}

/*
 * Evaluates a test of a path or host name from "Conditions and Asserts" in systemd.unit(5).
 * Returns 1 or 0, or -1 for another kind of test. `systemd-analyze condition` is no substitute,
 * because it writes to /run/systemd and costs as much as the rest of a rehearsal.
 */
static int evaluate_condition(const struct rehearsed_unit *u, const char *name,
			      const char *path)
{
	struct stat st;
	bool exists;

	name += strlen(*name == 'A' ? "Assert" : "Condition");
	/* A longer value can be a machine ID. */
	if (!strcmp(name, "Host") && strlen(path) < 32)
		return !fnmatch(path, u->r->host, FNM_CASEFOLD);
	if (!is_checkable(u, path))
		return -1;
	exists = !stat(path, &st);
	if (!strcmp(name, "PathExists"))
		return exists;
	if (!strcmp(name, "PathIsDirectory"))
		return exists && S_ISDIR(st.st_mode);
	if (!strcmp(name, "FileNotEmpty"))
		return exists && S_ISREG(st.st_mode) && st.st_size;
	if (!strcmp(name, "FileIsExecutable"))
		return exists && S_ISREG(st.st_mode) && st.st_mode & 0111;
	return exists || !strcmp(name, "PathExistsGlob") ? -1 : 0;
}

/* All ordinary conditions must be met, and one of the triggering conditions if there are any.
 */
static bool rehearse_conditions(struct rehearsed_unit *u, const char *property)
{
	sd_bus_message *m = rf_bus_get_array(&u->object, property, "a(sbbsi)");
	bool has_passed = true, has_trigger = false, is_triggered = false;
	int is_trigger, is_negated;
	const char *name, *path;

	while (has_passed && m &&
	       sd_bus_message_read(m, "(sbbsi)", &name, &is_trigger, &is_negated, &path, NULL) >
		       0) {
		const bool is_met = evaluate_condition(u, name, path) != is_negated;

		if (!is_met)
			snprintf(u->r->why, sizeof(u->r->why),
				 "%.40s=%s%.120s is not met. Correct the host or the unit.",
				 name, is_negated ? "!" : "", path);
		has_passed = is_met || is_trigger;
		has_trigger |= is_trigger;
		is_triggered |= is_trigger && is_met;
	}
	sd_bus_message_unref(m);
	return has_passed && is_triggered == has_trigger;
}

/* Returns true if a unit has the condition that keeps it from starting without the volume. */
static bool has_guard(struct rehearsed_unit *u)
{
	sd_bus_message *m = rf_bus_get_array(&u->object, "Unit.Conditions", "a(sbbsi)");
	bool is_found = false;
	const char *path;

	while (!is_found && m &&
	       sd_bus_message_read(m, "(sbbsi)", NULL, NULL, NULL, &path, NULL) > 0)
		is_found = !strncmp(path, RF_SERVICES_RUN_DIR "/", sizeof(RF_SERVICES_RUN_DIR));
	sd_bus_message_unref(m);
	return is_found ||
	       fail_rehearsal(
		       u->r,
		       "The unit could start without the volume, because systemd has not "
		       "loaded the condition that prevents this. Run `systemctl "
		       "daemon-reload`, and remove any drop-in that resets the conditions.");
}

static bool is_listed_unit(const struct rf_service *s, const char *name)
{
	for (unsigned i = 0; i < s->units; i++)
		if (!strcmp(s->unit[i], name))
			return true;
	return false;
}

/* Debian's generator drops an instance whose package was removed or that is disabled. */
static bool rehearse_instances(struct rehearsed_unit *u)
{
	char **members, **parts;
	bool has_passed = true;

	if (!rf_bus_is_umbrella(&u->object))
		return true;
	members = rf_bus_get_members(&u->object);
	parts = rf_bus_get_list(&u->object, "Unit.ConsistsOf");
	for (char **name = parts; has_passed && !(members && *members) && name && *name; name++)
		if (strchr(*name, '@') && !is_listed_unit(u->walk->service, *name))
			has_passed = fail_rehearsal(
				u->r,
				"The unit no longer pulls in %.80s. Restore that instance, or "
				"list only the instance in the key `unit`.",
				*name);
	rf_bus_free_list(parts);
	rf_bus_free_list(members);
	return has_passed;
}

static bool rehearse_socket(struct rehearsed_unit *u)
{
	sd_bus_message *m =
		rf_bus_get_array(&u->object, "Socket.ExecStartPre", "a(sasbttttuii)");
	bool has_passed = true;
	char name[PATH_MAX];
	id_t id;

	while (has_passed && m && sd_bus_message_enter_container(m, 'r', NULL) > 0) {
		const char *program = "";
		int is_optional = 0;

		sd_bus_message_read(m, "s", &program);
		sd_bus_message_skip(m, "as");
		sd_bus_message_read(m, "b", &is_optional);
		sd_bus_message_skip(m, "ttttuii");
		sd_bus_message_exit_container(m);
		has_passed = is_optional || rehearse_program(u, program);
	}
	sd_bus_message_unref(m);
	return has_passed &&
	       look_up_id(u->r, false, rf_bus_get_text(&u->object, "Socket.SocketUser", name),
			  &id) &&
	       look_up_id(u->r, true, rf_bus_get_text(&u->object, "Socket.SocketGroup", name),
			  &id);
}

static bool rehearse_settings(struct rehearsed_unit *u, const struct rf_bus_unit *unit)
{
	const char *type = strrchr(unit->name, '.') ?: "";
	char where[PATH_MAX];

	if (!strcmp(unit->load, "masked"))
		return fail_rehearsal(
			u->r, "The unit is masked. Run `systemctl unmask %.100s`.", unit->name);
	if (strcmp(unit->load, "loaded"))
		return fail_rehearsal(u->r,
				      "The unit has the load state %.20s. Install or correct "
				      "it, and run `systemctl daemon-reload`.",
				      unit->load);
	if (u->is_own && !has_guard(u))
		return false;
	if (!strcmp(type, ".mount"))
		late_paths_add(&u->r->late, rf_bus_get_text(&u->object, "Mount.Where", where));
	if (!strcmp(type, ".socket"))
		return rehearse_socket(u);
	if (strcmp(type, ".service"))
		return true;
	/* systemd skips a required unit whose condition is not met, and that is no failure. */
	if (!u->is_own && rf_bus_has_items(&u->object, "Unit.Conditions", "a(sbbsi)"))
		return true;
	if (!u->is_active && (!rehearse_conditions(u, "Unit.Conditions") ||
			      !rehearse_conditions(u, "Unit.Asserts")))
		return false;
	return rehearse_execution(u) && (!u->is_own || rehearse_instances(u));
}

static void visit_rehearsed_unit(const struct rf_bus_unit *unit, void *ctx);

static void walk_to_unit(struct unit_walk *w, const char *name, bool is_member)
{
	w->is_member = is_member || is_listed_unit(w->service, name);
	for (const char *v = NULL; (v = argz_next(w->visited, w->visited_bytes, v));)
		if (!strcmp(v, name))
			return;
	if (w->has_failed || w->r->has_timed_out)
		return;
	if (argz_add(&w->visited, &w->visited_bytes, name) ||
	    rf_bus_list_units(w->r->bus, (char *[]){(char *)name, NULL}, false,
			      visit_rehearsed_unit, w) < 0)
		w->r->has_timed_out = true;
}

static void walk_to_dependencies(struct rehearsed_unit *u, char **list, bool are_members)
{
	for (char **name = list; name && *name; name++)
		walk_to_unit(u->walk, *name, are_members);
	rf_bus_free_list(list);
}

static void visit_rehearsed_unit(const struct rf_bus_unit *unit, void *ctx)
{
	struct unit_walk *w = ctx;
	struct rehearsed_unit u = {.walk = w,
				   .r = w->r,
				   .object = {.bus = w->r->bus, .path = unit->path},
				   .is_own = w->is_member,
				   .is_active = strcmp(unit->active, "inactive") &&
						strcmp(unit->active, "failed")};

	/* A masked requirement fails the start even while it still runs. */
	if (u.is_active && !u.is_own && strcmp(unit->load, "masked"))
		return;
	walk_to_dependencies(&u, rf_bus_get_list(&u.object, "Unit.Requires"), false);
	walk_to_dependencies(&u, rf_bus_get_list(&u.object, "Unit.BindsTo"), false);
	if (u.is_own && strstr(unit->name, ".service") && rf_bus_is_umbrella(&u.object))
		walk_to_dependencies(&u, rf_bus_get_members(&u.object), true);
	if (!w->has_failed && !rehearse_settings(&u, unit)) {
		w->has_failed = true;
		snprintf(w->r->unit, sizeof(w->r->unit), "%s", unit->name);
	}
	w->r->has_timed_out |= u.object.has_failed;
}

bool rf_rehearse_units(struct unit_rehearsal *r, const struct rf_service *s)
{
	struct unit_walk w = {.r = r, .service = s};

	for (unsigned i = 0; i < s->units; i++)
		walk_to_unit(&w, s->unit[i], true);
	for (unsigned i = 0; i < s->jobs; i++)
		walk_to_unit(&w, s->job[i], true);
	free(w.visited);
	return !w.has_failed;
}

bool rf_rehearse_ids(struct unit_rehearsal *r, const struct rf_service *s)
{
	for (const struct rf_service_id *i = s->id; i < s->id + s->ids; i++) {
		id_t id;

		if (!look_up_id(r, i->is_group, i->name, &id))
			return false;
		if (id != i->id)
			return fail_rehearsal(r,
					      "The %s %.32s has the ID %u instead of %u. Run "
					      "`%s %u %.32s`. If you have changed the ID on "
					      "all hosts, correct the key `id` of the service.",
					      i->is_group ? "group" : "user", i->name, id,
					      i->id, i->is_group ? "groupmod -g" : "usermod -u",
					      i->id, i->name);
	}
	return true;
}
