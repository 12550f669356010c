/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the steps of the failover test that act on one host. A daemon hangs as a whole, so
 * a hang concerns all volumes that the host leads.
 */
#include <argz.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "daemon/lib/format/fence_caps.h"
#include "daemon/service/checks/probe.h"
#include "daemon/service/stop/units.h"
#include "daemon/service/stop/writeback.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/service/systemd_bus.h"
#include "failover.h"
#include "tools/cli/json_input.h"
#include "tools/cli/output.h"
#include "tools/cli/lib/history/history.h"
#include "tools/cli/outages.h"
#include "tools/cli/lib/service/await.h"
#include "tools/cli/lib/service/request.h"
#include "tools/cli/lib/service/systemctl.h"
#include "tools/cli/lib/status/status_json.h"

#define POLL_MS 50
#define KEEP_ALIVE_MS 4000
#define SYSTEMD_TIMEOUT_S 10
/* A takeover may exceed its estimate by this time before the leader continues. */
#define TAKEOVER_MARGIN_MS 30000
/* A service must run for this time, in which every daemon also records the run. */
#define MIN_RUN_MS 4000
#define ABSTAIN_S 60

static struct {
	const struct rf_config *config;
	struct control_status status;
	struct disk_set area[RF_AREAS_MAX];
} local;

#define for_each_volume(v)                                        \
	for (const struct status_volume *v = local.status.volume; \
	     v < local.status.volume + local.status.volumes; v++)
#define for_each_led_volume(v) \
	for_each_volume (v)    \
		if (v->role == RF_ROLE_ACTIVE && !v->is_pool)

static const struct rf_config_volume *get_volume_config(const struct status_volume *v)
{
	return &local.config->volume[rf_config_find_volume(local.config, v->name)];
}

static bool has_service(const struct status_volume *v)
{
	for (unsigned i = 0; i < local.status.services; i++)
		if (!strcmp(local.status.service[i].volume, v->name))
			return true;
	return false;
}

static int check_protected(const struct status_volume *v)
{
	if (status_find_value(v->object, "standby")->is_known ||
	    !strcmp(status_find_value(v->object, "protection_cause")->text, "unenforced"))
		return 0;
	return fail(RF_EXIT_AGAIN, "Volume %s is not protected: %s", v->name,
		    status_find_value(v->object, "protection_text")->text);
}

/* Checks that a hang of this leader would cut off no program, and would cause a failover. */
static int check_may_hang(const struct status_volume *v)
{
	const struct control_status *s = &local.status;
	struct unit_state daemon = {.name = "ringfenced.service"};

	if (!has_service(v))
		return fail(RF_EXIT_UNSAFE,
			    "Volume %s has no service, so the test cannot stop its users "
			    "cleanly. Run `ringfence setup service` first.",
			    v->name);
	if (!systemd_query_units(&daemon, 1, SYSTEMD_TIMEOUT_S) || daemon.pid != s->daemon.pid)
		return fail(RF_EXIT_CONFIG,
			    "Failed to verify that the daemon runs as ringfenced.service. Run "
			    "`systemctl status ringfenced`.");
	if (s->daemon.watchdog != RF_CTL_WATCHDOG_OFF &&
	    s->daemon.watchdog != RF_CTL_WATCHDOG_NONE)
		return fail(
			RF_EXIT_UNSAFE,
			"The watchdog could reset this host while ringfenced hangs. Disable it "
			"in ringfence.conf for the test, and restart ringfenced.");
	for_each_volume (pool)
		if (status_find_value(pool->object, "locks")->number)
			return fail(RF_EXIT_UNSAFE,
				    "This host could lose its locks in pool %s while "
				    "ringfenced hangs. Release them first.",
				    pool->name);
	return check_protected(v);
}

/* Returns true if the test covers a volume. `selected` is the volume of --service, or "". */
static bool is_selected(const struct status_volume *v, const char *selected)
{
	const struct status_volume *w = control_find_volume(&local.status, selected);

	return !*selected || v == w || control_is_same_group(v, w);
}

/* Returns a volume that this host leads and that the test must not interrupt, or NULL. */
static const char *find_spared_volume(const char *selected)
{
	for_each_led_volume (v)
		if (!is_selected(v, selected))
			return v->name;
	return NULL;
}

