/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Prints the output of --help from the command table and the option tables. */
#include "help.h"

#include <stdio.h>
#include <string.h>

#define LINE_COLUMNS 80
#define OPTION_COLUMNS 26

void help_print_commands(void)
{
	unsigned groups = 0;

	puts("Usage: ringfence [GLOBAL OPTION...] COMMAND [OPTION...] [ARGUMENT...]\n\n"
	     "Manage a cluster of hosts that share block devices.");
#define GROUP(title)                   \
	if (!groups++ || tool.verbose) \
		puts("\n" title ":");
#define COMMAND(id, name, args, min, max, brief, ...) \
	if (groups == 1 || tool.verbose)              \
		printf("  %-15s %s\n", name, brief);
#include "commands.def"
#undef COMMAND
#undef GROUP
	if (!tool.verbose)
		puts("\nRun `ringfence --help --verbose` to list all commands, such as `lock` "
		     "and `repair`.");
	puts("\nRun `ringfence COMMAND --help` or `man ringfence` for details.\n"
	     "See ringfence-guide(7) to get started.");
}

/*
 * Prints `text` with word wrapping, starting at `column`. Continuation lines are indented to
 * the column of the option descriptions.
 */
static void print_wrapped(const char *text, int column)
{
	while (*text) {
		int length = (int)strcspn(text, " ");

		if (column > OPTION_COLUMNS && column + 1 + length > LINE_COLUMNS) {
			printf("\n%*s", OPTION_COLUMNS, "");
			column = OPTION_COLUMNS;
		}
		column += printf(" %.*s", length, text);
		text += length;
		text += strspn(text, " ");
	}
	putchar('\n');
}

void help_print_options(const char *heading, const struct opt *options)
{
	printf("\n%s:\n", heading);
	for (const struct opt *o = options; o->name; o++) {
		const struct opt *original = opt_resolve_alias(o);
		char synopsis[64];
		int column;

		snprintf(synopsis, sizeof(synopsis), "  %s%s %s", o->name[1] ? "--" : "-",
			 o->name, original->arg ? original->arg : "");
		column = printf("%-*s", OPTION_COLUMNS, synopsis);
		if (original == o)
			print_wrapped(o->help, column);
		else
			printf(" Same as --%s\n", original->name);
	}
}

void help_print_command(const struct command *c, const struct opt *global_options)
{
	printf("Usage: ringfence [GLOBAL OPTION...] %s%s%s%s\n\n%s.\n", c->name,
	       c->handler->opts ? " [OPTION...]" : "", *c->args ? " " : "", c->args, c->brief);
	if (c->handler->opts)
		help_print_options("Options", c->handler->opts);
	help_print_options("Global options", global_options);
	printf("\nExample:\n  # %s.\n  %s\n\nSee \"%s\" in ringfence(8).\n", c->example_purpose,
	       c->example_command, c->name);
}
