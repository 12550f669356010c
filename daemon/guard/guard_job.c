/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Follows the control group of the command of `ringfence lock` (rule LOCK_JOB). */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/lib/format/timing.h"
#include "daemon/lib/sys/clock.h"
#include "guard.h"

/* This is the default of `ringfence lock --kill-after`. */
#define KILL_AFTER_NS (10000 * RF_MS_NS)
#define DIRECTORY_FLAGS (O_RDONLY | O_DIRECTORY | O_CLOEXEC)
#define HANDLE_TEXT_BYTES 40

/*
 * A file handle identifies a control group in every namespace. It contains the ID of the group
 * (kernfs_encode_fh() in fs/kernfs/mount.c).
 */
union job_handle {
	struct file_handle head;
	char space[sizeof(struct file_handle) + sizeof(uint64_t)];
};

static const char *get_handle_file(const struct rf_guard_job *j)
{
	static char name[32];

	snprintf(name, sizeof(name), "%016" PRIx64 ".job", j->session);
	return name;
}

static void set_job_group(struct rf_guard_job *j, int fd)
{
	j->fd = fd;
	rf_tree_from_fd(&j->tree, fd, rf_ctl_job_name(j->session).text);
}

/* A short symbolic link needs no block, so a full /run does not prevent it (mm/shmem.c). */
static int save_job_handle(const struct rf_guard_job *j)
{
	union job_handle h = {.head.handle_bytes = sizeof(uint64_t)};
	char text[HANDLE_TEXT_BYTES];
	uint64_t id;
	int mount_id;

	if (name_to_handle_at(j->fd, "", &h.head, &mount_id, AT_EMPTY_PATH))
		return -errno;
	memcpy(&id, h.head.f_handle, sizeof(id));
	snprintf(text, sizeof(text), "%d:%" PRIu64, h.head.handle_type, id);
	/* A request can be repeated, but only before the command starts. */
	unlinkat(j->directory, get_handle_file(j), 0);
	return symlinkat(text, j->directory, get_handle_file(j)) ? -errno : 0;
}

/* Finds the group that an earlier guard has created. Returns 0 also if there is none. */
static int restore_job_group(struct rf_guard_job *j)
{
	union job_handle h = {.head.handle_bytes = sizeof(uint64_t)};
	char text[HANDLE_TEXT_BYTES] = "";
	int hierarchy, fd, rc;
	uint64_t id;

	if (readlinkat(j->directory, get_handle_file(j), text, sizeof(text) - 1) < 0)
		return errno == ENOENT ? 0 : -errno;
	if (sscanf(text, "%d:%" SCNu64, &h.head.handle_type, &id) != 2)
		return -EBADMSG;
	memcpy(h.head.f_handle, &id, sizeof(id));
	hierarchy = rf_cgroup_open(0);
	if (hierarchy < 0)
		return hierarchy;
	fd = open_by_handle_at(hierarchy, &h.head, DIRECTORY_FLAGS);
	rc = fd >= 0 || errno == ESTALE ? 0 : -errno;
	close(hierarchy);
	if (fd >= 0)
		set_job_group(j, fd);
	return rc;
}

static int create_job_group(struct rf_guard_job *j, int parent)
{
	const struct rf_ctl_job_name name = rf_ctl_job_name(j->session);
	int fd;

	if (mkdirat(parent, name.text, 0755) && errno != EEXIST)
		return -errno;
	fd = openat(parent, name.text, DIRECTORY_FLAGS);
	if (fd < 0)
		return -errno;
	set_job_group(j, fd);
	return 0;
}

/*
 * The group stays below the client's, so the limits and the stop of a systemd unit still apply.
 * A container can hide the hierarchy from the client or from the daemon, or make it read-only.
 */
int rf_guard_job_start(struct rf_guard_job *j, int parent, pid_t pid)
{
	int rc = j->fd >= 0 ? 0 : parent >= 0 ? create_job_group(j, parent) : -ENOENT, fd;

	if (rc && pid) {
		parent = rf_cgroup_open(pid);
		rc = parent < 0 ? parent : create_job_group(j, parent);
		if (parent >= 0)
			close(parent);
	}
	rc = rc ?: save_job_handle(j);
	if (rc)
		return rc;
	fd = openat(j->fd, ".", DIRECTORY_FLAGS);
	/* cppcheck-suppress resourceLeak ; the caller receives the descriptor. */
	return fd < 0 ? -errno : fd;
}

int rf_guard_job_is_running(struct rf_guard_job *j)
{
	const int rc = j->fd < 0 ? restore_job_group(j) : 0;

	return rc ?: !rf_tree_is_empty(&j->tree);
}

bool rf_guard_job_is_supervised(const struct rf_guard_job *j)
{
	if (j->fd < 0)
		return false;
	return flock(j->fd, LOCK_EX | LOCK_NB) || flock(j->fd, LOCK_UN);
}

void rf_guard_job_stop(struct rf_guard_job *j, bool is_urgent)
{
	if (is_urgent || (j->kill_ns && rf_boot_ns() >= j->kill_ns)) {
		rf_tree_signal_members(&j->tree, SIGKILL);
	} else if (!j->kill_ns) {
		j->kill_ns = rf_boot_ns() + KILL_AFTER_NS;
		rf_tree_signal_members(&j->tree, SIGTERM);
		rf_tree_signal_members(&j->tree, SIGCONT);
	}
}

void rf_guard_job_remove(struct rf_guard_job *j)
{
	if (rf_guard_job_is_running(j) > 0)
		return;
	rf_tree_destroy(&j->tree);
	unlinkat(j->directory, get_handle_file(j), 0);
}
