/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Loads and stores the files of the services, and keeps the last valid version of each. */
#include <dirent.h>
#include <errno.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "daemon/lib/sys/errmsg.h"
#include "daemon/lib/sys/file_permissions.h"
#include "definition_keys.h"
#include "text_file.h"
#include "ringfence/error.h"

#define SUFFIX ".conf"
#define path_of(directory, name) \
	rf_service_path((char[PATH_MAX]){0}, "%s/%s" SUFFIX, directory, name)

static void select_interface(struct rf_service *s)
{
	for (unsigned i = s->interface_names; i-- > 0;)
		if (if_nametoindex(s->interface_name[i]))
			strcpy(s->interface, s->interface_name[i]);
}

static int parse_named(struct rf_service *s, const char *name, const char *text, size_t bytes,
		       const char *origin, char *error)
{
	if (rf_service_parse(s, text, bytes, origin, error))
		return -EINVAL;
	if (strcmp(s->name, name))
		return rf_syntax_error(error,
				       "%s: The file defines service %s, not %s. Write "
				       "[service %s], or rename the file.",
				       origin, s->name, name, name);
	select_interface(s);
	return 0;
}

static int load_file(struct rf_service *s, const char *directory, const char *name, char *error)
{
	const char *path = path_of(directory, name);
	char why[RF_SERVICE_ERROR_BYTES], *text;
	ssize_t bytes = rf_text_file_read(path, &text, error);
	int rc =
		bytes < 0 ? (int)bytes : parse_named(s, name, text, (size_t)bytes, path, error);

	free(text);
	if (!rc && rf_check_file_writers(path, why, sizeof(why)) == RF_WRITERS_WORLD) {
		rf_syntax_error(error,
				"%s: The file has unsafe permissions, which could let another "
				"user run commands as root: %s",
				path, why);
		return -EPERM;
	}
	return rc;
}

static int remember(const struct rf_service *s, char *error)
{
	const char *copy = path_of(RF_SERVICES_VALID_DIR, s->name),
		   *file = path_of(RF_SERVICES_DIR, s->name);
	char *text = rf_service_format(s);
	int rc = rf_text_file_write_private(copy, text, error);

	free(text);
	if (rc > 0 && access(file, F_OK) && errno == ENOENT)
		unlink(copy); /* rf_service_delete() has run since the file was read. */
	return rc < 0 ? rc : 0;
}

const struct rf_service_entry *rf_service_find(const struct rf_service_list *list,
					       const char *name)
{
	for (unsigned i = 0; i < list->count; i++)
		if (!strcmp(list->entry[i].service.name, name))
			return &list->entry[i];
	return NULL;
}

/* Adds an entry for each NAME.conf. Backups and hidden files of editors are not services. */
static int add_names(struct rf_service_list *list, const char *directory, char *error)
{
	char path[PATH_MAX], ignored[RF_SERVICE_ERROR_BYTES];
	struct dirent **names = NULL;
	/* cppcheck-suppress nullPointer ; the C library allows a NULL comparison. */
	int n = scandir(rf_service_path(path, "%s", directory), &names, NULL, NULL);

	if (n < 0 && errno != ENOENT)
		return rf_errmsg(error, RF_SERVICE_ERROR_BYTES, -errno,
				 "%.400s: Failed to read the directory: %s.", path,
				 rf_error_text(errno));
	for (int i = 0; i < n; i++) {
		char *name = names[i]->d_name, *suffix = strrchr(name, '.');
		struct rf_service_entry e = {0};

		if (suffix && !strcmp(suffix, SUFFIX)) {
			*suffix = 0;
			if (!rf_service_find(list, name) &&
			    !rf_service_init(&e.service, name, ignored)) {
				list->entry =
					reallocarray(list->entry, list->count + 1, sizeof(e));
				if (!list->entry)
					abort();
				list->entry[list->count++] = e;
			}
		}
		free(names[i]);
	}
	free(names);
	return 0;
}

static int compare_entries(const void *a, const void *b)
{
	return strcmp(((const struct rf_service_entry *)a)->service.name,
		      ((const struct rf_service_entry *)b)->service.name);
}

static int check_conflicts(const struct rf_service *s, const struct rf_service_list *list,
			   const char *origin, char *error)
{
	char why[RF_SERVICE_ERROR_BYTES];

	for (const struct rf_service_entry *e = list->entry; e < list->entry + list->count; e++)
		if (e->is_usable && strcmp(e->service.name, s->name) &&
		    rf_service_check_conflict(s, &e->service, why))
			return rf_syntax_error(error, "%s: %s", origin, why);
	return 0;
}

/* Puts the file of an entry in force if it is valid. Returns true if that changed the entry. */
static bool accept_file(struct rf_service_list *list, struct rf_service_entry *e)
{
	const char *name = e->service.name, *path = path_of(RF_SERVICES_DIR, name);
	struct rf_service s;
	int rc = load_file(&s, RF_SERVICES_DIR, name, e->problem)
			 ?: check_conflicts(&s, list, path, e->problem);

	if (rc == -ENOENT)
		rf_syntax_error(e->problem,
				"%s: The file is missing. Restore it with `ringfence service "
				"edit %s`, or run `ringfence setup --remove %s`.",
				path, name, name);
	if (rc)
		return false;
	e->service = s;
	e->is_usable = true;
	*e->problem = 0;
	return true;
}

/*
 * Begins with the last valid versions, so that a changed file cannot take an address or a
 * directory away from a service that has it.
 */
