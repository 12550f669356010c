/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Stops the device unit, and with it all services, before ringfence-leader@.target. A stop of
 * that target would cut off the devices after a fixed time. See stop.h.
 */
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/lib/sys/clock.h"
#include "hold.h"
#include "stop.h"
#include "tools/cli/hosts/hosts.h"
#include "tools/cli/service/await.h"

/* No later start can cancel a job with this mode. See --job-mode in systemctl(1). */
#define IRREVERSIBLY "--job-mode=replace-irreversibly"
#define POLL_S 2
/* A generated unit may report for this long that something blocks its stop. */
#define BLOCKED_MS (UNMOUNT_SECONDS * 1000)

struct volume_units {
	const char *volume;
	/* Holds the plain and the escaped name, which the hook 50-systemd both uses. */
	char instance[2][4 * RF_NAME_BYTES], target[2][UNIT_NAME_BYTES];
	bool has_services;
	unsigned count;
	struct unit_state *unit;
};

static void add_volume_unit(struct volume_units *v, const char *name)
{
	for (unsigned i = 0; i < v->count; i++)
		if (!strcmp(v->unit[i].name, name))
			return;
	v->unit = check_alloc(reallocarray(v->unit, v->count + 1, sizeof(*v->unit)));
	v->unit[v->count] = (struct unit_state){0};
	snprintf(v->unit[v->count++].name, UNIT_NAME_BYTES, "%s", name);
}

static void add_service_units(const struct service *s, void *ctx)
{
	struct volume_units *v = ctx;
	char name[UNIT_NAME_BYTES];

	for (unsigned i = 0; i < s->files && !strcmp(s->volume, v->volume); i++) {
		v->has_services = true;
		if (service_file_unit(&s->file[i], name) ||
		    service_file_activator(&s->file[i], name))
			add_volume_unit(v, name);
	}
}

/* Lists the generated units, and those that the administrator has bound to the leadership. */
static int list_volume_units(struct volume_units *v, const char *volume)
{
	char *end = v->instance[1], name[UNIT_NAME_BYTES];

	v->volume = volume;
	strcpy(v->instance[0], volume);
	for (const char *c = volume; *c; c++)
		end += sprintf(end, *c == '-' || (*c == '.' && c == volume) ? "\\x%02x" : "%c",
			       *c);
	service_for_each(add_service_units, v);
	for (unsigned i = 0; i < 2; i++) {
		char *properties;

		snprintf(name, sizeof(name), "ringfence-leader@%.231s.target", v->instance[i]);
		strcpy(v->target[i], name);
		add_volume_unit(v, name);
		properties = systemctl_read_properties(name);
		if (!properties)
			return RF_EXIT_UNREACHABLE;
		for (const char *list = unit_property(properties, "BoundBy");
		     unit_next_word(&list, name);)
			add_volume_unit(v, name);
		free(properties);
	}
	return 0;
}

static bool is_step_unit(const struct unit_state *u)
{
	return !strncmp(u->name, "ringfence-", 10);
}

static void report_unclean_stop(struct stop_request *r, const char *unit, const char *cause)
{
	r->is_unclean = true;
	/* --quiet must not hide this warning. */
	fail(0,
	     "Warning: The stop of %s was not clean (%s). The next start may have to recover "
	     "the data. Run `journalctl -u %s` on %s.",
	     unit, cause, unit, hosts_local()->name);
}

/* Returns the last unit in the start order that is stopping, or NULL if none is known. */
static const struct unit_state *query_stopping_unit(struct volume_units *v)
{
	for (unsigned i = systemd_query_units(v->unit, v->count, SYSTEMCTL_QUERY_S) ? v->count
										    : 0;
	     i--;)
		if (!strcmp(v->unit[i].active, "deactivating"))
			return &v->unit[i];
	return NULL;
}

/* Stops the services and their devices. Sets *is_blocked if a generated unit cannot stop. */
static int stop_device_unit(struct volume_units *v, struct stop_request *r, bool *is_blocked)
{
	struct progress progress = progress_begin(0);
	char device[UNIT_NAME_BYTES];

	snprintf(device, sizeof(device), "ringfence-%s-device.service", v->volume);
	for (;;) {
		int status = systemctl_try(HOST_ARGV("systemctl", "stop", IRREVERSIBLY, device),
					   POLL_S);
		const struct unit_state *u;

		if (status != HOST_TIMED_OUT)
			return status ? host_report_failure(hosts_local(), status,
							    "stop the services")
				      : 0;
		u = query_stopping_unit(v);
		if (progress_note(&progress, "%s to stop", u ? u->name : device) >
			    r->timeout_ms &&
		    r->timeout_ms)
			return fail(
				RF_EXIT_TIMED_OUT,
				"Timed out while waiting for %s to stop. Check its journal.",
				u ? u->name : device);
		/* The generated units have no stop timeout. A silent one is writing data back.
		 */
		*is_blocked = u && is_step_unit(u) &&
			      (rf_clock_ns(CLOCK_MONOTONIC) / 1000 - u->changed_us) / 1000 >
				      (u->text[0] ? BLOCKED_MS : SERVICE_START_MS);
		if (*is_blocked) {
			report_unclean_stop(r, u->name, u->text[0] ? u->text : "it timed out");
			return 0;
		}
	}
}

