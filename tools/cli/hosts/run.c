/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs a command on this host or through ssh. Input and output are in-memory files, so secrets
 * are never stored on a disk and a process that outlives the command cannot block the caller.
 */
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/pidfd.h"
#include "daemon/lib/format/utf8.h"
#include "ssh.h"

#define POLL_MS 10
#define LOGIN_MS 60000
/* The time to answer the questions of ssh. This is the default LoginGraceTime of sshd. */
#define PASSWORD_MS 120000

/* One execution of a command. The descriptors are its standard streams. */
struct attempt {
	const struct host *host;
	const struct host_command *command;
	struct ssh_route *route; /* Is NULL on this host. */
	int fd[3];
	bool has_logged_in;
	off_t output_start;  /* Offset of the command's own output; -1 = unknown. */
	off_t errors_copied; /* The number of bytes of standard error that the user has seen. */
};

bool hosts_has_logged_in;

static void exec_locally(const char *const *argv)
{
	char self[PATH_MAX];

	setenv("RINGFENCE_SOCKET", tool.socket, 1);
	if (strcmp(argv[0], "ringfence"))
		execvp(argv[0], (char *const *)argv);
	else if (realpath("/proc/self/exe", self))
		execv(self, (char *const *)argv);
}

static pid_t start_attempt(const struct attempt *a)
{
	const char *ssh = a->route ? ssh_prepare(a->route) : NULL;
	pid_t pid;

	fflush(stdout);
	pid = fork();
	if (pid < 0)
		exit(fail(RF_EXIT_AGAIN, "Failed to start a child process: %m"));
	if (pid)
		return pid;
	prctl(PR_SET_PDEATHSIG, SIGTERM);
	for (int i = 0; i < 3; i++)
		if (a->fd[i] >= 0 && dup2(a->fd[i], i) < 0)
			_exit(fail(RF_EXIT_AGAIN, "Failed to redirect a standard stream: %m"));
	if (ssh)
		ssh_exec(a->route, ssh, a->command->argv);
	else
		exec_locally(a->command->argv);
	_exit(fail(HOST_NOT_FOUND, "Failed to run %s: %m", ssh ?: a->command->argv[0]));
}

int hosts_create_memory_file(const void *data, size_t bytes)
{
	int fd = memfd_create("ringfence", MFD_CLOEXEC);

	if (fd < 0 || fchmod(fd, 0600) ||
	    (bytes && pwrite(fd, data, bytes, 0) != (ssize_t)bytes))
		exit(fail(RF_EXIT_AGAIN, "Failed to create an in-memory file: %m"));
	return fd;
}

static char *read_memory_file(int fd, off_t start, size_t *bytes)
{
	struct stat st;
	char *text;

	*bytes = fd < 0 || start < 0 || fstat(fd, &st) ? 0 : (size_t)(st.st_size - start);
	text = check_alloc(calloc(1, *bytes + 1));
	if (*bytes && pread(fd, text, *bytes, start) != (ssize_t)*bytes)
		exit(fail(RF_EXIT_AGAIN, "Failed to read the output of a command: %m"));
	return text;
}

/* Looks for the lines that follow the output of any login scripts. */
static void follow_login(struct attempt *a)
{
	size_t bytes;
	char *text = read_memory_file(a->fd[1], 0, &bytes);
	const char *start = memmem(text, bytes, SSH_START_LINE, strlen(SSH_START_LINE));

	a->has_logged_in = memmem(text, bytes, SSH_LOGIN_LINE, strlen(SSH_LOGIN_LINE));
	if (start)
		a->output_start = start + strlen(SSH_START_LINE) - text;
	explicit_bzero(text, bytes);
	free(text);
}

static void copy_remote_errors(struct attempt *a)
{
	size_t bytes;
	char *text = read_memory_file(a->route && !a->command->captures_errors ? a->fd[2] : -1,
				      a->errors_copied, &bytes);

	a->errors_copied += (off_t)fwrite(text, 1, bytes, stderr);
	free(text);
}

