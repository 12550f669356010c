/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The handler for a failed assertion in programs that do not define their own. */
#include <stdio.h>
#include <stdlib.h>

#include "daemon/lib/format/assert.h"

__attribute__((weak)) void rf_assert_failed(const char *what, const char *file, int line)
{
	fprintf(stderr, "ringfence: assertion failed: %s (%s:%d)\n", what, file, line);
	abort();
}
