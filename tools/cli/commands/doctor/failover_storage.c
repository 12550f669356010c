/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Describes and checks this host's data devices for the failover test. See failover.h. */
#include <string.h>
#include <sys/param.h>

#include "daemon/lib/area/multipath.h"
#include "daemon/lib/area/path_count.h"
#include "daemon/lib/format/fence_caps.h"
#include "daemon/lib/inflight/transport.h"
#include "daemon/lib/sys/block.h"
#include "failover.h"

/* Adds the transport of the paths below `block`, unless sysfs does not show it. */
static void add_transport_name(struct json_object *row, struct rf_block *block)
{
	/* Each pair holds a parent directory and its transport. The last match counts. */
	static const char *const parents[][2] = {{"/virtio", "virtio"},
						 {"/session", "iscsi"},
						 {"/rport-", "fc"},
						 {"/end_device-", "sas"}};
	struct rf_block_iter slaves;
	char name[16];

	rf_block_to_whole_disk(block);
	for (size_t i = 0; i < sizeof(parents) / sizeof(*parents); i++)
		if (strstr(block->dir, parents[i][0]))
			out_text(row, "transport", parents[i][1]);
	if (rf_block_read(block, "device/transport", name, sizeof(name)) ||
	    rf_block_read(block, "device/nvme*/transport", name, sizeof(name)))
		out_format(row, "transport", "nvme-%s", name);
	rf_block_iter_begin(&slaves, block, RF_BLOCK_SLAVES);
	while (rf_block_iter_next(&slaves))
		add_transport_name(row, &slaves.block);
	rf_block_iter_end(&slaves);
}

static void add_attachment(struct json_object *row, const char *device)
{
	const dev_t number = rf_block_device_number(device);
	const struct rf_path_count paths = rf_count_paths("/sys", number, rf_read_map_status);
	struct rf_transport transport;
	struct rf_block block;

	out_null(row, "transport");
	if (!rf_block_find(&block, "/sys", number))
		add_transport_name(row, &block);
	rf_transport_of(device, &transport);
	out_text(row, "timeouts", *transport.settings ? transport.settings : NULL);
	out_int_if(row, "paths", paths.total, paths.total);
	out_int_if(row, "paths_working", paths.total, paths.working);
}

uint32_t failover_describe_devices(struct json_object *devices, const struct rf_config *config,
				   const struct rf_config_volume *v, uint32_t grace_ms)
{
	uint32_t wait_ms = 0;

	for (uint32_t i = 0; i < v->devices; i++) {
		const char *device = rf_config_device(config, v, i);
		struct json_object *row = out_row(devices);
		struct rf_flight flight;
		struct rf_array array;
		uint32_t ms = 0;

		array_describe(&array, device, v);
		out_text(row, "device", device);
		out_text(row, "fence", v->fence);
		out_text(row, "array", *array.name ? array.name : NULL);
		add_attachment(row, device);
		if (rf_config_find_fence(v, RF_CAP_RESERVES_DEVICE))
			ms = array_summarize(&(struct array_probe){0}, &array, grace_ms);
		else if (rf_config_find_fence(v, RF_CAP_MAPS_DEVICE) &&
			 !rf_flight_below_gate(device, true, &flight) &&
			 !rf_flight_is_unbounded(&flight))
			ms = (uint32_t)flight.ms;
		wait_ms = MAX(wait_ms, ms);
	}
	return wait_ms;
}

int failover_check_paths(struct json_object *paths, const struct rf_config_volume *v,
			 const char *device)
{
	static const char *const answers[] = {"unknown", "rejected", "accepted", "inactive"};
	const struct rf_path_count count =
		rf_count_paths("/sys", rf_block_device_number(device), rf_read_map_status);
	static struct array_probe t;
	struct rf_array array;
	int rc;

	array_describe(&array, device, v);
	rc = array_probe_check_fenced(&t, &array, device);
	for (unsigned i = 0; i < t.probed_paths; i++) {
		struct json_object *row = out_row(paths);

		out_text(row, "device", device);
		out_text(row, "path", t.path[i].name);
		out_text(row, "answer", answers[t.path[i].answer]);
	}
	if (!rc && count.working < count.total)
		return fail(RF_EXIT_CANNOT_TELL,
			    "%s: A failed path could not be checked. Repair it, and repeat the "
			    "test.",
			    device);
	return rc;
}
