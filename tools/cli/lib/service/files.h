/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the functions that manage the files that `ringfence setup service` generates. Each
 * service has a list of its files in SERVICES_DIR/NAME. A file that several services on a
 * volume share appears in each of their lists, and is removed with the last of these services.
 * Each generated file ends with a checksum, so that manual edits are detected.
 */
#ifndef RF_TOOLS_CLI_LIB_SERVICE_FILES_H
#define RF_TOOLS_CLI_LIB_SERVICE_FILES_H

#include <stdio.h>

#include "daemon/service/service_list.h"
#include "systemctl.h"

enum file_state { FILE_ABSENT, FILE_SAME, FILE_DIFFERS, FILE_EDITED };

/*
 * Adds a file to a service and returns a stream for the contents of the file.
 * service_file_end() appends the checksum and closes the stream.
 */
FILE *service_file_begin(struct service *s, const char *path_fmt, ...)
	__attribute__((format(printf, 2, 3)));
void service_file_end(struct service *s, FILE *text);
void service_free(struct service *s);

/*
 * Compares a newly generated file with the installed file. Returns FILE_DIFFERS if the
 * installed file is an unedited generated file with other contents. Returns FILE_EDITED if the
 * installed file is unreadable, or if its checksum shows that it was edited manually.
 */
enum file_state service_file_state(const struct service_file *f);
/*
 * Returns true if a unit file differs from its installed copy only in comments, descriptions,
 * reload and cleanup commands, the stop timeout, the start order and the CPU weight. Such a
 * file can be replaced while the unit runs.
 */
bool service_file_has_same_settings(const struct service_file *f);
/* Returns true for a socket, timer or path unit, which can activate a service unit. */
bool is_activator_unit(const char *unit);
/* Stores the name of such a unit, and returns true, if `f` is its drop-in. */
bool service_file_activator(const struct service_file *f, char unit[UNIT_NAME_BYTES]);
bool service_has_id(const struct service *s, const struct service_id *id);
bool service_has_file(const struct service *s, const char *path);
/*
 * Returns true if the generated file `f` also belongs to a service other than `name`, according
 * to the per-service lists of files in SERVICES_DIR.
 */
bool service_file_is_shared(const struct service_file *f, const char *name);

/* These functions write or remove one file. They print any error and return an exit code. */
int service_file_write(const struct service_file *f);
int service_file_remove(const char *path);
/*
 * Writes the paths of the files that were generated for a service to SERVICES_DIR/NAME, or
 * removes that list if the service has no files. Returns an exit code.
 */
int service_save(const struct service *s);

#endif
