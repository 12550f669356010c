/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The files of a service. SERVICES_DIR/NAME lists them; those of a volume are listed by each of
 * its services and go with the last. A file ends with its checksum, so that an edit is noticed.
 */
#ifndef RF_TOOLS_CLI_SERVICE_FILES_H
#define RF_TOOLS_CLI_SERVICE_FILES_H

#include <stdbool.h>
#include <stdio.h>

#include "ringfence/limits.h"
#include "systemctl.h"

#define SERVICES_DIR "/etc/ringfence/services"
#define STEPS_DIR "/etc/ringfence/steps"
#define UNITS_DIR "/etc/systemd/system"
#define SERVICE_FILES_MAX 64u

struct service_file {
	char path[512];
	char *text; /* NULL in a service that was loaded */
	size_t bytes;
};

struct service {
	char name[RF_NAME_BYTES], volume[RF_NAME_BYTES];
	unsigned files;
	struct service_file file[SERVICE_FILES_MAX]; /* units in the order of their start */
};

enum file_state { FILE_ABSENT, FILE_SAME, FILE_DIFFERS, FILE_EDITED };

/* One more file: what is printed between the two is its text. */
FILE *service_file_begin(struct service *s, const char *path_fmt, ...)
	__attribute__((format(printf, 2, 3)));
void service_file_end(struct service *s, FILE *text);
void service_free(struct service *s);

/* How the file on disk compares. FILE_DIFFERS: it is as an earlier setup left it. */
enum file_state service_file_state(const struct service_file *f);
/* The .service unit that the file is, or is a drop-in of. False: none. */
bool service_file_unit(const struct service_file *f, char unit[UNIT_NAME_BYTES]);
bool service_has_file(const struct service *s, const char *path);
/* Does another service than the named one list it? */
bool service_file_is_shared(const struct service_file *f, const char *name);

/* These say what fails. Exit code. */
int service_file_write(const struct service_file *f);
int service_file_remove(const char *path);
/* Writes the list, or removes it if there are no files. */
int service_save(const struct service *s);

/* 0 or -errno. */
int service_load(struct service *s, const char *name);
/* Every service of this host, by name. */
void service_for_each(void (*visit)(const struct service *s, void *arg), void *arg);

#endif
