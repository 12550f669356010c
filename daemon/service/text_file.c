/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads and replaces small text files. See text_file.h. */
#include <stdarg.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "daemon/lib/sys/directory.h"
#include "daemon/lib/sys/errmsg.h"
#include "daemon/lib/sys/file_permissions.h"
#include "text_file.h"
#include "ringfence/error.h"

#define fail_errno(verb, path)                                                              \
	rf_errmsg(error, RF_SERVICE_ERROR_BYTES, -errno, "%.400s: Failed to " verb ": %s.", \
		  path, rf_error_text(errno))

const char *rf_service_root = "";

char *rf_service_path(char path[PATH_MAX], const char *format, ...)
{
	int n = snprintf(path, PATH_MAX, "%s", rf_service_root);
	va_list ap;

	va_start(ap, format);
	vsnprintf(path + n, PATH_MAX - (size_t)n, format, ap);
	va_end(ap);
	return path;
}

static ssize_t read_open_file(int fd, const char *path, char **text, char *error)
{
	struct stat st;
	ssize_t bytes;

	if (fstat(fd, &st))
		return fail_errno("read the file", path);
	if (!S_ISREG(st.st_mode) || st.st_size > RF_SERVICE_FILE_BYTES)
		return rf_errmsg(error, RF_SERVICE_ERROR_BYTES, -EINVAL,
				 "%.400s: This is not a regular file of at most %u bytes.",
				 path, RF_SERVICE_FILE_BYTES);
	*text = calloc(1, (size_t)st.st_size + 1);
	bytes = *text ? read(fd, *text, (size_t)st.st_size) : -1;
	if (bytes < 0) {
		bytes = fail_errno("read the file", path);
		free(*text);
		*text = NULL;
	}
	return bytes;
}

ssize_t rf_text_file_read(const char *path, char **text, char *error)
{
	int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	ssize_t bytes;

	*text = NULL;
	if (fd < 0)
		return fail_errno("read the file", path);
	bytes = read_open_file(fd, path, text, error);
	close(fd);
	return bytes;
}

static int create_parents(const char *path, char *error)
{
	char *directory = strdupa(path);

	for (char *slash = directory; (slash = strchr(slash + 1, '/')); *slash = '/') {
		*slash = 0;
		if (!access(directory, F_OK))
			continue;
		if ((mkdir(directory, 0755) && errno != EEXIST) || chmod(directory, 0755) ||
		    rf_sync_parent_directory(directory))
			return fail_errno("create the directory", directory);
	}
	return 0;
}

/* Both systemd and ringfence ignore the temporary name, because of its suffix. */
static int write_text_file(const char *path, const char *text, mode_t mode, char *error)
{
	char temporary[PATH_MAX], *old;
	const ssize_t old_bytes = rf_text_file_read(path, &old, error);
	const bool is_same = old && (size_t)old_bytes == strlen(text) && !strcmp(old, text);
	int fd, rc;

	free(old);
	rc = is_same ? 0 : create_parents(path, error);
	if (is_same || rc)
		return rc;
	snprintf(temporary, sizeof(temporary), "%s.XXXXXX~", path);
	fd = mkostemps(temporary, 1, O_CLOEXEC);
	if (fd < 0)
		return fail_errno("write the file", path);
	if (fchmod(fd, mode) || dprintf(fd, "%s", text) < 0 || fsync(fd) ||
	    rename(temporary, path) || rf_sync_parent_directory(path)) {
		rc = fail_errno("write the file", path);
		unlink(temporary);
	}
	close(fd);
	return rc ?: 1;
}

int rf_text_file_write(const char *path, const char *text, char *error)
{
	return write_text_file(path, text, 0644, error);
}

int rf_text_file_write_private(const char *path, const char *text, char *error)
{
	const int rc = write_text_file(path, text, 0600, error);

	return !rc && rf_restrict_readers(path) ? fail_errno("restrict the file", path) : rc;
}

int rf_text_file_remove(const char *path, char *error)
{
	if (!unlink(path) && !rf_sync_parent_directory(path))
		return 1;
	return errno == ENOENT ? 0 : fail_errno("remove the file", path);
}
