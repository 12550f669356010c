/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Copies the files of the services to a joining host. */
#ifndef RF_TOOLS_CLI_LIB_SERVICE_COPY_H
#define RF_TOOLS_CLI_LIB_SERVICE_COPY_H

#include <json-c/json.h>

/* Appends the name and the text of each service of this host to a JSON array. */
void service_export_all(struct json_object *list);
/*
 * Installs and counts the services that are missing or differ on this host. A failure does not
 * skip the other services. Returns an exit code.
 */
int service_import_all(struct json_object *list, bool is_dry_run, unsigned *installed);

#endif
