/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Examines and copies the contents of the mount points with the script steps/local-data. */
#include <blkid/blkid.h>
#include <errno.h>
#include <grp.h>
#include <limits.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "daemon/lib/area/multipath.h"
#include "daemon/lib/sys/mount_table.h"
#include "ringfence/error.h"
#include "tools/cli/lib/service/all_hosts.h"

static int run_data_script(const char *const *argv, struct host_output *output)
{
	const struct host_command command = {argv, step_local_data, strlen(step_local_data),
					     HOST_NO_TIMEOUT, .activity = ""};
	int status = host_run(hosts_local(), &command, output);

	return service_relay_failure(hosts_local(), status, "read the local data");
}

void service_add_id(struct service *s, bool is_group, const char *name)
{
	const struct passwd *user = is_group ? NULL : getpwnam(name);
	const struct group *group = is_group ? getgrnam(name) : NULL;
	struct service_id id = {is_group, .id = user    ? user->pw_uid
						: group ? group->gr_gid
							: 0};

	snprintf(id.name, sizeof(id.name), "%s", name);
	if (id.id && s->ids < SERVICE_IDS_MAX && !service_has_id(s, &id))
		s->id[s->ids++] = id;
}

/* Adds a user or group that is given in the syntax of --id. Returns false if that is invalid.
 */
static bool add_id_argument(struct service *s, const char *text)
{
	char kind[8], name[sizeof(s->id->name)];
	int end = 0;

	if (sscanf(text, "%7[^:]:%63[^: ]:%*[0-9]%n", kind, name, &end) != 2 || text[end] ||
	    (strcmp(kind, "user") && strcmp(kind, "group")))
		return false;
	service_add_id(s, *kind == 'g', name);
	return true;
}

struct table_check {
	const struct service_spec *spec;
	const char *path;
};

static int check_mount_entry(void *check, struct libmnt_fs *fs)
{
	const struct table_check *c = check;
	const struct service_spec *r = c->spec;
	const char *directory = mnt_fs_get_target(fs);
	char *source;
	dev_t device;
	int rc = 0;

	if (!mnt_fs_get_source(fs) || rf_mount_has_option(fs, "noauto"))
		return 0;
	source = blkid_evaluate_spec(mnt_fs_get_source(fs), NULL);
	device = source && *source == '/' ? rf_block_device_number(source) : 0;
	for (uint32_t i = 0; device && !rc && i < r->configured->devices; i++)
		if (device ==
		    rf_block_device_number(rf_config_device(&r->config, r->configured, i)))
			rc = fail(RF_EXIT_UNSAFE,
				  "%s belongs to volume %s, but %s lists it as a mount "
				  "on %s. Run `umount %s`, and remove it from "
				  "/etc/fstab.",
				  source, r->volume, c->path, directory, directory);
	free(source);
	return rc;
}

/* Fails if a mount table mounts a device of the volume directly. The table may be absent. */
static int check_mount_table(const struct service_spec *r, const char *path)
{
	const int rc =
		rf_mount_table_visit(path, check_mount_entry, &(struct table_check){r, path});

	if (rc < 0 && rc != -ENOENT)
		return fail(RF_EXIT_IO, "%s: Failed to read the mount table: %s.", path,
			    rf_error_text(-rc));
	return rc > 0 ? rc : 0;
}

static int survey_mount_point(struct service_spec *r, struct spec_mount *m, struct service *s)
{
	struct host_output output;
	const int rc = run_data_script(HOST_ARGV("sh", "-s", "survey", m->directory), &output);

	m->kib = strtoll(output.text, NULL, 10);
	/* Files that the mount will hide do not belong to the service. */
	for (char *list = output.text, *word; (word = strsep(&list, " \n"));)
		if ((r->copies || r->is_in_use) && !r->ids.count)
			add_id_argument(s, word);
	host_output_free(&output);
	return rc;
}

int spec_examine_mounts(struct service_spec *r, const struct service *installed,
			struct service *s)
{
	struct service_part part;
	int rc = 0;

