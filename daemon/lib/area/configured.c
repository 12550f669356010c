/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Opens a quorum area for a node, and checks the area against the node's configuration file. */
#include "configured.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "daemon/lib/log/log.h"
#include "daemon/lib/sys/errmsg.h"
#include "device_id.h"
#include "multipath.h"
#include "volumes.h"

/*
 * Open a quorum disk. If `path` is one path of a multipath device, open the multipath map
 * instead. The substitution is safe because both refer to the same LUN and all I/O bypasses the
 * page cache. Return a descriptor or -errno.
 */
static int open_map_or_device(const char *path, int flags, bool *is_buffered)
{
	dev_t device = rf_block_device_number(path);
	struct rf_dm_device map;
	char node[sizeof("/dev/") + sizeof(map.node)];
	int fd = -1;

	if (device && rf_multipath_find_map("/sys", device, &map)) {
		snprintf(node, sizeof(node), "/dev/%s", map.node);
		fd = rf_blockdev_open(node, flags, is_buffered);
	}
	return fd >= 0 ? fd : rf_blockdev_open(path, flags, is_buffered);
}

static int check_disk_identity(const void *ctx, const char *path,
			       const struct rf_area_disk *disk, char *err, size_t err_bytes)
{
	const struct rf_config *config = ctx;
	char id[RF_DEVICE_ID_BYTES];

	if (strcmp(disk->super.cluster_name, config->cluster) != 0)
		return rf_errmsg(err, err_bytes, -EMEDIUMTYPE,
				 "%s: The quorum area belongs to cluster '%s', but the "
				 "configuration names cluster '%s'. Check that the path refers "
				 "to the correct LUN and that the cluster name is correct",
				 path, disk->super.cluster_name, config->cluster);
	rf_device_id(id, disk->fd);
	if (!rf_device_has_id(disk->fd, id, disk->super.device_id))
		return rf_errmsg(
			err, err_bytes, -EMEDIUMTYPE,
			"%s: The device ID is '%s', but the quorum area was formatted on '%s'. "
			"This may be a snapshot, a clone or the wrong LUN. If it permanently "
			"replaces the original, run `ringfence repair --accept-identity`",
			path, id, disk->super.device_id);
	return 0;
}

static void log_missing_disk(const char *reason)
{
	rf_log(RF_LOG_WARNING, "disk-missing: %s", reason);
}

static struct rf_area_options node_area_options(const struct rf_config *config)
{
	return (struct rf_area_options){.flags = RF_AREA_EXACT,
					.open_device = open_map_or_device,
					.check_disk = check_disk_identity,
					.ctx = config,
					.on_missing_disk = log_missing_disk};
}

int rf_area_open_configured(struct rf_area *area, struct rf_area_volumes *volumes,
			    const struct rf_config *config, uint32_t index, uint64_t new_area,
			    uint32_t silent_paths, char *err, size_t err_bytes)
{
	struct rf_area_options options = node_area_options(config);
	int rc;

	options.new_area = new_area;
	options.silent_paths = silent_paths;
	rc = rf_area_open(area, &config->area[index], &options, err, err_bytes);
	if (rc)
		return rc == -ENOMEDIUM ? -EBADMSG : rc;
	if (config->node > area->super.id.nodes && !rf_config_find_pool(config, index))
		rc = rf_errmsg(
			err, err_bytes, -EINVAL,
			"Invalid node-id %u: the quorum area on %s allows node IDs 1 to %u. "
			"Correct node-id, or add nodes with `ringfence change --nodes`",
			config->node, area->disks.disk[0], area->super.id.nodes);
	if (!rc)
		rc = rf_config_check_superblock(config, index, &area->super, err, err_bytes);
	if (!rc)
		rc = rf_area_find_volumes(area, volumes, config, index, err, err_bytes);
	if (rc)
		rf_area_close(area);
	return rc;
}

int rf_area_probe_configured(const struct rf_area *area, const struct rf_config *config,
			     uint32_t path, uint64_t newest_seq, bool keep_open,
			     struct rf_area_disk *disk, char *err, size_t err_bytes)
{
	struct rf_area_options options = node_area_options(config);
	int rc;

	if (!keep_open)
		options.flags |= RF_AREA_READ_ONLY;
	rc = rf_area_probe_disk(area, path, newest_seq, &options, disk, err, err_bytes);
	if (!rc && !keep_open) {
		close(disk->fd);
		disk->fd = -1;
	}
	return rc;
}
