/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Adds a data LUN to a pool or removes it, on one host after another.
 *
 * A host with the longer list can evict a host with either list (rule EVICT_EXTRA_LUN). This
 * host is therefore the last to add a LUN and the first to remove one, so that all others can
 * evict it if it fails. If another host fails, the command gives the remaining hosts the longer
 * list.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "config_steps.h"
#include "daemon/lib/area/multipath.h"
#include "daemon/lib/sys/clock.h"
#include "tools/cli/lib/cluster/array_risks.h"
#include "tools/cli/lib/cluster/config_edit.h"
#include "tools/cli/lib/cluster/join_data.h"
#include "tools/cli/lib/disk/default_disks.h"
#include "tools/cli/lib/disk/luns.h"
#include "tools/cli/lib/cluster/remove_storage.h"
#include "tools/cli/output.h"
#include "tools/cli/lib/service/all_hosts.h"
#include "tools/cli/lib/service/systemctl.h"
#include "tools/libringfence/pool.h"

/* A host that fails during its step cannot be evicted until this time has passed. */
#define STEP_MS 30000u
#define SWITCH_MS 60000
#define POLL_MS 50
#define LVM_LABEL_BYTES 2048u /* LVM puts its label in one of the first four sectors. */

/* Returns the index of a LUN in the pool's list, or pool->devices if it is not listed. */
static uint32_t find_pool_lun(const struct rf_config_volume *pool, const char *path)
{
	const dev_t device = rf_block_device_number(path);
	uint32_t i = 0;

	for (; i < pool->devices; i++) {
		const char *listed = rf_config_device(disk_config(), pool, i);

		if (!strcmp(listed, path) ||
		    (device && rf_block_device_number(listed) == device))
			break;
	}
	return i;
}

/* Returns the number of LUNs that the daemon uses, or -1 unless this host's lease is active. */
static int count_active_luns(const char *name)
{
	struct ringfence_pool_info *pool;
	int luns = !rfl_pool_find(tool.socket, name, &pool, NULL) && pool->epoch
			   ? (int)pool->devices
			   : -1;

	ringfence_pool_list_free(pool, 1);
	return luns;
}

static int check_lun_change(const struct device_request *r, const struct rf_config_volume *pool)
{
	const char *path = r->add ?: r->remove;
	const bool is_listed = find_pool_lun(pool, path) < pool->devices;
	const struct rf_config_volume *user = disk_find_user(disk_config(), path);

	if (user && !is_listed)
		return fail(RF_EXIT_UNSAFE,
			    "%s belongs to %s %s, but is not a data LUN of pool %s. Specify "
			    "another LUN.",
			    path, rf_config_section(user), user->name, pool->name);
	if (!r->add && is_listed && pool->devices == 1)
		return fail(RF_EXIT_UNSAFE,
			    "%s is the only LUN of pool %s. Add another LUN first.", path,
			    pool->name);
	if (r->add && !is_listed && pool->devices == RF_DEVICES_MAX)
		return fail(RF_EXIT_BAD_VALUE,
			    "Pool %s has the maximum of %u LUNs. Enlarge one with `ringfence "
			    "grow`.",
			    pool->name, RF_DEVICES_MAX);
	if (r->add && access(path, F_OK))
		return fail(RF_EXIT_IO,
			    "%s: Failed to find the LUN: %m. Map it to this host on the array, "
			    "and rescan.",
			    path);
	if (r->add)
		return is_listed ? 0 : lun_check_multipath(path) ?: lun_check_unused(path);
	return is_listed && !access(path, F_OK) ? lun_check_unused(path) : 0;
}

/* Makes the daemon use the configured list. Clears *is_applied if the user must restart it. */
static int apply_lun_list(bool *is_applied)
{
	const struct host_command reload = {.argv = HOST_ARGV("ringfence", "reload", "--json"),
					    .timeout_ms = HOST_STEP_MS};
	struct json_object *doc;
	int rc = service_relay_step(hosts_local(), "reload the configuration", &reload, &doc);
	const bool needs_restart = json_row_flag(doc, "restart_needed");

	json_object_put(doc);
	*is_applied = !needs_restart || systemd_is_running();
	return rc || !needs_restart ? rc : install_restart_daemon();
}

