/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Builds the names of the gate devices and NBD exports for a volume that has several data
 * devices.
 */
#ifndef RF_DAEMON_LIB_DEVICE_LABEL_H
#define RF_DAEMON_LIB_DEVICE_LABEL_H

#include <stdio.h>

/*
 * Builds the name of the gate device or NBD export for one data device of a volume, stores it
 * in `name` and returns `name`. Device 1 gets the base name `first` unchanged. Other devices
 * get their number as a suffix, as in "vol0.2".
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
