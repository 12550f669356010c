/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Creates and checks the data that a host needs to join a cluster. */
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/lib/area/device_id.h"
#include "initiators.h"
#include "join_data.h"
#include "tools/cli/lib/disk/output_file.h"
#include "tools/cli/lib/fence/mailbox.h"
#include "tools/cli/lib/disk/luns.h"
#include "daemon/lib/config/host_match.h"
#include "host_entry.h"
#include "tools/cli/lib/checks/array_test.h"
#include "tools/cli/lib/format/site.h"
#include "tools/cli/lib/hosts/remote.h"
#include "tools/cli/json_input.h"
#include "tools/cli/output.h"
#include "tools/cli/lib/service/copy.h"

#define JOIN_FORMAT "ringfence-join-1"

typedef int (*join_device_visitor)(struct json_object *devices, const char *path);

/* A node that sets node-id can run under an ID that `hosts` leaves empty. */
bool cluster_is_slot_spare(const struct disk_set *set, uint32_t node)
{
	struct mailbox_state mailbox;
	struct rf_slot slot;

	if (node > set->area.super.id.nodes)
		return true;
	if (!mailbox_read_slot(set, node, &slot))
		return false;
	mailbox_read(set, node, &mailbox);
	return slot.state == RF_SLOT_FREE || (mailbox.stops && mailbox.stop->confirmed_off &&
					      mailbox.stop->incarnation == slot.incarnation);
}

uint32_t cluster_find_spare_node(const struct rf_config *config, const struct disk_set *area)
{
	uint32_t node = 1;

	while (node <= config->hosts &&
	       (*config->host[node - 1] || !cluster_is_slot_spare(area, node)))
		node++;
	return node;
}

int cluster_open_area(struct disk_set *set, const struct rf_config *config, uint32_t area)
{
	unsigned count = config->area[area].disks;
	const char *configured[RF_DISKS_MAX] = {0}, *const * paths;
	char err[1024];
	int rc;

	for (unsigned i = 0; i < count; i++)
		configured[i] = config->area[area].disk[i];
	paths = disk_resolve_paths(configured, &count);
	rc = disk_set_open(set, (int)count, (char **)paths);
	if (rc)
		return fail(rc,
			    "The quorum area of cluster '%s' is not usable on this host. Check "
			    "that the array presents the same LUNs to all hosts.",
			    config->cluster);
	/* The area grows when a new host is added. */
	if (config->node > set->area.super.id.nodes ||
	    !rf_config_check_superblock(config, area, &set->area.super, err, sizeof(err)))
		return 0;
	disk_set_close(set);
	return fail(RF_EXIT_CONFIG, "%s", err);
}

/*
 * Appends the UUID that each quorum area had when it was formatted. A migration preserves it.
 */
static int list_area_uuids(const struct rf_config *config, struct json_object *array)
{
	for (uint32_t i = 0; i < config->areas; i++) {
		struct disk_set set;
		char uuid[37];
		int rc = cluster_open_area(&set, config, i);

		if (rc)
			return rc;
		out_uuid_text(uuid, rf_super_origin(&set.area.super));
		json_object_array_add(array, json_object_new_string(uuid));
		disk_set_close(&set);
	}
	return 0;
}

static int visit_join_devices(const struct rf_config *c, join_device_visitor visit,
			      struct json_object *devices)
{
	int rc = 0;

	for (uint32_t v = 0; v < c->volumes; v++)
		for (uint32_t i = 0; i < c->volume[v].devices && !rc; i++)
			rc = visit(devices, rf_config_device(c, &c->volume[v], i));
	for (uint32_t a = 0; a < c->areas; a++)
		for (uint32_t i = 0; i < c->area[a].disks && !rc; i++)
			rc = visit(devices, c->area[a].disk[i]);
	return rc;
}

static int export_device_identity(struct json_object *devices, const char *path)
{
	struct json_object *row;
	struct disk d;
	int rc = disk_open(&d, path, O_RDONLY);

	if (rc)
		return rc;
	row = out_object(devices, path);
	out_text(row, "id", d.device_id);
	out_int(row, "size_bytes", (int64_t)d.size_bytes);
	disk_close(&d);
	return 0;
}

static int export_config_and_keys(struct json_object *doc, struct rf_config *config)
{
	char err[1024], key_text[KEYS_TEXT_BYTES], *text = hosts_read_file(RF_CONFIG_PATH);
	struct rf_keys keys;
	int rc;

	if (!text)
		return fail(RF_EXIT_CONFIG,
			    "%s: Failed to read %s: %m. Run `ringfence init` on %s first, or "
			    "join through another host.",
			    hosts_local()->name, RF_CONFIG_PATH, hosts_local()->name);
	out_text(doc, "config", text);
	rc = rf_config_parse(config, RF_CONFIG_PATH, text, strlen(text), NULL, NULL, err,
			     sizeof(err));
	free(text);
	if (rc || rf_keys_load(&keys, config->key_file, err, sizeof(err)))
		return fail(RF_EXIT_CONFIG, "%s: %s", hosts_local()->name, err);
	keys_to_text(&keys, key_text);
	out_text(doc, "keys", key_text);
	explicit_bzero(key_text, sizeof(key_text));
	explicit_bzero(&keys, sizeof(keys));
	return 0;
}

