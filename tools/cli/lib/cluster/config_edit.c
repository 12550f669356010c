/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Edits the configuration files line by line. See config_edit.h. */
#include "config_edit.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "install.h"
#include "tools/cli/output.h"

const char *config_find_value(const char *line, const char *key)
{
	line += strspn(line, " \t");
	if (strncasecmp(line, key, strlen(key)))
		return NULL;
	line += strlen(key);
	line += strspn(line, " \t");
	return *line == '=' || *line == ':' ? line + 1 : NULL;
}

int config_find_entry(const char **at)
{
	*at += strspn(*at, CONFIG_SEPARATORS);
	return (int)strcspn(*at, CONFIG_SEPARATORS "#;");
}

/* Replaces the text of a file, and keeps its owner, its mode and any link to it. */
static int rewrite_config_file(const char *path, const char *text)
{
	char target[PATH_MAX];
	struct stat st;
	int rc;

	if (!realpath(path, target) || stat(target, &st))
		return fail(RF_EXIT_IO, "%s: Failed to find the file: %m", path);
	rc = install_file(target, text, st.st_mode & 0777, NULL);
	if (!rc && chown(target, st.st_uid, st.st_gid))
		return fail(RF_EXIT_IO, "%s: Failed to restore the owner: %m", path);
	return rc;
}

int config_edit_files(const struct rf_config *config,
		      char *(*edit)(void *arg, const char *text),
		      int (*verify)(void *arg, const struct rf_config *old,
				    const struct rf_config *edited),
		      void *arg)
{
	static struct rf_config result;
	char *original[RF_CONFIG_FILES_MAX] = {0}, err[1024];
	int rc = 0;

	for (uint32_t i = 0; i < config->files && !rc; i++) {
		char *text = hosts_read_file(config->file[i]);
		char *edited = text ? edit(arg, text) : NULL;

		if (edited && strcmp(edited, text)) {
			original[i] = text;
			rc = rewrite_config_file(config->file[i], edited);
		} else {
			free(text);
		}
		free(edited);
	}
	if (!rc && rf_config_load(&result, config->file[0], NULL, NULL, err, sizeof(err)))
		rc = fail(RF_EXIT_CONFIG, "The edited configuration would be invalid: %s", err);
	rc = rc ?: verify(arg, config, &result);
	for (uint32_t i = 0; i < config->files; i++) {
		if (rc && original[i])
			rewrite_config_file(config->file[i], original[i]);
		out_note_change(!rc && original[i]);
		free(original[i]);
	}
	return rc;
}

/* Returns true if `line` begins a section, and then stores whether it is that of `name`. */
static bool follow_section(const char *line, const char *name, bool *is_inside)
{
	char type[16], found[RF_NAME_BYTES];

	if (line[strspn(line, " \t")] != '[')
		return false;
	*is_inside = sscanf(line, " [ %15[a-zA-Z]%*[ \t\"']%63[^] \t\"']", type, found) == 2 &&
		     !strcmp(found, name);
	return true;
}

struct list_editor {
	const struct list_edit *edit;
	const char *key;
	/* The numbers of old entries that follow, and of new entries that have been written. */
	uint32_t remaining, written;
	bool has_written_numbering;
};

/* Copies a line of the list. If it has an obsolete entry, the others get lines of their own. */
static void edit_list_line(struct list_editor *e, FILE *out, const char *line, const char *at)
{
	const uint32_t first = e->written;
	uint32_t entries = 0;

	for (int length; (length = config_find_entry(&at)); at += length, entries++) {
		const char *next =
			e->written < e->edit->count ? e->edit->paths[e->written] : "";

		e->written += (int)strlen(next) == length && !strncmp(next, at, (size_t)length);
	}
	e->remaining -= entries < e->remaining ? entries : e->remaining;
	if (e->written - first == entries)
		fprintf(out, "%s\n", line);
	for (uint32_t i = first; e->written - first != entries && i < e->written; i++)
		fprintf(out, "%s = %s\n", e->key, e->edit->paths[i]);
}

