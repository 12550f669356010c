/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Adds a data LUN to a volume or pool or removes it, on one host after another.
 *
 * In a pool, a host with the longer list can evict a host with either list (rule
 * EVICT_EXTRA_LUN). This host is therefore the last to add a LUN and the first to remove one,
 * so that all others can evict it if it fails. If another host fails, the command gives the
 * remaining hosts the longer list.
 *
 * The leader of a volume is the last to change its list. Programs then cannot use a new LUN
 * before every standby fences it, and the leadership ends at most once.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "config_steps.h"
#include "daemon/lib/format/fence_caps.h"
#include "tools/cli/lib/cluster/array_risks.h"
#include "tools/cli/lib/cluster/join_data.h"
#include "tools/cli/lib/cluster/remove_storage.h"
#include "tools/cli/lib/disk/default_disks.h"
#include "tools/cli/lib/disk/luns.h"
#include "tools/cli/lib/service/all_hosts.h"
#include "tools/cli/output.h"
#include "tools/common/control_client.h"

/* A host of a pool that fails during its step cannot be evicted until this time has passed. */
#define POOL_STEP_MS 30000u

struct device_change {
	const struct rf_config_volume *v;
	struct device_request request; /* Has the paths under which all hosts list the LUNs. */
	struct lun added, removed;
	struct host_list hosts;
	/* The length of a volume's new list, and the number of the added LUN; 0 = unknown. */
	int64_t devices, number;
};

/* Fails if the same command gives a LUN different numbers on two hosts. */
static int compare_numbers(struct device_change *c, const struct host *host,
			   struct json_object *result)
{
	const int64_t devices =
		json_object_get_int64(json_object_object_get(result, "devices"));
	const int64_t number = json_object_get_int64(json_object_object_get(result, "number"));

	if (c->devices && (devices != c->devices || number != c->number))
		return fail(RF_EXIT_UNSAFE,
			    "%s and %s list different devices for volume %s. Repeat any "
			    "interrupted change, or give both hosts the list of the leader.",
			    c->hosts.host[0].name, host->name, c->v->name);
	c->devices = devices;
	c->number = number;
	return 0;
}

static int run_lun_step(struct device_change *c, const struct host *host,
			const struct device_request *r, bool is_check)
{
	const char *argv[14] = {"ringfence", "change",   "--json",
				"--local",   "--config", disk_config()->file[0],
				c->v->name};
	const struct host_command command = {
		.argv = argv,
		.timeout_ms = is_check || host->is_local || !c->v->is_pool ? HOST_STEP_MS
									   : POOL_STEP_MS,
		.captures_errors = true};
	struct json_object *result;
	const char **next = argv + 7;
	int rc;

	if (r->add)
		*next++ = "--device-add", *next++ = r->add;
	if (r->remove)
		*next++ = "--device-remove", *next++ = r->remove;
	if (r->renumbers && !c->v->is_pool)
		*next++ = "--renumber";
	if (is_check)
		*next = "--dry-run";
	rc = service_relay_step(host, "change the list of LUNs", &command, &result);
	out_note_change(tool.is_dry_run && json_row_flag(result, "changed"));
	if (!rc && is_check && !c->v->is_pool)
		rc = compare_numbers(c, host, result);
	json_object_put(result);
	return rc;
}

/* Adds a LUN on those of the first `count` hosts of a pool that respond, in reverse order. */
static int add_pool_lun(struct device_change *c, uint32_t count, const char *path)
{
	int rc, worst = 0;

	while (count--)
		if ((rc = run_lun_step(c, &c->hosts.host[count],
				       &(struct device_request){.add = path}, false)))
			worst = rc;
	return worst;
}

static int release_removed_lun(const struct rf_config_volume *v, const char *path)
{
	struct rf_config_volume lun = *v;
	struct disk_set set;
	int rc = cluster_open_area(&set, disk_config(), v->area);

	if (rc)
		return rc;
	lun.devices = 1;
	lun.missing_devices = 0;
	snprintf(lun.device, sizeof(lun.device), "%s", path);
	rc = remove_release_volume(disk_config(), &lun, &set);
	disk_set_close(&set);
	if (!rc || !v->missing_devices)
		return rc;
	note("%s keeps its reservation, which is normal for a failed disk.", path);
	return 0;
}

/* Moves the leader to the end of the hosts from `first` on. It can change during the command.
 */
static void postpone_leader(struct device_change *c, uint32_t first)
{
	struct host *last = &c->hosts.host[c->hosts.count - 1];
	const struct status_volume *v = NULL;
	struct control_status s = {0};

	if (install_is_daemon_running() && !control_get_status(&s))
		v = control_find_volume(&s, c->v->name);
	for (struct host *h = &c->hosts.host[first]; v && v->has_leader && h < last; h++)
		if (h->node == v->owner) {
			const struct host leader = *h;

			*h = *last;
			*last = leader;
		}
	control_status_free(&s);
}

static int change_hosts(struct device_change *c)
{
	const char *removed = c->request.remove;

	if (c->v->is_pool && !removed)
		return add_pool_lun(c, c->hosts.count, c->request.add);
	for (uint32_t i = 0; i < c->hosts.count; i++) {
		int rc;

		if (!c->v->is_pool)
			postpone_leader(c, i);
		rc = run_lun_step(c, &c->hosts.host[i], &c->request, false);
		if (rc && c->v->is_pool)
			add_pool_lun(c, i, removed);
		if (rc)
			return rc;
	}
	return !removed || access(removed, F_OK) ? 0 : release_removed_lun(c->v, removed);
}

