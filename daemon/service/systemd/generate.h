/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Writes the units under FILES in ringfence-services(7), as a generator (systemd.generator(7)).
 */
#ifndef RF_DAEMON_SERVICE_SYSTEMD_GENERATE_H
#define RF_DAEMON_SERVICE_SYSTEMD_GENERATE_H

#include "daemon/service/definition.h"

/* This file among the units records the definitions from which they were generated. */
#define RF_GENERATED_STAMP "ringfence.stamp"

/* Returns the allocated text of RF_GENERATED_STAMP. */
char *rf_generated_stamp(const struct rf_service_list *list);
/* `supervisor` is the path of that program. Returns 0, or -errno and the last failure. */
int rf_generate_units(const struct rf_service_list *list, const char *directory,
		      const char *supervisor, char error[RF_SERVICE_ERROR_BYTES]);

#endif
