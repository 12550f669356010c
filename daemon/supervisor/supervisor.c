/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Defines the state of the supervisor. See supervisor.h. */
#include <stdlib.h>

#include "supervisor.h"

struct supervisor supervisor;

void *require_memory(void *pointer)
{
	if (pointer)
		return pointer;
	journal(SD_ERR, "Out of memory. The services continue while the supervisor restarts.");
	exit(EXIT_FAILURE);
}
