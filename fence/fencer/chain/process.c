/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Starts and stops one child process for each fence of a volume that uses several fences. The
 * simulator replaces this file.
 */
#include <errno.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "chain.h"
#include "daemon/lib/sys/process.h"
#include "method.h"
#include "fence/fencer/driver.h"

#define STOP_MS 2500

static int (*method_main)(char **argv);

_Static_assert(RF_FENCE_FD == RF_CHILD_FD, "A method finds its socket at RF_FENCE_FD.");

void rf_chain_set_method_main(int (*run)(char **argv))
{
	method_main = run;
}

int rf_method_start(struct chain_method *m)
{
	int fds[2], rc;
	pid_t pid;

	/* Each fence runs in a child process. On a restart, reap the child that exited. */
	if (m->pid > 0)
		waitpid(m->pid, NULL, WNOHANG);
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, fds))
		return -errno;
	/* Without execve(), the child shares the memory of the libraries (fork_server.h). */
	pid = rf_fork(
		&(struct rf_child){.fds = RF_STREAMS_AND(fds[1]), .closes_other_fds = true});
	if (pid < 0) {
		rc = -errno;
		close(fds[0]);
		close(fds[1]);
		return rc;
	}
	if (!pid)
		_exit(method_main(m->argv));
	close(fds[1]);
	m->pid = pid;
	m->fd = fds[0];
	m->started_ms = rf_fencer_now_ms();
	return 0;
}

void rf_methods_stop(struct chain_method *methods, unsigned count)
{
	for (unsigned i = 0; i < count; i++)
		if (methods[i].fd >= 0)
			close(methods[i].fd);
	for (int ms = 0; ms < STOP_MS; ms += 10) {
		pid_t pid;

		while ((pid = waitpid(-1, NULL, WNOHANG)) > 0)
			;
		if (pid < 0)
			return;
		poll(NULL, 0, 10);
	}
}
