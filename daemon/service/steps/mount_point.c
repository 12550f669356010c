/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements mount_point.h. */
#include <dirent.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "cover.h"
#include "daemon/lib/sys/sysfs.h"
#include "mount_point.h"

#define SELINUX_MODE "/sys/fs/selinux/enforce"

bool step_is_local_directory(const struct rf_service *s, const char *path)
{
	for (unsigned i = 0; i < s->mounts; i++)
		if (strcmp(path, s->mount[i].path) && rf_path_is_within(path, s->mount[i].path))
			return false;
	return true;
}

static bool is_directory(const char *path)
{
	struct stat st;

	return !stat(path, &st) && S_ISDIR(st.st_mode);
}

static enum rf_step_result check_mount_point(const char *path, char *text)
{
	char *existing = strdupa(path);

	while (!step_exists(existing) && strcmp(existing, "/"))
		existing = dirname(existing);
	if (!is_directory(existing))
		return step_fail(
			text,
			"The mount point %s cannot be used, because %s is not a directory. "
			"Remove it.",
			path, existing);
	if (strcmp(existing, path) && access(existing, W_OK))
		return step_fail(
			text,
			"The mount point %s cannot be created, because %s is not writable. "
			"Create it.",
			path, existing);
	return RF_STEP_OK;
}

enum rf_step_result step_mount_point_rehearse(const char *path, char text[RF_STEP_TEXT_BYTES])
{
	struct step_output out;
	char mode[4], resolved[PATH_MAX];

	if (check_mount_point(path, text))
		return RF_STEP_FAILED;
	if (!rf_sysfs_read_line(mode, sizeof(mode), SELINUX_MODE) || strcmp(mode, "1") ||
	    step_is_covered(realpath(path, resolved) ?: path))
		return RF_STEP_OK;
	if (step_run(STEP_ARGV("restorecon", "-inv", path), 0, &out))
		return step_fail(
			text,
			"The SELinux label of the mount point %s cannot be checked, because "
			"restorecon has failed. Run: restorecon -nv %s",
			path, path);
	if (*out.output)
		return step_fail(text,
				 "The mount point %s has a wrong SELinux label. Run: chattr -f "
				 "-i %s; restorecon %s",
				 path, path, path);
	return RF_STEP_OK;
}

/* With -Z, each new directory gets its default SELinux label. */
enum rf_step_result step_mount_point_create(const char *path, char text[RF_STEP_TEXT_BYTES])
{
	struct step_output out;
	mode_t mask;
	int status;

	if (is_directory(path))
		return RF_STEP_OK;
	if (check_mount_point(path, text))
		return RF_STEP_FAILED;
	mask = umask(022);
	status = step_run(STEP_ARGV("mkdir", step_exists(SELINUX_MODE) ? "-pZ" : "-p", path), 0,
			  &out);
	umask(mask);
	return status ? step_fail(text, "Failed to create the mount point %s: %s", path,
				  out.errors)
		      : RF_STEP_OK;
}

static bool is_new_filesystem(const char *path)
{
	DIR *entries = opendir(path);
	const struct dirent *e = NULL;

	if (!entries)
		return false;
	while ((e = readdir(entries)) && (!strcmp(e->d_name, ".") || !strcmp(e->d_name, "..") ||
					  !strcmp(e->d_name, "lost+found")))
		;
	closedir(entries);
	return !e;
}

/* Labelling one with data could delay a takeover for hours, so `ringfence doctor` reports it.
 */
void step_label_new_filesystem(const char *path)
{
	struct step_output out;
	char label[256] = "";

	if (step_exists(SELINUX_MODE) &&
	    getxattr(path, "security.selinux", label, sizeof(label) - 1) > 0 &&
	    strstr(label, ":unlabeled_t:") && is_new_filesystem(path) &&
	    step_run(STEP_ARGV("restorecon", "-RF", path), 0, &out))
		fprintf(stderr, "Failed to label %s: %s\n", path, out.errors);
}
