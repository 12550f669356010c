/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Makes system calls for the scripts of the product. The implementations of sync(1) and
 * timeout(1) differ in what they flush, which errors they report and whether they wait.
 *
 *   ringfence --sys fsync PATH...          Flush each file, directory or block device.
 *   ringfence --sys syncfs PATH...         Flush the filesystem that contains each path.
 *   ringfence --sys limit TIME COMMAND...  Run a command with rf_program_run_within().
 *   ringfence --sys unused DEVICE          Exit with 107 if the device is mounted or claimed.
 */
#ifndef RF_TOOLS_CLI_SYSTEM_CALLS_H
#define RF_TOOLS_CLI_SYSTEM_CALLS_H

/* Takes the arguments after --sys. Prints any error, and returns the exit status. */
int system_calls_run(int argc, char **argv);

#endif
