/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements originals.h. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/service/service_parts.h"
#include "originals.h"

/* steps/local-data also uses these two names. */
#define OUTDATED_NAME "ringfence-outdated"
/* This prefix and a directory, with % for /, name a file that exists until the copy is
 * complete. */
#define COPY_MARKER_PREFIX "/var/lib/ringfence/copying"
#define GUARD_PATH UNITS_DIR "/%s.d/after-ringfence.conf"

/* Returns true unless the directory is certainly outside the filesystems of the service. */
static bool may_be_on_volume(const struct service_spec *r, int directory)
{
	struct stat st, device;

	if (fstat(directory, &st))
		return true;
	for (unsigned i = 0; i < r->mounts.count; i++)
		if (stat(r->mount[i].device, &device) || device.st_rdev == st.st_dev)
			return true;
	return false;
}

static bool is_original(const char *name)
{
	return strcmp(name, ".") && strcmp(name, "..") && strcmp(name, "lost+found") &&
	       strcmp(name, OUTDATED_NAME);
}

/* The descriptor keeps referring to the local directory if the volume is mounted meanwhile. */
static void move_entries(DIR *directory, const char *path)
{
	const int fd = dirfd(directory);
	unsigned moved = 0;

	for (const struct dirent *entry; (entry = readdir(directory));) {
		char target[sizeof(OUTDATED_NAME "/") + NAME_MAX];

		if (!is_original(entry->d_name))
			continue;
		snprintf(target, sizeof(target), OUTDATED_NAME "/%s", entry->d_name);
		if ((mkdirat(fd, OUTDATED_NAME, 0700) && errno != EEXIST) ||
		    renameat2(fd, entry->d_name, fd, target, RENAME_NOREPLACE))
			fail(0, "%s/%s: Failed to set the outdated original aside: %m", path,
			     entry->d_name);
		else
			moved++;
	}
	if (moved && fsync(fd))
		fail(0, "%s: Failed to sync the directory: %m", path);
	if (moved)
		note("The originals are now in %s/" OUTDATED_NAME ", below the mount.", path);
}

void originals_set_aside(const struct service_spec *r)
{
	for (const struct spec_mount *m = r->mount; m < r->mount + r->mounts.count; m++) {
		/* A nested mount point has already moved with its parent. */
		DIR *directory = opendir(m->directory);

		if (!directory)
			continue;
		if (!may_be_on_volume(r, dirfd(directory)))
			move_entries(directory, m->directory);
		closedir(directory);
	}
}

/* Returns false unless the file is the unit of a mount. Otherwise stores its part and marker.
 */
static bool load_mount(const struct service_file *f, struct service_part *part,
		       char marker[PATH_MAX])
{
	service_part_load(f, part);
	if (part->kind != PART_FILESYSTEM)
		return false;
	snprintf(marker, PATH_MAX, COPY_MARKER_PREFIX "%s", part->directory);
	for (char *slash = marker + strlen(COPY_MARKER_PREFIX); (slash = strchr(slash, '/'));)
		*slash = '%';
	return true;
}

int originals_guard_unit(const struct service *installed, const char *unit)
{
	struct service_file guard;
	FILE *text = check_alloc(open_memstream(&guard.text, &guard.bytes));
	struct service_part part;
	char marker[PATH_MAX];
	unsigned mounts = 0;
	int rc = 0;

	snprintf(guard.path, sizeof(guard.path), GUARD_PATH, unit);
	fprintf(text,
		"# The data of this unit is on ringfence volume %s, so any local files are "
		"outdated.\n# Mount the data, or restore it and delete this file.\n[Unit]\n",
		installed->volume);
	/* After an interrupted copy, the local files are still the only data. */
	for (unsigned i = 0; i < installed->files; i++)
		if (load_mount(&installed->file[i], &part, marker) && access(marker, F_OK)) {
			fprintf(text, "AssertPathIsMountPoint=%s\n", part.directory);
			mounts++;
		}
	fclose(text);
	if (mounts && !(rc = service_file_write(&guard)))
		note("%s starts only while its data is mounted, because local files would be "
		     "outdated. After you have restored the data locally, delete %s and run "
		     "`systemctl daemon-reload`.",
		     unit, guard.path);
	free(guard.text);
	return rc;
}

int originals_release_unit(const char *unit)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), GUARD_PATH, unit);
	return service_file_remove(path);
}

void originals_forget_copies(const struct service *s)
{
	struct service_part part;
	char marker[PATH_MAX];

	for (unsigned i = 0; i < s->files; i++)
		if (load_mount(&s->file[i], &part, marker))
			unlink(marker);
}
