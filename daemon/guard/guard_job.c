/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Follows the control groups of the hooks and of the commands of `ringfence run` and `ringfence
 * lock` (rule LOCK_JOB).
 */
#include <dirent.h>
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
#include "daemon/lib/sys/sysfs.h"
#include "guard.h"
#include "ringfence/error.h"

/* This is the default of `ringfence lock --kill-after`. */
#define KILL_AFTER_NS (10000 * RF_MS_NS)
#define DIRECTORY_FLAGS (O_RDONLY | O_DIRECTORY | O_CLOEXEC)

void rf_guard_job_init(struct rf_guard_job *j, int directory, uint64_t session)
{
	*j = (struct rf_guard_job){.directory = directory, .fd = -1};
	snprintf(j->record, sizeof(j->record), "%016" PRIx64 ".job", session);
	strcpy(j->group_name, rf_ctl_job_name(session).text);
}

static void set_job_group(struct rf_guard_job *j, int fd)
{
	j->fd = fd;
	rf_tree_from_fd(&j->tree, fd, j->group_name);
}

/* Finds the group that another process has created. Returns 0 also if there is none. */
static int restore_job_group(struct rf_guard_job *j)
{
	const int fd = rf_job_open_group(j->directory, j->record);

	if (fd >= 0)
		set_job_group(j, fd);
	return fd >= 0 || fd == -ENOENT || fd == -ESTALE ? 0 : fd;
}

static int create_job_group(struct rf_guard_job *j, int parent)
{
	int fd;

	if (mkdirat(parent, j->group_name, 0755) && errno != EEXIST)
		return -errno;
	fd = openat(parent, j->group_name, DIRECTORY_FLAGS);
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
	rc = rc ?: rf_job_save_group(j->directory, j->record, j->fd);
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
	unlinkat(j->directory, j->record, 0);
}

/* Receives each job that has a process, or whose state is the -errno `error`. */
typedef void job_visitor(struct rf_guard_job *job, int error, void *ctx);

static void visit_job(int directory, const char *record, job_visitor *visit, void *ctx)
{
	struct rf_guard_job j = {.directory = directory, .fd = -1};
	int rc;

	strcpy(j.record, record);
	strcpy(j.group_name, strrchr(record, RF_JOB_SEPARATOR) + 1);
	rc = rf_guard_job_is_running(&j);
	if (rc)
		visit(&j, rc < 0 ? rc : 0, ctx);
	else if (!rf_guard_job_is_supervised(&j))
		rf_guard_job_remove(&j);
	if (j.fd >= 0)
		close(j.fd);
}

/* Also deletes the records of the jobs that have ended. Returns 0 or -errno. */
static int visit_volume_jobs(int directory, const char *volume, job_visitor *visit, void *ctx)
{
	const int fd = directory < 0 ? -1 : openat(directory, ".", DIRECTORY_FLAGS);
	DIR *records = fd < 0 ? nullptr : fdopendir(fd);
	const size_t length = strlen(volume);

	if (!records) {
		const int rc = directory < 0 ? 0 : -errno;

		if (fd >= 0)
			close(fd);
		return rc;
	}
	for (const struct dirent *e; (e = readdir(records));)
		if (!strncmp(e->d_name, volume, length) &&
		    e->d_name[length] == RF_JOB_SEPARATOR)
			visit_job(directory, e->d_name, visit, ctx);
	closedir(records);
	return 0;
}

static void kill_job(struct rf_guard_job *j, int error, void *spares_supervised)
{
	if (!error && !(*(bool *)spares_supervised && rf_guard_job_is_supervised(j)))
		rf_guard_job_stop(j, true);
}

void rf_guard_jobs_kill(int directory, const char *volume, bool spares_supervised)
{
	visit_volume_jobs(directory, volume, kill_job, &spares_supervised);
}

static void describe_job(struct rf_guard_job *j, int error, void *text)
{
	const pid_t pid = error ? 0 : rf_tree_signal_members(&j->tree, 0);
	char name[32] = "?";

	if (pid) {
		rf_sysfs_read_line(name, sizeof(name), "/proc/%d/comm", (int)pid);
		snprintf(text, RF_CTL_TEXT_BYTES, "process %d (%s)", (int)pid, name);
	} else if (error) {
		snprintf(text, RF_CTL_TEXT_BYTES,
			 "an inaccessible control group (%.24s), whose record is "
			 "SOCKET.guards/%.64s",
			 rf_error_text(-error), j->record);
	} else {
		snprintf(text, RF_CTL_TEXT_BYTES, "a process in the control group %.64s",
			 j->group_name);
	}
}

bool rf_guard_jobs_find(int directory, const char *volume, char text[RF_CTL_TEXT_BYTES])
{
	int rc;

	*text = 0;
	rc = visit_volume_jobs(directory, volume, describe_job, text);
	if (rc)
		snprintf(text, RF_CTL_TEXT_BYTES, "an unknown job (%s)", rf_error_text(-rc));
	return *text;
}
