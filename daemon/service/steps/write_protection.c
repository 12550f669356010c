/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements write_protection.h. */
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cover.h"
#include "daemon/service/attachments.h"
#include "daemon/service/copy_marker.h"
#include "daemon/service/text_file.h"
#include "immutable.h"
#include "mount_point.h"
#include "ringfence/claim.h"
#include "write_protection.h"

#define FSTAB "/etc/fstab"

/* Returns true if a service has mounted the filesystem, or if a record is unreadable. */
static bool may_be_volume(dev_t device)
{
	glob_t files = {};
	bool is_found = false;

	glob(RF_STEPS_RUN_DIR "/*/*.mounts", 0, nullptr, &files);
	for (size_t i = 0; !is_found && i < files.gl_pathc; i++) {
		char *service = files.gl_pathv[i] + sizeof(RF_STEPS_RUN_DIR);
		const char *volume = strsep(&service, "/");
		struct rf_mount_records r;
		int rc;

		*strrchr(service, '.') = 0;
		rc = rf_mount_records_load(&r, volume, service);
		is_found = rc && rc != -ENOENT;
		for (unsigned k = 0; !rc && k < r.count; k++)
			is_found |= r.mount[k].device == device;
	}
	globfree(&files);
	return is_found;
}

/*
 * Opens the directory that the mounts on a path would hide. Fails with -EREMOTE if that is on a
 * volume, whose data must never become immutable.
 */
static int open_local_directory(const char *path)
{
	const char *name = strrchr(path, '/') + 1;
	const int parent =
		open(strndupa(path, (size_t)(name - path)), O_PATH | O_DIRECTORY | O_CLOEXEC);
	struct stat st;
	int fd;

	if (parent < 0)
		return -errno;
	fd = fstat(parent, &st)         ? -errno
	     : may_be_volume(st.st_dev) ? -EREMOTE
					: step_open_below_mounts(parent, name);
	close(parent);
	return fd;
}

/* Creates the record of a directory before its first flag is set. Returns its descriptor. */
static int open_protection_record(const char *service, const char *path)
{
	char line[PATH_MAX + 1], ignored[RF_SERVICE_ERROR_BYTES];
	const char *record = rf_record_path(RF_PROTECTED_DIR "/%s.%08x", service,
					    rf_crc32c(path, strlen(path)));
	int rc;

	snprintf(line, sizeof(line), "%s\n", path);
	rc = rf_text_file_write(record, line, ignored);
	if (rc < 0)
		return rc;
	rc = open(record, O_RDONLY | O_CLOEXEC);
	if (rc < 0)
		return -errno;
	return rc;
}

static int set_flags(const char *service, const char *path, bool includes_contents)
{
	const int directory = open_local_directory(path);
	const int record = directory < 0 ? directory : open_protection_record(service, path);
	int rc = record;

	if (record >= 0) {
		if (!includes_contents)
			rc = step_set_immutable(directory);
		else if (flock(record, LOCK_EX | LOCK_NB))
			rc = errno == EWOULDBLOCK ? -EINPROGRESS : -errno;
		else
			rc = step_set_tree_immutable(directory, RF_OUTDATED_NAME);
		close(record);
	}
	if (directory >= 0)
		close(directory);
	return rc;
}

static int clear_flags(const char *path)
{
	const int directory = open_local_directory(path);
	int rc;

	if (directory < 0)
		return directory == -ENOENT || directory == -ENOTDIR ? 0 : directory;
	rc = step_clear_tree_immutable(directory, RF_OUTDATED_NAME);
	close(directory);
	return rc;
}

static int has_target(void *path, struct libmnt_fs *fs)
{
	char resolved[PATH_MAX];
	const char *target = mnt_fs_get_target(fs);

	/* Only an entry with the same last name is resolved, because a share could hang. */
	return target && (mnt_fs_streq_target(fs, path) ||
			  (!strcmp(basename(target), basename(path)) &&
			   realpath(target, resolved) && !strcmp(resolved, path)));
}

/* Returns true if the flag of the directory would be hidden by a local filesystem. */
static bool is_in_fstab(const char *directory, const char *path)
{
	return rf_mount_table_visit(FSTAB, has_target, (void *)path) > 0 ||
	       (strcmp(directory, path) &&
		rf_mount_table_visit(FSTAB, has_target, (void *)directory) > 0);
}

static int is_volume_on(void *path, struct libmnt_fs *fs)
{
	return !strcmp(mnt_fs_get_target(fs), path) && may_be_volume(mnt_fs_get_devno(fs));
}

/* A cover cannot be put below a mounted volume, so the next call after the stop adds it. */
static bool needs_cover(const char *path)
{
	return !step_is_covered(path) &&
	       !rf_mount_table_visit(RF_OWN_MOUNTS, is_volume_on, (void *)path);
}

void step_protect_before_mount(const struct rf_service *s, const char *directory)
{
	char path[PATH_MAX];
	int rc;

	if (rf_copy_get_state(directory) != RF_COPY_NONE || !realpath(directory, path) ||
	    (!set_flags(s->name, path, false) && !is_in_fstab(directory, path)))
		return;
	rc = needs_cover(path) ? step_add_cover(s->name, path) : 0;
	if (rc)
		fprintf(stderr, "%s: Failed to protect the mount point against writes: %s.\n",
			path, rf_error_text(-rc));
}

