/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements the nbdkit callbacks, parameter parsing and startup of the ringfence plugin. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#define NBDKIT_API_VERSION 2
#include <nbdkit-plugin.h>

#include "state_dir.h"
#include "plugin.h"

#define THREAD_MODEL NBDKIT_THREAD_MODEL_PARALLEL

static struct rf_target target;
/* The ID of the process that opened the quorum disks, before nbdkit forked. */
static pid_t initial_pid;

/*
 * Adds the comma-separated device paths to a volume. If the whole string names an existing
 * file, it is one path that contains commas. Returns 0, or -1 after logging an error.
 */
static int add_volume_devices(struct rf_volume *v, const char *paths)
{
	const char *separator = access(paths, F_OK) == 0 ? "" : ",";

	v->device = calloc(RF_DEVICES_MAX, sizeof(*v->device));
	while (v->device && v->devices < RF_DEVICES_MAX) {
		size_t len = strcspn(paths, separator);
		const char *item = nbdkit_strndup_intern(paths, len);
		char *path = item && len ? nbdkit_absolute_path(item) : NULL;

		if (!path)
			break;
		v->device[v->devices++] = (struct rf_device){.path = path, .fd = -1};
		if (!paths[len])
			return 0;
		paths += len + 1;
		paths += strspn(paths, " \t");
	}
	nbdkit_error(
		"volume %s: Invalid device list. Specify 1 to %u paths, separated by commas.",
		v->name, RF_DEVICES_MAX);
	return -1;
}

static int parse_volume_param(const char *value)
{
	const char *colon = strchr(value, ':');
	struct rf_volume *grown, *v;

	if (!colon || colon == value || !colon[1] || (size_t)(colon - value) >= RF_NAME_BYTES) {
		nbdkit_error("volume=%s: Invalid value. Use volume=NAME:PATH, with the volume "
			     "name that `ringfence dump` shows.",
			     value);
		return -1;
	}
	if (target.volumes == RF_VOLUMES_MAX) {
		nbdkit_error("volume=%s: Too many volume= parameters. The maximum is %u.",
			     value, RF_VOLUMES_MAX);
		return -1;
	}
	grown = realloc(target.volume, (target.volumes + 1) * sizeof(*grown));
	if (!grown) {
		nbdkit_error("Failed to add a volume: Cannot allocate memory.");
		return -1;
	}
	target.volume = grown;
	v = &grown[target.volumes++];
	memset(v, 0, sizeof(*v));
	v->name = nbdkit_strndup_intern(value, (size_t)(colon - value));
	v->path = nbdkit_absolute_path(colon + 1);
	return v->name && v->path ? add_volume_devices(v, colon + 1) : -1;
}

static int parse_area_param(const char *value)
{
	char err[512];

	while (*value) {
		size_t len = strcspn(value, ",");
		char *item = strndup(value, len);
		char *path = item && len ? nbdkit_absolute_path(item) : NULL;
		int rc;

		free(item);
		if (!path) {
			nbdkit_error("The area= parameter contains an empty path. Use "
				     "area=PATH[,PATH...].");
			return -1;
		}
		rc = rf_area_append_long_path(&target.area_paths, path, err, sizeof(err));
		free(path);
		if (rc) {
			nbdkit_error("%s", err);
			return -1;
		}
		value += len + (value[len] == ',');
		value += strspn(value, " \t");
	}
	return 0;
}

static int set_reads(const char *value)
{
	if (strcmp(value, "open") && strcmp(value, "refuse")) {
		nbdkit_error("reads=%s: Invalid value. Use reads=open or reads=refuse.", value);
		return -1;
	}
	target.reads_refused = !strcmp(value, "refuse");
	return 0;
}

static int set_writers(const char *value)
{
	if (strcmp(value, "many") && strcmp(value, "one")) {
		nbdkit_error("writers=%s: Invalid value. Remove the parameter.", value);
		return -1;
	}
	if (!strcmp(value, "many"))
		nbdkit_error("writers=many: Only the newest connection to a device can write. "
			     "Continuing without multi-conn. Remove the parameter.");
	return 0;
}

static int accept_device(const char *value)
{
	if (target.accepted_devices == RF_VOLUMES_MAX) {
		nbdkit_error("accept-device=%s: Too many accept-device= parameters. The "
			     "maximum is %u.",
			     value, RF_VOLUMES_MAX);
		return -1;
	}
	target.accepted_device[target.accepted_devices++] = value;
	return 0;
}

