/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Coordinates the failover test, which has one round for each pair of a leader and a standby.
 *
 * A step that changes a host runs there as a transient unit, whose ExecStopPost= undoes the
 * change. systemd runs those commands however the step ends (systemd.service(5)), so the
 * recovery depends neither on this process nor on ssh.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "daemon/lib/sys/clock.h"
#include "daemon/service/definition.h"
#include "failover.h"
#include "tools/cli/lib/history/history.h"
#include "tools/cli/lib/status/handover.h"
#include "tools/cli/lib/service/all_hosts.h"
#include "tools/cli/lib/service/await.h"

#define POLL_MS 250
#define REJOIN_MS 180000
/* The command for a step has the name of that step between these two parts. */
#define STEP "env " FAILOVER_STEP_VARIABLE "="
#define DOCTOR " ringfence doctor --test-failover"
#define TEST_UNIT "ringfence-failover-test"
#define PAUSE_UNIT "ringfence-failover-pause"
#define RELEASE "ringfence move --step release --reason 'failover test' --to %u -- %s"
#define RUN_UNIT "systemd-run --quiet --collect -E PATH=\"$PATH\" -p After=ringfenced.service "

/*
 * The start of a oneshot unit returns after its ExecStopPost= commands. NotifyAccess= gives the
 * step the socket for the keep-alives of the daemon.
 */
static const char hang_script[] =
	"d=$(mktemp -d /run/ringfence/failover.XXXXXX) || exit; " RUN_UNIT "--unit " TEST_UNIT
	" -p Type=oneshot -p TimeoutSec=900 -p NotifyAccess=main "
	"-p StandardOutput=append:$d/out -p StandardError=append:$d/err "
	"-p 'ExecStopPost=-systemctl kill --kill-who main --signal CONT ringfenced.service' "
	"-p 'ExecStopPost=" STEP "recover" DOCTOR "' " STEP "hang" DOCTOR "; "
	"status=$?; cat $d/out; cat $d/err >&2; rm -r $d; exit $status";
static const char pause_script[] = RUN_UNIT
	"--unit " PAUSE_UNIT " -p RuntimeMaxSec=900 "
	"-p 'ExecStartPre=env ringfence pause' -p 'ExecStopPost=env ringfence resume' " STEP
	"abstain" DOCTOR;
static const char await_script[] =
	"while jobs=$(systemctl list-jobs) || exit; echo \"$jobs\" | grep -q " TEST_UNIT
	"; do sleep 1; done";

static const struct out_col round_cols[] = {
	{"Stop of the services", "stop_ms", OUT_MS, 0},
	{"Takeover", "takeover_ms", OUT_MS, 0},
	{"Start of the services", "start_ms", OUT_MS, 0},
	{"Outage", "outage_ms", OUT_MS, 0},
	{"Move back", "return_ms", OUT_MS, 0},
};

static struct host_list test_hosts;

static const struct host *find_test_host(int64_t node)
{
	for (uint32_t i = 0; i < test_hosts.count; i++)
		if (test_hosts.host[i].node == node)
			return &test_hosts.host[i];
	return hosts_local();
}

/*
 * Runs a script on a host with `request` as its input, and copies the keys of its reply to
 * `row`. Each of them may be NULL.
 */
static int run_test_step(const struct host *host, const char *script,
			 struct json_object *request, struct json_object *row)
{
	const char *input = json_object_to_json_string(request);
	const struct host_command command = {.argv = HOST_ARGV("sh", "-c", script),
					     .input = input,
					     .input_bytes = strlen(input),
					     .timeout_ms = 2 * HOST_STEP_MS,
					     .activity = "a step of the test",
					     .captures_errors = true};
	struct host_output output;
	int status = host_run(host, &command, &output);
	struct json_object *reply = json_object_get(output.json);

	service_relay_messages(host, output.errors);
	host_output_free(&output);
	if (row && json_object_is_type(reply, json_type_object)) {
		status = status ?: (int)json_row_number(reply, "status");
		json_object_object_foreach (reply, key, value)
			if (strcmp(key, "schema") && strcmp(key, "status"))
				json_object_object_add(row, key, json_object_get(value));
	} else if (row && (!status || status == RF_EXIT_NO)) {
		status = fail(RF_EXIT_NO,
			      "%s: A step of the test ended without a result. Check the "
			      "journal of that host.",
			      host->name);
	}
	json_object_put(reply);
	return service_relay_failure(host, status, "run a step of the failover test");
}

