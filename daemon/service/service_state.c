/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Derives the state of a service from the properties in org.freedesktop.systemd1(5). A service
 * whose units have main processes costs one D-Bus call while it runs.
 */
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sysexits.h>

#include "daemon/lib/sys/clock.h"
#include "service_state.h"

/* A process that outlives a unit of Type=oneshot by this time is the daemon of that unit. */
#define DAEMON_AGE_US 2000000u
#define ONESHOT_DAEMONS_MAX 256u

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
	bool remains_after_exit;
	char result[PATH_MAX];
};

static bool read_unit_run(const struct service_query *q, const char *path, struct unit_run *r)
{
	struct rf_bus_object leader = {q->bus, q->leader_path, false};
	struct rf_bus_object unit = {q->bus, path, false};

	r->leadership_us =
		rf_bus_get_number(&leader, "Unit.ActiveEnterTimestampMonotonic", 't');
	r->start_us = rf_bus_get_number(&unit, "Unit.InactiveExitTimestampMonotonic", 't');
	r->active_us = rf_bus_get_number(&unit, "Unit.ActiveEnterTimestampMonotonic", 't');
	r->stop_us = rf_bus_get_number(&unit, "Unit.ActiveExitTimestampMonotonic", 't');
	r->exit_us = rf_bus_get_number(&unit, "Service.ExecMainExitTimestampMonotonic", 't');
	r->exit_status = (int32_t)rf_bus_get_number(&unit, "Service.ExecMainStatus", 'i');
	r->remains_after_exit = rf_bus_get_number(&unit, "Service.RemainAfterExit", 'b');
	rf_bus_get_text(&unit, "Service.Result", r->result);
	return !leader.has_failed && !unit.has_failed;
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

static bool has_processes(struct rf_bus_object *o)
{
	sd_bus_message *reply = NULL;
	bool has_any = false;

	if (sd_bus_call_method(o->bus, RF_SYSTEMD, o->path, RF_SYSTEMD ".Service",
			       "GetProcesses", NULL, &reply, "") >= 0 &&
	    sd_bus_message_enter_container(reply, 'a', "(sus)") > 0)
		has_any = !sd_bus_message_at_end(reply, false);
	else
		o->has_failed = true;
	sd_bus_message_unref(reply);
	return has_any;
}

/*
 * Returns true if a unit of Type=oneshot has left a daemon behind, which has since exited.
 * systemd does not record that, so this process remembers the activation times of such units.
 */
static bool has_lost_daemon(struct rf_bus_object *o)
{
	static uint64_t activations_us[ONESHOT_DAEMONS_MAX];
	static unsigned count;
	const uint64_t active_us =
		rf_bus_get_number(o, "Unit.ActiveEnterTimestampMonotonic", 't');

	for (unsigned i = 0; i < count && i < ONESHOT_DAEMONS_MAX; i++)
		if (activations_us[i] == active_us)
			return !has_processes(o);
	if (rf_clock_ns(CLOCK_MONOTONIC) / 1000 > active_us + DAEMON_AGE_US && has_processes(o))
		activations_us[count++ % ONESHOT_DAEMONS_MAX] = active_us;
	return false;
}

/* Returns true for an application's unit that RemainAfterExit= keeps active. */
static bool is_exited_unit(const struct rf_bus_unit *u)
{
	return !strcmp(u->sub, "exited") && strncmp(u->name, "ringfence-", 10);
}

/* Such a unit stays active after its daemon has died, as the unit of an init script does. */
static enum rf_service_state classify_exited_unit(sd_bus *bus, const struct rf_bus_unit *u)
{
	struct rf_bus_object o = {bus, u->path, false};
	bool has_died = false;
	char type[PATH_MAX];

	if (!strcmp(rf_bus_get_text(&o, "Service.Type", type), "oneshot"))
		has_died = has_lost_daemon(&o);
	else if (!strcmp(type, "forking") || !strcmp(type, "notify"))
		has_died = !has_processes(&o);
	if (o.has_failed)
		return RF_SERVICE_UNKNOWN;
	return has_died ? RF_SERVICE_FAILED : RF_SERVICE_RUNNING;
}

/* Returns true for a job, such as a backup, that a timer or a path unit starts repeatedly. */
static bool is_triggered_job(struct rf_bus_object *o)
{
	char type[PATH_MAX];

	return rf_bus_has_items(o, "Unit.TriggeredBy", "as") &&
	       !strcmp(rf_bus_get_text(o, "Service.Type", type), "oneshot");
}

static enum rf_service_state classify_unit(const struct service_query *q,
					   const struct rf_bus_unit *u)
{
	struct rf_bus_object object = {q->bus, u->path, false};
	struct unit_run run;

	if (!q->is_leader_active)
		return RF_SERVICE_STOPPED;
	if (strcmp(u->active, "active") && strncmp(u->name, "ringfence-", 10) &&
	    is_triggered_job(&object))
		return RF_SERVICE_RUNNING;
	if (object.has_failed)
		return RF_SERVICE_UNKNOWN;
	if (!strncmp(u->sub, "auto-restart", 12))
		return RF_SERVICE_DEGRADED;
	if (!strcmp(u->job, "stop") || !strcmp(u->job, "restart"))
		return RF_SERVICE_STOPPED;
	if (is_exited_unit(u))
		return classify_exited_unit(q->bus, u);
	if (!strcmp(u->active, "active") || !strcmp(u->active, "reloading"))
		return RF_SERVICE_RUNNING;
	if (*u->job || (strcmp(u->active, "failed") && strcmp(u->active, "inactive")))
		return RF_SERVICE_STARTING;
	if (!q->is_target_active && !strcmp(u->active, "inactive"))
		return RF_SERVICE_STOPPED;
	return read_unit_run(q, u->path, &run) ? classify_unit_run(q, u, &run)
					       : RF_SERVICE_UNKNOWN;
}

/* Merges the state of one unit into the state of the service, and returns the former. */
static enum rf_service_state merge_unit_state(struct service_query *q,
					      const struct rf_bus_unit *u)
{
	const enum rf_service_state state = classify_unit(q, u);

	q->has_stopped_unit |= state == RF_SERVICE_STOPPED;
	if (state <= q->state)
		return state;
	q->state = state;
	snprintf(q->text, RF_SERVICE_TEXT_BYTES,
		 "Service %s has failed, because %s is not running. Run `journalctl -u %s`.",
		 q->service->name, u->name, u->name);
	return state;
}

static void on_member_unit(const struct rf_bus_unit *u, void *ctx)
{
	merge_unit_state(ctx, u);
}

/* A unit that only pulls in others proves nothing, so they count unless setup has listed some.
 */
static void merge_member_states(struct service_query *q, const struct rf_bus_unit *u)
{
	struct rf_bus_object o = {q->bus, u->path, false};
	char **members = rf_bus_is_umbrella(&o) ? rf_bus_get_members(&o) : NULL;
	bool is_needed = members != NULL;

	for (char **name = members; is_needed && *name; name++)
		is_needed = !service_has_unit(q->service, *name);
	if (o.has_failed ||
	    (is_needed && rf_bus_list_units(q->bus, members, false, on_member_unit, q) < 0))
		q->state = RF_SERVICE_UNKNOWN;
	rf_bus_free_list(members);
}

static void on_service_unit(const struct rf_bus_unit *u, void *ctx)
{
	struct service_query *q = ctx;

	if (!q->leader_path[0]) {
		snprintf(q->leader_path, sizeof(q->leader_path), "%s", u->path);
		q->is_leader_active = !strcmp(u->active, "active") && strcmp(u->job, "stop");
	} else if (!strcmp(strrchr(u->name, '.') ?: "", ".target")) {
		q->is_target_active = !strcmp(u->active, "active") && !*u->job;
	} else if (q->state < RF_SERVICE_FAILED && q->units < SERVICE_FILES_MAX) {
		q->is_running[q->units++] = merge_unit_state(q, u) == RF_SERVICE_RUNNING;
		if (is_exited_unit(u))
			merge_member_states(q, u);
	}
}

/*
 * Blames a failure on a full filesystem. The next leader would find it full too, and a failover
 * could even undo the deletion of files.
 */
static void explain_full_filesystem(struct service_query *q)
{
	struct service_part part;

	for (unsigned i = 0; i < q->service->files; i++) {
		service_part_load(&q->service->file[i], &part);
		if (!service_part_is_full(&part))
			continue;
		q->state = RF_SERVICE_DEGRADED;
		snprintf(q->text, RF_SERVICE_TEXT_BYTES,
			 "A service has failed, and %.50s is full. Free some space, then run "
			 "`systemctl restart ringfence-%.48s.target`.",
			 part.directory, q->service->name);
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
	rf_bus_call_manager(bus, "ReloadUnit", NULL, "ss", unit, "fail");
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
	if (q.state == RF_SERVICE_FAILED || q.state == RF_SERVICE_DEGRADED)
		explain_full_filesystem(&q);
	return q.has_stopped_unit || q.state >= RF_SERVICE_FAILED ? q.state
								  : classify_service_parts(&q);
}