static int plugin_config(const char *key, const char *value)
{
	if ((!strcmp(key, "area") || !strcmp(key, "volume")) &&
	    (strstr(value, ";/") || strstr(value, "; /"))) {
		nbdkit_error(
			"%s=%s: Invalid list. Separate the paths with commas, not semicolons.",
			key, value);
		return -1;
	}
	if (!strcmp(key, "volume"))
		return parse_volume_param(value);
	if (!strcmp(key, "area"))
		return parse_area_param(value);
	if (!strcmp(key, "reads"))
		return set_reads(value);
	if (!strcmp(key, "writers"))
		return set_writers(value);
	if (!strcmp(key, "accept-device"))
		return accept_device(value);
	if (!strcmp(key, "key-file"))
		return (target.key_path = nbdkit_absolute_path(value)) ? 0 : -1;
	if (!strcmp(key, "state-dir"))
		return (target.state_dir = nbdkit_absolute_path(value)) ? 0 : -1;
	nbdkit_error("Unknown parameter %s. The valid parameters are volume, area, key-file, "
		     "state-dir, reads and accept-device.",
		     key);
	return -1;
}

static int plugin_config_complete(void)
{
	if (!target.area_paths.disks) {
		nbdkit_error("The area= parameter is missing. Specify the quorum disks with "
			     "area=PATH[,PATH...].");
		return -1;
	}
	if (!target.key_path) {
		nbdkit_error("The key-file= parameter is missing. Specify the cluster key file "
			     "with key-file=PATH.");
		return -1;
	}
	return 0;
}

/*
 * Raises the limit on open files to the hard limit, because each volume needs several file
 * descriptors (sync.h) and each connection needs one.
 */
static void raise_nofile_limit(void)
{
	struct rlimit r;

	if (getrlimit(RLIMIT_NOFILE, &r))
		return;
	r.rlim_cur = r.rlim_max;
	setrlimit(RLIMIT_NOFILE, &r);
}

static int plugin_get_ready(void)
{
	char err[512] = "";

	initial_pid = getpid();
	raise_nofile_limit();
	if (rf_state_dir_open(&target, err, sizeof(err))) {
		nbdkit_error("%s", err);
		return -1;
	}
	if (rf_key_file_open(&target, err, sizeof(err)) ||
	    rf_served_open(&target.initial, &target.area_paths, 0, err, sizeof(err))) {
		nbdkit_error("%s", err);
		return -1;
	}
	if (target.initial.area.super.incompat & RF_INCOMPAT_POOL) {
		nbdkit_error(
			"%s: The quorum area is a pool, which the NBD server cannot serve. "
			"Attach the pool's LUNs to all hosts, and use fence = reservation.",
			target.area_paths.disk[0]);
		return -1;
	}
	/* A majority of the quorum disks is open, so a missing disk is not fatal. */
	if (*err)
		nbdkit_error("%s. Continuing with the remaining quorum disks.", err);
	return rf_volumes_start(&target);
}

/*
 * Completes the startup. This callback runs in a new process unless nbdkit has the -f option,
 * and as another user if nbdkit has the -u option.
 */
static int plugin_after_fork(void)
{
	if (getpid() != initial_pid)
		rf_served_reset_locks(&target.initial);
	if (rf_key_file_after_fork(&target))
		return -1;
	rf_keepalive_init();
	rf_shutdown_start_thread();
	return rf_monitor_start(&target);
}

/*
 * Syncs all volumes and records the clean shutdown. nbdkit calls this function when all
 * connections are closed.
 */
static void plugin_cleanup(void)
{
	for (unsigned i = 0; i < target.volumes; i++)
		rf_restart_prepare(&target, &target.volume[i]);
}

static void plugin_unload(void)
{
	unsigned i;

	rf_monitor_stop();
	rf_shutdown_stop_thread();
	for (i = 0; i < target.volumes; i++)
		rf_volume_stop(&target.volume[i]);
	rf_area_close(&target.initial.area);
	rf_key_file_close();
	free(target.volume);
	target.volume = NULL;
	target.volumes = 0;
}