static int run_test_script(const struct host *host, const char *script)
{
	return run_test_step(host, script, NULL, NULL);
}

/* A daemon hangs as a whole, so a volume that must be tested alone is moved instead. */
static bool is_moved(struct json_object *leader)
{
	return *json_row_text(leader, "spared");
}

/* Adds the round in which `to` replaces a leader, and shows that part of the plan. */
static void plan_round(struct json_object *leader, const struct host *to)
{
	struct json_object *round = out_row(json_object_object_get(leader, "rounds"));
	struct handover_check check = {.node = to->node};
	char volumes[256];

	out_text(round, "to", to->name);
	out_int(round, "node", to->node);
	out_text(round, "result", "not-run");
	out_text(round, "fault", is_moved(leader) ? "move" : "hang");
	for (size_t i = 0; i < OUT_COLUMN_COUNT(round_cols); i++)
		out_null(round, round_cols[i].key);
	out_array(round, "volumes");
	out_array(round, "paths");
	for_each_row (volume, leader, "leads")
		if (handover_check(json_object_get_string(volume), &check)) {
			out_text(round, "result", "skipped");
			note("%s is skipped. %s", to->name, check.text);
			return;
		}
	out_value(json_object_object_get(leader, "leads"), OUT_LIST, volumes, sizeof(volumes));
	if (is_moved(leader)) {
		note("Plan: Move the services of %s from %s to %s, and back. The fence is not "
		     "tested, because a hang of ringfenced would also interrupt %s.\n"
		     "Expected outage: two restarts of the services.",
		     volumes, json_row_text(leader, "host"), to->name,
		     json_row_text(leader, "spared"));
		return;
	}
	note("Plan: Stop the services of %s on %s cleanly, let ringfenced hang there until %s "
	     "has taken over, and move them back.\n"
	     "Expected outage: %.1f s plus one restart of the services, and another restart "
	     "for the move back.",
	     volumes, json_row_text(leader, "host"), to->name,
	     (double)json_row_number(leader, "expected_takeover_ms") / 1000);
}

static bool is_round_skipped(struct json_object *round)
{
	return !strcmp(json_row_text(round, "result"), "skipped");
}

static int plan_test(struct json_object *doc, struct json_object *request)
{
	struct json_object *rows = out_array(doc, "hosts");
	bool has_round = false;

	for (const struct host *h = test_hosts.host; h < test_hosts.host + test_hosts.count;
	     h++) {
		struct json_object *row = out_row(rows);
		int rc;

		out_text(row, "host", h->name);
		out_int(row, "node", h->node);
		rc = run_test_step(h, STEP "plan" DOCTOR, request, row);
		if (rc)
			return fail(rc, "Nothing was stopped.");
		out_array(row, "rounds");
		for (uint32_t i = 0; i < test_hosts.count; i++)
			if (&test_hosts.host[i] != h &&
			    json_row_number(row, "expected_takeover_ms"))
				plan_round(row, &test_hosts.host[i]);
		for_each_row (round, row, "rounds")
			has_round |= !is_round_skipped(round);
	}
	return has_round
		       ? 0
		       : fail(RF_EXIT_AGAIN,
			      "No service has a leader and a standby. Run `ringfence status`, "
			      "and check that `hosts` in ringfence.conf lists all hosts.");
}

/* Runs a script on the standbys that must not take over in `round`. */
static int run_on_other_standbys(struct json_object *leader, const struct json_object *round,
				 const char *script)
{
	int rc = 0;

	for_each_row (other, leader, "rounds")
		if (other != round && !is_round_skipped(other))
			rc = failover_get_worse(
				rc,
				run_test_script(find_test_host(json_row_number(other, "node")),
						script));
	return rc;
}

static struct json_object *find_host_row(struct json_object *doc, const struct host *host)
{
	for_each_row (row, doc, "hosts")
		if (json_row_number(row, "node") == host->node)
			return row;
	return NULL;
}

/* Lets the host `client` connect to the services of `plan`, which run on the host of `server`.
 */
static int probe_services(const struct host *client, struct json_object *plan,
			  struct json_object *server)
{
	struct json_object *request = out_doc();
	int rc;

