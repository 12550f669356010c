/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the handler of every command in commands.def. */
#ifndef RF_TOOLS_CLI_COMMANDS_H
#define RF_TOOLS_CLI_COMMANDS_H

#include "tools/common/tool.h"

#define GROUP(title)
#define COMMAND(name, ...) extern const struct command_handler cmd_##name;
#include "commands.def"
#undef COMMAND
#undef GROUP

#endif
