/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tracks all descendants of a process, including those that left its process group and session
 * with setsid(2). The hook runner and `ringfence run` use this module.
 *
 * A subreaper above the tree adopts orphaned processes, so that all descendants stay below one
 * process and are listed in /proc/PID/task/TID/children. If the host allows it, the tree also
 * gets a cgroup (version 2). Only the cgroup covers a subreaper that is killed, processes that
 * fork faster than the lists can be read, and processes that the caller may not signal.
 */
#ifndef RF_DAEMON_LIB_SYS_PROCESS_TREE_H
#define RF_DAEMON_LIB_SYS_PROCESS_TREE_H

#include <sys/types.h>

#define RF_TREE_PATH_BYTES 512u

struct rf_tree {
	/*
	 * The directory of the cgroup that contains the tracked process and its descendants, or
	 * "" if no cgroup could be created.
	 */
	char cgroup[RF_TREE_PATH_BYTES];
	/* The path for rmdir(2) if `cgroup` leads through a descriptor, and otherwise "". */
	char removal_path[RF_TREE_PATH_BYTES];
};

/*
 * Creates a cgroup with this name below the caller's cgroup, if the host allows it. Pass
 * `tree->cgroup` to rf_fork() to start the first process.
 */
void rf_tree_create(struct rf_tree *tree, const char *name);
/*
 * Sets up `tree` to track the processes in the existing cgroup `name`, which is a child of the
 * caller's cgroup. Use this when another process has already called rf_tree_create().
 */
void rf_tree_find(struct rf_tree *tree, const char *name);
/* Sets up `tree` for the cgroup `name`, which is open as `fd` for as long as `tree` is used. */
void rf_tree_from_fd(struct rf_tree *tree, int fd, const char *name);
/* Opens the cgroup of a process, or of the caller if `pid` is 0. Returns the fd or -errno. */
int rf_cgroup_open(pid_t pid);
/*
 * Sends a signal, which may be 0, to each process in the cgroup and in the cgroups below it.
 * Returns one of these processes, or 0 if none is visible.
 */
pid_t rf_tree_signal_members(const struct rf_tree *tree, int sig);
/*
 * Sends a signal to all descendants of `root`, except members of the process group
 * `except_pgid`. Pass 0 for `root` if it has exited, and 0 for `except_pgid` to exempt no
 * group. SIGKILL is also sent through the cgroup. Repeat the call until no process is left. The
 * cost depends on the size of the tree, not on the number of processes on the host.
 */
void rf_tree_signal(const struct rf_tree *tree, pid_t root, pid_t except_pgid, int sig);
/*
 * Returns true if the cgroup that tracks a process and its descendants has no processes left.
 * Also returns true if no such cgroup could be created.
 */
bool rf_tree_is_empty(const struct rf_tree *tree);
/* Removes the cgroup and the cgroups below it, unless they have processes. */
void rf_tree_destroy(struct rf_tree *tree);

#endif
