/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Changes the list of data LUNs on this host. With `fence = reservation` alone, a reload
 * applies the list. Otherwise the daemon is restarted. With a gate or an NBD server, that ends
 * a leadership of the volume in order.
 */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "config_steps.h"
#include "daemon/lib/format/fence_caps.h"
#include "daemon/lib/status/fault_table.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/helper.h"
#include "daemon/service/local_request.h"
#include "daemon/service/steps/devices.h"
#include "tools/cli/lib/cluster/config_edit.h"
#include "tools/cli/lib/cluster/install.h"
#include "tools/cli/lib/disk/default_disks.h"
#include "tools/cli/lib/service/all_hosts.h"
#include "tools/cli/lib/service/systemctl.h"
#include "tools/cli/output.h"
#include "tools/common/control_client.h"
#include "tools/libringfence/pool.h"

#define SWITCH_MS 60000
#define POLL_MS 50
/* A leader can need a minute to fence a LUN that still has an older key. */
#define RELOAD_TIMEOUT "100s"

struct list_change {
	const struct rf_config_volume *v;
	const char *before[RF_DEVICES_MAX], *after[RF_DEVICES_MAX];
	struct list_edit edit;
	uint32_t added_number; /* Counted from 1; 0 = no LUN is added. */
	bool has_changed;
};

