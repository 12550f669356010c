/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Derives the state of a service from the properties in org.freedesktop.systemd1(5). A running
 * service costs one D-Bus call.
 */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>

#include "service_state.h"

struct service_query {
	sd_bus *bus;
	const struct service *service;
	enum rf_service_state state;
	char *text;
	bool is_leader_active, is_target_active, has_stopped_unit;
	/* Records which .service units run, in the order of the service's files. */
	bool is_running[SERVICE_FILES_MAX];
	unsigned units;
	/* Holds the object path of ringfence-leader@VOLUME.target. */
	char leader_path[3 * UNIT_NAME_BYTES];
};

/* Describes the last run of a unit. Times are on CLOCK_MONOTONIC, and 0 means never. */
struct unit_run {
	uint64_t leadership_us, start_us, active_us, stop_us, exit_us;
	int32_t exit_status;
	int remains_after_exit;
	char *result;
};

static bool read_unit_run(const struct service_query *q, const char *path, struct unit_run *r)
{
	const char *unit = RF_SYSTEMD ".Unit", *service = RF_SYSTEMD ".Service";
	const struct {
		const char *path, *interface, *name;
		char type;
		void *value;
	} all[] = {
		{q->leader_path, unit, "ActiveEnterTimestampMonotonic", 't', &r->leadership_us},
		{path, unit, "InactiveExitTimestampMonotonic", 't', &r->start_us},
		{path, unit, "ActiveEnterTimestampMonotonic", 't', &r->active_us},
		{path, unit, "ActiveExitTimestampMonotonic", 't', &r->stop_us},
		{path, service, "ExecMainExitTimestampMonotonic", 't', &r->exit_us},
		{path, service, "ExecMainStatus", 'i', &r->exit_status},
		{path, service, "RemainAfterExit", 'b', &r->remains_after_exit},
	};

	for (size_t i = 0; i < sizeof(all) / sizeof(*all); i++)
		if (rf_bus.get_property_trivial(q->bus, RF_SYSTEMD, all[i].path,
						all[i].interface, all[i].name, NULL,
						all[i].type, all[i].value) < 0)
			return false;
	return rf_bus.get_property_string(q->bus, RF_SYSTEMD, path, service, "Result", NULL,
					  &r->result) >= 0;
}

/*
 * Returns true if a unit that was active stopped on request. The result alone cannot show this,
 * because a program can exit with 0 by itself or fail during `systemctl stop`. After a request,
 * however, the unit leaves the active state before its main process exits.
 */
static bool was_stop_requested(const struct unit_run *r)
{
	if (!strcmp(r->result, "watchdog") || !strcmp(r->result, "oom-kill") ||
	    !strcmp(r->result, "start-limit-hit"))
		return false;
	return r->exit_us > r->stop_us || r->exit_us < r->active_us ||
	       (r->remains_after_exit && !strcmp(r->result, "success"));
}

static enum rf_service_state classify_unit_run(const struct service_query *q,
					       const struct rf_bus_unit *u,
					       const struct unit_run *r)
{
	bool has_failed = !strcmp(u->active, "failed");

	/* The unit did not start in this leadership, for example because a dependency failed.
	 */
	if (!has_failed && r->start_us < r->leadership_us)
		return q->is_target_active ? RF_SERVICE_FAILED : RF_SERVICE_STOPPED;
	if (r->active_us >= r->start_us)
		return was_stop_requested(r) ? RF_SERVICE_STOPPED : RF_SERVICE_FAILED;
	/* The unit never became active. Its start was cancelled, has failed, or was its only
	 * job. */
	if (r->exit_status == SIGTERM && (!has_failed || !strcmp(r->result, "signal")))
		return RF_SERVICE_STOPPED;
	if (!has_failed)
		return RF_SERVICE_RUNNING;
	/* The generated units use EX_CONFIG for an error that would occur on every host. */
	return r->exit_status == EX_CONFIG && !strncmp(u->name, "ringfence-", 10)
		       ? RF_SERVICE_DEGRADED
		       : RF_SERVICE_FAILED;
}

