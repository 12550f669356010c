/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides which scripts handle a hook event. A script can restrict itself with these header
 * lines:
 *
 * # ringfence-events: promote demote
 * # ringfence-needs: /run/systemd/system
 * # ringfence-unit: ringfence-leader@.target
 *
 * The first lists the events that the script handles. The second names a path that must exist.
 * The third declares that the script only starts and stops that systemd unit.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/lib/sys/sysfs.h"
#include "dispatch.h"
#include "protocol.h"
#include "ringfence/error.h"

#define EVENTS_TAG "\n# ringfence-events:"
#define NEEDS_TAG "\n# ringfence-needs:"
#define UNIT_TAG "\n# ringfence-unit:"
#define HEADER_BYTES 1024

const char *rf_hook_event_name(uint32_t hook)
{
	static const char *const names[] = {
		[RF_HOOK_RECONCILE] = "reconcile",
		[RF_HOOK_PROMOTE] = "promote",
		[RF_HOOK_DEMOTE] = "demote",
		[RF_HOOK_LOST] = "lost",
		[RF_HOOK_EVENT_LEADER_CHANGE] = "leader-change",
		[RF_HOOK_EVENT_FENCED] = "fenced",
		[RF_HOOK_EVENT_GATE_REFUSED] = "gate-refused",
		[RF_HOOK_EVENT_DEGRADED] = "degraded",
		[RF_HOOK_EVENT_RECOVERED] = "recovered",
		[RF_HOOK_EVENT_PRE_CAMPAIGN] = "pre-campaign",
		[RF_HOOK_EVENT_PRE_DEMOTE] = "pre-demote",
		[RF_HOOK_EVENT_SERVICE_CHANGE] = "service-change",
		[RF_HOOK_EVENT_HEALTH] = "health",
	};

	return hook >= 1 && hook <= RF_HOOK_EVENT_HEALTH ? names[hook] : "";
}

static bool is_event_name(const char *name)
{
	for (uint32_t i = 1; i <= RF_HOOK_EVENT_LAST; i++)
		if (!strcmp(name, rf_hook_event_name(i)))
			return true;
	return false;
}

/*
 * Returns true if `event` is in the list of events that a script's header declares. An unknown
 * name in the list matches every event, because running a script unnecessarily is safer than
 * skipping it.
 */
static bool is_event_listed(char *list, const char *event)
{
	bool in = false;
	char *rest;

	for (char *w = strtok_r(list, ", \t\r", &rest); w;
	     w = strtok_r(NULL, ", \t\r", &rest)) {
		if (!is_event_name(w))
			return true;
		in = in || !strcmp(w, event);
	}
	return in;
}

/*
 * Returns true if the path in a script's "ringfence-needs" header line does not exist. Returns
 * false if the line is anything other than one absolute path, so that the script still runs.
 */
static bool is_required_path_missing(char *line)
{
	char *rest, *path = strtok_r(line, " \t\r", &rest);

	return path && *path == '/' && !strtok_r(NULL, " \t\r", &rest) && access(path, F_OK) &&
	       errno == ENOENT;
}

/*
 * Copies the text after `tag` in a script header to `line`. Returns false if the tag is absent
 * or its line is truncated.
 */
static bool find_header_tag(const char *header, const char *tag, char line[HEADER_BYTES])
{
	const char *at = strstr(header, tag), *end = at ? strchr(at + 1, '\n') : NULL;

	if (!end)
		return false;
	at += strlen(tag);
	snprintf(line, HEADER_BYTES, "%.*s", (int)(end - at), at);
	return true;
}

/*
 * Reads the first bytes of a script, after a newline that lets a tag match in the first line.
 * The header has no tag if the file is unreadable.
 */
static void read_script_header(const char *path, char header[HEADER_BYTES + 2])
{
	ssize_t n = rf_sysfs_read(path, header + 1, HEADER_BYTES);

	header[0] = '\n';
	header[n > 0 ? n + 1 : 1] = 0;
}

static bool read_script_tag(const char *path, const char *tag, char line[HEADER_BYTES])
{
	char header[HEADER_BYTES + 2];

	read_script_header(path, header);
	return find_header_tag(header, tag, line);
}

static bool selects_event(const char *path, const char *event)
{
	char line[HEADER_BYTES];

	return !read_script_tag(path, EVENTS_TAG, line) || is_event_listed(line, event);
}

bool rf_hooks_has_unknown_event(const char *path)
{
	char line[HEADER_BYTES];

	return read_script_tag(path, EVENTS_TAG, line) && is_event_listed(line, "");
}

