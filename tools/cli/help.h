/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Prints the output of --help. */
#ifndef RF_TOOLS_CLI_HELP_H
#define RF_TOOLS_CLI_HELP_H

#include "tools/common/tool.h"

/* Prints the usage line and all commands, grouped by task. */
void help_print_commands(void);

/* Prints a heading and the options of a table that ends with an empty entry. */
void help_print_options(const char *heading, const struct opt *options);

/* Prints the usage, description, options and example of one command. */
void help_print_command(const struct command *c, const struct opt *global_options);

#endif