	for (struct spec_mount *m = r->mount; !rc && m < r->mount + r->mounts.count; m++) {
		m->is_new = true;
		rc = survey_mount_point(r, m, s);
	}
	for (unsigned i = 0; i < installed->files; i++) {
		struct spec_mount *m = r->mount, *end = m + r->mounts.count;

		service_part_load(&installed->file[i], &part);
		while (m < end && strcmp(part.directory, m->directory))
			m++;
		if (m < end)
			m->is_new = false;
		else if (part.kind == PART_FILESYSTEM)
			strcpy(r->dropped_mount, part.directory);
	}
	for (unsigned i = 0; !r->ids.count && !r->is_in_use && i < installed->ids; i++)
		service_add_id(s, installed->id[i].is_group, installed->id[i].name);
	for (unsigned i = 0; !rc && i < r->ids.count; i++)
		if (!add_id_argument(s, r->ids.item[i]))
			rc = fail(RF_EXIT_BAD_VALUE,
				  "--id %s: Invalid value. Use user:NAME:ID or group:NAME:ID.",
				  r->ids.item[i]);
	return rc;
}

int spec_check_mounts(const struct service_spec *r)
{
	int rc = check_mount_table(r, "/etc/fstab") ?: check_mount_table(r, "/proc/mounts");
	struct stat st;

	for (unsigned i = 0; i < r->ids.count; i++)
		if (run_data_script(HOST_ARGV("sh", "-s", "id", r->ids.item[i]), NULL))
			rc = RF_EXIT_CONFIG;
	for (const struct spec_mount *m = r->mount; !rc && m < r->mount + r->mounts.count;
	     m++) {
		if (m->is_new && !lstat(m->directory, &st) &&
		    (stat(m->directory, &st) || !S_ISDIR(st.st_mode)))
			return fail(RF_EXIT_BAD_VALUE,
				    "--mount %s: Not a directory. Remove the file, or choose "
				    "another path.",
				    m->directory);
		if (!m->is_new && r->is_in_use)
			rc = run_data_script(HOST_ARGV("unshare", "--mount", "sh", "-s",
						       "options", m->directory, r->mkfs ?: "",
						       r->mount_options),
					     NULL);
		if (!m->is_new || !m->kib || r->copies)
			continue;
		if (r->mkfs && !r->replaces_local)
			return fail(RF_EXIT_UNSAFE,
				    "%s contains files, which the new filesystem would hide. "
				    "Add --copy to copy them to the volume, or --replace-local "
				    "to start without them.",
				    m->directory);
		note("The files in %s are kept, but the service uses those on the volume.",
		     m->directory);
	}
	return rc;
}

int spec_check_links(const struct service_spec *r)
{
	const char *argv[5 + SPEC_ITEMS_MAX] = {"sh", "-s", "links"};
	int rc = 0;

	for (unsigned i = 0; i < r->mounts.count; i++)
		argv[4 + i] = r->mount[i].directory;
	for (unsigned i = 0; !rc && r->copies && i < r->mounts.count; i++) {
		argv[3] = r->mount[i].directory;
		rc = r->mount[i].is_new ? run_data_script(argv, NULL) : 0;
	}
	return rc;
}

int spec_run_copy_step(const struct service_spec *r, const char *step)
{
	char program[sizeof("RINGFENCE=") + PATH_MAX] = "RINGFENCE=";
	int rc = 0;

	if (!realpath("/proc/self/exe", strchr(program, 0)))
		return fail(RF_EXIT_IO, "Failed to find the file of this program: %m");
	for (const struct spec_mount *m = r->mount; !rc && m < r->mount + r->mounts.count;
	     m++) {
		const char *argv[16 + SPEC_UNITS_MAX] = {
			"env",         tool.quiet ? "QUIET=1" : "QUIET=",
			program,       "unshare",
			"--mount",     "sh",
			"-s",          step,
			m->directory,  m->device,
			r->copy_label, m->is_new ? "new" : "installed"};

		for (unsigned i = 0; i < r->members; i++)
			argv[12 + i] = r->member[i];
		rc = run_data_script(argv, NULL);
	}
	return rc;
}
