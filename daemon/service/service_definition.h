/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Recovers the options of `ringfence setup service` from the installed units, so that hosts can
 * compare and copy their services.
 */
#ifndef RF_DAEMON_SERVICE_SERVICE_DEFINITION_H
#define RF_DAEMON_SERVICE_SERVICE_DEFINITION_H

#include <stdint.h>

#include "service_list.h"

/* `is_essential` is false for an option that may differ between the hosts. */
typedef void service_option_fn(void *ctx, const char *name, const char *value,
			       bool is_essential);

/*
 * Calls `visit` for each option. If an option that is not a list repeats, the last value
 * applies.
 */
void service_for_each_option(const struct service *s, service_option_fn *visit, void *ctx);
/*
 * Returns a checksum of the name in the upper 16 bits, and of the essential options in the
 * lower.
 */
uint32_t service_get_checksums(const struct service *s);

#endif
