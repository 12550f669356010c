/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements relay.h. Each step runs in a session, which is a process that outlives the calls
 * of `ringfence --relay`. The session has the name RUN.PID, where RUN identifies the operation
 * on all hosts. It uses these files, which may contain the cluster key:
 *
 *   RUN.PID      Exists until the session has ended or is cancelled.
 *   RUN.PID.out  The next step for another host, or the result of the session's own step.
 *   RUN.PID.in   The result of the last step for another host.
 */
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <signal.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/process.h"
#include "relay.h"
#include "ssh.h"
#include "tools/cli/lib/disk/output_file.h"
#include "tools/cli/json_input.h"
#include "tools/cli/output.h"

#define DIRECTORY "/run/ringfence-relay/"
#define PATH_BYTES 96
#define POLL_MS 10
/* The configuration manager has this much time to deliver a step and its result. */
#define DELIVERY_MS 300000ll

static const char *format_session_path(char path[PATH_BYTES], const char *session,
				       const char *suffix)
{
	snprintf(path, PATH_BYTES, DIRECTORY "%.32s%s", session, suffix);
	return path;
}

static bool is_session_alive(const char *session)
{
	char path[PATH_BYTES];
	int pid;

	return sscanf(session, "%*[0-9a-f].%d", &pid) == 1 && !kill(pid, 0) &&
	       !access(format_session_path(path, session, ""), F_OK);
}

