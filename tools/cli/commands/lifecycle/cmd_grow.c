/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements `ringfence grow`. Every host must see the new size before the leader grows the
 * filesystem, because a host with a smaller device could not mount it after a failover.
 */
#include <string.h>

#include "daemon/service/definition.h"
#include "lifecycle.h"
#include "tools/cli/lib/disk/disk.h"
#include "tools/cli/output.h"

static const char *config_path = RF_CONFIG_PATH, *step;
static bool local_only;
static struct rf_config config;

static const struct opt opts[] = {
	{"local", NULL, "Work only on this host; run this on the leader last", OPT_FLAG,
	 &local_only, NULL},
	{HOSTS_OPT_SSH},
	{"config", "FILE", "Read the node configuration from FILE; default " RF_CONFIG_PATH,
	 OPT_CONFIG, &config_path, NULL},
	{"step", "NAME", "Run one step on this host; the command uses this option through ssh",
	 OPT_TEXT, &step, NULL},
	{0},
};

/* Finds the volume that a service name or volume name refers to. `name` may be NULL. */
static int find_volume_to_grow(const char *name, uint32_t *index)
{
	static struct rf_service service;
	char error[RF_SERVICE_ERROR_BYTES];

	if (name && !step && is_valid_name(name) && !rf_service_load(&service, name, error))
		name = service.volume;
	*index = name ? rf_config_find_volume(&config, name) : 0;
	if (*index == config.volumes)
		return fail(RF_EXIT_NO_SUCH,
			    "'%s' is neither a service nor a volume nor a pool. Run `ringfence "
			    "status` to "
			    "list them.",
			    name);
	if ((name || config.volumes == 1) &&
	    rf_config_find_fence(&config.volume[*index], RF_CAP_USES_SERVER))
		return fail(RF_EXIT_CONFIG,
			    "Volume %s cannot grow online, because it is on an NBD server. "
			    "Enlarge the device on that server and restart the server.",
			    config.volume[*index].name);
	return 0;
}

/* Reads the offset of the volume's data. Fails if the quorum area limits the volume's size. */
static int read_data_offset(const struct rf_config_volume *v, uint64_t *offset_bytes)
{
	struct rf_volume_desc desc = {0};
	struct disk_set set;
	uint32_t number;
	int rc = disk_set_open_configured(&set, &config.area[v->area]);

	if (rc)
		return rc;
	if (!disk_set_find_volume(&set, v->name, &desc, &number))
		rc = fail(RF_EXIT_NO_SUCH,
			  "Volume %s was not found in the quorum area. Run `ringfence verify`.",
			  v->name);
	else if (desc.data_bytes)
		rc = fail(
			RF_EXIT_NO,
			"Volume %s has a fixed size, because it was formatted on one device "
			"with the quorum area. Run `ringfence change --volume-grow %s` first.",
			v->name, v->name);
	*offset_bytes = desc.data_offset_bytes;
	disk_set_close(&set);
	return rc;
}

static bool is_local_leader(const struct rf_config_volume *v)
{
	const struct host_command query = {
		.argv = HOST_ARGV("ringfence", "-q", "is-leader", "--", v->name),
		.timeout_ms = HOST_STEP_MS,
		.captures_errors = true};

	return !host_run(hosts_local(), &query, NULL);
}

/* Rescans the volume's devices on this host, and prints their sizes as JSON. */
static int run_rescan_step(const struct rf_config_volume *v)
{
	struct json_object *doc = out_doc(), *devices = out_array(doc, "devices");
	int rc = 0;

	for (uint32_t i = 0; !rc && i < v->devices; i++) {
		const char *path = rf_config_device(&config, v, i);
		struct json_object *row = out_row(devices);

		out_text(row, "device", path);
		out_u64(row, "old_bytes", grow_get_device_bytes(path));
		rc = grow_rescan_device(path);
		out_u64(row, "bytes", grow_get_device_bytes(path));
	}
	out_bool(doc, "leader", !v->is_pool && is_local_leader(v));
	out_print(doc);
	return rc;
}

static int run_content_step(const struct rf_config_volume *v)
{
	uint64_t offset_bytes = 0;
	int rc = read_data_offset(v, &offset_bytes);

	if (!rc && !is_local_leader(v))
		rc = fail(RF_EXIT_AGAIN,
			  "%s is no longer the leader of %s. Run the command again.",
			  hosts_local()->name, v->name);
	for (uint32_t i = 0; !rc && i < v->devices; i++)
		rc = grow_volume_content(&config, v, i, i ? 0 : offset_bytes);
	return rc;
}

/* Prints the sizes of one device, and fails if an earlier host saw a size other than this. */
static int compare_device_size(const struct host *host, struct json_object *row,
			       uint64_t *expected_bytes)
{
	struct json_object *now = json_object_object_get(row, "bytes"),
			   *old = json_object_object_get(row, "old_bytes");
	const char *device = json_row_text(row, "device");
	uint64_t bytes = json_object_get_uint64(now);
	char old_text[32], text[32];
	const char *size = out_value(now, OUT_BYTES, text, sizeof(text));

	if (bytes == json_object_get_uint64(old))
		note("%s: The size of %s is unchanged at %s.", host->name, device, size);
	else
		note("%s: The size of %s has changed from %s to %s.", host->name, device,
		     out_value(old, OUT_BYTES, old_text, sizeof(old_text)), size);
	out_note_change(bytes != json_object_get_uint64(old));
	if (*expected_bytes && *expected_bytes != bytes)
		return fail(RF_EXIT_AGAIN,
			    "The hosts see different sizes for %s, so the filesystem was not "
			    "grown. Check the LUN on the array and run the command again.",
			    device);
	*expected_bytes = bytes;
	return 0;
}

