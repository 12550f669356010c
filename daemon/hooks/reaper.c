/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The subreaper of one hook event. It adopts the processes that the scripts leave behind and
 * exits after the last of them.
 */
#include <errno.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "protocol.h"
#include "daemon/lib/sys/process.h"
#include "daemon/lib/sys/process_tree.h"

#define KILL_RETRY_NS 20000000

/* Reaps all children that have exited. Returns false if no child remains. */
static bool reap_hook_children(pid_t event)
{
	int status;
	pid_t pid;

	while ((pid = waitpid(-1, &status, WNOHANG)) > 0)
		if (pid == event)
			(void)!write(RF_HOOKS_STATUS_FD, &status, sizeof(status));
	return pid == 0 || errno != ECHILD;
}

[[noreturn]] static void reap_until_empty(pid_t event, struct rf_tree *tree,
					  const sigset_t *signals)
{
	const struct timespec retry = {.tv_nsec = KILL_RETRY_NS};
	bool runner_gone = false;

	while (reap_hook_children(event)) {
		if (runner_gone)
			rf_tree_signal(tree, getpid(), 0, SIGKILL);
		if (runner_gone)
			sigtimedwait(signals, NULL, &retry);
		else
			runner_gone = sigwaitinfo(signals, NULL) == SIGHUP;
	}
	if (runner_gone)
		rf_tree_destroy(tree);
	_exit(0);
}

void rf_hooks_reaper_main(pid_t runner, struct rf_tree *tree, void (*event)(void *arg),
			  void *arg)
{
	sigset_t signals, before;
	pid_t pid;

	sigemptyset(&signals);
	sigaddset(&signals, SIGCHLD);
	sigaddset(&signals, SIGHUP);
	sigprocmask(SIG_SETMASK, &signals, &before);
	prctl(PR_SET_CHILD_SUBREAPER, 1);
	prctl(PR_SET_PDEATHSIG, SIGHUP);
	if (getppid() != runner)
		_exit(1); /* Detect a hook runner (the parent) that died before PR_SET_PDEATHSIG
			     took effect. */
	pid = rf_fork(&(struct rf_child){.cgroup = tree->cgroup});
	if (pid == 0) {
		sigprocmask(SIG_SETMASK, &before, NULL);
		event(arg);
		_exit(1);
	}
	if (pid < 0)
		_exit(1);
	/*
	 * Keep the socket between the hook runner and the daemon open in this process. If the
	 * runner dies, the socket then stays open until its scripts have exited. The daemon
	 * waits for the socket to close before it starts a new runner.
	 */
	close_range(RF_HOOKS_SOCKET_FD + 1, RF_HOOKS_STATUS_FD - 1, 0);
	close_range(RF_HOOKS_STATUS_FD + 1, ~0u, 0);
	/*
	 * This process supervises a hook's scripts and must outlive its parent, the hook
	 * runner. Leave the parent's process group, so that a signal to that group does not
	 * kill this process.
	 */
	setpgid(0, 0);
	reap_until_empty(pid, tree, &signals);
}
