/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `ringfence grow` is reserved, and fails until its implementation is added. */
#include <sysexits.h>

#include "tools/cli/output.h"
#include "tools/common/tool.h"

static int run_grow(int argc, char **argv)
{
	(void)argc;
	(void)argv;
	return EX_UNAVAILABLE;
}

const struct command_handler cmd_grow = {.run = run_grow};