static void *plugin_open(int readonly)
{
	(void)readonly;
	rf_keepalive_on_open();
	return rf_export_open(&target, nbdkit_export_name());
}

static void plugin_close(void *handle)
{
	rf_export_close(handle);
}

/* Returns an empty export list, because the signed export names are credentials. */
static int plugin_list_exports(int readonly, int is_tls, struct nbdkit_exports *exports)
{
	(void)readonly;
	(void)is_tls;
	(void)exports;
	return 0;
}

static int64_t plugin_get_size(void *handle)
{
	const struct rf_export *e = handle;

	switch (e->conn.kind) {
	case RF_CONN_DATA:
		return (int64_t)e->device->bytes;
	case RF_CONN_QUORUM:
		return (int64_t)rf_area_bytes(e->area);
	case RF_CONN_STAT:
		return RF_STAT_BYTES;
	case RF_CONN_SHUT:
		break;
	}
	return 0;
}

/*
 * Returns the NBD export description. For a data export, this is the server's identity. For the
 * statistics (stat) export, it is the statistics text itself. Fencers poll the statistics of
 * each volume every second, and reading them during the NBD handshake is cheaper than a full
 * connection.
 */
static const char *plugin_export_description(void *handle)
{
	struct rf_export *e = handle;
	char text[RF_STAT_BYTES];

	/*
	 * Report this server's identity, so that the fencer can check which NBD server it has
	 * connected to.
	 */
	if (e->conn.kind == RF_CONN_DATA) {
		snprintf(text, sizeof(text),
			 "server=%016" PRIx64 " " RF_CONN_ONE_WRITER " " RF_CONN_SERIAL
			 "%" PRIx64,
			 e->volume->identity, e->writer.serial);
		return nbdkit_strdup_intern(text);
	}
	if (e->conn.kind != RF_CONN_STAT)
		return NULL;
	return nbdkit_strndup_intern(text, rf_stat_format(&target, e->volume, &e->owner, text));
}

static int plugin_block_size(void *handle, uint32_t *minimum, uint32_t *preferred,
			     uint32_t *maximum)
{
	const struct rf_export *e = handle;

	*minimum = *preferred = *maximum = 0;
	if (e->conn.kind == RF_CONN_QUORUM) {
		*minimum = e->area->super.sector_bytes;
		*preferred = e->area->super.id.stride_bytes;
		*maximum = 32u << 20;
	}
	return 0;
}

static bool is_data_export(const void *handle)
{
	return ((const struct rf_export *)handle)->conn.kind == RF_CONN_DATA;
}

static int plugin_can_write(void *handle)
{
	const struct rf_export *e = handle;

	return is_data_export(e) ||
	       (e->conn.kind == RF_CONN_QUORUM && !e->area->is_read_only[e->disk]);
}

static int plugin_can_trim(void *handle)
{
	return is_data_export(handle);
}

static int plugin_can_fua(void *handle)
{
	(void)handle;
	return NBDKIT_FUA_NATIVE;
}

/* Offers no multi-conn for a data export, because a device has one writer (reconnect.c). */
static int plugin_can_multi_conn(void *handle)
{
	return !is_data_export(handle);
}

static int finish_nbd_request(int rc)
{
	if (!rc)
		return 0;
	nbdkit_set_error(-rc);
	return -1;
}

static int read_stat_text(struct rf_export *e, void *buf, uint32_t count, uint64_t offset)
{
	char text[RF_STAT_BYTES];

	rf_stat_format(&target, e->volume, &e->owner, text);
	memcpy(buf, text + offset, count);
	return 0;
}

static int plugin_pread(void *handle, void *buf, uint32_t count, uint64_t offset,
			uint32_t flags)
{
	struct rf_export *e = handle;

	(void)flags;
	switch (e->conn.kind) {
	case RF_CONN_DATA:
		return finish_nbd_request(rf_data_read(e, buf, count, offset));
	case RF_CONN_QUORUM:
		return finish_nbd_request(rf_quorum_read(e->area, e->disk, buf, count, offset));
	case RF_CONN_STAT:
		return finish_nbd_request(read_stat_text(e, buf, count, offset));
	case RF_CONN_SHUT:
		break;
	}
	return finish_nbd_request(-EINVAL);
}

