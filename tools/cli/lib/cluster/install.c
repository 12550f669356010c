/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Writes the files of `ringfence init` and `ringfence join`, and builds their result. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/lib/sys/directory.h"
#include "install.h"
#include "tools/cli/lib/hosts/remote.h"
#include "tools/cli/output.h"

struct install install;

int install_begin(void)
{
	static const char *const unknown[] = {"cluster", "host", "node", "role", "next"};

	install.doc = out_doc();
	out_array(install.doc, "changes");
	for (size_t i = 0; i < sizeof(unknown) / sizeof(*unknown); i++)
		out_null(install.doc, unknown[i]);
	if (geteuid())
		return fail(RF_EXIT_PERMISSION, "Permission denied. Run this command as root.");
	/* Disable core dumps, because they would contain the cluster key. */
	prctl(PR_SET_DUMPABLE, 0);
	umask(022);
	return operation_lock();
}

int install_end(int rc)
{
	if (!rc && install.dry_run)
		install_print("Dry run: The checks passed. Nothing was changed.");
	else if (!rc && !out_has_changed())
		install_print("This host was already set up. Nothing was changed.");
	out_end(install.doc);
	return rc;
}

void install_print(const char *format, ...)
{
	va_list ap;

	if (tool.json || tool.quiet)
		return;
	va_start(ap, format);
	vprintf(format, ap);
	va_end(ap);
	putchar('\n');
	fflush(stdout);
}

void install_record_change(const char *change)
{
	out_note_change(true);
	json_object_array_add(json_object_object_get(install.doc, "changes"),
			      json_object_new_string(change));
}

void install_record_identity(const struct rf_config *config)
{
	out_text(install.doc, "cluster", config->cluster);
	out_text(install.doc, "host", hosts_local()->name);
	out_int(install.doc, "node", config->node);
}

void install_print_next_step(const char *instruction, const char *command)
{
	out_text(install.doc, "next", command);
	install_print("\nNext, %s:\n    %s", instruction, command);
}

static int replace_file_atomically(const char *path, const char *text, mode_t mode)
{
	char temporary[PATH_MAX + 8];
	int fd, rc = 0;

	if (mkdir(INSTALL_DIRECTORY, 0755) ? errno != EEXIST
					   : rf_sync_parent_directory(INSTALL_DIRECTORY))
		return fail(RF_EXIT_IO, "%s: Failed to create the directory: %m",
			    INSTALL_DIRECTORY);
	snprintf(temporary, sizeof(temporary), "%s.XXXXXX", path);
	fd = mkostemp(temporary, O_CLOEXEC);
	if (fd < 0)
		return fail(RF_EXIT_IO,
			    "%s: Failed to create the file: %m. Check its directory, and run "
			    "the command again.",
			    path);
	if (fchmod(fd, mode) || dprintf(fd, "%s", text) < 0 || fsync(fd) ||
	    rename(temporary, path) || rf_sync_parent_directory(path)) {
		rc = fail(RF_EXIT_IO,
			  "%s: Failed to write the file: %m. Check its directory, and run the "
			  "command again.",
			  path);
		unlink(temporary);
	}
	close(fd);
	return rc;
}

int install_file(const char *path, const char *text, mode_t mode, const char *change)
{
	char *current = hosts_read_file(path);
	bool is_current = current && !strcmp(current, text);
	int rc;

	free(current);
	if (is_current)
		return 0;
	rc = install.dry_run ? 0 : replace_file_atomically(path, text, mode);
	if (!rc && change) {
		install_record_change(change);
		install_print("%s %s.", install.dry_run ? "Would write" : "Wrote", path);
	}
	return rc;
}

int install_key_file(const char *path, const struct rf_keys *keys)
{
	char text[KEYS_TEXT_BYTES];
	int rc;

	keys_to_text(keys, text);
	rc = install_file(path, text, 0600, "key");
	explicit_bzero(text, sizeof(text));
	return rc;
}

int install_load_config(struct rf_config *config, bool *exists)
{
	char err[1024];

	*exists = !access(RF_CONFIG_PATH, F_OK) || errno != ENOENT;
	if (!*exists || !rf_config_load(config, RF_CONFIG_PATH, NULL, NULL, err, sizeof(err)))
		return 0;
	fail(0, "%s", err);
	return fail(RF_EXIT_CONFIG, "The configuration of this host is invalid. Correct or "
				    "remove it, and run the command again.");
}
