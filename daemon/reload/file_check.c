/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks the configuration files, and falls back to the last valid ones. See file_check.h. */
#include "file_check.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/hooks/client.h"
#include "daemon/lib/area/configured.h"
#include "daemon/lib/format/fence_caps.h"
#include "daemon/lib/format/timing.h"
#include "daemon/lib/log/log.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/errmsg.h"
#include "daemon/lib/sys/process.h"
#include "daemon/restart/checkpoint.h"
#include "ringfence/error.h"

/* A restart must end within the lease, so a quorum disk that is slower is not compared. */
#define DISK_CHECK_NS (200 * RF_MS_NS)
/* The cause of a mistake can be outside the files, such as a missing device or user. */
#define RECHECK_NS (10000 * RF_MS_NS)

static struct {
	bool is_enabled, has_copy, uses_copy;
	/* The files at the start of the daemon, or of the current reload. */
	struct rf_config_text files;
	/* The checksum of the files with which the previous daemon failed to start, or 0. */
	uint32_t unstartable;
	uint32_t checked; /* The checksum of the files to which `cause` refers. */
	uint64_t checked_ns;
	char cause[RF_CONFIG_CAUSE_BYTES]; /* "" = no mistake. */
} file_check;

[[noreturn]] static void report_disk_conflict(const struct rf_config *c, int fd)
{
	struct rf_area_volumes *volumes = calloc(1, sizeof(*volumes));
	struct rf_area *area = calloc(1, sizeof(*area));
	char cause[RF_CONFIG_CAUSE_BYTES];

	rf_log_open("", RF_LOG_ERR);
	for (uint32_t i = 0; volumes && area && i < c->areas; i++) {
		const int rc = rf_area_open_configured(area, volumes, c, i, 0, 0, cause,
						       sizeof(cause));

		if (rc == -EINVAL || rc == -ESRCH || rc == -EMEDIUMTYPE)
			_exit(write(fd, cause, strlen(cause)) < 0);
		if (!rc)
			rf_area_close(area);
	}
	_exit(0);
}

/* Compares the configuration with its quorum disks in a child, because a disk can hang. */
static bool contradicts_disks(const struct rf_config *c, char cause[RF_CONFIG_CAUSE_BYTES])
{
	static pid_t child;
	ssize_t bytes = 0;
	int fd[2];

	if ((child > 0 && !waitpid(child, NULL, WNOHANG)) || pipe2(fd, O_CLOEXEC))
		return false;
	child = rf_fork(&(struct rf_child){.name = "ringfence-look"});
	if (!child)
		report_disk_conflict(c, fd[1]);
	close(fd[1]);
	if (child > 0 && rf_wait_readable(fd[0], rf_boot_ns() + DISK_CHECK_NS)) {
		bytes = read(fd[0], cause, RF_CONFIG_CAUSE_BYTES - 1);
		waitpid(child, NULL, 0);
		child = 0;
	} else if (child > 0) {
		kill(child, SIGKILL);
	}
	close(fd[0]);
	cause[bytes > 0 ? bytes : 0] = 0;
	return bytes > 0;
}

/* Returns true if a line of `text` contains the whole `path` before any comment. */
static bool names_path(const char *text, const char *path)
{
	for (const char *at = text; (at = strstr(at, path)); at++) {
		const char *line = at;

		while (line > text && line[-1] != '\n')
			line--;
		if (line + strcspn(line, "#;") > at &&
		    strchr(" \t\r\n,;#\"'", at[strlen(path)]))
			return true;
	}
	return false;
}

static bool is_new_and_missing(const char *path, const char *copy)
{
	return !names_path(copy, path) && access(path, F_OK) && errno == ENOENT;
}

/* Returns a path that does not exist and that the last valid configuration lacks, or NULL. */
static const char *find_missing_path(const struct rf_config *c, const char *copy)
{
	for (const struct rf_config_volume *v = c->volume; v < c->volume + c->volumes; v++) {
		/* Only the NBD server needs the additional devices of its volume. */
		const uint32_t needed =
			rf_config_find_fence(v, RF_CAP_USES_SERVER) ? !!v->devices : v->devices;

		for (uint32_t i = 0; i < needed; i++)
			if (is_new_and_missing(rf_config_device(c, v, i), copy))
				return rf_config_device(c, v, i);
		for (uint32_t i = 0; i < c->area[v->area].disks; i++)
			if (is_new_and_missing(c->area[v->area].disk[i], copy))
				return c->area[v->area].disk[i];
	}
	return c->watchdog == RF_WATCHDOG_REQUIRED &&
			       is_new_and_missing(c->watchdog_device, copy)
		       ? c->watchdog_device
		       : NULL;
}

