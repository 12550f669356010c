/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements the `ringfence doctor` checks of a pool's lock records and LVM volume groups. */
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "daemon/lib/sys/helper.h"
#include "doctor.h"
#include "tools/cli/output.h"
#include "tools/cli/lib/disk/pool_read.h"
#include "tools/cli/lib/disk/worker.h"
#include "tools/cli/lib/hosts/hosts.h"
#include "tools/cli/lib/service/systemctl.h"

#define LVMLOCKD_UNIT "lvmlockd.service"
#define LVM_TIMEOUT_MS 8000u
#define LVM_QUERY(...)                                         \
	((struct host_command){.argv = HOST_ARGV(__VA_ARGS__), \
			       .timeout_ms = LVM_TIMEOUT_MS,   \
			       .captures_errors = true})

static void check_lock_records(const struct disk_set *set, const char *pool)
{
	struct pool_locks locks;
	size_t unreadable = 0;

	worker_set_activity(set->disk[0].path, "reading the lock records");
	locks = pool_read_locks(set, NULL);
	for (size_t i = 0; i < locks.count; i++)
		unreadable += locks.list[i].is_unreadable;
	if (unreadable)
		doctor_report(
			DOCTOR_FAIL, "locks", pool, "Run `ringfence repair`.",
			"%zu lock record%s corrupt or unreadable, so lock requests can fail.",
			unreadable, unreadable == 1 ? " is" : "s are");
	else
		doctor_report(DOCTOR_PASS, "locks", pool, NULL,
			      "All lock records are readable.");
	free(locks.list);
}

static bool open_existing_lun(struct disk *lun, const char *path)
{
	return !access(path, R_OK) && !disk_open(lun, path, O_RDONLY);
}

/* Returns true if `path` is on one of the pool's LUNs. A reservation covers all partitions. */
static bool is_on_pool_lun(const struct rf_config *c, const struct rf_config_volume *pool,
			   const char *path)
{
	struct disk pv, device;
	bool is_found = false;

	if (!open_existing_lun(&pv, path))
		return false;
	for (uint32_t i = 0; i < pool->devices && !is_found; i++)
		if (open_existing_lun(&device, rf_config_device(c, pool, i))) {
			is_found = disk_is_same_lun(&pv, &device);
			disk_close(&device);
		}
	disk_close(&pv);
	return is_found;
}

static const char *get_pv_field(struct json_object *pvs, size_t i, const char *key)
{
	return json_row_text(json_object_array_get_idx(pvs, i), key);
}

/*
 * Checks the volume group whose physical volumes start at `first`. Returns the index after
 * them.
 */
static size_t check_volume_group(const struct rf_config *c, const struct rf_config_volume *pool,
				 struct json_object *pvs, size_t first)
{
	const char *uuid = get_pv_field(pvs, first, "vg_uuid");
	const char *name = get_pv_field(pvs, first, "vg_name");
	const char *inside = NULL, *outside = NULL;
	size_t i = first;

	for (; i < json_object_array_length(pvs) &&
	       !strcmp(get_pv_field(pvs, i, "vg_uuid"), uuid);
	     i++) {
		const char *pv = get_pv_field(pvs, i, "pv_name");

		if (is_on_pool_lun(c, pool, pv))
			inside = pv;
		else
			outside = pv;
	}
	if (!*name || !inside)
		return i;
	if (outside)
		doctor_report(DOCTOR_FAIL, "lvm", name,
			      "List every physical volume of the volume group as a `device` of "
			      "the pool on all hosts.",
			      "The volume group uses %s in pool %s, but also %s, which is not "
			      "in that pool. An evicted host could continue to write to %s.",
			      inside, pool->name, outside, outside);
	else if (strcmp(get_pv_field(pvs, first, "vg_lock_type"), "sanlock"))
		doctor_report(DOCTOR_WARN, "lvm", name,
			      "Convert it to a shared volume group. See ringfence-pools(7).",
			      "The volume group is in pool %s but does not use its locks, so "
			      "the pool does not prevent two hosts from activating the same "
			      "logical volume.",
			      pool->name);
	else
		doctor_report(
			DOCTOR_PASS, "lvm", name, NULL,
			"All physical volumes of this shared volume group are in pool %s.",
			pool->name);
	return i;
}

