/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Builds and signs the export name of a volume. See export_name.h. */
#include <errno.h>
#include <ini.h>
#include <stdio.h>
#include <string.h>

#include "daemon/lib/device_label.h"
#include "daemon/lib/config/last_valid.h"
#include "daemon/lib/format/fence_caps.h"
#include "tools/common/control_client.h"
#include "export_name.h"

#define CONFIG_PATH "/etc/ringfence/ringfence.conf"
#define KEY_PATH "/etc/ringfence/key"

struct export_options export_options = {.config_path = CONFIG_PATH, .device = 1};

static int on_key_file_setting(void *user, const char *section, const char *name,
			       const char *value)
{
	if (!strcmp(section, "auth") && !strcmp(name, "key-file"))
		snprintf(user, 4096, "%s", value);
	return 1;
}

/*
 * Gets the path of the key file from the daemon's configuration file and its conf.d directory.
 * If the configuration has errors, falls back to the key-file setting in the main configuration
 * file. Returns an exit code.
 */
static int read_configured_key_path(char path[4096])
{
	static struct rf_config loaded;
	char err[512];
	int rc = rf_config_load_in_force(&loaded, export_options.config_path, NULL, NULL, err,
					 sizeof(err));

	if (!rc)
		snprintf(path, 4096, "%s", loaded.key_file);
	if (!rc || (rc == -ENOENT && !export_options.config_given))
		return 0;
	if (rc != -EINVAL || ini_parse(export_options.config_path, on_key_file_setting, path))
		return fail(
			rc == -EACCES ? RF_EXIT_PERMISSION : RF_EXIT_CONFIG,
			"%s\nFix the configuration, or specify the key file with --key-file.",
			err);
	note("%s\nContinuing with the key file %s.", err, path);
	return 0;
}

static int load_signing_keys(struct rf_keys *keys)
{
	char path[4096] = KEY_PATH, err[512];
	int rc = export_options.key_file ? 0 : read_configured_key_path(path);

	if (rc)
		return rc;
	rc = rf_keys_load(keys, export_options.key_file ? export_options.key_file : path, err,
			  sizeof(err));
	if (!rc)
		return 0;
	return fail(rc == -EACCES ? RF_EXIT_PERMISSION : RF_EXIT_CONFIG, "%s", err);
}

/*
 * Selects the epoch for the NBD export name and returns an exit code. The export types "quorum"
 * and "stat" may use epoch 0, because they cannot write volume data.
 */
static int select_connection_epoch(const struct rf_ctl_lease *v, const struct rf_ctl_member *a,
				   struct rf_conn *conn)
{
	bool is_owner = v->owner == conn->node && v->owner_incarnation == conn->incarnation;

	conn->epoch = export_options.epoch_given ? export_options.epoch
		      : is_owner                 ? v->epoch
						 : 0;
	if (export_options.epoch_given || is_owner || conn->kind == RF_CONN_QUORUM ||
	    conn->kind == RF_CONN_STAT)
		return 0;
	return fail(RF_EXIT_NO,
		    "%s: Node %u of cluster '%s' does not own epoch %llu (the owner is node "
		    "%u), so it is not the leader of this volume. Run this command on the "
		    "leader, or specify an epoch with `ringfence nbd-name --epoch`.",
		    v->name, conn->node, a->cluster, (unsigned long long)v->epoch, v->owner);
}

static int build_connection_id(const struct rf_ctl_lease *v, const struct rf_ctl_member *a,
			       struct rf_conn *conn)
{
	memcpy(conn->area, a->area_uuid, sizeof(conn->area));
	conn->volume = v->volume;
	conn->node = export_options.node_given ? export_options.node : a->node;
	conn->incarnation =
		export_options.incarnation_given ? export_options.incarnation : a->incarnation;
	if (!conn->node || conn->node > RF_NODES_MAX)
		return fail(RF_EXIT_BAD_VALUE,
			    "--node %u: The node ID is out of range. Use 1 to %u.", conn->node,
			    RF_NODES_MAX);
	return select_connection_epoch(v, a, conn);
}

static void on_device_fence_row(void *at, const union rf_ctl_packet *p)
{
	if (p->h.kind == RF_CTL_ROW_DEVICE)
		*(uint32_t *)at = p->device.at;
}

/*
 * Checks that the NBD server is the configured fence of the volume, and returns an exit code.
 * With any other fence, writes through the NBD server would bypass that fence. `fence = expiry`
 * causes only a warning, because that setting blocks no writes anyway.
 */
static int check_target_fence(const char *volume)
{
	struct rf_ctl_request request;
	uint32_t at = 0;
	int rc = control_init_request(&request, RF_CTL_DEVICES, volume);

	rc = rc ?: control_query(&request, on_device_fence_row, &at);
	if (rc || rf_fencer_has(at, RF_CAP_USES_SERVER))
		return rc;
	if (!at) {
		note("%s: With fence = expiry, a new leader does not wait for the previous "
		     "leader's writes on the NBD server, so stale writes may reach the device "
		     "after a failover. Set fence = target.",
		     volume);
		return 0;
	}
	return fail(RF_EXIT_CONFIG,
		    "%s: The volume does not have fence = target, so writes to an NBD server "
		    "would bypass its fence. Use the path that `ringfence devices %s` prints.",
		    volume, volume);
}

static void sign_name(const struct rf_conn *conn, const struct rf_keys *keys,
		      char name[RF_CONN_NAME_BYTES])
{
	char first[RF_CONN_NAME_BYTES];

	rf_conn_name(first, conn, keys);
	rf_numbered_device_name(name, RF_CONN_NAME_BYTES, first, export_options.device);
}

int export_sign(const struct rf_conn *conn, char name[RF_CONN_NAME_BYTES])
{
	struct rf_keys keys;
	int rc = load_signing_keys(&keys);

	if (!rc)
		sign_name(conn, &keys, name);
	explicit_bzero(&keys, sizeof(keys));
	return rc;
}

int export_find(const char *volume, struct rf_conn *conn, char name[RF_CONN_NAME_BYTES])
{
	struct rf_ctl_lease lease;
	struct rf_ctl_member member;
	struct rf_keys keys;
	int rc;

	if (!export_options.device || export_options.device > RF_DEVICES_MAX)
		return fail(RF_EXIT_BAD_VALUE,
			    "--device %u: The device number is out of range. Use 1 to %u.",
			    export_options.device, RF_DEVICES_MAX);
	rc = load_signing_keys(&keys);
	if (rc)
		return rc;
	rc = control_get_membership(volume, &lease, &member);
	if (!rc && conn->kind == RF_CONN_DATA && !export_options.epoch_given)
		rc = check_target_fence(volume);
	if (!rc)
		rc = build_connection_id(&lease, &member, conn);
	if (!rc)
		sign_name(conn, &keys, name);
	explicit_bzero(&keys, sizeof(keys));
	return rc;
}
