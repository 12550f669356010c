/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs a command on this host or through ssh. Input and output are in-memory files, so secrets
 * are never stored on a disk and a process that outlives the command cannot block the caller.
 */
#include <dirent.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/pidfd.h"
#include "hosts.h"

#define POLL_MS 10
/* The time to answer the questions of ssh. This is the default LoginGraceTime of sshd. */
#define PASSWORD_MS 120000u

const char *hosts_ssh_command = "ssh";
static char control_directory[] = "/tmp/ringfence-ssh.XXXXXX";

char *hosts_quote_for_shell(const char *text)
{
	static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
				    "0123456789_-./:,@";
	char *quoted, *end;

	if (*text && !text[strspn(text, plain)])
		return check_alloc(strdup(text));
	end = quoted = check_alloc(malloc(4 * strlen(text) + 3));
	*end++ = '\'';
	for (; *text; text++)
		if (*text == '\'')
			end = stpcpy(end, "'\\''");
		else
			*end++ = *text;
	stpcpy(end, "'");
	return quoted;
}

static bool can_ssh_prompt(void)
{
	return isatty(STDERR_FILENO) || (isatty(STDIN_FILENO) && !tool.json);
}

static void remove_control_directory(void)
{
	DIR *directory = opendir(control_directory);
	const struct dirent *entry;

	if (!directory)
		return;
	while ((entry = readdir(directory)))
		unlinkat(dirfd(directory), entry->d_name, 0);
	closedir(directory);
	rmdir(control_directory);
}

/*
 * Returns the ssh command. On a terminal, all commands for one host share a connection, so that
 * the user types a password only once (ControlMaster in ssh_config(5)).
 */
static const char *get_ssh_command(void)
{
	static char shared[256];

	if (strcmp(hosts_ssh_command, "ssh") || !can_ssh_prompt())
		return hosts_ssh_command;
	if (!*shared && mkdtemp(control_directory)) {
		atexit(remove_control_directory);
		snprintf(shared, sizeof(shared),
			 "ssh -o ConnectTimeout=30 -o ControlMaster=auto -o ControlPersist=60 "
			 "-o ControlPath=%s/%%C",
			 control_directory);
	}
	return *shared ? shared : hosts_ssh_command;
}

static void exec_through_ssh(const char *ssh, const char *name, const char *const *argv)
{
	char *line = NULL;
	size_t bytes;
	FILE *stream = check_alloc(open_memstream(&line, &bytes));

	for (size_t i = 0; argv[i]; i++) {
		char *word = hosts_quote_for_shell(argv[i]);

		fprintf(stream, "%s%s", i ? " " : "", word);
		free(word);
	}
	fclose(stream);
	execlp("sh", "sh", "-c", "eval \"exec $1\" '\"$2\" \"$3\"'", "sh", ssh, name, line,
	       (char *)NULL);
}

static void exec_locally(const char *const *argv)
{
	char self[PATH_MAX];

	setenv("RINGFENCE_SOCKET", tool.socket, 1);
	if (strcmp(argv[0], "ringfence"))
		execvp(argv[0], (char *const *)argv);
	else if (realpath("/proc/self/exe", self))
		execv(self, (char *const *)argv);
}

/* Starts the command with `fd` as its standard streams. A stream of -1 is inherited. */
static pid_t start_host_command(const struct host *host, const char *const *argv,
				const int fd[3])
{
	const char *ssh = host->is_local ? NULL : get_ssh_command();
	pid_t pid;

	fflush(stdout);
	pid = fork();
	if (pid < 0)
		exit(fail(RF_EXIT_AGAIN, "Failed to start a child process: %m"));
	if (pid)
		return pid;
	prctl(PR_SET_PDEATHSIG, SIGTERM);
	/* Without a controlling terminal, ssh fails instead of asking a question on /dev/tty.
	 */
	if (ssh && !can_ssh_prompt())
		setsid();
	for (int i = 0; i < 3; i++)
		if (fd[i] >= 0 && dup2(fd[i], i) < 0)
			_exit(fail(RF_EXIT_AGAIN, "Failed to redirect a standard stream: %m"));
	if (ssh)
		exec_through_ssh(ssh, host->name, argv);
	else
		exec_locally(argv);
	_exit(fail(HOST_NOT_FOUND, "Failed to run %s: %m", ssh ? ssh : argv[0]));
}

