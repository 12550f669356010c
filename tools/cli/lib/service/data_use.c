/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Examines where a service keeps its data. See data_use.h. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/service/attachments.h"
#include "daemon/service/checks/script.h"
#include "daemon/service/service_paths.h"
#include "data_use.h"
#include "systemctl.h"
#include "tools/cli/output.h"
#include "tools/common/tool.h"

/* The kernel assigns ports from here on by default (ip_local_port_range). */
#define FIRST_DYNAMIC_PORT 32768

int service_find_attachment(const struct rf_service *s, const struct rf_service *installed,
			    const struct rf_config *config, char error[RF_SERVICE_ERROR_BYTES])
{
	const uint32_t index = rf_config_find_volume(config, s->volume);
	const uint32_t count = index < config->volumes ? config->volume[index].devices : 0;
	char **devices = check_alloc(calloc(count + 1, sizeof(*devices)));
	int rc;

	for (uint32_t i = 0; i < count; i++)
		devices[i] = (char *)rf_config_device(config, &config->volume[index], i);
	rc = rf_service_check_fstab(s, devices, error)
		     ?: rf_service_check_mounts(s, installed, devices, error);
	free(devices);
	return rc;
}

int service_check_attachments(const struct rf_service *s, const struct rf_service *installed,
			      const struct rf_config *config)
{
	char error[RF_SERVICE_ERROR_BYTES];
	const int rc = service_find_attachment(s, installed, config, error);

	return rc ? fail(rc == -EEXIST ? RF_EXIT_UNSAFE : RF_EXIT_IO, "%s", error) : 0;
}

/* ---- What the profiles know ---- */

int service_list_data_directories(const struct rf_service *s, struct json_object *list)
{
	static struct rf_profiles set;
	char error[RF_SERVICE_ERROR_BYTES], output[RF_SCRIPT_OUTPUT_BYTES];

	if (rf_profiles_load(&set, s, error))
		return fail(RF_EXIT_CONFIG, "%s", error);
	for (const struct rf_server_profile *p = set.profile; p < set.profile + set.count;
	     p++) {
		if (!*p->data_directory)
			continue;
		if (rf_profile_query(s, p, p->data_directory, output, error))
			return fail(RF_EXIT_CONFIG, "%s", error);
		for (char *rest = output, *line; (line = strsep(&rest, "\n"));) {
			for (size_t n = strlen(line); n > 1 && line[n - 1] == '/';)
				line[--n] = 0;
			if (*line == '/')
				json_object_array_add(list, json_object_new_string(line));
		}
	}
	return 0;
}

bool service_covers_path(const struct rf_service *s, const char *path)
{
	struct late_paths late = {0};
	const char *directory;
	bool is_covered;

	for (unsigned i = 0; (directory = rf_service_directory(s, i)); i++)
		late_paths_add(&late, directory);
	is_covered = late_paths_contain(&late, path);
	free(late.directories);
	return is_covered;
}

int service_check_data_directories(const struct rf_service *s, bool *is_known)
{
	struct json_object *list = check_alloc(json_object_new_array());
	int rc = s->mounts ? service_list_data_directories(s, list) : 0;
	const char *path, *outside = NULL;

	*is_known = false;
	for (size_t i = 0; (path = json_object_get_string(json_row_item(list, NULL, i))); i++)
		if (service_covers_path(s, path))
			*is_known = true;
		else
			outside = path;
	if (!rc && outside)
		rc = fail(*is_known ? RF_EXIT_CANNOT_TELL : RF_EXIT_UNSAFE,
			  "Service %s keeps data in %s, which is not on volume %s, so each "
			  "host would serve its own data. Put that directory on the volume "
			  "with --mount or --bind, or correct the configuration of the server.",
			  s->name, outside, s->volume);
	json_object_put(list);
	return rc;
}

/* ---- What the processes do ---- */

/* Returns the unit of the service that contains a process, or NULL. */
static const char *find_process_unit(const struct rf_service *s, const char *process)
{
	char path[PATH_MAX], line[PATH_MAX];
	const char *unit = NULL;
	FILE *in;

	snprintf(path, sizeof(path), "%s/cgroup", process);
	for (in = fopen(path, "re"); in && !unit && fgets(line, sizeof(line), in);)
		for (char *rest = line, *part; !unit && (part = strsep(&rest, "/\n"));)
			for (unsigned i = 0; i < s->units; i++)
				if (!strcmp(part, s->unit[i]))
					unit = s->unit[i];
	if (in)
		fclose(in);
	return unit;
}

