/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks and runs programs. See program.h. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "clock.h"
#include "errmsg.h"
#include "process.h"
#include "program.h"
#include "ringfence/error.h"

#define reject_program(why, ...) rf_errmsg(why, RF_PROGRAM_TEXT_BYTES, false, __VA_ARGS__)

/* Stores the path of an executable file. Returns false and sets errno if there is none. */
static bool locate_program(char path[PATH_MAX], const char *name)
{
	char directories[] = RF_PROGRAM_PATH;
	int error = ENOENT;

	snprintf(path, PATH_MAX, "%s", name);
	if (strchr(name, '/'))
		return !access(path, X_OK);
	for (char *rest = directories; rest;) {
		snprintf(path, PATH_MAX, "%s/%s", strsep(&rest, ":"), name);
		if (!access(path, X_OK))
			return true;
		if (errno != ENOENT)
			error = errno;
	}
	errno = error;
	return false;
}

/* Parses the line that "Interpreter scripts" in execve(2) describes, without its "#!". */
static void parse_interpreter(struct rf_program *p, char *line)
{
	char *rest;
	const char *first = strtok_r(line, " \t", &rest);
	const char *second = strtok_r(NULL, " \t", &rest);

	if (!first)
		return;
	p->uses_env = !strcmp(basename(first), "env") && second && *second != '-';
	strcpy(p->interpreter, p->uses_env ? second : first);
}

bool rf_program_examine(struct rf_program *p, const char *name, char why[RF_PROGRAM_TEXT_BYTES])
{
	char head[RF_PROGRAM_HEAD_BYTES + 1] = "";
	ssize_t length = -1;
	int fd;

	*p = (struct rf_program){0};
	if (locate_program(p->path, name) &&
	    (fd = open(p->path, O_RDONLY | O_NONBLOCK | O_CLOEXEC)) >= 0) {
		length = read(fd, head, RF_PROGRAM_HEAD_BYTES);
		close(fd);
	}
	if (length < 0)
		return reject_program(why,
				      "%.120s cannot be executed: %s. Install the program, or "
				      "correct its mode.",
				      name, rf_error_text(errno));
	/* The kernel or binfmt_misc may support any binary format. */
	if (strncmp(head, "#!", 2) && memchr(head, 0, (size_t)length))
		return true;
	head[strcspn(head, "\n")] = 0;
	if (strchr(head, '\r'))
		return reject_program(
			why, "%.120s has Windows line endings. Convert it with dos2unix.",
			name);
	if (!strncmp(head, "#!", 2))
		parse_interpreter(p, head + 2);
	if (!*p->interpreter)
		return reject_program(why,
				      "%.120s does not begin with a #! line. Add that line, "
				      "and remove any byte order mark.",
				      name);
	if (access(p->path, R_OK))
		return reject_program(why, "%.120s cannot be read: %s. Correct its mode.", name,
				      rf_error_text(errno));
	return true;
}

[[noreturn]] static void execute_test_program(char *const *argv, char *const *environment)
{
	sigset_t none;

	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	signal(SIGTERM, SIG_DFL);
	signal(SIGPIPE, SIG_DFL);
	clearenv();
	setenv("PATH", RF_PROGRAM_PATH, 1);
	while (environment && *environment)
		putenv(*environment++);
	rf_exec(argv[0], argv);
	dprintf(STDERR_FILENO, "%s cannot be executed: %s.", argv[0], rf_error_text(errno));
	_exit(1);
}

bool rf_program_succeeds(char *const *argv, char *const *environment,
			 char why[RF_PROGRAM_TEXT_BYTES])
{
	const int output = memfd_create("ringfence-output", MFD_CLOEXEC);
	const struct rf_child child = {.death_signal = SIGKILL,
				       .fds = RF_FDS(RF_INHERIT, output, output),
				       .closes_other_fds = true};
	const pid_t pid = output < 0 ? -1 : rf_fork(&child);
	int status = -1;

	if (!pid)
		execute_test_program(argv, environment);
	memset(why, 0, RF_PROGRAM_TEXT_BYTES);
	if (pid < 0 || waitpid(pid, &status, 0) < 0 ||
	    pread(output, why, RF_PROGRAM_TEXT_BYTES - 1, 0) < 0)
		snprintf(why, RF_PROGRAM_TEXT_BYTES, "Failed to run %s: %s.", argv[0],
			 rf_error_text(errno));
	if (output >= 0)
		close(output);
	for (char *end; (end = strchr(why, '\n'));)
		*end = end[1] ? ' ' : 0;
	return !status;
}

int rf_program_wait_within(pid_t pid, uint32_t ms)
{
	const long long end_ms = rf_boot_ms() + ms;
	sigset_t child, previous;
	int status, rc;

	/* A blocked SIGCHLD stays pending, so an exit after waitpid(2) is not missed. */
	sigemptyset(&child);
	sigaddset(&child, SIGCHLD);
	sigprocmask(SIG_BLOCK, &child, &previous);
	while (!(rc = waitpid(pid, &status, WNOHANG))) {
		const long long left_ms = end_ms - rf_boot_ms();

		if (left_ms <= 0)
			break;
		sigtimedwait(&child, NULL,
			     &(struct timespec){left_ms / 1000, left_ms % 1000 * 1000000});
	}
	if (rc > 0) {
		rc = rf_exit_code(status);
	} else if (rc < 0) {
		rc = -errno;
	} else {
		kill(getpgid(pid) == pid ? -pid : pid, SIGKILL);
		rc = -ETIMEDOUT;
	}
	sigprocmask(SIG_SETMASK, &previous, NULL);
	return rc;
}

int rf_program_run_within(const char *const *argv, uint32_t ms)
{
	pid_t pid;

	/* If the parent has ignored SIGCHLD, the kernel would discard the exit status. */
	signal(SIGCHLD, SIG_DFL);
	return rf_spawn_group((char *const *)argv, &pid) ?: rf_program_wait_within(pid, ms);
}