static int run_plan_step(struct json_object *doc, const char *selected)
{
	struct json_object *services = out_object(doc, "services");
	const char *spared = find_spared_volume(selected);
	struct json_object *leads = out_array(doc, "leads"),
			   *devices = out_array(doc, "devices");
	struct utsname system;
	uint64_t expected_ms = 0;
	int rc = 0;

	out_text(doc, "release", local.status.daemon.release);
	out_text(doc, "spared", spared);
	json_object_object_add(doc, "links", json_object_new_uint64(rf_probe_get_links()));
	out_text(doc, "kernel", uname(&system) ? NULL : system.release);
	for_each_volume (v) {
		const struct status_area *area = &local.status.area[v->area];
		const struct rf_timing timing = timing_from_area_row(area);
		struct outage_inputs in = {.timing = &timing,
					   .disk_us = area->write_us,
					   .waits_for_lease =
						   !rf_fencer_has(v->can, RF_CAP_ABORTS)};

		if (rf_config_find_volume(local.config, v->name) >= local.config->volumes)
			return fail(
				RF_EXIT_CONFIG,
				"Volume %s is no longer in ringfence.conf. Restart ringfenced.",
				v->name);
		if (v->is_pool || !is_selected(v, selected))
			continue;
		rc = rc ?: failover_plan_services(services, local.config, &local.status, v);
		in.fence_wait_ms = failover_describe_devices(
			devices, local.config, get_volume_config(v), timing.grace_ms);
		if (v->role != RF_ROLE_ACTIVE)
			continue;
		json_object_array_add(leads, json_object_new_string(v->name));
		expected_ms = MAX(expected_ms, outages_estimate_takeover_ms(&in));
		rc = rc ?: spared ? check_protected(v) : check_may_hang(v);
	}
	out_int_if(doc, "expected_takeover_ms", expected_ms, (int64_t)expected_ms);
	return rc;
}

/*
 * Sends the keep-alive of the stopped daemon, which WatchdogSec= would otherwise kill. Root may
 * send notifications on behalf of another process; see --pid in systemd-notify(1).
 */
static void send_keep_alive(void)
{
	static long long next_ms;
	char pid[32];
	const struct host_command notify = {
		.argv = HOST_ARGV("systemd-notify", "--no-block", pid, "WATCHDOG=1"),
		.timeout_ms = KEEP_ALIVE_MS};

	if (rf_boot_ms() < next_ms)
		return;
	next_ms = rf_boot_ms() + KEEP_ALIVE_MS;
	snprintf(pid, sizeof(pid), "--pid=%u", local.status.daemon.pid);
	host_run(hosts_local(), &notify, NULL);
}

/* Waits on the quorum disks for the next active leader, and appends its phases to `rows`. */
static int await_takeover(struct json_object *rows, const struct status_volume *v,
			  long long until_ms)
{
	struct json_object *row;
	struct rf_history h;

	while (!history_read_current(&local.area[v->area], v->volume, &h) ||
	       h.epoch <= v->epoch) {
		if (rf_boot_ms() > until_ms)
			return fail(RF_EXIT_NO,
				    "No standby took over %s in time. Run `journalctl -u "
				    "ringfenced` on the standby.",
				    v->name);
		send_keep_alive();
		tool_sleep_ms(POLL_MS);
	}
	row = out_row(rows);
	out_text(row, "volume", v->name);
	history_add_change(row, &h);
	if (h.cause != RF_CAUSE_SILENCE)
		return fail(RF_EXIT_NO,
			    "Volume %s moved for another reason than the hang. Run `ringfence "
			    "history`.",
			    v->name);
	return 0;
}

static int check_volume_fenced(struct json_object *paths, const struct status_volume *v)
{
	const struct rf_config_volume *c = get_volume_config(v);
	int rc = 0;

	if (!rf_fencer_has(v->can, RF_CAP_ENFORCES))
		return fail(RF_EXIT_CANNOT_TELL,
			    "No fence rejects stale writes to %s. Run `ringfence doctor`.",
			    v->name);
	if (!rf_config_find_fence(c, RF_CAP_RESERVES_DEVICE)) {
		note("Volume %s uses no reservation, so the test sends no write to its fence.",
		     v->name);
		return 0;
	}
	for (uint32_t i = 0; i < c->devices; i++) {
		send_keep_alive();
		rc = failover_get_worse(
			rc,
			failover_check_paths(paths, c, rf_config_device(local.config, c, i)));
	}
	return rc;
}

static void note_stop_progress(void *progress, const char *awaited)
{
	progress_note(progress, "%s", awaited);
}

static int control_leader_target(const char *verb, const char *volume)
{
	char target[RF_SERVICE_UNIT_BYTES];
	const struct host_command command = {.argv = HOST_ARGV("systemctl", verb, "--", target),
					     .timeout_ms = SERVICE_START_MS};
	int status;

	snprintf(target, sizeof(target), "ringfence-leader@%.231s.target", volume);
	status = systemd_is_running() ? host_run(hosts_local(), &command, NULL) : 0;
	return status ? host_report_failure(hosts_local(), status,
					    strcmp(verb, "stop") ? "start the services"
								 : "stop the services")
		      : 0;
}

