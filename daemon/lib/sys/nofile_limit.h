/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * How many files this process and its helpers may have open (RLIMIT_NOFILE). The soft limit
 * of a login or of a service manager is made for programs that use select(2): the daemon and
 * its helpers raise theirs, and what the user wrote gets the old one back.
 */
#ifndef RF_DAEMON_LIB_SYS_NOFILE_LIMIT_H
#define RF_DAEMON_LIB_SYS_NOFILE_LIMIT_H

#include <stddef.h>

/* As many as the hard limit allows. -EMFILE when that is less than `need`: one line in err. */
int rf_nofile_limit_raise(unsigned need, char *err, size_t err_bytes);
/* In a process that is about to run something of the user's. */
void rf_nofile_limit_restore(void);

#endif
