/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs systemctl(1) to control units and to read their state. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "systemctl.h"
#include "tools/cli/hosts/hosts.h"

#define COMMAND_TIMEOUT_S 60

bool systemd_is_running(void)
{
	return !access("/run/systemd/system", F_OK);
}

static pid_t spawn_systemctl(const char *const *argv, int output, unsigned seconds)
{
	pid_t pid = fork();

	if (pid)
		return pid;
	dup2(output, STDOUT_FILENO);
	dup2(output, STDERR_FILENO);
	alarm(seconds); /* The alarm survives exec and kills systemctl at the timeout. */
	execvp(argv[0], (char *const *)argv);
	_exit(127);
}

static int wait_for_systemctl(pid_t pid)
{
	int status;

	if (pid < 0 || waitpid(pid, &status, 0) != pid)
		return 1;
	return WIFSIGNALED(status) && WTERMSIG(status) == SIGALRM ? SYSTEMCTL_TIMED_OUT
								  : status != 0;
}

int systemctl_try(const char *const *argv, unsigned seconds)
{
	return wait_for_systemctl(spawn_systemctl(argv, STDERR_FILENO, seconds));
}

int systemctl_run(const char *verb, const char *unit)
{
	const char *argv[] = {"systemctl", verb, "--", unit, NULL};

	if (!systemctl_try(argv, COMMAND_TIMEOUT_S))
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
		snprintf(u->job, sizeof(u->job), "%s", value);
	else if (!strcmp(key, "Result"))
		snprintf(u->result, sizeof(u->result), "%s", value);
	else if (!strcmp(key, "ExecMainCode"))
		parse_u64(value, 10, &u->exit_code);
	else if (!strcmp(key, "ExecMainStatus"))
		parse_u64(value, 10, &u->exit_status);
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
		    "StateChangeTimestampMonotonic,Result,ExecMainCode,ExecMainStatus";
	argv[n++] = "--";
	for (unsigned i = 0; i < units; i++)
		argv[n++] = unit[i].name;
	pid = spawn_systemctl(argv, fd[1], seconds);
	free(argv);
	close(fd[1]);
	in = check_alloc(fdopen(fd[0], "r"));
	parse_unit_states(in, unit, units);
	fclose(in);
	return !wait_for_systemctl(pid);
}

char *systemctl_read_properties(const char *unit)
{
	const struct host_command show = {.argv = HOST_ARGV("systemctl", "show", "--", unit),
					  .timeout_ms = SYSTEMCTL_QUERY_S * 1000};
	struct host_output output;
	char *text = NULL;

	if (host_run(hosts_local(), &show, &output))
		fail(0, "Failed to query the unit with `systemctl show %s`.", unit);
	else if (asprintf(&text, "\n%s", output.text) < 0)
		check_alloc(NULL);
	host_output_free(&output);
	return text;
}

const char *unit_property(const char *properties, const char *key)
{
	char start[64];
	const int length = snprintf(start, sizeof(start), "\n%s=", key);
	const char *line = strstr(properties, start);

	return line ? line + length : "";
}

bool unit_next_word(const char **list, char word[UNIT_NAME_BYTES])
{
	const char *c = *list + strspn(*list, " ");
	const bool is_quoted = *c == '"'; /* systemctl quotes a list item with a backslash. */
	size_t n = 0;

	for (; *c && *c != ' ' && *c != '\n'; c++) {
		c += is_quoted && c[0] == '\\' && c[1] == '\\';
		if (*c != '"' && n < UNIT_NAME_BYTES - 1)
			word[n++] = *c;
	}
	word[n] = 0;
	*list = c;
	return n > 0;
}

bool unit_property_has(const char *properties, const char *key, const char *word)
{
	char item[UNIT_NAME_BYTES];

	for (const char *list = unit_property(properties, key); unit_next_word(&list, item);)
		if (!word || !strcmp(item, word))
			return true;
	return false;
}
