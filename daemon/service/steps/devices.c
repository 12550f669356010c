/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Provides the devices of a volume as /dev/ringfence/VOLUME/1, 2, ... for one leadership. Apart
 * from those of each device, the directory of the records has these files:
 *
 *   epoch    The leadership for which the devices were opened.
 *   count    The number of devices. It is written when all of them are open.
 *   cut      The devices were cut off, and must not be used again.
 *   guarded  The volume has `fence = expiry`, so its maps have a deadline.
 *   N.missing  The link N is absent on purpose.
 *   N.source   The number of the LUN below the map of device N.
 */
#include <errno.h>
#include <glob.h>
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "daemon/lib/format/fence_caps.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/sysfs.h"
#include "daemon/service/stop/writeback.h"
#include "devices.h"
#include "maps.h"
#include "nbd.h"
#include "volume_group.h"

#define device_link(volume, n) rf_record_path(STEP_LINKS_DIR "/%s/%u", volume, n)

enum device_kind {
	DEVICE_MISSING,
	DEVICE_SERVER,
	DEVICE_GATE,
	DEVICE_RESERVED,
	DEVICE_UNFENCED
};

struct volume_devices {
	unsigned count, missing;
	struct volume_device {
		enum device_kind kind;
		char path[sizeof(((struct rf_ctl_device *)NULL)->path)];
	} device[RF_DEVICES_MAX];
};

static enum device_kind classify_device(uint32_t at)
{
	if (at & RF_CTL_DEVICE_MISSING)
		return DEVICE_MISSING;
	if (rf_fencer_has(at, RF_CAP_USES_SERVER))
		return DEVICE_SERVER;
	if (rf_fencer_has(at, RF_CAP_MAPS_DEVICE))
		return DEVICE_GATE;
	return rf_fencer_has(at, RF_CAP_RESERVES_DEVICE) ? DEVICE_RESERVED : DEVICE_UNFENCED;
}

static void add_volume_device(void *list, const union rf_ctl_packet *p)
{
	struct volume_devices *l = list;
	struct volume_device *d = &l->device[l->count];

	if (p->h.kind != RF_CTL_ROW_DEVICE || l->count == RF_DEVICES_MAX)
		return;
	d->kind = classify_device(p->device.at);
	strcpy(d->path, p->device.path);
	l->missing += d->kind == DEVICE_MISSING;
	l->count++;
}

static enum rf_step_result query_devices(const char *volume, struct volume_devices *l,
					 char *text)
{
	l->count = l->missing = 0;
	return step_query(RF_CTL_DEVICES, volume, add_volume_device, l, text);
}

/* All devices are missing just after a restart of the daemon. */
static enum rf_step_result await_devices(const char *volume, struct volume_devices *l,
					 char *text)
{
	const long long until_ms = rf_boot_ms() + STEP_SOON_MS;

	while (!query_devices(volume, l, text)) {
		if (!l->count)
			return step_fail(
				text,
				"%s: The running ringfenced has no device for this volume. "
				"Set device in the configuration and restart ringfenced.",
				volume);
		if (l->missing < l->count)
			return RF_STEP_OK;
		if (!step_pause(until_ms))
			return step_fail(
				text,
				"%s: No device is fenced on this host. Run `ringfence status`.",
				volume);
	}
	return RF_STEP_FAILED;
}

static bool has_cut_marker(const char *volume)
{
	return step_exists(step_volume_record(volume, "cut"));
}

/* The fencer closes its maps without a marker. */
static bool is_cut_off(const char *volume)
{
	bool is_cut = has_cut_marker(volume);

	for (unsigned n = 1; !is_cut && n <= RF_DEVICES_MAX; n++)
		is_cut = step_map_is_closed(volume, n);
	return is_cut;
}

/* Returns the number in a record of a volume, or 0. */
static uint64_t read_volume_number(const char *volume, const char *name)
{
	char number[24];

	return rf_sysfs_read_line(number, sizeof(number), "%s",
				  step_volume_record(volume, name))
		       ? strtoull(number, NULL, 10)
		       : 0;
}

uint64_t rf_devices_get_epoch(const char *volume)
{
	return read_volume_number(volume, "epoch");
}

uint64_t rf_devices_get_deadline(const char *volume)
{
	if (!step_exists(step_volume_record(volume, "guarded")))
		return 0;
	return rf_map_read_deadline(
		rf_record_path(RF_MAP_DEADLINE_FORMAT, rf_step_socket, volume));
}

