/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Recognizes the paths that appear while a service starts. See service_paths.h. */
#include <argz.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "definition.h"
#include "service_paths.h"

/* The kernel follows at most this many links (path_resolution(7)). */
#define LINKS_MAX 40

static bool is_late_directory(const struct late_paths *l, const char *path)
{
	for (const char *d = NULL; (d = argz_next(l->directories, l->bytes, d));)
		if (!strcmp(d, path))
			return true;
	return false;
}

/*
 * Resolves a path whose components need not exist. Returns true as soon as it reaches a listed
 * directory, without accessing that directory.
 */
static bool resolve_until_late(const struct late_paths *l, const char *path,
			       char resolved[PATH_MAX])
{
	char pending[PATH_MAX], target[PATH_MAX], *rest = pending;
	unsigned links = 0;

	snprintf(pending, sizeof(pending), "%s", path);
	*resolved = 0;
	while (rest) {
		const char *name = strsep(&rest, "/");
		const size_t length = strlen(resolved);
		ssize_t n;

		if (!strcmp(name, "..") && length)
			*strrchr(resolved, '/') = 0;
		if (!*name || !strcmp(name, ".") || !strcmp(name, ".."))
			continue;
		snprintf(resolved + length, PATH_MAX - length, "/%s", name);
		if (is_late_directory(l, resolved))
			return true;
		n = readlink(resolved, target, sizeof(target) - 1);
		if (n <= 0 || ++links > LINKS_MAX)
			continue;
		snprintf(target + n, sizeof(target) - (size_t)n, "/%s", rest ?: "");
		rest = strcpy(pending, target);
		resolved[*target == '/' ? 0 : length] = 0;
	}
	return false;
}

bool late_paths_contain(const struct late_paths *l, const char *path)
{
	char resolved[PATH_MAX];

	return resolve_until_late(l, path, resolved);
}

void late_paths_add(struct late_paths *l, const char *directory)
{
	char resolved[PATH_MAX];

	if (!resolve_until_late(l, directory, resolved))
		argz_add(&l->directories, &l->bytes, resolved);
}

void late_paths_load(struct late_paths *l)
{
	char error[RF_SERVICE_ERROR_BYTES];
	struct rf_service_list list;

	argz_add_sep(&l->directories, &l->bytes, "/dev:/proc:/run:/sys:/tmp", ':');
	if (rf_service_load_all(&list, 0, error))
		return;
	for (unsigned n = 0; n < list.count; n++) {
		const struct rf_service *s = &list.entry[n].service;

		for (unsigned i = 0; i < s->mounts; i++)
			late_paths_add(l, s->mount[i].path);
		for (unsigned i = 0; i < s->binds; i++)
			late_paths_add(l, s->bind[i].path);
	}
	rf_service_list_free(&list);
}
