/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Copies the definitions of the services to a joining host, and restores them. */
#ifndef RF_TOOLS_CLI_LIB_SERVICE_COPY_H
#define RF_TOOLS_CLI_LIB_SERVICE_COPY_H

#include <json-c/json.h>

#include "files.h"

/*
 * Appends the name, the checksums and the options of each service of this host to a JSON array.
 */
void service_export_all(struct json_object *list);
/* Returns the options of an installed service as a new JSON array. */
struct json_object *service_export_options(const struct service *s);
/* Installs a service from such options, without starting it. Returns an exit code. */
int service_import(const char *name, struct json_object *options, bool is_forced);
/*
 * Installs and counts the services that are missing or differ on this host, without starting
 * them. A failure does not skip the other services. Returns an exit code.
 */
int service_import_all(struct json_object *list, bool is_dry_run, unsigned *installed);

#endif