static void plan_list(struct list_change *c, const struct device_request *r)
{
	const struct rf_config_volume *v = c->v;
	const uint32_t removed = r->remove ? devices_find_lun(v, r->remove) : v->devices;
	const uint32_t listed = r->add ? devices_find_lun(v, r->add) : v->devices;
	const bool adds = r->add && listed == v->devices;

	c->edit = (struct list_edit){.section = v->name, .paths = c->after};
	for (uint32_t i = 0; i < v->devices; i++) {
		c->before[i] = rf_config_device(disk_config(), v, i);
		if (i != removed || adds)
			c->after[c->edit.count++] = i == removed ? r->add : c->before[i];
	}
	if (adds && removed == v->devices)
		c->after[c->edit.count++] = r->add;
	c->added_number = !r->add ? 0 : adds ? removed + 1 : listed + 1;
	c->has_changed = adds || removed < v->devices;
	c->edit.sets_numbering = !v->is_pool && !r->add && removed + 1 < v->devices;
	c->edit.numbering = v->numbering + 1;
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

struct list_comparison {
	const struct list_change *change;
	uint32_t rows;
	bool differs;
};

/* Only the LUN itself appears under its configured name. */
static void compare_device_row(void *arg, const union rf_ctl_packet *p)
{
	struct list_comparison *l = arg;
	const struct list_change *c = l->change;

	if (p->h.kind != RF_CTL_ROW_DEVICE)
		return;
	l->differs |= l->rows >= c->edit.count || (rf_config_has_only_reservation(c->v) &&
						   strcmp(p->device.path, c->after[l->rows]));
	l->rows++;
}

enum list_state : int { LIST_PENDING, LIST_IN_USE, LIST_UNUSABLE };

/* Tests whether the fence of the volume works with the new list, and stores any fault. */
static enum list_state query_volume_list(const struct list_change *c,
					 char fault[RF_CTL_TROUBLE_BYTES])
{
	struct list_comparison list = {.change = c};
	enum list_state state = LIST_PENDING;
	const struct status_volume *v = NULL;
	struct rf_ctl_request request;
	struct control_status s = {0};

	if (install_is_daemon_running() && !control_get_status(&s))
		v = control_find_volume(&s, c->v->name);
	if (v)
		snprintf(fault, RF_CTL_TROUBLE_BYTES, "%s", v->trouble);
	if (v && !strcmp(v->trouble_cause, rf_fault_types[RF_FAULT_FENCE].cause))
		state = LIST_UNUSABLE;
	else if (v && v->role != RF_ROLE_JOINING &&
		 (v->can || !rf_config_find_fence(c->v, RF_CAP_ENFORCES)) &&
		 !control_init_request(&request, RF_CTL_DEVICES, c->v->name) &&
		 !control_query(&request, compare_device_row, &list) && !list.differs &&
		 list.rows == c->edit.count)
		state = LIST_IN_USE;
	control_status_free(&s);
	return state;
}

static int await_list(const struct list_change *c)
{
	char fault[RF_CTL_TROUBLE_BYTES] = "";

	for (const long long end_ms = rf_boot_ms() + SWITCH_MS; rf_boot_ms() < end_ms;
	     tool_sleep_ms(POLL_MS)) {
		const enum list_state state =
			!c->v->is_pool ? query_volume_list(c, fault)
			: count_active_luns(c->v->name) == (int)c->edit.count ? LIST_IN_USE
									      : LIST_PENDING;

		if (state == LIST_IN_USE)
			return 0;
		if (state == LIST_UNUSABLE)
			return fail(RF_EXIT_IO, "The fence fails with the new list of LUNs. %s",
				    fault);
	}
	return fail(RF_EXIT_TIMED_OUT, "ringfenced does not use the new list of LUNs yet. %s",
		    *fault ? fault : "Run `ringfence status` to find the cause.");
}

/* Makes the daemon use the configured list. Clears *is_applied if the user must restart it. */
static int apply_lun_list(bool *is_applied)
{
	const struct host_command reload = {.argv = HOST_ARGV("ringfence", "reload", "--json",
							      "--timeout", RELOAD_TIMEOUT,
							      "--socket", tool.socket),
					    .timeout_ms = HOST_STEP_MS};
	struct json_object *doc;
	int rc = service_relay_step(hosts_local(), "reload the configuration", &reload, &doc);
	const bool needs_restart = json_row_flag(doc, "restart_needed");

	json_object_put(doc);
	*is_applied = !needs_restart || systemd_is_running();
	return rc || !needs_restart ? rc : install_restart_daemon();
}

static void restore_list(const struct list_change *c)
{
	static struct rf_config edited;

	if (!hosts_load_config(&edited, disk_config()->file[0]))
		config_edit_list(&edited,
				 &(struct list_edit){.section = c->v->name,
						     .count = c->v->devices,
						     .paths = c->before,
						     .sets_numbering = c->edit.sets_numbering,
						     .numbering = c->v->numbering});
}

/* The gate after the last one of the list would keep a LUN claimed. */
static int remove_surplus_gate(const struct list_change *c)
{
	const struct rf_driver_facts *driver = rf_config_find_fence(c->v, RF_CAP_MAPS_DEVICE);
	char gate[RF_CONFIG_GATE_BYTES], text[sizeof("/dev/mapper/") + sizeof(gate)];

	if (!driver)
		return 0;
	rf_config_gate(c->v, c->edit.count, gate, sizeof(gate));
	for (uint32_t i = 0; i < disk_config()->volumes; i++)
		if (!strcmp(disk_config()->volume[i].gate, gate))
			return 0;
	snprintf(text, sizeof(text), "/dev/mapper/%s", gate);
	if (access(text, F_OK))
		return 0;
	snprintf(text, sizeof(text), "name=%s", gate);
	return host_run_step(
		hosts_local(), "remove the gate of the device",
		HOST_ARGV(rf_helper_path("ringfence-fencer"), "--detach", driver->name, text));
}

/* Updates /dev/ringfence/VOLUME on a leader whose epoch has continued with the new list. */
static int refresh_service_devices(const struct list_change *c)
{
	const struct rf_config_volume *v = c->v;
	struct rf_local_reply reply;
	bool has_reply;
	int fd;

	if (devices_change_ends_epoch(v, c->edit.sets_numbering) ||
	    !rf_devices_get_epoch(v->name))
		return 0;
	fd = rf_local_request_send(RF_LOCAL_REFRESH, RF_LEVEL_DEVICES, v->name);
	has_reply = fd >= 0 && rf_local_request_receive(fd, SWITCH_MS, &reply);
	if (fd >= 0)
		close(fd);
	if (has_reply && !reply.code)
		return 0;
	return fail(RF_EXIT_AGAIN, "Failed to update " STEP_LINKS_DIR "/%s: %s", v->name,
		    has_reply ? reply.text : "The supervisor does not respond.");
}

/* Stores the epoch of this host that the change will end, or 0. Returns an exit code. */
static int find_ending_epoch(const struct list_change *c, uint64_t *epoch)
{
	struct status_volume v;
	int rc;

	*epoch = 0;
	if (!c->has_changed || !devices_change_ends_epoch(c->v, c->edit.sets_numbering) ||
	    !install_is_daemon_running())
		return 0;
	rc = control_get_volume(c->v->name, &v);
	if (!rc && v.role == RF_ROLE_ACTIVE)
		*epoch = v.epoch;
	return rc;
}

/* Waits for the orderly stop of that epoch, and reports a failure. */
static int check_stop(const struct list_change *c, uint64_t epoch)
{
	char text[RF_CTL_TEXT_BYTES] = "";
	struct rf_ctl_request request;
	int rc;

	if (!epoch || control_init_request(&request, RF_CTL_MOVE, c->v->name))
		return 0;
	request.node = disk_config()->node;
	request.epoch = epoch;
	while ((rc = control_query_text(&request, nullptr, nullptr, text)) == RF_EXIT_TIMED_OUT)
		tool_sleep_ms(POLL_MS);
	if (!rc)
		return 0;
	return fail(rc,
		    "%s: This host uses the new list of LUNs, but unsynced data may be lost. "
		    "%s Repeat the command for the other hosts.",
		    c->v->name, text);
}

static int switch_list(const struct list_change *c, const struct device_request *r)
{
	bool is_applied = false;
	uint64_t epoch;
	int rc = find_ending_epoch(c, &epoch) ?: config_edit_list(disk_config(), &c->edit);

	if (rc)
		return rc;
	if (!install_is_daemon_running())
		return r->remove ? remove_surplus_gate(c) : 0;
	rc = apply_lun_list(&is_applied);
	/* The host could not join at its next boot with a LUN that it has failed to fence. */
	if (rc)
		restore_list(c);
	if (rc || !is_applied)
		return rc;
	rc = await_list(c);
	if (c->v->is_pool)
		return rc;
	/* A host whose fence fails with the new list could not lead. */
	if (rc && r->add && c->has_changed) {
		restore_list(c);
		apply_lun_list(&is_applied);
	}
	return rc ?: (r->remove ? remove_surplus_gate(c) : 0) ?: refresh_service_devices(c) ?: check_stop(c, epoch);
}

int devices_change_here(const struct device_request *r)
{
	static struct list_change c;
	int rc = operation_lock() ?: devices_find_section(r, &c.v) ?: devices_check_change(r, c.v);
	struct json_object *doc;

	if (rc)
		return rc;
	if (r->dry_run && c.v->is_pool && count_active_luns(c.v->name) < 0)
		return fail(RF_EXIT_AGAIN,
			    "This host is not active in pool %s. Run `ringfence status` to "
			    "find the cause.",
			    c.v->name);
	plan_list(&c, r);
	out_note_change(r->dry_run && c.has_changed);
	if (!r->dry_run) {
		operation_detach();
		rc = switch_list(&c, r);
	}
	if (rc || c.v->is_pool)
		return rc;
	doc = out_doc();
	out_int(doc, "devices", c.edit.count);
	out_int_if(doc, "number", c.added_number, c.added_number);
	out_end(doc);
	return 0;
}
