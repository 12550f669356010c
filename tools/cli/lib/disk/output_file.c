/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Compares an output file with the inputs by inode, which covers all links and bind mounts. */
#include <glob.h>
#include <libgen.h>
#include <stdio.h>
#include <unistd.h>

#include "daemon/lib/sys/block.h"
#include "default_disks.h"
#include "output_file.h"

static bool is_path_of(const char *path, const struct stat *file)
{
	struct stat st;

	return !stat(path, &st) && st.st_dev == file->st_dev && st.st_ino == file->st_ino;
}

bool output_file_find_loop(const struct stat *file, char *device, size_t bytes)
{
	struct rf_block_iter loops;
	char path[PATH_MAX];

	*device = 0;
	rf_block_iter_begin_disks(&loops, "/sys", "loop");
	while (rf_block_iter_next(&loops))
		if (rf_block_read(&loops.block, "loop/backing_file", path, sizeof(path)) &&
		    is_path_of(path, file))
			snprintf(device, bytes, "/dev/%s", rf_block_name(&loops.block));
	rf_block_iter_end(&loops);
	return *device;
}

static bool is_configuration_file(const struct stat *file)
{
	const char *config = disk_config_path ?: RF_CONFIG_PATH;
	bool is_found = is_path_of(config, file);
	char pattern[PATH_MAX];
	glob_t dropins = {0};

	snprintf(pattern, sizeof(pattern), "%s/conf.d/*.conf", dirname(strdupa(config)));
	glob(pattern, 0, NULL, &dropins);
	for (size_t i = 0; i < dropins.gl_pathc; i++)
		is_found |= is_path_of(dropins.gl_pathv[i], file);
	globfree(&dropins);
	return is_found;
}

bool output_file_is_stdout(const char *path)
{
	return !strcmp(path, "-") || !strcmp(path, "/dev/stdout");
}

int output_file_check(const char *path, int inputs, char *const input[])
{
	const bool is_stdout = output_file_is_stdout(path);
	const char *problem = NULL;
	char loop[64] = "";
	struct stat st;

	/* If the path cannot be examined, it is new, or opening it fails with the same error.
	 */
	if (is_stdout ? fstat(STDOUT_FILENO, &st) : stat(path, &st))
		return 0;
	for (int i = 0; i < inputs; i++)
		if (is_path_of(input[i], &st))
			problem = "an input of this command";
	if (is_stdout ? S_ISBLK(st.st_mode) : !S_ISREG(st.st_mode))
		problem = "not a regular file";
	else if (is_configuration_file(&st))
		problem = "a configuration file";
	else if (output_file_find_loop(&st, loop, sizeof(loop)))
		problem = "the backing file of ";
	if (!problem)
		return 0;
	return fail(RF_EXIT_UNSAFE,
		    "%s: The output is %s%s, so it is not overwritten. Choose another path.",
		    path, problem, loop);
}

static bool is_open_to_others(int fd)
{
	struct stat st;

	return fstat(fd, &st) || (S_ISREG(st.st_mode) && st.st_mode & 077);
}

int output_file_make_private(int fd, const char *name)
{
	/* The mode also masks an ACL (acl(5)). Some filesystems ignore it without an error. */
	if (!is_open_to_others(fd) || (!fchmod(fd, 0600) && !is_open_to_others(fd)))
		return 0;
	return fail(RF_EXIT_UNSAFE,
		    "%s: Failed to set the mode 600, so other users could read the file. Use a "
		    "file that you own, on a filesystem with permissions.",
		    name);
}
