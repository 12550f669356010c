/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs a command on this host or through ssh. Input and output are in-memory files, so secrets
 * are never stored on a disk and a process that outlives the command cannot block the caller.
 */
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/lib/sys/process.h"
#include "daemon/service/systemd_bus.h"
#include "daemon/lib/sys/pidfd.h"
#include "daemon/lib/format/utf8.h"
#include "ssh.h"

#define POLL_MS 10
#define SCOPE_MS 6000
#define LOGIN_MS 60000
/* The time to answer the questions of ssh. This is the default LoginGraceTime of sshd. */
#define PASSWORD_MS 120000

/* One execution of a command. The descriptors are its standard streams. */
struct attempt {
	const struct host *host;
	const struct host_command *command;
	struct ssh_route *route; /* Is NULL on this host. */
	int fd[3];               /* RF_INHERIT (-1) selects the stream of this process. */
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
		rf_exec(argv[0], (char *const *)argv);
	else if (realpath("/proc/self/exe", self))
		rf_exec(self, (char *const *)argv);
}

static pid_t start_attempt(const struct attempt *a)
{
	const char *ssh = a->route ? ssh_prepare(a->route) : NULL;
	pid_t pid;

	fflush(stdout);
	pid = rf_fork(&(struct rf_child){.death_signal = SIGTERM,
					 .fds = RF_FDS(a->fd[0], a->fd[1], a->fd[2])});
	if (pid < 0)
		exit(fail(RF_EXIT_AGAIN, "Failed to start a child process: %m"));
	if (pid)
		return pid;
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

/* Adds the text of a forced command, with which cloud images reject a login of root. */
static void describe_login_text(const struct attempt *a, FILE *out)
{
	size_t bytes;
	char *text = read_memory_file(a->fd[1], 0, &bytes), *line = NULL, *rest = text;

	/* A forced command may print a cluster key as JSON. Login scripts print the first
	 * lines. */
	text[strcspn(text, "{")] = 0;
	for (char *next; (next = strsep(&rest, "\r\n"));)
		line = next[strspn(next, " ")] ? next : line;
	if (line)
		fprintf(out, "The login printed this text instead of running the command: %s\n",
			rf_utf8_make_printable(line));
	explicit_bzero(text, bytes);
	free(text);
}

static bool has_printed(int fd, const char *words)
{
	size_t bytes;
	char *text = read_memory_file(fd, 0, &bytes);
	const bool is_found = memmem(text, bytes, words, strlen(words));

	explicit_bzero(text, bytes);
	free(text);
	return is_found;
}

/* The attempts that have not started the command. Any of them may show the real cause. */
struct login_failures {
	FILE *stream;
	char *text;
	size_t bytes;
	int status;     /* The result of the first attempt among those that got furthest. */
	unsigned stage; /* How far that attempt got; 0 = no attempt has failed. */
};

/* Adds the messages of an attempt, unless an earlier attempt has printed the same. */
static void add_login_failure(struct login_failures *f, const struct attempt *a, int status,
			      bool has_terminal)
{
	const bool is_unreachable = status == HOST_UNREACHABLE || status == HOST_TIMED_OUT;
	const unsigned stage = a->has_logged_in ? 3 : is_unreachable ? 1 : 2;
	size_t bytes;
	char *text, *errors = read_memory_file(a->fd[2], 0, &bytes);
	FILE *out = check_alloc(open_memstream(&text, &bytes));

	fprintf(out, "%s%s", errors, *errors && strchr(errors, 0)[-1] != '\n' ? "\n" : "");
	/* A terminal echoes the input, which can contain a password or the cluster key. */
	if (has_terminal)
		fputs(SSH_TERMINAL_LINE "\n", out);
	else if (!a->has_logged_in)
		describe_login_text(a, out);
	if (fclose(out) || fflush(f->stream))
		check_alloc(NULL);
	if (!strstr(f->text, text)) {
		ssh_describe_route(a->route, f->stream);
		fprintf(f->stream, " failed: %s", text);
	}
	free(errors);
	free(text);
	if (stage <= f->stage)
		return;
	f->stage = stage;
	f->status = a->has_logged_in           ? HOST_NOT_ROOT
		    : status == HOST_TIMED_OUT ? HOST_LOGIN_TIMED_OUT
					       : status ?: HOST_NOT_RUN;
}

/*
 * Records a command that has not started, and selects the next way to run it. Returns false if
 * the command has started or there is no other way.
 */
static bool try_next_route(const struct attempt *a, int status, struct login_failures *f)
{
	bool has_terminal;

	if (a->output_start >= 0)
		return false;
	has_terminal = has_printed(a->fd[1], SSH_TERMINAL_LINE);
	add_login_failure(f, a, status, has_terminal);
	if (status == HOST_TIMED_OUT)
		return false;
	if (!a->route->overrides_session &&
	    (has_terminal || has_printed(a->fd[2], SSH_REMOTE_COMMAND_TEXT))) {
		a->route->overrides_session = true;
		return true;
	}
	return a->has_logged_in ? ssh_try_next_sudo(a->route, !a->command->may_lack_root)
				: ssh_try_next_login(a->route);
}

/* Passes the messages of the failed attempts to the caller or to the user. */
static void report_login_failures(const struct attempt *a, const char *text,
				  struct host_output *output)
{
	char *own = output->errors;

	if (!a->command->captures_errors)
		fputs(text, stderr);
	else if (asprintf(&output->errors, "%s%s", text, own) < 0)
		check_alloc(NULL);
	else
		free(own);
}

int host_run_process(const struct host *host, const struct host_command *command,
		     struct host_output *output)
{
	struct attempt a = {host, command, host->is_local ? NULL : ssh_find_route(host->name),
			    .fd = {-1, -1, -1}};
	struct login_failures failures = {0};
	size_t error_bytes;
	int status;

	failures.stream = check_alloc(open_memstream(&failures.text, &failures.bytes));
	/* ssh would interpret a name that begins with a dash as an option. */
	if (a.route && (!*host->name || host->name[*host->name == '['] == '-'))
		status = fail(HOST_UNREACHABLE, "'%s' is not a valid host name.", host->name);
	else
		for (status = run_attempt(&a); try_next_route(&a, status, &failures);
		     status = run_attempt(&a))
			close_attempt(&a);
	if (fclose(failures.stream))
		check_alloc(NULL);
	if (a.output_start < 0)
		status = failures.status;
	else if (a.route && a.route->sudo == SUDO_OMITTED && status == EXIT_FAILURE)
		status = HOST_NOT_ROOT;
	else if (a.route && status == SSH_EXIT_OUTDATED &&
		 !strcmp(command->argv[0], "ringfence"))
		status = HOST_OUTDATED;
	hosts_has_logged_in |= a.output_start > 0;
	output->text = read_memory_file(a.fd[1], a.output_start, &output->bytes);
	output->errors = read_memory_file(a.fd[2], a.output_start < 0 ? -1 : a.errors_copied,
					  &error_bytes);
	if (a.output_start < 0 || status == HOST_NOT_ROOT)
		report_login_failures(&a, failures.text, output);
	free(failures.text);
	close_attempt(&a);
	return status;
}

static bool is_in_unit(const char *unit)
{
	int fd = open("/proc/self/cgroup", O_RDONLY | O_CLOEXEC);
	char text[4096] = "";

	if (fd >= 0) {
		(void)!read(fd, text, sizeof(text) - 1);
		close(fd);
	}
	return strstr(text, unit);
}

void process_enter_own_scope(void)
{
	sd_bus *bus = NULL;
	char unit[64];

	snprintf(unit, sizeof(unit), "ringfence-operation-%d.scope", (int)getpid());
	if (rf_bus_connect(&bus, RF_BUS_DIRECT, SCOPE_MS) &&
	    rf_bus_call_manager(bus, "StartTransientUnit", NULL, "ssa(sv)a(sa(sv))", unit,
				"fail", 2, "PIDs", "au", 1, (uint32_t)getpid(), "CollectMode",
				"s", "inactive-or-failed", 0) >= 0)
		/* The call only queues a job. An earlier child would stay in the old unit. */
		for (int ms = 0; ms < SCOPE_MS / 3 && !is_in_unit(unit); ms++)
			tool_sleep_ms(1);
	rf_bus_close(&bus);
}