/* The stop of another volume can remove the parent of the links. Returns 0 or -errno. */
static int create_volume_directory(const char *parent, const char *volume)
{
	do
		if (mkdir(parent, 0755) && errno != EEXIST)
			return -errno;
	while (mkdir(rf_record_path("%s/%s", parent, volume), 0755) && errno == ENOENT);
	return access(rf_record_path("%s/%s", parent, volume), F_OK) ? -errno : 0;
}

static enum rf_step_result claim_for_epoch(const char *volume, char *text)
{
	const uint64_t opened = rf_devices_get_epoch(volume);
	uint64_t epoch;
	int rc;

	if (step_check_leader(volume, &epoch, text))
		return RF_STEP_FAILED;
	if (is_cut_off(volume) || (opened && opened != epoch))
		return step_fail(
			text,
			"%s: The previous devices have not been removed on this host. Run "
			"`ringfence status`.",
			volume);
	rc = create_volume_directory(STEP_DEVICES_DIR, volume)
		     ?: create_volume_directory(STEP_LINKS_DIR, volume);
	if (!rc && !opened)
		rc = rf_record_write(step_volume_record(volume, "epoch"), "%" PRIu64 "\n",
				     epoch);
	return step_check_record(rc, volume, text);
}

static enum rf_step_result publish_device(const char *volume, unsigned n, const char *node,
					  char *text)
{
	const long long until_ms = rf_boot_ms() + STEP_SOON_MS;
	struct stat st;

	while (stat(node, &st) || !S_ISBLK(st.st_mode))
		if (!step_pause(until_ms))
			return step_fail(text,
					 "%s: %s does not exist or is not a block device. Run "
					 "`ringfence doctor`.",
					 volume, node);
	if (symlink(node, device_link(volume, n)) && errno != EEXIST)
		return step_fail(text, "Failed to create %s: %s.", device_link(volume, n),
				 rf_error_text(errno));
	unlink(step_device_record(volume, n, "missing"));
	return RF_STEP_OK;
}

static void mark_missing(const char *volume, unsigned n)
{
	rf_record_write(step_device_record(volume, n, "missing"), "%s", "");
}

/* While a map is replaced, its link is absent. */
static enum rf_step_result open_mapped_device(const char *volume, unsigned n, const char *lun,
					      char *text)
{
	enum rf_step_result result;

	mark_missing(volume, n);
	result = step_map_create(volume, n, lun, rf_devices_get_epoch(volume), text);
	if (!result)
		return publish_device(volume, n, step_map_node(volume, n), text);
	if (step_exists(device_link(volume, n)))
		unlink(step_device_record(volume, n, "missing"));
	return result;
}

static enum rf_step_result open_device(const char *volume, unsigned n,
				       const struct volume_device *d, char *text)
{
	const bool has_link = step_exists(device_link(volume, n));
	char node[STEP_NODE_BYTES];

	switch (d->kind) {
	case DEVICE_MISSING:
		fprintf(stderr,
			"%s: %s is missing or not fenced yet. When the fault device-missing "
			"has "
			"cleared, run `systemctl reload ringfence-%s-device`.\n",
			volume, d->path, volume);
		if (!has_link)
			mark_missing(volume, n);
		return RF_STEP_OK;
	case DEVICE_SERVER:
		/* A second connection would take over from one that a filesystem still uses. */
		if (has_link || n <= read_volume_number(volume, "count"))
			return RF_STEP_OK;
		return step_nbd_connect(volume, n, node, text)
			       ?: publish_device(volume, n, node, text);
	case DEVICE_GATE:
		return publish_device(volume, n, d->path, text);
	case DEVICE_UNFENCED:
		if (step_check_record(
			    rf_record_write(step_volume_record(volume, "guarded"), "%s", ""),
			    volume, text))
			return RF_STEP_FAILED;
		break;
	case DEVICE_RESERVED:
		break;
	}
	return open_mapped_device(volume, n, d->path, text);
}

/* No fence covers a device that a reload has removed from the list. */
static enum rf_step_result remove_unlisted_maps(const char *volume, unsigned count, char *text)
{
	for (unsigned n = (unsigned)read_volume_number(volume, "count"); n > count; n--) {
		mark_missing(volume, n);
		if (step_map_remove(volume, n, text))
			return RF_STEP_FAILED;
		unlink(step_device_record(volume, n, "map"));
	}
	return RF_STEP_OK;
}

enum rf_step_result rf_devices_start(const char *volume, char text[RF_STEP_TEXT_BYTES])
{
	struct volume_devices l;
	enum rf_step_result result =
		await_devices(volume, &l, text) ?: claim_for_epoch(volume, text);

