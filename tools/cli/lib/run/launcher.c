/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Starts the supervisor of a command, forwards signals to it and prints its messages. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/lib/sys/process.h"
#include "job.h"
#include "launcher.h"
#include "ringfence/error.h"
#include "tools/common/tool.h"
#include "tools/libringfence/internal.h"

static const int forwarded_signals[] = {SIGTERM, SIGINT,  SIGHUP,  SIGQUIT,
					SIGUSR1, SIGUSR2, SIGCONT, SIGWINCH};
static sigset_t original_mask;

int launcher_open_signals(void)
{
	sigset_t set;
	size_t i;

	sigemptyset(&set);
	sigaddset(&set, SIGCHLD);
	for (i = 0; i < sizeof(forwarded_signals) / sizeof(forwarded_signals[0]); i++)
		sigaddset(&set, forwarded_signals[i]);
	/* If the caller ignores SIGCHLD, the kernel would discard the command's exit status. */
	signal(SIGCHLD, SIG_DFL);
	sigprocmask(SIG_BLOCK, &set, &original_mask);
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

struct relay {
	int supervisor;
	bool shares_group; /* Is true once the command runs in the group of this process. */
	bool was_interrupted;
};

/*
 * A terminal signals its whole foreground process group, so the command already has such a
 * signal. Only a hangup goes to the session leader alone (tty_signal_session_leader() in
 * drivers/tty/tty_jobctrl.c).
 */
static void forward_signals(struct relay *r, int signals)
{
	struct signalfd_siginfo info;

	while (read(signals, &info, sizeof(info)) == sizeof(info)) {
		const int sig = (int)info.ssi_signo;
		const bool has_arrived = r->shares_group && info.ssi_code == SI_KERNEL &&
					 (sig != SIGHUP || getsid(0) != getpid());

		r->was_interrupted |= sig == SIGINT;
		if (sig != SIGCHLD && !has_arrived)
			send(r->supervisor, &sig, sizeof(sig), MSG_DONTWAIT | MSG_NOSIGNAL);
	}
}

/* Returns the exit code of the tool. The command has exited, so a signal may end this process.
 */
static int finish_detached_command(const struct launch *l, int exit_code)
{
	const char *error;

	if (!l->finish_command)
		return exit_code;
	sigprocmask(SIG_SETMASK, &original_mask, NULL);
	error = l->finish_command(l->arg);
	if (error)
		note("%s", error);
	return exit_code ?: error ? RF_EXIT_IO : 0;
}

/*
 * Forwards signals to the supervisor process and prints its messages. Returns the exit code if
 * the supervisor continues in the background, or -1 when it has exited.
 */
static int relay_to_supervisor(struct relay *r, const struct launch *l, int signals)
{
	struct pollfd f[2] = {{.fd = r->supervisor, .events = POLLIN},
			      {.fd = signals, .events = POLLIN}};
	struct supervisor_message message;
	ssize_t bytes;

	for (;;) {
		poll(f, 2, -1);
		if (!f[0].revents) {
			forward_signals(r, signals);
			continue;
		}
		bytes = recv(r->supervisor, &message, sizeof(message), 0);
		/*
		 * A supervisor that exits with an unread signal causes this error once, ahead
		 * of its last messages (unix_release_sock() in net/unix/af_unix.c).
		 */
		if (bytes < 0 && errno == ECONNRESET)
			continue;
		if (bytes != sizeof(message))
			return -1;
		if (message.kind == SUPERVISOR_DETACHED)
			return finish_detached_command(l, message.exit_code);
		r->shares_group = l->group != 0;
		if (message.kind != SUPERVISOR_STARTED || tool.verbose)
			note("%s", message.text);
	}
}

/*
 * Only the foreground process group can use a terminal, so the command then stays in the group
 * of this process. Otherwise it gets its own group, so that a signal to the caller's group
 * reaches it once and not twice.
 */
static pid_t choose_process_group(void)
{
	int terminal = open("/dev/tty", O_RDONLY | O_NONBLOCK | O_CLOEXEC);

	if (terminal < 0)
		return 0;
	close(terminal);
	return getpgrp();
}

/* bash(1) continues its script after SIGINT unless the signal has also killed this process. */
static void exit_by_interrupt(void)
{
	raise(SIGINT);
	sigprocmask(SIG_SETMASK, &original_mask, NULL);
}

/*
 * Both processes keep the connection to the daemon open, because the daemon takes a
 * closed connection to mean that the command has stopped. Killing the supervisor alone
 * therefore does not close the connection.
 */
int launcher_run(struct launch *l, int signals)
{
	const struct rf_child in_cgroup = {.cgroup = l->supervisor_cgroup};
	int link[2], rc = job_become_subreaper(), status = 0;
	struct relay relay = {0};
	pid_t pid = -1;

	l->group = choose_process_group();
	l->signal_mask = original_mask;
	if (!rc && !socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, link))
		pid = rf_fork(l->supervisor_cgroup ? &in_cgroup : NULL);
	if (pid < 0)
		return fail(RF_EXIT_AGAIN, "%s: Failed to start the command: %s.", l->argv[0],
			    rf_error_text(rc ? -rc : errno));
	if (!pid) {
		close(link[0]);
		_exit(supervisor_run(l, link[1]));
	}
	close(link[1]);
	relay.supervisor = link[0];
	rc = relay_to_supervisor(&relay, l, signals);
	if (rc < 0 && waitpid(pid, &status, 0) == pid && WIFEXITED(status))
		rc = WEXITSTATUS(status);
	forward_signals(&relay, signals);
	close(link[0]);
	if (rc == 128 + SIGINT && relay.was_interrupted)
		exit_by_interrupt();
	if (rc >= 0)
		return rc;
	job_kill_orphans(pid, l->tree);
	return fail(128 + WTERMSIG(status),
		    "%s: The `ringfence %s` process that monitors the lease was killed by "
		    "signal %d, so the program that it had started was killed as well.",
		    l->lease->volume, tool.command, WTERMSIG(status));
}
