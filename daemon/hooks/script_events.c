/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which events there are, and which of them a script is for: it can say so itself, in
 * lines among its first, and nothing is started for the others, or where what it needs is
 * missing.
 *
 *   # ringfence-events: promote demote
 *   # ringfence-needs: /run/systemd/system
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "hook_events.h"
#include "packets.h"

#define EVENTS "\n# ringfence-events:"
#define NEEDS "\n# ringfence-needs:"
#define HEAD_BYTES 1024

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

static bool is_event(const char *word)
{
	for (uint32_t i = 1; i <= RF_HOOK_EVENT_LAST; i++)
		if (!strcmp(word, rf_hook_event_name(i)))
			return true;
	return false;
}

/* A list with a word that nobody knows is no list: better one run too many. */
static bool in_list(char *list, const char *event)
{
	bool in = false;
	char *rest;

	for (char *w = strtok_r(list, " \t\r", &rest); w; w = strtok_r(NULL, " \t\r", &rest)) {
		if (!is_event(w))
			return true;
		in = in || !strcmp(w, event);
	}
	return in;
}

/* One absolute path; anything else is no reason not to run. */
static bool missing(char *line)
{
	char *rest, *path = strtok_r(line, " \t\r", &rest);

	return path && *path == '/' && !strtok_r(NULL, " \t\r", &rest) && access(path, F_OK) &&
	       errno == ENOENT;
}

/* The rest of the line that begins so. False: there is none, or it is cut off. */
static bool says(const char *head, const char *begin, char line[HEAD_BYTES])
{
	const char *at = strstr(head, begin), *end = at ? strchr(at + 1, '\n') : NULL;

	if (!end)
		return false;
	at += strlen(begin);
	snprintf(line, HEAD_BYTES, "%.*s", (int)(end - at), at);
	return true;
}

bool rf_hooks_script_wants(const char *path, const char *event)
{
	char head[HEAD_BYTES + 1], line[HEAD_BYTES];
	int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	ssize_t n;

	if (fd < 0)
		return true;
	n = read(fd, head, HEAD_BYTES);
	close(fd);
	head[n > 0 ? n : 0] = 0;
	if (says(head, EVENTS, line) && !in_list(line, event))
		return false;
	return !says(head, NEEDS, line) || !missing(line);
}

/* Left-overs of editors and package managers are no scripts. */
int rf_hooks_script_name(const struct dirent *e)
{
	const char *n = e->d_name;
	size_t len = strlen(n);

	return *n != '.' && n[len - 1] != '~' && !strstr(n, ".dpkg-") && !strstr(n, ".rpm");
}

bool rf_hooks_script_runs(const char *path)
{
	struct stat st;

	return stat(path, &st) == 0 && S_ISREG(st.st_mode) && st.st_mode & 0111;
}

/* False also for what cannot be read or is not trusted: that is for the event to refuse. */
static bool none_in(const char *dir, const char *event)
{
	char err[PATH_MAX + 128], path[PATH_MAX];
	const struct dirent *e;
	DIR *d = opendir(dir);
	bool none = d || errno == ENOENT || errno == ENOTDIR;

	while (d && none && (e = readdir(d))) {
		if (!rf_hooks_script_name(e))
			continue;
		none = snprintf(path, sizeof(path), "%s/%s", dir, e->d_name) <
			       (int)sizeof(path) &&
		       rf_hooks_trusted(dir, err, sizeof(err)) == 0 &&
		       (!rf_hooks_script_runs(path) ||
			(rf_hooks_trusted(path, err, sizeof(err)) == 0 &&
			 !rf_hooks_script_wants(path, event)));
	}
	if (d)
		closedir(d);
	return none;
}

bool rf_hooks_none(const struct rf_hooks_setup *setup, const struct rf_hooks_call *c)
{
	char dir[PATH_MAX];

	snprintf(dir, sizeof(dir), "%s/%s", setup->config.dir, c->volume_name);
	return !c->checks && none_in(setup->config.dir, c->event) && none_in(dir, c->event);
}
