/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Unmounts the filesystems of a service. The code works with names and device numbers from
 * /proc, because stat(2) fails on a filesystem that was shut down.
 */
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <linux/fs.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>

#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/mount_table.h"
#include "daemon/lib/sys/pidfd.h"
#include "daemon/lib/sys/sysfs.h"
#include "daemon/lib/sys/text.h"
#include "daemon/lib/cache/mounts.h"
#include "filesystems.h"
#include "foreign_mounts.h"
#include "mount_point.h"

/* An attempt waits this long for killed processes, and for the kernel to release a filesystem.
 */
#define RELEASE_MS 100
#define NAMES_BYTES 160u

static void append_process(char names[NAMES_BYTES], pid_t pid)
{
	char name[16] = "";

	rf_sysfs_read_line(name, sizeof(name), "/proc/%d/comm", (int)pid);
	rf_append(names, NAMES_BYTES, " %d (%s)", (int)pid, name);
}

static bool has_file_below(pid_t pid, const char *path)
{
	glob_t links = {0};
	bool is_found = false;

	glob(rf_record_path("/proc/%d/{cwd,root,fd/*,map_files/*}", (int)pid),
	     GLOB_BRACE | GLOB_NOSORT | GLOB_NOCHECK, NULL, &links);
	for (size_t i = 0; !is_found && i < links.gl_pathc; i++) {
		char target[PATH_MAX];
		const ssize_t n = readlink(links.gl_pathv[i], target, sizeof(target) - 1);

		target[n > 0 ? n : 0] = 0;
		is_found = rf_path_is_within(target, path);
	}
	globfree(&links);
	return is_found;
}

static int is_same_mount(void *mount, struct libmnt_fs *fs)
{
	return mnt_fs_get_devno(fs) == mnt_fs_get_devno(mount) &&
	       !strcmp(mnt_fs_get_target(fs), mnt_fs_get_target(mount));
}

/* In a container, the same name may belong to another filesystem. */
static bool is_mount_user(pid_t pid, struct libmnt_fs *fs)
{
	return has_file_below(pid, mnt_fs_get_target(fs)) &&
	       rf_mount_table_visit(rf_record_path("/proc/%d/mountinfo", (int)pid),
				    is_same_mount, fs) > 0;
}

/* Kills the processes that use a mount, and waits briefly for each. Lists them in `names`. */
static void kill_mount_users(struct libmnt_fs *fs, char names[NAMES_BYTES])
{
	long long until_ms = 0;
	glob_t processes = {0};

	glob("/proc/[0-9]*", GLOB_NOSORT, NULL, &processes);
	for (size_t i = 0; i < processes.gl_pathc; i++) {
		const pid_t pid = atoi(processes.gl_pathv[i] + strlen("/proc/"));
		const int fd = pid == 1 || pid == getpid() ? -1 : pidfd_open(pid, 0);

		if (fd >= 0 && is_mount_user(pid, fs)) {
			const long long now_ms = rf_boot_ms();

			until_ms = until_ms ?: now_ms + RELEASE_MS;
			append_process(names, pid);
			pidfd_send_signal(fd, SIGKILL, NULL, 0);
			poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1,
			     until_ms > now_ms ? (int)(until_ms - now_ms) : 0);
		}
		if (fd >= 0)
			close(fd);
	}
	globfree(&processes);
}

/*
 * A frozen filesystem blocks its users even after SIGKILL, and no path could thaw it after the
 * unmount.
 */
static void thaw_path(const char *path)
{
	const int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (fd < 0)
		return;
	ioctl(fd, FITHAW, 0);
	close(fd);
}

/* Works as `umount --no-canonicalize` does. Returns 0 or -errno. */
static int unmount_path(const char *path)
{
	struct libmnt_context *c = mnt_new_context();
	int rc = -ENOMEM;

	if (c && !mnt_context_disable_canonicalize(c, 1) && !mnt_context_set_target(c, path))
		rc = mnt_context_get_excode(c, mnt_context_umount(c), NULL, 0)
			     ? -(mnt_context_get_syscall_errno(c) ?: EBUSY)
			     : 0;
	mnt_free_context(c);
	return rc;
}

/* Unmounts one mount, which has no other on top of it. */
static enum rf_step_result unmount_leaf(struct libmnt_fs *fs, char *text)
{
	const char *path = mnt_fs_get_target(fs);
	char names[NAMES_BYTES] = "";
	int rc = unmount_path(path);

	if (rc == -EBUSY)
		kill_mount_users(fs, names);
	if (*names) {
		fprintf(stderr, "%s is busy. Sending SIGKILL to%s\n", path, names);
		rc = unmount_path(path);
	}
	if (*names && (!rc || rc == -EBUSY))
		return step_report(text, rc ? RF_STEP_BUSY : RF_STEP_OK,
				   "%s is busy. Sending SIGKILL to%s", path, names);
	if (rc == -EBUSY)
		return step_report(
			text, RF_STEP_BUSY,
			"%s is busy, but no process uses it. Check for a loop device, a "
			"swap file or an NFS export.",
			path);
	if (rc)
		return step_report(text, RF_STEP_BUSY,
				   "Failed to unmount %s: %s. Check for a mount that hides it.",
				   path, rf_error_text(-rc));
	return RF_STEP_OK;
}

