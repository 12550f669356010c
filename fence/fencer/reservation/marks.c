/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements marks.h with open file description locks in RF_PR_STATE_DIR. A lock on the disk
 * itself would be invisible while the disk is blocked, which is when its commands last longest.
 *
 * The mark of a held path is on the record of its hold. The other paths share one file. Each
 * disk has a range in these files, with one byte for each process ID.
 */
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "hold_state.h"
#include "marks.h"

#define SHARED_FILE RF_PR_STATE_DIR "/commands"
/* These values are PID_MAX_LIMIT in <linux/threads.h> and MINORBITS in <linux/kdev_t.h>. */
#define PID_LIMIT (1 << 22)
#define MINOR_BITS 20

static struct flock64 make_lock(short type, const struct rf_pr_blockdev *path, pid_t first,
				pid_t end)
{
	const off64_t disk = (off64_t)path->major << MINOR_BITS | path->minor;

	return (struct flock64){.l_type = type,
				.l_whence = SEEK_SET,
				.l_start = disk * PID_LIMIT + first,
				.l_len = end - first};
}

int rf_pr_mark_command(const struct rf_pr_blockdev *path, bool is_hold_stable)
{
	struct flock64 lock = make_lock(F_RDLCK, path, getpid(), getpid() + 1);
	char record[RF_PR_STATE_NAME_BYTES];
	int rc, fd;

	rf_pr_format_record_name(record, path);
	fd = is_hold_stable ? open(record, O_RDONLY | O_CLOEXEC) : -1;
	if (fd < 0 && (!mkdir(RF_PR_STATE_DIR, 0755) || errno == EEXIST))
		fd = open(SHARED_FILE, O_RDONLY | O_CREAT | O_CLOEXEC, 0600);
	if (fd < 0)
		return -errno;
	if (!fcntl64(fd, F_OFD_SETLK, &lock))
		return fd;
	rc = -errno;
	close(fd);
	return rc;
}

static bool is_locked(int fd, const struct rf_pr_blockdev *path, pid_t first, pid_t end)
{
	struct flock64 lock = make_lock(F_WRLCK, path, first, end);

	return first < end && (fcntl64(fd, F_OFD_GETLK, &lock) || lock.l_type != F_UNLCK);
}

/* Search a file for the marks of all processes except `ignored`, which may be 0. */
static bool has_mark(const char *file, const struct rf_pr_blockdev *path, pid_t ignored)
{
	const int fd = open(file, O_RDONLY | O_CLOEXEC);
	bool is_marked;

	if (fd < 0)
		return errno != ENOENT;
	is_marked =
		is_locked(fd, path, 0, ignored) || is_locked(fd, path, ignored + 1, PID_LIMIT);
	close(fd);
	return is_marked;
}

bool rf_pr_has_orphaned_mark(const struct rf_pr_blockdev *path)
{
	char record[RF_PR_STATE_NAME_BYTES];

	rf_pr_format_record_name(record, path);
	return has_mark(record, path, getpid()) || has_mark(SHARED_FILE, path, getpid());
}

bool rf_pr_is_hold_marked(const struct rf_pr_blockdev *path)
{
	char record[RF_PR_STATE_NAME_BYTES];

	rf_pr_format_record_name(record, path);
	return has_mark(record, path, 0);
}
