/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Parses the host's configuration as ringfenced does, and exits with 78 if it is invalid. The
 * packages run this program before they unpack a new release, so it may need no library that
 * an earlier release did not need. See common/upgrade-check.
 */
#include <stdio.h>

#include "daemon/lib/config/config.h"
#include "ringfence/control.h"

int main(void)
{
	static struct rf_config config;
	char err[1024];

	if (!rf_config_load(&config, RF_CONFIG_PATH, NULL, NULL, err, sizeof(err)))
		return RF_EXIT_YES;
	fprintf(stderr, "%s\n", err);
	return RF_EXIT_CONFIG;
}
