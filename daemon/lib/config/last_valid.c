/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Stores and loads the last valid configuration. See last_valid.h. */
#include "last_valid.h"

#include <errno.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "daemon/lib/sys/directory.h"
#include "daemon/lib/sys/file_permissions.h"
#include "ringfence/claim.h"

#define DROPIN_PATTERN "/etc/ringfence/conf.d/*.conf"
/* The parser rejects a file of more than 1 MiB, so the rest of it cannot matter. */
#define READ_MAX_BYTES ((1u << 20) + 1)

/* Appends at most READ_MAX_BYTES of `in` to `out`, with a visible character for a NUL. */
static void copy_config_stream(FILE *out, FILE *in)
{
	int c;

	for (size_t n = 0; n < READ_MAX_BYTES && (c = getc_unlocked(in)) != EOF; n++)
		putc_unlocked(c ?: '?', out);
}

/* The heading contains the mode, because a change of the permissions can be the mistake. */
static void append_config_file(FILE *out, const char *path, struct rf_config_text *files)
{
	FILE *in = fopen(path, "re");
	struct stat st = {0};

	if (in)
		fstat(fileno(in), &st);
	files->is_public &= !!(st.st_mode & S_IROTH);
	fprintf(out, "# Copy of %.160s, mode %o\n", path, st.st_mode & 0777);
	if (in) {
		copy_config_stream(out, in);
		fclose(in);
	}
	fputc('\n', out);
}

bool rf_config_read_text(struct rf_config_text *files)
{
	glob_t dropins = {0};
	size_t bytes;
	FILE *out;

	*files = (struct rf_config_text){.is_public = true};
	out = open_memstream(&files->text, &bytes);
	if (!out)
		return false;
	if (!access(RF_CONFIG_PATH, F_OK) || errno != ENOENT) {
		append_config_file(out, RF_CONFIG_PATH, files);
		/* No program sets LC_COLLATE, so the order is that of rf_config_load(). */
		glob(DROPIN_PATTERN, 0, NULL, &dropins);
	}
	for (size_t i = 0; i < dropins.gl_pathc; i++)
		append_config_file(out, dropins.gl_pathv[i], files);
	globfree(&dropins);
	if (fclose(out) || !files->text) {
		free(files->text);
		files->text = NULL;
		return false;
	}
	files->checksum = rf_crc32c(files->text, bytes);
	return true;
}

static char *read_saved_file(const char *path)
{
	FILE *in = fopen(path, "re");
	size_t capacity = 0;
	char *text = NULL;

	if (!in)
		return NULL;
	if (getdelim(&text, &capacity, 0, in) < 0 || ferror(in)) {
		free(text);
		text = NULL;
	}
	fclose(in);
	return text;
}

/* The search needs no parser, so it also finds a command in an invalid file or in a comment. */
static bool has_command(const char *text)
{
	while ((text = strcasestr(text, "command"))) {
		text += strlen("command");
		text += strspn(text, " \t");
		if (*text == '=' || *text == ':')
			return true;
	}
	return false;
}

int rf_config_restrict_files(char failed[RF_CONFIG_PATH_BYTES])
{
	glob_t files = {};
	int first_rc = 0;

	glob("{" RF_CONFIG_PATH "," DROPIN_PATTERN "," RF_CONFIG_COPY_PATH "}", GLOB_BRACE,
	     nullptr, &files);
	for (size_t i = 0; i < files.gl_pathc; i++) {
		char *text = read_saved_file(files.gl_pathv[i]);
		const int rc =
			text && has_command(text) ? rf_restrict_readers(files.gl_pathv[i]) : 0;

		free(text);
		if (rc && !first_rc) {
			first_rc = rc;
			snprintf(failed, RF_CONFIG_PATH_BYTES, "%s", files.gl_pathv[i]);
		}
	}
	globfree(&files);
	return first_rc;
}

