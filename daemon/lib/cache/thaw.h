/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A program that writes to a frozen filesystem can neither save its state nor be killed, so a
 * stop must end the freeze first.
 */
#ifndef RF_DAEMON_LIB_CACHE_THAW_H
#define RF_DAEMON_LIB_CACHE_THAW_H

#include <stddef.h>

/*
 * Thaws every filesystem on the stacks of the devices in an argz(3) vector, in all mount
 * namespaces. Other processes do the work, and the caller neither waits for them nor reaps
 * them. The call may be repeated, for example if a program freezes the filesystem again.
 * Those processes keep the descriptor `witness` open, unless it is -1.
 */
void rf_stack_thaw(const char *devices, size_t devices_bytes, int witness);

#endif
