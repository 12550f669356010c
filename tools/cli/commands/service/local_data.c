/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Examines and copies the contents of the mount points with the script local-data. */
#include <grp.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/lib/sys/text.h"
#include "originals.h"
#include "tools/cli/lib/service/all_hosts.h"
#include "tools/cli/lib/service/data_use.h"

#define OWNER_BYTES 40
#define DEFAULT_OWNER "0:0 755"

__asm__(".pushsection .rodata\n"
	"local_data_script:\n"
	".incbin \"tools/cli/commands/service/local-data\"\n"
	".byte 0\n"
	".popsection");
extern const char local_data_script[] __attribute__((visibility("hidden")));

static int run_data_script(const char *const *argv, struct host_output *output)
{
	const struct host_command command = {argv, local_data_script, strlen(local_data_script),
					     HOST_NO_TIMEOUT, .activity = ""};
	int status = host_run(hosts_local(), &command, output);

	return service_relay_failure(hosts_local(), status, "read the local data");
}

/* Returns true if the data of the service will be the files in the directories of this host. */
static bool has_service_data(const struct setup *s)
{
	return s->copies || s->is_mounted;
}

static int survey_directory(struct setup *s, const char *directory, struct json_object *row)
{
	struct host_output output;
	const int rc = run_data_script(HOST_ARGV("sh", "-s", "survey", directory), &output);
	char kind[8], name[sizeof(s->local_ids.id->name)];
	struct stat st;

	out_int(row, "sample_kib", strtoll(output.text, NULL, 10));
	/* Files that the mount will hide do not belong to the service. */
	for (char *list = output.text, *word; (word = strsep(&list, " \n"));)
		if ((has_service_data(s) || !json_row_number(row, "sample_kib")) &&
		    sscanf(word, "%7[^:]:%63[^:]:", kind, name) == 2)
			setup_add_id(&s->local_ids, *kind == 'g', name);
	host_output_free(&output);
	if (!stat(directory, &st) && S_ISDIR(st.st_mode))
		out_format(row, "owner", "%u:%u %o", st.st_uid, st.st_gid, st.st_mode & 07777);
	return rc;
}

int setup_survey_data(struct setup *s, struct json_object *survey)
{
	struct json_object *rows = out_object(survey, "directories");
	const char *directory;
	int rc = 0;

	for (unsigned i = 0; !rc && (directory = rf_service_directory(&s->wanted, i)); i++)
		rc = survey_directory(s, directory, out_object(rows, directory));
	return rc;
}

int setup_check_ids(const struct setup *s)
{
	char text[128];
	int rc = 0;

	for (const struct rf_service_id *id = s->wanted.id; id < s->wanted.id + s->wanted.ids;
	     id++) {
		const struct passwd *user = id->is_group ? NULL : getpwnam(id->name);
		const struct group *group = id->is_group ? getgrnam(id->name) : NULL;

		snprintf(text, sizeof(text), "%s:%s:%u", id->is_group ? "group" : "user",
			 id->name, id->id);
		if (!(user && user->pw_uid == id->id) && !(group && group->gr_gid == id->id) &&
		    run_data_script(HOST_ARGV("sh", "-s", "id", text), NULL))
			rc = RF_EXIT_CONFIG;
	}
	return rc;
}

/* Returns true if directory `i` of s->wanted will show the same data as with the installed
 * service. */
static bool is_directory_kept(const struct setup *s, unsigned i)
{
	const struct rf_service *w = &s->wanted, *old = &s->installed;
	const char *directory = rf_service_directory(w, i);
	char device[2 * RF_SERVICE_PATH_BYTES], old_device[sizeof(device)];

	if (originals_await_copy(directory))
		return false;
	for (unsigned k = 0; i < w->mounts && k < old->mounts; k++) {
		rf_service_mount_device(w, &w->mount[i], device);
		rf_service_mount_device(old, &old->mount[k], old_device);
		/* /dev/GROUP selects the only logical volume of the group. */
		if (!strcmp(directory, old->mount[k].path))
			return rf_path_is_within(device, old_device) ||
			       rf_path_is_within(old_device, device);
	}
	return i >= w->mounts && setup_has_directory(old, directory);
}

