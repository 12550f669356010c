/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks the output files that a user names, so that no command overwrites its own input. */
#ifndef RF_TOOLS_CLI_LIB_DISK_OUTPUT_FILE_H
#define RF_TOOLS_CLI_LIB_DISK_OUTPUT_FILE_H

#include <stddef.h>
#include <sys/stat.h>

/* Returns true, and the path of the device, if `file` is the backing file of a loop device. */
bool output_file_find_loop(const struct stat *file, char *device, size_t bytes);
bool output_file_is_stdout(const char *path);
/* Returns 0 if `path` may be written. Otherwise prints the reason and returns an exit code. */
int output_file_check(const char *path, int inputs, char *const input[]);
/*
 * Removes the access of the group and of others to the regular file behind `fd`, before a
 * secret is written to it. Returns 0 for any other kind of file. Prints any error, and returns
 * an exit code.
 */
int output_file_make_private(int fd, const char *name);

#endif