int pool_devices_change_here(const struct device_request *r)
{
	const char *before[RF_DEVICES_MAX], *after[RF_DEVICES_MAX];
	const struct rf_config_volume *pool = NULL;
	struct list_edit edit = {.paths = after};
	static struct rf_config edited;
	int rc = operation_lock() ?: disk_find_pool(r->pool, &pool) ?: check_lun_change(r, pool);
	bool is_applied = false;
	uint32_t index;

	if (rc || !pool)
		return rc;
	if (r->dry_run && count_active_luns(pool->name) < 0)
		return fail(RF_EXIT_AGAIN,
			    "This host is not active in pool %s. Run `ringfence status` to "
			    "find the cause.",
			    pool->name);
	index = find_pool_lun(pool, r->add ?: r->remove);
	out_note_change(r->dry_run && (index == pool->devices) == !!r->add);
	if (r->dry_run)
		return 0;
	operation_detach();
	edit.section = pool->name;
	for (uint32_t i = 0; i < pool->devices; i++) {
		before[i] = rf_config_device(disk_config(), pool, i);
		if (r->add || i != index)
			after[edit.count++] = before[i];
	}
	if (r->add && index == pool->devices)
		after[edit.count++] = r->add;
	rc = config_edit_list(disk_config(), &edit);
	if (rc || !install_is_daemon_running())
		return rc;
	rc = apply_lun_list(&is_applied);
	/* The host could not join at its next boot with a LUN that it has failed to fence. */
	if (rc && !hosts_load_config(&edited, disk_config()->file[0]))
		config_edit_list(&edited,
				 &(struct list_edit){pool->name, false, pool->devices, before});
	if (rc || !is_applied)
		return rc;
	for (long long end_ms = rf_boot_ms() + SWITCH_MS;
	     count_active_luns(pool->name) != (int)edit.count; tool_sleep_ms(POLL_MS))
		if (rf_boot_ms() > end_ms)
			return fail(RF_EXIT_TIMED_OUT,
				    "ringfenced does not use the new list of LUNs yet. Run "
				    "`ringfence status` to find the cause.");
	return 0;
}

static int run_lun_step(const struct host *host, const char *pool, const char *option,
			const char *path, bool is_check)
{
	const struct host_command command = {
		.argv = HOST_ARGV("ringfence", "change", "--json", "--local", "--config",
				  disk_config()->file[0], option, path, pool,
				  is_check ? "--dry-run" : NULL),
		.timeout_ms = is_check || host->is_local ? HOST_STEP_MS : STEP_MS,
		.captures_errors = true};
	struct json_object *result;
	int rc = service_relay_step(host, "change the list of LUNs", &command, &result);

	out_note_change(tool.is_dry_run && json_row_flag(result, "changed"));
	json_object_put(result);
	return rc;
}

/* Adds the LUN on all hosts that respond, in reverse order. */
static int add_lun_on_hosts(const struct host *hosts, uint32_t count, const char *pool,
			    const char *path)
{
	int rc, worst = 0;

	while (count--)
		if ((rc = run_lun_step(&hosts[count], pool, "--device-add", path, false)))
			worst = rc;
	return worst;
}

static int release_removed_lun(const struct rf_config_volume *pool, const char *path)
{
	struct rf_config_volume lun = *pool;
	struct disk_set set;
	int rc = cluster_open_area(&set, disk_config(), pool->area);

	if (rc)
		return rc;
	lun.devices = 1;
	snprintf(lun.device, sizeof(lun.device), "%s", path);
	rc = remove_release_volume(disk_config(), &lun, &set);
	disk_set_close(&set);
	return rc;
}

static int remove_lun_on_hosts(const struct host_list *hosts,
			       const struct rf_config_volume *pool, const char *path)
{
	for (uint32_t i = 0; i < hosts->count; i++) {
		int rc = run_lun_step(&hosts->host[i], pool->name, "--device-remove", path,
				      false);

		if (rc) {
			add_lun_on_hosts(hosts->host, i, pool->name, path);
			return rc;
		}
	}
	return access(path, F_OK) ? 0 : release_removed_lun(pool, path);
}

static int compare_local_first(const void *a, const void *b)
{
	return ((const struct host *)b)->is_local - ((const struct host *)a)->is_local;
}

