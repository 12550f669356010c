/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Allocates memory for cryptographic keys. The memory is excluded from core dumps and is zeroed
 * in forked children. A helper process that needs a key reads the key file itself.
 */
#ifndef RF_DAEMON_LIB_SYS_SECRET_H
#define RF_DAEMON_LIB_SYS_SECRET_H

#include <stddef.h>

/*
 * Allocates zeroed memory for keys. Returns NULL if memory is exhausted or the kernel cannot
 * protect the memory.
 */
void *rf_secret_new(size_t bytes);
/*
 * Controls whether a forked child inherits the memory that contains the keys. A process that
 * forks and continues in the child enables inheritance before the fork, and disables it again
 * in the child. Returns 0, or -1 with errno set.
 */
int rf_secret_set_inherited(void *secret, size_t bytes, bool on);
void rf_secret_free(void *secret, size_t bytes);

#endif
