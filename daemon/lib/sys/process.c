/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Starts child processes. See process.h. */
#include <fcntl.h>
#include <linux/sched.h>
#include <sched.h>
#include <signal.h>
#include <spawn.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "process.h"

/* RF_SCRIPT_PATH names this descriptor. It is the highest that every shell can close. */
#define SCRIPT_FD 9

/*
 * Uses CLONE_INTO_CGROUP (clone(2)). Moving the child afterwards would wait for an RCU grace
 * period (cgroup_threadgroup_rwsem), which takes longer than most hooks run.
 */
static pid_t clone_into_cgroup(const char *cgroup)
{
	struct clone_args args = {.flags = CLONE_INTO_CGROUP, .exit_signal = SIGCHLD};
	const int fd = open(cgroup, O_PATH | O_DIRECTORY | O_CLOEXEC);
	pid_t pid;

	if (fd < 0)
		return -1;
	args.cgroup = (uint64_t)fd;
	pid = (pid_t)syscall(SYS_clone3, &args, sizeof(args));
	close(fd);
	return pid;
}

/*
 * Forks where seccomp refuses clone3(), as it does under RestrictNamespaces= of systemd and in
 * many containers.
 */
static pid_t fork_and_enter_cgroup(const char *cgroup)
{
	const int directory = open(cgroup, O_PATH | O_DIRECTORY | O_CLOEXEC);
	const int procs = openat(directory, "cgroup.procs", O_WRONLY | O_CLOEXEC);
	pid_t pid;

	close(directory);
	pid = fork();
	if (!pid)
		(void)!write(procs, "0", 1);
	if (procs >= 0)
		close(procs);
	return pid;
}

/* dup2(2) would leave FD_CLOEXEC set on a descriptor that already has the right number. */
static bool assign_fd(int from, int to)
{
	return from == RF_INHERIT || (from == to ? fcntl(to, F_SETFD, 0) : dup2(from, to)) >= 0;
}

static void set_up_child(const struct rf_child *c, pid_t parent)
{
	if (c->name)
		prctl(PR_SET_NAME, c->name);
	/* The kernel sends no signal for a parent that has exited before the request. */
	if (c->death_signal &&
	    (prctl(PR_SET_PDEATHSIG, c->death_signal) || getppid() != parent))
		_exit(RF_CHILD_SETUP_FAILED);
	for (unsigned i = 0; i < c->fds.count; i++)
		if (!assign_fd(c->fds.fd[i], (int)i))
			_exit(RF_CHILD_SETUP_FAILED);
	if (c->closes_other_fds)
		close_range(c->fds.count, ~0u, 0);
}

pid_t rf_fork(const struct rf_child *c)
{
	const pid_t parent = getpid();
	const bool has_cgroup = c && c->cgroup && *c->cgroup;
	pid_t pid = has_cgroup ? clone_into_cgroup(c->cgroup) : fork();

	if (pid < 0 && has_cgroup)
		pid = fork_and_enter_cgroup(c->cgroup);
	if (!pid && c)
		set_up_child(c, parent);
	return pid;
}

void rf_exec(const char *program, char *const *argv)
{
	execvp(program, argv);
}

static int spawn_program(char *const *argv, int child_fd, short flags, pid_t *pid)
{
	posix_spawn_file_actions_t files;
	posix_spawnattr_t attributes;
	sigset_t none;
	int error = 0;

	sigemptyset(&none);
	posix_spawnattr_init(&attributes);
	posix_spawnattr_setsigmask(&attributes, &none);
	posix_spawnattr_setflags(&attributes, flags | POSIX_SPAWN_SETSIGMASK);
	posix_spawn_file_actions_init(&files);
	if (child_fd != RF_INHERIT)
		error = posix_spawn_file_actions_adddup2(&files, child_fd, RF_CHILD_FD);
	if (!error)
		error = posix_spawnp(pid, argv[0], &files, &attributes, argv, environ);
	posix_spawn_file_actions_destroy(&files);
	posix_spawnattr_destroy(&attributes);
	return -error;
}

int rf_spawn(char *const *argv, int child_fd, pid_t *pid)
{
	return spawn_program(argv, child_fd, 0, pid);
}

int rf_spawn_group(char *const *argv, pid_t *pid)
{
	return spawn_program(argv, RF_INHERIT, POSIX_SPAWN_SETPGROUP, pid);
}

/* The shell opens the path again, so the commands of the script need not inherit the memfd. */
bool rf_pass_script(const char *text)
{
	const int fd = memfd_create("ringfence-script", MFD_CLOEXEC);
	const bool is_passed = fd >= 0 &&
			       dprintf(fd, "exec %d<&-; %s\n", SCRIPT_FD, text) > 0 &&
			       assign_fd(fd, SCRIPT_FD);

	if (fd >= 0 && fd != SCRIPT_FD)
		close(fd);
	return is_passed;
}

int rf_exit_code(int wait_status)
{
	return WIFEXITED(wait_status) ? WEXITSTATUS(wait_status) : 128 + WTERMSIG(wait_status);
}

/* Locking all pages at once would delay the takeover during which this runs. */
void rf_raise_priority(void)
{
	mlockall(MCL_CURRENT | MCL_FUTURE | MCL_ONFAULT);
	sched_setscheduler(0, SCHED_FIFO | SCHED_RESET_ON_FORK,
			   &(struct sched_param){.sched_priority = 1});
}
