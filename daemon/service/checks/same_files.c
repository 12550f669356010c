/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Computes digests of configuration files. See same_files.h. */
#include <argz.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/lib/format/utf8.h"
#include "ringfence/claim.h"
#include "same_files.h"

/* These limits bound the cost of a round. They also end a cycle of symbolic links. */
#define DEPTH_MAX 12u
#define CONTENT_BYTES_MAX (1 << 20)
#define FILES_PER_ENTRY_MAX 4096u

struct file_walk {
	const struct late_paths *late;
	char *entries; /* An argz(3) vector. An entry that begins with "!" excludes files. */
	size_t entries_bytes;
	uint32_t digest;
	unsigned files;
};

static void mix_into_digest(struct file_walk *w, const void *data, size_t bytes)
{
	const uint32_t pair[] = {htole32(w->digest), htole32(rf_crc32c(data, bytes))};

	w->digest = rf_crc32c(pair, sizeof(pair));
}

static void digest_file(struct file_walk *w, const char *path, off_t size)
{
	FILE *in = fopen(path, "re");
	const uint64_t stored_size = htole64(in ? (uint64_t)size : UINT64_MAX);
	char chunk[16384];

	w->files++;
	mix_into_digest(w, path, strlen(path));
	mix_into_digest(w, &stored_size, sizeof(stored_size));
	if (!in)
		return;
	for (size_t total = 0, bytes;
	     total < CONTENT_BYTES_MAX && (bytes = fread(chunk, 1, sizeof(chunk), in));
	     total += bytes)
		mix_into_digest(w, chunk, bytes);
	fclose(in);
}

/* Editors and package managers leave such files on single hosts. */
static bool is_leftover(const char *name)
{
	return !fnmatch("@(.*.sw?|*~|*.dpkg-*|*.ucf-*|*.rpm@(new|save|orig))", name,
			FNM_EXTMATCH);
}

static bool is_excluded(const struct file_walk *w, const char *path)
{
	for (const char *e = NULL; (e = argz_next(w->entries, w->entries_bytes, e));)
		if (*e == '!' && !fnmatch(e + 1, path, FNM_PATHNAME | FNM_LEADING_DIR))
			return true;
	return is_leftover(basename(path)) || late_paths_contain(w->late, path);
}

/* Unlike alphasort(3), this order does not depend on the locale of a host. */
static int compare_entries(const struct dirent **a, const struct dirent **b)
{
	return strcmp((*a)->d_name, (*b)->d_name);
}

/*
 * Visits the files below `path` that match the remaining components of a pattern. glob(3) would
 * enter the volume, and sort by the locale.
 */
static void walk_files(struct file_walk *w, const char *path, const char *pattern,
		       unsigned depth)
{
	const char *component = pattern + strspn(pattern, "/");
	const int length = (int)strcspn(component, "/");
	char name[NAME_MAX + 1], next[PATH_MAX];
	struct dirent **list;
	struct stat st;
	int count;

	if (depth > DEPTH_MAX || w->files >= FILES_PER_ENTRY_MAX ||
	    (*path && is_excluded(w, path)) || stat(*path ? path : "/", &st))
		return;
	if (S_ISREG(st.st_mode) && !length)
		digest_file(w, path, st.st_size);
	snprintf(name, sizeof(name), "%.*s", length, component);
	count = S_ISDIR(st.st_mode) ? scandir(*path ? path : "/", &list, NULL, compare_entries)
				    : -1;
	for (int i = 0; i < count; i++) {
		const char *found = list[i]->d_name;

		snprintf(next, sizeof(next), "%s/%s", path, found);
		if (strcmp(found, ".") && strcmp(found, "..") &&
		    (!length || !fnmatch(name, found, FNM_PERIOD)))
			walk_files(w, next, component + length, depth + !length);
		free(list[i]);
	}
	if (count >= 0)
		free(list);
}

static void add_file_entry(struct file_walk *w, const char *entry)
{
	for (const char *e = NULL; (e = argz_next(w->entries, w->entries_bytes, e));)
		if (!strcmp(e, entry))
			return;
	if (*entry)
		argz_add(&w->entries, &w->entries_bytes, entry);
}

unsigned rf_same_files_digest(const struct rf_service *s, const struct rf_profiles *profiles,
			      const struct late_paths *late,
			      struct rf_service_file_digest digest[RF_SUPERVISE_FILES_MAX])
{
	struct file_walk w = {.late = late};
	unsigned count = 0;

	for (unsigned i = 0; i < s->same_files; i++)
		add_file_entry(&w, s->same_file[i]);
	for (unsigned i = 0; i < profiles->count; i++) {
		char copy[RF_PROFILE_TEXT_BYTES],
			*rest = strcpy(copy, profiles->profile[i].same_files);

		while (rest)
			add_file_entry(&w, strsep(&rest, " \t\n"));
	}
	for (const char *e = NULL; (e = argz_next(w.entries, w.entries_bytes, e));) {
		if (*e != '/')
			continue;
		if (count < RF_SUPERVISE_FILES_MAX) {
			rf_utf8_abbreviate(digest[count++].path, sizeof(digest->path), e);
			w.digest = 0;
		}
		w.files = 0;
		walk_files(&w, "", e, 0);
		digest[count - 1].digest = w.digest;
	}
	free(w.entries);
	return count;
}
