/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The entry point of the ringfence command, which selects and runs a subcommand. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/lib/sys/standard_fds.h"
#include "commands.h"
#include "help.h"
#include "tools/cli/lib/hosts/operation.h"
#include "tools/cli/lib/hosts/relay.h"
#include "output.h"
#include "tools/cli/commands/status/verdict_lines.h"
#include "system_calls.h"

static const struct command commands[] = {
#define GROUP(title)
#define COMMAND(id, ...) {&cmd_##id, __VA_ARGS__},
#include "commands.def"
#undef COMMAND
#undef GROUP
};

#define COMMAND_COUNT (sizeof(commands) / sizeof(commands[0]))

static const struct command *find_subcommand(const char *name)
{
	size_t i;

	for (i = 0; i < COMMAND_COUNT; i++)
		if (!strcmp(commands[i].name, name))
			return &commands[i];
	return NULL;
}

/*
 * Flushes standard output and returns the exit status. A write error, such as a full disk or a
 * closed pipe, turns success into RF_EXIT_IO.
 */
static int flush_results(int rc)
{
	out_finish();
	if (fflush(stdout) || ferror(stdout))
		return rc ? rc : fail(RF_EXIT_IO, "Failed to write to standard output: %m");
	return rc;
}

static int run_command_line(int argc, char **argv)
{
	/*
	 * `ringfence run` sets RINGFENCE_SOCKET for the program that it starts, so that
	 * ringfence commands in that program use the same control socket.
	 */
	const char *socket = getenv("RINGFENCE_SOCKET");
	const struct command *c;
	int rc;

	if (socket && *socket)
		tool.socket = socket;
	if (argc == 2 && !strcmp(argv[1], "--relay"))
		return flush_results(relay_serve());
	rc = opt_parse_global(&argc, &argv, help_print_commands);
	if (rc >= 0)
		return flush_results(rc);
	if (!argc) {
		help_print_commands();
		return RF_EXIT_USAGE;
	}
	c = find_subcommand(argv[0]);
	if (!c)
		return fail(RF_EXIT_USAGE,
			    "Unknown command '%s'. Run `ringfence --help --verbose` to list "
			    "the commands.",
			    argv[0]);
	tool.command = c->name;
	rc = opt_parse(c, &argc, &argv);
	if (rc && (c->handler->is_operation || c->handler->can_change))
		out_begin();
	if (rc < 0)
		rc = operation_check_caller() ?: -1;
	if (rc < 0 && c->handler->is_operation)
		rc = operation_run(c->handler->opts, c->handler->run, argc, argv);
	else if (rc < 0)
		rc = c->handler->run(argc, argv);
	return flush_results(rc);
}

/*
 * A monitoring system accepts only four exit codes from `status --check`, even for a usage
 * error.
 */
int main(int argc, char **argv)
{
	bool has_status = false, has_check = false;
	int rc;

	rf_reserve_standard_fds(O_PATH);
	if (argc > 1 && !strcmp(argv[1], "--sys"))
		return system_calls_run(argc - 2, argv + 2);
	for (int i = 1; i < argc; i++) {
		has_status |= !strcmp(argv[i], "status");
		has_check |= has_status && !strcmp(argv[i], "--check");
	}
	rc = run_command_line(argc, argv);
	has_check &= !tool.command || !strcmp(tool.command, "status");
	return has_check && rc > PLUGIN_UNKNOWN ? PLUGIN_UNKNOWN : rc;
}
