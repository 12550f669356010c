/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Names the processes of this host that hold a lock, wait for one, or delay the host. */
#ifndef RF_TOOLS_CLI_LIB_STATUS_LOCK_PROCESSES_H
#define RF_TOOLS_CLI_LIB_STATUS_LOCK_PROCESSES_H

#include "ringfence/ringfence.h"
#include "tools/cli/output.h"
#include "tools/common/status.h"

/*
 * Adds the processes of a pool to s->lock_process, with the delays first and the waiters last.
 * `name` selects a lock, or is NULL. Returns false if the daemon has not listed them, and
 * stores the cause in the optional `failure`.
 */
bool lock_processes_add(struct control_status *s, const char *pool, const char *name,
			struct ringfence_failure *failure);
/* Prints JSON rows of such processes after an empty line, but at most `limit` of each state. */
void lock_processes_print(struct json_object *rows, bool shows_pool, unsigned limit);

#endif
