/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Manages the limit on open files (RLIMIT_NOFILE). The default soft limit is low, to protect
 * programs that use select(2). The daemon and its helpers raise the limit, and restore it for
 * the user's hooks and commands.
 */
#ifndef RF_DAEMON_LIB_SYS_NOFILE_LIMIT_H
#define RF_DAEMON_LIB_SYS_NOFILE_LIMIT_H

#include <stddef.h>

/*
 * Raises the soft limit to the hard limit. Returns 0, or -EMFILE and a message if the hard
 * limit is less than `need`.
 */
int rf_nofile_limit_raise(unsigned need, char *err, size_t err_bytes);
/*
 * Restores the original soft limit on open files (RLIMIT_NOFILE). Call this in a child process
 * before it executes a user's program.
 */
void rf_nofile_limit_restore(void);

#endif