static void load_entries(struct rf_service_list *list)
{
	struct rf_service_entry *const end = list->entry + list->count;
	bool has_progress = true;

	for (struct rf_service_entry *e = list->entry; e < end; e++) {
		struct rf_service s;

		e->is_usable =
			!load_file(&s, RF_SERVICES_VALID_DIR, e->service.name, e->problem);
		if (e->is_usable)
			e->service = s;
		strcpy(e->problem, "The file was not read.");
	}
	/* One file may release what another takes. */
	while (has_progress) {
		has_progress = false;
		for (struct rf_service_entry *e = list->entry; e < end; e++)
			has_progress |= *e->problem && accept_file(list, e);
	}
}

/* An editor creates a file and its backups with the umask of the user. */
static void restrict_files(void)
{
	char pattern[PATH_MAX];
	glob_t files = {};

	glob(rf_service_path(pattern,
			     "{" RF_SERVICES_DIR "," RF_SERVICES_VALID_DIR "}/*" SUFFIX "*"),
	     GLOB_BRACE | GLOB_PERIOD, nullptr, &files);
	for (size_t i = 0; i < files.gl_pathc; i++) {
		const int rc = rf_restrict_readers(files.gl_pathv[i]);

		if (rc && rc != -ENOENT)
			fprintf(stderr,
				"%s: Failed to restrict the file to root: %s. Every user can "
				"read its commands. Run `chmod 600` on it.\n",
				files.gl_pathv[i], rf_error_text(-rc));
	}
	globfree(&files);
	rf_restrict_readers(rf_service_path(pattern, RF_SERVICES_EDITED_DIR));
}

/* Without this test, all services would seem invalid to a user other than root. */
static int check_access(const struct rf_service_list *list, char *error)
{
	for (unsigned i = 0; geteuid() && i < list->count; i++) {
		const char *path = path_of(RF_SERVICES_DIR, list->entry[i].service.name);

		if (access(path, R_OK) && errno == EACCES)
			return rf_errmsg(error, RF_SERVICE_ERROR_BYTES, -EACCES,
					 "%.400s: Failed to read the file: %s. Run this "
					 "command as root.",
					 path, rf_error_text(EACCES));
	}
	return 0;
}

int rf_service_load_all(struct rf_service_list *list, unsigned flags,
			char error[RF_SERVICE_ERROR_BYTES])
{
	int rc;

	*list = (struct rf_service_list){0};
	if (flags & RF_SERVICE_REMEMBER)
		restrict_files();
	rc = add_names(list, RF_SERVICES_DIR, error)
		     ?: add_names(list, RF_SERVICES_VALID_DIR, error);
	rc = rc ?: check_access(list, error);
	if (rc || !list->count) {
		rf_service_list_free(list);
		return rc;
	}
	qsort(list->entry, list->count, sizeof(*list->entry), compare_entries);
	load_entries(list);
	for (unsigned i = 0; flags & RF_SERVICE_REMEMBER && i < list->count; i++) {
		char ignored[RF_SERVICE_ERROR_BYTES];

		/* A full /var must not keep a valid file from taking effect. */
		if (!*list->entry[i].problem)
			remember(&list->entry[i].service, ignored);
	}
	return 0;
}

void rf_service_list_free(struct rf_service_list *list)
{
	free(list->entry);
	*list = (struct rf_service_list){0};
}

int rf_service_load(struct rf_service *s, const char *name, char error[RF_SERVICE_ERROR_BYTES])
{
	const struct rf_service_entry *e;
	struct rf_service_list list;
	int rc = rf_service_load_all(&list, 0, error);

	if (rc)
		return rc;
	e = rf_service_find(&list, name);
	if (!e)
		rc = rf_errmsg(error, RF_SERVICE_ERROR_BYTES, -ENOENT,
			       "Service %.100s is not defined on this host. Run `ringfence "
			       "service list` to see the services.",
			       name);
	else if (!e->is_usable)
		rc = rf_syntax_error(error, "%s", e->problem);
	else
		*s = e->service;
	rf_service_list_free(&list);
	return rc;
}

int rf_service_read(const char *name, char **text, char error[RF_SERVICE_ERROR_BYTES])
{
	ssize_t bytes;

	*text = NULL;
	if (rf_syntax_name("service name", name, error))
		return -EINVAL;
	bytes = rf_text_file_read(path_of(RF_SERVICES_DIR, name), text, error);
	return bytes < 0 ? (int)bytes : 0;
}

int rf_service_check(struct rf_service *s, const char *name, const char *text,
		     const char *origin, char error[RF_SERVICE_ERROR_BYTES])
{
	struct rf_service_list list;
	int rc = parse_named(s, name, text, strlen(text), origin, error)
			 ?: rf_service_load_all(&list, 0, error);

	if (rc)
		return rc;
	rc = check_conflicts(s, &list, origin, error);
	rf_service_list_free(&list);
	return rc;
}

int rf_service_store(const char *name, const char *text, char error[RF_SERVICE_ERROR_BYTES])
{
	const char *path = path_of(RF_SERVICES_DIR, name);
	struct rf_service s;
	int rc = rf_service_check(&s, name, text, path, error)
			 ?: rf_text_file_write_private(path, text, error);

	return rc < 0 ? rc : remember(&s, error);
}

int rf_service_delete(const char *name, char error[RF_SERVICE_ERROR_BYTES])
{
	int rc = rf_syntax_name("service name", name, error);

	/* The supervisor would store the last valid version again while the file exists. */
	if (!rc)
		rc = rf_text_file_remove(path_of(RF_SERVICES_DIR, name), error);
	if (rc >= 0)
		rc = rf_text_file_remove(path_of(RF_SERVICES_VALID_DIR, name), error);
	return rc < 0 ? rc : 0;
}
