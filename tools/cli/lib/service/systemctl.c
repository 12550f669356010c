/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Controls units with systemctl(1), and reads their state and configuration over D-Bus. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <systemd/sd-daemon.h>

#include "systemctl.h"
#include "tools/cli/lib/hosts/hosts.h"

#define COMMAND_TIMEOUT_S 60

bool systemd_is_running(void)
{
	return sd_booted() > 0;
}

int systemctl_try(const char *const *argv, unsigned seconds)
{
	const struct host_command command = {argv, .timeout_ms = seconds * 1000,
					     .activity = ""};

	return host_run(hosts_local(), &command, NULL);
}

int systemctl_run(const char *verb, const char *unit)
{
	const char *argv[] = {"systemctl", verb, "--", unit, NULL};

	if (!systemctl_try(argv, COMMAND_TIMEOUT_S))
		return 0;
	return fail(RF_EXIT_UNREACHABLE,
		    "`systemctl %s%s%s` failed or timed out after %u s. Run `ringfence status` "
		    "to check the services.",
		    verb, unit ? " " : "", unit ?: "", COMMAND_TIMEOUT_S);
}

struct unit_query {
	struct rf_bus_object object;
	struct unit_state *next;
};

static void store_unit_state(const struct rf_bus_unit *unit, void *ctx)
{
	struct unit_query *q = ctx;
	struct rf_bus_object *o = &q->object;
	struct unit_state *u = q->next++;
	char text[PATH_MAX];

	snprintf(u->load, sizeof(u->load), "%s", unit->load);
	snprintf(u->active, sizeof(u->active), "%s", unit->active);
	snprintf(u->sub, sizeof(u->sub), "%s", unit->sub);
	u->job = unit->job_id;
	o->path = unit->path;
	u->changed_us = rf_bus_get_number(o, "Unit.StateChangeTimestampMonotonic", 't');
	if (strcmp(strrchr(unit->name, '.'), ".service"))
		return;
	snprintf(u->result, sizeof(u->result), "%.23s",
		 rf_bus_get_text(o, "Service.Result", text));
	snprintf(u->text, sizeof(u->text), "%.255s",
		 rf_bus_get_text(o, "Service.StatusText", text));
	u->exit_code = rf_bus_get_number(o, "Service.ExecMainCode", 'i');
	u->exit_status = rf_bus_get_number(o, "Service.ExecMainStatus", 'i');
	u->pid = rf_bus_get_number(o, "Service.MainPID", 'u');
}

bool systemd_query_units(struct unit_state *unit, unsigned units, unsigned seconds)
{
	char **names = check_alloc(calloc(units + 1, sizeof(*names)));
	struct unit_query q = {.next = unit};
	bool is_complete;

	for (unsigned i = 0; i < units; i++)
		names[i] = unit[i].name;
	/* ListUnitsByNames loads each unit, and omits only an invalid name (dbus-manager.c). */
	is_complete =
		rf_bus_connect(&q.object.bus, RF_BUS_DIRECT, seconds * 1000) &&
		rf_bus_list_units(q.object.bus, names, false, store_unit_state, &q) >= 0 &&
		!q.object.has_failed && q.next == unit + units;
	rf_bus_close(&q.object.bus);
	free(names);
	return is_complete;
}

int systemd_query_own_unit(const char *owner, const char *suffix, bool *is_active)
{
	struct unit_state u = {0};

	snprintf(u.name, sizeof(u.name), "ringfence-%s%s", owner, suffix);
	if (systemd_is_running() && !systemd_query_units(&u, 1, SYSTEMCTL_QUERY_S))
		return systemd_fail_query(u.name);
	*is_active = !strcmp(u.active, "active");
	return 0;
}

int systemd_fail_query(const char *unit)
{
	return fail(RF_EXIT_UNREACHABLE,
		    "%s: Failed to query the state of the unit. Check that `systemctl status` "
		    "works.",
		    unit);
}

struct rf_bus_object systemd_open_unit(const char *unit)
{
	struct rf_bus_object o = {0};
	char *path = NULL;

	o.has_failed = !rf_bus_connect(&o.bus, RF_BUS_DIRECT, SYSTEMCTL_QUERY_S * 1000) ||
		       sd_bus_path_encode(RF_SYSTEMD_PATH "/unit", unit, &path) < 0;
	o.path = path;
	return o;
}

int systemd_close_unit(struct rf_bus_object *o, const char *unit)
{
	rf_bus_close(&o->bus);
	free((char *)o->path);
	return o->has_failed ? systemd_fail_query(unit) : 0;
}
