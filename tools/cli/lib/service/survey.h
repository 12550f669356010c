/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the survey, in which a host reports the units, IDs and data of a service as JSON. */
#ifndef RF_TOOLS_CLI_LIB_SERVICE_SURVEY_H
#define RF_TOOLS_CLI_LIB_SERVICE_SURVEY_H

#include "spec.h"
#include "tools/cli/lib/hosts/hosts.h"

void survey_write(struct json_object *doc, const struct service_spec *r,
		  const struct service *s, bool is_installed);
/*
 * Compares the hosts, and adds the options that make them alike, which point into the surveys.
 * Returns an exit code.
 */
int survey_merge(struct service_spec *r, const struct host_list *hosts,
		 struct json_object *const *survey);

#endif