/* Checks that the copy reads current files, and that an interrupted one is not forgotten. */
static int check_copy_state(const struct setup *s, const char *directory, bool is_bind)
{
	if (originals_await_copy(directory))
		return s->copies || s->replaces_local
			       ? 0
			       : fail(RF_EXIT_UNSAFE,
				      "The copy of %s to the volume is incomplete. Run "
				      "`ringfence setup service %s --copy` "
				      "on this host, or add --replace-local to start without "
				      "these files.",
				      directory, s->name);
	if (s->copies && !is_bind && service_covers_path(&s->installed, directory))
		return fail(
			RF_EXIT_UNSAFE,
			"%s is on volume %s already, but --copy would read the outdated local "
			"files. "
			"Omit --copy, and move the data yourself while the service is stopped.",
			directory, s->installed.volume);
	return 0;
}

/* Checks a directory that is not kept. `bind` is NULL for a mount. */
static int check_new_directory(const struct setup *s, const char *directory,
			       const struct rf_service_bind *bind, bool has_files)
{
	struct stat st;

	if (!lstat(directory, &st) && (stat(directory, &st) || !S_ISDIR(st.st_mode)))
		return fail(
			RF_EXIT_BAD_VALUE,
			"--%s %s: Not a directory. Remove the file, or choose another path.",
			bind ? "bind" : "mount", directory);
	if (!has_files || (bind && setup_is_profile_bind(s, directory)))
		return 0;
	if (bind && s->is_mounted && !s->replaces_local &&
	    service_covers_path(&s->installed, bind->source) && access(bind->source, F_OK))
		return fail(RF_EXIT_UNSAFE,
			    "%s contains files, which the bind mount would hide. Stop the "
			    "service, and run `cp -a %s %s` first. Or add --replace-local to "
			    "start without them.",
			    directory, directory, bind->source);
	/* A filesystem that is in use receives no copy for a new bind mount. */
	if (s->copies && (!bind || originals_await_copy(directory) ||
			  !service_covers_path(&s->installed, bind->source)))
		return 0;
	if (s->mkfs && !s->replaces_local && !(bind && s->is_installed))
		return fail(
			RF_EXIT_UNSAFE,
			"%s contains files, which the new filesystem would hide. Add --copy "
			"to copy them to the volume, or --replace-local to start without "
			"them.",
			directory);
	note("The files in %s are kept, but the service uses those on the volume.", directory);
	return 0;
}

static int check_links(const struct setup *s, const char *directory)
{
	const char *argv[5 + 2 * RF_SERVICE_ITEMS_MAX] = {"sh", "-s", "links", directory};

	for (unsigned i = 0; (argv[4 + i] = rf_service_directory(&s->wanted, i)); i++)
		continue;
	return run_data_script(argv, NULL);
}

/* Checks that a mounted filesystem suits --mkfs and the new mount options. */
static int check_kept_mount(const struct setup *s, const char *directory)
{
	const char *options = s->wanted.mount_options;

	if (!s->is_mounted || (!s->mkfs && !strcmp(options, s->installed.mount_options)))
		return 0;
	return run_data_script(HOST_ARGV("unshare", "--mount", "sh", "-s", "options", directory,
					 s->mkfs ?: "", options),
			       NULL);
}

/* A server that runs shows where its data is, so --copy need not stop it for a wrong path. */
static int check_running_source(const struct setup *s)
{
	struct json_object *use = service_survey_data_use(&s->wanted);
	const char *unit, *file = service_find_stray_file(use, &unit);
	int rc = 0;

	if (file)
		rc = fail(
			RF_EXIT_UNSAFE,
			"%s writes to %s, and no process uses %s, so --copy may miss the data. "
			"Correct --mount. If that file holds no data, add --force.",
			unit, file, s->wanted.mount->path);
	json_object_put(use);
	return rc;
}

