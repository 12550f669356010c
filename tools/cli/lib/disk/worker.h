/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs disk I/O in a child process, because a process that waits for a dead device in the
 * kernel cannot be interrupted by a signal. On timeout, the parent reports the operation that
 * hung and exits.
 */
#ifndef RF_TOOLS_CLI_LIB_DISK_WORKER_H
#define RF_TOOLS_CLI_LIB_DISK_WORKER_H

#include <stdint.h>

/*
 * Runs work() in a child process and returns its exit code. Returns RF_EXIT_TIMED_OUT after
 * `first_ms` unless work() extends the deadline, and RF_EXIT_CANNOT_TELL if a signal killed the
 * child.
 */
int worker_run(int (*work)(int argc, char **argv), int argc, char **argv, uint32_t first_ms);
/*
 * Postpones the time at which worker_run() considers its child process hung and kills it. `ns`
 * is the new CLOCK_BOOTTIME deadline. Call this only in the child process.
 */
void worker_extend_deadline(uint64_t ns);
/*
 * Describes the worker's current operation for the timeout message. Call this only in the
 * worker process.
 */
void worker_set_activity(const char *path, const char *what);

#endif