/* Replaces a file atomically and durably, unless it has this text. Returns 0 or -errno. */
static int write_saved_file(const char *path, const char *text, bool is_public)
{
	char temporary[RF_CONFIG_PATH_BYTES], *current = read_saved_file(path);
	const bool is_current = current && !strcmp(current, text);
	int fd, rc = 0;

	free(current);
	if (is_current)
		return 0;
	snprintf(temporary, sizeof(temporary), "%s.XXXXXX", path);
	fd = mkostemp(temporary, O_CLOEXEC);
	if (fd < 0)
		return -errno;
	if (fchmod(fd, is_public ? 0644 : 0600) || dprintf(fd, "%s", text) < 0 || fsync(fd) ||
	    rename(temporary, path) || rf_sync_parent_directory(path)) {
		rc = -errno;
		unlink(temporary);
	}
	close(fd);
	return rc;
}

char *rf_config_read_copy(void)
{
	return read_saved_file(RF_CONFIG_COPY_PATH);
}

int rf_config_save_copy(const struct rf_config_text *files)
{
	const int rc = write_saved_file(RF_CONFIG_COPY_PATH, files->text, files->is_public);

	/* An outdated copy could bring back devices that are no longer in use. */
	if (rc)
		unlink(RF_CONFIG_COPY_PATH);
	unlink(RF_CONFIG_MISTAKE_PATH);
	return rc;
}

bool rf_config_load_copy(struct rf_config *config)
{
	char err[RF_CONFIG_CAUSE_BYTES];

	if (rf_config_load(config, RF_CONFIG_COPY_PATH, NULL, NULL, err, sizeof(err)))
		return false;
	/* A command that edits the configuration must never edit the copy. */
	strcpy(config->file[0], RF_CONFIG_PATH);
	return true;
}

bool rf_config_find_mistake(const struct rf_config_text *files, struct rf_config_mistake *m)
{
	char *text = read_saved_file(RF_CONFIG_MISTAKE_PATH);
	int has_failed_start = 0, start = 0;
	const bool is_found =
		text &&
		sscanf(text, "%x %d %n", &m->checksum, &has_failed_start, &start) == 2 &&
		m->checksum == files->checksum;

	m->has_failed_start = is_found && has_failed_start;
	snprintf(m->cause, sizeof(m->cause), "%s", is_found ? text + start : "");
	free(text);
	return is_found;
}

int rf_config_record_mistake(const struct rf_config_text *files, const char *cause,
			     bool has_failed_start)
{
	char text[RF_CONFIG_CAUSE_BYTES + 16];

	snprintf(text, sizeof(text), "%08x %d %s", files->checksum, has_failed_start, cause);
	return write_saved_file(RF_CONFIG_MISTAKE_PATH, text, files->is_public);
}

/* Returns true and stores the cause if the daemon has rejected the current files. */
static bool is_config_rejected(char *err, size_t err_bytes)
{
	struct rf_config_mistake mistake;
	struct rf_config_text files;
	bool is_rejected;

	if (access(RF_CONFIG_MISTAKE_PATH, F_OK) || !rf_config_read_text(&files))
		return false;
	is_rejected = rf_config_find_mistake(&files, &mistake);
	free(files.text);
	snprintf(err, err_bytes, "%s", mistake.cause);
	return is_rejected;
}

int rf_config_load_in_force(struct rf_config *config, const char *path, rf_config_warn_fn warn,
			    void *arg, char *err, size_t err_bytes)
{
	const int rc = rf_config_load(config, path, warn, arg, err, err_bytes);

	/* A host without the main file has left the cluster. */
	if (strcmp(path, RF_CONFIG_PATH) || access(path, F_OK) ||
	    (!rc && !is_config_rejected(err, err_bytes)))
		return rc;
	if (rf_config_load_copy(config))
		return 0;
	return rf_config_load(config, path, warn, arg, err, err_bytes);
}