/* Runs the rescan step on a host, and adds its results to `row`. */
static int rescan_on_host(const struct host *host, const char *volume, struct json_object *row,
			  uint64_t bytes[RF_DEVICES_MAX])
{
	const struct host_command command = {.argv = HOST_ARGV("ringfence", "grow", "--step",
							       "rescan", "--config",
							       config_path, "--", volume),
					     .timeout_ms = HOST_STEP_MS};
	struct json_object *reply = NULL, *devices;
	int rc = host_run_json(host, &command, &reply);

	devices = json_object_object_get(reply, "devices");
	if (rc)
		rc = host_report_failure(host, rc, "rescan the devices");
	else if (!json_object_is_type(devices, json_type_array) ||
		 json_object_array_length(devices) > RF_DEVICES_MAX)
		rc = fail(RF_EXIT_BAD_DATA,
			  "%s: The list of devices is invalid. Install the same release of "
			  "ringfence on all hosts.",
			  host->name);
	for (size_t i = 0; !rc && i < json_object_array_length(devices); i++)
		rc = compare_device_size(host, json_object_array_get_idx(devices, i),
					 &bytes[i]);
	out_text(row, "host", host->name);
	out_bool(row, "leader", json_row_flag(reply, "leader"));
	json_object_object_add(row, "devices", json_object_get(devices));
	json_object_put(reply);
	return rc;
}

static int grow_on_hosts(const struct rf_config_volume *v, struct json_object *rows)
{
	const char *volume = v->name;
	uint64_t bytes[RF_DEVICES_MAX] = {0};
	const struct host *leader = NULL;
	struct host_list hosts;

	hosts_list(&config, &hosts);
	for (const struct host *h = hosts.host; h < hosts.host + hosts.count; h++) {
		struct json_object *row;
		int rc;

		if (local_only && !h->is_local)
			continue;
		row = out_row(rows);
		rc = rescan_on_host(h, volume, row, bytes);
		if (rc)
			return rc;
		if (json_row_flag(row, "leader"))
			leader = h;
	}
	if (v->is_pool) {
		note("%s If a device of pool %s is an LVM physical volume, then run `pvresize` "
		     "for it on one host.",
		     local_only ? "Run this command on all other hosts too."
				: "All hosts see the same sizes.",
		     volume);
		return 0;
	}
	if (leader)
		return host_run_step(
			leader, "grow the volume",
			HOST_ARGV("ringfence", "grow", "--json", tool.quiet ? "-q" : "--local",
				  "--step", "content", "--config", config_path, "--", volume));
	if (!local_only)
		return fail(RF_EXIT_NOBODY_LEADS,
			    "Volume %s has no leader, so its filesystem was not grown. Check "
			    "`ringfence status` and run the command again.",
			    volume);
	note("This host is not the leader of %s. To grow the filesystem, run this command on "
	     "the leader after all other hosts.",
	     volume);
	return 0;
}

static int grow_and_report(const struct rf_config_volume *v, struct json_object *doc)
{
	int rc;

	out_text(doc, "volume", v->name);
	rc = grow_on_hosts(v, out_array(doc, "hosts"));
	out_bool(doc, "complete", !rc);
	return rc;
}

/* Returns the first nonzero exit code. */
static int grow_all_volumes(struct json_object *doc)
{
	struct json_object *rows = out_array(doc, "volumes");
	int first = 0;

	for (const struct rf_config_volume *v = config.volume;
	     v < config.volume + config.volumes; v++) {
		int rc = 0;

		if (rf_config_find_fence(v, RF_CAP_USES_SERVER))
			note("Volume %s is skipped, because it is on an NBD server.", v->name);
		else
			rc = grow_and_report(v, out_row(rows));
		first = first ?: rc;
	}
	out_bool(doc, "complete", !first);
	return first;
}

static int run_grow(int argc, char **argv)
{
	uint32_t index = 0;
	int rc = hosts_load_config(&config, config_path)
			 ?: find_volume_to_grow(argc ? argv[0] : NULL, &index);
	const struct rf_config_volume *v = &config.volume[index];
	struct json_object *doc;

	if (rc)
		return rc;
	if (step && !strcmp(step, "rescan"))
		return run_rescan_step(v);
	if (step && !strcmp(step, "content"))
		return run_content_step(v);
	if (step)
		return fail(RF_EXIT_USAGE, "Invalid step '%s'. See ringfence-grow(8).", step);
	if (!config.hosts && !local_only)
		return fail(RF_EXIT_CONFIG,
			    "The other hosts are unknown, because %s has no `hosts` key. Run "
			    "`ringfence grow --local %s` on each host, and on the leader last.",
			    config_path, v->name);
	rc = local_only ? operation_lock() : membership_begin_operation(&config);
	if (rc)
		return rc;
	operation_detach();
	doc = out_doc();
	rc = argc || config.volumes == 1 ? grow_and_report(v, doc) : grow_all_volumes(doc);
	out_end(doc);
	return rc;
}

const struct command_handler cmd_grow = {.opts = opts, .run = run_grow, .is_operation = true};
