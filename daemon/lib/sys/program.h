/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks whether a program could be executed, and runs tests and programs with a time limit. */
#ifndef RF_DAEMON_LIB_SYS_PROGRAM_H
#define RF_DAEMON_LIB_SYS_PROGRAM_H

#include <limits.h>
#include <stdint.h>
#include <sys/types.h>

/* The directories in which systemd and the hooks search for programs (systemd.exec(5)). */
#define RF_PROGRAM_PATH "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
#define RF_PROGRAM_TEXT_BYTES 240u
/* The kernel reads this many bytes to select an interpreter (BINPRM_BUF_SIZE). */
#define RF_PROGRAM_HEAD_BYTES 256u

struct rf_program {
	char path[PATH_MAX];
	/* The program that runs the script, also if env(1) selects it; "" = not a script. */
	char interpreter[RF_PROGRAM_HEAD_BYTES];
	bool uses_env;
};

/*
 * Finds a program by its name or path, and checks that the real user may execute it. The caller
 * checks the interpreter. Returns false, with a sentence in `why`, if execve(2) would fail.
 */
bool rf_program_examine(struct rf_program *p, const char *name,
			char why[RF_PROGRAM_TEXT_BYTES]);
/*
 * Runs a program with the additional variables `environment`, which may be NULL. Returns true
 * if it exits with 0. Otherwise, `why` holds the beginning of its messages.
 */
bool rf_program_succeeds(char *const *argv, char *const *environment,
			 char why[RF_PROGRAM_TEXT_BYTES]);

/*
 * Waits at most `ms` for a child of a process with one thread. Returns its exit status, 128
 * plus the number of a fatal signal, or a negative errno. After -ETIMEDOUT, the child and any
 * process group that it leads have received SIGKILL. The child is not awaited then, because
 * dead storage can keep it in an uninterruptible sleep.
 */
int rf_program_wait_within(pid_t pid, uint32_t ms);
/* Runs a program in a new process group. Returns like rf_program_wait_within(). */
int rf_program_run_within(const char *const *argv, uint32_t ms);

#endif