static int write_volume_back(const struct status_volume *v, struct progress *progress)
{
	const struct rf_config_volume *c = get_volume_config(v);
	struct rf_volume_storage w = {
		.volume = v->name, .uses_server = rf_config_find_fence(c, RF_CAP_USES_SERVER)};
	const struct rf_writeback request = {.stall_ms = RF_WRITEBACK_STALL_MS,
					     .on_wait = note_stop_progress,
					     .ctx = progress};
	char *devices = NULL, error[RF_STOP_TEXT_BYTES];
	bool is_written;

	for (uint32_t i = 0; !w.uses_server && i < c->devices; i++)
		if (argz_add(&devices, &w.devices_bytes, rf_config_device(local.config, c, i)))
			check_alloc(NULL);
	w.devices = devices;
	is_written = rf_volume_write_back(&w, request, error);
	free(devices);
	return is_written ? 0
			  : fail(RF_EXIT_IO, "%s The test has not fenced this host.", error);
}

/*
 * Runs the steps of an orderly stop for all volumes, but keeps their leaderships for the test.
 * Returns 0 only after a clean stop.
 */
static int stop_led_volumes(void)
{
	struct progress progress = progress_begin(0);
	struct rf_unit_stop units = {.on_wait = note_stop_progress, .ctx = &progress};
	int rc = 0;

	for_each_led_volume (v)
		if (systemd_is_running()) {
			units.volume = v->name;
			rf_units_hold(v->name);
			rf_units_stop_programs(&units);
		}
	for_each_led_volume (v) {
		units.volume = v->name;
		rc = rc ?: write_volume_back(v, &progress);
		if (!rc && !*units.defect && systemd_is_running())
			rf_units_stop_storage(&units);
	}
	if (!rc && *units.defect)
		return fail(RF_EXIT_NO, "%s Check the journal of that unit.", units.defect);
	for_each_led_volume (v)
		rc = rc ?: control_leader_target("stop", v->name);
	return rc;
}

/* Leaves the daemon stopped. The unit of this step lets it continue (failover_test.c). */
static int run_hang_step(struct json_object *doc)
{
	struct json_object *volumes = out_array(doc, "volumes"),
			   *paths = out_array(doc, "paths");
	struct json_object *plan = out_doc();
	int rc = run_plan_step(plan, "");
	const int64_t expected_ms = json_row_number(plan, "expected_takeover_ms");
	long long start_ms;

	json_object_put(plan);
	if (!rc && !expected_ms)
		return fail(RF_EXIT_AGAIN,
			    "This host no longer leads a volume. Repeat the test.");
	for (uint32_t i = 0; !rc && i < local.config->areas; i++)
		rc = disk_set_open_configured(&local.area[i], &local.config->area[i]);
	start_ms = rf_boot_ms();
	rc = rc ?: stop_led_volumes();
	if (rc)
		return rc;
	for_each_led_volume (v)
		service_request_note(v->name, RF_ACTION_FAILOVER_TEST, NULL);
	out_int(doc, "stop_ms", rf_boot_ms() - start_ms);
	start_ms = rf_boot_ms();
	if (kill((pid_t)local.status.daemon.pid, SIGSTOP))
		return fail(RF_EXIT_AGAIN,
			    "Failed to suspend ringfenced: %m. Repeat the test.");
	for_each_led_volume (v)
		rc = rc
			     ?: await_takeover(volumes, v,
					       start_ms + expected_ms + TAKEOVER_MARGIN_MS);
	if (rc)
		return rc;
	out_int(doc, "takeover_ms", rf_boot_ms() - start_ms);
	for_each_led_volume (v)
		rc = failover_get_worse(rc, check_volume_fenced(paths, v));
	return rc;
}

static int restart_services(const char *volume)
{
	rf_units_undo_stop(volume);
	return control_leader_target("start", volume)
		       ?: service_await_volume(volume, SERVICE_START_MS);
}

static void note_stop_job(const struct rf_bus_unit *unit, void *is_stopping)
{
	*(bool *)is_stopping |= !strcmp(unit->job, "stop");
}

