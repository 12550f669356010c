/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements immutable.h. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <linux/mount.h>
#include <linux/openat2.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "immutable.h"

/* Fails with -EXDEV for a mount point (openat2(2)). */
static int open_in_filesystem(int parent, const char *name, unsigned flags)
{
	struct open_how how = {.flags = flags | O_RDONLY | O_NONBLOCK | O_CLOEXEC,
			       .resolve = RESOLVE_NO_XDEV | RESOLVE_NO_SYMLINKS};
	const int fd = (int)syscall(SYS_openat2, parent, name, &how, sizeof(how));

	return fd < 0 ? -errno : fd;
}

/* Without AT_RECURSIVE, the copy of a mount has none of the mounts below it (open_tree(2)). */
int step_open_below_mounts(int parent, const char *name)
{
	int fd = open_in_filesystem(parent, name, O_DIRECTORY), copy;

	if (fd != -EXDEV)
		return fd;
	copy = (int)syscall(SYS_open_tree, parent, "",
			    AT_EMPTY_PATH | OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
	if (copy < 0)
		return -errno;
	fd = open_in_filesystem(copy, name, O_DIRECTORY);
	close(copy);
	return fd;
}

static bool is_immutable(int fd)
{
	int flags;

	return !ioctl(fd, FS_IOC_GETFLAGS, &flags) && flags & FS_IMMUTABLE_FL;
}

static int change_immutable_flag(int fd, bool is_wanted)
{
	int flags;

	/* A filesystem without flags has none to clear. */
	if (ioctl(fd, FS_IOC_GETFLAGS, &flags))
		return !is_wanted && (errno == ENOTTY || errno == EOPNOTSUPP) ? 0 : -errno;
	if (!!(flags & FS_IMMUTABLE_FL) == is_wanted)
		return 0;
	flags ^= FS_IMMUTABLE_FL;
	return ioctl(fd, FS_IOC_SETFLAGS, &flags) ? -errno : 0;
}

static int change_entries(int directory, const char *spared, bool is_wanted);

/*
 * A subdirectory gets the flag after its contents, and loses it before them. Its flag therefore
 * shows that they are complete.
 */
static int change_entry(int directory, const char *name, bool is_wanted)
{
	struct stat st;
	int fd = open_in_filesystem(directory, name, 0), rc;

	if (fd < 0)
		return fd == -ENOENT || fd == -EXDEV || fd == -ELOOP ? 0 : fd;
	rc = fstat(fd, &st) ? -errno : is_wanted ? 0 : change_immutable_flag(fd, false);
	if (!rc && S_ISDIR(st.st_mode) && !(is_wanted && is_immutable(fd)))
		rc = change_entries(fd, "", is_wanted);
	if (!rc && is_wanted)
		rc = change_immutable_flag(fd, true);
	close(fd);
	return rc;
}

/* Other kinds of files hold no data, and opening a device could have an effect. */
static bool can_hold_data(int directory, const struct dirent *e)
{
	struct stat st;

	if (e->d_type != DT_UNKNOWN)
		return e->d_type == DT_DIR || e->d_type == DT_REG;
	return !fstatat(directory, e->d_name, &st, AT_SYMLINK_NOFOLLOW) &&
	       (S_ISDIR(st.st_mode) || S_ISREG(st.st_mode));
}

/* Continues after a failure, and returns the first one. */
static int change_entries(int directory, const char *spared, bool is_wanted)
{
	const int fd = open_in_filesystem(directory, ".", O_DIRECTORY);
	DIR *entries = fd < 0 ? nullptr : fdopendir(fd);
	int rc = 0;

	if (!entries) {
		if (fd >= 0)
			close(fd);
		return fd < 0 ? fd : -ENOMEM;
	}
	for (const struct dirent *e; errno = 0, (e = readdir(entries));)
		if (strcmp(e->d_name, ".") && strcmp(e->d_name, "..") &&
		    strcmp(e->d_name, spared) && can_hold_data(fd, e)) {
			const int entry_rc = change_entry(fd, e->d_name, is_wanted);

			rc = rc ?: entry_rc;
		}
	rc = rc ?: -errno;
	closedir(entries);
	return rc;
}

int step_set_immutable(int directory)
{
	return change_immutable_flag(directory, true);
}

int step_set_tree_immutable(int directory, const char *spared)
{
	return step_set_immutable(directory) ?: change_entries(directory, spared, true);
}

int step_clear_tree_immutable(int directory, const char *spared)
{
	return change_immutable_flag(directory, false)
		       ?: change_entries(directory, spared, false);
}
