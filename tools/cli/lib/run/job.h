/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares a job, which is a command and all of its descendant processes.
 *
 * This process adopts orphaned descendants
 * (PR_SET_CHILD_SUBREAPER), so it also finds processes that left the command's process group.
 * If a cgroup can be created, the cgroup tracks the processes as well; see
 * daemon/lib/sys/process_tree.h.
 */
#ifndef RF_TOOLS_CLI_LIB_RUN_JOB_H
#define RF_TOOLS_CLI_LIB_RUN_JOB_H

#include <sys/types.h>

#include "daemon/lib/sys/process_tree.h"

struct job {
	struct rf_tree tree;
	pid_t leader;       /* Holds the PID of the command. */
	bool has_own_group; /* Is true if `leader` is also the ID of the command's process
			       group. */
	bool has_children;  /* Is true while this process has a child. */
	bool leader_exited; /* Is true when the command has exited and `exit_code` is valid. */
	/* Holds the exit status of the command, or 128 + N if signal N killed it. */
	int exit_code;
	/* Is true when the command and all of its descendants have exited. */
	bool all_exited;
};

/*
 * Makes this process adopt orphaned descendants. Call this function once before job_start().
 * Returns 0 or -errno.
 */
int job_become_subreaper(void);
/* Creates a cgroup for a job of this process, if the host allows it. */
void job_create_cgroup(struct rf_tree *tree);
/*
 * Starts a command as a job in the cgroup j->tree, and in the process group `group` or in a new
 * group if that is 0. The child calls `setup` before exec, to prepare its environment, signals
 * and file descriptors. Returns 0, or -errno if fork fails. A command that cannot be executed
 * exits with `exec_failure_code`, or with 126 or 127 if that is 0.
 */
int job_start(struct job *j, char **argv, pid_t group, int exec_failure_code,
	      void (*setup)(void *arg), void *arg);
/* Reaps all child processes that have exited, and updates the exit flags of the job. */
void job_reap(struct job *j);
/*
 * Sends a signal to every process of the job, including processes that left its process group.
 */
void job_signal(const struct job *j, int sig);
/*
 * Kills the remaining processes of a command whose parent, the process `starter`, has died, and
 * waits until they have all exited. The caller must have called job_become_subreaper() before
 * it forked `starter`, so that it inherits the orphaned processes. `tree` is the job's
 * cgroup, or NULL if `starter` has called job_create_cgroup().
 */
void job_kill_orphans(pid_t starter, const struct rf_tree *tree);
int job_exit_code(const struct job *j);

#endif