static void post_message(const char *session, const char *suffix, struct json_object *message)
{
	char path[PATH_BYTES], temporary[PATH_BYTES];
	const int fd = open(format_session_path(temporary, session, "~"),
			    O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

	if (fd < 0 || json_object_to_fd(fd, message, JSON_C_TO_STRING_PLAIN) || close(fd) ||
	    rename(temporary, format_session_path(path, session, suffix)))
		exit(fail(RF_EXIT_IO, "%s: Failed to write the message: %m", temporary));
}

/* Returns a message, or NULL if the session has ended or the time `end_ms` has come. */
static struct json_object *take_message(const char *session, const char *suffix,
					long long end_ms)
{
	struct json_object *message;
	char path[PATH_BYTES];

	format_session_path(path, session, suffix);
	while (access(path, F_OK) && is_session_alive(session) && rf_boot_ms() < end_ms)
		tool_sleep_ms(POLL_MS);
	message = json_object_from_file(path);
	unlink(path);
	return message;
}

int relay_run(const struct host *host, const struct host_command *command,
	      struct host_output *output)
{
	const char *session = context_get(CONTEXT_SESSION);
	struct json_object *step = out_doc(), *argv = out_array(step, "argv"), *result = NULL;
	char path[PATH_BYTES];
	int status = HOST_UNREACHABLE;

	out_text(step, "host", host->name);
	out_text(step, "sender", context_get(CONTEXT_HOST));
	out_text(step, "session", session);
	out_int(step, "timeout_ms", command->timeout_ms);
	for (size_t i = 0; command->argv[i]; i++)
		json_object_array_add(argv, json_object_new_string(command->argv[i]));
	json_object_object_add(step, "context", json_object_get(context_for_remote_step()));
	json_object_object_add(
		step, "input",
		json_object_new_string_len(command->input ?: "", (int)command->input_bytes));
	if (is_session_alive(session)) {
		post_message(session, ".out", step);
		result = take_message(session, ".in",
				      rf_boot_ms() + command->timeout_ms + DELIVERY_MS);
	}
	/* After a timeout, a late result could be mistaken for that of the next step. */
	if (result)
		status = json_row_number(result, "status");
	else
		unlink(format_session_path(path, session, ""));
	if (!command->captures_errors)
		fputs(json_row_text(result, "errors"), stderr);
	output->text = check_alloc(strdup(json_row_text(result, "output")));
	output->errors = check_alloc(
		strdup(command->captures_errors ? json_row_text(result, "errors") : ""));
	output->bytes = strlen(output->text);
	json_object_put(step);
	json_object_put(result);
	return status;
}

/* Runs a step in the environment that ssh.c would give it, and posts the result. */
static void run_session(const char *session, struct json_object *step)
{
	struct json_object *argv = json_object_object_get(step, "argv"), *result = out_doc();
	const size_t count = json_object_array_length(argv);
	const char **words = check_alloc(calloc(count + 1, sizeof(*words)));
	const struct host_command command = {
		.argv = words,
		.input = json_row_text(step, "input"),
		.input_bytes = strlen(json_row_text(step, "input")),
		.timeout_ms = (uint32_t)json_row_number(step, "timeout_ms") ?: HOST_NO_TIMEOUT,
		.captures_errors = true};
	struct host_output output;
	char *path;

	for (size_t i = 0; i < count; i++)
		words[i] = json_object_get_string(json_object_array_get_idx(argv, i)) ?: "";
	setsid();
	for (int fd = 0, null = open("/dev/null", O_RDWR | O_CLOEXEC); fd < 3; fd++)
		dup2(null, fd);
	if (chdir("/") || asprintf(&path, "%s:" SSH_PATH, getenv("PATH") ?: "/usr/bin") < 0)
		return;
	setenv("PATH", path, 1);
	umask(022);
	signal(SIGCHLD, SIG_DFL);
	process_enter_own_scope();
	for (enum context_key key = 0; key < CONTEXT_LOCKED; key++)
		context_set(key, json_object_get_string(json_object_object_get(
					 json_object_object_get(step, "context"),
					 context_names[key])));
	context_set(CONTEXT_REMOTE, "1");
	context_set(CONTEXT_SESSION, session);
	context_set(CONTEXT_HOST, json_row_text(step, "host"));
	out_int(result, "status", host_run_process(hosts_local(), &command, &output));
	out_text(result, "output", output.text);
	out_text(result, "errors", output.errors);
	if (*json_row_text(step, "sender")) {
		out_text(result, "host", json_row_text(step, "sender"));
		out_text(result, "session", json_row_text(step, "session"));
	}
	if (is_session_alive(session))
		post_message(session, ".out", result);
}

/* A configuration manager that was interrupted leaves sessions that wait for a result. */
static void cancel_other_runs(const char *run)
{
	glob_t files = {0};

	glob(DIRECTORY "*", 0, NULL, &files);
	for (size_t i = 0; i < files.gl_pathc; i++)
		if (!strstr(files.gl_pathv[i], run))
			unlink(files.gl_pathv[i]);
	globfree(&files);
}

static int start_session(struct json_object *step, char session[PATH_BYTES])
{
	char run[9], path[PATH_BYTES];
	pid_t pid;

	if (sscanf(json_row_text(step, "session"), "%8[0-9a-f]", run) != 1)
		snprintf(run, sizeof(run), "%08x", randombytes_random());
	mkdir(DIRECTORY, 0700);
	cancel_other_runs(run);
	signal(SIGCHLD, SIG_IGN); /* A zombie would count as a live session. */
	pid = rf_fork(NULL);
	snprintf(session, PATH_BYTES, "%s.%d", run, pid ?: getpid());
	/* Both processes need the file at once, so each of them creates it. */
	if (pid < 0 || close(creat(format_session_path(path, session, ""), 0600)))
		return fail(RF_EXIT_IO, DIRECTORY ": Failed to start the step: %m");
	if (pid)
		return 0;
	run_session(session, step);
	unlink(path);
	_exit(0);
}

int relay_serve(void)
{
	struct json_object *message, *argv;
	char session[PATH_BYTES];
	int rc = json_input_read(STDIN_FILENO, "Standard input", &message);

	if (rc)
		return rc;
	argv = json_object_object_get(message, "argv");
	if (geteuid())
		return fail(RF_EXIT_PERMISSION, "Permission denied. Run --relay as root.");
	if (output_file_make_private(STDOUT_FILENO, "Standard output"))
		return RF_EXIT_UNSAFE;
	snprintf(session, sizeof(session), "%s", json_row_text(message, "session"));
	if (json_object_is_type(argv, json_type_array) && json_object_array_length(argv) &&
	    *json_row_text(message, "host"))
		rc = start_session(message, session);
	else if (!json_object_object_get(message, "status") || strchr(session, '/'))
		rc = fail(RF_EXIT_BAD_DATA,
			  "The input of --relay is neither a step nor a result. "
			  "See ringfence-json(7).");
	else if (is_session_alive(session))
		post_message(session, ".in", message);
	json_object_put(message);
	if (rc)
		return rc;
	message = take_message(session, ".out", LLONG_MAX);
	if (!message)
		return fail(RF_EXIT_AGAIN,
			    "The command has ended without a result. It was killed, has timed "
			    "out, or was replaced by another command. Run it again.");
	out_line(message);
	return 0;
}