static int write_quorum(struct rf_export *e, const void *buf, uint32_t count, uint64_t offset)
{
	static const enum rf_refusal refusals[] = {
		[RF_QUORUM_SHAPE] = RF_REFUSE_QUORUM_SHAPE,
		[RF_QUORUM_READONLY] = RF_REFUSE_QUORUM_READONLY,
		[RF_QUORUM_NOT_OWN] = RF_REFUSE_QUORUM_NOT_OWN,
		[RF_QUORUM_INVALID] = RF_REFUSE_QUORUM_INVALID,
		[RF_QUORUM_ROLLBACK] = RF_REFUSE_QUORUM_ROLLBACK,
	};
	enum rf_quorum_verdict v;
	int rc = rf_quorum_write(e->area, e->disk, &e->conn, buf, count, offset, &v);

	if (v != RF_QUORUM_OK)
		rf_reject_log(&target.refused, refusals[v], "quorum", &e->conn, 0);
	return rc;
}

static int plugin_pwrite(void *handle, const void *buf, uint32_t count, uint64_t offset,
			 uint32_t flags)
{
	struct rf_export *e = handle;

	if (is_data_export(e))
		return finish_nbd_request(
			rf_data_write(e, buf, count, offset, flags & NBDKIT_FLAG_FUA));
	if (e->conn.kind == RF_CONN_QUORUM)
		return finish_nbd_request(write_quorum(e, buf, count, offset));
	return finish_nbd_request(-EPERM);
}

static int plugin_zero(void *handle, uint32_t count, uint64_t offset, uint32_t flags)
{
	/*
	 * Zero requests are not supported for a quorum disk. nbdkit then writes the zeros
	 * through plugin_pwrite(), which validates every write to the quorum area.
	 */
	if (!is_data_export(handle))
		return finish_nbd_request(-EOPNOTSUPP);
	return finish_nbd_request(rf_data_zero(
		handle, count, offset, flags & NBDKIT_FLAG_MAY_TRIM, flags & NBDKIT_FLAG_FUA));
}

static int plugin_trim(void *handle, uint32_t count, uint64_t offset, uint32_t flags)
{
	if (!is_data_export(handle))
		return finish_nbd_request(-EPERM);
	return finish_nbd_request(rf_data_trim(handle, count, offset, flags & NBDKIT_FLAG_FUA));
}

static int plugin_flush(void *handle, uint32_t flags)
{
	(void)flags;
	/*
	 * Only exports of volume data need a flush. On an export of a quorum disk, each write
	 * is durable before it is acknowledged.
	 */
	return is_data_export(handle) ? finish_nbd_request(rf_data_flush(handle)) : 0;
}

static struct nbdkit_plugin plugin = {
	.name = "ringfence",
	.longname = "ringfence fencing NBD server",
	.version = RF_VERSION,
	.description = "Serve ringfence volumes and refuse writes from former leaders",
	.config = plugin_config,
	.config_complete = plugin_config_complete,
	.config_help =
		"area=PATH[,PATH...]  (required) Use these quorum disks\n"
		"key-file=PATH        (required) Read the cluster keys from this file\n"
		"volume=NAME:PATH[,PATH...]  Serve this volume; may be repeated\n"
		"state-dir=DIR        Store the server identity and epochs across restarts\n"
		"accept-device=ID     Serve this device although it is not the formatted one\n"
		"reads=open|refuse    Allow or refuse reads after an epoch ends (default open)",
	.get_ready = plugin_get_ready,
	.after_fork = plugin_after_fork,
	.cleanup = plugin_cleanup,
	.unload = plugin_unload,
	.list_exports = plugin_list_exports,
	.open = plugin_open,
	.close = plugin_close,
	.get_size = plugin_get_size,
	.export_description = plugin_export_description,
	.block_size = plugin_block_size,
	.can_write = plugin_can_write,
	.can_flush = plugin_can_write,
	.can_trim = plugin_can_trim,
	.can_fua = plugin_can_fua,
	.can_fast_zero = plugin_can_trim,
	.can_multi_conn = plugin_can_multi_conn,
	.pread = plugin_pread,
	.pwrite = plugin_pwrite,
	.zero = plugin_zero,
	.trim = plugin_trim,
	.flush = plugin_flush,
	.errno_is_preserved = 1,
};

struct nbdkit_plugin *plugin_init(void);
NBDKIT_REGISTER_PLUGIN(plugin)
