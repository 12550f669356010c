/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads a file in sysfs or procfs. */
#ifndef RF_DAEMON_LIB_SYS_SYSFS_H
#define RF_DAEMON_LIB_SYS_SYSFS_H

#include <stddef.h>
#include <sys/types.h>

/* Reads a file, which is opened with O_NONBLOCK. Returns the number of bytes or -errno. */
ssize_t rf_sysfs_read(const char *path, void *data, size_t bytes);

/*
 * Reads the first line of the file whose path is given by `format`. Returns false and sets
 * errno if it cannot be read.
 */
__attribute__((format(printf, 3, 4))) bool rf_sysfs_read_line(char *out, size_t bytes,
							      const char *format, ...);

#endif
