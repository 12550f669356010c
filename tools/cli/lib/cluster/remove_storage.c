/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the steps of `ringfence remove` that change the shared storage. The reservation is
 * released before the wipe, because only the quorum area identifies the cluster's keys.
 */
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>

#include "daemon/lib/config/host_match.h"
#include "daemon/lib/config/fence_args.h"
#include "daemon/lib/sys/helper.h"
#include "remove_storage.h"
#include "join_data.h"
#include "tools/cli/lib/fence/node_alive.h"

/* The hosts on which the command stops the daemon. */
struct managed_hosts {
	const struct host_list *hosts;
	bool may_run; /* True until the command has stopped their daemons. */
};

bool remove_is_down(const struct removal *r, uint32_t node, const struct liveness_report *slots)
{
	for (unsigned i = 0; i < r->down.count; i++) {
		struct rf_host_match match = {.wanted = r->down.item[i]};
		uint64_t id;

		for (uint32_t n = 1; n <= r->config.hosts; n++)
			rf_host_match_add(&match, n, r->config.host[n - 1]);
		for (uint32_t n = 1; slots && n <= slots->nodes; n++)
			rf_host_match_add(&match, n, slots->host[n]);
		if (!parse_u64(match.wanted, 10, &id))
			id = match.is_ambiguous ? 0 : match.node;
		if (id == node)
			return true;
		if (match.is_ambiguous)
			note("--down %s does not apply to node %u, because the name is "
			     "ambiguous.",
			     match.wanted, node);
	}
	return false;
}

int remove_open_remaining_disks(const struct rf_config_area *area, struct disk_set *set)
{
	const char *configured[RF_DISKS_MAX] = {NULL}, *const * paths;
	char *remaining[RF_DISKS_MAX];
	unsigned count = area->disks;
	int found = 0;

	for (unsigned i = 0; i < count; i++)
		configured[i] = area->disk[i];
	paths = disk_resolve_paths(configured, &count);
	for (unsigned i = 0; i < count; i++) {
		struct disk d;
		int rc = disk_open(&d, paths[i], O_RDONLY);

		if (rc)
			return rc;
		rc = disk_locate(&d, RF_LOCATE_QUICK);
		if (d.found != FOUND_NOTHING)
			remaining[found++] = (char *)paths[i];
		disk_close(&d);
		if (rc)
			return rc;
	}
	set->count = 0;
	return found ? disk_set_open_any(set, found, remaining) : 0;
}

static bool has_host_with_node(const struct host_list *hosts, uint32_t node)
{
	for (uint32_t i = 0; i < hosts->count; i++)
		if (hosts->host[i].node == node)
			return true;
	return false;
}

static int check_nodes_stopped(const struct removal *r, const struct disk_set *set,
			       const struct managed_hosts *managed)
{
	static struct liveness_report report;
	bool was_quiet = tool.quiet;

	tool.quiet = !tool.verbose;
	node_alive_watch_all(set, &report);
	tool.quiet = was_quiet;
	for (uint32_t node = 1; node <= report.nodes; node++) {
		const char *name = *report.host[node] ? report.host[node] : "unknown host";
		bool is_managed = has_host_with_node(managed->hosts, node);

		if (report.liveness[node] == LIVENESS_FREE || (is_managed && managed->may_run))
			continue;
		if (report.liveness[node] == LIVENESS_ALIVE)
			return fail(RF_EXIT_UNSAFE,
				    "Refusing to remove the cluster, because node %u (%s) is "
				    "running. Run `ringfence remove %s --local` on that host "
				    "first.",
				    node, name, r->config.cluster);
		/* A pool keeps the slot of a dead host that was retired. */
		if (!is_managed && !cluster_is_slot_spare(set, node) &&
		    !remove_is_down(r, node, &report))
			return fail(RF_EXIT_UNSAFE,
				    "Refusing to remove the cluster, because node %u (%s) has "
				    "not shut down cleanly and may be running. If that host is "
				    "powered off, add `--down %u`.",
				    node, name, node);
	}
	return 0;
}

static int check_area_removable(const struct removal *r, const struct disk_set *set,
				const struct managed_hosts *managed)
{
	if (strcmp(set->area.super.cluster_name, r->config.cluster))
		return fail(RF_EXIT_BAD_DATA,
			    "%s: The quorum area belongs to cluster '%s', not '%s'. Use "
			    "--local to remove only the configuration of this host.",
			    set->disk[0].path, set->area.super.cluster_name, r->config.cluster);
	if (set->disk[0].area_moved)
		return 0;
	return disk_set_check_no_change(set) ?: check_nodes_stopped(r, set, managed);
}