/* Returns the newest mount of a device, or else NULL. */
static struct libmnt_fs *find_newest_mount(struct libmnt_table *table, struct libmnt_iter *iter,
					   dev_t device)
{
	struct libmnt_fs *fs;

	mnt_reset_iter(iter, MNT_ITER_BACKWARD);
	while (!mnt_table_next_fs(table, iter, &fs))
		if (mnt_fs_get_devno(fs) == device)
			return fs;
	return NULL;
}

/* Follows the newest mounts on top of a mount, and returns the last of them. */
static struct libmnt_fs *find_leaf_mount(struct libmnt_table *table, struct libmnt_iter *iter,
					 struct libmnt_fs *parent)
{
	struct libmnt_fs *fs;

	mnt_reset_iter(iter, MNT_ITER_BACKWARD);
	while (!mnt_table_next_fs(table, iter, &fs))
		if (fs != parent && mnt_fs_get_parent_id(fs) == mnt_fs_get_id(parent)) {
			parent = fs;
			mnt_reset_iter(iter, MNT_ITER_BACKWARD);
		}
	return parent;
}

/*
 * Keeps the unmount of `leaf` from propagating to a mount outside the volume. `detached` holds
 * the ID of the last tree whose copies were detached.
 */
static enum rf_step_result isolate_leaf(struct libmnt_table *table, struct libmnt_fs *leaf,
					dev_t device, int *detached, char *text)
{
	struct libmnt_fs *tree = step_find_foreign_tree(table, leaf, device);
	const int rc = tree ? step_make_tree_private(mnt_fs_get_target(tree)) : 0;

	if (rc)
		return step_report(text, RF_STEP_BUSY,
				   "Failed to make the mounts in %s private: %s. Check for a "
				   "mount that hides them.",
				   mnt_fs_get_target(tree), rf_error_text(-rc));
	if (tree && mnt_fs_get_id(tree) != *detached) {
		*detached = mnt_fs_get_id(tree);
		step_detach_tree_copies(tree, device);
	}
	return RF_STEP_OK;
}

/*
 * Unmounts every mount of a device, including bind mounts and whatever is mounted on them. The
 * table is read again after each, because an unmount propagates to the peers of its parent.
 */
static enum rf_step_result unmount_device(const struct rf_mount_record *m, char *text)
{
	struct libmnt_iter *iter = mnt_new_iter(MNT_ITER_BACKWARD);
	enum rf_step_result result = RF_STEP_OK;
	int detached = -1;

	for (bool is_mounted = true; is_mounted && !result;) {
		struct libmnt_table *table =
			iter ? mnt_new_table_from_file(RF_OWN_MOUNTS) : NULL;
		struct libmnt_fs *fs = table ? find_newest_mount(table, iter, m->device) : NULL;

		is_mounted = fs != NULL;
		if (!table)
			result = step_report(text, RF_STEP_BUSY, "Failed to read %s: %s.",
					     RF_OWN_MOUNTS, rf_error_text(errno));
		if (fs) {
			struct libmnt_fs *leaf = find_leaf_mount(table, iter, fs);

			thaw_path(mnt_fs_get_target(fs));
			result = isolate_leaf(table, leaf, m->device, &detached, text)
					 ?: unmount_leaf(leaf, text);
			if (!result)
				step_detach_hidden_copies(table, leaf, m->device);
		}
		mnt_unref_table(table);
	}
	mnt_free_iter(iter);
	return result;
}

static enum rf_step_result await_release(const struct rf_mount_record *m, char *text)
{
	const long long until_ms = rf_boot_ms() + RELEASE_MS;
	char names[NAMES_BYTES] = "";
	struct rf_mounts mounts;
	pid_t last = 0;

	do
		if (!step_is_filesystem_live(m->device, m->type))
			return RF_STEP_OK;
	while (step_pause(until_ms));
	rf_mounts_load(&mounts);
	for (const struct rf_mount *k = mounts.mount; k < mounts.mount + mounts.count; k++)
		if (k->device == m->device && k->pid != last)
			append_process(names, last = k->pid);
	rf_mounts_free(&mounts);
	return step_report(text, RF_STEP_BUSY, "%s is unmounted, but still in use%s%s", m->path,
			   *names ? " in the mount namespace of" : "", names);
}

/* A busy filesystem does not keep the others mounted, unless it is mounted on them. */
enum rf_step_result rf_filesystems_stop(const char *volume, const char *service,
					char text[RF_STEP_TEXT_BYTES])
{
	enum rf_step_result result = RF_STEP_OK;
	char later[RF_STEP_TEXT_BYTES];
	struct rf_mount_records r;
	const int rc = rf_mount_records_load(&r, volume, service);

	if (rc)
		return step_check_record(rc == -ENOENT ? 0 : rc, volume, text);
	for (unsigned i = r.count; i--;) {
		char *message = result ? later : text;

		if (unmount_device(&r.mount[i], message) || await_release(&r.mount[i], message))
			result = RF_STEP_BUSY;
	}
	if (result)
		return result;
	unlink(rf_service_record(volume, service, "mounts"));
	fprintf(stderr, "%s: Unmounted the filesystems.\n", service);
	return RF_STEP_OK;
}