	out_text(request, "leader", json_row_text(server, "host"));
	out_bool(request, "is_first", plan == server);
	json_object_object_add(request, "links",
			       json_object_get(json_object_object_get(server, "links")));
	json_object_object_add(request, "services",
			       json_object_get(json_object_object_get(plan, "services")));
	rc = run_test_step(client, STEP "probe" DOCTOR, request, plan);
	json_object_put(request);
	return rc;
}

static int verify_new_leader(const struct host *to, struct json_object *leader,
			     struct json_object *round)
{
	const int rc = run_test_step(to, STEP "verify" DOCTOR, leader, round);
	const int64_t ms = json_row_number(round, "start_ms");

	out_int_if(round, "outage_ms", ms,
		   json_row_number(round, "stop_ms") + json_row_number(round, "takeover_ms") +
			   ms);
	return rc;
}

static int hang_leader(const struct host *from, struct json_object *leader,
		       struct json_object *round)
{
	int rc = run_on_other_standbys(leader, round, pause_script)
			 ?: run_test_step(from, hang_script, NULL, round);

	/* The unit outlives a lost connection. */
	if (rc)
		run_test_script(from, await_script);
	run_on_other_standbys(leader, round, "systemctl stop '" PAUSE_UNIT ".*'");
	return rc;
}

/* The other volumes of the group follow the first. The takeover includes the stop here. */
static int move_volume_away(const struct host *from, struct json_object *leader,
			    struct json_object *round)
{
	const char *volume = json_object_get_string(json_row_item(leader, "leads", 0));
	const long long start_ms = rf_boot_ms();
	char script[256];
	int rc;

	snprintf(script, sizeof(script), RELEASE, (unsigned)json_row_number(round, "node"),
		 volume);
	rc = run_test_script(from, script);
	out_int_if(round, "takeover_ms", !rc, MAX(rf_boot_ms() - start_ms, 1));
	return rc;
}

/* Waits until `home` is a standby, moves the volume there, and waits for its services. */
static int move_volume_home(const char *volume, const struct host *home)
{
	struct progress progress = progress_begin(0);
	const uint32_t node = home->node;
	struct handover_check check = {.node = node};
	char script[256];
	struct status_volume v;
	int rc;

	while (!(rc = service_await_leader(volume, rf_boot_ms() + REJOIN_MS, &v)) &&
	       v.owner != node && handover_check(volume, &check) &&
	       progress_note(&progress, "%s to become a standby", home->name) < REJOIN_MS)
		tool_sleep_ms(POLL_MS);
	if (!rc && v.owner != node) {
		note("Moving %s back to %s.", volume, home->name);
		snprintf(script, sizeof(script), RELEASE, node, v.name);
		rc = run_test_script(find_test_host(v.owner), script);
	}
	if (!rc) {
		snprintf(script, sizeof(script), "ringfence move --step await -- %s", v.name);
		rc = run_test_script(home, script);
	}
	if (rc)
		return fail(rc,
			    "Failed to return %s to %s. Check `ringfence status`, and run "
			    "`ringfence move %s --to %s`.",
			    volume, home->name, volume, home->name);
	return 0;
}

static const char *get_result_name(int rc)
{
	return !rc ? "passed" : rc == RF_EXIT_CANNOT_TELL ? "inconclusive" : "failed";
}

static int run_test_round(struct json_object *doc, struct json_object *leader,
			  struct json_object *round)
{
	const struct host *from = find_test_host(json_row_number(leader, "node")),
			  *to = find_test_host(json_row_number(round, "node"));
	int rc, return_rc = 0;
	long long start_ms;

	if (operation_is_cancelled())
		return fail(RF_EXIT_NO, "The test was interrupted before the failover to %s.",
			    to->name);
	note("Testing the failover from %s to %s.", from->name, to->name);
	rc = probe_services(to, leader, leader)
		     ?: (is_moved(leader) ? move_volume_away : hang_leader)(from, leader,
									    round);
	if (json_row_number(round, "takeover_ms")) {
		const int verified = verify_new_leader(to, leader, round);

		rc = failover_get_worse(rc, verified);
		if (!verified || verified == RF_EXIT_CANNOT_TELL)
			rc = failover_get_worse(
				rc, probe_services(from, leader, find_host_row(doc, to)));
	}
	start_ms = rf_boot_ms();
	for_each_row (volume, leader, "leads")
		return_rc = failover_get_worse(
			return_rc, move_volume_home(json_object_get_string(volume), from));
	out_int_if(round, "return_ms", !return_rc && json_row_number(round, "takeover_ms"),
		   rf_boot_ms() - start_ms);
	for_each_row (volume, leader, "leads")
		service_await_verdict(json_object_get_string(volume));
	rc = failover_get_worse(rc, return_rc);
	out_text(round, "result", get_result_name(rc));
	return rc;
}