bool rf_hooks_script_handles(const char *path, const char *event)
{
	char line[HEADER_BYTES];

	return selects_event(path, event) &&
	       (!read_script_tag(path, NEEDS_TAG, line) || !is_required_path_missing(line));
}

/* Returns 0 for hidden files, editor backups and files that a package manager left behind. */
static int is_script_name(const struct dirent *e)
{
	const char *n = e->d_name;
	size_t len = strlen(n);

	return *n != '.' && n[len - 1] != '~' && !strstr(n, ".dpkg-") && !strstr(n, ".rpm");
}

bool rf_hooks_is_executable(const char *path)
{
	struct stat st;

	return stat(path, &st) == 0 && S_ISREG(st.st_mode) && st.st_mode & 0111;
}

void rf_hooks_list_scripts(struct rf_script_list *list, const char *directory,
			   const char *event)
{
	struct dirent **entry = NULL;
	const int count = scandir(directory, &entry, is_script_name, alphasort);
	int error = count < 0 && errno != ENOENT && errno != ENOTDIR ? errno : 0;

	for (int i = 0; i < count; i++) {
		char path[PATH_MAX];

		snprintf(path, sizeof(path), "%s/%s", directory, entry[i]->d_name);
		/* Files that are not executable are skipped, as by run-parts(8). */
		if (!error && rf_hooks_is_executable(path) &&
		    (!event || selects_event(path, event)))
			error = argz_add(&list->paths, &list->bytes, path);
		free(entry[i]);
	}
	free(entry);
	if (error)
		snprintf(list->error, sizeof(list->error),
			 "%.140s: Failed to read the hook directory: %s", directory,
			 rf_error_text(error));
}

void rf_hooks_list_call_scripts(struct rf_script_list *list, const struct rf_hooks_setup *setup,
				const struct rf_hooks_call *c)
{
	char directory[PATH_MAX];

	snprintf(directory, sizeof(directory), "%s/%s", setup->config.dir, c->volume_name);
	rf_hooks_list_scripts(list, setup->config.dir, c->event);
	rf_hooks_list_scripts(list, directory, c->event);
}

bool rf_hooks_is_script_trusted(const char *path, char why[RF_PROGRAM_TEXT_BYTES])
{
	char copy[PATH_MAX];

	snprintf(copy, sizeof(copy), "%s", path);
	return !rf_hooks_check_permissions(dirname(copy), why, RF_PROGRAM_TEXT_BYTES) &&
	       !rf_hooks_check_permissions(path, why, RF_PROGRAM_TEXT_BYTES);
}

bool rf_hooks_examine_script(struct rf_program *script, const char *path,
			     char why[RF_PROGRAM_TEXT_BYTES])
{
	struct rf_program interpreter;

	return rf_program_examine(script, path, why) &&
	       (!*script->interpreter ||
		rf_program_examine(&interpreter, script->interpreter, why));
}

/*
 * Returns the number of scripts that would run for an event, and stores the path of the last.
 * A health check or an unreadable directory counts as two, because it needs a process.
 */
static unsigned count_scripts(char last[PATH_MAX], const struct rf_hooks_setup *setup,
			      const struct rf_hooks_call *c)
{
	struct rf_script_list list = {0};
	unsigned count = 0;

	if (!c->is_health_check)
		rf_hooks_list_call_scripts(&list, setup, c);
	rf_each_script (&list, path)
		if (rf_hooks_script_handles(path, c->event)) {
			strcpy(last, path);
			count++;
		}
	free(list.paths);
	return c->is_health_check || *list.error ? 2 : count;
}

bool rf_hooks_has_no_script(const struct rf_hooks_setup *setup, const struct rf_hooks_call *c)
{
	char path[PATH_MAX];

	return !count_scripts(path, setup, c);
}

bool rf_hooks_is_unit_only(const struct rf_hooks_setup *setup, const struct rf_hooks_call *c,
			   char template[NAME_MAX + 1])
{
	char path[PATH_MAX], line[HEADER_BYTES], why[RF_PROGRAM_TEXT_BYTES];

	/*
	 * The hook runner is root. It must not control a systemd unit on behalf of a script
	 * that would run as another user, or that would be refused.
	 */
	if (setup->change_user || count_scripts(path, setup, c) != 1 ||
	    !rf_hooks_is_script_trusted(path, why))
		return false;
	return read_script_tag(path, UNIT_TAG, line) && sscanf(line, "%255s", template) == 1;
}
