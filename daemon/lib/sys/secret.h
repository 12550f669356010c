/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Memory for keys: no core dump has it, and a process that is forked finds zeros there. A
 * helper that needs a key reads the file itself.
 */
#ifndef RF_DAEMON_LIB_SYS_SECRET_H
#define RF_DAEMON_LIB_SYS_SECRET_H

#include <stdbool.h>
#include <stddef.h>

/* Zeroed. NULL: there is no memory, or the kernel cannot keep it to itself. */
void *rf_secret_new(size_t bytes);
/* For who goes on as a child of its own: on before it forks, off in the child. 0, or -1 with
 * errno. */
int rf_secret_set_inherited(void *secret, size_t bytes, bool on);
void rf_secret_free(void *secret, size_t bytes);

#endif
