/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Generates, compares, writes and removes the systemd units and scripts with which `ringfence
 * setup service` runs an application on the leader of a volume.
 */
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <libgen.h>
#include <limits.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/lib/format/assert.h"
#include "files.h"
#include "ringfence/claim.h"
#include "tools/common/tool.h"

/*
 * This checksum line is the last line of every generated file. Do not change its text.
 * Otherwise `ringfence setup` would treat files from earlier versions as manually edited.
 */
#define TRAILER "\n# By `ringfence setup`, which keeps a file that was edited. Checksum %08x\n"
#define TRAILER_BYTES (sizeof(TRAILER) - sizeof("%08x") + 8)

FILE *service_file_begin(struct service *s, const char *path_fmt, ...)
{
	struct service_file *f;
	va_list ap;

	rf_assert(s->files < SERVICE_FILES_MAX);
	f = &s->file[s->files++];
	va_start(ap, path_fmt);
	vsnprintf(f->path, sizeof(f->path), path_fmt, ap);
	va_end(ap);
	return check_alloc(open_memstream(&f->text, &f->bytes));
}

void service_file_end(struct service *s, FILE *text)
{
	const struct service_file *f = &s->file[s->files - 1];

	fflush(text);
	fprintf(text, TRAILER, rf_crc32c(f->text, f->bytes));
	if (fclose(text))
		check_alloc(NULL);
}

void service_free(struct service *s)
{
	while (s->files)
		free(s->file[--s->files].text);
}

static bool has_valid_checksum(const char *text, size_t bytes)
{
	char trailer[TRAILER_BYTES + 1];

	if (bytes < TRAILER_BYTES)
		return false;
	snprintf(trailer, sizeof(trailer), TRAILER, rf_crc32c(text, bytes - TRAILER_BYTES));
	return !strcmp(text + bytes - TRAILER_BYTES, trailer);
}

enum file_state service_file_state(const struct service_file *f)
{
	FILE *in = fopen(f->path, "re");
	enum file_state state = FILE_EDITED;
	char *text = NULL;
	size_t capacity = 0;
	ssize_t bytes;

	if (!in)
		return errno == ENOENT ? FILE_ABSENT : FILE_EDITED;
	bytes = getdelim(&text, &capacity, 0, in);
	if (bytes > 0 && has_valid_checksum(text, (size_t)bytes))
		state = f->text && !strcmp(text, f->text) ? FILE_SAME : FILE_DIFFERS;
	free(text);
	fclose(in);
	return state;
}

/* Returns true for a comment, an empty line, or a setting that may change in an active unit. */
static bool is_harmless_line(const char *line)
{
	static const char *const prefixes[] = {"#",
					       "\n",
					       "Description=",
					       "ExecReload=",
					       "After=",
					       "Requires=",
					       "CPUWeight=",
					       "TimeoutStopSec=",
					       "ExecStop=-",
					       "AssertPathExists=",
					       "Environment=VOLUME=",
					       "ExecStopPost=" STEPS_DIR "/address "};

	for (size_t i = 0; i < sizeof(prefixes) / sizeof(*prefixes); i++)
		if (!strncmp(line, prefixes[i], strlen(prefixes[i])))
			return true;
	return false;
}

/* Reads the next line of a unit file that is not harmless. Returns false at the end. */
static bool read_unit_setting(FILE *in, char **line, size_t *capacity)
{
	while (getline(line, capacity, in) > 0)
		if (!is_harmless_line(*line))
			return true;
	return false;
}

bool service_file_has_same_settings(const struct service_file *f)
{
	FILE *installed = fopen(f->path, "re"), *wanted;
	char *line[2] = {NULL, NULL};
	size_t capacity[2] = {0, 0};
	bool has_installed, has_wanted;

	if (!installed)
		return false;
	wanted = check_alloc(fmemopen(f->text, f->bytes, "r"));
	do {
		has_installed = read_unit_setting(installed, &line[0], &capacity[0]);
		has_wanted = read_unit_setting(wanted, &line[1], &capacity[1]);
	} while (has_installed && has_wanted && !strcmp(line[0], line[1]));
	free(line[0]);
	free(line[1]);
	fclose(installed);
	fclose(wanted);
	return !has_installed && !has_wanted;
}

