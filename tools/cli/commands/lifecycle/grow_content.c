/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Grows the layers above a LUN on the leader: the gate or linear map, and its content. */
#include <blkid/blkid.h>
#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "daemon/lib/area/multipath.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/linear_map.h"
#include "daemon/lib/sys/mount_table.h"
#include "daemon/service/steps/steps.h"
#include "ringfence/error.h"
#include "lifecycle.h"
#include "tools/cli/output.h"
#include "tools/cli/lib/disk/disk.h"

#define MAPPER_DIR "/dev/mapper/"
#define GATE_WAIT_MS 60000
#define GATE_POLL_MS 100u

/* Waits for the fencer, which extends a gate or a map in the background. */
static int await_gate_size(const char *gate, uint64_t bytes)
{
	long long end_ms = rf_boot_ms() + GATE_WAIT_MS;

	while (grow_get_device_bytes(gate) < bytes) {
		if (rf_boot_ms() > end_ms)
			return fail(
				RF_EXIT_TIMED_OUT,
				"%s: Timed out while waiting for %s to grow. Check "
				"`journalctl -u ringfenced`. If ringfence was upgraded during "
				"this leadership, run `ringfence move` first.",
				hosts_local()->name, gate);
		tool_sleep_ms(GATE_POLL_MS);
	}
	return 0;
}

/* Only the fencer can extend a map without the risk of restoring one that it is closing. */
static int grow_linear_map(const char *volume, unsigned n, const char *lun)
{
	char text[RF_STEP_TEXT_BYTES];

	rf_step_socket = tool.socket;
	if (rf_devices_grow(volume, n, rf_block_device_number(lun), text))
		return fail(RF_EXIT_AGAIN, "%s: Failed to grow the map of the service. %s",
			    hosts_local()->name, text);
	out_note_change(true);
	return 0;
}

static bool is_physical_volume(const char *device)
{
	blkid_probe probe = blkid_new_probe_from_filename(device);
	const char *type = NULL;
	bool found = probe && !blkid_do_safeprobe(probe) &&
		     !blkid_probe_lookup_value(probe, "TYPE", &type, NULL) &&
		     !strcmp(type, "LVM2_member");

	blkid_free_probe(probe);
	return found;
}

static int grow_filesystem(const char *device, const struct rf_mount_point *m)
{
	const struct host *host = hosts_local();
	const char *action = "grow the filesystem";
	struct statvfs before = {0}, after = {0};
	int rc;

	statvfs(m->directory, &before);
	if (!strcmp(m->type, "xfs"))
		rc = host_run_step(host, action, HOST_ARGV("xfs_growfs", m->directory));
	else if (!strcmp(m->type, "ext4") || !strcmp(m->type, "ext3"))
		rc = host_run_step(host, action, HOST_ARGV("resize2fs", device));
	else
		return fail(RF_EXIT_NO,
			    "%s: Cannot grow the filesystem on %s, because the type %s is not "
			    "supported. The device has its new size. Use the filesystem's own "
			    "tool.",
			    host->name, m->directory, m->type);
	out_note_change(!statvfs(m->directory, &after) && after.f_blocks != before.f_blocks);
	if (!rc)
		note("%s: The %s filesystem on %s uses the whole device.", host->name, m->type,
		     m->directory);
	return rc;
}

/* Stores the path of the device that applications use for device `i` of the volume. */
static void find_top_device(const struct rf_config *config, const struct rf_config_volume *v,
			    uint32_t i, char path[RF_CONFIG_PATH_BYTES])
{
	char gate[RF_CONFIG_GATE_BYTES];

	if (rf_config_find_fence(v, RF_CAP_MAPS_DEVICE)) {
		snprintf(path, RF_CONFIG_PATH_BYTES, MAPPER_DIR "%s",
			 rf_config_gate(v, i, gate, sizeof(gate)));
		return;
	}
	snprintf(path, RF_CONFIG_PATH_BYTES, MAPPER_DIR RF_MAP_NAME_FORMAT, v->name, i + 1);
	if (!rf_block_device_number(path))
		snprintf(path, RF_CONFIG_PATH_BYTES, "%s", rf_config_device(config, v, i));
}

/*
 * LVM gets a list of devices, because it would also find each physical volume below the fence.
 */
static int grow_physical_volume(const struct rf_config *config,
				const struct rf_config_volume *v, const char *device)
{
	char list[RF_DEVICES_MAX * RF_CONFIG_PATH_BYTES] = "";
	const struct host_command query = {
		.argv = HOST_ARGV("lvm", "pvs", "--reportformat=json", "--units=b", "-opv_size",
				  "--devices", list, device),
		.timeout_ms = HOST_STEP_MS};
	struct json_object *before, *after;
	int rc;

	for (uint32_t i = 0; i < v->devices; i++) {
		if (i)
			strcat(list, ",");
		find_top_device(config, v, i, list + strlen(list));
	}
	host_run_json(hosts_local(), &query, &before);
	rc = host_run_step(hosts_local(), "grow the LVM physical volume",
			   HOST_ARGV("lvm", "pvresize", "--devices", list, device));
	host_run_json(hosts_local(), &query, &after);
	out_note_change(!rc && !(before && json_object_equal(before, after)));
	json_object_put(before);
	json_object_put(after);
	if (!rc)
		note("%s: The LVM physical volume on %s uses the whole device. Assign the "
		     "space with `lvextend --resizefs --devices %s`.",
		     hosts_local()->name, device, list);
	return rc;
}

int grow_volume_content(const struct rf_config *config, const struct rf_config_volume *v,
			uint32_t i, uint64_t offset_bytes)
{
	const char *lun = rf_config_device(config, v, i);
	uint64_t bytes = grow_get_device_bytes(lun);
	char top[RF_CONFIG_PATH_BYTES];
	struct rf_mount_point m = {0};
	int rc = 0;

	find_top_device(config, v, i, top);
	if (rf_config_find_fence(v, RF_CAP_MAPS_DEVICE))
		rc = await_gate_size(top, bytes - offset_bytes);
	else if (strcmp(top, lun) && grow_get_device_bytes(top) < bytes)
		rc = grow_linear_map(v->name, i + 1, lun) ?: await_gate_size(top, bytes);
	if (rc)
		return rc;
	rc = rf_mount_find(rf_block_device_number(top), "rw", &m);
	if (rc < 0)
		return fail(RF_EXIT_IO, RF_OWN_MOUNTS ": Failed to read the mount table: %s.",
			    rf_error_text(-rc));
	if (rc)
		return grow_filesystem(top, &m);
	if (is_physical_volume(top))
		return grow_physical_volume(config, v, top);
	note("%s: No filesystem was grown, because %s is not mounted for writing. If it "
	     "contains one, mount it and run this command again.",
	     hosts_local()->name, top);
	return 0;
}
