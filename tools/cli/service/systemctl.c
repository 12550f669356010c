/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs systemctl(1) to control units and to read their state. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "systemctl.h"
#include "tools/common/tool.h"

#define COMMAND_TIMEOUT_S 60

bool systemd_is_running(void)
{
	return !access("/run/systemd/system", F_OK);
}

static pid_t spawn_systemctl(const char **argv, int output, unsigned seconds)
{
	pid_t pid = fork();

	if (pid)
		return pid;
	dup2(output, STDOUT_FILENO);
	dup2(output, STDERR_FILENO);
	alarm(seconds); /* The alarm survives exec and kills systemctl at the timeout. */
	execvp(argv[0], (char **)argv);
	_exit(127);
}

static bool wait_for_systemctl(pid_t pid)
{
	int status;

	return pid > 0 && waitpid(pid, &status, 0) == pid && !status;
}

int systemctl_run(const char *verb, const char *unit)
{
	const char *argv[] = {"systemctl", verb, "--", unit, NULL};

	if (wait_for_systemctl(spawn_systemctl(argv, STDERR_FILENO, COMMAND_TIMEOUT_S)))
		return 0;
	return fail(RF_EXIT_UNREACHABLE,
		    "`systemctl %s%s%s` failed or timed out after %u s. Run `ringfence status` "
		    "to check the services.",
		    verb, unit ? " " : "", unit ?: "", COMMAND_TIMEOUT_S);
}

static void parse_unit_property(struct unit_state *u, char *value)
{
	const char *key = strsep(&value, "=");

	if (!value)
		return;
	value[strcspn(value, "\n")] = 0;
	if (!strcmp(key, "LoadState"))
		snprintf(u->load, sizeof(u->load), "%s", value);
	else if (!strcmp(key, "ActiveState"))
		snprintf(u->active, sizeof(u->active), "%s", value);
	else if (!strcmp(key, "SubState"))
		snprintf(u->sub, sizeof(u->sub), "%s", value);
	else if (!strcmp(key, "StatusText"))
		snprintf(u->text, sizeof(u->text), "%s", value);
	else if (!strcmp(key, "Job"))
		u->has_job = *value != 0;
	else if (!strcmp(key, "MainPID"))
		parse_u64(value, 10, &u->pid);
	else if (!strcmp(key, "StateChangeTimestampMonotonic"))
		parse_u64(value, 10, &u->changed_us);
}

/*
 * Parses the output of `systemctl show`, which lists the units in the requested order with an
 * empty line between units.
 */
static void parse_unit_states(FILE *in, struct unit_state *unit, unsigned units)
{
	char *line = NULL;
	size_t capacity = 0;

	for (unsigned i = 0; i < units && getline(&line, &capacity, in) > 0;) {
		if (line[0] == '\n')
			i++;
		else
			parse_unit_property(&unit[i], line);
	}
	free(line);
}

bool systemctl_show(struct unit_state *unit, unsigned units, unsigned seconds)
{
	const char **argv;
	unsigned n = 0;
	int fd[2];
	FILE *in;
	pid_t pid;

	if (pipe2(fd, O_CLOEXEC))
		return false;
	argv = check_alloc(calloc(units + 5, sizeof(*argv)));
	argv[n++] = "systemctl";
	argv[n++] = "show";
	argv[n++] = "--property=LoadState,ActiveState,SubState,StatusText,Job,MainPID,"
		    "StateChangeTimestampMonotonic";
	argv[n++] = "--";
	for (unsigned i = 0; i < units; i++)
		argv[n++] = unit[i].name;
	pid = spawn_systemctl(argv, fd[1], seconds);
	free(argv);
	close(fd[1]);
	in = check_alloc(fdopen(fd[0], "r"));
	parse_unit_states(in, unit, units);
	fclose(in);
	return wait_for_systemctl(pid);
}
