/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads and replaces the small text files of the services. The functions return -errno and a
 * message in `error` if they fail.
 */
#ifndef RF_DAEMON_SERVICE_TEXT_FILE_H
#define RF_DAEMON_SERVICE_TEXT_FILE_H

#include <limits.h>
#include <sys/types.h>

#include "definition.h"

/* Formats a path with the prefix rf_service_root, and returns `path`. */
char *rf_service_path(char path[PATH_MAX], const char *format, ...)
	__attribute__((format(printf, 2, 3)));
/* Returns the size of a regular file, and its allocated contents with a NUL at the end. */
ssize_t rf_text_file_read(const char *path, char **text, char *error);
/*
 * Replaces a file atomically and durably, and creates its directories. Returns 1, or 0 if the
 * file has this text already.
 */
int rf_text_file_write(const char *path, const char *text, char *error);
/* Works likewise with mode 0600, for a file that can hold a command with a password. */
int rf_text_file_write_private(const char *path, const char *text, char *error);
/* Removes a file durably. Returns 1, or 0 if it does not exist. */
int rf_text_file_remove(const char *path, char *error);

#endif