/* Announces a long wait for a command, and returns its duration in milliseconds. */
static long long note_command_wait(const struct attempt *a, struct progress *progress)
{
	const char *const *argv = a->command->argv;
	const char *activity = a->command->activity;
	char words[160] = "";

	if (activity && !*activity)
		progress->next_ms = LLONG_MAX;
	if (activity)
		return progress_note(progress, "%s on %s", activity, a->host->name);
	/* Name the verb and its object, but neither the leading options nor a script. */
	for (unsigned i = 1, count = 0; argv[i] && count < 2 && !strchr(argv[i], ' '); i++) {
		if (argv[i][0] != '-') {
			sprintf(strchr(words, 0), " %.70s", argv[i]);
			count++;
		} else if (count && strcmp(argv[0], "systemctl")) {
			break;
		}
	}
	return progress_note(progress, "`%s%s` on %s", argv[0], words, a->host->name);
}

static int wait_for_attempt(struct attempt *a, pid_t pid)
{
	/* Without a pidfd, poll(2) ignores the entry and only waits. */
	struct pollfd exited = {.fd = pidfd_open(pid, 0), .events = POLLIN};
	const long long extra_ms = a->route && ssh_can_prompt() ? PASSWORD_MS : 0;
	struct progress progress = progress_begin(extra_ms / 4);
	bool is_running = true, is_late = false;
	int status = -1;

	while (is_running && !is_late) {
		poll(&exited, 1, POLL_MS);
		is_running = !waitpid(pid, &status, WNOHANG);
		if (a->output_start < 0)
			follow_login(a);
		if (a->output_start < 0) {
			is_late =
				progress_note(&progress, "ssh to log in on %s", a->host->name) >
				MIN(LOGIN_MS, a->command->timeout_ms) + extra_ms;
			continue;
		}
		copy_remote_errors(a);
		is_late = note_command_wait(a, &progress) > a->command->timeout_ms + extra_ms;
	}
	if (exited.fd >= 0)
		close(exited.fd);
	if (is_running) {
		/* Do not wait for the exit, because the process may be blocked in I/O. */
		kill(getpgid(pid) == pid ? -pid : pid, SIGKILL);
		return HOST_TIMED_OUT;
	}
	return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

static void close_attempt(const struct attempt *a)
{
	for (int i = 0; i < 3; i++)
		if (a->fd[i] >= 0)
			close(a->fd[i]);
}

static int run_attempt(struct attempt *a)
{
	const struct host_command *c = a->command;
	int start = 0;

	a->fd[0] = hosts_create_memory_file(NULL, 0);
	if (a->route && *a->route->password)
		start = dprintf(a->fd[0], "%s", a->route->password);
	/* After a wrong password, sudo would count a further line as another attempt. */
	if (start > 0 && c->input_bytes)
		start += dprintf(a->fd[0], "%*s\n", SSH_PASSWORD_BYTES, SSH_INPUT_MARK);
	if (start < 0 || lseek(a->fd[0], 0, SEEK_SET) ||
	    (c->input_bytes &&
	     pwrite(a->fd[0], c->input, c->input_bytes, start) != (ssize_t)c->input_bytes))
		exit(fail(RF_EXIT_AGAIN, "Failed to write to an in-memory file: %m"));
	a->fd[1] = hosts_create_memory_file(NULL, 0);
	a->fd[2] = a->route || c->captures_errors ? hosts_create_memory_file(NULL, 0) : -1;
	a->output_start = a->route ? -1 : 0;
	return wait_for_attempt(a, start_attempt(a));
}

/* Shows the text of a forced command, with which cloud images reject a login of root. */
static void report_login_text(const struct attempt *a)
{
	size_t bytes;
	char *text = read_memory_file(a->fd[1], 0, &bytes), *line = NULL, *rest = text;

	/* A forced command may print a cluster key as JSON. Login scripts print the first
	 * lines. */
	text[strcspn(text, "{")] = 0;
	for (char *next; (next = strsep(&rest, "\r\n"));)
		line = next[strspn(next, " ")] ? next : line;
	if (line)
		note("%s: The login printed this text instead of running the command: %s",
		     a->host->name, rf_utf8_make_printable(line));
	explicit_bzero(text, bytes);
	free(text);
}

/* Returns the result for a remote command that has not started. */
static int explain_failed_login(struct attempt *a, int status)
{
	copy_remote_errors(a);
	if (a->has_logged_in)
		return HOST_NOT_ROOT;
	report_login_text(a);
	return status == HOST_TIMED_OUT ? HOST_LOGIN_TIMED_OUT : status ?: HOST_NOT_RUN;
}

int host_run(const struct host *host, const struct host_command *command,
	     struct host_output *output)
{
	struct attempt a = {host, command, host->is_local ? NULL : ssh_find_route(host->name),
			    .fd = {-1, -1, -1}};
	size_t error_bytes;
	int status;

	/* ssh would interpret a name that begins with a dash as an option. */
	if (a.route && (!*host->name || host->name[*host->name == '['] == '-'))
		status = fail(HOST_UNREACHABLE, "'%s' is not a valid host name.", host->name);
	else /* A command that has not started can safely be tried in another way. */
		while (status = run_attempt(&a),
		       a.output_start < 0 && status != HOST_TIMED_OUT &&
			       (a.has_logged_in
					? ssh_try_next_sudo(a.route, !command->may_lack_root)
					: ssh_try_next_login(a.route)))
			close_attempt(&a);
	if (a.output_start < 0)
		status = explain_failed_login(&a, status);
	hosts_has_logged_in |= a.output_start > 0;
	if (output) {
		output->text = read_memory_file(a.fd[1], a.output_start, &output->bytes);
		output->errors = read_memory_file(a.fd[2], a.errors_copied, &error_bytes);
	}
	close_attempt(&a);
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

int host_run_json(const struct host *host, const struct host_command *command,
		  struct json_object **document)
{
	struct host_output output;
	int status = host_run(host, command, &output);

	*document = json_tokener_parse(output.text);
	host_output_free(&output);
	return status;
}

int host_run_step(const struct host *host, const char *action, const char *const *argv)
{
	const struct host_command command = {.argv = argv, .timeout_ms = HOST_STEP_MS};
	int status = host_run(host, &command, NULL);

	if (status == HOST_NOT_FOUND)
		return fail(RF_EXIT_UNREACHABLE,
			    "%s: Failed to %s, because %s was not found. Install that program.",
			    host->name, action, argv[0]);
	return status ? host_report_failure(host, status, action) : 0;
}

int host_report_failure(const struct host *host, int status, const char *action)
{
	if (status == HOST_TIMED_OUT)
		return fail(
			RF_EXIT_TIMED_OUT,
			"%s: Failed to %s, because the command timed out. Check that the host "
			"and its storage respond, and try again.",
			host->name, action);
	if ((status == HOST_UNREACHABLE && !host->is_local) || status == HOST_LOGIN_TIMED_OUT)
		return fail(status == HOST_UNREACHABLE ? RF_EXIT_UNREACHABLE
						       : RF_EXIT_TIMED_OUT,
			    "%s: Failed to %s, because %s. Check that `%s %s true` works%s, or "
			    "specify the port and the account with --ssh, as in --ssh 'ssh -p "
			    "2222 -l admin'.",
			    host->name, action,
			    status == HOST_UNREACHABLE ? "ssh could not connect or log in"
						       : "the ssh login timed out",
			    hosts_get_ssh_command(), host->name,
			    ssh_can_prompt() ? "" : " without asking a question");
	if (status == HOST_NOT_ROOT)
		return fail(RF_EXIT_PERMISSION,
			    "%s: Failed to %s, because the account is not root and sudo "
			    "refused it. Allow the account to use sudo%s. If sudo demands a "
			    "tty, set `!requiretty` for the account in sudoers.",
			    host->name, action,
			    ssh_can_prompt()
				    ? ""
				    : " without a password, or run this command on a terminal");
	if (status == HOST_NOT_FOUND)
		return fail(RF_EXIT_UNREACHABLE,
			    "%s: Failed to %s, because a program was not found. Install the "
			    "missing program, and try again.",
			    host->name, action);
	return fail(RF_EXIT_IO, "%s: Failed to %s. The command exited with status %d.",
		    host->name, action, status);
}