int setup_check_local_data(const struct setup *s, struct json_object *survey)
{
	struct json_object *rows = json_object_object_get(survey, "directories");
	const struct rf_service *w = &s->wanted;
	const char *directory;
	bool is_known;
	int rc = service_check_data_directories(w, &is_known);

	/* A server may have further directories, such as a share that is meant to be local. */
	if (rc == RF_EXIT_CANNOT_TELL || rc == RF_EXIT_UNSAFE)
		rc = setup_accepts_local_data(s)
			     ? 0
			     : fail(RF_EXIT_UNSAFE,
				    "If that directory need not move, add --force.");
	for (unsigned i = 0; !rc && (directory = rf_service_directory(w, i)); i++) {
		const struct rf_service_bind *bind =
			i < w->mounts ? NULL : &w->bind[i - w->mounts];
		const bool has_files =
			json_row_number(json_object_object_get(rows, directory), "sample_kib");

		if (is_directory_kept(s, i)) {
			rc = bind ? 0 : check_kept_mount(s, directory);
			continue;
		}
		rc = check_copy_state(s, directory, bind)
			     ?: check_new_directory(s, directory, bind, has_files);
		if (!rc && s->copies && !s->copies_links)
			rc = check_links(s, directory);
	}
	if (!rc && s->copies && !s->is_installed && !is_known && !s->is_forced)
		rc = check_running_source(s);
	return rc;
}

/* Returns the user of the units as an owner, if there is exactly one. */
static const char *find_unit_owner(const struct setup *s, char text[OWNER_BYTES])
{
	const struct passwd *user;
	char name[PATH_MAX];

	*text = 0;
	for (unsigned i = 0; systemd_is_running() && i < s->wanted.units; i++) {
		struct rf_bus_object o = systemd_open_unit(s->wanted.unit[i]);
		char own[OWNER_BYTES];

		rf_bus_get_text(&o, "Service.User", name);
		if (systemd_close_unit(&o, s->wanted.unit[i]) || !(user = getpwnam(name)))
			continue;
		snprintf(own, sizeof(own), "%u:%u 755", user->pw_uid, user->pw_gid);
		if (*text && strcmp(text, own))
			return DEFAULT_OWNER;
		strcpy(text, own);
	}
	return *text ? text : DEFAULT_OWNER;
}

/* The leader need not be the host on which the administrator has prepared the directory. */
static const char *find_owner(const struct setup *s, const char *directory,
			      char text[OWNER_BYTES])
{
	const char *owner = json_row_text(s->owners, directory);

	return *owner && strcmp(owner, DEFAULT_OWNER) ? owner : find_unit_owner(s, text);
}

/* Describes the bind mounts whose sources are on mount `index`. The caller frees the result. */
static char *describe_binds(const struct setup *s, unsigned index)
{
	const struct rf_service *w = &s->wanted;
	char *text, owner[OWNER_BYTES];
	size_t bytes;
	FILE *f = check_alloc(open_memstream(&text, &bytes));

	fputs("BINDS=", f);
	for (const struct rf_service_bind *b = w->bind; b < w->bind + w->binds; b++) {
		unsigned last = 0;

		for (unsigned i = 0; i < w->mounts; i++)
			last = rf_path_is_within(b->source, w->mount[i].path) ? i : last;
		if (last == index)
			fprintf(f, ".%s %s %s\n", b->source + strlen(w->mount[index].path),
				b->path, find_owner(s, b->path, owner));
	}
	if (fclose(f))
		check_alloc(NULL);
	return text;
}

int setup_run_data_action(const struct setup *s, const char *action)
{
	char program[sizeof("RINGFENCE=") + PATH_MAX] = "RINGFENCE=", device[PATH_MAX];
	char label[24], owner[OWNER_BYTES + 8], text[OWNER_BYTES];
	const struct rf_service *w = &s->wanted;
	int rc = 0;

	if (!realpath("/proc/self/exe", strchr(program, 0)))
		return fail(RF_EXIT_IO, "Failed to find the file of this program: %m");
	snprintf(label, sizeof(label), "rf-copy-%u", s->config.node);
	for (unsigned i = 0; !rc && i < w->mounts; i++) {
		const char *path = w->mount[i].path;
		char *binds = describe_binds(s, i);
		const char *argv[16 + RF_SERVICE_UNITS_MAX] = {
			"env",     tool.quiet ? "QUIET=1" : "QUIET=",
			program,   owner,
			binds,     "unshare",
			"--mount", "sh",
			"-s",      action,
			path,      device,
			label,     is_directory_kept(s, i) ? "installed" : "new"};

		snprintf(owner, sizeof(owner), "OWNER=%s", find_owner(s, path, text));
		setup_find_device(s, i, device);
		for (unsigned k = 0; k < w->units; k++)
			argv[14 + k] = w->unit[k];
		rc = run_data_script(argv, NULL);
		free(binds);
	}
	return rc;
}