static int compare_local_first(const void *a, const void *b)
{
	return ((const struct host *)b)->is_local - ((const struct host *)a)->is_local;
}

/* Applies the tests of `ringfence init` to a LUN that no host uses yet. */
static int test_added_lun(const struct rf_config_volume *v, const char *path)
{
	static struct fence_facts facts = {.has_quorum_disk = true};
	const struct accepted_risks accepted = {v->accepts_untested_array, v->accepts_key_loss,
						true};
	struct rf_volume_desc desc;
	const char *refusal;
	struct disk_set set;
	uint32_t number = 0;
	bool is_begun;
	int rc;

	if (!rf_config_find_fence(v, RF_CAP_RESERVES_DEVICE))
		return 0;
	rc = cluster_open_area(&set, disk_config(), v->area);
	if (rc)
		return rc;
	facts.is_pool = v->is_pool;
	array_probe_run(&facts.probe, path, v->is_pool);
	is_begun = (v->is_pool ||
		    disk_set_find_configured(&set, disk_config(), v, &desc, &number)) &&
		   array_probe_has_volume_key(&facts.probe, &set.area.super, number);
	disk_set_close(&set);
	if (is_begun)
		return 0;
	rc = fence_test_device(&facts, path);
	if (rc)
		return rc;
	if (fence_choose(&facts, fence_find_choice("reservation"), &refusal))
		return array_check_risks(&facts, path, &accepted);
	return fail(RF_EXIT_UNSAFE,
		    "%s: The LUN cannot be fenced, because %s. Use another array.", path,
		    rf_array_find_defect(&facts.array)
			    ?: "its persistent reservations do not work");
}

/* Replaces *path with the name under which all hosts list the LUN. */
static int name_lun(const struct rf_config_volume *v, struct lun *lun, const char **path)
{
	const uint32_t index = devices_find_lun(v, *path);
	int rc;

	if (index < v->devices) {
		*path = rf_config_device(disk_config(), v, index);
		return 0;
	}
	if (rf_config_find_fence(v, RF_CAP_USES_SERVER) && access(*path, F_OK))
		return 0;
	rc = lun_open(lun, *path);
	if (rc)
		return rc;
	disk_close(&lun->disk);
	*path = lun->shared_path;
	return 0;
}

static int inspect_luns(struct device_change *c)
{
	struct device_request *r = &c->request;
	/* A LUN that no longer exists can still be removed. */
	const bool has_removed = r->remove && !access(r->remove, F_OK);
	int rc = r->add ? name_lun(c->v, &c->added, &r->add) : 0;

	if (!rc && has_removed)
		rc = name_lun(c->v, &c->removed, &r->remove);
	rc = rc ?: devices_check_change(r, c->v);
	if (!rc && has_removed && !c->v->missing_devices &&
	    !rf_config_find_fence(c->v, RF_CAP_USES_SERVER))
		rc = devices_check_not_physical_volume(r->remove);
	return rc || !r->add ? rc : test_added_lun(c->v, r->add);
}

static int confirm_change(const struct device_change *c)
{
	if (devices_change_ends_epoch(c->v, c->request.renumbers))
		note("The change stops the programs of volume %s, and starts them again.",
		     c->v->name);
	if (!c->request.remove)
		return 0;
	return prompt_for_confirmation(
		c->request.yes, "The data on this LUN will no longer be protected. Remove it?");
}

static void report_change(const struct device_change *c)
{
	const struct device_request *r = &c->request;
	struct json_object *doc = out_doc();
	const char *verb = r->dry_run ? "can be" : "was";
	char number[32] = "";

	out_text(doc, "pool", c->v->is_pool ? c->v->name : NULL);
	out_text(doc, "volume", c->v->is_pool ? NULL : c->v->name);
	out_text(doc, "added", r->add);
	out_text(doc, "removed", r->remove);
	out_int_if(doc, "number", c->number, c->number);
	out_end(doc);
	if (c->number)
		snprintf(number, sizeof(number), " as device %d", (int)c->number);
	if (r->remove)
		install_print("%s %s removed from %s %s on all hosts.", r->remove, verb,
			      rf_config_section(c->v), c->v->name);
	if (r->add)
		install_print("%s %s added to %s %s%s on all hosts.", r->add, verb,
			      rf_config_section(c->v), c->v->name, number);
}

int devices_change(const struct device_request *r)
{
	static struct device_change c;
	int rc = devices_find_section(r, &c.v);

	if (rc)
		return rc;
	if (!disk_config()->hosts)
		return fail(RF_EXIT_CONFIG,
			    "%s does not list the other hosts in [cluster] hosts. Run this "
			    "command with --local on each host%s.",
			    disk_config()->file[0], c.v->is_pool ? "" : ", on the leader last");
	c.request = *r;
	rc = membership_begin_operation(disk_config()) ?: inspect_luns(&c);
	hosts_list(disk_config(), &c.hosts);
	qsort(c.hosts.host, c.hosts.count, sizeof(*c.hosts.host), compare_local_first);
	for (uint32_t i = 0; !rc && i < c.hosts.count; i++)
		rc = run_lun_step(&c, &c.hosts.host[i], &c.request, true);
	if (rc)
		return fail(rc, "No host was changed.");
	if (!r->dry_run) {
		rc = confirm_change(&c);
		if (rc)
			return rc;
		operation_detach();
		rc = change_hosts(&c);
		if (rc)
			return fail(rc, "The change is not complete. Correct the error, and "
					"run this command again.");
	}
	report_change(&c);
	return 0;
}