static char *edit_list_file(void *editor, const char *text)
{
	char *copy = check_alloc(strdup(text)), *rest = copy, *result;
	struct list_editor *e = editor;
	bool is_inside = false;
	size_t bytes;
	FILE *out = check_alloc(open_memstream(&result, &bytes));

	while (rest && *rest) {
		const char *line = strsep(&rest, "\n"),
			   *value = config_find_value(line, e->key);

		if (!follow_section(line, e->edit->section, &is_inside) && is_inside && value)
			edit_list_line(e, out, line, value);
		else if (!is_inside || !e->edit->sets_numbering ||
			 !config_find_value(line, "numbering"))
			fprintf(out, "%s%s", line, rest || is_inside ? "\n" : "");
		for (; is_inside && !e->remaining && e->written < e->edit->count; e->written++)
			fprintf(out, "%s = %s\n", e->key, e->edit->paths[e->written]);
		if (is_inside && !e->remaining && e->edit->sets_numbering &&
		    e->edit->numbering && !e->has_written_numbering) {
			fprintf(out, "numbering = %u\n", e->edit->numbering);
			e->has_written_numbering = true;
		}
	}
	free(copy);
	return check_alloc(fclose(out) ? NULL : result);
}

static int verify_list(void *editor, const struct rf_config *old, const struct rf_config *c)
{
	const struct list_editor *e = editor;
	const struct rf_config_volume *v =
		&c->volume[rf_config_find_volume(old, e->edit->section)];
	bool is_same =
		e->edit->count == (e->edit->is_area ? c->area[v->area].disks : v->devices);

	for (uint32_t i = 0; is_same && i < e->edit->count; i++)
		is_same = !strcmp(e->edit->paths[i], e->edit->is_area
							     ? c->area[v->area].disk[i]
							     : rf_config_device(c, v, i));
	if (is_same)
		return 0;
	return fail(RF_EXIT_CONFIG,
		    "%s: Failed to change the key `%s` of %s. Edit that key, and restart "
		    "ringfenced.",
		    old->file[0], e->key, v->name);
}

int config_edit_list(const struct rf_config *config, const struct list_edit *edit)
{
	const struct rf_config_volume *v =
		&config->volume[rf_config_find_volume(config, edit->section)];
	const struct rf_config_area *area = &config->area[v->area];
	struct list_editor e = {.edit = edit, .key = "device", .remaining = v->devices};

	/* Without the key, the area is on the volume's device. */
	if (edit->is_area)
		e = (struct list_editor){
			.edit = edit,
			.key = "area",
			.remaining = strcmp(area->disk[0], v->device) ? area->disks : 0};
	return config_edit_files(config, edit_list_file, verify_list, &e);
}

int config_edit_append_section(const char *text, const char *name)
{
	char *copy = check_alloc(strdup(text)), *rest = copy, *result;
	char *current = hosts_read_file(RF_CONFIG_PATH);
	bool is_inside = false;
	size_t bytes;
	FILE *out = check_alloc(open_memstream(&result, &bytes));
	int rc = current ? 0 : fail(RF_EXIT_IO, RF_CONFIG_PATH ": Failed to read the file: %m");

	fprintf(out, "%s\n", current ?: "");
	while (rest && *rest) {
		const char *line = strsep(&rest, "\n");

		follow_section(line, name, &is_inside);
		if (is_inside)
			fprintf(out, "%s\n", line);
	}
	if (fclose(out))
		check_alloc(NULL);
	rc = rc ?: rewrite_config_file(RF_CONFIG_PATH, result);
	if (!rc) {
		install_record_change("configuration");
		install_print("%s %s to %s.", install.dry_run ? "Would add" : "Added", name,
			      RF_CONFIG_PATH);
	}
	free(result);
	free(current);
	free(copy);
	return rc;
}