static void export_inflight_times(const struct rf_config *config, struct json_object *array)
{
	for (uint32_t i = 0; i < config->areas; i++)
		json_object_array_add(
			array, json_object_new_int64(site_derive_inflight_ms(config, i)));
}

int join_data_export(struct json_object *doc)
{
	static struct rf_config config;
	struct disk_set area;
	char *results = hosts_read_file(rf_array_results_path);
	int rc;

	out_text(doc, "format", JOIN_FORMAT);
	json_object_object_add(doc, "array_results",
			       results ? json_object_new_string(results) : NULL);
	free(results);
	rc = export_config_and_keys(doc, &config);
	if (!rc && config.hosts) {
		struct json_object *hosts = out_array(doc, "pool_hosts");

		for (uint32_t i = 0; i < config.hosts; i++)
			json_object_array_add(hosts, json_object_new_string(config.host[i]));
	}
	if (!rc)
		rc = visit_join_devices(&config, export_device_identity,
					out_object(doc, "devices"));
	rc = rc ?: list_area_uuids(&config, out_array(doc, "areas"));
	rc = rc ?: cluster_open_area(&area, &config, 0);
	if (rc)
		return rc;
	initiators_export(doc, &config, &area);
	export_inflight_times(&config, out_array(doc, "derived_inflight_ms"));
	out_int(doc, "spare_node", cluster_find_spare_node(&config, &area));
	out_text(doc, "ssh_command",
		 access(HOSTS_SSH_FILE, F_OK) ? NULL : hosts_get_ssh_command());
	service_export_all(out_array(doc, "services"));
	disk_set_close(&area);
	return 0;
}

static bool is_join_document(struct json_object *doc)
{
	return !strcmp(json_row_text(doc, "format"), JOIN_FORMAT);
}

/* The original standard output, if the join file is written there; otherwise -1. */
static int stream_fd = -1;

/* Reserves standard output for the join file. All other text goes to standard error. */
static int reserve_stdout(void)
{
	if (tool.json)
		return fail(RF_EXIT_USAGE, "--join-file - cannot be combined with --json.");
	stream_fd = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
	if (stream_fd < 0 || dup2(STDERR_FILENO, STDOUT_FILENO) < 0)
		return fail(RF_EXIT_IO, "Failed to redirect standard output: %m");
	return install.dry_run ? 0 : output_file_make_private(stream_fd, "Standard output");
}

int join_data_check_destination(const char *path)
{
	struct json_object *doc;
	struct stat st;
	bool is_join_file;

	if (output_file_is_stdout(path))
		return reserve_stdout();
	if (lstat(path, &st))
		return 0;
	doc = S_ISREG(st.st_mode) && st.st_size <= JSON_INPUT_MIB << 20
		      ? json_object_from_file(path)
		      : NULL;
	is_join_file = is_join_document(doc) || (S_ISREG(st.st_mode) && !st.st_size);
	json_object_put(doc);
	if (is_join_file)
		return 0;
	return fail(RF_EXIT_UNSAFE,
		    "%s exists and is not a join file. Specify another path with --join-file.",
		    path);
}

int join_data_write_file(const char *path)
{
	struct json_object *doc = out_doc();
	int rc = join_data_export(doc);

	if (!rc && stream_fd >= 0 && !install.dry_run && json_object_to_fd(stream_fd, doc, 0))
		rc = fail(RF_EXIT_IO, "Failed to write the join file to standard output: %m");
	if (!rc && stream_fd < 0)
		rc = install_file(path,
				  json_object_to_json_string_ext(doc, JSON_C_TO_STRING_PRETTY),
				  0600, "join-file");
	/* install_file() keeps a file that has this text already. */
	if (!rc && stream_fd < 0 && !install.dry_run && chmod(path, 0600))
		rc = fail(RF_EXIT_IO, "%s: Failed to set the mode 600: %m", path);
	json_object_put(doc);
	return rc;
}

/* Adds this host to a configuration that lacks it. Returns true if it did. */
static bool append_new_host(struct json_object *doc)
{
	struct json_object *hosts = json_object_object_get(doc, "pool_hosts");
	struct host_edit e = {.old_name = ""};
	char *text;

	if (!json_object_is_type(hosts, json_type_array))
		return false;
	for (; e.entries < json_object_array_length(hosts); e.entries++) {
		const char *name =
			json_object_get_string(json_object_array_get_idx(hosts, e.entries));

		if (name && rf_host_similarity(name, hosts_local()->name))
			return false;
	}
	e.node = (uint32_t)json_row_number(doc, "spare_node") ?: e.entries + 1;
	memcpy(e.replacement.name, hosts_local()->name, RF_HOST_BYTES - 1);
	text = host_entry_edit_text(&e, json_row_text(doc, "config"));
	out_text(doc, "config", text);
	free(text);
	return true;
}