/* Returns why the last stop of a unit was not clean, or NULL. */
static const char *find_stop_defect(const struct unit_state *u)
{
	if (is_step_unit(u))
		return strstr(u->text, "SIGKILL") ? u->text : NULL;
	if (!strcmp(u->result, "timeout"))
		return "it exceeded its stop timeout and was killed";
	/* The units of release 0.3.0 and earlier have already reset the result. */
	if (u->exit_code == CLD_KILLED && u->exit_status == SIGKILL)
		return "it was killed";
	/* Shells and Java exit with this status after an orderly stop. */
	if (!strcmp(u->active, "failed") && u->exit_status != 128 + SIGTERM)
		return "it has failed";
	return NULL;
}

static void check_stop_results(struct volume_units *v, struct stop_request *r,
			       uint64_t start_us)
{
	if (!systemd_query_units(v->unit, v->count, SYSTEMCTL_QUERY_S)) {
		report_unclean_stop(r, v->target[0], "systemd did not report the result");
		return;
	}
	for (const struct unit_state *u = v->unit; u < v->unit + v->count; u++) {
		const char *defect = u->changed_us >= start_us ? find_stop_defect(u) : NULL;

		if (defect)
			report_unclean_stop(r, u->name, defect);
		if (!strcmp(u->active, "failed"))
			systemctl_run("reset-failed", u->name);
	}
}

static int control_leader_targets(const struct volume_units *v, bool is_stop,
				  uint32_t timeout_ms)
{
	const struct host_command command = {
		.argv = HOST_ARGV("systemctl", is_stop ? "stop" : "start",
				  is_stop ? IRREVERSIBLY : "--", v->target[0],
				  strcmp(v->target[0], v->target[1]) ? v->target[1] : NULL),
		.timeout_ms = timeout_ms};
	int status = host_run(hosts_local(), &command, NULL);

	return status ? host_report_failure(hosts_local(), status,
					    is_stop ? "stop the services"
						    : "start the services")
		      : 0;
}

int stop_volume_units(const struct rf_ctl_volume *volume, struct stop_request *r)
{
	const uint64_t start_us = rf_clock_ns(CLOCK_MONOTONIC) / 1000;
	bool is_blocked = false;
	struct volume_units v = {0};
	int rc = list_volume_units(&v, volume->name);

	rc = rc ?: hold_begin(volume, v.instance[0]);
	if (!rc && strcmp(v.instance[0], v.instance[1]))
		rc = hold_begin(volume, v.instance[1]);
	if (!rc && v.has_services)
		rc = stop_device_unit(&v, r, &is_blocked);
	if (!rc && (!is_blocked || r->may_cut_off))
		rc = control_leader_targets(&v, true, r->timeout_ms ?: HOST_NO_TIMEOUT);
	if (!rc)
		check_stop_results(&v, r, start_us);
	free(v.unit);
	return rc;
}

/* A job may have ended meanwhile, so an error is not shown. */
static void cancel_unit_jobs(const struct volume_units *v, bool of_activators)
{
	char job[16];
	const struct host_command command = {.argv = HOST_ARGV("systemctl", "cancel", job),
					     .timeout_ms = SYSTEMCTL_QUERY_S * 1000,
					     .captures_errors = true};

	for (const struct unit_state *u = v->unit; u < v->unit + v->count; u++) {
		snprintf(job, sizeof(job), "%u", u->job);
		if (u->job && is_activator_unit(u->name) == of_activators)
			host_run(hosts_local(), &command, NULL);
	}
}

int start_volume_units(const char *volume)
{
	struct volume_units v = {0};
	int rc = list_volume_units(&v, volume);

	/*
	 * A socket would stop as soon as the job of its service is cancelled, and cannot start
	 * while that service is still stopping (socket_start() in systemd's socket.c).
	 */
	if (!rc && systemd_query_units(v.unit, v.count, SYSTEMCTL_QUERY_S)) {
		cancel_unit_jobs(&v, true);
		cancel_unit_jobs(&v, false);
	}
	rc = rc ?: control_leader_targets(&v, false, SERVICE_START_MS);
	free(v.unit);
	return rc;
}
