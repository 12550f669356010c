/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Names the path through which programs access the data of a volume. */
#ifndef RF_DAEMON_NODE_DATA_PATH_H
#define RF_DAEMON_NODE_DATA_PATH_H

#include "daemon/lib/config/config.h"

/*
 * Format the path to device `i` that leads through the volume's fence: the URI of the NBD
 * server, the gate device, or else the configured device.
 */
void rf_format_data_path(char *path, size_t bytes, const struct rf_config *c,
			 const struct rf_config_volume *v, uint32_t i);

#endif