static enum rf_service_state classify_unit(const struct service_query *q,
					   const struct rf_bus_unit *u)
{
	enum rf_service_state state = RF_SERVICE_UNKNOWN;
	struct unit_run run = {0};

	if (!q->is_leader_active)
		return RF_SERVICE_STOPPED;
	if (!strncmp(u->sub, "auto-restart", 12))
		return RF_SERVICE_DEGRADED;
	if (!strcmp(u->job, "stop") || !strcmp(u->job, "restart"))
		return RF_SERVICE_STOPPED;
	if (!strcmp(u->active, "active") || !strcmp(u->active, "reloading"))
		return RF_SERVICE_RUNNING;
	if (*u->job || (strcmp(u->active, "failed") && strcmp(u->active, "inactive")))
		return RF_SERVICE_STARTING;
	if (!q->is_target_active && !strcmp(u->active, "inactive"))
		return RF_SERVICE_STOPPED;
	if (read_unit_run(q, u->path, &run))
		state = classify_unit_run(q, u, &run);
	free(run.result);
	return state;
}

static void on_service_unit(const struct rf_bus_unit *u, void *ctx)
{
	struct service_query *q = ctx;
	enum rf_service_state state;

	if (!q->leader_path[0]) {
		snprintf(q->leader_path, sizeof(q->leader_path), "%s", u->path);
		q->is_leader_active = !strcmp(u->active, "active") && strcmp(u->job, "stop");
	} else if (!strcmp(strrchr(u->name, '.') ?: "", ".target")) {
		q->is_target_active = !strcmp(u->active, "active") && !*u->job;
	} else if (q->state < RF_SERVICE_FAILED && q->units < SERVICE_FILES_MAX) {
		state = classify_unit(q, u);
		q->is_running[q->units++] = state == RF_SERVICE_RUNNING;
		q->has_stopped_unit |= state == RF_SERVICE_STOPPED;
		if (state <= q->state)
			return;
		q->state = state;
		snprintf(q->text, RF_SERVICE_TEXT_BYTES,
			 "Service %s has failed, because %s is not running. Run `journalctl -u "
			 "%s`.",
			 q->service->name, u->name, u->name);
	}
}

/* Checks the parts even while the application starts, because it may be waiting for them. */
static enum rf_service_state classify_service_parts(const struct service_query *q)
{
	struct service_part part;

	for (unsigned i = 0, unit = 0; i < q->service->files; i++) {
		if (!service_file_unit(&q->service->file[i], part.unit) ||
		    !q->is_running[unit++])
			continue;
		service_part_load(&q->service->file[i], &part);
		if (service_part_is_lost(q->service, &part, q->text))
			return part.kind == PART_ADDRESSES ? RF_SERVICE_ADDRESS_LOST
							   : RF_SERVICE_FAILED;
	}
	return q->state;
}

void rf_service_restore_addresses(sd_bus *bus, const struct service *s)
{
	char unit[UNIT_NAME_BYTES];

	/* A reload never starts a unit, and the mode "fail" never replaces a pending stop. */
	snprintf(unit, sizeof(unit), "ringfence-%s-announce.service", s->name);
	rf_bus.call_method(bus, RF_SYSTEMD, RF_SYSTEMD_PATH, RF_SYSTEMD ".Manager",
			   "ReloadUnit", NULL, NULL, "ss", unit, "fail");
}

enum rf_service_state rf_service_query(sd_bus *bus, const struct service *s,
				       char text[RF_SERVICE_TEXT_BYTES])
{
	char name[SERVICE_FILES_MAX + 2][UNIT_NAME_BYTES];
	char *list[SERVICE_FILES_MAX + 3] = {name[0], name[1]};
	struct service_query q = {.bus = bus, .service = s, .text = text};
	unsigned n = 2;

	*text = 0;
	/* The two targets come first, because the other units are classified against them. */
	snprintf(name[0], UNIT_NAME_BYTES, "ringfence-leader@%s.target", s->volume);
	snprintf(name[1], UNIT_NAME_BYTES, "ringfence-%s.target", s->name);
	for (unsigned i = 0; i < s->files; i++)
		if (service_file_unit(&s->file[i], name[n])) {
			list[n] = name[n];
			n++;
		}
	if (rf_bus_list_units(bus, list, false, on_service_unit, &q) < 0)
		return RF_SERVICE_UNKNOWN;
	return q.has_stopped_unit || q.state >= RF_SERVICE_FAILED ? q.state
								  : classify_service_parts(&q);
}