static void check_volume_groups(const struct rf_config *c, const struct rf_config_volume *pool)
{
	/* With --readonly, LVM reads the metadata without taking locks (pvs(8)). */
	const struct host_command query = LVM_QUERY(
		"lvm", "pvs", "--readonly", "--shared", "--foreign", "--reportformat=json",
		"--sort=vg_uuid", "--options=pv_name,vg_name,vg_uuid,vg_lock_type");
	struct json_object *doc, *pvs = NULL;
	int status;

	worker_set_activity(pool->name, "listing the LVM physical volumes");
	status = host_run_json(hosts_local(), &query, &doc);
	if (!status && doc && !json_pointer_get(doc, "/report/0/pv", &pvs) &&
	    json_object_is_type(pvs, json_type_array))
		for (size_t i = 0; i < json_object_array_length(pvs);)
			i = check_volume_group(c, pool, pvs, i);
	else if (status != HOST_NOT_FOUND)
		doctor_report(
			DOCTOR_SKIP, "lvm", pool->name,
			"Run `pvs --readonly --shared` as root to see the cause.",
			"The volume groups were not checked, because LVM failed or timed out.");
	json_object_put(doc);
}

/* Loads lvmlockd as its unit does. A later version may need a function that we lack. */
static void load_lvmlockd(char *const *environment)
{
	static const char *const test[] = {"LD_BIND_NOW=1", "sh", "-c",
					   "! command -v lvmlockd || exec lvmlockd --version",
					   NULL};
	struct host_command command = LVM_QUERY(NULL);
	struct host_output output;
	const char **argv;
	size_t count = 0;

	while (environment[count])
		count++;
	argv = check_alloc(malloc((1 + count) * sizeof(*argv) + sizeof(test)));
	argv[0] = "env";
	memcpy(mempcpy(argv + 1, environment, count * sizeof(*argv)), test, sizeof(test));
	command.argv = argv;
	if (host_run(hosts_local(), &command, &output))
		doctor_report(DOCTOR_FAIL, "lvm", "lvmlockd",
			      "Upgrade ringfence-lvm, or install a version of LVM that "
			      "ringfence-pools(7) lists.",
			      "The program does not start with the library of ringfence: %.*s",
			      (int)strcspn(output.errors, "\n"), output.errors);
	host_output_free(&output);
	free(argv);
}

static void check_lvmlockd_loads(void)
{
	struct rf_bus_object unit;
	bool uses_ringfence = false;
	char **environment;

	if (!systemd_is_running())
		return;
	unit = systemd_open_unit(LVMLOCKD_UNIT);
	environment = rf_bus_get_list(&unit, "Service.Environment");
	for (char **setting = environment; setting && *setting; setting++)
		uses_ringfence |= strstr(*setting, "ringfence") != NULL;
	if (systemd_close_unit(&unit, LVMLOCKD_UNIT))
		doctor_report(
			DOCTOR_SKIP, "lvm", "lvmlockd", "Check that `systemctl status` works.",
			"The program was not checked, because the query of its unit failed.");
	else if (uses_ringfence)
		load_lvmlockd(environment);
	rf_bus_free_list(environment);
}

static void check_global_lock(void)
{
	int status = host_run(hosts_local(),
			      &LVM_QUERY(rf_helper_path("lvm-setup"), "global-lock"), NULL);

	if (status == RF_EXIT_NO || status == RF_EXIT_CANNOT_TELL)
		doctor_report(DOCTOR_WARN, "lvm", "global-lock",
			      "Run `vgchange --lockstart`, and then `ringfence setup lvm VG`.",
			      "No %s volume group has the global lock, so commands such as "
			      "vgcreate and vgextend fail.",
			      status == RF_EXIT_NO ? "shared" : "started and readable");
}

/* Incus is safe only if it runs the lvchange of tools/lvm/incus. */
static void check_incus_path(void)
{
	static const char script[] =
		"pid=$(pidof -s incusd) && path=$(tr '\\0' '\\n' </proc/$pid/environ | grep "
		"^PATH=) || exit 0; command -v jq >/dev/null && grep -qs ringfence \"$(env "
		"\"$path\" sh -c 'command -v lvchange')\"";

	if (host_run(hosts_local(), &LVM_QUERY("sh", "-c", script), NULL))
		doctor_report(DOCTOR_WARN, "lvm", "incus",
			      "Install ringfence-lvm and jq, and restart incus.service. A "
			      "drop-in that sets its PATH must put /usr/libexec/incus first.",
			      "Incus does not fence a host before it restarts the instances of "
			      "that host, so two copies of an instance can write.");
}

void doctor_check_pools(struct doctor *d)
{
	bool has_data_luns = false;

	for (uint32_t i = 0; i < d->config.volumes; i++) {
		const struct rf_config_volume *v = &d->config.volume[i];
		const struct disk_set *set = &d->area[v->area].set;

		if (!v->is_pool)
			continue;
		if (rf_super_is_pool(&set->area.super) && rf_area_has_majority(&set->area))
			check_lock_records(set, v->name);
		if (v->devices)
			check_volume_groups(&d->config, v);
		has_data_luns |= v->devices != 0;
	}
	if (!has_data_luns)
		return;
	check_lvmlockd_loads();
	check_global_lock();
	check_incus_path();
}