/* Stores the target of a link in /proc. Returns false if it is not a path. */
static bool read_file_link(const char *link, char target[PATH_MAX])
{
	const ssize_t n = readlink(link, target, PATH_MAX - 1);

	target[n > 0 ? n : 0] = 0;
	return *target == '/';
}

/* The flag keeps a network filesystem from asking its server. Returns false after an error. */
static bool get_attributes(const char *path, struct statx *st)
{
	return !statx(AT_FDCWD, path, AT_STATX_DONT_SYNC, STATX_BASIC_STATS, st);
}

/*
 * Returns true if a link in /proc leads into a directory of the service. A container has other
 * names for the files, so any file of a filesystem that is mounted there counts.
 */
static bool leads_to_service(const struct rf_service *s, const char *link)
{
	char target[PATH_MAX], path[PATH_MAX];
	struct statx file, top, parent;
	const char *directory;

	if (!read_file_link(link, target) || !get_attributes(link, &file))
		return false;
	for (unsigned i = 0; (directory = rf_service_directory(s, i)); i++) {
		if (!realpath(directory, path) || !get_attributes(path, &top) ||
		    file.stx_dev_major != top.stx_dev_major ||
		    file.stx_dev_minor != top.stx_dev_minor)
			continue;
		if (rf_path_is_within(target, path))
			return true;
		snprintf(path, sizeof(path), "%s/..", directory);
		if (get_attributes(path, &parent) &&
		    (parent.stx_dev_major != top.stx_dev_major ||
		     parent.stx_dev_minor != top.stx_dev_minor))
			return true;
	}
	return false;
}

/* Returns true if a descriptor writes to a file that is not a log, a lock or a cache. */
static bool writes_data_file(const char *link, char target[PATH_MAX])
{
	static const char *const volatile_files[] = {"/@(dev|proc|run|sys|tmp)/*",
						     "/var/@(cache|log|tmp)/*",
						     "*@(.lock|.log|.out|.pid|/log/*|/logs/*)"};
	struct statx file;
	struct stat access;

	/* The permissions of the link show the access mode (proc_pid_fd(5)). */
	if (lstat(link, &access) || !(access.st_mode & S_IWUSR) ||
	    !read_file_link(link, target) || !get_attributes(link, &file) ||
	    !S_ISREG(file.stx_mode) || !file.stx_nlink)
		return false;
	for (size_t i = 0; i < sizeof(volatile_files) / sizeof(*volatile_files); i++)
		if (!fnmatch(volatile_files[i], target, FNM_EXTMATCH))
			return false;
	return true;
}

/* Returns the TCP port on which the socket of a link in /proc listens, or 0. */
static unsigned find_listening_port(const char *link)
{
	static const char *const tables[] = {"/proc/net/tcp", "/proc/net/tcp6"};
	char line[PATH_MAX];
	unsigned long wanted, inode;
	unsigned port, found = 0;

	if (read_file_link(link, line) || sscanf(line, "socket:[%lu]", &wanted) != 1)
		return 0;
	for (size_t i = 0; !found && i < sizeof(tables) / sizeof(*tables); i++) {
		FILE *in = fopen(tables[i], "re");

		/* The state 0A is TCP_LISTEN, and those sockets come first (proc_net_tcp.rst).
		 */
		if (in && fgets(line, sizeof(line), in))
			while (!found && fgets(line, sizeof(line), in) &&
			       sscanf(line, "%*s %*[^:]:%x %*s 0A %*s %*s %*s %*s %*s %lu",
				      &port, &inode) == 2)
				found = inode == wanted ? port : 0;
		if (in)
			fclose(in);
	}
	return found;
}

static void survey_process(const struct rf_service *s, const char *process,
			   struct json_object *use)
{
	const char *unit = find_process_unit(s, process);
	struct json_object *row =
		unit ? json_object_object_get(json_object_object_get(use, "units"), unit)
		     : NULL;
	char path[PATH_MAX], target[PATH_MAX];
	glob_t links;

	snprintf(path, sizeof(path), row ? "%s/{cwd,fd/*}" : "%s/fd/*", process);
	if (glob(path, GLOB_BRACE | GLOB_NOSORT, NULL, &links))
		return;
	for (size_t i = 0; i < links.gl_pathc; i++) {
		const char *link = links.gl_pathv[i];
		unsigned port;

		if (leads_to_service(s, link)) {
			out_bool(use, "is_used", true);
			if (row)
				out_bool(row, "uses_volume", true);
		} else if (row && strtol(basename(link), NULL, 10) > STDERR_FILENO &&
			   writes_data_file(link, target)) {
			out_text(row, "local_file", target);
		} else if (row && s->addresses && (port = find_listening_port(link)) &&
			   port < (json_row_number(use, "port") ?: FIRST_DYNAMIC_PORT)) {
			out_int(use, "port", port);
		}
	}
	globfree(&links);
}

