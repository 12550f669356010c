/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads the stop jobs of a shutdown (org.freedesktop.systemd1(5)). See shutdown.h. */
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <systemd/sd-daemon.h>

#include "shutdown.h"
#include "unit_list.h"

#define CALL_TIMEOUT_MS 5000u
/* No unit is stopping for a moment between two jobs, so that state is checked repeatedly. */
#define IDLE_QUERIES 20
#define IDLE_QUERY_MS 50

struct shutdown_query {
	sd_bus *bus;
	struct rf_unit_list list;
	/* The units that stop before the daemon, such as those that use `ringfence run`. */
	char **clients;
	bool has_failed;   /* A query has failed. */
	bool has_program;  /* A program has a stop job. */
	bool is_advancing; /* A unit that is no generated step runs its stop. */
};

static void add_leader_target(const struct rf_bus_unit *target, void *query)
{
	struct shutdown_query *q = query;
	char instance[UNIT_NAME_BYTES];

	snprintf(instance, sizeof(instance), "%s", strchr(target->name, '@') + 1);
	*strrchr(instance, '.') = 0;
	if (strlen(instance) < RF_NAME_BYTES)
		q->has_failed |= !rf_unit_list_load(&q->list, q->bus, instance);
}

/* Returns true for a mount, a target or a generated step of any volume. */
static bool is_infrastructure(const struct shutdown_query *q, const char *name)
{
	rf_each_unit (&q->list, u)
		if (!strcmp(u->name, name))
			return u->kind != RF_UNIT_PROGRAM;
	return false;
}

static bool is_program(const struct shutdown_query *q, const char *name)
{
	rf_each_unit (&q->list, u)
		if (!strcmp(u->name, name))
			return u->kind == RF_UNIT_PROGRAM;
	return strstr(name, ".service") && rf_bus_list_has(q->clients, name);
}

static void note_unit_job(const struct rf_bus_unit *unit, void *query)
{
	struct shutdown_query *q = query;

	q->has_program |= !strcmp(unit->job, "stop") && is_program(q, unit->name);
	q->is_advancing |=
		!strcmp(unit->active, "deactivating") && !is_infrastructure(q, unit->name);
}

static void load_shutdown_units(struct shutdown_query *q)
{
	struct rf_bus_object daemon = {.bus = q->bus,
				       .path = RF_SYSTEMD_PATH "/unit/ringfenced_2eservice"};
	char *targets[] = {"ringfence-leader@*.target", NULL};

	q->clients = rf_bus_get_list(&daemon, "Unit.Before");
	if (daemon.has_failed ||
	    rf_bus_list_units(q->bus, targets, true, add_leader_target, q) < 0)
		q->has_failed = true;
}

static enum rf_shutdown_state query_stop_jobs(sd_bus *bus)
{
	struct shutdown_query q = {.bus = bus};
	char *all[] = {"*", NULL};

	load_shutdown_units(&q);
	/* If only generated steps are stopping, the remaining programs wait for them. */
	for (int i = 0; !q.has_failed && i < IDLE_QUERIES; i++, poll(NULL, 0, IDLE_QUERY_MS)) {
		q.has_program = q.is_advancing = false;
		q.has_failed = rf_bus_list_units(bus, all, true, note_unit_job, &q) < 0;
		if (!q.has_program || q.is_advancing)
			break;
	}
	rf_bus_free_list(q.clients);
	rf_unit_list_free(&q.list);
	return q.has_failed || (q.has_program && q.is_advancing) ? RF_SHUTDOWN_HAS_UNITS
								 : RF_SHUTDOWN_UNITS_STOPPED;
}

enum rf_shutdown_state rf_shutdown_query(void)
{
	struct rf_bus_object manager = {.path = RF_SYSTEMD_PATH};
	enum rf_shutdown_state state = RF_SHUTDOWN_NONE;
	char text[PATH_MAX];

	if (!sd_booted())
		return state;
	manager.has_failed = !rf_bus_connect(&manager.bus, RF_BUS_DIRECT, CALL_TIMEOUT_MS);
	if (!strcmp(rf_bus_get_text(&manager, "Manager.SystemState", text), "stopping"))
		state = query_stop_jobs(manager.bus);
	rf_bus_close(&manager.bus);
	return manager.has_failed ? RF_SHUTDOWN_UNKNOWN : state;
}
