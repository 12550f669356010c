/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds out whether a service keeps its data on its volume. A server whose configuration names
 * a local directory starts well on every host, but each host then serves other data.
 *
 * Functions that return int print any error and return an exit code.
 */
#ifndef RF_TOOLS_CLI_LIB_SERVICE_DATA_USE_H
#define RF_TOOLS_CLI_LIB_SERVICE_DATA_USE_H

#include <json-c/json.h>

#include "daemon/lib/config/config.h"
#include "daemon/service/definition.h"

/* Looks for a foreign mount on this host. attachments.h describes `installed` and the result.
 */
int service_find_attachment(const struct rf_service *s, const struct rf_service *installed,
			    const struct rf_config *config, char error[RF_SERVICE_ERROR_BYTES]);
/* Checks that there is no such mount. */
int service_check_attachments(const struct rf_service *s, const struct rf_service *installed,
			      const struct rf_config *config);

/* Appends the data directories that the profiles of the service report on this host. */
int service_list_data_directories(const struct rf_service *s, struct json_object *list);
/* Returns true if a path leads into a mount or a bind mount of the service. */
bool service_covers_path(const struct rf_service *s, const char *path);
/*
 * Checks that those directories are on the volume, unless the service has no mount. Stores
 * whether any of them is, in which case another one outside gives RF_EXIT_CANNOT_TELL.
 */
int service_check_data_directories(const struct rf_service *s, bool *is_known);

/*
 * Describes how the processes of this host use the directories of a service, whether or not the
 * volume is mounted there. The key "port" holds the lowest TCP port of its units, if any. The
 * result can be sent to another host. The caller frees it.
 */
struct json_object *service_survey_data_use(const struct rf_service *s);
/*
 * Returns a file outside the directories that a unit writes, if no process uses any of the
 * directories, and stores that unit. Otherwise returns NULL.
 */
const char *service_find_stray_file(struct json_object *use, const char **unit);
/*
 * Checks a service that runs on this host. `before` is NULL, or the survey of its previous
 * host. Returns RF_EXIT_CANNOT_TELL if its units write local files although the volume has
 * data.
 */
int service_check_data_use(const struct rf_service *s, struct json_object *before);

#endif