static int wait_for_host_command(pid_t pid, long long timeout_ms)
{
	/* Without a pidfd, poll(2) ignores the entry and only waits. */
	struct pollfd exited = {.fd = pidfd_open(pid, 0), .events = POLLIN};
	long long until = rf_boot_ms() + timeout_ms;
	int status = -1;
	bool is_running;

	while ((is_running = !waitpid(pid, &status, WNOHANG)) && rf_boot_ms() < until)
		poll(&exited, 1, POLL_MS);
	if (exited.fd >= 0)
		close(exited.fd);
	if (is_running) {
		/* Do not wait for the exit, because the process may be blocked in I/O. */
		kill(getpgid(pid) == pid ? -pid : pid, SIGKILL);
		return HOST_TIMED_OUT;
	}
	return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

int hosts_create_memory_file(const void *data, size_t bytes)
{
	int fd = memfd_create("ringfence", MFD_CLOEXEC);

	if (fd < 0 || fchmod(fd, 0600) ||
	    (bytes && pwrite(fd, data, bytes, 0) != (ssize_t)bytes))
		exit(fail(RF_EXIT_AGAIN, "Failed to create an in-memory file: %m"));
	return fd;
}

static char *read_memory_file(int fd, size_t *bytes)
{
	struct stat st;
	char *text;

	*bytes = fd < 0 || fstat(fd, &st) ? 0 : (size_t)st.st_size;
	text = check_alloc(calloc(1, *bytes + 1));
	if (*bytes && pread(fd, text, *bytes, 0) != (ssize_t)*bytes)
		exit(fail(RF_EXIT_AGAIN, "Failed to read the output of a command: %m"));
	return text;
}

int host_run(const struct host *host, const struct host_command *command,
	     struct host_output *output)
{
	const int fd[3] = {hosts_create_memory_file(command->input, command->input_bytes),
			   hosts_create_memory_file(NULL, 0),
			   command->captures_errors ? hosts_create_memory_file(NULL, 0) : -1};
	long long extra_ms = !host->is_local && can_ssh_prompt() ? PASSWORD_MS : 0;
	size_t error_bytes;
	int status;

	/* ssh would interpret a name that begins with a dash as an option. */
	if (!host->is_local && (!*host->name || *host->name == '-'))
		status = fail(HOST_UNREACHABLE, "'%s' is not a valid host name.", host->name);
	else
		status = wait_for_host_command(start_host_command(host, command->argv, fd),
					       command->timeout_ms + extra_ms);
	if (output) {
		output->text = read_memory_file(fd[1], &output->bytes);
		output->errors = read_memory_file(fd[2], &error_bytes);
	}
	for (int i = 0; i < 3; i++)
		if (fd[i] >= 0)
			close(fd[i]);
	return status;
}

void host_output_free(struct host_output *output)
{
	if (output->text)
		explicit_bzero(output->text, output->bytes);
	free(output->text);
	free(output->errors);
	*output = (struct host_output){0};
}

struct json_object *host_output_parse_json(const struct host_output *output)
{
	const char *start = *output->text == '{' ? output->text : strstr(output->text, "\n{");

	return start ? json_tokener_parse(start) : NULL;
}

int host_run_json(const struct host *host, const struct host_command *command,
		  struct json_object **document)
{
	struct host_output output;
	int status = host_run(host, command, &output);

	*document = host_output_parse_json(&output);
	host_output_free(&output);
	return status;
}

int host_report_failure(const struct host *host, int status, const char *action)
{
	if (status == HOST_TIMED_OUT)
		return fail(
			RF_EXIT_TIMED_OUT,
			"%s: Failed to %s, because the command timed out. Check that the host "
			"and its storage respond, and try again.",
			host->name, action);
	if (status == HOST_UNREACHABLE && !host->is_local)
		return fail(
			RF_EXIT_UNREACHABLE,
			"%s: Failed to %s, because ssh could not connect or log in. Check that "
			"`%s %s true` works for root%s.",
			host->name, action, hosts_ssh_command, host->name,
			can_ssh_prompt() ? "" : " without asking a question");
	if (status == HOST_NOT_FOUND)
		return fail(RF_EXIT_UNREACHABLE,
			    "%s: Failed to %s, because a program was not found. Install the "
			    "missing program, and try again.",
			    host->name, action);
	return fail(RF_EXIT_IO, "%s: Failed to %s. The command exited with status %d.",
		    host->name, action, status);
}
