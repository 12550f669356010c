/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Copies the timestamps of timers between this host and the volume. See stamps.h. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <time.h>
#include <unistd.h>

#include "stamps.h"
#include "ringfence/error.h"

#define STAMP_DIRECTORY "/var/lib/systemd/timers"
#define ATTRIBUTE_PREFIX "trusted.ringfence."

struct stamp {
	char path[PATH_MAX], attribute[XATTR_NAME_MAX + 1];
	long long seconds; /* Holds the time that the volume records; 0 = none. */
};

/* Returns -1 unless the first filesystem of the service is mounted. */
static int open_filesystem(const struct rf_service *s)
{
	const int fd =
		s->mounts ? open(s->mount[0].path, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
	struct statx st;

	if (fd < 0 || (!statx(fd, "", AT_EMPTY_PATH, 0, &st) &&
		       st.stx_attributes & STATX_ATTR_MOUNT_ROOT))
		return fd;
	close(fd);
	return -1;
}

static void read_stamp(struct stamp *stamp, int filesystem, const char *timer)
{
	char text[24] = "";

	snprintf(stamp->path, sizeof(stamp->path), STAMP_DIRECTORY "/stamp-%s", timer);
	snprintf(stamp->attribute, sizeof(stamp->attribute), ATTRIBUTE_PREFIX "%.230s", timer);
	fgetxattr(filesystem, stamp->attribute, text, sizeof(text) - 1);
	stamp->seconds = atoll(text);
}

static void record_stamp(const struct stamp *stamp, int filesystem, long long seconds)
{
	char text[24];
	const int bytes = snprintf(text, sizeof(text), "%lld", seconds);

	if (filesystem >= 0 && seconds > stamp->seconds &&
	    (fsetxattr(filesystem, stamp->attribute, text, (size_t)bytes, 0) ||
	     fsync(filesystem)) &&
	    errno != EROFS)
		fprintf(stderr, "Failed to set %s: %s. The job may run again after a move.\n",
			stamp->attribute, rf_error_text(errno));
}

void stamps_load(const struct task_context *c, uint64_t members)
{
	const int filesystem = open_filesystem(&c->service);
	struct stamp stamp;

	mkdir(STAMP_DIRECTORY, 0755);
	for (unsigned i = 0; i < c->members.count; i++) {
		struct timespec times[2] = {0};
		int fd;

		if (!(members >> i & 1))
			continue;
		read_stamp(&stamp, filesystem, c->members.member[i].name);
		times[0].tv_sec = times[1].tv_sec = stamp.seconds ?: time(NULL);
		record_stamp(&stamp, filesystem, times[0].tv_sec);
		fd = open(stamp.path, O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
		if (fd < 0 || futimens(fd, times))
			fprintf(stderr, "Failed to update %s: %s. The job may run early.\n",
				stamp.path, rf_error_text(errno));
		if (fd >= 0)
			close(fd);
	}
	if (filesystem >= 0)
		close(filesystem);
}

void stamps_save(const struct task_context *c)
{
	const int filesystem = open_filesystem(&c->service);
	struct stamp stamp;
	struct stat st;

	if (filesystem < 0)
		return;
	for (unsigned i = 0; i < c->members.count; i++) {
		if (c->members.member[i].role != MEMBER_TIMER)
			continue;
		read_stamp(&stamp, filesystem, c->members.member[i].name);
		if (!stat(stamp.path, &st))
			record_stamp(&stamp, filesystem, st.st_mtime);
	}
	close(filesystem);
}
