/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements maps.h, and the growth of a map. */
#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "daemon/lib/sys/block.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/process.h"
#include "daemon/lib/sys/program.h"
#include "daemon/lib/sys/sysfs.h"
#include "maps.h"
#include "ringfence/fence.h"

#define CLOSE_MS 5000
/* udev opens a map briefly after each change of its table. */
#define REMOVE_MS 200
#define REQUEST_RETRY_MS 50

static void release_map(struct rf_map *map)
{
	if (map->control >= 0)
		close(map->control);
}

#define scoped_map [[gnu::cleanup(release_map)]] struct rf_map

/* Selects the map of device `n` by its name, and queries it. Returns 0 or -errno. */
static int select_map(struct rf_map *map, const char *volume, unsigned n,
		      struct rf_map_info *info)
{
	*map = (struct rf_map){.control = rf_map_open_control()};
	*info = (struct rf_map_info){.state = RF_MAP_ABSENT};
	snprintf(map->name, sizeof(map->name), RF_MAP_NAME_FORMAT, volume, n);
	if (map->control < 0)
		return map->control == -ENODEV ? 0 : map->control;
	return rf_map_query(map, info);
}

/* The record `missing` exists from before the request, and `source` from its success. */
static bool may_have_map(const char *volume, unsigned n)
{
	return step_exists(step_device_record(volume, n, "missing")) ||
	       step_exists(step_device_record(volume, n, "source"));
}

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
	const long long until_ms = rf_boot_ms() + REMOVE_MS;
	scoped_map map = {.control = -1};
	struct rf_map_info info;
	int rc;

	if (!may_have_map(volume, n))
		return RF_STEP_OK;
	rc = select_map(&map, volume, n, &info);
	if (!rc && info.state != RF_MAP_ABSENT)
		while ((rc = rf_map_remove(&map)) == -EBUSY && step_pause(until_ms))
			;
	if (rc)
		return step_report(text, RF_STEP_BUSY, "%s: Failed to remove the map %s: %s.",
				   volume, map.name, rf_error_text(-rc));
	unlink(step_map_node(volume, n));
	unlink(step_device_record(volume, n, "source"));
	unlink(rf_record_path(STEP_LINKS_DIR "/%s/%u", volume, n));
	return RF_STEP_OK;
}

/* The request is idempotent, so it is repeated while the daemon or the fencer restarts. */
static enum rf_step_result request_map(const char *volume, uint64_t epoch,
				       const struct rf_fence_map *map, char *text)
{
	const long long until_ms = rf_boot_ms() + STEP_SOON_MS;
	struct rf_ctl_request q = {.verb = RF_CTL_MAP, .epoch = epoch};
	struct rf_ctl_done done = {0};
	int rc;

	snprintf(q.volume, sizeof(q.volume), "%s", volume);
	do {
		const int fd = rf_ctl_connect(rf_step_socket);

		rc = fd < 0 ? fd
			    : rf_ctl_send(fd, &q, map, sizeof(*map))
				      ?: rf_ctl_read_reply(fd, STEP_SOON_MS, NULL, NULL, &done);
		if (fd >= 0)
			close(fd);
	} while ((rc ? rc == -EPIPE || rc == -ECONNRESET : done.code == RF_EXIT_AGAIN) &&
		 rf_boot_ms() < until_ms && poll(NULL, 0, REQUEST_RETRY_MS) <= 0);
	if (!rc)
		return done.code ? step_fail(text, "%s: %s", volume, done.text) : RF_STEP_OK;
	rf_ctl_format_error(text, RF_STEP_TEXT_BYTES, rf_step_socket, rc);
	return RF_STEP_FAILED;
}

static bool is_node_of(const char *node, dev_t number)
{
	struct stat st;

	return !stat(node, &st) && S_ISBLK(st.st_mode) && st.st_rdev == number;
}

/* udev creates its link after it has probed the map. Without udev, this creates a node. */
static enum rf_step_result provide_node(const char *volume, unsigned n, char *text)
{
	const long long until_ms = rf_boot_ms() + STEP_SOON_MS;
	const char *node = step_map_node(volume, n);
	scoped_map map = {.control = -1};
	struct rf_map_info info;
	int rc = select_map(&map, volume, n, &info) ?: info.state == RF_MAP_ABSENT ? -ENXIO : 0;

	while (!rc && !is_node_of(node, info.number)) {
		if (step_exists("/run/udev/control") && step_pause(until_ms))
			continue;
		unlink(node);
		rc = mknod(node, S_IFBLK | 0600, info.number) && errno != EEXIST ? -errno : 0;
	}
	return rc ? step_fail(text, "%s: Failed to create %s: %s.", volume, node,
			      rf_error_text(-rc))
		  : RF_STEP_OK;
}

static enum rf_step_result check_mappable(const char *volume, const char *lun, char *text)
{
	struct step_output out;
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
	return RF_STEP_OK;
}

/* A map that is in use is never redirected, because its user would not notice the change. */
enum rf_step_result step_map_create(const char *volume, unsigned n, const char *lun,
				    uint64_t epoch, char text[RF_STEP_TEXT_BYTES])
{
	struct rf_fence_map map = {.index = (uint16_t)(n - 1)};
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
	map.lun = (uint32_t)st.st_rdev;
	return check_mappable(volume, lun, text)
		       ?: request_map(volume, epoch, &map, text)
		       ?: provide_node(volume, n, text)
		       ?: step_check_record(rf_record_write(record, "%s\n", source), volume,
					    text);
}

enum rf_step_result rf_devices_grow(const char *volume, unsigned n, dev_t lun,
				    char text[RF_STEP_TEXT_BYTES])
{
	const struct rf_fence_map map = {
		.lun = (uint32_t)lun, .index = (uint16_t)(n - 1), .must_exist = true};

	return request_map(volume, 0, &map, text);
}

bool step_map_is_closed(const char *volume, unsigned n)
{
	scoped_map map = {.control = -1};
	struct rf_map_info info;

	return step_exists(step_device_record(volume, n, "source")) &&
	       !select_map(&map, volume, n, &info) && info.state == RF_MAP_CLOSED;
}

/* Returns the PID of a process that closes the map, 0 if it is not open, or -1. */
static pid_t start_closing_map(const char *volume, unsigned n)
{
	scoped_map map = {.control = -1};
	struct rf_map_info info;
	pid_t pid;

	if (!may_have_map(volume, n))
		return 0;
	if (select_map(&map, volume, n, &info))
		return -1;
	if (info.state != RF_MAP_OPEN)
		return 0;
	pid = rf_fork(NULL);
	if (!pid)
		_exit(rf_map_close(&map) ? 1 : 0);
	return pid;
}

enum rf_step_result step_maps_close(const char *volume, char text[RF_STEP_TEXT_BYTES])
{
	const long long until_ms = rf_boot_ms() + CLOSE_MS;
	pid_t pid[RF_DEVICES_MAX];
	bool has_failed = false;

	for (unsigned i = 0; i < RF_DEVICES_MAX; i++)
		pid[i] = start_closing_map(volume, i + 1);
	for (unsigned i = 0; i < RF_DEVICES_MAX; i++) {
		const long long left_ms = until_ms - rf_boot_ms();

		has_failed |= pid[i] < 0 ||
			      (pid[i] && rf_program_wait_within(
						 pid[i], left_ms > 0 ? (uint32_t)left_ms : 0));
	}
	if (!has_failed)
		return RF_STEP_OK;
	return step_report(
		text, RF_STEP_BUSY,
		"%s: Failed to cut off a device. Check its paths and the kernel log.", volume);
}
