/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ringfence: one tool for disks (no daemon needed) and for the cluster. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "commands.h"

static const struct command commands[] = {
#define COMMAND(id, name, args, min, max, brief) {name, args, min, max, brief, &cmd_##id},
#include "commands.def"
#undef COMMAND
};

#define COMMAND_COUNT (sizeof(commands) / sizeof(commands[0]))

static void print_command_list(void)
{
	size_t i;

	puts("Usage: ringfence [GLOBAL OPTION...] COMMAND [OPTION...] "
	     "[ARGUMENT...]\n\nCommands:");
	for (i = 0; i < COMMAND_COUNT; i++)
		printf("  %-14s %s\n", commands[i].name, commands[i].brief);
	puts("\n`ringfence COMMAND --help` explains one. Exit codes: see ringfence(8).");
}

static const struct command *find_subcommand(const char *name)
{
	size_t i;

	for (i = 0; i < COMMAND_COUNT; i++)
		if (!strcmp(commands[i].name, name))
			return &commands[i];
	return NULL;
}

/* A full disk or a closed pipe must not look like success. */
static int flush_results(int rc)
{
	if (fflush(stdout) || ferror(stdout))
		return rc ? rc : fail(RF_EXIT_IO, "output could not be written: %m");
	return rc;
}

int main(int argc, char **argv)
{
	const char *socket = getenv("RINGFENCE_SOCKET"); /* as `ringfence run` hands it down */
	const struct command *c;
	int rc;

	if (socket && *socket)
		tool.socket = socket;
	rc = opt_parse_global(&argc, &argv, print_command_list);
	if (rc >= 0)
		return flush_results(rc);
	if (!argc) {
		print_command_list();
		return RF_EXIT_USAGE;
	}
	c = find_subcommand(argv[0]);
	if (!c)
		return fail(RF_EXIT_USAGE, "no command '%s': `ringfence --help` lists them",
			    argv[0]);
	tool.command = c->name;
	rc = opt_parse(c, &argc, &argv);
	if (rc < 0)
		rc = c->handler->run(argc, argv);
	return flush_results(rc);
}