struct json_object *service_survey_data_use(const struct rf_service *s)
{
	struct json_object *use = check_alloc(json_object_new_object());
	struct json_object *units = out_object(use, "units");
	glob_t processes;

	for (unsigned i = 0; i < s->units; i++) {
		struct json_object *row = out_object(units, s->unit[i]);
		struct unit_state u = {0};
		char cwd[64];

		strcpy(u.name, s->unit[i]);
		if (!systemd_is_running() || !systemd_query_units(&u, 1, SYSTEMCTL_QUERY_S))
			continue;
		snprintf(cwd, sizeof(cwd), "/proc/%u/cwd", (unsigned)u.pid);
		out_bool(row, "works_on_volume", u.pid && leads_to_service(s, cwd));
	}
	if (glob("/proc/[0-9]*", GLOB_NOSORT, NULL, &processes))
		return use;
	for (size_t i = 0; i < processes.gl_pathc; i++)
		survey_process(s, processes.gl_pathv[i], use);
	globfree(&processes);
	return use;
}

const char *service_find_stray_file(struct json_object *use, const char **unit)
{
	if (json_row_flag(use, "is_used"))
		return NULL;
	json_object_object_foreach (json_object_object_get(use, "units"), name, row)
		if (*json_row_text(row, "local_file")) {
			*unit = name;
			return json_row_text(row, "local_file");
		}
	return NULL;
}

static bool are_directories_empty(const struct rf_service *s)
{
	bool is_empty = true;

	for (unsigned i = 0; is_empty && i < s->mounts; i++) {
		DIR *directory = opendir(s->mount[i].path);

		for (const struct dirent *e; is_empty && directory && (e = readdir(directory));)
			is_empty = !fnmatch("@(.|..|lost+found)", e->d_name, FNM_EXTMATCH);
		if (directory)
			closedir(directory);
	}
	return is_empty;
}

/* A unit can have no file open for a moment, so only a local file in its place is a fault. */
static int compare_data_use(struct json_object *before, struct json_object *use)
{
	json_object_object_foreach (json_object_object_get(use, "units"), unit, now) {
		struct json_object *then =
			json_object_object_get(json_object_object_get(before, "units"), unit);

		if (json_row_flag(then, "works_on_volume") &&
		    !json_row_flag(now, "works_on_volume"))
			return fail(
				RF_EXIT_NO,
				"%s runs on this host, but its working directory is not on "
				"the volume, as it was on the old leader. It may serve local "
				"data. Compare its configuration on both hosts.",
				unit);
		if (json_row_flag(then, "uses_volume") && !json_row_flag(now, "uses_volume") &&
		    *json_row_text(now, "local_file"))
			return fail(RF_EXIT_NO,
				    "%s writes to %s on this host, but used the volume on the "
				    "old leader. It may serve local data. Compare its "
				    "configuration on both hosts.",
				    unit, json_row_text(now, "local_file"));
	}
	return 0;
}

static int judge_data_use(const struct rf_service *s, struct json_object *use)
{
	const char *unit, *file = service_find_stray_file(use, &unit);
	const bool is_empty = are_directories_empty(s);

	if (file)
		return fail(is_empty ? RF_EXIT_UNSAFE : RF_EXIT_CANNOT_TELL,
			    "%s writes to %s, which does not move with service %s, and no "
			    "process uses %s%s. If that file holds data, each host serves its "
			    "own. Correct --mount or the configuration of the program.",
			    unit, file, s->name, s->mount->path,
			    is_empty ? ", which is empty" : "");
	if (is_empty && !json_row_flag(use, "is_used"))
		note("Warning: %s is empty, and no unit of service %s has a file or its "
		     "working directory there. Check that the program keeps its data in that "
		     "directory.",
		     s->mount->path, s->name);
	return 0;
}

int service_check_data_use(const struct rf_service *s, struct json_object *before)
{
	struct json_object *use;
	bool is_known;
	int rc = service_check_data_directories(s, &is_known);

	if (rc || !s->mounts || !s->units)
		return rc;
	use = service_survey_data_use(s);
	rc = compare_data_use(before, use) ?: is_known ? 0 : judge_data_use(s, use);
	json_object_put(use);
	return rc;
}