/* A stop of such a target cuts off the devices even if a start cancels it. */
static int await_leader_target_stops(void)
{
	for (const long long end_ms = rf_boot_ms() + HOST_STEP_MS; systemd_is_running();
	     tool_sleep_ms(POLL_MS)) {
		bool is_stopping = false, has_replied;
		sd_bus *bus = NULL;

		has_replied =
			rf_bus_connect(&bus, RF_BUS_DIRECT, SYSTEMCTL_QUERY_S * 1000) &&
			rf_bus_list_units(bus, (char *[]){"ringfence-leader@*.target", NULL},
					  true, note_stop_job, &is_stopping) >= 0;
		rf_bus_close(&bus);
		if (has_replied && !is_stopping)
			break;
		if (rf_boot_ms() > end_ms)
			return fail(RF_EXIT_TIMED_OUT,
				    "Timed out while waiting for the services to stop. Run "
				    "`systemctl list-jobs`.");
	}
	return 0;
}

/*
 * Starts the services of the volumes that this host still leads. It waits for one suspect
 * timeout first, because a takeover that has just begun would cut them off.
 */
static int run_recover_step(void)
{
	const long long start_ms = rf_boot_ms();
	int rc = await_leader_target_stops();

	for_each_led_volume (v) {
		struct status_volume now = *v;

		while ((control_get_volume_quiet(v->name, &now) ||
			now.role == RF_ROLE_ACTIVE) &&
		       rf_boot_ms() - start_ms < local.status.area[v->area].suspect_ms)
			tool_sleep_ms(POLL_MS);
		if (now.role == RF_ROLE_ACTIVE)
			rc = failover_get_worse(rc, restart_services(v->name));
	}
	return rc;
}

/* Returns the time from the takeover of a volume until its last service ran, or 0. */
static int64_t measure_start_ms(const struct status_volume *v)
{
	int64_t last_ms = 0;

	for (const struct status_service *s = local.status.service;
	     s < local.status.service + local.status.services; s++)
		if (!strcmp(s->volume, v->name) && s->state == RF_RUN_RUNNING)
			last_ms = MAX(
				last_ms,
				(int64_t)status_find_value(s->object, "since_unix_ms")->number);
	return MAX(last_ms - (int64_t)(v->since_unix_ns / 1000000), 0);
}

/* Checks that the services start, keep running and use the volume. Adds the time of the start.
 */
static int run_verify_step(struct json_object *doc, struct json_object *request)
{
	int64_t start_ms = 0;
	int rc = 0;

	for (unsigned pass = 0; !rc && pass < 2; pass++) {
		tool_sleep_ms(pass * MIN_RUN_MS);
		for_each_row (volume, request, "leads")
			rc = rc
				     ?: service_await_volume(json_object_get_string(volume),
							     SERVICE_START_MS);
	}
	control_status_free(&local.status);
	rc = rc ?: control_get_status(&local.status);
	if (rc)
		return rc;
	for_each_row (volume, request, "leads") {
		const struct status_volume *v =
			control_find_volume(&local.status, json_object_get_string(volume));

		start_ms = MAX(start_ms, v ? measure_start_ms(v) : 0);
	}
	out_int_if(doc, "start_ms", start_ms, start_ms);
	return failover_verify_services(json_object_object_get(request, "services"));
}

/* Limits the pause of a standby. It returns when no service has been interrupted for ABSTAIN_S.
 */
static int run_abstain_step(void)
{
	int rc = 0;

	for (unsigned idle_s = 0; !rc && idle_s < ABSTAIN_S; idle_s++) {
		for_each_volume (v) {
			const char *state = status_find_value(v->object, "service_state")->text;

			if (!strcmp(state, "moving") || !strcmp(state, "down"))
				idle_s = 0;
		}
		tool_sleep_ms(1000);
		control_status_free(&local.status);
		rc = control_get_status(&local.status);
	}
	return rc;
}

int failover_run_step(const struct rf_config *config, const char *step)
{
	const bool is_recovery = !strcmp(step, "recover");
	int rc = control_get_status(&local.status);
	struct json_object *doc, *request;

	/* If systemd is restarting the daemon, that daemon may resume the leadership. */
	for (unsigned i = 0; rc && is_recovery && i < SYSTEMD_TIMEOUT_S; i++) {
		tool_sleep_ms(1000);
		rc = control_get_status(&local.status);
	}
	if (rc || is_recovery)
		return rc ?: run_recover_step();
	local.config = config;
	rc = json_input_read(STDIN_FILENO, "Standard input", &request);
	if (rc)
		return rc;
	doc = out_doc();
	if (!strcmp(step, "plan"))
		rc = run_plan_step(doc, json_row_text(request, "volume"));
	else if (!strcmp(step, "probe"))
		rc = failover_probe_services(doc, request);
	else if (!strcmp(step, "hang"))
		rc = run_hang_step(doc);
	else
		rc = strcmp(step, "verify") ? run_abstain_step()
					    : run_verify_step(doc, request);
	out_int(doc, "status", rc);
	out_print(doc);
	json_object_put(request);
	return 0;
}
