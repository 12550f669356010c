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
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "dispatch.h"
#include "protocol.h"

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

	for (char *w = strtok_r(list, " \t\r", &rest); w; w = strtok_r(NULL, " \t\r", &rest)) {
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

/* Reads the first bytes of a script. The header is empty if the file is unreadable. */
static void read_script_header(const char *path, char header[HEADER_BYTES + 1])
{
	int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	ssize_t n = fd < 0 ? 0 : read(fd, header, HEADER_BYTES);

	if (fd >= 0)
		close(fd);
	header[n > 0 ? n : 0] = 0;
}

bool rf_hooks_script_handles(const char *path, const char *event)
{
	char header[HEADER_BYTES + 1], line[HEADER_BYTES];

	read_script_header(path, header);
	if (find_header_tag(header, EVENTS_TAG, line) && !is_event_listed(line, event))
		return false;
	return !find_header_tag(header, NEEDS_TAG, line) || !is_required_path_missing(line);
}

/* Returns 0 for hidden files, editor backups and files that a package manager left behind. */
int rf_hooks_is_script_name(const struct dirent *e)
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

/*
 * MANY means that a hook event has more than one script. It is also used if a script is
 * unreadable or unsafe, so that the runner starts a process for the event, which reports the
 * problem.
 */
#define MANY 2u
struct script_matches {
	unsigned count;
	char last[PATH_MAX];
};

static void count_script(struct script_matches *w, const char *dir, const char *name,
			 const char *event)
{
	char err[PATH_MAX + 128], path[PATH_MAX];
	bool fits = snprintf(path, sizeof(path), "%s/%s", dir, name) < (int)sizeof(path);

	if (!fits || rf_hooks_check_permissions(dir, err, sizeof(err))) {
		w->count = MANY;
	} else if (!rf_hooks_is_executable(path)) {
		return;
	} else if (rf_hooks_check_permissions(path, err, sizeof(err))) {
		w->count = MANY;
	} else if (rf_hooks_script_handles(path, event)) {
		w->count++;
		strcpy(w->last, path);
	}
}

static void count_scripts_in_dir(struct script_matches *w, const char *dir, const char *event)
{
	const struct dirent *e;
	DIR *d = opendir(dir);

	if (!d && errno != ENOENT && errno != ENOTDIR)
		w->count = MANY;
	while (d && w->count < MANY && (e = readdir(d)))
		if (rf_hooks_is_script_name(e))
			count_script(w, dir, e->d_name, event);
	if (d)
		closedir(d);
}

static unsigned count_scripts(struct script_matches *w, const struct rf_hooks_setup *setup,
			      const struct rf_hooks_call *c)
{
	char dir[PATH_MAX];

	w->count = c->is_health_check ? MANY : 0;
	snprintf(dir, sizeof(dir), "%s/%s", setup->config.dir, c->volume_name);
	count_scripts_in_dir(w, setup->config.dir, c->event);
	count_scripts_in_dir(w, dir, c->event);
	return w->count;
}

bool rf_hooks_has_no_script(const struct rf_hooks_setup *setup, const struct rf_hooks_call *c)
{
	struct script_matches w;

	return !count_scripts(&w, setup, c);
}

bool rf_hooks_is_unit_only(const struct rf_hooks_setup *setup, const struct rf_hooks_call *c,
			   char template[NAME_MAX + 1])
{
	char header[HEADER_BYTES + 1], line[HEADER_BYTES];
	struct script_matches w;

	/*
	 * The hook runner is root. It must not control a systemd unit on behalf of a script
	 * that would run as another user.
	 */
	if (setup->change_user || count_scripts(&w, setup, c) != 1)
		return false;
	read_script_header(w.last, header);
	return find_header_tag(header, UNIT_TAG, line) && sscanf(line, "%255s", template) == 1;
}
