/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads one line from a file in sysfs or procfs. */
#ifndef RF_DAEMON_LIB_SYS_SYSFS_H
#define RF_DAEMON_LIB_SYS_SYSFS_H

#include <stdbool.h>
#include <stddef.h>

/*
 * Reads the first line of the file whose path is given by `format`. The file is opened with
 * O_NONBLOCK. Returns false if it cannot be read.
 */
__attribute__((format(printf, 3, 4))) bool rf_sysfs_read_line(char *out, size_t bytes,
							      const char *format, ...);

#endif