typedef int (*area_action)(const struct removal *r, uint32_t area, const struct disk_set *set);

/* Calls `action` for each configured area that passes the checks or is already wiped. */
static int for_each_removable_area(const struct removal *r, const struct managed_hosts *managed,
				   area_action action)
{
	int rc = 0;

	for (uint32_t i = 0; !rc && i < r->config.areas; i++) {
		struct disk_set set;

		rc = remove_open_remaining_disks(&r->config.area[i], &set);
		if (rc)
			break;
		rc = set.count ? check_area_removable(r, &set, managed) : 0;
		rc = rc ?: action(r, i, &set);
		if (set.count)
			disk_set_close(&set);
	}
	return rc;
}

static int print_data_offsets(const struct removal *r, uint32_t area,
			      const struct disk_set *set)
{
	for (uint32_t i = 0; set->count && i < r->config.volumes; i++) {
		const struct rf_config_volume *v = &r->config.volume[i];
		struct rf_volume_desc desc;
		uint32_t number;

		if (v->area == area &&
		    disk_set_find_configured(set, &r->config, v, &desc, &number) &&
		    desc.data_offset_bytes)
			note("The data of volume %s starts after the quorum area. Without "
			     "ringfence, mount its device with `-o offset=%" PRIu64 "`.",
			     v->name, desc.data_offset_bytes);
	}
	return 0;
}

int remove_check_storage(const struct removal *r, const struct host_list *hosts)
{
	return for_each_removable_area(r, &(struct managed_hosts){hosts, true},
				       print_data_offsets);
}

int remove_release_volume(const struct rf_config *c, const struct rf_config_volume *v,
			  const struct disk_set *set)
{
	const struct rf_driver_facts *driver = rf_config_find_fence(v, RF_CAP_RESERVES_DEVICE);
	static struct rf_fence_args args;
	const struct host_command command = {.argv = (const char *const *)args.argv,
					     .timeout_ms = HOST_STEP_MS};
	struct rf_volume_desc desc;
	struct host_output output;
	uint32_t number;
	int status;

	if (!driver)
		return 0;
	args.count = 0;
	rf_fence_args_add(&args, "%s", rf_helper_path("ringfence-fencer"));
	rf_fence_args_add(&args, "--release");
	rf_fence_args_add(&args, "%s", driver->name);
	if (set->count && disk_set_find_configured(set, c, v, &desc, &number))
		rf_fence_args_add_driver(&args, c, v, driver, &set->area.super, number);
	else
		for (uint32_t i = 0; i < v->devices; i++)
			rf_fence_args_add(&args, "device=%s", rf_config_device(c, v, i));
	status = host_run(hosts_local(), &command, &output);
	for (char *rest = output.text, *line; (line = strsep(&rest, "\n"));)
		if (*line)
			note("%s", line);
	host_output_free(&output);
	return status ? host_report_failure(hosts_local(), status,
					    "remove the reservation keys")
		      : 0;
}

static int release_area_volumes(const struct removal *r, uint32_t area,
				const struct disk_set *set)
{
	int rc = 0;

	for (uint32_t i = 0; !rc && i < r->config.volumes; i++)
		if (r->config.volume[i].area == area)
			rc = remove_release_volume(&r->config, &r->config.volume[i], set);
	return rc;
}

/*
 * `ringfence wipe` needs --force for a crashed node, which the caller has checked to be down.
 * A partition or map on the data beside the area does not prevent the removal.
 */
static int wipe_area_disks(const struct removal *r, const struct disk_set *set)
{
	const char *argv[9 + RF_DISKS_MAX] = {"ringfence", "wipe",           "-q",
					      "--yes",     "--force",        "--ignore-busy",
					      "--cluster", r->config.cluster};

	for (unsigned i = 0; i < set->count; i++)
		argv[8 + i] = set->disk[i].path;
	return set->count ? host_run_step(hosts_local(), "run `ringfence wipe`", argv) : 0;
}

static int clear_area_storage(const struct removal *r, uint32_t area,
			      const struct disk_set *set)
{
	return release_area_volumes(r, area, set) ?: wipe_area_disks(r, set);
}

int remove_clear_storage(const struct removal *r, const struct host_list *stopped)
{
	return for_each_removable_area(r, &(struct managed_hosts){stopped, false},
				       clear_area_storage);
}