	if (result)
		return result;
	for (unsigned i = 0; !result && i < l.count && !has_cut_marker(volume); i++)
		result = open_device(volume, i + 1, &l.device[i], text);
	if (is_cut_off(volume)) {
		/* A concurrent cut may have missed the newest device. */
		rf_devices_cut(volume, text);
		return step_fail(text, "%s: The devices were cut off while they were opened.",
				 volume);
	}
	result = result ?: remove_unlisted_maps(volume, l.count, text);
	if (result)
		return result;
	fprintf(stderr, "%s: Opened the devices in " STEP_LINKS_DIR "/%s.\n", volume, volume);
	return step_check_record(
		rf_record_write(step_volume_record(volume, "count"), "%u\n", l.count), volume,
		text);
}

/* Calls `visit` once with the number of each device that has a record matching a pattern. */
static void visit_devices(const char *volume, const char *pattern,
			  void (*visit)(void *ctx, const char *volume, unsigned n), void *ctx)
{
	bool is_visited[RF_DEVICES_MAX + 1] = {true};
	glob_t records = {0};

	glob(step_volume_record(volume, pattern), GLOB_BRACE, NULL, &records);
	for (size_t i = 0; i < records.gl_pathc; i++) {
		const unsigned n = (unsigned)atoi(strrchr(records.gl_pathv[i], '/') + 1);

		if (n > RF_DEVICES_MAX || is_visited[n])
			continue;
		is_visited[n] = true;
		visit(ctx, volume, n);
	}
	globfree(&records);
}

static void cut_connection(void *unused, const char *volume, unsigned n)
{
	(void)unused;
	step_nbd_cut(volume, n);
}

/* Keeps the first failure in `text`. */
static void remove_device(void *text, const char *volume, unsigned n)
{
	step_nbd_release(volume, n);
	if (!*(char *)text)
		step_map_remove(volume, n, text);
}

enum rf_step_result rf_devices_cut(const char *volume, char text[RF_STEP_TEXT_BYTES])
{
	enum rf_step_result result;

	mknod(step_volume_record(volume, "cut"), S_IFREG | 0644, 0);
	result = step_maps_close(volume, text);
	visit_devices(volume, "*.{proxy,client,nbd}", cut_connection, NULL);
	/* A service that release 0.5.0 has started has a keeper, which delays the next leader.
	 */
	if (!result)
		rf_keeper_stop(step_volume_record(volume, "guard"));
	return result;
}

/* Returns true if the directory is gone. */
static bool remove_volume_directory(const char *parent, const char *volume)
{
	glob_t files = {0};

	glob(rf_record_path("%s/%s/*", parent, volume), GLOB_NOSORT, NULL, &files);
	for (size_t i = 0; i < files.gl_pathc; i++)
		unlink(files.gl_pathv[i]);
	globfree(&files);
	return !rmdir(rf_record_path("%s/%s", parent, volume)) || errno == ENOENT;
}

static void note_mounted_service(void *text, const char *volume, const char *service)
{
	step_format(text, "%s: The filesystems of service %s are still in use.", volume,
		    service);
}

enum rf_step_result rf_devices_stop(const char *volume, char text[RF_STEP_TEXT_BYTES])
{
	const struct rf_writeback writeback = {.stall_ms = RF_WRITEBACK_STALL_MS};
	enum rf_step_result result;

	*text = 0;
	rf_records_visit(volume, "mounts", note_mounted_service, text);
	result = *text ? RF_STEP_BUSY : rf_groups_deactivate(volume, text);
	if (result)
		return result;
	/* The fence refuses these writes unless this host is still the leader. */
	if (rf_writeback_has_service(volume) && !is_cut_off(volume) &&
	    !rf_volume_write_back(&(struct rf_volume_storage){.volume = volume}, writeback,
				  text))
		fprintf(stderr, "%s\n", text);
	result = rf_devices_cut(volume, text);
	if (result)
		return result;
	*text = 0;
	visit_devices(volume, "*.{source,missing,pin,file}", remove_device, text);
	if (*text)
		return RF_STEP_BUSY;
	/* A concurrent cut can create its marker during the first attempt. */
	if (!(remove_volume_directory(STEP_DEVICES_DIR, volume) ||
	      remove_volume_directory(STEP_DEVICES_DIR, volume)) ||
	    !remove_volume_directory(STEP_LINKS_DIR, volume))
		return step_report(
			text, RF_STEP_BUSY,
			"%s: Failed to remove the links or the records of the devices: %s.",
			volume, rf_error_text(errno));
	rmdir(STEP_LINKS_DIR);
	return RF_STEP_OK;
}