static int fail_file_operation(const char *verb, const char *path)
{
	return fail(errno == EACCES ? RF_EXIT_PERMISSION : RF_EXIT_IO, "Failed to %s %s: %m.",
		    verb, path);
}

/*
 * The file is replaced atomically through a temporary name that ends with a tilde. Both systemd
 * and ringfenced ignore such names.
 */
int service_file_write(const struct service_file *f)
{
	char path[PATH_MAX];
	int fd, rc = 0;

	umask(022);
	snprintf(path, sizeof(path), "%s", f->path);
	for (char *slash = path; (slash = strchr(slash + 1, '/')); *slash = '/') {
		*slash = 0;
		if (mkdir(path, 0755) && errno != EEXIST)
			return fail_file_operation("create the directory", path);
	}
	snprintf(path, sizeof(path), "%s~", f->path);
	unlink(path);
	fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
		  strncmp(f->text, "#!", 2) ? 0644 : 0755);
	if (fd < 0)
		return fail_file_operation("write", f->path);
	if (dprintf(fd, "%s", f->text) < 0 || fsync(fd) || rename(path, f->path)) {
		rc = fail_file_operation("write", f->path);
		unlink(path);
	}
	close(fd);
	return rc;
}

int service_file_remove(const char *path)
{
	char copy[PATH_MAX];

	if (unlink(path) && errno != ENOENT)
		return fail_file_operation("remove", path);
	snprintf(copy, sizeof(copy), "%s", path);
	if (strcmp(dirname(copy), UNITS_DIR))
		rmdir(copy); /* The directory is removed only if it is empty. */
	return 0;
}

int service_save(const struct service *s)
{
	struct service_file list;
	FILE *text;
	int rc;

	snprintf(list.path, sizeof(list.path), SERVICES_DIR "/%s", s->name);
	if (!s->files)
		return service_file_remove(list.path);
	text = check_alloc(open_memstream(&list.text, &list.bytes));
	fprintf(text,
		"# Lists the files of this service for `ringfence status` and `ringfence setup "
		"--remove`.\nvolume %s\n",
		s->volume);
	fprintf(text, "failover %s\n", service_failover_name(s->failover));
	for (unsigned i = 0; i < s->gateways; i++)
		fprintf(text, "network %s %s\n", s->gateway[i].interface,
			s->gateway[i].address);
	for (const struct service_id *id = s->id; id < s->id + s->ids; id++)
		fprintf(text, "%s %s %u\n", id->is_group ? "group" : "owner", id->name, id->id);
	for (unsigned i = 0; i < s->files; i++)
		fprintf(text, "%s\n", s->file[i].path);
	fclose(text);
	rc = service_file_write(&list);
	free(list.text);
	return rc;
}

bool is_activator_unit(const char *unit)
{
	return !fnmatch("*.@(socket|timer|path)", unit, FNM_EXTMATCH);
}

bool service_file_activator(const struct service_file *f, char unit[UNIT_NAME_BYTES])
{
	*unit = 0;
	return !service_file_unit(f, unit) && is_activator_unit(unit);
}

bool service_has_id(const struct service *s, const struct service_id *id)
{
	for (const struct service_id *x = s->id; x < s->id + s->ids; x++)
		if (x->is_group == id->is_group && x->id == id->id &&
		    !strcmp(x->name, id->name))
			return true;
	return false;
}

bool service_has_file(const struct service *s, const char *path)
{
	for (unsigned i = 0; i < s->files; i++)
		if (!strcmp(s->file[i].path, path))
			return true;
	return false;
}

struct file_search {
	const char *path, *except;
	bool found;
};

static void search_service_files(const struct service *s, void *arg)
{
	struct file_search *search = arg;

	if (strcmp(s->name, search->except) && service_has_file(s, search->path))
		search->found = true;
}

bool service_file_is_shared(const struct service_file *f, const char *name)
{
	struct file_search search = {f->path, name, false};

	service_for_each(search_service_files, &search);
	return search.found;
}
