/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Parses the host's configuration as ringfenced does, and exits with 78 if both it and the
 * last valid one are invalid. Otherwise it prints a line for each quorum area, with its disks
 * separated by commas. The packages run this program before they unpack a new release, so it
 * may need no library that an earlier release did not need. See common/upgrade-check.
 */
#include <stdio.h>

#include "daemon/lib/config/last_valid.h"
#include "ringfence/control.h"

int main(void)
{
	static struct rf_config config;
	char err[1024];

	if (rf_config_load_in_force(&config, RF_CONFIG_PATH, NULL, NULL, err, sizeof(err))) {
		fprintf(stderr, "%s\n", err);
		return RF_EXIT_CONFIG;
	}
	for (const struct rf_config_area *a = config.area; a < config.area + config.areas; a++)
		for (uint32_t i = 0; i < a->disks; i++)
			printf("%s%c", a->disk[i], i + 1 < a->disks ? ',' : '\n');
	return RF_EXIT_YES;
}
