/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Builds the names of the gate devices and NBD exports for a volume that has several data
 * devices.
 */
#ifndef RF_DAEMON_LIB_DEVICE_LABEL_H
#define RF_DAEMON_LIB_DEVICE_LABEL_H

#include <stdio.h>

/*
 * Writes the gate or export name for device `number` of a volume, and returns `name`. Device 1
 * uses `first`, and device N uses `first.N`.
 */
static inline const char *rf_numbered_device_name(char *name, size_t bytes, const char *first,
						  unsigned number)
{
	int n = snprintf(name, bytes, "%s", first);

	if (number > 1 && n >= 0 && (size_t)n < bytes)
		snprintf(name + n, bytes - (size_t)n, ".%u", number);
	return name;
}

#endif
