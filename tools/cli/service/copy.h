/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Copies the definitions of the services from a member to a joining host. */
#ifndef RF_TOOLS_CLI_SERVICE_COPY_H
#define RF_TOOLS_CLI_SERVICE_COPY_H

#include <json-c/json.h>
#include <stdbool.h>

/*
 * Appends the name, the checksums and the options of each service of this host to a JSON array.
 */
void service_export_all(struct json_object *list);
/* Returns an element of such an array, or NULL after the last one or if `list` is no array. */
struct json_object *service_export_get(struct json_object *list, size_t i);
/*
 * Installs and counts the services that are missing or differ on this host, without starting
 * them. A failure does not skip the other services. Returns an exit code.
 */
int service_import_all(struct json_object *list, bool is_dry_run, unsigned *installed);

#endif
