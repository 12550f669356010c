/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What the daemon cannot do without. It is tried, not read from the version: distributions
 * bring calls back to old kernels, and containers keep them from new ones.
 */
#ifndef RF_DAEMON_LIB_SYS_KERNEL_FEATURES_H
#define RF_DAEMON_LIB_SYS_KERNEL_FEATURES_H

#include <stdbool.h>
#include <stddef.h>

/* True: err names the call that is missing, and what to do. */
bool rf_kernel_lacks_syscall(char *err, size_t err_bytes);

#endif
