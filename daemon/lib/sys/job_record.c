/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Stores the file handles of control groups in symbolic links. See job_record.h. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "job_record.h"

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

int rf_job_open_directory(const char *socket)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s.guards", socket);
	mkdir(path, 0700);
	return open(path, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

/* A short symbolic link needs no block, so a full /run does not prevent it (mm/shmem.c). */
int rf_job_save_group(int directory, const char *record, int group)
{
	union job_handle h = {.head.handle_bytes = sizeof(uint64_t)};
	char text[HANDLE_TEXT_BYTES];
	uint64_t id;
	int mount_id;

	if (name_to_handle_at(group, "", &h.head, &mount_id, AT_EMPTY_PATH))
		return -errno;
	memcpy(&id, h.head.f_handle, sizeof(id));
	snprintf(text, sizeof(text), "%d:%" PRIu64, h.head.handle_type, id);
	/* A request can be repeated, but only before the command starts. */
	unlinkat(directory, record, 0);
	return symlinkat(text, directory, record) ? -errno : 0;
}

int rf_job_open_group(int directory, const char *record)
{
	union job_handle h = {.head.handle_bytes = sizeof(uint64_t)};
	char text[HANDLE_TEXT_BYTES] = "";
	int hierarchy, fd;
	uint64_t id;

	if (readlinkat(directory, record, text, sizeof(text) - 1) < 0)
		return -errno;
	if (sscanf(text, "%d:%" SCNu64, &h.head.handle_type, &id) != 2)
		return -EBADMSG;
	memcpy(h.head.f_handle, &id, sizeof(id));
	hierarchy = rf_cgroup_open(0);
	if (hierarchy < 0)
		return hierarchy == -ENOENT ? -ENODEV : hierarchy;
	fd = open_by_handle_at(hierarchy, &h.head, DIRECTORY_FLAGS);
	fd = fd < 0 ? -errno : fd;
	close(hierarchy);
	return fd;
}

void rf_volume_job_begin(struct rf_volume_job *job, const char *socket, const char *volume,
			 const struct rf_tree *tree)
{
	const int directory = *tree->cgroup ? rf_job_open_directory(socket) : -1;
	struct rf_volume_job j = {.socket = socket};
	struct stat st;

	*job = (struct rf_volume_job){};
	if (directory < 0)
		return;
	j.group = open(tree->cgroup, DIRECTORY_FLAGS);
	if (j.group >= 0 && !fstat(j.group, &st) && !flock(j.group, LOCK_SH | LOCK_NB) &&
	    snprintf(j.record, sizeof(j.record), "%s%c%ju%c%s", volume, RF_JOB_SEPARATOR,
		     (uintmax_t)st.st_ino, RF_JOB_SEPARATOR,
		     basename(tree->cgroup)) < (int)sizeof(j.record) &&
	    !rf_job_save_group(directory, j.record, j.group))
		*job = j;
	else if (j.group >= 0)
		close(j.group);
	close(directory);
}

void rf_volume_job_end(struct rf_volume_job *job)
{
	int directory;

	if (!*job->record)
		return;
	directory = rf_job_open_directory(job->socket);
	if (directory >= 0) {
		unlinkat(directory, job->record, 0);
		close(directory);
	}
	close(job->group);
	*job = (struct rf_volume_job){};
}