static enum rf_step_result protect_directory(const struct rf_service *s, const char *directory,
					     bool may_cover, char *text)
{
	char path[PATH_MAX];
	int rc;

	/* The rehearsal reports a mount point that cannot be created. */
	if (rf_copy_get_state(directory) != RF_COPY_NONE ||
	    step_mount_point_create(directory, text) || !realpath(directory, path))
		return RF_STEP_OK;
	rc = set_flags(s->name, path, true);
	if (rc == -EINPROGRESS || rc == -EREMOTE ||
	    ((!rc || rc == -EROFS) && !is_in_fstab(directory, path)) || !needs_cover(path))
		return RF_STEP_OK;
	rc = may_cover ? step_add_cover(s->name, path) : -EAGAIN;
	if (!rc)
		return RF_STEP_OK;
	return step_fail(text,
			 "%s: Failed to protect the mount point against writes: %s. Files that "
			 "are written there would be lost. Check the kernel log.",
			 path, rf_error_text(-rc));
}

enum rf_step_result rf_mount_points_protect(const struct rf_service *s, bool may_cover,
					    char text[RF_STEP_TEXT_BYTES])
{
	enum rf_step_result result = RF_STEP_OK;
	char later[RF_STEP_TEXT_BYTES] = "";
	const char *directory;

	for (unsigned i = 0; (directory = rf_service_directory(s, i)); i++)
		if (step_is_local_directory(s, directory) &&
		    protect_directory(s, directory, may_cover, result ? later : text))
			result = RF_STEP_FAILED;
	return result;
}

/* ---- The end of the protection ---- */

/* A service without a valid file keeps its directories, because they are unknown. */
static bool is_still_needed(const struct rf_service_list *all, const char *service,
			    const char *path)
{
	const struct rf_service_entry *owner = rf_service_find(all, service);
	char resolved[PATH_MAX];
	const char *directory;

	for (const struct rf_service_entry *e = all->entry; e < all->entry + all->count; e++)
		for (unsigned i = 0; (directory = rf_service_directory(&e->service, i)); i++)
			if (rf_path_is_within(path, directory) ||
			    (step_is_local_directory(&e->service, directory) &&
			     realpath(directory, resolved) &&
			     rf_path_is_within(path, resolved)))
				return true;
	return owner && !owner->is_usable;
}

static enum rf_step_result fail_release(char *text, const char *path, int rc)
{
	return step_fail(text,
			 "%s: Failed to make the directory writable again: %s. Run `chattr -R "
			 "-i` on it while nothing is mounted there.",
			 path, rf_error_text(-rc));
}

static enum rf_step_result release_record(const struct rf_service_list *all, const char *record,
					  char *text)
{
	char *service = strdupa(basename(record)), *path, error[RF_SERVICE_ERROR_BYTES];
	const ssize_t bytes = rf_text_file_read(record, &path, error);
	int lock, rc;

	if (bytes < 0)
		return bytes == -ENOENT ? RF_STEP_OK : step_fail(text, "%.399s", error);
	*strrchr(service, '.') = 0;
	path[strcspn(path, "\n")] = 0;
	if (is_still_needed(all, service, path)) {
		free(path);
		return RF_STEP_OK;
	}
	lock = open(record, O_RDONLY | O_CLOEXEC);
	if (lock >= 0)
		flock(lock, LOCK_EX);
	rc = *path == '/' ? clear_flags(path) : 0;
	if (!rc)
		rf_text_file_remove(record, error);
	if (lock >= 0)
		close(lock);
	if (rc)
		fail_release(text, path, rc);
	free(path);
	/* A volume still hides the directory, so a later call releases it. */
	return rc && rc != -EREMOTE ? RF_STEP_FAILED : RF_STEP_OK;
}

struct cover_search {
	const struct rf_service_list *all; /* Is NULL to select the cover of `path`. */
	const char *path;
	char *text;
	enum rf_step_result result;
};

static int release_cover(void *search, struct libmnt_fs *fs)
{
	const char *service = step_get_cover_owner(fs), *path = mnt_fs_get_target(fs);
	struct cover_search *c = search;
	int rc;

	if (!service ||
	    (c->all ? is_still_needed(c->all, service, path) : strcmp(path, c->path)))
		return 0;
	rc = step_remove_cover(fs);
	if (rc)
		c->result = step_fail(
			c->text, "%s: Failed to remove the read-only mount: %s. Unmount it.",
			path, rf_error_text(-rc));
	return 0;
}

static enum rf_step_result release_covers(struct cover_search c)
{
	const int rc = rf_mount_table_visit(RF_OWN_MOUNTS, release_cover, &c);

	return rc ? step_fail(c.text, "Failed to read %s: %s.", RF_OWN_MOUNTS,
			      rf_error_text(-rc))
		  : c.result;
}

enum rf_step_result rf_mount_points_release(const struct rf_service_list *all,
					    char text[RF_STEP_TEXT_BYTES])
{
	enum rf_step_result result =
		release_covers((struct cover_search){.all = all, .text = text});
	char later[RF_STEP_TEXT_BYTES] = "";
	glob_t records = {};

	/* The name of a file that is being written ends with a tilde. */
	glob(RF_PROTECTED_DIR "/*.*[!~]", 0, nullptr, &records);
	for (size_t i = 0; i < records.gl_pathc; i++)
		if (release_record(all, records.gl_pathv[i], result ? later : text))
			result = RF_STEP_FAILED;
	globfree(&records);
	return result;
}

enum rf_step_result rf_mount_point_suspend(const struct rf_service *s, const char *directory,
					   int *lock, char text[RF_STEP_TEXT_BYTES])
{
	char path[PATH_MAX];
	int rc;

	*lock = -1;
	if (!step_is_local_directory(s, directory) || !realpath(directory, path))
		return RF_STEP_OK;
	*lock = open_protection_record(s->name, path);
	rc = *lock < 0 ? *lock : flock(*lock, LOCK_EX) ? -errno : clear_flags(path);
	if (rc)
		return fail_release(text, path, rc);
	return release_covers((struct cover_search){.path = path, .text = text});
}
