/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Names the path through which programs access the data of a volume. See data_path.h. */
#include <stdio.h>

#include "data_path.h"

void rf_format_data_path(char *path, size_t bytes, const struct rf_config *c,
			 const struct rf_config_volume *v, uint32_t i)
{
	char gate[RF_CONFIG_GATE_BYTES];

	if (rf_config_find_fence(v, RF_CAP_USES_SERVER))
		snprintf(path, bytes, "%s", rf_config_setting(v, "uri"));
	else if (rf_config_find_fence(v, RF_CAP_MAPS_DEVICE))
		snprintf(path, bytes, "/dev/mapper/%s",
			 rf_config_gate(v, i, gate, sizeof(gate)));
	else
		snprintf(path, bytes, "%s", rf_config_device(c, v, i));
}