static bool has_unusable_setting(const struct rf_config *c, char cause[RF_CONFIG_CAUSE_BYTES])
{
	struct rf_hooks_setup hooks;
	struct rf_keys keys;
	int fd, rc = rf_keys_load(&keys, c->key_file, cause, RF_CONFIG_CAUSE_BYTES);

	explicit_bzero(&keys, sizeof(keys));
	rc = rc ?: rf_hooks_prepare(&hooks, &c->hooks, cause, RF_CONFIG_CAUSE_BYTES);
	if (rc || !*c->log_file)
		return rc;
	fd = rf_log_open_file(c->log_file);
	if (fd < 0)
		return rf_errmsg(cause, RF_CONFIG_CAUSE_BYTES, true,
				 "[log] file = %s: Failed to open the log file: %s",
				 c->log_file, rf_error_text(-fd));
	close(fd);
	return false;
}

/*
 * Sets file_check.cause for the current files. `copy` is the text of the last valid
 * configuration, or NULL if a missing device is no mistake because it may still appear.
 */
static void check_config_files(const char *copy)
{
	struct rf_config *c = malloc(sizeof(*c));
	char *cause = file_check.cause;
	const char *missing;

	*cause = 0;
	if (c && !rf_config_load(c, RF_CONFIG_PATH, NULL, NULL, cause, RF_CONFIG_CAUSE_BYTES) &&
	    !has_unusable_setting(c, cause)) {
		missing = copy ? find_missing_path(c, copy) : NULL;
		if (missing)
			snprintf(cause, RF_CONFIG_CAUSE_BYTES,
				 "%s: The configuration names this device, but it does not "
				 "exist.",
				 missing);
		else if (!contradicts_disks(c, cause))
			*cause = 0;
	}
	free(c);
}

/* The state holder process keeps this lock during a restart (daemon/restart/restart.c). */
static bool is_restarting(void)
{
	const int fd = open(RF_CTL_PATH ".lock", O_RDONLY | O_CLOEXEC);
	const bool is_locked = fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) && errno == EWOULDBLOCK;

	if (fd >= 0)
		close(fd);
	return is_locked;
}

static bool names_other_device(const char *text, const char *copy)
{
	for (const char *at = text; (at = strstr(at, "/dev/")); at++) {
		char path[RF_CONFIG_PATH_BYTES];

		snprintf(path, sizeof(path), "%.*s", (int)strcspn(at, " \t\r\n,;#\"'"), at);
		if (names_path(text, path) && !names_path(copy, path))
			return true;
	}
	return false;
}

/*
 * Returns a data device of the last valid configuration that the files seem to replace, or
 * NULL. The data may have been copied to the new device while the daemon was stopped, and
 * services must not continue on the old one.
 */
static const char *find_replaced_device(const struct rf_config *old, const char *copy)
{
	const char *text = file_check.files.text;

	for (const struct rf_config_volume *v = old->volume; v < old->volume + old->volumes;
	     v++)
		for (uint32_t i = 0; i < v->devices; i++)
			if (!names_path(text, rf_config_device(old, v, i)) &&
			    names_other_device(text, copy))
				return rf_config_device(old, v, i);
	return NULL;
}

/* Returns true if the daemon starts with the copy, whose text is `copy`. */
static bool choose_copy(struct rf_config *config, const char *copy)
{
	struct rf_config_mistake known;
	const bool is_known = rf_config_find_mistake(&file_check.files, &known);
	const bool is_restart = is_restarting();
	const char *replaced = is_restart ? NULL : find_replaced_device(config, copy);

	if (known.has_failed_start) {
		file_check.unstartable = known.checksum;
		strcpy(file_check.cause, known.cause);
	} else {
		check_config_files(is_restart || is_known ? copy : NULL);
	}
	if (replaced && *file_check.cause)
		rf_log(RF_LOG_ERR,
		       "The last valid configuration is not used, because the files no longer "
		       "name its data device %s.",
		       replaced);
	file_check.has_copy = !replaced;
	return !replaced && *file_check.cause;
}

