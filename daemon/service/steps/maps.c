/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The fencer manages the maps, because it also closes them by itself. See maps.h. */
#include <errno.h>
#include <glob.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "daemon/lib/sys/block.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/process.h"
#include "daemon/lib/sys/program.h"
#include "daemon/lib/sys/sysfs.h"
#include "maps.h"
#include "ringfence/control.h"
#include "ringfence/limits.h"

#define CLOSE_MS 5000
#define MAP_COMMAND(...) STEP_ARGV("ringfence", "--sys", "map", __VA_ARGS__)

enum rf_step_result step_map_check_lun(const char *volume, const char *lun,
				       char text[RF_STEP_TEXT_BYTES])
{
	struct rf_block block;
	struct stat st;

	if (stat(lun, &st) || rf_block_find(&block, "/sys", st.st_rdev) ||
	    (!step_exists(rf_record_path("/sys/fs/ext4/%s", rf_block_name(&block))) &&
	     !step_exists(rf_record_path("/sys/fs/xfs/%s", rf_block_name(&block)))))
		return RF_STEP_OK;
	return step_fail(text,
			 "%s: %s is mounted outside ringfence. Unmount it, and remove it from "
			 "/etc/fstab.",
			 volume, lun);
}

enum rf_step_result step_map_remove(const char *volume, unsigned n,
				    char text[RF_STEP_TEXT_BYTES])
{
	struct step_output out;

	if (!step_exists(step_device_record(volume, n, "map")))
		return RF_STEP_OK;
	if (step_run(MAP_COMMAND("remove", step_map_name(volume, n)), 0, &out))
		return step_report(text, RF_STEP_BUSY, "%s: %s", volume, out.errors);
	unlink(step_device_record(volume, n, "source"));
	unlink(rf_record_path(STEP_LINKS_DIR "/%s/%u", volume, n));
	return RF_STEP_OK;
}

/*
 * The reservation fence closes each map that a file N.map names when the leadership ends. It
 * can miss a map that appears during that end, so the leadership is checked afterwards.
 */
static enum rf_step_result map_lun(const char *volume, unsigned n, const char *lun, char *text)
{
	const char *name = step_map_name(volume, n);
	struct step_output out;
	uint64_t epoch;
	int status;

	if (step_map_check_lun(volume, lun, text))
		return RF_STEP_FAILED;
	status = step_run(STEP_ARGV("ringfence", "-q", "probe", lun), 0, &out);
	if (!status)
		return step_report(text, RF_STEP_FAILED_EVERYWHERE,
				   "%s: %s contains a quorum area, which a filesystem would "
				   "overwrite. Use fence = gate or another device.",
				   volume, lun);
	if (status != RF_EXIT_BAD_VALUE) /* Only this status means that there is no area. */
		return step_fail(text, "%s: Failed to check %s for a quorum area: %s", volume,
				 lun, out.errors);
	if (step_check_record(
		    rf_record_write(step_device_record(volume, n, "map"), "%s\n", name), volume,
		    text))
		return RF_STEP_FAILED;
	if (step_run(MAP_COMMAND("create", name, lun), 0, &out))
		return step_fail(text, "%s: %s", volume, out.errors);
	return step_check_leader(volume, &epoch, text);
}

/* A map that is in use is never redirected, because its user would not notice the change. */
enum rf_step_result step_map_create(const char *volume, unsigned n, const char *lun,
				    char text[RF_STEP_TEXT_BYTES])
{
	const char *record = step_device_record(volume, n, "source");
	char source[32], mapped[32];
	struct stat st;

	if (stat(lun, &st) || !S_ISBLK(st.st_mode))
		return step_fail(
			text,
			"%s: %s does not exist or is not a block device. Run `ringfence "
			"doctor`.",
			volume, lun);
	snprintf(source, sizeof(source), "%x:%x", major(st.st_rdev), minor(st.st_rdev));
	if (rf_sysfs_read_line(mapped, sizeof(mapped), "%s", record) && !strcmp(mapped, source))
		return RF_STEP_OK;
	if (step_map_remove(volume, n, text))
		return step_fail(text,
				 "%s: Failed to switch " STEP_LINKS_DIR
				 "/%s/%u to %s, because the "
				 "previous disk is in use. Take that disk offline in the "
				 "application, and reload again.",
				 volume, volume, n, lun);
	return map_lun(volume, n, lun, text)
		       ?: step_check_record(rf_record_write(record, "%s\n", source), volume,
					    text);
}

/* Returns the PID of a process that closes the map in a record, or -1. */
static pid_t start_closing_map(const char *volume, const char *record)
{
	const char *name = step_map_name(volume, (unsigned)atoi(strrchr(record, '/') + 1));
	pid_t pid;

	return rf_spawn((char *const *)MAP_COMMAND("close", name), RF_INHERIT, &pid) ? -1 : pid;
}

enum rf_step_result step_maps_close(const char *volume, char text[RF_STEP_TEXT_BYTES])
{
	const long long until_ms = rf_boot_ms() + CLOSE_MS;
	glob_t records = {0};
	bool has_failed;
	pid_t pid[RF_DEVICES_MAX];
	size_t count;

	/* `ringfence grow` checks this marker, so that it never restores a closed map. */
	mknod(step_volume_record(volume, "cut"), S_IFREG | 0644, 0);
	has_failed =
		glob(step_volume_record(volume, "*.map"), 0, NULL, &records) == GLOB_NOSPACE;
	count = MIN(records.gl_pathc, RF_DEVICES_MAX);
	for (size_t i = 0; i < count; i++)
		pid[i] = start_closing_map(volume, records.gl_pathv[i]);
	for (size_t i = 0; i < count; i++) {
		const long long left_ms = until_ms - rf_boot_ms();

		has_failed |=
			pid[i] < 0 ||
			rf_program_wait_within(pid[i], left_ms > 0 ? (uint32_t)left_ms : 0);
	}
	globfree(&records);
	if (!has_failed)
		return RF_STEP_OK;
	return step_report(text, RF_STEP_BUSY,
			   "%s: Failed to cut off a device. Check its paths, and see the "
			   "preceding message in the journal.",
			   volume);
}