/* Returns true, with a message, if device `n` is unusable. */
static bool find_device_fault(const char *volume, unsigned n, char *text)
{
	const char *link = device_link(volume, n), *process;
	struct stat st;
	char size[24];

	if (step_exists(step_device_record(volume, n, "missing")))
		return false;
	if (stat(link, &st))
		return errno == ENOENT &&
		       !step_exists(step_device_record(volume, n, "missing")) &&
		       step_report(text, true, "%s is missing.", link);
	if (!S_ISBLK(st.st_mode))
		return step_report(text, true, "%s is not a block device.", link);
	if (rf_sysfs_read_line(size, sizeof(size), "/sys/dev/block/%u:%u/size",
			       major(st.st_rdev), minor(st.st_rdev)) &&
	    !strcmp(size, "0"))
		return step_report(text, true, "%s is disconnected. Check the kernel log.",
				   link);
	process = step_nbd_find_lost_process(volume, n);
	return process &&
	       step_report(text, true, "%s has lost its %s process. Check the journal.", link,
			   process);
}

enum rf_part_state rf_devices_observe(const char *volume, char text[RF_STEP_TEXT_BYTES])
{
	const uint64_t count = read_volume_number(volume, "count");

	if (!step_exists(step_volume_record(volume, "")) && !rf_writeback_has_service(volume))
		return RF_PART_ABSENT;
	if (is_cut_off(volume))
		return step_report(text, RF_PART_BROKEN, "The devices of %s were cut off.",
				   volume);
	if (!count)
		return step_report(text, RF_PART_BROKEN, "Not all devices of %s are open.",
				   volume);
	for (unsigned n = 1; n <= count; n++)
		if (find_device_fault(volume, n, text))
			return RF_PART_BROKEN;
	return RF_PART_WORKING;
}

/* Keeps the first failure in `text`. */
static void adopt_connection(void *text, const char *volume, unsigned n)
{
	if (!*(char *)text)
		step_nbd_pin(volume, n, device_link(volume, n), text);
}

/* Sends a signal to the processes of the device unit, except for the NBD clients. */
static void signal_script_processes(const char *volume, int sig)
{
	const char *unit = rf_record_path("/ringfence-%s-device.service", volume);
	glob_t files = {0};

	glob("/proc/[0-9]*/cgroup", GLOB_NOSORT, NULL, &files);
	for (size_t i = 0; i < files.gl_pathc; i++) {
		const int pid = atoi(files.gl_pathv[i] + strlen("/proc/"));
		char groups[4096] = "", name[16];

		if (rf_sysfs_read(files.gl_pathv[i], groups, sizeof(groups) - 1) > 0 &&
		    strstr(groups, unit) &&
		    rf_sysfs_read_line(name, sizeof(name), "/proc/%d/comm", pid) &&
		    strncmp(name, "nbd", 3))
			kill(pid, sig);
	}
	globfree(&files);
}

/*
 * The scripts use the same records, but write no epoch. Keepers replace their processes. All of
 * those are suspended before any is killed, because the script cuts the devices off when its
 * child exits.
 */
bool step_devices_adopt(const char *volume)
{
	char text[RF_STEP_TEXT_BYTES] = "";

	if (!step_exists(step_volume_record(volume, "")) || rf_devices_get_epoch(volume))
		return false;
	if (!is_cut_off(volume))
		visit_devices(volume, "*.{client,nbd}", adopt_connection, text);
	if (*text) {
		fprintf(stderr, "%s\n", text);
		return true;
	}
	signal_script_processes(volume, SIGSTOP);
	signal_script_processes(volume, SIGKILL);
	return true;
}

void step_devices_prepare(const char *volume)
{
	char text[RF_STEP_TEXT_BYTES];
	struct volume_devices l;

	if (!query_devices(volume, &l, text) && l.count && l.device[0].kind == DEVICE_SERVER)
		step_nbd_load_client();
}

/* The daemon itself reports missing devices. */
enum rf_step_result step_devices_rehearse(const char *volume, char text[RF_STEP_TEXT_BYTES])
{
	struct volume_devices l;

	if (step_need_programs(STEP_ARGV("ringfence"), text))
		return RF_STEP_FAILED;
	query_devices(volume, &l, text);
	for (const struct volume_device *d = l.device; d < l.device + l.count; d++) {
		if (d->kind == DEVICE_SERVER)
			return step_nbd_rehearse(volume, text);
		if ((d->kind == DEVICE_RESERVED || d->kind == DEVICE_UNFENCED) &&
		    step_map_check_lun(volume, d->path, text))
			return RF_STEP_FAILED;
	}
	return RF_STEP_OK;
}