static void print_report_table(struct json_object *o, const char *key,
			       const struct out_col *cols, size_t count)
{
	if (json_object_array_length(json_object_object_get(o, key)))
		out_table(json_object_object_get(o, key), cols, count);
}

static void print_test_report(struct json_object *doc)
{
	static const struct out_col devices[] = {{"DEVICE", "device", 0, 0},
						 {"ARRAY", "array", 0, 0},
						 {"TRANSPORT", "transport", 0, 0},
						 {"PATHS", "paths", 0, true},
						 {"WORKING", "paths_working", 0, true},
						 {"FENCE", "fence", 0, 0}};
	static const struct out_col phases[] = {{"VOLUME", "volume", 0, 0},
						{"FENCED-BY", "excluded_by", 0, 0},
						HISTORY_PHASE_COLS};
	static const struct out_col paths[] = {{"DEVICE", "device", 0, 0},
					       {"PATH", "path", 0, 0},
					       {"OLD-LEADER", "answer", 0, 0}};

	for_each_row (host, doc, "hosts") {
		printf("\nHost %s runs ringfence %s on Linux %s.\n",
		       json_row_text(host, "host"), json_row_text(host, "release"),
		       json_row_text(host, "kernel"));
		print_report_table(host, "devices", devices, OUT_COLUMN_COUNT(devices));
	}
	for_each_row (host, doc, "hosts")
		for_each_row (round, host, "rounds") {
			printf("\nFailover from %s to %s: %s\n", json_row_text(host, "host"),
			       json_row_text(round, "to"), json_row_text(round, "result"));
			if (json_row_number(round, "stop_ms") ||
			    json_row_number(round, "takeover_ms"))
				out_pairs(round, round_cols, OUT_COLUMN_COUNT(round_cols));
			print_report_table(round, "volumes", phases, OUT_COLUMN_COUNT(phases));
			print_report_table(round, "paths", paths, OUT_COLUMN_COUNT(paths));
		}
	printf("\nResult of the failover test: %s\n", json_row_text(doc, "result"));
}

static int select_volume(const char *name, struct json_object *request)
{
	static struct rf_service service;
	char error[RF_SERVICE_ERROR_BYTES];
	const int rc = name ? rf_service_load(&service, name, error) : 0;

	out_text(request, "volume", service.volume);
	return rc ? fail(rc == -ENOENT ? RF_EXIT_NO_SUCH : RF_EXIT_CONFIG, "%s", error) : 0;
}

/* Fails if the selected service is stopped, because the test would prove nothing about it. */
static int check_selection(struct json_object *doc, const char *name)
{
	for_each_row (host, doc, "hosts")
		if (!name ||
		    json_object_object_get(json_object_object_get(host, "services"), name))
			return 0;
	return fail(RF_EXIT_AGAIN, "Service %s does not run. Run `ringfence start %s` first.",
		    name, name);
}

int failover_run_test(const struct rf_config *config, const char *service, bool yes)
{
	struct json_object *doc = out_doc(), *request = out_doc();
	int rc = select_volume(service, request) ?: membership_begin_operation(config);

	hosts_list(config, &test_hosts);
	rc = rc ?: plan_test(doc, request) ?: check_selection(doc, service) ?: prompt_for_confirmation(yes, "Interrupt the services for this test?");
	json_object_put(request);
	if (rc) {
		json_object_put(doc);
		return rc;
	}
	operation_detach();
	out_note_change(true);
	for_each_row (leader, doc, "hosts")
		for_each_row (round, leader, "rounds")
			if ((!rc || rc == RF_EXIT_CANNOT_TELL) && !is_round_skipped(round))
				rc = failover_get_worse(rc, run_test_round(doc, leader, round));
	for_each_row (host, doc, "hosts") {
		json_object_object_del(host, "services");
		json_object_object_del(host, "links");
		json_object_object_del(host, "spared");
	}
	out_text(doc, "result", get_result_name(rc));
	if (!tool.json)
		print_test_report(doc);
	out_end(doc);
	return rc && rc != RF_EXIT_CANNOT_TELL ? RF_EXIT_NO : rc;
}
