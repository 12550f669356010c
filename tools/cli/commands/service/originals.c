/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements originals.h. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/service/copy_marker.h"
#include "daemon/service/steps/write_protection.h"
#include "daemon/service/text_file.h"
#include "originals.h"

/*
 * The script local-data also uses RF_OUTDATED_NAME and this name.
 * This prefix and a directory, with % for /, name the mark of originals_mark_current(). The
 * file is empty unless --copy has written it.
 */
#define COPY_MARKER_PREFIX "/var/lib/ringfence/copying"

/* Returns true unless the directory is certainly outside the filesystems of the service. */
static bool may_be_on_volume(const struct setup *s, int directory)
{
	struct stat st, device;
	char path[PATH_MAX];

	if (fstat(directory, &st))
		return true;
	for (unsigned i = 0; i < s->wanted.mounts; i++) {
		setup_find_device(s, i, path);
		if (stat(path, &device) || device.st_rdev == st.st_dev)
			return true;
	}
	return false;
}

static bool is_original(const char *name)
{
	return strcmp(name, ".") && strcmp(name, "..") && strcmp(name, "lost+found") &&
	       strcmp(name, RF_OUTDATED_NAME);
}

/* The descriptor keeps referring to the local directory if the volume is mounted meanwhile. */
static void move_entries(DIR *directory, const char *path)
{
	const int fd = dirfd(directory);
	unsigned moved = 0;

	for (const struct dirent *entry; (entry = readdir(directory));) {
		char target[sizeof(RF_OUTDATED_NAME "/") + NAME_MAX];

		if (!is_original(entry->d_name))
			continue;
		snprintf(target, sizeof(target), RF_OUTDATED_NAME "/%s", entry->d_name);
		if ((mkdirat(fd, RF_OUTDATED_NAME, 0700) && errno != EEXIST) ||
		    renameat2(fd, entry->d_name, fd, target, RENAME_NOREPLACE))
			fail(0, "%s/%s: Failed to set the outdated original aside: %m", path,
			     entry->d_name);
		else
			moved++;
	}
	if (moved && fsync(fd))
		fail(0, "%s: Failed to sync the directory: %m", path);
	if (moved)
		note("The originals are now in %s/" RF_OUTDATED_NAME ", below the mount.",
		     path);
}

void originals_set_aside(const struct setup *s)
{
	for (unsigned i = 0; i < s->wanted.mounts; i++) {
		const char *path = s->wanted.mount[i].path;
		/* A nested mount point has already moved with its parent. */
		DIR *directory = opendir(path);

		if (!directory)
			continue;
		if (!may_be_on_volume(s, dirfd(directory)))
			move_entries(directory, path);
		closedir(directory);
	}
}

static char *format_marker_path(const char *directory, char path[PATH_MAX])
{
	snprintf(path, PATH_MAX, COPY_MARKER_PREFIX "%s", directory);
	for (char *slash = path + strlen(COPY_MARKER_PREFIX); (slash = strchr(slash, '/'));)
		*slash = '%';
	return path;
}

int originals_mark_current(const struct setup *s)
{
	char path[PATH_MAX], error[RF_SERVICE_ERROR_BYTES];
	const char *directory;

	for (unsigned i = 0; (directory = rf_service_directory(&s->wanted, i)); i++)
		if (!setup_has_directory(&s->installed, directory) &&
		    rf_text_file_write(format_marker_path(directory, path),
				       s->copies ? "copy\n" : "", error) < 0)
			return fail(RF_EXIT_IO, "%s", error);
	return 0;
}

bool originals_are_marked(const struct setup *s)
{
	const char *directory;

	for (unsigned i = 0; (directory = rf_service_directory(&s->installed, i)); i++)
		if (rf_copy_get_state(directory) != RF_COPY_NONE)
			return true;
	return false;
}

bool originals_await_copy(const char *directory)
{
	return rf_copy_get_state(directory) == RF_COPY_PENDING;
}

bool originals_await_any_copy(const struct setup *s)
{
	for (unsigned i = 0; i < s->installed.mounts; i++)
		if (originals_await_copy(s->installed.mount[i].path))
			return true;
	return false;
}

void originals_forget_marks(const struct rf_service *service, const struct rf_service *except)
{
	char path[PATH_MAX], error[RF_SERVICE_ERROR_BYTES];
	const char *directory;

	for (unsigned i = 0; (directory = rf_service_directory(service, i)); i++)
		if (!(except && setup_has_directory(except, directory)) &&
		    rf_text_file_remove(format_marker_path(directory, path), error) < 0)
			fail(0, "%s", error);
}