/* The checksum covers the modes, so the files are restricted before they are read. */
static bool restrict_and_read(struct rf_config_text *files)
{
	static bool has_warned;
	char path[RF_CONFIG_PATH_BYTES];
	const int rc = rf_config_restrict_files(path);

	if (rc && !has_warned)
		rf_log(RF_LOG_WARNING,
		       "%s: Failed to restrict the file to root: %s. Every user can read its "
		       "commands. Run `chmod 600` on it.",
		       path, rf_error_text(-rc));
	has_warned = rc;
	return rf_config_read_text(files);
}

bool rf_file_check_begin(struct rf_config *config)
{
	char *copy = rf_config_read_copy();

	file_check.is_enabled = restrict_and_read(&file_check.files);
	file_check.checked = file_check.files.checksum;
	file_check.uses_copy = file_check.is_enabled && *file_check.files.text && copy &&
			       strcmp(copy, file_check.files.text) &&
			       rf_config_load_copy(config) && choose_copy(config, copy);
	free(copy);
	if (!file_check.uses_copy) {
		*file_check.cause = 0;
		return false;
	}
	rf_config_record_mistake(&file_check.files, file_check.cause, false);
	rf_log(RF_LOG_ERR,
	       "The daemon starts with the last valid configuration (" RF_CONFIG_COPY_PATH
	       "). Correct this mistake, and restart ringfenced: %s",
	       file_check.cause);
	return true;
}

/* Saves file_check.files, unless they have changed since they were parsed. */
static void save_config_files(void)
{
	struct rf_config_text now;
	int rc = 0;

	if (!file_check.files.text || !rf_config_read_text(&now))
		return;
	if (now.checksum == file_check.files.checksum)
		rc = rf_config_save_copy(&now);
	free(now.text);
	if (rc)
		rf_log(RF_LOG_WARNING,
		       RF_CONFIG_COPY_PATH
		       ": Failed to save the configuration: %s. A mistake in "
		       "it would prevent the next start of the daemon.",
		       rf_error_text(-rc));
}

int rf_file_check_end_start(int code)
{
	if (!file_check.is_enabled || file_check.uses_copy)
		return code;
	if (!code)
		save_config_files();
	if ((code != RF_EXIT_CONFIG && code != RF_EXIT_BAD_DATA) || !file_check.has_copy ||
	    rf_config_record_mistake(&file_check.files, rf_log_get_fatal_text(), true))
		return code;
	rf_log(RF_LOG_ERR,
	       "The daemon exits, and uses the last valid configuration at its next "
	       "start.");
	return RF_EXIT_AGAIN;
}

void rf_file_check_begin_reload(void)
{
	free(file_check.files.text);
	file_check.files.text = NULL;
	if (file_check.is_enabled)
		restrict_and_read(&file_check.files);
}

void rf_file_check_end_reload(void)
{
	save_config_files();
}

static void recheck_config_files(const struct rf_config_text *files)
{
	char *copy = rf_config_read_copy();

	if (files->checksum != file_check.unstartable) {
		file_check.unstartable = 0;
		check_config_files(copy);
	}
	free(copy);
	file_check.checked = files->checksum;
	file_check.checked_ns = rf_boot_ns();
	if (*file_check.cause)
		rf_config_record_mistake(files, file_check.cause, false);
	else
		unlink(RF_CONFIG_MISTAKE_PATH);
}

void rf_file_check_poll(char fault[RF_CTL_TROUBLE_BYTES])
{
	static const char remedy[] = " The last valid configuration stays in force. Correct "
				     "this, and run `ringfence "
				     "reload`.";
	const int max = (int)(RF_CTL_TROUBLE_BYTES - sizeof(remedy) - 1);
	struct rf_config_text files;
	int length;

	if (file_check.is_enabled && restrict_and_read(&files)) {
		if (files.checksum != file_check.checked ||
		    (*file_check.cause && rf_boot_ns() - file_check.checked_ns >= RECHECK_NS))
			recheck_config_files(&files);
		free(files.text);
	}
	length = (int)strnlen(file_check.cause, (size_t)max);
	if (length)
		snprintf(fault, RF_CTL_TROUBLE_BYTES, "%.*s%s%s", length, file_check.cause,
			 strchr(".?", file_check.cause[length - 1]) ? "" : ".", remedy);
}
