/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Starts the supervisor of a command, forwards signals to it and prints its messages. */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "job.h"
#include "launcher.h"
#include "ringfence/error.h"
#include "supervisor.h"
#include "tools/common/tool.h"
#include "tools/libringfence/internal.h"

static const int forwarded_signals[] = {SIGTERM, SIGINT,  SIGHUP,  SIGQUIT,
					SIGUSR1, SIGUSR2, SIGCONT, SIGWINCH};

int launcher_open_signals(void)
{
	sigset_t set;
	size_t i;

	sigemptyset(&set);
	sigaddset(&set, SIGCHLD);
	for (i = 0; i < sizeof(forwarded_signals) / sizeof(forwarded_signals[0]); i++)
		sigaddset(&set, forwarded_signals[i]);
	sigprocmask(SIG_BLOCK, &set, NULL);
	return signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
}

int launcher_read_signal(int fd)
{
	struct signalfd_siginfo info;

	return read(fd, &info, sizeof(info)) == (ssize_t)sizeof(info) ? (int)info.ssi_signo : 0;
}

void launcher_setenv(const char *name, const char *fmt, ...)
{
	char value[RF_CTL_TEXT_BYTES];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(value, sizeof(value), fmt, ap);
	va_end(ap);
	setenv(name, value, 1);
}

/*
 * Forwards signals to the supervisor process and prints its messages until the supervisor
 * exits.
 */
static void relay_to_supervisor(int signals, int supervisor)
{
	struct pollfd f[2] = {{.fd = supervisor, .events = POLLIN},
			      {.fd = signals, .events = POLLIN}};
	struct supervisor_message message;
	ssize_t bytes;
	int sig;

	for (;;) {
		poll(f, 2, -1);
		while ((sig = launcher_read_signal(signals)))
			if (sig != SIGCHLD)
				send(supervisor, &sig, sizeof(sig),
				     MSG_DONTWAIT | MSG_NOSIGNAL);
		if (!f[0].revents)
			continue;
		bytes = recv(supervisor, &message, sizeof(message), 0);
		/*
		 * A supervisor that exits with an unread signal causes this error once, ahead
		 * of its last messages (unix_release_sock() in net/unix/af_unix.c).
		 */
		if (bytes < 0 && errno == ECONNRESET)
			continue;
		if (bytes != sizeof(message))
			return;
		(message.is_verbose ? note_verbose : note)("%s", message.text);
	}
}

/*
 * Both processes keep the connection to the daemon open, because the daemon takes a
 * closed connection to mean that the command has stopped. Killing the supervisor alone
 * therefore does not close the connection.
 */
int launcher_run(struct ringfence *lease, char **argv, uint32_t kill_after_ms, int signals)
{
	int link[2], rc = job_become_subreaper(), status = 0;
	pid_t pid = -1;

	if (!rc && !socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, link))
		pid = fork();
	if (pid < 0)
		return fail(RF_EXIT_AGAIN, "%s: Failed to start the command: %s.", argv[0],
			    rf_error_text(rc ? -rc : errno));
	if (!pid) {
		close(link[0]);
		_exit(supervisor_run(lease, argv, kill_after_ms, link[1]));
	}
	close(link[1]);
	relay_to_supervisor(signals, link[0]);
	waitpid(pid, &status, 0);
	close(link[0]);
	if (WIFEXITED(status))
		return WEXITSTATUS(status);
	job_kill_orphans(pid);
	return fail(128 + WTERMSIG(status),
		    "%s: The `ringfence %s` process that monitors the lease was killed by "
		    "signal %d, so the program that it had started was killed as well.",
		    lease->volume, tool.command, WTERMSIG(status));
}