int join_data_parse(struct join_data *data)
{
	struct rf_config *c = &data->config;
	char err[1024];

	if (!is_join_document(data->doc) ||
	    !json_object_is_type(json_object_object_get(data->doc, "initiators"),
				 json_type_object) ||
	    !keys_from_text(&data->keys, json_row_text(data->doc, "keys")))
		return fail(RF_EXIT_BAD_DATA,
			    "%s: The join data is invalid or incomplete. Use the same release "
			    "of ringfence on all hosts, and create a join file with `ringfence "
			    "init --join-file`.",
			    data->source);
	data->is_new_host = append_new_host(data->doc);
	data->array_results =
		json_object_get_string(json_object_object_get(data->doc, "array_results"));
	data->config_text = json_row_text(data->doc, "config");
	if (rf_config_parse(c, "ringfence.conf", data->config_text, strlen(data->config_text),
			    NULL, NULL, err, sizeof(err)))
		return fail(RF_EXIT_CONFIG,
			    "The configuration from %s is not valid on this host: %s Run "
			    "`ringfence join HOST` with a member as HOST.",
			    data->source, err);
	if (c->node != rf_config_find_host(c, hosts_local()->name))
		return fail(RF_EXIT_CONFIG,
			    "The configuration from %s sets node-id, so it is valid on only "
			    "one host. Replace that line with `hosts = NAME, NAME` in the "
			    "order of the node IDs, and try again.",
			    data->source);
	return 0;
}

static int compare_open_device(const struct disk *d, struct json_object *expected)
{
	uint64_t bytes = (uint64_t)json_row_number(expected, "size_bytes");
	const char *id = json_row_text(expected, "id");

	if (!*id != !*d->device_id || !rf_device_has_id(d->fd, d->device_id, id))
		return fail(RF_EXIT_UNSAFE,
			    "%s is a different LUN on this host. Its ID is '%s', but the "
			    "cluster uses '%s'. Map the same LUN to all hosts.",
			    d->path, d->device_id, id);
	if (*id)
		return lun_check_multipath(d->path);
	if (bytes != d->size_bytes)
		return fail(RF_EXIT_UNSAFE,
			    "%s is a different LUN on this host. It has %" PRIu64
			    " bytes, but the cluster's LUN has %" PRIu64
			    ". Map the same LUN to all hosts.",
			    d->path, d->size_bytes, bytes);
	note("%s: The device has no WWID or serial number, so only its size was compared. "
	     "Check that this path refers to the same device on all hosts.",
	     d->path);
	return 0;
}

static int compare_device_identity(struct json_object *devices, const char *path)
{
	struct disk d;
	int rc;

	if (access(path, F_OK))
		return fail(RF_EXIT_IO,
			    "%s: Failed to find the LUN on this host: %m. Map the LUN to this "
			    "host on the array, log in or rescan, and check that `multipath "
			    "-ll` shows the same WWIDs on all hosts.",
			    path);
	rc = disk_open(&d, path, O_RDONLY);
	if (rc)
		return rc;
	rc = compare_open_device(&d, json_object_object_get(devices, path));
	disk_close(&d);
	return rc;
}

int join_data_compare_devices(const struct join_data *data)
{
	return visit_join_devices(&data->config, compare_device_identity,
				  json_object_object_get(data->doc, "devices"));
}

int join_data_compare_areas(const struct join_data *data, const struct rf_config *config)
{
	struct json_object *expected = json_object_object_get(data->doc, "areas");
	struct json_object *found = check_alloc(json_object_new_array());
	int rc = list_area_uuids(config, found);

	/* Drop-in files can add further areas, which follow those of the main file. */
	if (!rc && config->areas > data->config.areas)
		json_object_array_del_idx(found, data->config.areas,
					  config->areas - data->config.areas);
	if (!rc && !json_object_equal(found, expected))
		rc = fail(RF_EXIT_UNSAFE,
			  "%s: The quorum area is not the one that %s describes. The device is "
			  "a different LUN, or it was formatted again. Check the LUN mapping, "
			  "and join with current data.",
			  config->area[0].disk[0], data->source);
	json_object_put(found);
	return rc;
}

int join_data_compare_timeouts(const struct join_data *data, uint32_t area,
			       const struct rf_super *super)
{
	struct json_object *times = json_object_object_get(data->doc, "derived_inflight_ms");
	uint32_t own_ms = site_derive_inflight_ms(&data->config, area);

	/*
	 * The area may have a shorter time than the member derives, because the user has chosen
	 * a profile or an array pause. That choice covers a host with the same timeouts.
	 */
	if (!json_object_is_type(times, json_type_array) ||
	    own_ms <= super->timing.inflight_ms ||
	    own_ms <= json_object_get_int64(json_object_array_get_idx(times, area)))
		return 0;
	return fail(
		RF_EXIT_UNSAFE,
		"%s: This host has longer storage timeouts than the member, so its writes can "
		"outlast the cluster's in-flight time of %u ms. Give all hosts the same "
		"multipath and transport settings, or run `ringfence change --in-flight %ums "
		"%s` on a member. Then join again.",
		data->config.area[area].disk[0], super->timing.inflight_ms, own_ms,
		data->config.area[area].disk[0]);
}