/* Applies the tests of `ringfence init` to a LUN that no host of the pool uses yet. */
static int test_added_lun(const struct rf_config_volume *pool, const struct lun *lun)
{
	static struct fence_facts facts = {.is_pool = true, .has_quorum_disk = true};
	const struct accepted_risks accepted = {pool->accepts_untested_array,
						pool->accepts_key_loss, true};
	const char *refusal;
	struct disk_set set;
	bool is_begun;
	int rc;

	if (!rf_config_has_only_reservation(pool))
		return 0;
	rc = cluster_open_area(&set, disk_config(), pool->area);
	if (rc)
		return rc;
	array_probe_run(&facts.probe, lun->disk.path, true);
	is_begun = array_probe_has_pool_key(&facts.probe, &set.area.super, 0);
	disk_set_close(&set);
	if (is_begun)
		return 0;
	rc = fence_test_device(&facts, lun->disk.path);
	if (rc)
		return rc;
	if (fence_choose(&facts, fence_find_choice(pool->fence), &refusal))
		return array_check_risks(&facts, lun->disk.path, &accepted);
	return fail(RF_EXIT_UNSAFE,
		    "%s: The LUN cannot be fenced, because %s. Use another array.",
		    lun->disk.path,
		    rf_array_find_defect(&facts.array)
			    ?: "its persistent reservations do not work");
}

/*
 * An inactive LV on the LUN would be unprotected after the removal. libblkid is unsuitable
 * here, because it reads through the page cache, and another host may have written the label.
 */
static int check_not_physical_volume(const struct disk *d)
{
	char *start = disk_alloc_buffer(RF_STRIDE_MIN);
	int rc = disk_read(d, start, RF_STRIDE_MIN, 0);

	if (rc)
		rc = disk_fail_io(d, rc, "Failed to read the first sectors");
	else if (memmem(start, LVM_LABEL_BYTES, "LABELONE", strlen("LABELONE")))
		rc = fail(
			RF_EXIT_UNSAFE,
			"%s is an LVM physical volume. Run vgreduce and pvremove on it first.",
			d->path);
	free(start);
	return rc;
}

/* Tests the LUN, and stores the path under which all hosts list it. */
static int inspect_lun(const struct device_request *r, const struct rf_config_volume *pool,
		       struct lun *lun)
{
	const char *given = r->add ?: r->remove;
	const uint32_t index = find_pool_lun(pool, given);
	int rc = 0;

	/* A LUN that no longer exists can still be removed. */
	if (r->add || index == pool->devices || !access(given, F_OK)) {
		rc = lun_open(lun, given);
		if (rc)
			return rc;
		rc = check_lun_change(r, pool)
			     ?: r->add ? test_added_lun(pool, lun)
				       : check_not_physical_volume(&lun->disk);
		disk_close(&lun->disk);
	}
	if (index < pool->devices)
		strcpy(lun->shared_path, rf_config_device(disk_config(), pool, index));
	return rc;
}

int pool_devices_change(const struct device_request *r)
{
	const struct rf_config_volume *pool = NULL;
	static struct lun lun;
	const char *path = lun.shared_path;
	struct json_object *doc;
	struct host_list hosts;
	int rc = disk_find_pool(r->pool, &pool);

	if (!pool)
		return rc;
	if (!disk_config()->hosts)
		return fail(RF_EXIT_CONFIG,
			    "%s does not list the other hosts in [cluster] hosts. Run this "
			    "command with --local on each host.",
			    disk_config()->file[0]);
	rc = membership_begin_operation(disk_config()) ?: inspect_lun(r, pool, &lun);
	hosts_list(disk_config(), &hosts);
	qsort(hosts.host, hosts.count, sizeof(*hosts.host), compare_local_first);
	for (uint32_t i = 0; !rc && i < hosts.count; i++)
		rc = run_lun_step(&hosts.host[i], pool->name,
				  r->add ? "--device-add" : "--device-remove", path, true);
	if (rc)
		return fail(rc, "No host was changed.");
	if (r->remove && !r->dry_run)
		rc = prompt_for_confirmation(
			r->yes,
			"The pool will no longer protect the data on this LUN. Remove it?");
	if (!rc && !r->dry_run) {
		operation_detach();
		rc = r->add ? add_lun_on_hosts(hosts.host, hosts.count, pool->name, path)
			    : remove_lun_on_hosts(&hosts, pool, path);
		if (rc)
			return fail(rc, "The change is not complete. Correct the error, and "
					"run this command again.");
	}
	if (rc)
		return rc;
	doc = out_doc();
	out_text(doc, "pool", pool->name);
	out_text(doc, "added", r->add ? path : NULL);
	out_text(doc, "removed", r->remove ? path : NULL);
	out_end(doc);
	install_print("%s %s %s pool %s on all hosts.", path, r->dry_run ? "can be" : "was",
		      r->add ? "added to" : "removed from", pool->name);
	return 0;
}
