/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Saves the reason for a watchdog reset in a local file, and reads it after the next boot.
 * The file holds one line: the boot ID and the reason.
 */
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/lib/sys/directory.h"
#include "policy.h"

static int write_reset_line(int fd, const char *boot_id, const char *text)
{
	char line[64 + RF_WATCHDOG_TEXT_BYTES];
	int n = snprintf(line, sizeof(line), "%s %s\n", boot_id, text);

	if (n < 0 || n >= (int)sizeof(line))
		return -EOVERFLOW;
	if (write(fd, line, (size_t)n) != n)
		return errno ? -errno : -EIO;
	return fsync(fd) ? -errno : 0;
}

static int create_reset_file(const char *path)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0644);

	if (fd >= 0)
		return fd;
	if (errno != ENOENT)
		return -errno;
	if (mkdir(dirname(strdupa(path)), 0755) != 0)
		return -errno;
	fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0644);
	if (fd < 0)
		return -errno;
	return fd;
}

int rf_watchdog_save_reset_reason(const char *path, const char *boot_id, const char *text)
{
	int fd = create_reset_file(path), rc;

	if (fd < 0)
		return fd;
	rc = write_reset_line(fd, boot_id, text);
	close(fd);
	return rc ? rc : rf_sync_parent_directory(path);
}

/*
 * Replaces unprintable characters, so that a corrupt or edited file cannot send control
 * sequences to a terminal.
 */
static void replace_unprintable(char *text)
{
	for (; *text; text++)
		if (*text < 0x20 || *text > 0x7e)
			*text = '?';
}

bool rf_watchdog_load_reset_reason(const char *path, const char *boot_id,
				   char text[RF_WATCHDOG_TEXT_BYTES], uint64_t *unix_ns)
{
	char line[64 + RF_WATCHDOG_TEXT_BYTES];
	struct stat st = {0};
	int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	ssize_t n;
	char *space;

	text[0] = 0;
	if (fd < 0)
		return false;
	n = read(fd, line, sizeof(line) - 1);
	fstat(fd, &st);
	close(fd);
	*unix_ns = (uint64_t)st.st_mtim.tv_sec * 1000000000u + (uint64_t)st.st_mtim.tv_nsec;
	if (n <= 0)
		return false;
	line[n] = 0;
	line[strcspn(line, "\n")] = 0;
	space = strchr(line, ' ');
	if (!space || !space[1])
		return false;
	*space = 0;
	/*
	 * If the saved reason carries the current boot ID, the watchdog has not reset the host
	 * since the reason was saved.
	 */
	if (!strcmp(line, boot_id))
		return false;
	snprintf(text, RF_WATCHDOG_TEXT_BYTES, "%.*s", (int)RF_WATCHDOG_TEXT_BYTES - 1,
		 space + 1);
	replace_unprintable(text);
	return true;
}
