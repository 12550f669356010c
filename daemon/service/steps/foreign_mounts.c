/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements foreign_mounts.h. */
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cover.h"
#include "daemon/lib/sys/process.h"
#include "daemon/service/step_records.h"
#include "daemon/lib/cache/mounts.h"
#include "foreign_mounts.h"

#define REPLACEMENT_NAME ".ringfence-replacement"

static int has_mount_id(struct libmnt_fs *fs, void *id)
{
	return mnt_fs_get_id(fs) == *(int *)id;
}

/* Returns NULL for the root of the table. */
static struct libmnt_fs *find_parent(struct libmnt_table *table, struct libmnt_fs *child)
{
	struct libmnt_iter *iter = mnt_new_iter(MNT_ITER_FORWARD);
	int id = mnt_fs_get_parent_id(child);
	struct libmnt_fs *fs = nullptr;

	/* Without the parent, the caller would unmount a tree that is still shared. */
	if (!iter)
		abort();
	if (mnt_table_find_next_fs(table, iter, has_mount_id, &id, &fs) || fs == child)
		fs = nullptr;
	mnt_free_iter(iter);
	return fs;
}

struct libmnt_fs *step_find_foreign_tree(struct libmnt_table *table, struct libmnt_fs *leaf,
					 dev_t device)
{
	struct libmnt_fs *tree = nullptr;

	for (struct libmnt_fs *fs = find_parent(table, leaf), *parent;
	     fs && (parent = find_parent(table, fs)); fs = parent)
		if (mnt_fs_get_devno(parent) == device && mnt_fs_get_devno(fs) != device &&
		    !step_get_cover_owner(fs))
			tree = fs;
	return tree;
}

int step_make_tree_private(const char *path)
{
	return mount(nullptr, path, nullptr, MS_REC | MS_PRIVATE, nullptr) ? -errno : 0;
}

/* A private mount of the volume belongs to its namespace, which a stop does not change. */
static bool is_propagated_copy(struct libmnt_table *table, struct libmnt_fs *fs,
			       struct libmnt_fs *tree, dev_t device)
{
	struct libmnt_fs *parent = mnt_fs_get_devno(fs) == mnt_fs_get_devno(tree)
					   ? find_parent(table, fs)
					   : nullptr;
	unsigned long propagation;

	return parent && mnt_fs_get_devno(parent) == device &&
	       strcmp(mnt_fs_get_target(parent), mnt_fs_get_target(fs)) &&
	       !mnt_fs_get_propagation(parent, &propagation) &&
	       propagation & (MS_SHARED | MS_SLAVE);
}

/* The paths in the mount table of a process are relative to its root directory. */
static bool enter_view_of(pid_t pid)
{
	const int root = open(rf_record_path("/proc/%d/root", (int)pid), O_PATH | O_CLOEXEC);
	const int ns = open(rf_record_path("/proc/%d/ns/mnt", (int)pid), O_RDONLY | O_CLOEXEC);

	return root >= 0 && ns >= 0 && !setns(ns, CLONE_NEWNS) && !fchdir(root) && !chroot(".");
}

[[noreturn]] static void detach_copies_of(pid_t pid, struct libmnt_fs *tree, dev_t device)
{
	struct libmnt_table *table =
		mnt_new_table_from_file(rf_record_path("/proc/%d/mountinfo", (int)pid));
	struct libmnt_iter *iter = mnt_new_iter(MNT_ITER_BACKWARD);
	struct libmnt_fs *fs;

	if (!table || !iter || !enter_view_of(pid))
		_exit(EXIT_FAILURE);
	while (!mnt_table_next_fs(table, iter, &fs))
		/* Several trees can be stacked on one directory. */
		for (bool is_copy = is_propagated_copy(table, fs, tree, device); is_copy;)
			is_copy = !step_make_tree_private(mnt_fs_get_target(fs)) &&
				  !umount2(mnt_fs_get_target(fs), MNT_DETACH | UMOUNT_NOFOLLOW);
	_exit(EXIT_SUCCESS);
}

/* A copy that remains keeps the filesystem in use, which the stop reports with its process. */
void step_detach_tree_copies(struct libmnt_fs *tree, dev_t device)
{
	struct rf_mounts mounts;
	pid_t last = 0;

	rf_mounts_load(&mounts);
	for (const struct rf_mount *m = mounts.mount; m < mounts.mount + mounts.count; m++) {
		pid_t child;

		if (m->is_local || m->device != device || m->pid == last)
			continue;
		last = m->pid;
		child = rf_fork(nullptr);
		if (!child)
			detach_copies_of(m->pid, tree, device);
		if (child > 0)
			waitpid(child, nullptr, 0);
	}
	rf_mounts_free(&mounts);
}

/* Atomically replaces an empty directory with one that has the same owner and mode. */
static void replace_empty_directory(int parent, const char *name)
{
	struct stat st;
	int fd;

	if (fstatat(parent, name, &st, AT_SYMLINK_NOFOLLOW) || !S_ISDIR(st.st_mode))
		return;
	unlinkat(parent, REPLACEMENT_NAME, AT_REMOVEDIR);
	if (mkdirat(parent, REPLACEMENT_NAME, 0700))
		return;
	fd = openat(parent, REPLACEMENT_NAME, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	if (fd < 0 || fchown(fd, st.st_uid, st.st_gid) || fchmod(fd, st.st_mode & 07777) ||
	    renameat(parent, REPLACEMENT_NAME, parent, name))
		unlinkat(parent, REPLACEMENT_NAME, AT_REMOVEDIR);
	if (fd >= 0)
		close(fd);
}

/*
 * systemd 252 moves the root of a sandbox over the original root, whose mounts still receive
 * copies. The kernel detaches all mounts from a directory that is replaced (vfs_rename() in
 * fs/namei.c, and "Restrictions on mount namespaces" in mount_namespaces(7)).
 */
void step_detach_hidden_copies(struct libmnt_table *table, struct libmnt_fs *fs, dev_t device)
{
	struct libmnt_fs *volume = find_parent(table, fs);
	const char *path = mnt_fs_get_target(fs), *name = strrchr(path, '/') + 1;
	unsigned long own, above;
	struct stat st;
	int parent;

	if (!volume || mnt_fs_get_devno(volume) != device || mnt_fs_get_devno(fs) == device ||
	    !strcmp(mnt_fs_get_target(volume), path) || mnt_fs_get_propagation(fs, &own) ||
	    mnt_fs_get_propagation(volume, &above) || own & (MS_SHARED | MS_SLAVE) ||
	    !(above & MS_SHARED))
		return;
	parent = open(strndupa(path, (size_t)(name - path)), O_PATH | O_DIRECTORY | O_CLOEXEC);
	if (parent < 0)
		return;
	if (!fstat(parent, &st) && st.st_dev == device)
		replace_empty_directory(parent, name);
	close(parent);
}
