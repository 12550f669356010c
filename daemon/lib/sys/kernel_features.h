/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks for the system calls that the daemon requires. The check tries each call instead of
 * reading the kernel version, because distributions backport calls and containers can block
 * them.
 */
#ifndef RF_DAEMON_LIB_SYS_KERNEL_FEATURES_H
#define RF_DAEMON_LIB_SYS_KERNEL_FEATURES_H

#include <stddef.h>

/*
 * Returns true if a required system call or file of /proc is unavailable. `err` then names it
 * and the remedy.
 */
bool rf_kernel_lacks_syscall(char *err, size_t err_bytes);

#endif
