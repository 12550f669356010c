/* SPDX-License-Identifier: GPL-2.0-or-later */
/* How the gates and exports of a volume on several devices are told apart. */
#ifndef RF_DAEMON_LIB_DEVICE_LABEL_H
#define RF_DAEMON_LIB_DEVICE_LABEL_H

#include <stdio.h>

/* What is called `first` for device 1 of a volume, a gate or an export, is `first.N` for
 * device N. */
static inline const char *rf_numbered_device_name(char *name, size_t bytes, const char *first,
						  unsigned number)
{
	int n = snprintf(name, bytes, "%s", first);

	if (number > 1 && n >= 0 && (size_t)n < bytes)
		snprintf(name + n, bytes - (size_t)n, ".%u", number);
	return name;
}

#endif
