/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Starts, signals and reaps a command together with all of its descendant processes. */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/lib/sys/process.h"
#include "job.h"
#include "ringfence/error.h"
#include "tools/common/tool.h"

#define KILL_RETRY_MS 10

int job_become_subreaper(void)
{
	return prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) ? -errno : 0;
}

static void exec_job_command(char **argv, int exec_failure_code)
{
	int error;

	rf_exec(argv[0], argv);
	error = errno;
	fprintf(stderr, "ringfence %s: Failed to execute %s: %s.\n", tool.command, argv[0],
		rf_error_text(error));
	_exit(exec_failure_code ?: error == ENOENT ? 127 : 126);
}

static void format_cgroup_name(char *name, size_t bytes, pid_t starter)
{
	snprintf(name, bytes, "ringfence-run.%d", (int)starter);
}

void job_create_cgroup(struct rf_tree *tree)
{
	char name[64];

	format_cgroup_name(name, sizeof(name), getpid());
	rf_tree_create(tree, name);
}

int job_start(struct job *j, char **argv, pid_t group, int exec_failure_code,
	      void (*setup)(void *arg), void *arg)
{
	pid_t pid;

	*j = (struct job){.tree = j->tree, .has_own_group = !group, .has_children = true};
	/*
	 * Have the kernel kill the user's command when its parent, the supervisor process,
	 * dies. Normally the main process of `ringfence run` would kill the command in that
	 * case, but both processes may be killed at once.
	 */
	pid = rf_fork(&(struct rf_child){.death_signal = SIGKILL, .cgroup = j->tree.cgroup});
	if (pid < 0) {
		int error = errno;

		rf_tree_destroy(&j->tree);
		return -error;
	}
	/* Both processes set the group, because either may run first. */
	setpgid(pid, group);
	if (!pid) {
		setup(arg);
		exec_job_command(argv, exec_failure_code);
	}
	j->leader = pid;
	return 0;
}

void job_reap(struct job *j)
{
	int status;
	pid_t pid;

	while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
		if (pid != j->leader)
			continue;
		j->leader_exited = true;
		j->exit_code = rf_exit_code(status);
	}
	/*
	 * Having no child processes left does not prove that the user's command has exited
	 * completely. Also check its cgroup, which may contain processes that are no longer
	 * descendants of this process.
	 */
	j->has_children = pid == 0 || errno != ECHILD;
	j->all_exited = !j->has_children && rf_tree_is_empty(&j->tree);
	if (j->all_exited)
		rf_tree_destroy(&j->tree);
}

void job_signal(const struct job *j, int sig)
{
	pid_t group = j->leader_exited || !j->has_own_group ? 0 : j->leader;

	/*
	 * First signal the command's whole process group with a single kill(). Then signal each
	 * descendant that has left the group.
	 */
	if (group)
		kill(-group, sig);
	rf_tree_signal(&j->tree, getpid(), group, sig);
}

void job_kill_orphans(pid_t starter, const struct rf_tree *tree)
{
	struct job j = {.leader_exited = true};
	char name[64];

	format_cgroup_name(name, sizeof(name), starter);
	if (tree)
		j.tree = *tree;
	else
		rf_tree_find(&j.tree, name);
	for (job_reap(&j); !j.all_exited; job_reap(&j)) {
		job_signal(&j, SIGKILL);
		poll(NULL, 0, KILL_RETRY_MS);
	}
}

int job_exit_code(const struct job *j)
{
	return j->leader_exited ? j->exit_code : RF_EXIT_CANNOT_TELL;
}
