/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Starts child processes. tests/lint/processes rejects the system calls in all other files.
 *
 * Use rf_spawn() to execute a program, and rf_fork() for a child that runs code of this
 * program. posix_spawn(3) cannot set a parent-death signal, a cgroup or credentials, and it
 * blocks until the program is loaded. If any of that matters, use rf_fork() and then rf_exec().
 */
#ifndef RF_DAEMON_LIB_SYS_PROCESS_H
#define RF_DAEMON_LIB_SYS_PROCESS_H

#include <sys/types.h>

/* The descriptor on which a helper process or a fencer communicates with its parent. */
#define RF_CHILD_FD 3
/* In a list of descriptors, leaves the child with the parent's descriptor of that number. */
#define RF_INHERIT (-1)
/* The exit status of a child that could not be set up, or whose parent has already exited. */
#define RF_CHILD_SETUP_FAILED 127

/* Initializes rf_child.fds. */
#define RF_FDS(...) {{__VA_ARGS__}, sizeof((int[]){__VA_ARGS__}) / sizeof(int)}
/* Initializes rf_child.fds with the standard streams, and with `fd` as RF_CHILD_FD. */
#define RF_STREAMS_AND(fd) RF_FDS(RF_INHERIT, RF_INHERIT, RF_INHERIT, fd)

/* Describes how a child differs from its parent. A field that is 0 changes nothing. */
struct rf_child {
	const char *name; /* The name that ps(1) shows, with at most 15 bytes. */
	int death_signal; /* The signal that the child receives when the calling thread exits.
			   */
	/* The child's descriptors from 0 upwards, which are assigned in that order. */
	struct {
		int fd[RF_CHILD_FD + 1];
		unsigned count;
	} fds;
	bool closes_other_fds;
	/*
	 * The directory of a cgroup (version 2), or "". The caller must have only one thread.
	 * If the kernel does not admit the child there, it starts in the caller's cgroup.
	 */
	const char *cgroup;
};

/* Creates a child, and returns as fork(2) does. `child` may be NULL. */
pid_t rf_fork(const struct rf_child *child);
/* Replaces this process as execvp(3) does. Returns only after a failure, with errno set. */
void rf_exec(const char *program, char *const *argv);
/*
 * Executes a program, which is looked up in PATH, with no signal blocked. `child_fd` becomes
 * its descriptor RF_CHILD_FD, unless it is RF_INHERIT. Returns 0 or -errno.
 */
int rf_spawn(char *const *argv, int child_fd, pid_t *pid);
/* Works like rf_spawn(), but makes the program the leader of a new process group. */
int rf_spawn_group(char *const *argv, pid_t *pid);
/*
 * Puts a script into a memfd, because every user can read the arguments of a process. The
 * program RF_SCRIPT_ARGV then runs it. Call this in a child, because it replaces descriptor 9.
 * Returns false, with errno set, if it fails.
 */
[[nodiscard]] bool rf_pass_script(const char *text);
#define RF_SCRIPT_PATH "/proc/self/fd/9"
#define RF_SCRIPT_ARGV ((char *const[]){"/bin/sh", RF_SCRIPT_PATH, NULL})
/* Converts a status of waitpid(2) to the exit status, or to 128 plus the signal number. */
int rf_exit_code(int wait_status);

/* Keeps CPU load and paging from delaying the calling thread, if the host permits that. */
void rf_raise_priority(void);

#endif
